package io.lockstep.metadata.server.snapshots;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sets.MasterSettler;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CloneObject;
import io.lockstep.wire.message.PieceLabel;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SealObject;
import io.lockstep.wire.message.SettleObject;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tries once, at one epoch, to make a new object a copy of another one on the same daemons:
 *
 * <pre>
 * seal the copy on all members -> each member copies, range by range -> seal with a newer token
 * </pre>
 *
 * <p>A member that copies from itself shares a large object whole, in the time of one range. A
 * member that is being healed is asked when the others are done. It shares the object if it has
 * healed that, and otherwise leaves the copy to its heal (P41).
 *
 * <p>For a clone, such a member must fetch every byte. If it alone holds the copy up, it is
 * reported: the next try leaves a pending mark about it.
 *
 * <p>Nobody may write either object meanwhile. After a failure the copy may be half on some
 * members, and the caller deletes it.
 *
 * <p>Confined to the master agent.
 */
public final class ObjectCopy {
  private static final Logger LOG = LoggerFactory.getLogger(ObjectCopy.class);

  /** Copied in one request, so that hardly any healthy member misses the deadline. */
  public static final long RANGE_BYTES = Limits.COPY_RANGE_BYTES;

  /** One range gets the time of this many calls. */
  private static final int RANGE_CALLS = 15;

  /**
   * What to copy.
   *
   * @param origin the set of {@code from}: that of the copy, unless the copy is for a clone
   * @param from 0 = the copy stays empty
   * @param seal newer than {@code token}
   * @param label what the whole copy gets, if it is a piece of a large file (P26)
   */
  record Order(
      SetConfig origin, long from, long to, long size, Token token, Token seal, PieceLabel label) {}

  private final MasterContext ports;
  private final MasterSettler settler;
  private final SetConfig config;
  private final Order order;
  private final BooleanSupplier wanted;
  private final Consumer<ErrorCode> then;

  /** From which member each one copies, by id: a member in step from itself. */
  private final Map<Integer, Member> sources = new TreeMap<>();

  /** Members whose own file is damaged. */
  private final Set<Integer> damaged = new HashSet<>();

  /** The members that need further ranges. */
  private final List<Member> copying = new ArrayList<>();

  /** The healing members that are asked when all others are done. */
  private final List<Member> later = new ArrayList<>();

  /** The ids of those that have left the copy to their heal. */
  private final List<Integer> missedBy = new ArrayList<>();

  private boolean mayLeaveToHeal;
  private long startNs;
  private boolean progressed;

  /**
   * @param config null = the set is gone
   * @param wanted asked after each range; false ends the try
   * @param then gets OK when the copy is whole
   */
  ObjectCopy(
      MasterContext ports,
      MasterSettler settler,
      SetConfig config,
      Order order,
      BooleanSupplier wanted,
      Consumer<ErrorCode> then) {
    this.ports = ports;
    this.settler = settler;
    this.config = config;
    this.order = order;
    this.wanted = wanted;
    this.then = then;
  }

  void start() {
    if (config == null || !order.origin().open() || !tryChooseSources()) {
      then.accept(ErrorCode.SET_CLOSED);
      return;
    }
    startNs = ports.nowNs();
    if (order.from() == 0) {
      sealWhole();
      return;
    }
    boolean healsCopies = order.origin().set() == config.set() && settler.settlesHealingLast();
    for (Member member : config.writers()) {
      (healsCopies && member.mode() == MemberMode.WO ? later : copying).add(member);
    }
    // A member that is dead is found within one call here, not only after the time of a range.
    sealCopy(config.writers(), SealObject.newBuilder(), order.token(), () -> copyFrom(0));
  }

  /** Whether all members have copied the first of several ranges. */
  boolean hasProgressed() {
    return progressed;
  }

  /** From then on, the members refuse steps with older tokens. */
  private void sealCopy(
      List<Member> members, SealObject.Builder seal, Token newest, Runnable next) {
    Request request =
        Request.newBuilder()
            .setSealObject(
                seal.setSet(config.set())
                    .setEpoch(config.epoch())
                    .setInode(order.to())
                    .setToken(Convert.message(newest)))
            .build();
    ports.askAll(
        members,
        _ -> request,
        ports.times().memberCallNs(),
        replies -> {
          if (!endedByFailure(replies, true)) {
            next.run();
          }
        });
  }

  /** Each member copies from itself if it can, else from another one. False = none can serve. */
  private boolean tryChooseSources() {
    List<Member> sound = config.readers().stream().filter(this::isSound).toList();
    if (sound.isEmpty()) {
      return false;
    }
    for (Member member : config.writers()) {
      sources.put(member.id(), sound.contains(member) ? member : sound.getFirst());
    }
    return true;
  }

  /** Whether the daemon of this member has the object to copy, complete and undamaged. */
  private boolean isSound(Member member) {
    Member inOrigin = order.origin().memberOn(member.daemon());
    return inOrigin != null && inOrigin.mode() == MemberMode.RW && !damaged.contains(member.id());
  }

  /**
   * A healing member is last, or its heal could undo the copy, from a source that lacks it (P10).
   */
  private void copyFrom(long offset) {
    List<Member> healing =
        copying.stream()
            .filter(member -> member.mode() != MemberMode.RW && settler.settlesHealingLast())
            .toList();
    List<Member> first = copying.stream().filter(member -> !healing.contains(member)).toList();
    copy(first, offset, () -> copy(healing, offset, () -> continueAt(offset + RANGE_BYTES)));
  }

