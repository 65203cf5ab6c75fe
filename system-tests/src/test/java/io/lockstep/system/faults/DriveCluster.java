package io.lockstep.system.faults;

import io.lockstep.core.Await;
import io.lockstep.system.rig.Drive;
import io.lockstep.system.rig.Drive.Filesystem;
import io.lockstep.system.rig.FaultCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * Three machines, one for each filesystem. Each has a master and a storage daemon on one {@link
 * Drive}. Confined to its test.
 */
final class DriveCluster {
  static final List<Filesystem> ALL = List.of(Filesystem.values());

  private static final int DRIVE_MIB = 1536;

  private final TestCluster cluster;
  private final Map<Filesystem, Drive> drives = new EnumMap<>(Filesystem.class);

  /** Starts the machines in an empty cluster. */
  DriveCluster(TestCluster cluster) throws Exception {
    this.cluster = cluster;
    for (Filesystem machine : ALL) {
      Path root = cluster.top().resolve(machine.name());
      drives.put(machine, new Drive(cluster, root, machine, DRIVE_MIB));
      for (String role : roles(List.of(machine))) {
        Files.createSymbolicLink(
            cluster.directory().data(role), Files.createDirectory(root.resolve(role)));
      }
    }
    cluster.useTls();
    cluster.startDaemons(ALL.size(), ALL.size());
  }

  static String master(Filesystem machine) {
    return FaultCluster.master(ALL.indexOf(machine) + 1);
  }

  static String storage(Filesystem machine) {
    return FaultCluster.storage(ALL.indexOf(machine) + 1);
  }

  static List<String> roles(List<Filesystem> machines) {
    return machines.stream().flatMap(each -> Stream.of(master(each), storage(each))).toList();
  }

  Drive drive(Filesystem machine) {
    return drives.get(machine);
  }

  /** Kills the processes of these machines at once. Their drives are mounted when this returns. */
  void crash(List<Filesystem> machines, boolean cutsPower) throws IOException {
    List<ProcessIdentity> processes = new ArrayList<>();
    for (String role : roles(machines)) {
      processes.add(cluster.process(role));
    }
    List<Drive> cut = cutsPower ? machines.stream().map(this::drive).toList() : List.of();
    processes.forEach(ProcessIdentity::kill);
    cut.forEach(Drive::cutPower);
    Await.until(
        "the killed processes end", () -> processes.stream().noneMatch(ProcessIdentity::isAlive));
    for (Drive drive : cut) {
      drive.restorePower();
    }
  }

  /** Does not wait for the processes. */
  void start(List<String> roles) throws Exception {
    for (Filesystem machine : ALL) {
      if (roles.contains(master(machine))) {
        cluster.startMaster(master(machine));
      }
      if (roles.contains(storage(machine))) {
        cluster.startStorage(ALL.indexOf(machine) + 1);
      }
    }
  }

  /** Whether three masters vote, and three daemons are in step. Fails if a process has ended. */
  boolean isHealthy() throws Exception {
    boolean ready = true;
    for (String role : roles(ALL)) {
      if (cluster.directory().records().live(role).isEmpty()) {
        throw new AssertionError(role + " has ended: " + cluster.directory().whyEnded(role));
      }
      ready &= Files.exists(cluster.directory().readyFile(role));
    }
    if (!ready || !cluster.isInStep()) {
      return false;
    }
    Said masters = cluster.ask("master", "list", "--output=json");
    return masters.json().valueStream().filter(DriveCluster::votes).count() == ALL.size()
        && cluster.members().findValues("name").stream().distinct().count() == ALL.size();
  }

  private static boolean votes(JsonNode master) {
    return List.of("leads", "follows").contains(master.path("role").asString())
        && master.path("state").asString().equalsIgnoreCase("running")
        && master.path("copies").asString().isEmpty();
  }
}
