package io.lockstep.tools.mounts;

import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.config.HomePath;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ReadyFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The processes that serve a mount, whichever user and home they have. Immutable.
 *
 * @param state the state directory that has the record
 */
public record MountServer(Path state, ReadyFile ready) {
  private static final String HOME = "HOME=";

  /**
   * Looks in the caller's home, and in the home of each process that has the mount's connection
   * open. Empty if the mount is dead, or its processes are hidden from the caller.
   */
  public static Optional<MountServer> of(MountTable.Row row) throws IOException {
    // A mount from fstab has no HOME, and uses that of its account.
    Set<Path> homes =
        new LinkedHashSet<>(List.of(HomePath.home(), Path.of(System.getProperty("user.home"))));
    for (long pid : FuseServers.of(row.device(), Set.of())) {
      if (belongsTo(pid, row.owner())) {
        entry(pid, "environ", "\0", HOME).map(Path::of).ifPresent(homes::add);
      }
    }
    return homes.stream()
        .flatMap(home -> recordedIn(MountRecord.stateIn(home), row))
        .filter(server -> server.runsAs(row.owner()))
        .max(
            Comparator.comparingLong((MountServer server) -> MountRecord.startTicks(server.ready))
                .thenComparingLong(server -> server.ready.process().startTicks()));
  }

  /** The live ones of the mount's process and its keeper. */
  public List<ProcessIdentity> processes() {
    return Stream.concat(
            Stream.of(ready.process()).filter(ProcessIdentity::isAlive),
            ready.liveKeeper().stream())
        .toList();
  }

  /** Ends the processes at once. What the mount has not written is lost. */
  public void kill() {
    // The keeper first, or it would start a successor.
    ready.liveKeeper().ifPresent(ProcessIdentity::terminate);
    ready.process().kill();
  }

  /** After the end of the process: whether changes may be lost. Removes the notes that say so. */
  public boolean takeLoss() throws IOException {
    boolean killed = Files.deleteIfExists(MountRecord.unfinishedOf(state, ready));
    return Files.deleteIfExists(MountRecord.lossOf(state, ready)) || killed;
  }

  /** A user can write any pid into a record. Root must not signal a process of somebody else. */
  private boolean runsAs(long user) {
    List<ProcessIdentity> live = processes();
    return !live.isEmpty() && live.stream().allMatch(each -> belongsTo(each.pid(), user));
  }

  private static Stream<MountServer> recordedIn(Path state, MountTable.Row row) {
    try {
      return MountRecord.naming(state, row).stream().map(ready -> new MountServer(state, ready));
    } catch (IOException _) {
      // The caller may not read that home.
      return Stream.empty();
    }
  }

  private static boolean belongsTo(long pid, long user) {
    return entry(pid, "status", "\n", "Uid:\t" + user + "\t").isPresent();
  }

  /** The rest of the entry that begins with {@code start}, in a file of {@code /proc/PID}. */
  private static Optional<String> entry(long pid, String file, String separator, String start) {
    try {
      byte[] bytes = Files.readAllBytes(Path.of("/proc", Long.toString(pid), file));
      return Stream.of(new String(bytes, StandardCharsets.UTF_8).split(separator))
          .filter(entry -> entry.startsWith(start))
          .map(entry -> entry.substring(start.length()))
          .findFirst();
    } catch (IOException _) {
      // The process has just ended, or is hidden.
      return Optional.empty();
    }
  }
}
