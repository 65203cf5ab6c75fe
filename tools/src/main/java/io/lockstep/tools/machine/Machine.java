package io.lockstep.tools.machine;

import static io.lockstep.tools.local.LocalCluster.READY_NS;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.DiskList;
import io.lockstep.tools.config.Differences;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.local.LocalMirrorService;
import io.lockstep.tools.local.LocalProcesses;
import io.lockstep.tools.process.PrivateDirectory;
import io.lockstep.tools.quickstart.DemoVolume;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.CreateToken;
import io.lockstep.wire.message.JoinToken;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * The part of a cluster that runs on this machine: a storage daemon for each disk, and on the first
 * machines a master. Confined to its caller.
 */
public final class Machine {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(10);

  private final LocalCluster cluster;
  private final ClusterDirectory directory;
  private final KnownMasters known;
  private final Consumer<String> progress;

  /**
   * @param progress receives each step, in words
   */
  public Machine(LocalCluster cluster, Consumer<String> progress) {
    this.cluster = cluster;
    this.directory = cluster.directory();
    this.known = new KnownMasters(directory);
    this.progress = progress;
  }

  /**
   * Makes this the first machine of a new cluster, with the data on these disks, and starts it.
   * Until the last step is done, a repeated call goes on where this one has ended.
   */
  public void init(MachineFile self, List<Path> disks, LocalCluster.Step last)
      throws IOException, UserError, Outcome {
    if (directory.hasJoined() && Files.exists(directory.foundingFile())) {
      resumeFounding(self, disks);
    } else {
      found(self, disks);
    }
    try {
      startAsBefore();
      cluster.repeatWhileSlow(last);
    } catch (UserError | Outcome e) {
      throw UserError.failed(
          "%s; the cluster is not set up yet; to finish that, repeat this command", e.getMessage());
    }
    Files.deleteIfExists(directory.foundingFile());
  }

  /** The address may differ from that of the first try, whose port was perhaps taken. */
  private void resumeFounding(MachineFile self, List<Path> disks) throws IOException, UserError {
    MachineFile before = MachineFile.read(directory.machineFile());
    Differences differences = new Differences();
    differences.compare("--machine", before.name(), self.name());
    if (!disks.isEmpty()) {
      new OwnDisks(directory).compare(disks, differences);
    }
    differences.refuse("this machine has begun a cluster", "repeat the command with those values");
    progress.accept("going on with the unfinished cluster init");
    if (!self.equals(before)) {
      cluster.stop(directory.roles());
      known.move(before.masterAddress(), self.masterAddress());
      self.write(directory.machineFile());
    }
  }

  private void found(MachineFile self, List<Path> disks) throws IOException, UserError, Outcome {
    refuseIfMember();
    if (MasterDirectory.clusterOf(known.own()) != 0) {
      throw UserError.failed(
          "%s has the metadata of a cluster; move it away; to bring that cluster back, add --restore BACKUP",
          known.own());
    }
    prepare(self, List.of(self.masterAddress()), disks);
    PrivateDirectory.make(directory.data(ClusterDirectory.MASTER));
    Files.deleteIfExists(directory.joiningFile());
    DurableFiles.replace(directory.foundingFile(), new byte[0]);
    Enrolment.first(self.name(), directory);
  }

  /**
   * Makes this machine part of the cluster of the token, with the data on these disks, and starts
   * it. With the token of a client, the machine may only mount volumes, and nothing runs here
   * before it does.
   *
   * @param masters how many masters the cluster should have; this machine gets one if there are
   *     fewer
   */
  public void join(JoinToken token, MachineFile self, int masters, List<Path> disks)
      throws IOException, UserError, Outcome {
    join(token, self, masters, disks, /* stores= */ true);
  }

