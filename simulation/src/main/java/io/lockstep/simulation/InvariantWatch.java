package io.lockstep.simulation;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.simulation.check.LockHistory;
import io.lockstep.simulation.check.LockHistory.Fence;
import io.lockstep.simulation.check.Violation;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.cluster.Variants.WatchedMount;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.ReadBundle;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.WriteBundle;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.TokenMessage;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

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
 *   <li>I15: a member finds another length than a change assumes only if all members have
 *       restarted, and the object is not settled yet. Programs get EIO for that, which would excuse
 *       a wrong size.
 *   <li>I15: after each report of a size and each clear, a file without marks has the length of its
 *       objects.
 * </ul>
 *
 * <p>{@link LeaseWatch} checks I1 at the mounts, after every event of a lease. {@link ReportWatch}
 * checks P8 at every proposal of the master.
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
final class InvariantWatch {
  private static final int VIOLATIONS_MAX = 20;

  private final LockHistory locks;
  private final Namespace namespace = new Namespace();
  private final LeaseWatch leases = new LeaseWatch(this::violated);
  private final Map<List<Long>, SetConfig> configs = new HashMap<>();
  private final Map<String, Violation> violations = new LinkedHashMap<>();
  private Cluster cluster;
  private VirtualTime time;
  private ReportWatch reports;
  private int reads;
  private int writes;

  InvariantWatch(LockHistory locks) {
    this.locks = locks;
  }

  void begin(Cluster built) {
    cluster = built;
    time = built.time();
    reports = new ReportWatch(built, this::violated);
    time.watch(this::afterEvent);
  }

  List<Violation> violations() {
    return new ArrayList<>(violations.values());
  }

  /** I9: nothing in the master reads a state for longer than an event. */
  private void afterEvent() {
    if (cluster.masters().pinned() > 0) {
      violated("master", "I9 a state is still pinned after the event that read it");
    }
  }

  /** The number of answers that were checked. */
  int seen() {
    return reads + writes;
  }

  private void violated(String object, String what) {
    if (violations.size() < VIOLATIONS_MAX) {
      violations.putIfAbsent(object + what.substring(0, 2), new Violation(object, what));
      time.note("watch", object + ": " + what);
    }
  }

  /** Wraps the log of the master, to check its proposals. */
  ReplicatedLog watching(ReplicatedLog log) {
    return reports.watching(log);
  }

  /** Watches the leases of a mount. */
  EagerLockHooks watching(WatchedMount mount) {
    return leases.watching(mount);
  }

  /** Wraps the handler of a storage daemon or of the master, to check its answers. */
  RequestHandler watching(String host, RequestHandler handler) {
    return new RequestHandler() {
      @Override
      public void onRequest(Request request, Payload payload, Responder responder) {
        if (request.hasWriteObjects()) {
          // Each write is watched when it is executed, not when the last one is.
          WriteBundle.unpack(request, payload, responder, this);
        } else if (request.hasReadObjects()) {
          ReadBundle.unpack(request, payload, responder, this);
        } else {
          handler.onRequest(request, payload, new Watching(host, request, responder));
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
    private final long arrivedNs = time.nowNs();

    Watching(String host, Request request, Responder responder) {
      this.host = host;
      this.request = request;
      this.responder = responder;
    }

    @Override
    public void reply(Reply reply, Payload payload) {
      if (Replies.isOk(reply)) {
        onDone(host, request);
        if (request.hasDaemonHeartbeat() && !reply.getDaemonHeartbeat().getRegister()) {
          reports.onHeard(request.getDaemonHeartbeat(), arrivedNs);
        }
      } else if (Replies.code(reply) == ErrorCode.WRONG_SIZE) {
        onWrongSize(host, request, reply);
      }
      responder.reply(reply, payload);
    }

    @Override
    public PeerIdentity peer() {
      return responder.peer();
    }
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
          request.getRefreshInodes().getUpdatesList().forEach(each -> checkSize(each.getInode()));
      case SET_ATTRIBUTES -> checkSize(request.getSetAttributes().getInode());
      case CLEAR_DIRTY ->
          request.getClearDirty().getItemsList().forEach(each -> checkSize(each.getInode()));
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
    reads++;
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

  /** I15, before a later change or report can mend the size. */
  private void checkSize(long inode) {
    Attributes file = cluster.masters().read(state -> namespace.attributes(state, inode));
    SetConfig set = file == null ? null : cluster.masters().config(file.getSet());
    if (set == null || !set.open() || file.getNlink() == 0) {
      return;
    }
    List<ObjectMarks> copies =
        cluster.members(set).stream()
            .filter(node -> set.memberOn(node.id()).mode() == MemberMode.RW)
            .map(node -> MarkRows.current(node, set.set(), inode))
            .toList();
    List<Long> lengths = copies.stream().map(ObjectMarks::size).distinct().toList();
    if (copies.stream().allMatch(ObjectMarks::isSettled)
        && !lengths.equals(List.of(file.getSize()))) {
      violated(
          object(inode),
          "I15 no dirty mark, but the size is "
              + file.getSize()
              + " and the lengths are "
              + lengths);
    }
  }

  /** I15. */
  private void onWrongSize(String host, Request request, Reply reply) {
    ObjectContext context =
        switch (request.getBodyCase()) {
          case WRITE_OBJECT -> request.getWriteObject().getContext();
          case TRUNCATE_OBJECT -> request.getTruncateObject().getContext();
          case ALLOCATE_OBJECT -> request.getAllocateObject().getContext();
          default -> throw new AssertionError(request.getBodyCase() + " assumes no length");
        };
    SetConfig config = cluster.masters().config(context.getSet());

    boolean isDirty =
        cluster.members(config).stream()
            .map(node -> MarkRows.durable(node, context.getSet(), context.getInode()))
            .anyMatch(marks -> marks.dirty() != null);
    if (config.reopenedEpoch() == 0 || !isDirty) {
      violated(object(context.getInode()), "I15 on " + host + ", " + reply.getMessage());
    }
  }

  /** I1 and I5. */
  private void onWritten(String host, ObjectContext context) {
    writes++;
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
