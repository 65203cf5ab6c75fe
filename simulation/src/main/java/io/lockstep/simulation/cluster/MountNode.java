package io.lockstep.simulation.cluster;

import io.lockstep.core.Clock;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.fs.behind.ChangeQueue;
import io.lockstep.fs.calls.MasterPort;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.calls.Waiting;
import io.lockstep.fs.client.MasterSession;
import io.lockstep.fs.client.MountClient;
import io.lockstep.fs.client.MountRules;
import io.lockstep.fs.handover.ShortcutNotes;
import io.lockstep.fs.locks.LockDelegationRules;
import io.lockstep.fs.vfs.Names;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.fs.vfs.VfsOptions;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.replication.pages.CacheDropper;
import io.lockstep.simulation.world.Fibers;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimLanes;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Peer.ReplyHandler;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.function.Consumer;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The process of a mount, which can crash and start again: the production {@link MountClient},
 * without a kernel.
 *
 * <p>Confined to the thread of the simulation and the fibers of its host.
 */
public final class MountNode implements Peer, MasterPort, Variants.WatchedMount {
  private static final long PAUSE_NS = 200_000_000;
  private static final long TICK_NS = 50_000_000;
  private static final int TICKS_FOR_ALL = 20;

  private final SimHost host;
  private final SimNetwork network;
  private final Fibers fibers;
  private final Random random;
  private final Variants variants;
  private final MasterNodes masters;
  private final Lapses lapses;
  private MasterSession master;
  private boolean lostSession;
  private MountClient client;
  private Vfs vfs;
  private ModelKernel kernel;
  private ModelPages pages;
  private ModelDescriptors descriptors;
  private int run;

  /** Null without {@code handover}. */
  private @Nullable ModelKeeper keeper;

  /** The kernel as the last process has left it, until a program uses it again. */
  private @Nullable ModelKernel formerKernel;

  private long formerLosses;
  private boolean takingOver;
  private boolean readOnly;

  MountNode(
      SimHost host,
      SimNetwork network,
      Fibers fibers,
      Random random,
      Variants variants,
      MasterNodes masters) {
    this.masters = masters;
    this.host = host;
    this.network = network;
    this.fibers = fibers;
    this.random = random;
    this.variants = variants;
    this.lapses = new Lapses(host, masters);
    host.time().watch(this::afterEvent);
  }

  private void afterEvent() {
    if (variants.hard && isMounted() && !isLeaseValid()) {
      lapses.lookAt(session());
    }
  }

  /** See {@link Cluster#segmentBytes}. */
  public long segmentBytes() {
    return variants.segmentBytes();
  }

  public Lapses lapses() {
    return lapses;
  }

  @Override
  public SimHost host() {
    return host;
  }

  public Fibers fibers() {
    return fibers;
  }

  /** Whether a session is open and files can be used. */
  public boolean isMounted() {
    return host.isUp() && vfs != null;
  }

  /** Whether it has died, or the master has taken it for dead. Both end its post-ops. */
  public boolean hasLostASession() {
    return lostSession || run > 1;
  }

  /** Whether this run relies on the leases that it holds. */
  @Override
  public boolean isLeaseValid() {
    return host.isUp() && client != null && client.files().isLeaseValid();
  }

  @Override
  public boolean isSuspended(long inode) {
    return client != null && client.files().isSuspended(inode);
  }

  /** Everything that applications can do, in the present run. */
  public Vfs vfs() {
    return vfs;
  }

  /** The kernel of the present run. The first caller says how it delays answers about names. */
  public ModelKernel kernel(Runnable delay) {
    if (kernel == null) {
      kernel = new ModelKernel(vfs, delay);
      if (formerKernel != null) {
        kernel.inherit(formerKernel);
      }
    }
    return kernel;
  }

