package io.lockstep.tools.process;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.core.Totals;
import io.lockstep.fs.handover.Handover;
import io.lockstep.fs.vfs.MasterPort;
import io.lockstep.fs.vfs.OperationLog;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.SessionEvents;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.OpenInode;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetEpoch;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects a mount to the master through one session after another. If the master ends a session
 * because the mount was cut off for too long, this class opens the next one as soon as a master
 * answers. The listener handles what was lost with the old session. Any thread may call it; its
 * fields are volatile or thread-safe.
 */
final class MasterSession implements Peer, MasterPort, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MasterSession.class);
  private static final long TRY_NS = TimeUnit.SECONDS.toNanos(5);
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(200);

  private final List<String> masters;
  private final PeerDirectory peers;
  private final Agent agent;

  /** Requests since the start, by kind: shows what an operation costs in messages. */
  private final ConcurrentHashMap<Request.BodyCase, LongAdder> asked = new ConcurrentHashMap<>();

  private volatile OpenSession request;
  private volatile MasterClient current;
  private volatile boolean closed;
  private volatile SessionEvents listener;
  private volatile Consumer<SessionReply> onReopened;
  private volatile Supplier<? extends Collection<Long>> openInodes = List::of;
  private volatile Supplier<Optional<Totals>> activity = Optional::empty;
  private volatile IntSupplier keptInodes = () -> 0;

  MasterSession(List<String> masters, PeerDirectory peers, Agent agent) {
    this.masters = List.copyOf(masters);
    this.peers = peers;
    this.agent = agent;
    this.current = newClient();
  }

  private MasterClient newClient() {
    MasterClient client = new MasterClient(masters, peers, agent, Times.DEFAULT, new Random());
    client.addListener(new Events(client));
    client.setOpenInodes(() -> openInodes.get());
    client.setActivity(() -> activity.get());
    client.setKeptInodes(() -> keptInodes.getAsInt());
    return client;
  }

  MasterClient client() {
    return current;
  }

  /** The session id that connections to servers announce; 0 = none yet. */
  long session() {
    MasterClient client = current;
    return client == null ? 0 : client.session();
  }

  void onPush(Push push) {
    MasterClient client = current;
    if (client != null) {
      client.onPush(push);
    }
  }

  /**
   * Opens the first session. Waits until the master answers and the volume exists.
   *
   * @param waitNs 0 = fail if the volume does not exist now
   * @param inherited the inodes that are open already
   */
  SessionReply open(OpenSession asked, long waitNs, List<Long> inherited) throws Outcome {
    request = asked;
    openInodes = () -> inherited;
    long deadlineNs = System.nanoTime() + waitNs;
    while (true) {
      try {
        return current.openSession(request, Math.max(TRY_NS, deadlineNs - System.nanoTime()));
      } catch (Outcome e) {
        boolean wait = e.code() == ErrorCode.NOT_FOUND || e.code() == ErrorCode.NOT_ENOUGH_REPLICAS;
        if (!wait || System.nanoTime() - deadlineNs >= 0) {
          throw e;
        }
        LockSupport.parkNanos(PAUSE_NS);
      }
    }
  }

  /**
   * Sets the users of the session.
   *
   * @param reopened called with each new session, on the thread that opened it
   * @param inodes the open inodes, which each new session reports to the master
   */
  void serve(
      SessionEvents events,
      Consumer<SessionReply> reopened,
      Supplier<? extends Collection<Long>> inodes) {
    onReopened = reopened;
    openInodes = inodes;
    listener = events;
  }

  @Override
  public void call(Request call, Payload payload, long timeoutNs, ReplyHandler onReply) {
    count(call.getBodyCase());
    current.call(call, payload, timeoutNs, onReply);
  }

  @Override
  public Reply ask(Request question, long timeoutNs) throws Outcome {
    count(question.getBodyCase());
    return current.ask(question, timeoutNs);
  }

  @Override
  public Reply askAny(Request question, long timeoutNs) throws Outcome {
    count(question.getBodyCase());
    return current.askAny(question, timeoutNs);
  }

  @Override
  public Reply mutate(Request.Builder mutation, long timeoutNs) throws Outcome {
    count(mutation.getBodyCase());
    MasterClient client = current;
    return client.ask(Handover.number(client, mutation.build()), timeoutNs);
  }

  /** Sends these figures with each renewal, for {@code lockstep top} and the list of mounts. */
  void report(OperationLog operations, IntSupplier kept) {
    keptInodes = kept;
    activity = () -> Optional.of(Totals.sum(operations.totals().values()));
  }

  private void count(Request.BodyCase kind) {
    asked.computeIfAbsent(kind, k -> new LongAdder()).increment();
  }

  @Override
  public int level() {
    return current.level();
  }

  /** Ends the session cleanly. */
  @Override
  public void close() {
    closed = true;
    LOG.info("requests to the master by kind: {}", asked);
    try {
      current.closeSession();
    } catch (Outcome e) {
      LOG.info("the session was not closed, it ends by itself: {}", e.getMessage());
    }
    current.close();
  }

  private void reopen() {
    MasterClient next = newClient();
    OpenSession again = request.toBuilder().setFormerSession(current.session()).build();
    while (!closed) {
      try {
        SessionReply opened = next.openSession(again, TRY_NS);
        current = next;
        LOG.info("session {} is open in place of the one that ended", opened.getSession());
        tellOpenInodes(next);
        onReopened.accept(opened);
        return;
      } catch (Outcome e) {
        if (e.code() == ErrorCode.STALE_HANDLE) {
          LOG.error("this mount gets no session any more: {}", e.getMessage());
          return;
        }
        LOG.warn("no new session yet: {}", e.getMessage());
        LockSupport.parkNanos(PAUSE_NS);
      }
    }
  }

  private void tellOpenInodes(MasterClient client) {
    for (long inode : openInodes.get()) {
      try {
        OpenInode open = OpenInode.newBuilder().setInode(inode).build();
        client.ask(Request.newBuilder().setOpenInode(open).build(), TRY_NS);
      } catch (Outcome e) {
        // The file was deleted while the master knew of no session that had it open.
        LOG.info("inode {} is open no more: {}", inode, e.getMessage());
      }
    }
  }

  /** Forwards the events of the current session only. Confined to the agent. */
  private final class Events implements SessionEvents {
    private final MasterClient client;

    Events(MasterClient client) {
      this.client = client;
    }

    private boolean isCurrent() {
      return client == current && listener != null;
    }

    @Override
    public void onRenewed(long sentNs, long lockdTerm, List<SetEpoch> epochs) {
      if (isCurrent()) {
        listener.onRenewed(sentNs, lockdTerm, epochs);
      }
    }

    @Override
    public void onLeaseBudget(int leases) {
      if (isCurrent()) {
        listener.onLeaseBudget(leases);
      }
    }

    @Override
    public void onPush(Push push) {
      if (isCurrent()) {
        listener.onPush(push);
      }
    }

    @Override
    public void onSessionEnded(String reason) {
      if (isCurrent()) {
        LOG.warn("the master has ended session {}: {}", client.session(), reason);
        listener.onSessionEnded(reason);
        if (!closed) {
          Thread opener = new Thread(MasterSession.this::reopen, "session");
          opener.setDaemon(true);
          opener.start();
        }
      }
    }
  }
}
