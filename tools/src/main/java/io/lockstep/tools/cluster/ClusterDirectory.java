package io.lockstep.tools.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Shell;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.HomePath;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.config.SigningKeyFile;
import io.lockstep.tools.disks.FoundBackup;
import io.lockstep.tools.health.ExitReason;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.PortFile;
import io.lockstep.tools.records.ProcessRecords;
import io.lockstep.wire.message.DownReason;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The files and directories of a cluster's processes on this machine: all of them, if it is a
 * quickstart, or the part that runs on one of several machines.
 *
 * <pre>
 *   secret            the cluster's secret, or the certificate of this machine; mode 0600
 *   master/           data of the master; master-2/ ... if there are several
 *   run/              records, ready files, locks
 *   log/              one file per process, rotated
 *   metrics           the first port for metrics, if the processes serve them
 *   db-cache          the size of the daemons' caches, if one was named ({@link DatabaseCacheFile})
 *   mirror/           empty; exists if the mirror service runs here
 *   disks             the storage daemons, if a disk was named ({@link DiskList})
 *   disk-classes      their classes, if one was named ({@link DiskClassFile})
 *
 *   mount-point       quickstart: where the volume is mounted
 *   master-port       quickstart: where the master listens; master-2-port ... if there are several
 *   storage-N/        quickstart: data of storage daemon N
 *
 *   machine           one of several machines: its name and address ({@link MachineFile})
 *   signing-key       a server: the key that signs certificates ({@link SigningKeyFile})
 *   masters           one of several machines: the masters when it joined
 *   masters-wanted    one of several machines: how many masters the cluster should have
 *   joining           one of several machines: exists until its join has finished
 *   cluster-id        a client: the id of its cluster ({@link ClusterIdFile})
 *   storage/          one of several machines: data of its storage daemon, without --disk
 * </pre>
 *
 * {@code ~/.lockstep/latest} lists the clusters that were started here and not stopped, latest
 * last. {@code ~/.lockstep/machines} lists the directories of this machine, stopped or not.
 *
 * <p>Immutable.
 */
public record ClusterDirectory(Path top) {
  public static final String MASTER = "master";
  public static final String MOUNT = "mount";

  /** The role of the mirror service. */
  public static final String MIRROR = "mirror";

  public static final List<String> STORAGES = List.of("storage-1", "storage-2", "storage-3");
  public static final String HOST = "127.0.0.1";

  /** The most masters of one cluster. */
  public static final int MASTERS_MAX = 5;

  private static final Set<String> FILES =
      Set.of(
          "secret",
          "mount-point",
          "machine",
          SigningKeyFile.NAME,
          "masters",
          "masters-wanted",
          "metrics",
          "db-cache",
          "disks",
          MIRROR,
          "disk-classes");
  public static final String STORAGE = "storage";

  public ClusterDirectory {
    top = top.toAbsolutePath().normalize();
  }

  /** This user's clusters that were started here and not stopped, the latest last. */
  public static List<ClusterDirectory> started() throws IOException {
    return listedIn(latestFile());
  }

  /** This user's directories by which this machine is part of a cluster, also stopped ones. */
  public static List<ClusterDirectory> machines() throws IOException {
    return Stream.of(List.of(usualMachine()), listedIn(machinesFile()), started())
        .flatMap(List::stream)
        .filter(ClusterDirectory::hasJoined)
        .distinct()
        .toList();
  }

  /** Where this machine may have a directory, whether or not one is there now. */
  public static List<ClusterDirectory> noted() throws IOException {
    return Stream.concat(
            Stream.of(usualMachine()),
            DurableFiles.textOrEmpty(machinesFile())
                .lines()
                .map(line -> new ClusterDirectory(Path.of(line))))
        .distinct()
        .toList();
  }

  /** Where a machine begins without {@code --dir}. */
  public static ClusterDirectory usualMachine() {
    return new ClusterDirectory(state().resolve("machine"));
  }

  private static List<ClusterDirectory> listedIn(Path file) throws IOException {
    try {
      return Files.readAllLines(file).stream()
          .map(line -> new ClusterDirectory(Path.of(line)))
          .filter(ClusterDirectory::exists)
          .toList();
    } catch (NoSuchFileException _) {
      return List.of();
    }
  }

