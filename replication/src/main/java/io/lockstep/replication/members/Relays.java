package io.lockstep.replication.members;

import io.lockstep.core.Agent;
import io.lockstep.core.Member;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.replication.members.Staging.State;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Payload;
import io.lockstep.wire.StagedWrite;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StageBytes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the bytes of streams once, to a chain of members that pass them along (P44). If a chain
 * fails or crawls, the waiting transactions carry their payloads themselves, and so do all of that
 * set for a minute. No member is reported from here: only a direct write shows which one is at
 * fault (P8).
 *
 * <p>Confined to the replication agent, but for {@link #onHungUp}.
 */
final class Relays {
  private static final Logger LOG = LoggerFactory.getLogger(Relays.class);

  private static final long PAUSE_NS = TimeUnit.MINUTES.toNanos(1);

  /** Until the members have said how many places they have. These bytes may be sent in vain. */
  private static final int FIRST_PLACES = 2;

  private static final long PLACES_LIFE_NS = TimeUnit.SECONDS.toNanos(10);

  /** The relay of one set, at its present epoch. */
  private static final class Relay {
    final RelayCredit credit = new RelayCredit();
    Agent.Timer timer = () -> {};

    /** What the chain has said last, and when. */
    int places = FIRST_PLACES;

    long answeredNs;
  }

  private final MountSession session;
  private final Members members;

  /** By number, from its start until its transaction is done or no longer needs it. */
  private final TreeMap<Long, Staging> stagings = new TreeMap<>();

  private final Map<Long, Relay> relays = new HashMap<>();
  private final Map<Long, Long> pausedUntilNs = new HashMap<>();

  /** Written on the agent, read by any thread. */
  private volatile long lastNumber;

  /** The stagings up to this number were begun before a member hung up, and are not used. */
  private volatile long doubtedNumber;

  Relays(MountSession session, Members members) {
    this.session = session;
    this.members = members;
  }

  /**
   * Begins to stage a payload. Returns null if it is better sent directly. Otherwise {@link
   * #onDone} must follow.
   *
   * @param payload the caller keeps it until then
   * @param onSettled runs when the staging is no longer under way, but not before this returns
   */
  @Nullable Staging maybeStage(long set, Payload payload, Runnable onSettled) {
    if (isPaused(set)) {
      return null;
    }
    List<Member> chain = chain(members.configs().view(set));
    if (chain.size() < 2) {
      return null;
    }
    Staging staging = new Staging(set, lastNumber + 1, chain, payload, onSettled);
    lastNumber = staging.number;
    stagings.put(staging.number, staging);
    watch(set);
    sendQueued();
    return staging;
  }

  private boolean isPaused(long set) {
    return pausedUntilNs.computeIfPresent(
            set, (_, endNs) -> endNs - session.nowNs() > 0 ? endNs : null)
        != null;
  }

  /**
   * The members in step on other machines. They follow each other in a ring that begins behind this
   * machine, so that each server passes on an equal share when all of them write.
   */
  private List<Member> chain(SetView view) {
    List<Member> chain = new ArrayList<>();
    int first = 0;
    for (Member member : view.config().readers()) {
      if (members.isFar(view, member.id())) {
        chain.add(member);
      } else {
        first = chain.size();
      }
    }
    Collections.rotate(chain, -first);
    return chain;
  }

  /** Several sets may share a daemon, so this counts the places that are taken on each. */
  private void sendQueued() {
    Map<UUID, Integer> taken = new HashMap<>();
    List<Staging> queued = new ArrayList<>();
    for (Staging staging : stagings.values()) {
      if (staging.state() == State.QUEUED) {
        queued.add(staging);
      } else {
        take(staging, taken);
      }
    }
    for (Staging staging : queued) {
      int places = places(staging.set);
      if (staging.holders().allMatch(id -> taken.getOrDefault(id, 0) < places)) {
        send(staging);
      }
      // Also if it must wait, so that later ones do not take its places for ever.
      take(staging, taken);
    }
  }

  private int places(long set) {
    Relay relay = relay(set);
    return session.nowNs() - relay.answeredNs < PLACES_LIFE_NS
        ? relay.places
        : Math.min(relay.places, FIRST_PLACES);
  }

  private static void take(Staging staging, Map<UUID, Integer> taken) {
    staging.holders().forEach(daemon -> taken.merge(daemon, 1, Integer::sum));
  }

  private void send(Staging staging) {
    staging.become(State.SENT);
    StageBytes.Builder body =
        StageBytes.newBuilder()
            .setSet(staging.set)
            .setNumber(staging.number)
            .setLowWater(stagings.firstKey());
    staging.chain.stream().skip(1).forEach(member -> body.addOnward(member.id()));
    long sentNs = session.nowNs();
    members.stage(
        members.configs().view(staging.set),
        staging.chain.getFirst().id(),
        Request.newBuilder().setStageBytes(body).build(),
        staging.payload,
        reply -> session.run(() -> onReply(staging, sentNs, reply)));
  }

  private void onReply(Staging staging, long sentNs, Reply reply) {
    if (staging.state() != State.SENT) {
      return;
    }
    String obstacle = StagedWrite.obstacle(staging.chain.getFirst().id(), reply);
    if (!obstacle.isEmpty()) {
      onFailed(staging, obstacle);
      return;
    }
    long copyNs = session.nowNs() - sentNs - reply.getStageBytes().getOnwardNs();
    Relay relay = relay(staging.set);
    relay.credit.onArrived(staging.chain.size(), copyNs, session.nowNs());
    relay.places = StagedWrite.places(reply);
    relay.answeredNs = session.nowNs();
    session.counters().add(Counters.Phase.RELAYED_WRITES);
    staging.become(State.STAGED);
    watch(staging.set);
    sendQueued();
    staging.announce();
  }

  private Relay relay(long set) {
    return relays.computeIfAbsent(set, _ -> new Relay());
  }

  private List<Staging> underWay(long set) {
    return stagings.values().stream().filter(each -> each.set == set && each.isUnderWay()).toList();
  }

  /** While any bytes of the set wait for its relay, a timer is armed for the end of the credit. */
  private void watch(long set) {
    Relay relay = relay(set);
    boolean awaited = !underWay(set).isEmpty();
    relay.credit.onAwaited(awaited, session.nowNs());
    relay.timer.cancel();
    if (awaited) {
      long leftNs = Math.max(0, relay.credit.leftNs(session.nowNs()));
      relay.timer = session.schedule(leftNs, () -> onTimer(set));
    }
  }

  private void onTimer(long set) {
    if (underWay(set).isEmpty() || relay(set).credit.leftNs(session.nowNs()) > 0) {
      watch(set);
    } else if (waitsForOthers(set)) {
      relay(set).credit.refill(session.nowNs());
      watch(set);
    } else {
      RareBranch.RELAY_CRAWLS.reach();
      onFailed(underWay(set).getFirst(), "it stands still, or is slower than direct copies");
    }
  }

  /**
   * P46: direct copies would wait for the same members. Bytes that are queued for a place wait for
   * transactions, which report a member that hangs.
   */
  private boolean waitsForOthers(long set) {
    SetView view = members.configs().view(set);
    List<Staging> waiting = underWay(set);
    return waiting.getFirst().chain.stream().anyMatch(member -> members.isBusy(view, member.id()))
        || (relay(set).places < StagedWrite.OF_MOUNT_MAX
            && waiting.stream().allMatch(each -> each.state() == State.QUEUED));
  }

  /** Whether a request to this member can do without the payload. True only once for each. */
  boolean tryUse(Staging staging, int member) {
    return staging.number > doubtedNumber && staging.tryUseAt(member);
  }

  /** Other sets need not wait until a late member has answered, too. */
  void onUsed(Staging staging, int member) {
    staging.onAnswered(member);
    sendQueued();
  }

  /**
   * By any thread, before the calls of that connection are repeated. They have no further try, so
   * the member must get no reason to hang up again.
   */
  void onHungUp(Staging staging, int member) {
    doubtedNumber = lastNumber;
    session.run(() -> onFailed(staging, "member " + member + " has hung up"));
  }

  private void onFailed(Staging staging, String why) {
    long set = staging.set;
    if (!isPaused(set)) {
      pausedUntilNs.put(set, session.nowNs() + PAUSE_NS);
      session.counters().add(Counters.Phase.RELAY_FAILURES);
      SetView view = members.configs().view(set);
      LOG.info(
          "set {}: this mount sends each copy itself for a minute, because the relay through {}"
              + " has failed: {}",
          Long.toHexString(set),
          staging.chain.stream()
              .map(member -> "member " + member.id() + " at " + view.address(member.id()))
              .collect(Collectors.joining(", ")),
          why);
    }
    giveUp(set);
  }

  /** The chain may have lost the member for which its bytes wait, or for which it is paused. */
  void onConfigChanged(long set) {
    if (!underWay(set).isEmpty()) {
      RareBranch.RELAY_ENDS_AT_NEW_EPOCH.reach();
    }
    pausedUntilNs.remove(set);
    giveUp(set);
  }

  private void giveUp(long set) {
    Relay ended = relays.remove(set);
    if (ended != null) {
      ended.timer.cancel();
    }
    List<Staging> waiting = underWay(set);
    waiting.forEach(this::forget);
    sendQueued();
    waiting.forEach(Staging::announce);
  }

  /** The transaction is done. Bytes that it has not used are dropped by their members. */
  void onDone(Staging staging) {
    forget(staging);
    sendQueued();
  }

  private void forget(Staging staging) {
    staging.become(State.DIRECT);
    stagings.remove(staging.number);
  }
}
