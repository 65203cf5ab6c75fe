package io.lockstep.simulation.invariants;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.simulation.check.LockHistory;
import io.lockstep.simulation.check.LockHistory.Fence;
import io.lockstep.simulation.check.Violation;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.run.Findings;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.ReadBundle;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.StagedWrite;
import io.lockstep.wire.WriteBundle;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.TokenMessage;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * Checks invariants at every answer of a storage daemon, before the answer is sent:
 *
 * <ul>
 *   <li>I1: no member accepts a write with an older token than the newest it accepted for that
 *       object.
 *   <li>I4: only a member that the master's log calls RW at the epoch of a read answers the read.
 *   <li>I5: when a write is answered, its dirty mark is durable, so it would survive a loss of
 *       power at this instant.
 *   <li>P2: so is a pending mark for each member that the write names as absent, or that the log
 *       calls out of step at the epoch of the write.
 * </ul>
 *
 * <p>{@link LeaseWatch} checks I1 at the mounts, after every event of a lease. {@link ReportWatch}
 * checks P8 at every proposal of the master. {@link SizeWatch} and {@link SenderWatch} check I15,
 * and {@link CopyWatch} the bytes on the disks. Each {@link DaemonWatch} checks one kind of request
 * that a member must refuse.
 *
 * <p>I9 is checked after every event: each reader of a state of the master has released it. {@link
 * Convergence} checks that nothing is left of mounts and sessions.
 *
 * <p>Production code checks other invariants itself, and a failed check ends the seed: I2 ({@code
 * EagerLock.checkInvariant}), I6 and I7 ({@code ReplicaRegistry}). I8 is tested outside the
 * simulator.
 *
 * <p>Confined to the thread of the simulation.
 */
public final class InvariantWatch implements Part {
  private static final int VIOLATIONS_MAX = 20;

  private final LockHistory locks;

  private final LeaseWatch leases = new LeaseWatch(this::violated);
  private final SenderWatch senders = new SenderWatch(this::violated);
  private final Map<String, List<DaemonWatch>> daemons = new HashMap<>();
  private final Map<List<Long>, SetConfig> configs = new HashMap<>();
  private final Set<String> reported = new HashSet<>();
  private final Findings findings;
  private final Cluster cluster;
  private final VirtualTime time;
  private final ReportWatch reports;
  private final SizeWatch sizes;
  private final CopyWatch copies;

  public InvariantWatch(Run run) {
    locks = run.history().locks();
    findings = run.findings();
    cluster = run.cluster();
    time = cluster.time();
    reports = new ReportWatch(cluster, this::violated);
    sizes = new SizeWatch(cluster, this::violated);
    copies = new CopyWatch(cluster, this::violated);
    cluster.storages().forEach(this::watchDaemon);
    time.watch(this::afterEvent);
    run.variants()
        .withHandlers(this::watching)
        .withLog(reports::watching)
        .withLeases(leases::watching)
        .withPeers(this::watching);
  }

  private void watchDaemon(StorageNode node) {
    List<DaemonWatch> watches =
        List.of(
            new FenceWatch(node.host().name(), this::violated),
            new FirstChangeWatch(node, this::violated),
            new InlineWatch(node, this::violated),
            new SourceWatch(node, this::violated));
    watches.forEach(node.disk()::observe);
    daemons.put(node.host().name(), watches);
  }

  /** I9: nothing in the master but an automatic backup reads a state for longer than an event. */
  private void afterEvent() {
    if (cluster.masters().pinned() > 0) {
      violated("master", "I9 a state is still pinned after the event that read it");
    }
  }

  private void violated(String object, String what) {
    if (reported.size() < VIOLATIONS_MAX) {
      if (reported.add(object + what.substring(0, 2))) {
        findings.add(new Violation(object, what));
      }
      time.note("watch", object + ": " + what);
    }
  }