  /** The latest of {@link #started}. */
  public static Optional<ClusterDirectory> latest() throws IOException {
    return started().stream().reduce((_, later) -> later);
  }

  public void becomeLatest() throws IOException {
    keepStarted(true);
  }

  /** Removes a stopped quickstart from the list: commands that name no cluster no longer use it. */
  public void forget() throws IOException {
    keepStarted(false);
  }

  private void keepStarted(boolean runs) throws IOException {
    if (isMachine()) {
      keepIn(machinesFile(), true);
    }
    keepIn(latestFile(), runs);
  }

  private void keepIn(Path file, boolean listed) throws IOException {
    List<String> lines = new ArrayList<>();
    for (ClusterDirectory other : listedIn(file)) {
      if (!other.equals(this)) {
        lines.add(other.top().toString());
      }
    }
    if (listed) {
      lines.add(top.toString());
    }
    Files.createDirectories(state());
    Path fresh = Files.createTempFile(state(), "latest", ".new");
    Files.write(fresh, lines);
    DurableFiles.sync(fresh);
    DurableFiles.move(fresh, file);
  }

  private static Path machinesFile() {
    return state().resolve("machines");
  }

  private static Path latestFile() {
    return state().resolve("latest");
  }

  /** The directory with the state of this user's commands: {@code ~/.lockstep}. */
  public static Path state() {
    return MountRecord.stateIn(home());
  }

  /** {@code ~} as the shell understands it. */
  public static Path home() {
    return HomePath.home();
  }

  public Path secretFile() {
    return top.resolve("secret");
  }

  /** The secret of a quickstart that was started before. Fails with the next step if it is lost. */
  public Path knownSecret() throws UserError {
    if (!isMachine() && !Files.exists(secretFile())) {
      throw UserError.failed(
          "%s is lost, and the running processes know no other; next: lockstep quickstart stop"
              + " --dir %s, then lockstep quickstart --dir %s makes a new one",
          secretFile(), Shell.quote(top), Shell.quote(top));
    }
    return secretFile();
  }

  public Path data(String role) {
    return top.resolve(disks().read().getOrDefault(role, Path.of(role)));
  }

  public Path run() {
    return top.resolve("run");
  }

  public Path readyFile(String role) {
    return run().resolve(role + ".ready");
  }

  public Path logFile(String role) {
    return top.resolve("log").resolve(role + ".log");
  }

  /** The stderr of the process: its output before the log is open, and when the JVM crashes. */
  public Path errorFile(String role) {
    return top.resolve("log").resolve(role + ".err");
  }

  /** The reason that the newest process of this role has left for its end. */
  public Optional<DownReason> whyEnded(String role) throws IOException {
    return ExitReason.beside(readyFile(role))
        .of(records().processes().get(role))
        .map(reason -> reason.toBuilder().setDirectory(data(role).toString()).build());
  }

  public ProcessRecords records() {
    return new ProcessRecords(run());
  }

  /** The secret alone may be lost. */
  public boolean exists() {
    return Files.exists(secretFile()) || Files.exists(portFile(MASTER));
  }

  /** Whether the directory also holds files that do not belong to the quickstart. */
  public boolean isShared() throws IOException {
    if (!Files.exists(top)) {
      return false;
    }
    Set<Path> own = new HashSet<>(Set.of(run(), top.resolve("log")));
    for (int i = 1; i <= MASTERS_MAX; i++) {
      own.add(data(master(i)));
      own.add(portFile(master(i)));
    }
    storages().forEach(role -> own.add(data(role)));
    FILES.forEach(name -> own.add(top.resolve(name)));
    try (Stream<Path> files = Files.list(top)) {
      return !files.allMatch(own::contains);
    }
  }

  /** The role of a master, counted from 1. */
  public static String master(int number) {
    return number == 1 ? MASTER : MASTER + "-" + number;
  }

  /** The roles of the masters that this quickstart has, the first one always among them. */
  public List<String> masters() {
    return IntStream.rangeClosed(1, MASTERS_MAX)
        .mapToObj(ClusterDirectory::master)
        .filter(role -> role.equals(MASTER) || Files.exists(portFile(role)))
        .toList();
  }

