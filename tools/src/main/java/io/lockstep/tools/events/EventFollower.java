package io.lockstep.tools.events;

import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.catalogue.EventTable;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.ListEventsReply;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;

/**
 * Passes on each event of the history in order, whichever master leads. It adds warnings that the
 * history cannot hold: that no leader answers, and that events were missed. Confined to its caller.
 */
public final class EventFollower {
  /** Longer than an election or a restart. */
  private static final long SILENCE_NS = TimeUnit.SECONDS.toNanos(30);

  private static final long REPLAY_MS = TimeUnit.DAYS.toMillis(1);

  /** Receives the events. */
  public interface Sink {
    /** Returns only when the event is dealt with. */
    void onEvent(EventRow event) throws InterruptedException;

    /** A later follower should begin after this id. */
    default void onPosition(long id) {}
  }

  private final EventSource source;
  private final Sink sink;
  private final Clock clock;
  private OptionalLong position;
  private long sinceNs;
  private OptionalLong failingSinceNs = OptionalLong.empty();
  private boolean warnedOfSilence;
  private long droppedWarning;

  /**
   * @param position where the former follower ended
   * @param ageMs how far to look back if there was none
   */
  public EventFollower(
      EventSource source, Sink sink, Clock clock, OptionalLong position, long ageMs) {
    this.source = source;
    this.sink = sink;
    this.clock = clock;
    this.position = position;
    this.sinceNs = clock.nowNs() - TimeUnit.MILLISECONDS.toNanos(ageMs);
  }

  /**
   * Passes on one page. Returns whether another one is ready.
   *
   * @throws Outcome if the cluster keeps no history, this user may not read it, or this version is
   *     too old
   */
  public boolean poll() throws Outcome, InterruptedException {
    long askedNs = clock.nowNs();
    ListEvents.Builder wanted = ListEvents.newBuilder().setAfter(position.orElse(0));
    if (position.isEmpty()) {
      wanted.setAgeMsMax(TimeUnit.NANOSECONDS.toMillis(askedNs - sinceNs));
    }
    ListEventsReply page;
    try {
      page = source.page(wanted.build());
    } catch (Outcome e) {
      onFailure(e, askedNs);
      return false;
    }
    failingSinceNs = OptionalLong.empty();
    if (warnedOfSilence) {
      warnedOfSilence = false;
      passOwn(EventTable.notice("cluster-back", "", "a leading master answers again"));
    }
    if (page.getCursor() < wanted.getAfter()) {
      passOwn(
          EventTable.warning(
              "events-missed",
              "",
              "the history was replaced by an older one; its last day follows"));
      position = OptionalLong.empty();
      sinceNs = askedNs - TimeUnit.MILLISECONDS.toNanos(REPLAY_MS);
      return true;
    }
    if (position.isPresent()
        && page.getDroppedWarning() > Math.max(wanted.getAfter(), droppedWarning)) {
      passOwn(
          EventTable.warning(
              "events-missed", "", "the history has dropped old warnings before they were read"));
    }
    droppedWarning = page.getDroppedWarning();
    if (position.isEmpty() && page.getEventsCount() > 0) {
      advance(page.getEvents(0).getId() - 1);
    }
    for (EventRow event : page.getEventsList()) {
      sink.onEvent(event);
      if (event.getWarning()) {
        advance(event.getId());
      }
    }
    advance(page.getCursor());
    return page.getMore();
  }

  private void onFailure(Outcome failure, long askedNs) throws Outcome, InterruptedException {
    if (failure.code() == ErrorCode.NOT_PERMITTED) {
      throw failure;
    }
    failingSinceNs = OptionalLong.of(failingSinceNs.orElse(askedNs));
    if (!warnedOfSilence && clock.nowNs() - failingSinceNs.getAsLong() >= SILENCE_NS) {
      warnedOfSilence = true;
      passOwn(
          EventTable.warning(
              "cluster-silent", "", "the cluster does not answer: " + failure.getMessage()));
    }
    if (warnedOfSilence && failure.code() == ErrorCode.WRONG_VERSION) {
      // This process will never be answered again. Its supervisor starts the installed version.
      throw failure;
    }
  }

  private void passOwn(EventRow event) throws InterruptedException {
    sink.onEvent(
        event.toBuilder().setTimeMs(TimeUnit.NANOSECONDS.toMillis(clock.wallTimeNs())).build());
  }

  private void advance(long id) {
    if (!position.equals(OptionalLong.of(id))) {
      position = OptionalLong.of(id);
      sink.onPosition(id);
    }
  }
}