  /** The attributes that the kernel would show without a request, or null. */
  public @Nullable Attributes keptAttributes(long inode) {
    ModelKernel latest = latestKernel();
    return latest == null ? null : latest.keptAttributes(inode);
  }

  private @Nullable ModelKernel latestKernel() {
    return kernel == null ? formerKernel : kernel;
  }

  /** The kernel's pages in the present run. */
  public ModelPages pages() {
    return pages;
  }

  /** The kernel's open files. */
  public ModelDescriptors descriptors() {
    return descriptors;
  }

  /** Reads within one page if that needs no message, and changes nothing. Otherwise returns -1. */
  public int peek(long inode, long offset, ByteBuffer target) {
    return client.files().peek(inode, offset, target);
  }

  public Optional<Waiting> waiting() {
    return client.waiting();
  }

  MountClient client() {
    return client;
  }

  /** How often this run and its predecessors have lost accepted writes. */
  public long losses() {
    return formerLosses + (takingOver ? 0 : counters().get("losses"));
  }

  /** What this run has done to the bytes of files, by name. */
  Map<String, Long> counters() {
    return client.files().counters();
  }

  /** Gives this run a kernel, which is told to drop pages. */
  void cacheDropper(CacheDropper kernel) {
    client.files().cacheDropper(kernel);
  }

  public long session() {
    return master == null ? 0 : master.session();
  }

  /** Rises with each run of the process. */
  @Override
  public int run() {
    return run;
  }

  /** Begins a run. The volume is mounted when the master has opened a session. */
  public void start() {
    start(Cluster.VOLUME);
  }

  /** Whether the sessions from now on promise to change nothing, as a mirror wants. */
  public void readOnly(boolean value) {
    readOnly = value;
  }

  /** The same for any volume. */
  public void start(String volume) {
    start(volume, LongUnaryOperator.identity());
  }

  /**
   * @param root finds the top of the mount from that of the volume
   */
  void start(LongUnaryOperator root) {
    start(Cluster.VOLUME, root);
  }

  private void start(String volume, LongUnaryOperator root) {
    keeper = variants.handover ? new ModelKeeper(host, random.nextLong() | 1) : null;
    descriptors = new ModelDescriptors(this::vfs, host.name() + "#" + (run + 1), keeper);
    formerLosses = 0;
    startProcess(volume, root);
  }

  /** What the process of a mount with {@code handover} has noted. */
  public ShortcutNotes shortcuts() {
    return keeper.notes();
  }

  /** Whether the mount is between two processes. */
  public boolean isTakingOver() {
    return takingOver;
  }

  /** Hurries what is unsent, and says whether nothing is. Must run on a fiber. */
  public boolean isReadyForUpgrade() {
    return client.files().tryFinishCycles()
        && shortcuts().isClear()
        && !client.files().hasUnsentWrites();
  }

  /**
   * Kills the process, and starts its successor at once. Returns false, and does nothing, if the
   * successor would end the mount.
   */
  public boolean tryHandOver() {
    if (shortcuts().isHolding()) {
      return false;
    }
    ModelKernel surviving = latestKernel();
    boolean descriptorsFail = vfs.files().inodesInUse().findAny().isPresent();
    formerLosses = losses() + (descriptorsFail && client.files().hasUnsentWrites() ? 1 : 0);
    host.crash();
    startProcess(Cluster.VOLUME, LongUnaryOperator.identity());
    formerKernel = surviving;
    takingOver = true;
    return true;
  }

  private void startProcess(String volume, LongUnaryOperator root) {
    host.restart();
    run++;
    forget();
    SimNetwork.Who who =
        new SimNetwork.Who(host, Role.CLIENT, this::session, null, 0, (_, push) -> onPush(push));
    PeerDirectory peers = variants.peers.wrap("mount", network.peers(who));
    Threads threads =
        Threads.of(host, fibers::await, (name, loop) -> fibers.start(host, name, loop));
    host.onCrash(() -> {
      forget();
      fibers.kill(host);
      // Their finally blocks have run, which those of a killed process never do.
      host.cancelEvents();
    });
    master =
        new MasterSession(
            masters.addresses(),
            new SimLanes(variants.hard ? lapses.watching(peers) : peers),
            host.newAgent("mount"),
            variants.hard ? threads.hard() : threads,
            random);
    fibers.start(host, "mounting", () -> mount(volume, root));
  }

