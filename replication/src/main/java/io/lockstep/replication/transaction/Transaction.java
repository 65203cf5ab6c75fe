package io.lockstep.replication.transaction;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Sends one change of one object to every RW and WO member of its replica set (I3).
 *
 * <p>It sends at the newest known epoch. At every new epoch it sends the change again to all of
 * them. Repeating it is harmless, and each member writes the pending marks for absent members
 * before it answers (P2).
 *
 * <p>A member that fails is reported. The master logs it ERR at a new epoch, and the change is sent
 * again at that epoch. So when the transaction is done, the pending marks exist (P8). A member that
 * refuses is not blamed; it is asked again until the deadline. If all members fail, none is blamed.
 *
 * <p>A member that is only late is reported, too. If it stays in the set, the transaction goes on
 * waiting for its answer. It is not asked again at this epoch: it might execute the first copy
 * last.
 *
 * <p>Confined to the replication agent.
 */
public final class Transaction {
  private enum Phase {
    /** Not begun. */
    NEW,
    /** Sent. Not all members have answered. */
    SENDING,
    /** A failed member is reported. The master has not answered. */
    REPORTING,
    /**
     * Tries again after a pause: the set is closed, a member refused, or the master did not answer.
     */
    PAUSING,
    /** The end. */
    DONE
  }

  /** The answer of a member in this round. */
  private enum Answer {
    NONE,
    OK,
    /** Not executed now. The member is asked again. */
    REFUSED,
    /** Counts as FAILED, but the answer may still come. */
    LATE,
    /** The member is to blame, unless all members failed. */
    FAILED,
    /** Not executed, and trying again does not help. */
    FINAL
  }

  private final boolean pinned;
  private SetConfig config;
  private Phase phase = Phase.NEW;
  private int round;
  private int pause;
  private boolean sent;
  private final Map<Integer, Answer> answers = new TreeMap<>();
  private final Map<Integer, ErrorCode> codes = new TreeMap<>();

  /** The round in which each member was last asked. */
  private final Map<Integer, Integer> rounds = new TreeMap<>();

  private int reported;
  private long epochMin;
  private boolean healingLast;
  private boolean hard;
  private List<TransactionEffect> effects = new ArrayList<>();

  /**
   * @param config the newest configuration that is known
   */
  public Transaction(SetConfig config) {
    this(config, false);
  }

  private Transaction(SetConfig config, boolean pinned) {
    this.config = config;
    this.pinned = pinned;
  }

  /**
   * A transaction for the members as they are in {@code config}. When there is a newer
   * configuration, it ends with STALE_EPOCH instead of sending again.
   */
  public static Transaction pinnedTo(SetConfig config) {
    return new Transaction(config, true);
  }

  /**
   * A transaction that waits for this epoch. A member that has dropped out before it may not know,
   * and would refuse the change for the length of its outdated copy.
   */
  public static Transaction from(long epoch, SetConfig config) {
    Transaction transaction = new Transaction(config);
    transaction.epochMin = epoch;
    return transaction;
  }

  /**
   * Sends to the WO members only when all RW members have taken the change. A WO member knows
   * neither the newest token nor the length, so it would take a change that they refuse, and its
   * heal would keep it (P10).
   */
  public void askHealingLast() {
    healingLast = true;
  }

  /** Pauses while too few members are in step or in reach, instead of failing (I10). */
  public void awaitMembers() {
    hard = true;
  }

  public List<TransactionEffect> begin() {
    Check.that(phase == Phase.NEW, "begun in %s", phase);
    sendToAll();
    return take();
  }

  /**
   * A member answered, or the call to it failed.
   *
   * @param newer the configuration that came with STALE_EPOCH, or null
   */
  public List<TransactionEffect> onReply(int ofRound, int member, ErrorCode code, SetConfig newer) {
    boolean awaited = answers.get(member) == Answer.NONE || answers.get(member) == Answer.LATE;
    if (phase == Phase.DONE || !awaited || ofRound != rounds.get(member)) {
      return take();
    }
    if (isFenced(code)) {
      done(code, true);
      return take();
    }
    if (code == ErrorCode.STALE_EPOCH && newer != null && newer.epoch() > config.epoch()) {
      adopt(newer);
      return take();
    }
    Answer answer = answer(code);
    if (answer == Answer.FINAL) {
      done(code, false);
      return take();
    }
    answers.put(member, answer);
    codes.put(member, code);
    if (!answers.containsValue(Answer.NONE)) {
      decide();
    }
    return take();
  }

  /** The members that have not answered yet are late. */
  public List<TransactionEffect> onOverdue() {
    if (phase == Phase.SENDING) {
      for (Member member : config.writers()) {
        if (answers.replace(member.id(), Answer.NONE, Answer.LATE)) {
          codes.put(member.id(), ErrorCode.TIMED_OUT);
        }
      }
      decide();
    }
    return take();
  }