  private void copy(List<Member> members, long offset, Runnable next) {
    if (members.isEmpty()) {
      next.run();
      return;
    }
    boolean last = order.size() - offset <= RANGE_BYTES;
    SettleObject.Builder range =
        SettleObject.newBuilder()
            .setSet(config.set())
            .setEpoch(config.epoch())
            .setInode(order.to())
            .setFromInode(order.from())
            .setToken(Convert.message(order.token()))
            .setMayShareWhole(true)
            .setMayLeaveToHeal(mayLeaveToHeal)
            .setOffset(offset)
            .setLength(last ? 0 : RANGE_BYTES);
    ports.askAll(
        members,
        member -> {
          Member source = sources.get(member.id());
          range.setSource(source.id()).setSourceAddress(ports.address(source.daemon()));
          return request(range);
        },
        RANGE_CALLS * ports.times().memberCallNs(),
        replies -> onCopied(offset, last, replies, next));
  }

  private Request request(SettleObject.Builder range) {
    long from = order.origin().set();
    return from == config.set()
        ? Request.newBuilder().setSettleObject(range).build()
        : Request.newBuilder()
            .setCloneObject(CloneObject.newBuilder().setCopy(range).setFromSet(from))
            .build();
  }

  private void onCopied(long offset, boolean last, Map<Integer, Reply> replies, Runnable next) {
    if (!wanted.getAsBoolean()) {
      then.accept(ErrorCode.CLOSING);
    } else if (hasDamage(replies)) {
      RareBranch.COPY_SOURCE_DAMAGED.reach();
      copyFromOthers(offset);
    } else if (!endedByFailure(replies, false)) {
      replies.forEach((id, reply) -> {
        if (reply.getObjectState().getLeftToHeal()) {
          missedBy.add(id);
        }
      });
      copying.removeIf(member -> missedBy.contains(member.id()));
      copying.removeIf(member ->
          replies.containsKey(member.id())
              && (last || replies.get(member.id()).getObjectState().getSharedWhole()));
      next.run();
    }
  }

  private void continueAt(long offset) {
    if (copying.isEmpty() && later.isEmpty()) {
      sealWhole();
    } else if (copying.isEmpty()) {
      copying.addAll(later);
      later.clear();
      mayLeaveToHeal = true;
      startNs = ports.nowNs();
      copyFrom(0);
    } else if (copying.stream().allMatch(member -> member.mode() == MemberMode.WO)
        && ports.nowNs() - startNs >= ports.times().memberCallNs()) {
      settler.blame(
          config, copying.getFirst(), ErrorCode.TIMED_OUT, _ -> then.accept(ErrorCode.TIMED_OUT));
    } else {
      progressed = true;
      copyFrom(offset);
    }
  }

  /** A step that arrives once more after the file was written must not copy again. */
  private void sealWhole() {
    SealObject.Builder seal = SealObject.newBuilder();
    if (order.label().getFile() != 0) {
      seal.setLabel(order.label());
    }
    if (missedBy.isEmpty()) {
      sealCopy(config.writers(), seal, order.seal(), this::onWhole);
      return;
    }
    // A heal must not look for the pending marks before they exist.
    List<Member> healing =
        config.writers().stream().filter(member -> member.mode() != MemberMode.RW).toList();
    seal.addAllMissedBy(missedBy);
    sealCopy(
        config.readers(),
        seal,
        order.seal(),
        () -> sealCopy(healing, seal, order.seal(), this::onWhole));
  }

  private void onWhole() {
    then.accept(wanted.getAsBoolean() ? ErrorCode.OK : ErrorCode.CLOSING);
  }

  /** Notes the sources with a damaged block in this range. */
  private boolean hasDamage(Map<Integer, Reply> replies) {
    boolean found = false;
    for (Map.Entry<Integer, Reply> each : replies.entrySet()) {
      if (Replies.code(each.getValue()) == ErrorCode.CORRUPT) {
        damaged.add(sources.get(each.getKey()).id());
        found = true;
      }
    }
    return found;
  }

  private void copyFromOthers(long offset) {
    if (!tryChooseSources()) {
      LOG.warn(
          "inode {} is damaged on all members, so it cannot be copied",
          settler.fileOf(order.from()));
      then.accept(ErrorCode.CORRUPT);
    } else {
      copyFrom(offset);
    }
  }

  /**
   * Ends this try if a member did not do its part, and reports the member (P8).
   *
   * @param alone whether a member did this step without another one
   */
  private boolean endedByFailure(Map<Integer, Reply> replies, boolean alone) {
    // Members in step come first: if the source of another one has failed, it says so itself.
    List<Member> members = new ArrayList<>(config.readers());
    config.writers().stream().filter(member -> !members.contains(member)).forEach(members::add);
    for (Member member : members) {
      ErrorCode code = Replies.code(replies.getOrDefault(member.id(), Replies.OK));
      if (code.isOk()) {
        continue;
      }
      LOG.info(
          "inode {} is not copied yet: member {} answered {}",
          settler.fileOf(order.from()),
          member.id(),
          code);
      switch (code) {
        case STALE_TOKEN, STALE_EPOCH, BUSY, SET_CLOSED, OBJECT_DELETED, NO_SPACE ->
            then.accept(code);
        default -> {
          // A range may take long on a healthy disk with much to do.
          boolean slow = code == ErrorCode.TIMED_OUT;
          boolean own = alone || (!slow && sources.get(member.id()).equals(member));
          if (own || code == ErrorCode.IO_ERROR) {
            RareBranch.COPY_BLAMES_MEMBER.reach();
            settler.blame(config, member, code, _ -> then.accept(code));
          } else {
            // Perhaps its source has failed. The seal of the next try shows a member that is
            // dead.
            then.accept(code);
          }
        }
      }
      return true;
    }
    return false;
  }
}
