package io.lockstep.storage.server.repair;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.heal.HealEffect;
import io.lockstep.storage.heal.SourceState;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.repair.CopyRepair;
import io.lockstep.storage.repair.Repair;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.objects.OwnReads;
import io.lockstep.storage.server.replicas.QuarantineTasks;
import io.lockstep.storage.store.BlockHashes;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ClearPending;
import io.lockstep.wire.message.HashObject;
import io.lockstep.wire.message.HashObjectReply;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.PendingMark;
import io.lockstep.wire.message.PullObject;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StatObject;
import io.lockstep.wire.message.SyncObjects;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Carries out the steps on one object that a healer or settler asks for, at the source and on the
 * local disk agent. Returns the answers on the control agent. Confined to the control agent.
 */
final class RepairSteps {
  /** The state machine that asked for the steps. */
  interface Machine {
    void onStat(long task, ErrorCode code, SourceState found);

    void onBegun(long task, ErrorCode code, Regions scope);

    void onCompared(long task, ErrorCode code, byte[] source, byte[] local);

    void onDone(long task, ErrorCode code);

    /** Says why a step has failed, for people. Its answer follows. */
    void onFailure(long inode, String cause);
  }

  /** Where the bytes come from. */
  interface Source {
    /** The address of a member, or an empty string. */
    String address(int member);

    /** The replica set of the source's objects, for objects of {@code set}. */
    default long set(long set) {
      return set;
    }

    /** The object of the source that {@code inode} is made equal to. */
    default long inode(long inode) {
      return inode;
    }
  }

  private static final byte[] NO_SUMS = {};

  private final DaemonContext context;
  private final Replica replica;
  private final long epoch;
  private final Repair first;
  private final Source source;
  private final long sourceSet;
  private final OwnReads own;
  private final Machine machine;
  private volatile boolean reopens;

  /** By inode: the task of its last try, if the local copy has failed a step of it. */
  private final Map<Long, Long> badCopies = new HashMap<>();

  /** By inode: what fallocate(2) has reserved at the source, if anything. */
  private final Map<Long, RepairSync.Reserved> reserved = new HashMap<>();

  /**
   * @param first the other repairs differ from this one only by their task
   */
  RepairSteps(
      DaemonContext context, Replica replica, Repair first, Source source, Machine machine) {
    this.context = context;
    this.replica = replica;
    this.epoch = first.epoch();
    this.first = first;
    this.source = source;
    this.sourceSet = source.set(replica.set);
    this.own = new OwnReads(context, sourceSet);
    this.machine = machine;
  }

  void run(HealEffect effect) {
    switch (effect) {
      case HealEffect.StatSource stat -> {
        badCopies.computeIfPresent(stat.inode(), (_, task) -> task == stat.task() ? task : null);
        stat(stat);
      }
      case HealEffect.Begin begin ->
          submit(
              begin.inode(),
              new RepairBegin(
                  owner(begin.task()),
                  begin,
                  (code, scope) ->
                      context.toControl(() -> machine.onBegun(begin.task(), code, scope))));
      case HealEffect.GiveUp giveUp ->
          giveUp(giveUp, giveUp.holders().iterator(), /* syncFailed= */ false);
      case HealEffect.DeleteLocal delete ->
          submit(
              delete.inode(),
              new RepairEnd.Delete(owner(delete.task()), delete, done(delete.task())));
      case HealEffect.Discard discard ->
          submit(
              discard.inode(),
              new RepairDiscard(
                  owner(discard.task()),
                  discard.inode(),
                  new QuarantineTasks(context),
                  done(discard.task())));
      case HealEffect.Compare compare -> new Comparison(compare).start();
      case HealEffect.Copy copy -> copy(copy);
      case HealEffect.SyncLocal sync -> {
        RepairSync.Reserved regions =
            Objects.requireNonNullElse(reserved.remove(sync.inode()), RepairSync.Reserved.NONE);
        submit(
            sync.inode(),
            new RepairSync(owner(sync.task()), sync.inode(), regions, done(sync.task())));
      }
      case HealEffect.ClearPendingAt clear -> clearPending(clear);
      case HealEffect.Finish finish -> {
        badCopies.remove(finish.inode());
        submit(
            finish.inode(),
            new RepairEnd.Finish(owner(finish.task()), finish, done(finish.task())));
      }
      default -> throw Check.unreachable("%s is no step on an object", effect);
    }
  }

