package io.lockstep.metadata.sets;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.RetryPause;
import io.lockstep.core.SetConfig;
import io.lockstep.core.coverage.RareBranch;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;

/**
 * Decides how the configuration of one replica set changes: which new configuration to log next,
 * and which members to send it to. A change counts only once it is in the master's log (P3, P8,
 * P9).
 *
 * <p>Each input first updates what is known. Then {@link #decide} derives the next actions from all
 * that is known, not from the input alone. At most one proposal is under way. Inputs that arrive
 * meanwhile are considered when it is logged.
 *
 * <p>It looks at reports of failures first, then at returning members, then at the state of the
 * set. OPEN: WO members heal once every RW member has adopted the epoch. They become RW when they
 * report that they are healed and no pending mark about them is left. GATHERING: no member in step
 * is left, and the set waits until enough former ones are back. SETTLING: lockd takes over the
 * files that are dirty on these members, then the set opens.
 *
 * <p>Confined to the master agent.
 */
public final class ReplicaSetController {
  /** The state of the set. */
  public enum State {
    /** The set serves reads and writes. */
    OPEN,
    /** Closed: waits until enough of the members that the log calls RW are back. */
    GATHERING,
    /** Closed: lockd takes over the files that are dirty on the members that are back. */
    SETTLING;

    boolean mayBecome(State next) {
      return switch (this) {
        case OPEN -> next == GATHERING;
        case GATHERING -> true;
        case SETTLING -> next != SETTLING;
      };
    }
  }

  private static final int ADOPT_FAILURES_MAX = 3;

  private static final long SETTLE_PAUSE_NS = 200_000_000L;
  private static final long SETTLE_PAUSE_MAX_NS = 5_000_000_000L;

  private record FailureReport(
      long ticket, long epoch, int member, long incarnation, ErrorCode code) {}

  /** A WO member that reports that it is healed. The master checks that with the others. */
  private static final class Promotion {
    final long ticket;
    final Member member;
    final long epoch;
    final long round;
    boolean clean;
    boolean reopens;

    Promotion(long ticket, Member member, long epoch, long round) {
      this.ticket = ticket;
      this.member = member;
      this.epoch = epoch;
      this.round = round;
    }
  }

  private final ControllerTimes times;
  private final ControllerRules rules;
  private final long startNs;
  private final Map<Integer, MemberWatch> watches = new HashMap<>();
  private final ArrayDeque<FailureReport> reports = new ArrayDeque<>();
  private final List<SetEffect> effects = new ArrayList<>();

  private SetConfig config;
  private State state;
  private SetEffect.Propose proposal;
  private Promotion promotion;
  private long round;
  // When the current configuration was logged, or this master began to lead.
  private long configNs;
  private List<Member> settling = List.of();
  private Set<UUID> givenUp = Set.of();

  /** The pause after a failed settle: another try at once would fail in the same way. */
  private final RetryPause settlePause = new RetryPause(SETTLE_PAUSE_NS, SETTLE_PAUSE_MAX_NS);

  public ReplicaSetController(
      SetConfig config, ControllerTimes times, ControllerRules rules, long nowNs) {
    this.config = config;
    this.times = times;
    this.rules = rules;
    this.startNs = nowNs;
    this.configNs = nowNs;

    this.state = config.open() ? State.OPEN : State.GATHERING;
  }

  public SetConfig config() {
    return config;
  }

  public State state() {
    return state;
  }

  // ---- inputs

  /**
   * A daemon has registered or sent its heartbeat.
   *
   * @param adoptedEpoch the epoch that it has adopted for this set; 0 = not reported
   */
  public List<SetEffect> onHeard(UUID daemon, long incarnation, long adoptedEpoch, long nowNs) {
    Member member = config.memberOn(daemon);
    if (member != null && Long.compareUnsigned(incarnation, member.incarnation()) >= 0) {
      MemberWatch watch = watch(member);
      if (Long.compareUnsigned(incarnation, watch.incarnation()) >= 0) {
        watch.onHeard(incarnation, adoptedEpoch, nowNs);
      }
    }
    return decide(nowNs);
  }

