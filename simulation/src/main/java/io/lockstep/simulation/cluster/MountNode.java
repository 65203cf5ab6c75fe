package io.lockstep.simulation.cluster;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.fs.behind.ChangeQueue;
import io.lockstep.fs.locks.FileLocks;
import io.lockstep.fs.vfs.Contents;
import io.lockstep.fs.vfs.MasterPort;
import io.lockstep.fs.vfs.Names;
import io.lockstep.fs.vfs.Threads;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.fs.vfs.VfsOptions;
import io.lockstep.replication.client.ReplicationClient;
import io.lockstep.replication.pages.CacheDropper;
import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.simulation.world.Fibers;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Peer.ReplyHandler;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.SessionEvents;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.CloseSession;
import io.lockstep.wire.message.OpenInode;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetEpoch;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongUnaryOperator;

/**
 * The process of a mount, which can crash and start again: the production vfs with the production
 * clients of master, lockd and members, without a kernel.
 *
 * <p>Confined to the thread of the simulation and the fibers of its host.
 */
public final class MountNode implements Peer, MasterPort, Variants.WatchedMount {
  private static final long PAUSE_NS = 200_000_000;
  private static final long TRY_NS = 5_000_000_000L;
  private static final String VOLUME = "volume";

  private final SimHost host;
  private final SimNetwork network;
  private final Fibers fibers;
  private final Random random;
  private final Variants variants;
  private final MasterNodes masters;
  private PeerDirectory peers;
  private io.lockstep.core.Agent agent;
  private MasterClient master;
  private ReplicationClient files;
  private FileLocks locks;
  private Names names;
  private Vfs vfs;
  private int run;
  private int attempts;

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

  /** Whether this run relies on the leases that it holds. */
  @Override
  public boolean isLeaseValid() {
    return host.isUp() && files != null && files.isLeaseValid();
  }

  /** Everything that applications can do, in the present run. */
  public Vfs vfs() {
    return vfs;
  }

  /** How often this run has lost accepted writes. */
  public long losses() {
    return counters().get("losses");
  }

  /** What this run has done to the bytes of files, by name. */
  Map<String, Long> counters() {
    return files.counters();
  }

  /** Gives this run a kernel, which is told to drop pages. */
  void cacheDropper(CacheDropper kernel) {
    files.cacheDropper(kernel);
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
    start(LongUnaryOperator.identity());
  }

  /**
   * @param root finds the top of the mount from that of the volume
   */
  void start(LongUnaryOperator root) {
    host.restart();
    run++;
    forget();
    PeerDirectory direct =
        network.peers(
            new SimNetwork.Who(
                host,
                Role.CLIENT,
                this::session,
                null,
                0,
                (address, push) -> {
                  if (master != null) {
                    master.onPush(push);
                  }
                }));
    peers = variants.peers.wrap("mount", direct);
    agent = host.newAgent("mount");
    host.onCrash(
        () -> {
          forget();
          fibers.kill(host);
        });
    master = newClient();
    fibers.start(host, "mounting", () -> mount(root));
  }

  private MasterClient newClient() {
    MasterClient client =
        new MasterClient(
            masters.addresses(),
            address -> peers.peer(address),
            agent,
            Times.DEFAULT,
            new Random(random.nextLong()));
    client.addListener(new Events(client));
    client.setOpenInodes(() -> vfs == null ? List.of() : vfs.openInodes());
    return client;
  }

  private void forget() {
    vfs = null;
    files = null;
  }

  /** Builds the parts of the mount from the bottom to the top, as the real process does. */
  private void mount(LongUnaryOperator root) {
    SessionReply opened = openSession(master);
    Threads threads =
        Threads.of(host, fibers::await, (name, loop) -> fibers.start(host, name, loop));
    files =
        new ReplicationClient(
            this,
            address -> peers.peer(address),
            agent,
            variants.mountTimes,
            ReplicationOptions.DEFAULT,
            opened,
            threads.waits(),
            variants.hooks.apply(variants.leases.watch(this)));
    locks = new FileLocks(this, agent, variants.mountTimes, variants.locks);
    ChangeQueue queue =
        variants.behind == null ? null : new ChangeQueue(this, agent, variants.behind);
    names = variants.names.make(host, variants.mountTimes, this::tell, queue);
    files.attributesListener(names::touched);
    vfs =
        new Vfs(
            this,
            Contents.over(files),
            locks,
            VfsOptions.of(opened.getVolume(), root.applyAsLong(opened.getRoot()))
                .withRelatime(level() >= FeatureLevel.SECOND),
            threads,
            names);
  }