  /** Shares blocks with the source, which is another object of this member. */
  void share(HealEffect.Share share, boolean mayShareWhole, BlockSharing.Listener then) {
    BlockSharing.Listener onControl =
        (code, rest, whole) -> context.toControl(() -> then.onEnded(code, rest, whole));
    ObjectKey donor = new ObjectKey(sourceSet, source.inode(share.inode()));
    new BlockSharing(context, owner(share.task()), share, donor, onControl).start(mayShareWhole);
  }

  /** Shares blocks with relatives. {@code then} gets those that need no comparison. */
  void reuse(HealEffect.Reuse effect, BiConsumer<ErrorCode, BitSet> then) {
    BlockReuse.Source asked =
        (list, onReply) ->
            ask(
                effect.inode(),
                effect.member(),
                Request.newBuilder().setListSharedBlocks(list),
                onReply);
    new BlockReuse(context, owner(effect.task()), effect, asked, then).start();
  }

  /** Declares a half repaired object whole, as it is. */
  void keep(long inode, long task, Consumer<ErrorCode> onEnded) {
    submit(
        inode,
        new RepairEnd.Keep(
            owner(task), inode, code -> context.toControl(() -> onEnded.accept(code))));
  }

  /** Gives up a failed repair, so that another repair can take the object. */
  void abandon(long inode, long task, Runnable onEnded) {
    submit(inode, new RepairEnd.Abandon(owner(task), inode, _ -> context.toControl(onEnded)));
  }

  private void submit(long inode, DiskOperation operation) {
    context.disk(inode).submit(operation);
  }

  private RepairOperation.Owner owner(long task) {
    return new RepairOperation.Owner(
        replica,
        new Repair(first.kind(), task, epoch, first.seal()),
        this::onFailure,
        inode -> context.toControl(() -> badCopies.put(inode, task)));
  }

  /** On any thread. */
  private void onFailure(String cause, long inode) {
    context.toControl(() -> machine.onFailure(inode, cause));
  }

  private Consumer<ErrorCode> done(long task) {
    return code -> context.toControl(() -> machine.onDone(task, code));
  }

  private void ask(long inode, int member, Request.Builder request, Consumer<Reply> onReply) {
    ask(
        inode,
        member,
        request,
        (reply, payload) -> {
          payload.release();
          context.toControl(() -> onReply.accept(reply));
        });
  }

  private void ask(long inode, int member, Request.Builder request, Peer.ReplyHandler then) {
    Peer.ReplyHandler onReply =
        (reply, payload) -> {
          if (!Replies.isOk(reply)) {
            onFailure(
                "the daemon at "
                    + source.address(member)
                    + " answers "
                    + Replies.code(reply)
                    + ": "
                    + reply.getMessage(),
                inode);
          }
          then.onReply(reply, payload);
        };
    if (member == replica.view().member()) {
      own.ask(request.build(), onReply);
      return;
    }
    Peer peer = context.member(replica, member, source.address(member));
    if (peer == null) {
      onReply.onReply(
          Replies.failure(ErrorCode.DISCONNECTED, "member " + member + " is away"), Payload.EMPTY);
      return;
    }
    peer.call(request.build(), context.options().callTimeoutNs(), onReply);
  }

