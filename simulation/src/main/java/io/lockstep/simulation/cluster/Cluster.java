package io.lockstep.simulation.cluster;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.simulation.world.Chance;
import io.lockstep.simulation.world.Fibers;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Permissions;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.LeaseRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Consumer;

/**
 * A simulated cluster: one or three masters, storage daemons, mounts, and one volume with a replica
 * on every daemon. Confined to the thread of the simulation.
 */
public final class Cluster implements AutoCloseable {
  public static final String VOLUME = "volume";

  private static final long SECOND_NS = 1_000_000_000L;

  private final VirtualTime time;
  private final Fibers fibers;

  /** What the names of its hosts begin with. */
  private final String prefix;

  private final Chance chance;
  private final SimNetwork network;
  private final MasterNodes masters;
  private final List<StorageNode> storages = new ArrayList<>();
  private final List<MountNode> mounts = new ArrayList<>();
  private final SimHost people;
  private final PeerDirectory admin;
  private final PeerDirectory master;
  private final Variants variants;
  private final Map<Long, Long> settlings = new HashMap<>();
  private boolean clearedLeases;

  /** With one master. */
  public Cluster(long seed, int storageCount, int mountCount, Variants variants) {
    this(seed, 1, storageCount, mountCount, variants);
  }

  public Cluster(long seed, int masterCount, int storageCount, int mountCount, Variants variants) {
    this(
        new World(new VirtualTime(), new Fibers(), new Chance(seed), ""),
        masterCount,
        storageCount,
        mountCount,
        variants);
  }

  /** What a cluster gets from outside. */
  private record World(VirtualTime time, Fibers fibers, Chance chance, String prefix) {}

  private Cluster(
      World world, int masterCount, int storageCount, int mountCount, Variants variants) {
    this.time = world.time;
    this.fibers = world.fibers;
    this.chance = world.chance;
    this.prefix = world.prefix;
    this.variants = variants;
    this.network = new SimNetwork(time, chance.stream("network"), variants.lines);
    this.masters = new MasterNodes(masterCount, this::newHost, network, chance, variants);
    for (int i = 1; i <= storageCount; i++) {
      SimHost host = newHost("storage" + i);
      SimDisk disk = new SimDisk(time, host, chance.of(host.name()).stream("disk"));
      Random random = chance.stream(host.name());
      storages.add(new StorageNode(host, network, disk, random, variants, masters, i));
    }
    for (int i = 1; i <= mountCount; i++) {
      SimHost host = newHost("mount" + i);
      mounts.add(
          new MountNode(host, network, fibers, chance.stream(host.name()), variants, masters));
    }
    this.people = newHost("people");
    this.admin = outside(Role.ADMIN);
    this.master = outside(Role.MASTER);
  }

  private PeerDirectory outside(Role role) {
    return network.peers(new SimNetwork.Who(people, role, () -> 0, null, 0, (_, _) -> {}));
  }

  private SimHost newHost(String name) {
    return new SimHost(time, prefix + name, chance.of(name).stream("host"));
  }

  public VirtualTime time() {
    return time;
  }

  public Fibers fibers() {
    return fibers;
  }

  public SimNetwork network() {
    return network;
  }

  public MasterNodes masters() {
    return masters;
  }

  public List<StorageNode> storages() {
    return storages;
  }

  /** The daemons that are members of a set. */
  public List<StorageNode> members(SetConfig set) {
    return storages.stream().filter(node -> set.memberOn(node.id()) != null).toList();
  }

  /** Those that are in step in their present run: a new run is not in step at first (P3). */
  public List<StorageNode> inStep(SetConfig set) {
    return storages.stream().filter(node -> isInStep(set.memberOn(node.id()), node)).toList();
  }

  private static boolean isInStep(Member member, StorageNode node) {
    return member != null
        && member.mode() == MemberMode.RW
        && node.daemon() != null
        && !node.isRolledBack()
        && member.incarnation() == node.daemon().incarnation();
  }

  public List<MountNode> mounts() {
    return mounts;
  }

  /** A further mount, which is not among {@link #mounts}, and is not running yet. */
  public MountNode newMount(String name) {
    return new MountNode(newHost(name), network, fibers, chance.stream(name), variants, masters);
  }

  /** A mirror's service, which is not running yet. */
  public MirrorNode newMirrorService(String name) {
    return new MirrorNode(newHost(name), fibers, chance.stream(name), variants);
  }