  private void join(
      JoinToken token, MachineFile self, int masters, List<Path> disks, boolean stores)
      throws IOException, UserError, Outcome {
    if (token.getProvisioner()) {
      throw UserError.misuse(
          "this token is for the Kubernetes driver; make one for this machine with 'lockstep client add NAME' on a machine of the cluster");
    }
    if (!token.getMirrorOf().isEmpty()) {
      throw UserError.misuse(
          "this token is for a mirror; run 'lockstep mirror follow VOLUME TOKEN' on a server of the second cluster");
    }
    if (!token.getName().isEmpty() && !disks.isEmpty()) {
      throw UserError.misuse("this token is for a client, which stores nothing; leave --disk out");
    }
    if (!token.getName().isEmpty() && !self.zone().isEmpty()) {
      throw UserError.misuse("this token is for a client, which has no zone; leave --zone out");
    }
    if (hasFormerAuthorityOf(token)) {
      joinAgain(token);
      return;
    }
    boolean resumes = isJoining() && isInClusterOf(token);
    if (!resumes && !disks.isEmpty()) {
      refuseIfMember();
    }
    ReturningDisks returning = ReturningDisks.among(disks, directory);
    returning.refuseOtherThan(token.getCluster());
    DiskReturn back = new DiskReturn(directory, returning, progress);
    if (resumes) {
      resume(self);
      back.record(disks, /* undoes= */ false);
    } else if (!token.getName().isEmpty() && isInClusterOf(token) && isClient()) {
      // Its certificate has expired, was revoked, or is for another volume.
      refuseWhileMounted();
      Enrolment.join(token, self.name(), directory);
      known.replace(token.getMastersList());
    } else if (returning.isEmpty()) {
      enrol(token, self, disks, stores);
    } else {
      new LocalDisks(directory, progress).check(disks);
      enrolReinstalled(token, self);
      back.record(disks, /* undoes= */ true);
      // The disks may remember masters that are gone.
      known.replace(token.getMastersList());
    }
    directory.becomeLatest();
    if (!isClient()) {
      known.want(masters);
    }
    finishJoining();
    back.advise();
  }

  private void enrol(JoinToken token, MachineFile self, List<Path> disks, boolean stores)
      throws IOException, UserError, Outcome {
    prepare(self, token.getMastersList(), disks);
    if (!stores) {
      directory.disks().write(Map.of());
    }
    DurableFiles.replace(directory.joiningFile(), new byte[0]);
    progress.accept("asking " + String.join(", ", token.getMastersList()) + " for a certificate");
    Enrolment.join(token, self.name(), directory);
  }

  /** Whether the token is of this machine's cluster, to which a restore gave a new authority. */
  private boolean hasFormerAuthorityOf(JoinToken token) throws IOException, UserError {
    return directory.hasJoined()
        && !isInClusterOf(token)
        && token.getCluster() != 0
        && token.getCluster() == known.cluster()
        && token.getName().isEmpty() != isClient();
  }

  /** The machine keeps its name, address and disks. */
  private void joinAgain(JoinToken token) throws IOException, UserError, Outcome {
    refuseWhileMounted();
    if (!isClient() && known.hasLeader()) {
      throw UserError.failed(
          "nothing was changed, because this machine's cluster still runs, and the token is of a restored copy of it; stop that copy, and let its machine join this cluster");
    }
    Enrolment.join(token, MachineFile.read(directory.machineFile()).name(), directory);
    cluster.stop(directory.roles());
    if (Files.exists(known.own())) {
      progress.accept("the outdated master is now in " + LocalTraces.putAside(known.own()));
    }
    known.replace(token.getMastersList());
    directory.becomeLatest();
    if (!isClient()) {
      start();
    }
  }

  /** The former system's certificate may still exist somewhere, so its name is not given again. */
  private void enrolReinstalled(JoinToken token, MachineFile self)
      throws IOException, UserError, Outcome {
    try {
      enrol(token, self, List.of(), /* stores= */ false);
    } catch (Outcome e) {
      if (e.code() != ErrorCode.EXISTS) {
        throw e;
      }
      throw UserError.failed(
          "the name %s is taken, and a reinstalled machine needs a new one; its disks keep their replicas if you repeat this command with --machine %s-2",
          self.name(), self.name());
    }
  }

  /** The cluster would refuse the former certificate at once, and with it their unsent work. */
  private void refuseWhileMounted() throws IOException, UserError {
    List<ReadyFile> mounts = new LocalProcesses(cluster, _ -> {}).mounts();
    if (!mounts.isEmpty()) {
      throw UserError.failed(
          "nothing was changed, because a new certificate would cut off the mount at %s;"
              + " next: lockstep cluster stop, this command again, and lockstep cluster start",
          mounts.getFirst().address());
    }
  }

  /** Joins a machine that only runs a master. */
  public void joinWithoutDisk(JoinToken token, MachineFile self, int masters)
      throws IOException, UserError, Outcome {
    if (!token.getName().isEmpty()) {
      throw UserError.misuse(
          "this token is for a client, which runs no master; leave --no-disk out");
    }
    join(token, self, masters, List.of(), /* stores= */ false);
    if (Files.notExists(known.own())) {
      progress.accept(
          "the cluster has enough masters; to run one here anyway: lockstep master add");
    }
  }

