package io.lockstep.simulation.cluster;

import io.lockstep.core.Agent;
import io.lockstep.core.Clock;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.SizeRules;
import io.lockstep.core.Times;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.behind.ChangeQueue;
import io.lockstep.fs.locks.LockDelegationRules;
import io.lockstep.fs.vfs.Names;
import io.lockstep.lockd.server.LockdServer;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.metadata.sets.ControllerRules;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.replication.eagerlock.EagerLock;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.simulation.disk.SimLayerRules;
import io.lockstep.simulation.disk.SimMarkRules;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.rows.InlineLimits;
import io.lockstep.storage.rows.LayerRules;
import io.lockstep.storage.rows.RowStore;
import io.lockstep.storage.server.disk.DiskMaintenance;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.netty.SessionConnectionTable;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The replaceable parts of a simulated cluster. By default they are those of production. Tests
 * change one decision to see whether the simulator notices. Confined to its maker until a cluster
 * is built with it.
 */
public final class Variants {
  MarkRules markRules = new SimMarkRules();
  HealRules healRules = HealRules.DEFAULT;
  ControllerRules controllerRules = ControllerRules.PRODUCTION;
  LockdMaker lockd = LockdServer::new;
  Supplier<SessionConnectionTable> lines = SessionConnectionTable::new;
  int firstLevel = FeatureLevel.HIGHEST;
  Times mountTimes = Times.DEFAULT;
  Timing timing = Timing.USUAL;
  boolean hard = true;
  int copiedBlocks;
  private boolean compactsEagerly;
  IntFunction<LayerRules> layers =
      blocks -> new SimLayerRules(blocks, InlineLimits.PRODUCTION, compactsEagerly);
  DiskMaintenance upkeep = DiskMaintenance.NONE;
  LockDelegationRules locks = LockDelegationRules.PRODUCTION;
  NamesMaker names = Names::new;
  private boolean tinySets;
  private boolean moves;
  boolean prefetches = true;
  boolean readsAtOnce;

  /** 0 = as in production. */
  private long segmentBytes;

  private PlacementRules placement = PlacementRules.PRODUCTION;

  /** Null = the mounts answer no change themselves. */
  @Nullable BehindRules behind = BehindRules.PRODUCTION;

  boolean handover;
  int stagedBytesMin = EagerLockHooks.PRODUCTION.stagedBytesMin();

  LeaseWatcher leases = _ -> EagerLockHooks.PRODUCTION;
  UnaryOperator<EagerLockHooks> hooks = UnaryOperator.identity();
  PeersWrapper peers = (_, peers) -> peers;
  Predicate<Push> pushes = _ -> true;
  UnaryOperator<RowStore> rows = UnaryOperator.identity();
  Consumer<Path> directory = _ -> {};
  UnaryOperator<ReplicatedLog> log = UnaryOperator.identity();
  HandlerWrapper handlers = (_, handler) -> handler;

  /** Makes a lockd. */
  public interface LockdMaker {
    LockdServer make(Agent agent, Times times);
  }

  /** Makes the cache of names of a mount. */
  public interface NamesMaker {
    Names make(Clock clock, Times times, Consumer<Request> tell, @Nullable ChangeQueue queue);
  }

  /** Makes the hooks of the eager locks of one run of a mount. */
  public interface LeaseWatcher {
    EagerLockHooks watch(WatchedMount mount);
  }

  /** What a watcher of leases sees of a mount. */
  public interface WatchedMount {
    SimHost host();

    /** Rises with each start of the mount. */
    int run();

    /** Whether this run relies on the leases that it holds. */
    boolean isLeaseValid();

    /** Whether it keeps work for this file, and waits for a lease to send it (P33). */
    default boolean isSuspended(long inode) {
      return false;
    }
  }

  /** Wraps the peers to which a process sends requests. */
  public interface PeersWrapper {
    /**
     * @param role mount, storage or master
     */
    PeerDirectory wrap(String role, PeerDirectory peers);
  }

  /** Wraps the handler of the requests that a process receives. */
  public interface HandlerWrapper {
    RequestHandler wrap(String host, RequestHandler handler);
  }

  private Variants() {}

  /** All parts and settings as users get them. A test that needs another setting says so. */
  public static Variants production() {
    return new Variants();
  }

  /** Each read waits for the disk beside the disk agent, so that others overtake it. */
  public Variants withPrefetches() {
    prefetches = true;
    return this;
  }

  /** The disk agents do all reads themselves, as they do for bytes in the kernel's cache. */
  public Variants withoutPrefetches() {
    prefetches = false;
    return this;
  }

  /** Most small reads find their bytes cached, and take the short ways of P49. */
  public Variants withReadsAtOnce() {
    readsAtOnce = true;
    return this;
  }

  /** Even the blocks of small files are moved together. */
  public Variants withEagerCompaction() {
    compactsEagerly = true;
    return this;
  }

  /** The members relay buffered writes of so many bytes or more (P44). */
  public Variants withRelayFrom(int bytes) {
    stagedBytesMin = bytes;
    return this;
  }

  /** Mounts send each copy themselves, as they do while a relay is paused. */
  public Variants withoutRelay() {
    return withRelayFrom(Integer.MAX_VALUE);
  }

  public Variants withUpkeep(DiskMaintenance scrubs) {
    upkeep = scrubs;
    return this;
  }

  /** All members copy objects of so many blocks instead of sharing them, many in one call. */
  public Variants withCopiedBlocks(int blocks) {
    copiedBlocks = blocks;
    return this;
  }