  /** The members that have not answered yet get more time, because they are busy (P46). */
  public List<TransactionEffect> onExtended() {
    if (phase == Phase.SENDING) {
      reconnect();
    }
    return take();
  }

  /** The master sent a configuration, as a push or as an answer. */
  public List<TransactionEffect> onConfig(SetConfig newer) {
    if (phase != Phase.DONE && phase != Phase.NEW && newer.epoch() > config.epoch()) {
      adopt(newer);
    }
    return take();
  }

  /**
   * The master answered the report.
   *
   * @param newer the configuration that came with OK
   */
  public List<TransactionEffect> onReportAnswered(int member, ErrorCode code, SetConfig newer) {
    if (phase != Phase.REPORTING || member != reported) {
      return take();
    }
    boolean changed = newer != null && newer.epoch() > config.epoch();
    boolean stays = code == ErrorCode.NOT_ENOUGH_REPLICAS || (code.isOk() && !changed);
    if (stays && answers.get(member) == Answer.LATE) {
      waitLonger();
      return take();
    }
    if (stays && hard && codes.get(member) == ErrorCode.DISCONNECTED) {
      answers.put(member, Answer.REFUSED);
      pauseAndFetch();
      return take();
    }
    switch (code) {
      case OK -> {
        if (changed) {
          adopt(newer);
        } else {
          // The master has not changed the configuration: the member may have come back meanwhile.
          answers.put(member, Answer.REFUSED);
          pause();
        }
      }
      case TIMED_OUT, DISCONNECTED, NOT_LEADER, BUSY, CLOSING -> pause();
      case SESSION_ENDED -> done(code, true);
      // The member is in reach, and its disk has failed. Waiting does not help.
      case NOT_ENOUGH_REPLICAS -> done(hard ? ErrorCode.IO_ERROR : code, false);
      default -> done(code, false);
    }
    return take();
  }

  /** The pause is over. */
  public List<TransactionEffect> onPause(int ofPause) {
    if (phase != Phase.PAUSING || ofPause != pause) {
      return take();
    }
    if (!config.isWritable() || config.epoch() < epochMin) {
      sendToAll();
    } else if (answers.containsValue(Answer.REFUSED)) {
      round++;
      phase = Phase.SENDING;
      for (Member member : config.writers()) {
        if (answers.get(member.id()) == Answer.REFUSED) {
          send(member);
        }
      }
    } else {
      decide();
    }
    return take();
  }

  /** Sends to all members again. Late copies of the earlier requests must be harmless. */
  public List<TransactionEffect> repeat(SetConfig newest) {
    if (phase != Phase.DONE) {
      config = newest;
      sendToAll();
    }
    return take();
  }

  /** The time of the operation is over. */
  public List<TransactionEffect> onDeadline() {
    if (phase != Phase.DONE) {
      done(ErrorCode.TIMED_OUT, false);
    }
    return take();
  }

  /** The lease under which the change began is no longer valid (P13). */
  public List<TransactionEffect> onLeaseLost() {
    if (phase != Phase.DONE) {
      done(ErrorCode.IO_ERROR, true);
    }
    return take();
  }

  public boolean isHard() {
    return hard;
  }

  public boolean isDone() {
    return phase == Phase.DONE;
  }

  private void adopt(SetConfig newer) {
    if (pinned) {
      done(ErrorCode.STALE_EPOCH, false);
      return;
    }
    config = newer;
    sendToAll();
  }

  private void sendToAll() {
    answers.clear();
    codes.clear();
    round++;
    if (!config.open() || config.epoch() < epochMin || (hard && !config.isWritable())) {
      pauseAndFetch();
    } else if (!config.isWritable()) {
      done(ErrorCode.NOT_ENOUGH_REPLICAS, false);
    } else {
      phase = Phase.SENDING;
      (healingLast ? config.readers() : config.writers()).forEach(this::send);
    }
  }

  private void send(Member member) {
    sent = true;
    answers.put(member.id(), Answer.NONE);
    rounds.put(member.id(), round);
    effects.add(new TransactionEffect.Send(round, member.id(), config.epoch(), config.absent()));
  }

  private void waitLonger() {
    phase = Phase.SENDING;
    answers.replaceAll((_, answer) -> answer == Answer.LATE ? Answer.NONE : answer);
    reconnect();
  }

  /**
   * Asks the members again whose connections broke. Otherwise they would be reported when the
   * others answer at last, for a failure that is long past.
   */
  private void reconnect() {
    for (Member member : config.writers()) {
      if (answers.get(member.id()) == Answer.FAILED
          && codes.get(member.id()) == ErrorCode.DISCONNECTED) {
        send(member);
      }
    }
  }