  /**
   * Joins a machine that may have been reinstalled. A disk that still has the directory of a
   * storage daemon keeps it, with its replicas. The masters refuse one of another cluster.
   */
  public void joinKeepingDisks(JoinToken token, MachineFile self, int masters, List<Path> disks)
      throws IOException, UserError, Outcome {
    refuseIfMember();
    new LocalDisks(directory, progress).beginOrResume(disks);
    describe(self, token.getMastersList());
    known.want(masters);
    Enrolment.join(token, self.name(), directory);
    finishJoining();
  }

  private boolean isInClusterOf(JoinToken token) throws UserError {
    return directory.hasJoined()
        && Arrays.equals(
            SecretFile.read(directory.secretFile()).proofKey(), token.getAuthority().toByteArray());
  }

  private boolean isJoining() {
    return directory.hasJoined() && Files.exists(directory.joiningFile());
  }

  /** The options may differ from those of the first try, whose port was perhaps taken. */
  private void resume(MachineFile self) throws IOException, UserError {
    MachineFile before = MachineFile.read(directory.machineFile());
    if (!self.name().equals(before.name())) {
      throw UserError.failed(
          "this machine has begun to join under another name: repeat the command with --machine %s",
          before.name());
    }
    progress.accept("going on with the unfinished join");
    if (!self.equals(before)) {
      cluster.stop(directory.roles());
      self.write(directory.machineFile());
    }
  }

  /** The steps after the certificate. Each can be repeated. */
  void finishJoining() throws IOException, UserError {
    if (!isClient()) {
      try {
        // A master of an earlier try may be needed for a majority.
        if (Files.notExists(known.own())) {
          cluster.repeatWhileSlow(this::checkLevel);
        }
        cluster.repeatWhileSlow(() -> startWithMasterIfFewerThan(known.wanted()));
        try (AdminConnection connection = known.connect()) {
          cluster.repeatWhileSlow(() -> DemoVolume.maybeCreate(connection, progress));
        }
      } catch (UserError | Outcome e) {
        throw UserError.failed(
            "%s; the join has not finished, and the processes that run go on with it; to finish it, repeat this command",
            e.getMessage());
      }
    }
    Files.deleteIfExists(directory.joiningFile());
  }

  /** This cannot come before the certificate: a guest does not learn the level. */
  private void checkLevel() throws IOException, UserError, Outcome {
    try (AdminConnection connection = known.connect()) {
      connection.checkLevel(ASK_NS);
    }
  }

  private void startWithMasterIfFewerThan(int wanted) throws IOException, UserError, Outcome {
    String self = MachineFile.read(directory.machineFile()).name();
    if (Files.notExists(known.own()) && hasRoomForMaster(wanted)) {
      PrivateDirectory.make(known.own());
    }
    try {
      start(wanted);
    } catch (UserError e) {
      List<String> all = masters();
      if (!Files.exists(known.own()) || all.contains(self) || all.size() < wanted) {
        throw e;
      }
      // Another machine has joined at the same time, and has the last master that was wanted.
      cluster.stop(List.of(ClusterDirectory.MASTER));
      DurableFiles.deleteTree(known.own());
      start(0);
    }
  }

  /** The master of this machine's former system has to be removed first, if it had this address. */
  private boolean hasRoomForMaster(int wanted) throws IOException, UserError, Outcome {
    MachineFile self = MachineFile.read(directory.machineFile());
    try (AdminConnection connection = known.connect()) {
      List<MasterRow> all = KnownMasters.listed(connection);
      return all.size() < wanted
          && all.stream()
              .filter(row -> !row.getMaster().equals(self.name()))
              .noneMatch(row -> row.getAddress().equals(self.masterAddress()));
    }
  }

  /** Starts a master on a machine that has joined without one. */
  public void addMaster() throws IOException, UserError, Outcome {
    if (!SecretFile.read(directory.secretFile()).holder().may(Role.MASTER)) {
      throw UserError.failed(
          "this machine is a client and may run no master; run this command on a server of the cluster");
    }
    String self = MachineFile.read(directory.machineFile()).name();
    if (cluster.live(ClusterDirectory.MASTER).isPresent() && masters().contains(self)) {
      throw UserError.failed(
          "machine %s has a master already, and a second one would be lost with it; run lockstep"
              + " master add on another machine",
          self);
    }
    PrivateDirectory.make(directory.data(ClusterDirectory.MASTER));
    start();
    try (AdminConnection connection = known.connect()) {
      new MasterArrival(cluster, connection).await(self);
    }
  }