  /**
   * Starts a second cluster on the same clock, with one master and a network of its own. It has the
   * times and sizes of this one, but none of its checkers, and ends with it.
   */
  public Cluster startSecondSite(int storageCount, int level) {
    Variants its =
        Variants.production()
            .with(variants.timing)
            .withSegments(segmentBytes())
            .withFirstLevel(level);
    Cluster site =
        new Cluster(new World(time, fibers, chance.of("far"), "far-"), 1, storageCount, 0, its);
    site.start();
    return site;
  }

  /** The size of tiny segments; 0 = files stay in one piece. */
  public long segmentBytes() {
    return variants.segmentBytes();
  }

  /** A seal finds this object dirty, or a member is told to settle it (P1). */
  public void onSettling(long object) {
    long file = masters.read(state -> new Namespace().fileOf(state, object));
    settlings.merge(file, 1L, Long::sum);
  }

  /** How often that has happened to the pieces of a file. */
  public long settlings(long file) {
    return settlings.getOrDefault(file, 0L);
  }

  /** Whether an operator has ever ended leases by force. */
  public boolean hasClearedLeases() {
    return clearedLeases;
  }

  /** A host without faults, for requests from outside. */
  public SimHost people() {
    return people;
  }

  /** Starts all processes and creates the volume, with a replica on every daemon. */
  public void start() {
    start(storages.size());
  }

  /** The same with so many replicas. */
  public void start(int replicas) {
    masters.nodes().forEach(MasterNode::start);
    storages.forEach(StorageNode::start);
    await("the master to lead", 10, masters::isLeading);
    await(
        "the daemons to register",
        10,
        () -> storages.stream().allMatch(node -> node.daemon().isRegistered()));
    CreateVolume.Builder create = CreateVolume.newBuilder().setName(VOLUME).setReplicas(replicas);
    if (segmentBytes() > 0) {
      create.getOptionsBuilder().setSegmentBytes(segmentBytes());
    }
    boolean[] made = {false};
    ask(
        masters.leaderAddress(),
        Request.newBuilder().setCreateVolume(create).build(),
        reply -> {
          if (!Replies.isOk(reply)) {
            throw new AssertionError("no volume: " + reply.getMessage());
          }
          made[0] = true;
        });
    await("the volume", 20, () -> made[0]);
    mounts.forEach(MountNode::start);
    await("the mounts", 20, () -> mounts.stream().allMatch(MountNode::isMounted));
  }

  /**
   * Sends a request to a process from outside the cluster: as a command, or as a master if commands
   * may not send it.
   */
  public void ask(String address, Request request, Consumer<Reply> then) {
    ask(address, request, (reply, _) -> then.accept(reply));
  }

  public void ask(String address, Request request, Peer.ReplyHandler then) {
    ask(address, request, 4 * SECOND_NS, then);
  }

  /** As the others, for a request that may take long. */
  public void ask(String address, Request request, long timeoutNs, Consumer<Reply> then) {
    ask(address, request, timeoutNs, (reply, _) -> then.accept(reply));
  }

  private void ask(String address, Request request, long timeoutNs, Peer.ReplyHandler then) {
    clearedLeases |= request.hasClearLeases();
    boolean command = Permissions.senders(request.getBodyCase()).contains(Role.ADMIN);
    long askedNs = time.nowNs();
    Peer.ReplyHandler noting =
        (reply, payload) -> {
          reply.getClearLeases().getRowsList().forEach(row -> onCleared(row, askedNs));
          then.onReply(reply, payload);
        };
    (command ? admin : master).peer(address).call(request, timeoutNs, noting);
  }

  private void onCleared(LeaseRow lease, long atNs) {
    for (MountNode mount : mounts) {
      if (lease.getMode() == LeaseMode.EXCLUSIVE
          && mount.isMounted()
          && mount.session() == lease.getSession()) {
        mount.lapses().onCleared(lease.getInode(), atNs);
      }
    }
  }

  /** A condition that the cluster can reach. */
  public interface Condition {
    boolean holds();
  }

  /** Runs events until the condition holds. Fails if the condition does not hold in time. */
  public void await(String what, long seconds, Condition condition) {
    long endNs = time.nowNs() + seconds * SECOND_NS;
    while (!condition.holds()) {
      if (time.nowNs() > endNs || !time.step()) {
        throw new AssertionError("waited " + seconds + " s in vain for " + what);
      }
    }
  }

  @Override
  public void close() {
    fibers.close();
  }
}