  /** Wraps the peers of a process, to check its requests. */
  private PeerDirectory watching(String role, PeerDirectory peers) {
    if (!role.equals("mount")) {
      return peers;
    }
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          // A write at the start of a file may have waited for a bundle since its mount's check.
          if (!request.hasWriteObject() || request.getWriteObject().getOffset() > 0) {
            Optional.ofNullable(FenceWatch.change(StagedWrite.unwrap(request)))
                .ifPresent(change -> leases.onChangeSent(time.runningHost(), change));
          }
          peers.peer(address).call(request, payload, timeoutNs, senders.onSent(request, onReply));
        };
  }

  /** Wraps the handler of a storage daemon or of the master, to check its answers. */
  private RequestHandler watching(String host, RequestHandler handler) {
    copies.onRestart(host);
    daemons.getOrDefault(host, List.of()).forEach(DaemonWatch::onRestart);
    return new RequestHandler() {
      @Override
      public void onRequest(Request request, Payload payload, Responder responder) {
        if (request.hasWriteObjects()) {
          // Each write is watched when it is executed, not when the last one is.
          WriteBundle.unpack(request, payload, responder, this);
        } else if (request.hasReadObjects()) {
          ReadBundle.unpack(request, payload, responder, this);
        } else {
          Request meant = StagedWrite.unwrap(request);
          onArrived(host, meant);
          handler.onRequest(request, payload, new Watching(host, meant, responder));
        }
      }

      @Override
      public void onDisconnected(PeerIdentity peer) {
        handler.onDisconnected(peer);
      }
    };
  }

  private final class Watching implements Responder {
    private final String host;
    private final Request request;
    private final Responder responder;
    private final List<Consumer<Reply>> checks = new ArrayList<>();
    private final long arrivedNs = time.nowNs();

    Watching(String host, Request request, Responder responder) {
      this.host = host;
      this.request = request;
      this.responder = responder;
      checks.add(leases.onArrived(host));
      if (request.getSetAttributes().hasToken()) {
        checks.add(sizes.onArrived(request.getSetAttributes()));
      }
      for (DaemonWatch watch : daemons.getOrDefault(host, List.of())) {
        checks.add(watch.onArrived(request, responder.peer().role()));
      }
    }

    @Override
    public void reply(Reply reply, Payload payload) {
      onAnswered(reply);
      responder.reply(reply, payload);
    }

    @Override
    public void hangUp() {
      onAnswered(Replies.failure(ErrorCode.DISCONNECTED, "hung up"));
      responder.hangUp();
    }

    private void onAnswered(Reply reply) {
      checks.forEach(check -> check.accept(reply));
      ObjectContext change = FenceWatch.change(request);
      if (change != null) {
        copies.onChangeAnswered(copy(host, change.getSet(), change.getInode()));
      }
      maybeOffer(host, request);
      if (Replies.isOk(reply)) {
        onDone(host, request);
        if (request.hasSealObject() && reply.getObjectState().getDirty()) {
          // A lone member copies from nobody, so it gets no SettleObject.
          cluster.onSettling(request.getSealObject().getInode());
        }
        if (peer().role() == Role.MASTER) {
          request.getClearDirty().getItemsList().forEach(sizes::onSettled);
        }
        if (request.hasDaemonHeartbeat() && !reply.getDaemonHeartbeat().getRegister()) {
          reports.onHeard(request.getDaemonHeartbeat(), arrivedNs);
        }
      } else if (Replies.code(reply) == ErrorCode.WRONG_SIZE) {
        ObjectContext refused = request.hasPreOp() ? request.getPreOp().getContext() : change;
        sizes.onRefused(host, refused, reply.getMessage());
      } else if (Replies.code(reply) == ErrorCode.SESSION_ENDED && request.hasRenewSession()) {
        leases.onEnded(request.getSession(), cluster.mounts());
      }
    }

    @Override
    public PeerIdentity peer() {
      return responder.peer();
    }
  }

  private void onArrived(String host, Request request) {
    ObjectContext change = FenceWatch.change(request);
    if (change != null) {
      sizes.onChange(change);
      copies.onChangeArrived(copy(host, change.getSet(), change.getInode()));
    } else if (request.hasCreateSnapshot() || request.hasChangeMirror() || request.hasAskSource()) {
      copies.stop();
    } else if (request.hasSettleObject() && request.getSettleObject().getFromInode() == 0) {
      cluster.onSettling(request.getSettleObject().getInode());
    } else if (request.hasCloseSession()) {
      leases.onClosing(request.getSession());
    }
    maybeOffer(host, request);
  }

  private void onDone(String host, Request request) {
    switch (request.getBodyCase()) {
      case READ_OBJECT -> onRead(host, request.getReadObject().getContext());
      case WRITE_OBJECT -> {
        // Writes that wait for a sync may be answered in another order than they were executed.
        if (request.getWriteObject().getDurability() == Durability.RECEIVED) {
          onWritten(host, request.getWriteObject().getContext());
        }
      }
      case TRUNCATE_OBJECT -> onWritten(host, request.getTruncateObject().getContext());
      case REFRESH_INODES ->
          request.getRefreshInodes().getUpdatesList().forEach(each -> sizes.check(each.getInode()));
      case SET_ATTRIBUTES -> sizes.check(request.getSetAttributes().getInode());
      case CLEAR_DIRTY ->
          request.getClearDirty().getItemsList().forEach(each -> sizes.check(each.getInode()));
      case SEAL_OBJECT ->
          locks.accepted(
              host,
              object(request.getSealObject().getInode()),
              fence(request.getSealObject().getToken()),
              false,
              time.nowNs());
      default -> {}
    }
  }

  private static String object(long inode) {
    return "inode " + inode;
  }

  private static Fence fence(TokenMessage token) {
    return new Fence(token.getTerm(), token.getSequence());
  }

  /** The configuration at this epoch, or null if it was never seen. */
  private SetConfig configAt(ObjectContext context) {
    SetConfig now = cluster.masters().config(context.getSet());
    if (now != null) {
      configs.put(List.of(now.set(), now.epoch()), now);
    }
    return configs.get(List.of(context.getSet(), context.getEpoch()));
  }

  /** I4. */
  private void onRead(String host, ObjectContext context) {
    SetConfig then = configAt(context);
    Member member = then == null ? null : then.memberOn(node(host).id());
    if (then != null && (member == null || member.mode() != MemberMode.RW)) {
      violated(
          object(context.getInode()),
          "I4 "
              + host
              + " answered a read at epoch "
              + context.getEpoch()
              + ", at which it is "
              + (member == null ? "no member" : member.mode()));
    }
  }

  private DiskCopy copy(String host, long set, long inode) {
    return new DiskCopy(node(host), new ObjectKey(set, inode));
  }

  /** A read may see the copy as it is when the request arrives, or when it is answered. */
  private void maybeOffer(String host, Request request) {
    if (request.hasStatObject()) {
      copies.onOffered(
          copy(host, request.getStatObject().getSet(), request.getStatObject().getInode()));
    } else if (request.hasPullObject()) {
      copies.onOffered(
          copy(host, request.getPullObject().getSet(), request.getPullObject().getInode()));
    } else if (request.getCastBallot().getWithBytes()) {
      copies.onOffered(
          copy(host, request.getCastBallot().getSet(), request.getCastBallot().getInode()));
    }
  }

  /** I1 and I5. */
  private void onWritten(String host, ObjectContext context) {
    String object = object(context.getInode());
    locks.accepted(host, object, fence(context.getToken()), true, time.nowNs());
    ObjectMarks marks = MarkRows.durable(node(host), context.getSet(), context.getInode());
    if (marks.dirty() == null) {
      violated(object, "I5 " + host + " answered a write without a durable dirty mark");
    }
    Set<Integer> missing = new TreeSet<>(context.getAbsentList());
    SetConfig then = configAt(context);
    if (then != null) {
      missing.addAll(then.absent());
    }
    for (int absent : missing) {
      if (!marks.hasPendingFor(absent)) {
        violated(object, "P2 " + host + " has no durable pending mark for member " + absent);
      }
    }
  }

  private StorageNode node(String host) {
    return cluster.storages().stream()
        .filter(node -> node.host().name().equals(host))
        .findFirst()
        .orElseThrow();
  }
}