  private void prepare(MachineFile self, List<String> masters, List<Path> disks)
      throws IOException, UserError {
    refuseIfMember();
    new LocalDisks(directory, progress).begin(disks);
    // An init may have ended before its certificate, and this may be a join.
    Files.deleteIfExists(directory.foundingFile());
    describe(self, masters);
  }

  void refuseIfMember() throws UserError {
    if (directory.exists()) {
      throw UserError.failed(
          "this machine belongs to a cluster already (%s); start it with lockstep cluster start, or"
              + " leave that cluster first with lockstep cluster leave; %s",
          directory.top(), KnownMasters.DISSOLVE);
    }
  }

  void describe(MachineFile self, List<String> masters) throws IOException {
    self.write(directory.machineFile());
    DurableFiles.replace(
        directory.mastersFile(), (String.join("\n", masters) + "\n").getBytes(UTF_8));
    DurableFiles.sync(directory.mastersFile());
  }

  /**
   * Starts the processes that do not run, and waits until they are ready. The machine gets a new
   * master if it has lost its own, or if the cluster has too few. An unfinished join is finished.
   */
  public void start() throws IOException, UserError {
    // First without asking a master: the others may have no majority before this one runs.
    startAsBefore();
    if (isJoining()) {
      finishJoining();
    }
    Files.deleteIfExists(directory.foundingFile());
  }

  /** After {@link #start}: what to do, if this machine's processes wait for the migration. */
  public Optional<String> migrationAdvice() throws IOException, UserError {
    OptionalInt level = cluster.levelToMigrate();
    // A master that is new, or was away, is only catching up.
    return level.isEmpty() || known.hasLeader()
        ? Optional.empty()
        : Optional.of(FeatureLevel.tooLow("this machine's data", level.getAsInt()));
  }

  /** Starts the processes that have a directory and do not run. Waits for none of them. */
  public void launch() throws IOException, UserError {
    startStorages();
    if (Files.exists(known.own()) && cluster.live(ClusterDirectory.MASTER).isEmpty()) {
      progress.accept("starting the master");
      cluster.start(
          ClusterDirectory.MASTER, masterWords(MachineFile.read(directory.machineFile()), 0));
    }
  }

  private void startAsBefore() throws IOException, UserError {
    known.keepWanted();
    if (!known.hasOnlyStorage()) {
      start(0);
      return;
    }
    MachineFile self = MachineFile.read(directory.machineFile());
    startStorages();
    if (!known.isOwnLost()) {
      awaitStorages();
    }
    try {
      if (masters().contains(self.name()) || Files.exists(known.own())) {
        PrivateDirectory.make(known.own());
        start(0);
      } else {
        startWithMasterIfFewerThan(known.wanted());
      }
    } catch (Outcome e) {
      if (known.isOwnLost()) {
        throw masterIsLost();
      }
      progress.accept("no master answers: " + e.getMessage());
    }
  }

  private UserError masterIsLost() {
    return UserError.failed(
        "the master's directory %s is gone or empty, and no other master answers; %s",
        known.own(), known.advice());
  }

  /** Whether this machine only mounts volumes, and runs neither master nor storage. */
  public boolean isClient() throws UserError {
    return !SecretFile.read(directory.secretFile()).holder().may(Role.STORAGE);
  }

  /**
   * @param mastersMax a new master ends if the cluster has as many; 0 = never
   */
  private void start(int mastersMax) throws IOException, UserError {
    MachineFile self = MachineFile.read(directory.machineFile());
    Enrolment.end(directory);
    boolean master = Files.exists(directory.data(ClusterDirectory.MASTER));
    if (master && cluster.live(ClusterDirectory.MASTER).isEmpty()) {
      progress.accept("starting the master");
      cluster.start(ClusterDirectory.MASTER, masterWords(self, mastersMax));
    }
    startStorages();
    if (master) {
      cluster.awaitReady(ClusterDirectory.MASTER, READY_NS);
      known.keepOwnIfDiskless();
    }
    awaitStorages();
  }

  void startStorage(String role) throws IOException, UserError {
    cluster.start(role, storageWords(MachineFile.read(directory.machineFile()), role));
  }

  private void startStorages() throws IOException, UserError {
    for (String role : directory.storages()) {
      if (cluster.needsStart(role, progress)) {
        progress.accept("starting " + role);
        startStorage(role);
      }
    }
    mirrorService().maybeStart();
    // Also if the start fails: doctor has to find this machine.
    directory.becomeLatest();
  }

  private void awaitStorages() throws IOException, UserError {
    for (String role : directory.storages()) {
      if (!directory.disks().isMissing(role)) {
        awaitStorage(role);
      }
    }
    mirrorService().maybeAwait();
  }