  /**
   * The master itself was stopped since {@code sinceNs}, for longer than a heartbeat. The missing
   * heartbeats of that time say nothing about the daemons.
   */
  public List<SetEffect> onStalled(long sinceNs, long nowNs) {
    watches.values().forEach(watch -> watch.onStalled(sinceNs, nowNs));
    return drain();
  }

  /** A client, or the master itself, reports a failed member (P8). Answered by ticket. */
  public List<SetEffect> onReport(
      long ticket, long epoch, int member, long incarnation, ErrorCode code, long nowNs) {
    reports.add(new FailureReport(ticket, epoch, member, incarnation, code));
    return decide(nowNs);
  }

  /**
   * A WO member reports that it has healed everything as of {@code epoch} (P9). With {@code
   * reopens}, the mounts learn that unsynced writes may be lost (I14).
   */
  public List<SetEffect> onHealed(
      long ticket, long epoch, int memberId, long incarnation, boolean reopens, long nowNs) {
    Member member = config.member(memberId);
    boolean current =
        member != null
            && state == State.OPEN
            && proposal == null
            && promotion == null
            && epoch == config.epoch()
            && member.mode() == MemberMode.WO
            && member.incarnation() == incarnation
            && isBarrierUp();
    if (!current) {
      answer(ticket, ErrorCode.CONFLICT, "the set is at epoch " + config.epoch());
    } else {
      promotion = new Promotion(ticket, member, epoch, ++round);
      promotion.reopens = reopens;
      effects.add(new SetEffect.AskPending(round, config, member, config.readers()));
    }
    return decide(nowNs);
  }

  /**
   * The result of {@link SetEffect.AskPending}.
   *
   * @param clean whether every source has answered and none has a pending mark about the member
   */
  public List<SetEffect> onPendingAnswered(long askedRound, boolean clean, long nowNs) {
    if (promotion != null && promotion.round == askedRound) {
      if (rules.isHealed(clean) && promotion.epoch == config.epoch()) {
        promotion.clean = true;
      } else {
        RareBranch.HEAL_REPORTED_TOO_EARLY.reach();
        endPromotion(ErrorCode.CONFLICT, "not healed yet");
      }
    }
    return decide(nowNs);
  }

  /**
   * The result of {@link SetEffect.SettleAll}.
   *
   * @param stoppedInOrder whether the run that a member names has stopped in order
   */
  public List<SetEffect> onSettled(
      long settledRound, boolean complete, Predicate<Member> stoppedInOrder, long nowNs) {
    if (state == State.SETTLING && settledRound == round) {
      if (complete && proposal == null) {
        reopen(stoppedInOrder, nowNs);
      } else if (proposal == null) {
        RareBranch.REOPENING_FAILED.reach();
        settlePause.onRefused(nowNs);
        become(State.GATHERING);
      }
    }
    return decide(nowNs);
  }

  /** A member answered AdoptConfig with OK. */
  public List<SetEffect> onAdopted(
      int memberId, long incarnation, long epoch, boolean heal, long nowNs) {
    Member member = config.member(memberId);
    if (member != null) {
      MemberWatch watch = watch(member);
      watch.onAdopted(incarnation, epoch);
      if (heal && epoch == config.epoch() && incarnation == watch.incarnation()) {
        watch.onHealConfirmed();
      }
    }
    return decide(nowNs);
  }

  /** A member did not answer AdoptConfig, or refused it. */
  public List<SetEffect> onAdoptFailed(int memberId, long epoch, long nowNs) {
    Member member = config.member(memberId);
    if (member != null && epoch == config.epoch()) {
      watch(member).onAdoptFailed();
    }
    return decide(nowNs);
  }