  /** Whether this is the directory of one of several machines, not of a quickstart. */
  public boolean isMachine() {
    return Files.exists(machineFile());
  }

  /** Whether this is the directory of a machine that has its certificate. */
  public boolean hasJoined() {
    return isMachine() && exists();
  }

  /** Whether this is the directory of a machine that only mounts volumes. */
  public boolean isClient() {
    try {
      return isMachine() && SecretFile.read(secretFile()).holder().isClient();
    } catch (UserError _) {
      // The command that needs the certificate reports its loss.
      return false;
    }
  }

  /** Exists from the beginning of a join until its last step is done. */
  public Path joiningFile() {
    return top.resolve("joining");
  }

  /** Exists from the beginning of {@code cluster init} until its last step is done. */
  public Path foundingFile() {
    return top.resolve("founding");
  }

  /** Name and address of this machine. */
  public Path machineFile() {
    return top.resolve("machine");
  }

  /** The masters of a cluster of several machines, one address in a line, when this one joined. */
  public Path mastersFile() {
    return top.resolve("masters");
  }

  /** How many masters a cluster of several machines should have. */
  public Path wantedMastersFile() {
    return top.resolve("masters-wanted");
  }

  /** The roles of the storage daemons. */
  public List<String> storages() {
    return List.copyOf(disks().read().keySet());
  }

  public DiskList disks() {
    return new DiskList(top.resolve("disks"), isMachine() ? List.of(STORAGE) : STORAGES);
  }

  /** The newest sound metadata backup on the disks of the storage daemons. */
  public Optional<FoundBackup> newestBackup() {
    return FoundBackup.newestIn(storages().stream().map(this::data).toList());
  }

  /** The masters of which the storage daemons have heard last. */
  public List<String> heardMasters() {
    Set<String> heard = new LinkedHashSet<>();
    for (String role : storages()) {
      try {
        heard.addAll(StorageDirectory.mastersOf(data(role)));
      } catch (IOException _) {
        // One bad disk must not stop the commands of its machine. Its daemon reports it.
      }
    }
    return List.copyOf(heard);
  }

  /** The roles of all processes, in the order of starting. */
  public List<String> roles() {
    List<String> roles = new ArrayList<>(isMachine() ? List.of() : masters());
    if (isMachine() && Files.exists(data(MASTER))) {
      roles.add(MASTER);
    }
    roles.addAll(storages());
    if (Files.exists(data(MIRROR))) {
      roles.add(MIRROR);
    }
    if (!isMachine()) {
      roles.add(MOUNT);
    }
    return roles;
  }

  /** The current or last addresses of all masters, separated by commas, as options take them. */
  public String masterAddress() throws IOException, UserError {
    if (isMachine()) {
      Set<String> known = new LinkedHashSet<>(heardMasters());
      known.addAll(Files.readAllLines(mastersFile()));
      return String.join(",", known);
    }
    List<String> addresses = new ArrayList<>();
    for (String role : masters()) {
      int port = masterPort(role).kept();
      if (port == 0) {
        throw UserError.failed(
            "no quickstart in %s; run lockstep quickstart --dir %s", top, Shell.quote(top));
      }
      addresses.add(HOST + ":" + port);
    }
    return String.join(",", addresses);
  }

  /** The port of the first master. */
  public PortFile masterPort() {
    return masterPort(MASTER);
  }

  /** The port of a master, chosen before the master starts because the others need it. */
  public PortFile masterPort(String role) {
    return new PortFile(portFile(role));
  }

  private Path portFile(String role) {
    return top.resolve(role + "-port");
  }

  public Optional<Path> mountPoint() throws IOException {
    String text = DurableFiles.textOrEmpty(top.resolve("mount-point"));
    return text.endsWith("\n") && text.indexOf(0) < 0
        ? Optional.of(Path.of(text.trim()))
        : Optional.empty();
  }

  public void keepMountPoint(Path mountPoint) throws IOException {
    DurableFiles.replace(top.resolve("mount-point"), (mountPoint + "\n").getBytes(UTF_8));
  }
}