  private LocalMirrorService mirrorService() {
    return new LocalMirrorService(cluster, progress);
  }

  private void awaitStorage(String role) throws IOException, UserError {
    try {
      cluster.awaitReady(role, READY_NS);
    } catch (UserError e) {
      if (cluster.live(role).isEmpty()) {
        throw e;
      }
      throw UserError.failed(
          "%s; it keeps running, and needs a majority of the masters: run lockstep cluster start on their machines; if they run: lockstep doctor",
          e.getMessage());
    }
  }

  /**
   * Makes the calling process one of the daemons of this machine, so that other commands find it.
   * Returns the options that it must run with.
   */
  public List<String> adopt(String role) throws IOException, UserError {
    MachineFile self = MachineFile.read(directory.machineFile());
    if (isClient()) {
      throw UserError.failed(Holder.ONLY_MOUNTS);
    }
    if (!directory.roles().contains(role)) {
      throw UserError.misuse(
          "this machine has no \"%s\", expected %s", role, String.join(" or ", directory.roles()));
    }
    known.keepWanted();
    List<String> options = new ArrayList<>();
    if (role.equals(ClusterDirectory.MIRROR)) {
      options.addAll(mirrorService().options());
    } else {
      List<String> words =
          role.equals(ClusterDirectory.MASTER) ? masterWords(self, 0) : storageWords(self, role);
      options.addAll(words.subList(1, words.size()));
    }
    options.addAll(cluster.adopt(role));
    Files.deleteIfExists(directory.foundingFile());
    directory.becomeLatest();
    return options;
  }

  private List<String> masterWords(MachineFile self, int mastersMax) throws IOException, UserError {
    List<String> words = new ArrayList<>(words("master", ClusterDirectory.MASTER, self));
    words.add("--port=" + self.port());
    words.add("--masters-max=" + mastersMax);
    List<String> others = new ArrayList<>(List.of(directory.masterAddress().split(",")));
    others.remove(self.masterAddress());
    if (!others.isEmpty()) {
      words.add("--join=" + String.join(",", others));
    } else if (known.isOwnLost()) {
      // It would begin a new, empty cluster.
      throw masterIsLost();
    }
    return words;
  }

  private List<String> storageWords(MachineFile self, String role) throws IOException, UserError {
    List<String> words = new ArrayList<>(words("storage", role, self));
    words.add("--masters=" + directory.masterAddress());
    words.add("--machine=" + self.name());
    if (!self.zone().isEmpty()) {
      words.add("--zone=" + self.zone());
    }
    words.addAll(directory.disks().classes().options(role));
    words.add("--port=" + (self.port() + DiskList.number(role)));
    return words;
  }

  private List<String> words(String command, String role, MachineFile self) {
    return List.of(
        command,
        "--data=" + directory.data(role),
        "--host=" + self.listen(),
        "--name=" + (role.equals(ClusterDirectory.MASTER) ? self.name() : self.storageName(role)),
        "--secret-file=" + directory.secretFile());
  }

  /**
   * Notes a new address of this machine, and where the masters are now. If that is news, it stops
   * the daemons, which know only the old addresses.
   */
  public void move(String listen, List<String> masters) throws IOException, UserError {
    MachineFile before = MachineFile.read(directory.machineFile());
    MachineFile now = listen == null ? before : before.movedTo(listen);
    if (now.equals(before) && List.of(directory.masterAddress().split(",")).containsAll(masters)) {
      return;
    }
    cluster.stop(directory.roles());
    if (masters.isEmpty()) {
      known.move(before.masterAddress(), now.masterAddress());
    } else {
      known.replace(masters);
    }
    now.write(directory.machineFile());
  }

  /**
   * The right to join, for other machines.
   *
   * @param uses how many machines may use it
   */
  public JoinToken token(int uses, Duration life) throws IOException, UserError, Outcome {
    CreateToken request =
        CreateToken.newBuilder()
            .addAllGrants(Grant.ALL.stream().map(Grant::message).toList())
            .setUses(uses)
            .setLifeS((int) life.toSeconds())
            .build();
    try (AdminConnection connection = known.connect()) {
      Request create = Request.newBuilder().setCreateToken(request).build();
      return connection.ask(create, ASK_NS).getCreateToken().getToken();
    }
  }

  /** The names of the masters that the cluster has. */
  private List<String> masters() throws IOException, UserError, Outcome {
    try (AdminConnection connection = known.connect()) {
      return KnownMasters.listed(connection).stream().map(MasterRow::getMaster).toList();
    }
  }
}
