package io.lockstep.system.rig;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * Runs a cluster in a network of its own, on disks that can lose power, and causes faults in it.
 * The cluster has TLS, two mounts with the default options and two with {@code cache=loose}.
 * Confined to the thread that made it.
 */
public final class FaultCluster implements AutoCloseable {
  public static final int MASTERS = 3;
  public static final int STORAGES = 3;
  public static final int MOUNTS = 2;

  /** The number of loose mounts. Their indices follow those of the others. */
  public static final int LOOSE_MOUNTS = 2;

  public static final String VOLUME = "demo";

  public static final List<String> DAEMONS =
      List.of(master(1), master(2), master(3), storage(1), storage(2), storage(3));

  private final int servers;
  private final List<String> daemons;
  private final TestCluster cluster;
  private final ControlGroups groups;
  private final PrivateNetwork network;
  private final PowerDisks disks;
  private final DiskFaults diskFaults;
  private final List<Path> mounts = new ArrayList<>();

  private FaultCluster(Path top, long diskBytes, int servers) throws Exception {
    this.servers = servers;
    this.daemons =
        Stream.concat(
                DAEMONS.stream().limit(servers), DAEMONS.stream().skip(MASTERS).limit(servers))
            .toList();
    Path launcher = DiskFaults.copy("in-group", top);
    Files.setPosixFilePermissions(
        launcher, java.nio.file.attribute.PosixFilePermissions.fromString("rwx------"));
    this.diskFaults = DiskFaults.build(top);
    String groupsName = top.getFileName().toString();
    this.cluster =
        TestCluster.empty(
            top,
            launcher,
            Map.of(
                "FAULT_GROUPS", ControlGroups.directory(groupsName).toString(),
                "FAULT_SHIM", diskFaults.shim().toString(),
                "FAULT_LAUNCHER", TestCluster.launcher().toString(),
                "DISK_FAULTS", diskFaults.control().toString()));
    this.groups = new ControlGroups(cluster.directory().records(), groupsName);
    cluster.closes(groups);
    this.disks = new PowerDisks(cluster.directory(), daemons, diskBytes);
    cluster.closes(disks);
    this.network = new PrivateNetwork(groups);
  }

  /** Starts the whole cluster with its mounts. */
  public static FaultCluster start() throws Exception {
    return start(MOUNTS + LOOSE_MOUNTS);
  }

  /** The same with only the first mounts. */
  public static FaultCluster start(int mountCount) throws Exception {
    // On a smaller disk, the mounts would buffer no writes (P45).
    return start(mountCount, 2L << 30);
  }

  /** The same with disks of this size. */
  public static FaultCluster start(int mountCount, long diskBytes) throws Exception {
    return start(mountCount, diskBytes, MASTERS);
  }

  /** The same with up to three servers, each of which has a master and a storage daemon. */
  public static FaultCluster start(int mountCount, long diskBytes, int servers) throws Exception {
    FaultCluster made = new FaultCluster(TestCluster.runDirectory("faults"), diskBytes, servers);
    try {
      made.startAll(mountCount);
      return made;
    } catch (Exception | Error e) {
      made.cluster.fail();
      made.close();
      throw e;
    }
  }

  private void startAll(int mountCount) throws Exception {
    cluster.useTls();
    for (String role : daemons) {
      introduce(role);
    }
    for (int i = 0; i < mountCount; i++) {
      introduce(mountRole(i));
    }
    startDaemons();
    cluster.createVolume(VOLUME, servers);
    for (int i = 0; i < mountCount; i++) {
      String cache = i < MOUNTS ? "cache=coherent" : "cache=loose";
      mounts.add(cluster.beginMount(mountRole(i), VOLUME, cache));
    }
    for (int i = 0; i < mountCount; i++) {
      cluster.ready(mountRole(i));
    }
  }

  private void introduce(String role) throws Exception {
    groups.add(role);
    network.know(role);
  }

  @Override
  public void close() throws IOException, UserError {
    try {
      mend();
      for (int i = 1; i <= servers; i++) {
        groups.thaw(storage(i));
      }
    } finally {
      try {
        cluster.close();
      } finally {
        network.close();
      }
    }
  }

  public TestCluster cluster() {
    return cluster;
  }

  /** Returns the directories of all mounts, the loose ones last. */
  public List<Path> mounts() {
    return mounts;
  }

  public static String master(int number) {
    return ClusterDirectory.master(number);
  }

  public static String storage(int number) {
    return TestCluster.storage(number);
  }

  public static String mountRole(int index) {
    return "mount-" + (char) ('a' + index);
  }

  // ---- processes

  /** All masters and all storage daemons. */
  void startDaemons() throws Exception {
    cluster.startDaemons(servers, servers);
  }

  /** Sends SIGKILL to a daemon. */
  public void kill(String role) throws Exception {
    cluster.kill(role);
    groups.awaitEmpty(role);
  }