  private void stat(HealEffect.StatSource effect) {
    ask(
        effect.inode(),
        effect.member(),
        Request.newBuilder()
            .setStatObject(
                StatObject.newBuilder().setSet(sourceSet).setInode(source.inode(effect.inode()))),
        reply -> {
          ObjectState state = reply.getObjectState();
          noteReserved(effect.inode(), state);
          // Each member copies from itself, so the source must be settled first (P37).
          boolean doubted = first.kind() == Repair.Kind.COPY && state.getDoubted();
          machine.onStat(
              effect.task(),
              doubted ? ErrorCode.BUSY : answered(reply, reply.hasObjectState()),
              new SourceState(
                  state.getExists(),
                  state.getTombstone(),
                  Math.clamp(state.getSize(), 0, Limits.FILE_BYTES_MAX),
                  Convert.token(state.getNewestToken()),
                  missedBy(state),
                  regions(state.getUnsettledRegions()),
                  regions(state.getMissedRegions()),
                  state.getStamp(),
                  dirty(state),
                  state.getLabel()));
        });
  }

  /** A copy for a snapshot or a clone reserves nothing. */
  private void noteReserved(long inode, ObjectState state) {
    ByteString encoded = state.getReservedRegions();
    Regions regions =
        encoded.isEmpty() || first.kind() == Repair.Kind.COPY ? Regions.NONE : regions(encoded);
    if (regions.isEmpty() || regions.next(Limits.FILE_BYTES_MAX) != null) {
      reserved.remove(inode);
    } else {
      reserved.put(inode, new RepairSync.Reserved(regions, state.getReservedOnDisk()));
    }
  }

  static @Nullable DirtyMark dirty(ObjectState object) {
    return object.getDirty()
        ? new DirtyMark(Convert.token(object.getDirtyToken()), object.getDirtyCycle(), 0)
        : null;
  }

  static Set<Integer> missedBy(ObjectState state) {
    return state.getPendingList().stream().map(PendingMark::getMember).collect(Collectors.toSet());
  }

  /** A source that names no valid regions may differ anywhere. */
  private static Regions regions(ByteString encoded) {
    try {
      return Regions.decode(encoded.asReadOnlyByteBuffer());
    } catch (Outcome _) {
      return Regions.ALL;
    }
  }

  /** An OK without the requested content counts as BAD_REQUEST. */
  private static ErrorCode answered(Reply reply, boolean complete) {
    ErrorCode code = Replies.code(reply);
    return code.isOk() && !complete ? ErrorCode.BAD_REQUEST : code;
  }

  private void copy(HealEffect.Copy effect) {
    ask(
        effect.inode(),
        effect.member(),
        Request.newBuilder()
            .setPullObject(
                PullObject.newBuilder()
                    .setSet(sourceSet)
                    .setInode(source.inode(effect.inode()))
                    .setOffset(effect.offset())
                    .setLength(effect.length())),
        (reply, payload) -> {
          ErrorCode code = Replies.code(reply);
          if (!code.isOk() || payload.sizeBytes() > effect.length()) {
            payload.release();
            ErrorCode failure = code.isOk() ? ErrorCode.BAD_REQUEST : code;
            context.toControl(() -> machine.onDone(effect.task(), failure));
            return;
          }
          submit(
              effect.inode(),
              new RepairWrite(
                  owner(effect.task()),
                  effect.inode(),
                  new Range(effect.offset(), effect.offset() + effect.length()),
                  payload,
                  dirty(reply.getObjectState()),
                  done(effect.task())));
        });
  }

