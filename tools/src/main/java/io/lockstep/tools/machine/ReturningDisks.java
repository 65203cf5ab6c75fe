package io.lockstep.tools.machine;

import io.lockstep.core.DirectoryLock;
import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.disks.StoredDaemon;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;

/**
 * Disks that come with the data of a storage daemon, as after a machine's system was reinstalled.
 * The daemon keeps its id, so the masters heal it as after any absence, and in full if the disk was
 * rolled back (P30). Immutable.
 *
 * @param daemons by the disks, as the user has typed them
 */
record ReturningDisks(Map<Path, StoredDaemon> daemons) {
  /**
   * Those of the given disks that have data, and that this machine does not use yet. Refuses what
   * can be refused without a master.
   */
  static ReturningDisks among(List<Path> given, ClusterDirectory directory)
      throws IOException, UserError {
    Map<UUID, Path> places = new HashMap<>();
    List<Path> used =
        directory.exists()
            ? directory.storages().stream().map(directory::data).toList()
            : List.of();
    used.forEach(data -> StoredDaemon.in(data).ifPresent(own -> places.put(own.id(), data)));
    Map<Path, StoredDaemon> daemons = new LinkedHashMap<>();
    for (Path typed : given) {
      Path data = LocalDisks.data(GivenDisk.parse(typed).directory());
      if (used.contains(data)) {
        continue;
      }
      Optional<StoredDaemon> daemon = StoredDaemon.in(data);
      if (daemon.isEmpty()) {
        LocalDisks.refuseIfUsed(data);
        continue;
      }
      refuseIfLocked(data);
      Path other = places.put(daemon.get().id(), data);
      if (other != null && !other.equals(data)) {
        throw UserError.failed(
            "%s and %s are copies of one disk; use only the one that was used last", other, data);
      }
      daemons.put(typed, daemon.get());
    }
    return new ReturningDisks(daemons);
  }

  private static void refuseIfLocked(Path data) throws IOException, UserError {
    try (DirectoryLock lock = DirectoryLock.tryLock(data)) {
      if (lock == null) {
        throw UserError.failed(
            "%s is in use by a running storage daemon; choose another disk", data);
      }
    }
  }

  boolean isEmpty() {
    return daemons.isEmpty();
  }

  /**
   * @param cluster 0 = not known yet
   */
  void refuseOtherThan(long cluster) throws UserError {
    for (Map.Entry<Path, StoredDaemon> each : daemons.entrySet()) {
      long found = each.getValue().cluster();
      if (cluster != 0 && found != 0 && found != cluster) {
        throw UserError.failed(
            "%s has data of cluster %016x, and this cluster is %016x; join that cluster, or choose"
                + " another disk, or move %s away if nobody needs its data",
            disk(each.getKey()),
            found,
            cluster,
            disk(each.getKey()).resolve(StoredDaemon.DIRECTORY));
      }
    }
  }

  /** Refuses a disk of another cluster, and a copy of one whose daemon is alive. */
  void check(ClusterStatusReply status) throws UserError {
    refuseOtherThan(status.getCluster());
    for (Map.Entry<Path, StoredDaemon> each : daemons.entrySet()) {
      Optional<DaemonRow> alive = each.getValue().row(status).filter(DaemonRow::getAlive);
      if (alive.isPresent()) {
        throw UserError.failed(
            "%s is a copy of the disk of %s, which runs at %s; choose another disk, or move %s away",
            disk(each.getKey()),
            alive.get().getName(),
            alive.get().getAddress(),
            disk(each.getKey()).resolve(StoredDaemon.DIRECTORY));
      }
    }
  }

  private static Path disk(Path typed) throws UserError {
    return GivenDisk.parse(typed).directory();
  }

  /** What the cluster knows of these daemons. */
  List<DaemonRow> rows(ClusterStatusReply status) {
    return daemons.values().stream().flatMap(daemon -> daemon.row(status).stream()).toList();
  }

  /** The given disks, of which each returning one keeps its class unless it was given another. */
  List<Path> withClasses(List<Path> given, ClusterStatusReply status) throws UserError {
    List<Path> disks = new ArrayList<>();
    for (Path typed : given) {
      String former =
          Optional.ofNullable(daemons.get(typed))
              .flatMap(daemon -> daemon.row(status))
              .map(DaemonRow::getDiskClass)
              .orElse("");
      boolean keeps = !former.isEmpty() && GivenDisk.parse(typed).diskClass().isEmpty();
      disks.add(keeps ? Path.of(typed + ":" + former) : typed);
    }
    return disks;
  }

  /** A line for each disk. */
  List<String> words(ClusterStatusReply status) throws UserError {
    List<String> lines = new ArrayList<>();
    for (Map.Entry<Path, StoredDaemon> each : daemons.entrySet()) {
      lines.add(
          disk(each.getKey())
              + each.getValue()
                  .row(status)
                  .map(row -> " comes back with the replicas of " + row.getName())
                  .orElse(" has the data of a daemon that the cluster does not list"));
    }
    return lines;
  }

  /**
   * How to remove what the cluster still has of the machines that had these disks.
   *
   * @param status from before the disks came back
   * @param masters the names of all masters
   * @param deadMasters the names of those that do not answer
   * @param hasMaster whether this machine has one
   * @param self the name of this machine, which may be its former one after a restore
   */
  List<String> cleanUp(
      ClusterStatusReply status,
      List<String> masters,
      List<String> deadMasters,
      boolean hasMaster,
      String self) {
    List<DaemonRow> back = rows(status);
    List<String> lines = new ArrayList<>();
    for (String machine : back.stream().map(DaemonRow::getMachine).distinct().toList()) {
      List<DaemonRow> rest =
          status.getDaemonsList().stream()
              .filter(row -> row.getMachine().equals(machine) && !back.contains(row))
              .toList();
      boolean hadMaster = masters.contains(machine);
      if (machine.isEmpty()
          || machine.equals(self)
          || rest.stream().anyMatch(DaemonRow::getAlive)
          || (hadMaster && !deadMasters.contains(machine))) {
        continue;
      }
      rest.forEach(row ->
          lines.add(
              "%s is still away; if its disk is whole, mount it at DIR, then: lockstep storage add DIR"
                  .formatted(row.getName())));
      String name = Shell.quote(machine);
      lines.add(
          hadMaster
              ? "to remove the master and the certificate of the former machine %s: lockstep master remove %s && lockstep client revoke %s%s"
                  .formatted(machine, name, name, hasMaster ? "" : " && lockstep master add")
              : "to remove the certificate of the former machine %s: lockstep client revoke %s"
                  .formatted(machine, name));
    }
    return lines;
  }
}
