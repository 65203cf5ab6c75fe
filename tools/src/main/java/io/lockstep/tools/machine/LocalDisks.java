package io.lockstep.tools.machine;

import io.lockstep.core.DurableFiles;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.DiskList;
import io.lockstep.tools.disks.DiskPlace;
import io.lockstep.tools.disks.FoundBackup;
import io.lockstep.tools.disks.StoredDaemon;
import io.lockstep.tools.process.PrivateDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Gives disks to a machine or a quickstart. The data goes into a directory of its own on the disk.
 * So other files there are never touched, and a disk that is not mounted is told from an empty one.
 * Immutable.
 */
record LocalDisks(ClusterDirectory directory, Consumer<String> progress) {
  /** The disks of a new machine; none = its own directory. Each is read as a {@link GivenDisk}. */
  void begin(List<Path> given) throws IOException, UserError {
    List<Path> all = data(given);
    for (Path data : all) {
      refuseIfUsed(data, all);
    }
    beginOrResume(given);
  }

  /** The same, but a disk may have the data of a former daemon. */
  void beginOrResume(List<Path> given) throws IOException, UserError {
    record(plan(given));
  }

  /** The directories and classes of disks, by role. Immutable. */
  private record Plan(Map<String, Path> disks, Map<String, String> classes) {}

  /** Refuses what {@link #beginOrResume} would refuse, and changes nothing. */
  void check(List<Path> given) throws IOException, UserError {
    new LocalDisks(directory, _ -> {}).plan(given);
  }

  private Plan plan(List<Path> given) throws IOException, UserError {
    Map<String, Path> disks = new LinkedHashMap<>();
    Map<String, String> classes = new LinkedHashMap<>();
    for (Path typed : given) {
      GivenDisk disk = GivenDisk.parse(typed);
      Path data = data(disk.directory());
      if (disks.containsValue(data)) {
        throw UserError.misuse("--disk %s is given twice", disk.directory());
      }
      String role = admit(data, disks);
      disks.put(role, data);
      classes.put(role, disk.diskClass().orElse(""));
    }
    return new Plan(disks, classes);
  }

  private void record(Plan plan) throws IOException {
    Map<String, Path> disks = plan.disks();
    for (Path data : disks.values()) {
      make(data);
    }
    PrivateDirectory.make(directory.top());
    directory.disks().classes().write(plan.classes());
    if (disks.isEmpty()) {
      Files.deleteIfExists(directory.disks().file());
    } else {
      directory.disks().write(disks);
    }
  }

  /**
   * Returns the role of its daemon. A disk at a known place keeps its role, and its class unless
   * one is given, so this can be repeated.
   */
  String add(Path typed) throws IOException, UserError {
    Path data = data(GivenDisk.parse(typed).directory());
    if (roleOf(data).isEmpty()) {
      refuseIfUsed(data);
    }
    return addOrResume(typed);
  }

  Optional<String> roleOf(Path data) {
    return directory.storages().stream()
        .filter(role -> directory.data(role).equals(data))
        .findFirst();
  }

  /** Notes that the disk of a role is now mounted elsewhere. */
  void move(String role, Path data) throws IOException {
    Map<String, Path> disks = directory.disks().read();
    disks.put(role, data);
    directory.disks().write(disks);
  }

  /** The same as {@link #add}, but the disk may have the data of a former daemon. */
  String addOrResume(Path typed) throws IOException, UserError {
    GivenDisk disk = GivenDisk.parse(typed);
    Path data = data(disk.directory());
    Map<String, Path> disks = directory.disks().read();
    Optional<String> known = roleOf(data);
    if (known.isPresent() && Files.notExists(data)) {
      warnIfNoDisk(data.getParent());
    }
    String role = known.isPresent() ? known.get() : admit(data, disks);
    String former = known.isPresent() ? directory.disks().classes().of(role) : "";
    String diskClass = disk.diskClass().orElse(former);
    if (known.isPresent() && !diskClass.equals(former)) {
      progress.accept(
          "warning: a daemon that runs keeps its class until it restarts; to change it now: lockstep storage set DAEMON --class CLASS");
    }
    make(data);
    directory.disks().classes().put(role, diskClass);
    disks.put(role, data);
    directory.disks().write(disks);
    return role;
  }