  private void tell(Request request) {
    call(
        request,
        Payload.EMPTY,
        Times.DEFAULT.memberCallNs(),
        (reply, payload) -> payload.release());
  }

  private SessionReply openSession(MasterClient client) {
    long attempt = 1_000_000L * host.name().hashCode() + ++attempts;
    while (true) {
      try {
        OpenSession open =
            OpenSession.newBuilder()
                .setVolume(VOLUME)
                .setHost(host.name())
                .setPid(run)
                .setAttempt(attempt)
                .build();
        Request request = Request.newBuilder().setOpenSession(open).build();
        SessionReply opened = Replies.orThrow(ask(client, request, TRY_NS)).getSession();
        client.onOpened(opened);
        return opened;
      } catch (Outcome e) {
        fibers.sleep(PAUSE_NS);
      }
    }
  }

  /** A new session in place of one that ended. */
  private void reopen() {
    MasterClient next = newClient();
    SessionReply opened = openSession(next);
    master = next;
    for (long inode : vfs.openInodes()) {
      try {
        OpenInode open = OpenInode.newBuilder().setInode(inode).build();
        ask(next, Request.newBuilder().setOpenInode(open).build(), TRY_NS);
      } catch (Outcome e) {
        // The file was removed, or no answer came. The real process ignores this, too.
      }
    }
    files.onSessionReopened(opened);
    locks.onSessionReopened();
  }

  @Override
  public void call(Request request, Payload payload, long timeoutNs, ReplyHandler onReply) {
    master.call(request, payload, timeoutNs, onReply);
  }

  /** Must run on a fiber, like all methods that follow. */
  @Override
  public Reply ask(Request request, long timeoutNs) throws Outcome {
    return Replies.orThrow(askAny(request, timeoutNs));
  }

  @Override
  public Reply askAny(Request request, long timeoutNs) throws Outcome {
    return ask(master, request, timeoutNs);
  }

  @Override
  public Reply mutate(Request.Builder request, long timeoutNs) throws Outcome {
    return ask(request.build(), timeoutNs);
  }

  @Override
  public int level() {
    return master.level();
  }

  private Reply ask(MasterClient client, Request request, long timeoutNs) throws Outcome {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    client.call(
        request,
        timeoutNs,
        (reply, payload) -> {
          payload.release();
          answer.complete(reply);
        });
    if (!fibers.await(answer, timeoutNs + PAUSE_NS)) {
      throw new Outcome(ErrorCode.TIMED_OUT, "no answer from the client of the master");
    }
    return answer.join();
  }

  /** Writes back, releases all leases and ends the session. Must run on a fiber. */
  public void unmount() {
    vfs.close();
    files.close();
    try {
      CloseSession close = CloseSession.getDefaultInstance();
      ask(Request.newBuilder().setCloseSession(close).build(), Times.DEFAULT.operationNs());
    } catch (Outcome e) {
      // Without renewals the session ends by itself.
    }
    forget();
    // As a separate event, because the crash ends this fiber, too.
    host.time().at(host.time().nowNs(), "exit", host::crash);
  }

  /** Forwards the events of one session. Ignores them once a newer session has replaced it. */
  private final class Events implements SessionEvents {
    private final MasterClient client;

    Events(MasterClient client) {
      this.client = client;
    }

    private boolean isCurrent() {
      return client == master && vfs != null;
    }

    @Override
    public void onRenewed(long sentNs, long lockdTerm, List<SetEpoch> epochs) {
      if (isCurrent()) {
        names.onRenewed(sentNs, lockdTerm, epochs);
        files.onRenewed(sentNs, lockdTerm, epochs);
        locks.onRenewed(sentNs, lockdTerm, epochs);
      }
    }

    @Override
    public void onLeaseBudget(int leases) {
      if (isCurrent()) {
        files.onLeaseBudget(leases);
      }
    }

    @Override
    public void onPush(Push push) {
      if (isCurrent() && variants.pushes.test(push)) {
        names.onPush(push);
        files.onPush(push);
        locks.onPush(push);
      }
    }

    @Override
    public void onSessionEnded(String reason) {
      if (isCurrent()) {
        host.time().note(host.name(), "its session has ended: " + reason);
        names.onSessionEnded(reason);
        files.onSessionEnded(reason);
        locks.onSessionEnded(reason);
        fibers.start(host, "reopening", MountNode.this::reopen);
      }
    }
  }
}