  /** The sources sync first: this copy will not make up for their power cut. */
  private void giveUp(HealEffect.GiveUp effect, Iterator<Integer> unsynced, boolean syncFailed) {
    if (unsynced.hasNext()) {
      SyncObjects.Builder sync =
          SyncObjects.newBuilder().setSet(replica.set).setEpoch(epoch).addInodes(effect.inode());
      ask(
          effect.inode(),
          unsynced.next(),
          Request.newBuilder().setSyncObjects(sync),
          reply -> {
            boolean synced = Replies.isOk(reply) && reply.getSyncObjects().getFailuresCount() == 0;
            boolean needed = effect.sourceDirty() != null;
            if (Replies.isOk(reply) || !needed) {
              giveUp(effect, unsynced, syncFailed || (needed && !synced));
            } else {
              machine.onDone(effect.task(), ErrorCode.CONFLICT);
            }
          });
    } else {
      CopyRepair.Findings findings =
          new CopyRepair.Findings(
              !effect.holders().isEmpty(),
              effect.missedNothing(),
              badCopies.containsKey(effect.inode()),
              syncFailed,
              effect.sourceDirty(),
              effect.missedBy());
      submit(
          effect.inode(),
          new RepairGiveUp(
              owner(effect.task()),
              effect.inode(),
              findings,
              this::tryReopen,
              done(effect.task())));
    }
  }

  /**
   * A reopening fails the unsynced writes of all files, so it is only for a set that takes no
   * writes without this member. On any thread.
   */
  private boolean tryReopen() {
    if (!replica.view().config().isWritable()) {
      reopens = true;
    }
    return reopens;
  }

  /** Whether the set must count as reopened when this heal ends (I14). */
  boolean reopens() {
    return reopens;
  }

  private void clearPending(HealEffect.ClearPendingAt effect) {
    ask(
        effect.inode(),
        effect.member(),
        Request.newBuilder()
            .setClearPending(
                ClearPending.newBuilder()
                    .setSet(replica.set)
                    .setEpoch(epoch)
                    .setMember(replica.view().member())
                    .addItems(
                        ClearPending.Item.newBuilder()
                            .setInode(effect.inode())
                            .setVersion(effect.version()))),
        reply -> machine.onDone(effect.task(), Replies.code(reply)));
  }

  /** Waits for both answers of a comparison, in any order. Confined to the control agent. */
  private final class Comparison {
    private final HealEffect.Compare effect;
    private HashObjectReply source;
    private BlockHashes local;
    private ErrorCode failure = ErrorCode.OK;
    private int missing = 2;

    Comparison(HealEffect.Compare effect) {
      this.effect = effect;
    }

    void start() {
      ask(
          effect.inode(),
          effect.member(),
          Request.newBuilder()
              .setHashObject(
                  HashObject.newBuilder()
                      .setVerified(true)
                      .setSet(sourceSet)
                      .setInode(RepairSteps.this.source.inode(effect.inode()))
                      .setOffset(effect.offset())
                      .setBlocks(effect.blocks())),
          reply -> {
            source = reply.getHashObject();
            onHalf(answered(reply, reply.hasHashObject()));
          });
      submit(
          effect.inode(),
          new RepairHash(
              owner(effect.task()),
              effect,
              (code, sums) ->
                  context.toControl(() -> {
                    local = sums;
                    onHalf(code);
                  })));
    }

    private void onHalf(ErrorCode code) {
      missing--;
      failure = failure.isOk() ? code : failure;
      if (missing > 0) {
        return;
      }
      DirtyMark dirty = failure.isOk() ? dirty(source.getState()) : null;
      // An unfinished change may be why the blocks are equal.
      if (!context.disk(effect.inode()).repair().takesMark(first, dirty)) {
        end();
        return;
      }
      submit(
          effect.inode(),
          new RepairWrite(
              owner(effect.task()),
              effect.inode(),
              new Range(0, 0),
              Payload.EMPTY,
              dirty,
              marked ->
                  context.toControl(() -> {
                    failure = marked;
                    end();
                  })));
    }

    private void end() {
      if (local == null) {
        machine.onCompared(effect.task(), failure, NO_SUMS, NO_SUMS);
      } else {
        machine.onCompared(
            effect.task(), failure, source.getMixedCrcs().toByteArray(), local.mixed());
      }
    }
  }
}