  void remove(String role) throws IOException {
    Map<String, Path> disks = directory.disks().read();
    Path data = directory.top().resolve(disks.remove(role));
    directory.disks().write(disks);
    directory.disks().classes().put(role, "");
    progress.accept(data + " is no longer used, and may be deleted");
  }

  private static void make(Path data) throws IOException {
    PrivateDirectory.make(data);
    DurableFiles.sync(data.getParent());
  }

  static Path data(Path disk) throws IOException, UserError {
    if (!Files.isDirectory(disk)) {
      throw UserError.misuse(
          "%s is no directory; expected the directory at which a disk is mounted", disk);
    }
    Path real = disk.toRealPath();
    if (!real.toString().matches(".*")) {
      throw UserError.misuse("%s has a line break in its name; mount the disk elsewhere", disk);
    }
    if (isVolume(real)) {
      throw UserError.misuse("%s is in a volume of Lockstep; expected a local disk", disk);
    }
    return StoredDaemon.directoryOn(real);
  }

  /** The directories for the data on these disks. Each is read as a {@link GivenDisk}. */
  static List<Path> data(List<Path> given) throws IOException, UserError {
    List<Path> all = new ArrayList<>();
    for (Path disk : given) {
      all.add(data(GivenDisk.parse(disk).directory()));
    }
    return all;
  }

  static void refuseIfUsed(Path data) throws IOException, UserError {
    refuseIfUsed(data, List.of(data));
  }

  /**
   * @param searched the directories in which to look for a metadata backup
   */
  private static void refuseIfUsed(Path data, List<Path> searched) throws IOException, UserError {
    if (Files.exists(data, LinkOption.NOFOLLOW_LINKS) && !isEmptyDirectory(data)) {
      throw UserError.failed(
          "%s is in use or has old data; %schoose another disk, or move that away",
          data,
          StoredDaemon.in(data).isPresent()
              ? "to keep its replicas, give this disk to a join of its cluster, or, if no server is left, to cluster init --restore "
                  + FoundBackup.argument(FoundBackup.newestIn(searched))
                  + "; otherwise "
              : "");
    }
  }

  /** Checks a new disk against the others, and returns its role. */
  private String admit(Path data, Map<String, Path> others) throws IOException, UserError {
    int number = 1;
    for (Map.Entry<String, Path> each : others.entrySet()) {
      Path other = directory.top().resolve(each.getValue());
      if (data.startsWith(other)) {
        throw UserError.misuse(
            "%s is inside the data of %s; expected another disk", data.getParent(), each.getKey());
      }
      number = Math.max(number, DiskList.number(each.getKey()) + 1);
    }
    warnIfNoDisk(data.getParent());
    warnIfShared(data.getParent(), others);
    return ClusterDirectory.STORAGE + (number == 1 ? "" : "-" + number);
  }

  private void warnIfNoDisk(Path disk) throws IOException {
    DiskPlace.here()
        .doubt(disk)
        .ifPresent(
            doubt -> progress.accept("warning: " + disk + " " + doubt + "; " + DiskPlace.ADVICE));
  }

  private void warnIfShared(Path disk, Map<String, Path> others) throws IOException {
    for (Path data : others.values()) {
      Path other = directory.top().resolve(data).getParent();
      if (Files.exists(other) && device(other).equals(device(disk))) {
        progress.accept(
            "warning: "
                + disk
                + " and "
                + other
                + " are on one filesystem, whose space is counted twice");
        return;
      }
    }
  }

  private static boolean isVolume(Path path) throws IOException {
    return MountTable.isLockstep(Files.getFileStore(path).type());
  }

  private static Object device(Path path) throws IOException {
    return Files.getAttribute(path, "unix:dev");
  }

  static boolean isEmptyDirectory(Path path) throws IOException {
    if (!Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS) || isVolume(path)) {
      return false;
    }
    try (Stream<Path> files = Files.list(path)) {
      return files.findAny().isEmpty();
    }
  }
}