  /** The master's log now holds this configuration. */
  public List<SetEffect> onLogged(SetConfig logged, long nowNs) {
    if (logged.epoch() <= config.epoch()) {
      return decide(nowNs);
    }
    for (Member member : logged.members()) {
      Member former = config.member(member.id());
      if (former != null && !former.daemon().equals(member.daemon())) {
        // A restored master has guessed the id of the first member that it found (P22).
        watches.remove(member.id());
      }
      if (member.mode() == MemberMode.ERR && (former == null || former.mode() != MemberMode.ERR)) {
        watch(member).onFailed(nowNs);
      }
      watch(member).onConfigChanged();
    }
    boolean wasOpen = config.open();
    config = logged;
    configNs = nowNs;
    proposal = null;
    settlePause.onDone();
    if (wasOpen && !logged.open()) {
      become(State.GATHERING);
    } else if (!wasOpen && logged.open()) {

      become(State.OPEN);
    }
    effects.add(new SetEffect.Push(config));
    if (promotion != null) {
      Member promoted = config.member(promotion.member.id());
      boolean done = promoted != null && promoted.mode() == MemberMode.RW;
      endPromotion(
          done ? ErrorCode.OK : ErrorCode.CONFLICT,
          done ? "" : "the set is at epoch " + config.epoch());
    }
    return decide(nowNs);
  }

  /**
   * The set shall have these members from now on. Does nothing if it is closed, at another epoch,
   * or being changed: the caller asks again.
   */
  public List<SetEffect> onMembersWanted(long epoch, List<Member> members, String reason) {
    if (state == State.OPEN && proposal == null && epoch == config.epoch()) {
      propose(members, true, reason);
    }
    return drain();
  }

  /**
   * The set shall count as reopened, so that the mounts learn that unsynced writes may be lost
   * (I14). It stays open meanwhile. Does nothing in the same cases as {@link #onMembersWanted}.
   */
  public List<SetEffect> onReopeningWanted(long epoch, String reason) {
    if (state == State.OPEN && proposal == null && epoch == config.epoch()) {
      propose(config.members(), true, epoch + 1, epoch + 1, reason);
    }
    return drain();
  }

  /** The proposal was not logged. The next tick makes it again if it is still needed. */
  public List<SetEffect> onProposalFailed() {
    proposal = null;
    if (state == State.SETTLING) {
      become(State.GATHERING);
    }
    return drain();
  }

  /** To be called about every half second. */
  public List<SetEffect> onTick(long nowNs) {
    return decide(nowNs);
  }

  /** A closed set does not wait for these silent daemons, which an operator has called lost. */
  public void onGivenUp(Set<UUID> daemons) {
    givenUp = daemons;
  }

  // ---- decisions

  private List<SetEffect> decide(long nowNs) {
    if (proposal == null) {
      decideReports(nowNs);
    }
    if (proposal == null) {
      decideReturns(nowNs);
    }
    if (proposal == null) {
      switch (state) {
        case OPEN -> decideOpen(nowNs);
        case GATHERING -> decideGathering(nowNs);
        case SETTLING -> decideSettling(nowNs);
      }
    }
    tellMembers(nowNs);
    return drain();
  }

  private List<SetEffect> drain() {
    List<SetEffect> result = List.copyOf(effects);
    effects.clear();
    return result;
  }

  /** P8: answers reports. One that leads to a change waits until that is logged. */
  private void decideReports(long nowNs) {
    while (proposal == null && !reports.isEmpty()) {
      FailureReport report = reports.peek();
      Member member = config.member(report.member());
      if (!config.open()
          || member == null
          || report.epoch() != config.epoch()
          || report.incarnation() != member.incarnation()
          || watch(member).isRestarted(member, nowNs)
          || member.mode() == MemberMode.ERR) {
        reports.remove();
        answer(report.ticket(), ErrorCode.OK, "");
      } else if (!isBlame(report.code())) {
        reports.remove();
        answer(report.ticket(), ErrorCode.INVALID_ARGUMENT, report.code() + " blames no member");
      } else {
        decideReport(report, member, nowNs);
      }
    }
  }

