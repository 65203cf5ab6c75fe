package io.lockstep.metadata.server;

import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.ManualAgent;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Room;
import io.lockstep.core.Token;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ClearDirty;
import io.lockstep.wire.message.DaemonHeartbeat;
import io.lockstep.wire.message.ListMarks;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ListObjects;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.PendingMark;
import io.lockstep.wire.message.RegisterDaemon;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SettleObject;
import io.lockstep.wire.message.SyncObjectsReply;
import io.lockstep.wire.message.Timestamp;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The part of a storage daemon that the master sees: replicas, configurations and marks, without
 * bytes. It can be away, and lists every request it was sent. Guarded by its own monitor.
 */
final class FakeDaemon implements Peer {
  final UUID id;
  final String address;
  volatile long freeBytes;
  volatile boolean awaitsRoom;

  /** What a change that waits lacks. Null for a daemon of version 0.6, which does not tell. */
  volatile @Nullable Room lacking;

  long incarnation = 1;

  private final Map<Long, TreeMap<Long, ObjectState.Builder>> replicas = new HashMap<>();
  private final Map<Long, SetConfigMessage> configs = new HashMap<>();
  private final Set<Long> healing = new HashSet<>();
  private final List<Request> requests = new ArrayList<>();
  private boolean away;
  private boolean deaf;
  private long slowNs;
  private ManualAgent agent;

  /** Whether a copy of its own object needs only one request. */
  volatile boolean sharesWhole;

  /** Answers to a clone's copies wait for this. */
  volatile CompletableFuture<Void> clonesMayEnd = CompletableFuture.completedFuture(null);

  FakeDaemon(int number, long freeBytes) {
    this(new UUID(7, number), "127.0.0.1:" + (9000 + number), freeBytes);
  }

  FakeDaemon(UUID id, String address, long freeBytes) {
    this.id = id;
    this.address = address;
    this.freeBytes = freeBytes;
  }

  /** From now on, or no longer, it calls others but cannot be called. */
  synchronized void setDeaf(boolean isDeaf) {
    deaf = isDeaf;
  }

  /** Gives it the time that late answers and the times of writes need. */
  void runsOn(ManualAgent time) {
    agent = time;
  }

  /** From now on, it answers only after this time. */
  synchronized void setSlow(long answerNs) {
    slowNs = answerNs;
  }

  synchronized void setAway(boolean isAway) {
    away = isAway;
  }

  /** A new run: what it was told to heal is forgotten. */
  synchronized void restart() {
    incarnation++;
    healing.clear();
    away = false;
  }

  Request registration() {
    return Request.newBuilder()
        .setRegisterDaemon(
            RegisterDaemon.newBuilder()
                .setDaemon(Convert.message(id))
                .setIncarnation(incarnation)
                .setAddress(address)
                .setVersion(Build.current("test").text())
                .setCapacityBytes(1000)
                .setFreeBytes(freeBytes)
                .setUsedBytes(850 - freeBytes))
        .build();
  }

  /** What its heartbeats report. */
  volatile List<ReplicaRow> rows = List.of();

  volatile List<String> revoked = List.of();

  Request heartbeat() {
    DaemonHeartbeat.Builder said = DaemonHeartbeat.newBuilder();
    if (lacking != null) {
      said.setLacking(Convert.message(lacking));
    }
    return Request.newBuilder()
        .setDaemonHeartbeat(
            said.addAllReplicas(rows)
                .addAllRevoked(revoked)
                .setAwaitsRoom(awaitsRoom)
                .setDaemon(Convert.message(id))
                .setIncarnation(incarnation)
                .setCapacityBytes(1000)
                .setFreeBytes(freeBytes)
                .setUsedBytes(850 - freeBytes))
        .build();
  }

  synchronized boolean isAway() {
    return away;
  }

  synchronized boolean hasReplica(long set) {
    return replicas.containsKey(set);
  }

  synchronized boolean isHealing(long set) {
    return healing.contains(set);
  }

  synchronized long epoch(long set) {
    return configs.getOrDefault(set, SetConfigMessage.getDefaultInstance()).getEpoch();
  }

  synchronized List<Request> requests(Request.BodyCase kind) {
    return requests.stream().filter(request -> request.getBodyCase() == kind).toList();
  }

  /** An object of this size without a mark, written after all else. */
  synchronized void clean(long set, long inode, long size) {
    Timestamp late = Timestamp.newBuilder().setSeconds(1L << 33).build();
    object(set, inode).setExists(true).setSize(size).setMtime(late);
  }