  public boolean runs(String role) throws Exception {
    return cluster.directory().records().live(role).isPresent();
  }

  public void startStorage(int number) throws Exception {
    cluster.startStorage(number);
    cluster.ready(storage(number));
  }

  /** Starts the masters that do not run. One that lost its disk gets a copy from the others. */
  public void restartMasters() throws Exception {
    cluster.startMasters(servers);
  }

  /** Replaces the disk of this master, which does not run, by a new and empty one. */
  public void loseDisk(String master) throws Exception {
    TestCluster.shell("rm -rf \"$1\"/*", cluster.directory().data(master));
  }

  public void remount(int index) throws Exception {
    cluster.mount(mountRole(index), VOLUME);
  }

  public void freeze(int number) throws Exception {
    groups.freeze(storage(number));
  }

  public void thaw(int number) throws Exception {
    groups.thaw(storage(number));
  }

  /** Records another process that belongs to the run. */
  public void started(String role, Process process) throws IOException {
    Optional<ProcessIdentity> identity = ProcessIdentity.of(process.pid());
    if (identity.isPresent()) {
      cluster.directory().records().started(role, identity.get());
    }
  }

  // ---- network

  private int port(int number) throws Exception {
    return port(storage(number));
  }

  private int port(String role) throws Exception {
    String address = cluster.ready(role).address();
    return Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
  }

  public void cutOff(int number, PrivateNetwork.Direction direction, PrivateNetwork.Fate fate)
      throws Exception {
    network.cutOff(storage(number), port(number), direction, fate);
  }

  /** Cuts the link between this master and all other processes. */
  public void cutOffMaster(String master) throws Exception {
    network.cutOff(master, port(master), PrivateNetwork.Direction.BOTH, PrivateNetwork.Fate.LOST);
  }

  public void cutLink(int mount, int number) throws Exception {
    network.cutLink(mountRole(mount), port(number), PrivateNetwork.Fate.LOST);
  }

  public void cutFromMasters(int mount, PrivateNetwork.Fate fate) throws Exception {
    for (int i = 1; i <= servers; i++) {
      network.cutLink(mountRole(mount), port(master(i)), fate);
    }
  }

  /** Drops all packets between this mount and the servers. */
  public void cutOffMount(int mount) throws Exception {
    cutFromMasters(mount, PrivateNetwork.Fate.LOST);
    for (int number = 1; number <= servers; number++) {
      cutLink(mount, number);
    }
  }

  /** Drops all packets between all processes. */
  public void cutNetwork() throws IOException {
    network.cutAll();
  }

  public void slowDown(int number) throws Exception {
    network.slowDown(port(number));
  }

  public long speedUp(int number) throws Exception {
    return network.speedUp(port(number));
  }

  /** Mends the network, and returns how many packets did not arrive. */
  public long mend() throws IOException {
    return network.mend();
  }

  // ---- disks

  public DiskFaults diskFaults() {
    return diskFaults;
  }

  public Path data(int number) {
    return cluster.directory().data(storage(number));
  }

  private Path filler(int number) {
    return data(number).resolve("filler");
  }

  /** Fills the space that is left on the disk of this daemon, as another program could. */
  public void fillDisk(int number) throws Exception {
    TestCluster.shell(
        "fallocate -l $(( $(stat -f -c '%a * %S' \"$1\") - 1048576 )) \"$2\"",
        data(number), filler(number));
  }

  public void emptyDisk(int number) throws Exception {
    Files.delete(filler(number));
  }

  /**
   * Cuts the network, kills all daemons, and copies all disks as they are at one instant. A daemon
   * that outlived the copy could confirm what the copy lacks: this kernel keeps the unsent bytes of
   * a dead process, and delivers them when the network is back.
   */
  public void cutPower() throws Exception {
    network.cutAll();
    for (String role : daemons) {
      cluster.process(role).kill();
    }
    disks.copy();
    for (String role : daemons) {
      groups.awaitEmpty(role);
    }
  }

  /** Starts the daemons from the copy. */
  public void restorePower() throws Exception {
    disks.restore();
    network.mend();
    startDaemons();
  }

  /** As {@link #cutPower()}, for the master and the storage daemon with this number. */
  public void cutPower(int number) throws Exception {
    cutOffMaster(master(number));
    cutOff(number, PrivateNetwork.Direction.BOTH, PrivateNetwork.Fate.LOST);
    kill(master(number));
    kill(storage(number));
    disks.copy();
  }

  public void restorePower(int number) throws Exception {
    disks.restore(List.of(master(number), storage(number)));
    network.mend();
    restartMasters();
    startStorage(number);
  }

  // ---- what the cluster says about itself

  public JsonNode member(int number) throws Exception {
    return cluster.memberOn(number);
  }
}