  private void decideReport(FailureReport report, Member member, long nowNs) {
    int left = config.readers().size() - (member.mode() == MemberMode.RW ? 1 : 0);
    boolean heard = watch(member).isHeardAs(member, nowNs);
    boolean slow = report.code() == ErrorCode.TIMED_OUT && isWorthWaitingFor(member, nowNs);
    // A new leader does not know yet who is silent: the daemons may still speak to the former one.
    boolean begins = nowNs - startNs <= times.heardNs();
    // If no other member in step is heard, as just after a start, the ones left may all be dead.
    boolean lonely = noOtherReaderIsHeard(member, nowNs);
    if (lonely && !begins && member.mode() == MemberMode.RW && left >= config.minReplicas()) {
      reports.remove();
      answer(
          report.ticket(),
          ErrorCode.NOT_ENOUGH_REPLICAS,
          "member " + member.id() + " stays, since all others in step are silent");
      return;
    }
    boolean condemned =
        member.mode() == MemberMode.WO
            || rules.mayCondemn(left, config.minReplicas(), heard || begins || lonely || slow);
    if (condemned) {
      propose(
          replace(member.with(MemberMode.ERR, member.incarnation())),
          config.open(),
          "member " + member.id() + " failed a client: " + report.code());
    } else {
      reports.remove();
      answer(
          report.ticket(),
          ErrorCode.NOT_ENOUGH_REPLICAS,
          left == 0
              ? "member " + member.id() + " is the last in step"
              : "member "
                  + member.id()
                  + why(heard, begins, lonely)
                  + ", and without it "
                  + left
                  + " are in step, "
                  + config.minReplicas()
                  + " are needed");
    }
  }

  /** Whether writes would fail without this member in step, and it may be only slow (P8). */
  private boolean isWorthWaitingFor(Member member, long nowNs) {
    return config.readers().size() == config.minReplicas()
        && rules.mayBeSlow(watch(member).silenceNs(startNs, nowNs), times);
  }

  private static String why(boolean heard, boolean begins, boolean lonely) {
    if (heard) {
      return " is heard";
    }
    if (begins) {
      return " may be alive, as this master has just begun";
    }
    return lonely ? " and all others in step are silent" : " may be only slow";
  }

  private boolean noOtherReaderIsHeard(Member member, long nowNs) {
    return config.readers().stream()
        .noneMatch(other -> other.id() != member.id() && watch(other).isHeardAs(other, nowNs));
  }

  private static boolean isBlame(ErrorCode code) {
    return switch (code) {
      case TIMED_OUT, DISCONNECTED, IO_ERROR, NO_SPACE, CORRUPT, NO_REPLICA, CLOSING -> true;
      default -> false;
    };
  }

  /** P3: makes restarted members and returning ERR members WO. */
  private void decideReturns(long nowNs) {
    boolean anyInStep =
        config.readers().stream().anyMatch(member -> watch(member).isHeardAs(member, nowNs));
    if (!anyInStep) {
      maybeClose(nowNs);
      return;
    }
    List<Member> next = new ArrayList<>();
    List<Integer> returned = new ArrayList<>();
    for (Member member : config.members()) {
      MemberWatch watch = watch(member);
      boolean returns =
          member.mode() == MemberMode.ERR
              ? watch.mayReturn(member, nowNs)
              : rules.isOutOfStep(watch.isRestarted(member, nowNs)) && isOutlived(watch, nowNs);
      next.add(returns ? member.with(MemberMode.WO, watch.incarnation()) : member);
      if (returns) {
        returned.add(member.id());
      }
    }
    if (!returned.isEmpty()) {
      propose(next, true, "members " + returned + " are back, to be healed");
    } else if (!config.open()) {
      RareBranch.REOPENING_NOT_NEEDED.reach();
      propose(next, true, "a member is in step after all");
    }
  }