  /** A write that no post-op followed. */
  synchronized void dirty(long set, long inode, Token token, long cycle, long size) {
    object(set, inode)
        .setExists(true)
        .setDirty(true)
        .setDirtyToken(Convert.message(token))
        .setDirtyCycle(cycle)
        .setNewestToken(Convert.message(token))
        .setMtime(Convert.timestamp(agent.wallTimeNs()))
        .setSize(size);
  }

  /** The time of the last write to an object. */
  synchronized void written(long set, long inode, Timestamp time) {
    object(set, inode).setMtime(time);
  }

  /** Settling began to copy over it, and ended with its source. */
  synchronized void halfRepaired(long set, long inode) {
    object(set, inode).setExists(true).setHalfRepaired(true);
  }

  synchronized ObjectState state(long set, long inode) {
    return object(set, inode).build();
  }

  synchronized boolean hasObject(long set, long inode) {
    TreeMap<Long, ObjectState.Builder> replica = replicas.get(set);
    return replica != null && replica.containsKey(inode);
  }

  private ObjectState.Builder object(long set, long inode) {
    return replicas
        .computeIfAbsent(set, key -> new TreeMap<>())
        .computeIfAbsent(inode, key -> ObjectState.newBuilder().setInode(inode));
  }

  @Override
  public void call(Request request, Payload payload, long timeoutNs, ReplyHandler onReply) {
    payload.release();
    Reply reply;
    long afterNs;
    synchronized (this) {
      requests.add(request);
      reply = away || deaf ? Replies.failure(ErrorCode.DISCONNECTED, "away") : serve(request);
      afterNs = slowNs;
    }
    if (request.hasCloneObject()) {
      clonesMayEnd.thenRun(() -> onReply.onReply(reply, Payload.EMPTY));
      return;
    }
    if (afterNs == 0) {
      onReply.onReply(reply, Payload.EMPTY);
      return;
    }
    Reply late = afterNs < timeoutNs ? reply : Replies.failure(ErrorCode.TIMED_OUT, "slow");
    agent.schedule(Math.min(afterNs, timeoutNs), () -> onReply.onReply(late, Payload.EMPTY));
  }

  /** Set by a test: where SettleObject finds the other copies. */
  private Map<String, FakeDaemon> others = Map.of();

  synchronized void knows(Map<String, FakeDaemon> byAddress) {
    others = byAddress;
  }

  /** The next request of that kind is refused. */
  void refuseOne(Request.BodyCase kind) {
    refuseOne(kind, ErrorCode.STALE_EPOCH);
  }

  synchronized void refuseOne(Request.BodyCase kind, ErrorCode code) {
    refused = kind;
    refusal = code;
  }

  private Request.BodyCase refused;
  private ErrorCode refusal;

  private Reply serve(Request request) {
    if (request.getBodyCase() == refused) {
      refused = null;
      return Replies.failure(refusal, "as the test wants it");
    }
    return switch (request.getBodyCase()) {
      case ENSURE_REPLICA -> {
        long set = request.getEnsureReplica().getSet();
        replicas.putIfAbsent(set, new TreeMap<>());
        configs.put(set, request.getEnsureReplica().getConfig());
        yield Replies.OK;
      }
      case DELETE_REPLICA -> {
        replicas.remove(request.getDeleteReplica().getSet());
        yield Replies.OK;
      }
      case ADOPT_CONFIG -> {
        SetConfigMessage config = request.getAdoptConfig().getConfig();
        if (config.getEpoch() >= epoch(config.getSet())) {
          configs.put(config.getSet(), config);
        }
        if (request.getAdoptConfig().getHeal()) {
          healing.add(config.getSet());
        }
        yield Replies.OK;
      }
      case LIST_MARKS -> listMarks(request.getListMarks());
      case LIST_OBJECTS -> listObjects(request.getListObjects());
      case SEAL_OBJECT -> {
        ObjectState.Builder object =
            object(request.getSealObject().getSet(), request.getSealObject().getInode());
        Token token = Convert.token(request.getSealObject().getToken());
        if (token.isOlderThan(Convert.token(object.getNewestToken()))) {
          yield Replies.failure(ErrorCode.STALE_TOKEN, "fenced");
        }
        object.setNewestToken(Convert.message(token));
        configs.get(request.getSealObject().getSet()).getMembersList().stream()
            .filter(member -> member.getMode() == MemberMode.ERR.number())
            .forEach(member -> object.addPendingBuilder().setMember(member.getId()).setVersion(1));
        yield Reply.newBuilder().setObjectState(object).build();
      }
      case STAT_OBJECT ->
          Reply.newBuilder()
              .setObjectState(
                  object(request.getStatObject().getSet(), request.getStatObject().getInode()))
              .build();
      case SETTLE_OBJECT -> {
        long set = request.getSettleObject().getSet();
        long inode = request.getSettleObject().getInode();
        FakeDaemon source = others.get(request.getSettleObject().getSourceAddress());
        ObjectState.Builder object = object(set, inode);
        long other = request.getSettleObject().getFromInode();
        ObjectState from = source.state(set, other == 0 ? inode : other);
        if (source != this && from.getHalfRepaired()) {
          yield Replies.failure(ErrorCode.CORRUPT, "half repaired");
        }
        object.setExists(true).setSize(from.getSize()).setHalfRepaired(false);
        boolean whole =
            sharesWhole && source == this && request.getSettleObject().getMayShareWhole();
        yield Reply.newBuilder().setObjectState(object.clone().setSharedWhole(whole)).build();
      }
      case CLONE_OBJECT -> {
        SettleObject copy = request.getCloneObject().getCopy();
        ObjectState from = state(request.getCloneObject().getFromSet(), copy.getFromInode());
        object(copy.getSet(), copy.getInode()).setExists(true).setSize(from.getSize());
        yield Replies.OK;
      }
      case SYNC_OBJECTS ->
          Reply.newBuilder().setSyncObjects(SyncObjectsReply.getDefaultInstance()).build();
      case PRE_OP -> preOp(request.getPreOp().getContext());
      case CLEAR_DIRTY -> clearDirty(request.getClearDirty());
      case DELETE_OBJECTS -> {
        TreeMap<Long, ObjectState.Builder> replica =
            replicas.get(request.getDeleteObjects().getSet());
        if (replica != null) {
          request.getDeleteObjects().getInodesList().forEach(replica::remove);
        }
        yield Replies.OK;
      }
      case CALL_BACK -> {
        String registers = request.getCallBack().getAddress();
        yield registers.isEmpty() || registers.equals(address)
            ? Replies.OK
            : Replies.failure(ErrorCode.EXISTS, "another process");
      }
      case FORGET_TOMBSTONES -> Replies.OK;
      default -> Replies.failure(ErrorCode.NOT_IMPLEMENTED, "fake");
    };
  }

