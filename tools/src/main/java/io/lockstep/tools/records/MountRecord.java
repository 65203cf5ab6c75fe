package io.lockstep.tools.records;

import io.lockstep.fs.fuse.MountTable;
import io.lockstep.fs.kernel.PidNamespace;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Lists the mounts of this user, so that commands find the process behind a directory. Each mount
 * has one ready file, {@code ~/.lockstep/mounts/PID.ready}.
 *
 * <p>Containers may share that directory. A command neither lists nor deletes the files of another
 * PID namespace, because it cannot tell whether their processes live. Immutable.
 */
public final class MountRecord {
  private MountRecord() {}

  /** The state directory of the user with this home. */
  public static Path stateIn(Path home) {
    return home.resolve(".lockstep");
  }

  /** The directory of these files in the state directory {@code state}. */
  public static Path directory(Path state) {
    return state.resolve("mounts");
  }

  /** The usual name for the ready file of the current process. */
  public static Path own(Path state) {
    return directory(state).resolve(ProcessHandle.current().pid() + ".ready");
  }

  /**
   * Writes the first ready file of the current process, and returns it. It has the usual name, from
   * which scripts take the pid, unless another namespace has that: then it is {@code
   * PID@NAMESPACE.ready}.
   */
  public static Path add(Path state, ReadyFile mount) throws IOException {
    Path usual = own(state);
    if (ReadyFile.read(usual)
        .filter(old -> old.pidNamespace() == mount.pidNamespace())
        .isPresent()) {
      // No other live process has this pid in this namespace.
      mount.write(usual);
      return usual;
    }
    String name = mount.process().pid() + "@" + mount.pidNamespace();
    Path fresh = directory(state).resolve(name + ".new");
    mount.write(fresh);
    try {
      // Unlike a rename, a link replaces nothing.
      Files.createLink(usual, fresh);
    } catch (FileSystemException _) {
      return Files.move(
          fresh, fresh.resolveSibling(name + ".ready"), StandardCopyOption.ATOMIC_MOVE);
    }
    Files.delete(fresh);
    return usual;
  }

  /** The file that the process of a mount leaves if changes are lost with its end (P18). */
  public static Path lossOf(Path state, long pid) {
    return note(state, pid, PidNamespace.ofProc(), ".lost");
  }

  /** The same for a mount that may be of an earlier version. */
  public static Path lossOf(Path state, ReadyFile mount) {
    return note(state, mount.process().pid(), mount.pidNamespace(), ".lost");
  }

  /** The file that the process of a mount leaves if it is killed before it has written back. */
  public static Path unfinishedOf(Path state, long pid) {
    return note(state, pid, PidNamespace.ofProc(), ".unfinished");
  }

  /** The same for a mount that may be of an earlier version. */
  public static Path unfinishedOf(Path state, ReadyFile mount) {
    return note(state, mount.process().pid(), mount.pidNamespace(), ".unfinished");
  }

  private static Path note(Path state, long pid, long namespace, String ending) {
    boolean plain = namespace == PidNamespace.HOST || namespace == PidNamespace.UNKNOWN;
    return directory(state).resolve(pid + (plain ? "" : "@" + namespace) + ending);
  }

  /** The name of this machine, by which the master knows its mounts. */
  public static String hostName() {
    try {
      // InetAddress would give it only if it resolves, which it often does not in a container.
      return Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    } catch (IOException _) {
      return "localhost";
    }
  }

  /** The live process that serves the mount on {@code mountPoint}. */
  public static Optional<ProcessIdentity> find(Path state, Path mountPoint) throws IOException {
    return newestOn(state, mountPoint).map(ReadyFile::process).filter(ProcessIdentity::isAlive);
  }

  /**
   * Other mounts of the directory may still have processes, after {@code umount --lazy}. Records of
   * earlier versions name no connection, so only their age tells them apart.
   */
  private static Optional<ReadyFile> newestOn(Path state, Path mountPoint) throws IOException {
    int connection =
        MountTable.read().ofLockstepOn(mountPoint).map(MountTable.Row::device).orElse(0);
    return all(state).stream()
        .filter(mount -> Path.of(mount.address()).equals(mountPoint))
        .filter(mount -> mount.connection() == 0 || mount.connection() == connection)
        .max(Comparator.comparingLong(MountRecord::startTicks));
  }

  /** The records that name this mount. Changes nothing, so {@code state} may be another user's. */
  public static List<ReadyFile> naming(Path state, MountTable.Row row) throws IOException {
    List<ReadyFile> found = new ArrayList<>();
    for (Path file : files(state)) {
      ReadyFile.read(file)
          .filter(mount ->
              mount.connection() == 0
                  ? row.directory().equals(mount.address())
                  : mount.connection() == row.device())
          .ifPresent(found::add);
    }
    return found;
  }

  /** A keeper is as old as its mount; a successor is not. */
  public static long startTicks(ReadyFile mount) {
    return (mount.keeper() == null ? mount.process() : mount.keeper()).startTicks();
  }

  /** The ready files of this user's live mounts. */
  public static List<ReadyFile> live(Path state) throws IOException {
    return all(state).stream().filter(mount -> mount.process().isAlive()).toList();
  }

  /** The mounts of this user that have a keeper. Their processes may be dead for the moment. */
  public static List<ReadyFile> kept(Path state) throws IOException {
    return all(state).stream().filter(mount -> mount.liveKeeper().isPresent()).toList();
  }

  /** The mount on {@code mountPoint}, if it has a keeper. */
  public static Optional<ReadyFile> keptOn(Path state, Path mountPoint) throws IOException {
    return newestOn(state, mountPoint).filter(mount -> mount.liveKeeper().isPresent());
  }

  /** The mounts of one cluster: the live ones, and dead ones that nobody has taken away. */
  public static List<ReadyFile> ofCluster(Path state, long cluster) throws IOException {
    return all(state).stream()
        .filter(mount -> mount.mount() != null && mount.mount().cluster() == cluster)
        .toList();
  }

  /** Deletes the files of mounts that were unmounted, or replaced after their death. */
  private static List<ReadyFile> all(Path state) throws IOException {
    List<ReadyFile> mounts = new ArrayList<>();
    Set<String> served = new HashSet<>();
    List<Path> dead = new ArrayList<>();
    for (Path file : files(state)) {
      Optional<ReadyFile> live = ReadyFile.readLive(file);
      if (live.isPresent()) {
        mounts.add(live.get());
        served.add(live.get().address());
      } else {
        dead.add(file);
      }
    }
    for (Path file : dead) {
      Optional<ReadyFile> left = ReadyFile.read(file);
      if (left.isPresent()
          && MountTable.read().ofLockstepOn(Path.of(left.get().address())).isPresent()
          && served.add(left.get().address())) {
        mounts.add(left.get());
      } else {
        Files.deleteIfExists(file);
        if (left.isPresent() && ProcessIdentity.of(left.get().process().pid()).isEmpty()) {
          Files.deleteIfExists(unfinishedOf(state, left.get()));
        }
      }
    }
    return mounts;
  }

  private static List<Path> files(Path state) throws IOException {
    if (!Files.isDirectory(directory(state))) {
      return List.of();
    }
    List<Path> found = new ArrayList<>();
    try (Stream<Path> files = Files.list(directory(state))) {
      for (Path file : files.toList()) {
        if (file.toString().endsWith(".ready")
            && Files.isRegularFile(file)
            && ReadyFile.read(file).filter(ReadyFile::isForeign).isEmpty()) {
          found.add(file);
        }
      }
    }
    return found;
  }
}