  /**
   * Whether a member in step was heard after this restart. If all restart within seconds, the first
   * ones would else become WO for the sake of a dead one, and the set would open with too few for
   * writes.
   */
  private boolean isOutlived(MemberWatch restarted, long nowNs) {
    return config.readers().stream()
        .anyMatch(
            other -> watch(other).isHeardAs(other, nowNs) && watch(other).hasOutlived(restarted));
  }

  /** Closes the set if all RW members that are heard have restarted, once all could be heard. */
  private void maybeClose(long nowNs) {
    List<Member> readers = config.readers();
    long restarted = readers.stream().filter(m -> watch(m).isRestarted(m, nowNs)).count();
    boolean sure = restarted == readers.size() || nowNs - startNs >= times.heardNs();
    if (config.open() && restarted > 0 && sure) {
      propose(config.members(), false, "no member in step is left: all have restarted");
    }
  }

  /** P9: waits for the barrier, and then makes a healed WO member RW. */
  private void decideOpen(long nowNs) {
    if (config.members().stream().noneMatch(member -> member.mode() == MemberMode.WO)) {
      return;
    }
    if (promotion == null || !isBarrierUp()) {
      maybeDropSilent(nowNs);
    } else if (promotion.clean) {
      Member member = config.member(promotion.member.id());
      if (watch(member).isHeardAs(member, nowNs)) {
        propose(
            replace(member.with(MemberMode.RW, member.incarnation())),
            true,
            promotion.reopens ? config.epoch() + 1 : config.reopenedEpoch(),
            promotion.reopens ? config.epoch() + 1 : config.lossEpoch(),
            "member " + member.id() + " is healed");
      } else {
        endPromotion(ErrorCode.CONFLICT, "member " + member.id() + " is not heard");
      }
    }
  }

  private boolean isBarrierUp() {
    return rules.isBarrierUp(
        config.readers().stream().allMatch(member -> watch(member).hasAdopted(config.epoch())));
  }

  /**
   * Marks an RW member ERR that does not adopt the epoch, or is gone: a heal compares with every RW
   * member. Does nothing if no other one in step is heard.
   */
  private void maybeDropSilent(long nowNs) {
    List<Member> readers = config.readers();
    for (Member member : readers) {
      MemberWatch watch = watch(member);
      long othersHeard =
          readers.stream()
              .filter(other -> other.id() != member.id() && watch(other).isHeardAs(other, nowNs))
              .count();
      boolean gone = !watch.isHeard(nowNs) && nowNs - configNs >= times.heardNs();
      boolean adopted = watch.hasAdopted(config.epoch());
      boolean mute =
          !adopted
              && watch.adoptFailures() >= ADOPT_FAILURES_MAX
              && othersHeard >= config.minReplicas();
      if (othersHeard > 0 && (gone || mute) && !isWorthWaitingFor(member, nowNs)) {
        RareBranch.HEAL_DROPS_SILENT_SOURCE.reach();
        propose(
            replace(member.with(MemberMode.ERR, member.incarnation())),
            true,
            "member "
                + member.id()
                + (adopted
                    ? " is gone, and holds up a heal"
                    : " does not adopt epoch " + config.epoch()));
        return;
      }
    }
  }

  /** P3: settles when all RW members are back, or after a while when enough of them are. */
  private void decideGathering(long nowNs) {
    List<Member> readers = config.readers();
    List<Member> present = present(nowNs);
    long expected = readers.stream().filter(member -> !givenUp.contains(member.daemon())).count();
    long needed = Math.max(1, Math.min(config.minReplicas(), expected));
    boolean all = present.size() == readers.size();
    boolean enough = present.size() >= needed && nowNs - configNs >= times.gatherNs();
    boolean adopted = present.stream().allMatch(member -> watch(member).hasAdopted(config.epoch()));
    boolean ready = (all || enough) && adopted && !present.isEmpty();
    if (ready && settlePause.isOver(nowNs)) {
      become(State.SETTLING);

      settling = present;
      effects.add(new SetEffect.SettleAll(++round, config, present));
    }
  }