  private Reply preOp(ObjectContext context) {
    ObjectState.Builder object = object(context.getSet(), context.getInode());
    object.setDirty(true).setDirtyToken(context.getToken()).setDirtyCycle(context.getCycle());
    for (int absent : context.getAbsentList()) {
      object.addPending(PendingMark.newBuilder().setMember(absent).setVersion(1));
    }
    return Replies.OK;
  }

  private Reply clearDirty(ClearDirty clear) {
    for (ClearDirty.Item item : clear.getItemsList()) {
      ObjectState.Builder object = object(clear.getSet(), item.getInode());
      boolean stands =
          clear.getAbsentList().stream()
              .allMatch(id -> object.getPendingList().stream().anyMatch(p -> p.getMember() == id));
      if (stands
          && object.getDirtyToken().equals(item.getToken())
          && object.getDirtyCycle() == item.getCycle()) {
        object.setDirty(false).clearDirtyToken().clearDirtyCycle();
      }
    }
    return Replies.OK;
  }

  /** One object a page. The first request for the second page fails. */
  private Reply listObjects(ListObjects list) {
    if (requests(Request.BodyCase.LIST_OBJECTS).size() == 2 && list.getCursor() > 0) {
      return Replies.failure(ErrorCode.TIMED_OUT, "as the test wants it");
    }
    var next = replicas.getOrDefault(list.getSet(), new TreeMap<>()).higherEntry(list.getCursor());
    ListMarksReply.Builder page = ListMarksReply.newBuilder();
    return Reply.newBuilder()
        .setListMarks(next == null ? page.setEnd(true) : page.addObjects(next.getValue()))
        .build();
  }

  private Reply listMarks(ListMarks list) {
    if (list.getEpoch() == 0 && configs.containsKey(list.getSet())) {
      return Replies.failure(ErrorCode.STALE_EPOCH, "").toBuilder()
          .setConfig(configs.get(list.getSet()))
          .build();
    }
    ListMarksReply.Builder marks = ListMarksReply.newBuilder().setEnd(true);
    replicas
        .getOrDefault(list.getSet(), new TreeMap<>())
        .tailMap(list.getCursor(), false)
        .values()
        .forEach(object -> {
          boolean pending =
              object.getPendingList().stream()
                  .anyMatch(mark -> mark.getMember() == list.getForMember());
          if (object.getDirty()
              || object.getHalfRepaired()
              || (list.getForMember() != 0 && pending)) {
            marks.addObjects(object);
          }
        });
    return Reply.newBuilder().setListMarks(marks).build();
  }

  synchronized void clearPending(long set, long inode) {
    object(set, inode).clearPending();
  }
}