  private boolean hasFailed(Member member) {
    return answers.get(member.id()) == Answer.FAILED || answers.get(member.id()) == Answer.LATE;
  }

  /** All members have answered, or are late. */
  private void decide() {
    List<Member> writers =
        config.writers().stream().filter(member -> answers.containsKey(member.id())).toList();
    long failed = writers.stream().filter(this::hasFailed).count();
    if (answers.containsValue(Answer.REFUSED)) {
      boolean onlyBusy = codes.values().stream().noneMatch(Transaction::asksForConfig);
      if (onlyBusy) {
        pause();
      } else {
        pauseAndFetch();
      }
    } else if (failed == 0 && writers.size() < config.writers().size()) {
      round++;
      phase = Phase.SENDING;
      config.writers().stream().filter(member -> !writers.contains(member)).forEach(this::send);
    } else if (failed == 0) {
      done(ErrorCode.OK, false);
    } else if (failed == writers.size()) {
      allFailed();
    } else if (isFull()) {
      done(ErrorCode.NO_SPACE, false);
    } else {
      report(firstFailed(writers));
    }
  }

  private Member firstFailed(List<Member> writers) {
    return writers.stream()
        .filter(this::hasFailed)
        .findFirst()
        .orElseThrow(() -> Check.unreachable("nobody failed"));
  }

  private void report(Member member) {
    phase = Phase.REPORTING;
    reported = member.id();
    effects.add(
        new TransactionEffect.Report(
            config.epoch(), member.id(), member.incarnation(), codes.get(member.id())));
  }

  /**
   * No member is blamed. If all connections broke, all members may have restarted: they will be in
   * a new configuration, so the change is sent again. After any other failure a member may still
   * execute the change late, so it is not sent again at this epoch.
   */
  private void allFailed() {
    if (answers.containsValue(Answer.LATE)) {
      waitLonger();
    } else if (codes.values().stream().allMatch(code -> code == ErrorCode.DISCONNECTED)) {
      answers.replaceAll((_, _) -> Answer.REFUSED);
      pauseAndFetch();
    } else if (codes.containsValue(ErrorCode.NO_SPACE)) {
      done(ErrorCode.NO_SPACE, false);
    } else {
      done(
          codes.values().stream()
              .filter(code -> !hard || code != ErrorCode.DISCONNECTED)
              .findFirst()
              .orElseThrow(),
          false);
    }
  }

  /**
   * Whether most RW members are full, or so many that the set would take no writes without them.
   */
  private boolean isFull() {
    List<Member> readers = config.readers();
    long withRoom = readers.stream().filter(m -> codes.get(m.id()) != ErrorCode.NO_SPACE).count();
    return 2 * withRoom < readers.size()
        || (withRoom < readers.size() && withRoom < config.minReplicas());
  }

  private void pauseAndFetch() {
    effects.add(new TransactionEffect.FetchConfig());
    pause();
  }

  private void pause() {
    phase = Phase.PAUSING;
    pause++;
    effects.add(new TransactionEffect.Pause(pause));
  }

  private void done(ErrorCode code, boolean leaseLost) {
    phase = Phase.DONE;
    effects.add(new TransactionEffect.Done(code, leaseLost, sent, config.epoch(), config.absent()));
  }

  /**
   * Whether this mount may no longer write the object: another session has it, or it is deleted.
   */
  private static boolean isFenced(ErrorCode code) {
    return code == ErrorCode.STALE_TOKEN
        || code == ErrorCode.OBJECT_DELETED
        || code == ErrorCode.SESSION_ENDED;
  }

  private static Answer answer(ErrorCode code) {
    return switch (code) {
      case OK -> Answer.OK;
      case TIMED_OUT, DISCONNECTED, IO_ERROR, NO_SPACE, QUOTA_EXCEEDED, CORRUPT, READ_ONLY ->
          Answer.FAILED;
      // A pending mark is missing. It has to be set first, so trying again does not help.
      case CONFLICT -> Answer.FINAL;
      default -> code.advice() == ErrorCode.Advice.RETRY ? Answer.REFUSED : Answer.FINAL;
    };
  }

  /** Refusals after which another configuration may help. */
  private static boolean asksForConfig(ErrorCode code) {
    return switch (code) {
      case STALE_EPOCH, SET_CLOSED, NO_REPLICA, NOT_READABLE, NOT_ENOUGH_REPLICAS, CLOSING -> true;
      default -> false;
    };
  }

  private List<TransactionEffect> take() {
    if (effects.isEmpty()) {
      return List.of();
    }
    List<TransactionEffect> taken = effects;
    effects = new ArrayList<>();
    return taken;
  }
}