  private void decideSettling(long nowNs) {
    if (!present(nowNs).containsAll(settling)) {
      RareBranch.REOPENING_LOST_MEMBER.reach();
      become(State.GATHERING);
    }
  }

  /** The members that the log calls RW and that are alive, with their current incarnation. */
  private List<Member> present(long nowNs) {
    return config.readers().stream()
        .filter(member -> watch(member).isHeard(nowNs))
        .map(member -> member.with(MemberMode.RW, watch(member).incarnation()))
        .toList();
  }

  private void reopen(Predicate<Member> stoppedInOrder, long nowNs) {
    List<Member> next = new ArrayList<>();
    for (Member member : config.members()) {
      MemberWatch watch = watch(member);
      Member settled =
          settling.stream().filter(each -> each.id() == member.id()).findAny().orElse(null);
      if (settled != null) {
        next.add(settled);
      } else if (member.mode() == MemberMode.WO && watch.isHeard(nowNs)) {
        RareBranch.REOPENING_WITH_HEALING_MEMBER.reach();
        next.add(member.with(MemberMode.WO, watch.incarnation()));
      } else {
        next.add(member.with(MemberMode.ERR, member.incarnation()));
      }
    }
    // Any of these may be the source of settling. The runs that the log names took the writes.
    boolean kept = settling.stream().map(each -> config.member(each.id())).allMatch(stoppedInOrder);
    long epoch = config.epoch() + 1;
    propose(
        next,
        true,
        epoch,
        kept ? config.lossEpoch() : epoch,
        "enough members are back after " + (kept ? "an orderly" : "a") + " restart of all");
  }

  private void propose(List<Member> members, boolean open, String reason) {
    propose(members, open, config.reopenedEpoch(), config.lossEpoch(), reason);
  }

  private void propose(
      List<Member> members, boolean open, long reopenedEpoch, long lossEpoch, String reason) {
    Check.that(
        members.stream().anyMatch(member -> member.mode() == MemberMode.RW),
        "set %d would lose its last member in step: %s",
        config.set(),
        members);
    SetConfig next =
        new SetConfig(
            config.set(),
            config.epoch() + 1,
            config.minReplicas(),
            open,
            reopenedEpoch,
            lossEpoch,
            members);
    proposal = new SetEffect.Propose(config.epoch(), next, reason);
    effects.add(proposal);
  }

  private void tellMembers(long nowNs) {
    for (Member member : config.members()) {
      MemberWatch watch = watch(member);
      if (!watch.isHeard(nowNs)) {
        continue;
      }
      boolean adopted = watch.hasAdopted(config.epoch());
      boolean heal =
          state == State.OPEN
              && adopted
              && member.mode() == MemberMode.WO
              && watch.isHeardAs(member, nowNs)
              && isBarrierUp()
              && !watch.isHealConfirmed();
      if ((!adopted || heal) && watch.trySend(config.epoch(), heal, nowNs)) {
        effects.add(new SetEffect.Adopt(member, config, heal));
      }
    }
  }

  private List<Member> replace(Member changed) {
    return config.members().stream().map(m -> m.id() == changed.id() ? changed : m).toList();
  }

  private void endPromotion(ErrorCode code, String message) {
    answer(promotion.ticket, code, message);
    promotion = null;
  }

  private void answer(long ticket, ErrorCode code, String message) {
    effects.add(new SetEffect.Answer(ticket, code, config, message));
  }

  private MemberWatch watch(Member member) {
    return watches.computeIfAbsent(member.id(), _ -> new MemberWatch(times));
  }

  private void become(State next) {
    Check.that(state.mayBecome(next), "set %d: %s -> %s", config.set(), state, next);
    state = next;
  }
}