  /** Each object is a file from its first byte, as on a daemon that has no room for more rows. */
  public Variants withoutInline() {
    return withInline(() -> InlineLimits.NO_ROOM);
  }

  /** Small objects begin as rows (P35). Each run of a daemon asks for its limits. */
  public Variants withInline(Supplier<InlineLimits> limits) {
    layers = blocks -> new SimLayerRules(blocks, limits.get(), compactsEagerly);
    return this;
  }

  public Variants with(MarkRules rules) {
    markRules = rules;
    return this;
  }

  public Variants with(Timing chosen) {
    timing = chosen;
    return this;
  }

  public Variants with(HealRules rules) {
    healRules = rules;
    return this;
  }

  public Variants with(ControllerRules rules) {
    controllerRules = rules;
    return this;
  }

  /** A replica set is full with a few objects, so the volume gains sets all the time (P22). */
  public Variants withTinySets() {
    tinySets = true;
    SizeRules sizes = controllerRules.sizes();
    return with(
        new ControllerRules() {
          @Override
          public SizeRules sizes() {
            return sizes;
          }

          @Override
          public long targetObjects() {
            return 2;
          }

          @Override
          public PlacementRules placement() {
            return placement;
          }
        });
  }

  /** Tiny sets whose replicas are rebuilt and moved all the time, by these rules (P23). */
  public Variants withMoves(PlacementRules rules) {
    moves = true;
    placement = rules;
    return withTinySets();
  }

  /** Files go on in segments of this size (P26). */
  public Variants withSegments(long bytes) {
    segmentBytes = bytes;
    return this;
  }

  public int firstLevel() {
    return firstLevel;
  }

  public long segmentBytes() {
    return segmentBytes;
  }

  public boolean hasNamesBehind() {
    return behind != null;
  }

  public Timing timing() {
    return timing;
  }

  public boolean hasMoves() {
    return moves;
  }

  public boolean hasTinySets() {
    return tinySets;
  }

  public Variants with(LockDelegationRules rules) {
    locks = rules;
    return this;
  }

  public Variants withLockd(LockdMaker maker) {
    lockd = maker;
    return this;
  }

  public Variants withLines(Supplier<SessionConnectionTable> maker) {
    lines = maker;
    return this;
  }

  /** The cluster begins at this feature level (P19). */
  public Variants withFirstLevel(int level) {
    firstLevel = level;
    return this;
  }

  /** Calls wait for the cluster without a deadline, if their fiber is enlisted with a program. */
  public Variants withHardMounts() {
    hard = true;
    return this;
  }

  /** Calls fail at a deadline, as with the mount option {@code timeout}. */
  public Variants withCallTimeouts() {
    hard = false;
    return this;
  }

  /** The deadlines inside mounts are shorter than most outages. */
  public Variants withShortDeadlines() {
    return withMountTimes(mountTimes.withOperationNs(TimeUnit.SECONDS.toNanos(5)));
  }

  /** Sets how long mounts rely on their leases (P13). */
  public Variants withMountTimes(Times times) {
    mountTimes = times;
    return this;
  }

  /** Replaces the cache of names in mounts (P14). */
  public Variants withNames(NamesMaker maker) {
    names = maker;
    return this;
  }

  /** Lets the mounts answer changes of names themselves (P18). */
  public Variants with(BehindRules rules) {
    behind = rules;
    return this;
  }

  /** The same with the rules of production, unless others are set. */
  public Variants withNamesBehind() {
    return behind == null ? with(BehindRules.PRODUCTION) : this;
  }

  /** The masters answer each change of a name, as with the mount option {@code names=sync}. */
  public Variants withNamesSync() {
    behind = null;
    return this;
  }

  /**
   * Mounts have the option {@code handover}, and {@code names=behind} unless that is turned off.
   */
  public Variants withHandover() {
    handover = true;
    return this;
  }

  public Variants with(CoherenceRules rules) {
    hooks =
        watcher ->
            new EagerLockHooks() {
              @Override
              public CoherenceRules coherence() {
                return rules;
              }

              @Override
              public void afterEvent(long inode, EagerLock lock) {
                watcher.afterEvent(inode, lock);
              }
            };
    return this;
  }

  /** Watches the leases that the mounts hold. */
  public Variants withLeases(LeaseWatcher watcher) {
    leases = watcher;
    return this;
  }

  /** Changes or drops requests that processes send. */
  public Variants withPeers(PeersWrapper wrapper) {
    PeersWrapper before = peers;
    peers = (role, direct) -> wrapper.wrap(role, before.wrap(role, direct));
    return this;
  }

  /** Loses the pushes to mounts that do not pass this test. */
  public Variants withPushes(Predicate<Push> arrives) {
    pushes = arrives;
    return this;
  }

  /** Wraps the row store of storage daemons. */
  public Variants withRows(UnaryOperator<RowStore> wrapper) {
    rows = wrapper;
    return this;
  }

  /** Changes the directory of a storage daemon before each of its runs. */
  public Variants withDirectory(Consumer<Path> change) {
    directory = change;
    return this;
  }

  /** Wraps the log through which the master reads and writes its state. */
  public Variants withLog(UnaryOperator<ReplicatedLog> wrapper) {
    UnaryOperator<ReplicatedLog> before = log;
    log = opened -> wrapper.apply(before.apply(opened));
    return this;
  }

  /** Watches or changes the answers of the storage daemons and the master. */
  public Variants withHandlers(HandlerWrapper wrapper) {
    HandlerWrapper before = handlers;
    handlers = (host, handler) -> wrapper.wrap(host, before.wrap(host, handler));
    return this;
  }
}