  private void onPush(Push push) {
    if (variants.pushes.test(push)) {
      master.onPush(push);
    }
  }

  private void forget() {
    vfs = null;
    kernel = null;
    formerKernel = null;
    takingOver = false;
    client = null;
  }

  /** Tries again where the real process would exit, and be started anew. */
  private void mount(String volume, LongUnaryOperator root) {
    OpenSession open =
        OpenSession.newBuilder()
            .setVolume(volume)
            .setHost(host.name())
            .setPid(run)
            .setReadOnly(readOnly)
            .build();
    if (keeper != null) {
      keeper.onProcessStarted();
      open = keeper.naming(open);
      shortcuts().awaitCacheTimeouts(fibers::sleep);
    }
    while (vfs == null) {
      try {
        SessionReply opened =
            master.open(open, 0, keeper == null ? List.of() : keeper.handles().openFiles());
        client =
            new MountClient(master, opened, variants.timing.mounts(), variants.behind, new Rules());
        pages = new ModelPages(host);
        cacheDropper(pages::dropOnNotice);
        serve(client.options(root.applyAsLong(opened.getRoot()), !readOnly));
      } catch (Outcome _) {
        fibers.sleep(PAUSE_NS);
      }
    }
  }

  private void serve(VfsOptions options) {
    if (keeper == null) {
      vfs = client.serve(options);
    } else {
      Vfs successor = client.serve(keeper.options(options), shortcuts());
      descriptors.restore(successor);
      vfs = successor;
      takingOver = false;
      refreshNotes(1);
    }
  }

  private void refreshNotes(long tick) {
    keeper.handles().refresh(tick % TICKS_FOR_ALL == 0);
    shortcuts().refresh();
    host.after(TICK_NS, "notes", () -> refreshNotes(tick + 1));
  }

  @Override
  public void call(Request request, Payload payload, long timeoutNs, ReplyHandler onReply) {
    master.call(request, payload, timeoutNs, onReply);
  }

  /** Must run on a fiber, like all methods that follow. */
  @Override
  public Reply ask(Request request, long timeoutNs) throws Outcome {
    return master.ask(request, timeoutNs);
  }

  @Override
  public Reply askAny(Request request, long timeoutNs) throws Outcome {
    return master.askAny(request, timeoutNs);
  }

  @Override
  public Reply mutate(Request.Builder request, long timeoutNs) throws Outcome {
    return master.mutate(request, timeoutNs);
  }

  @Override
  public int level() {
    return master.level();
  }

  /** Writes back, releases all leases and ends the session. Must run on a fiber. */
  public void unmount() {
    client.close(_ -> {});
    forget();
    // As a separate event, because the crash ends this fiber, too.
    host.time().at(host.time().nowNs(), "exit", host::crash);
  }

  private final class Rules implements MountRules {
    @Override
    public Times times() {
      return variants.mountTimes;
    }

    @Override
    public EagerLockHooks lockSeam() {
      return new RelayThreshold(
          variants.hooks.apply(variants.leases.watch(MountNode.this)), variants.stagedBytesMin);
    }

    @Override
    public LockDelegationRules lockDelegation() {
      return variants.locks;
    }

    @Override
    public Names names(Clock clock, Consumer<Request> tell, @Nullable ChangeQueue queue) {
      return variants.names.make(clock, times(), tell, queue);
    }

    @Override
    public void onSessionEnded(String reason) {
      lostSession = true;
      host.time().note(host.name(), "its session has ended: " + reason);
    }
  }
}
