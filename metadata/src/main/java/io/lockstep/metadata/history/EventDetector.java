package io.lockstep.metadata.history;

import io.lockstep.core.Phrases;
import io.lockstep.metadata.catalogue.EventOperations;
import io.lockstep.wire.message.EventNote;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.RecordEvents;
import io.lockstep.wire.message.TopicRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Turns what the leader sees into notes for the log, without a flood.
 *
 * <p>A condition that gets worse is recorded when three rounds in a row have seen it. If it keeps
 * coming back, its end has to last ever longer before it is recorded. So the last word on a
 * flapping disk is a warning. Many events of one kind in one round become one.
 *
 * <p>Confined to the master agent.
 */
public final class EventDetector {
  private static final int ROUNDS = 3;
  private static final int FLAPS = 3;

  /** How long an improvement has to last after the third relapse, the fourth, and so on. */
  private static final long[] CALM_MINUTES = {2, 15, 60, 240};

  /** After so long without a change, earlier relapses are forgotten. */
  private static final long FORGET_MS = 6 * 3_600_000;

  private static final int SAME_KIND_MAX = 2;

  /** The rest follows in later rounds. */
  private static final int NOTES_MAX = 100;

  private static final int DUE_MAX = 2000;

  /** Why a condition has got worse. */
  private enum Origin {
    /** Nobody has asked for it. Only then does a warning say that it keeps happening. */
    FAULT,
    /** A process was stopped on request, as for a reboot. */
    OPERATOR,
    /** Any disk is away. Machines that reboot in turn cause it once each. */
    LOST_DISK
  }

  /** A difference from the history that is not recorded yet. */
  private record Trend(boolean worse, int rounds, long sinceNs) {}

  private Map<String, Trend> trends = Map.of();

  /** Begins to compare a {@link Survey} with the stored topics. */
  public Round begin(Map<String, TopicRecord> stored, long nowNs, long wallMs) {
    return new Round(stored, nowNs, wallMs);
  }

  /** One comparison. Topics that it does not mention end with it. */
  public final class Round {
    private final Map<String, TopicRecord> stored;
    private final long nowNs;
    private final long wallMs;
    private final Set<String> mentioned = new HashSet<>();
    private final Map<String, Trend> nextTrends = new HashMap<>();
    private final List<EventNote.Builder> notes = new ArrayList<>();

    private Round(Map<String, TopicRecord> stored, long nowNs, long wallMs) {
      this.stored = stored;
      this.nowNs = nowNs;
      this.wallMs = wallMs;
    }

    long wallMs() {
      return wallMs;
    }

    /** Keeps a topic from ending. Returns its state; empty if there is none. */
    String keep(String key) {
      mentioned.add(key);
      return topic(key).getState();
    }

    /** The recorded severity of a condition. */
    int severity(String key) {
      String state = topic(key).getState();
      return state.isEmpty() ? 0 : Integer.parseInt(state);
    }

    private TopicRecord topic(String key) {
      return stored.getOrDefault(key, TopicRecord.getDefaultInstance());
    }

    /**
     * Records a state at once. The caller may add to the note, which is dropped unless the state is
     * new.
     */
    EventNote.Builder fact(String key, String state) {
      EventNote.Builder note =
          EventNote.newBuilder()
              .setExpected(keep(key))
              .setTopic(TopicRecord.newBuilder().setKey(key).setState(state));
      if (!note.getExpected().equals(state) && notes.size() < NOTES_MAX) {
        notes.add(note);
      }
      return note;
    }

    /** Something that exists: one event when it is first seen, and one when it is gone. */
    void presence(String key, EventRow added, EventRow removed) {
      fact(key, "present").setEvent(added).getTopicBuilder().setLastWord(removed);
    }

    /**
     * Something that can go wrong.
     *
     * @param severity 0 = all is well
     * @param worse the event if the severity has risen
     * @param over the event if it is 0 again; null = none
     */
    void condition(String key, int severity, EventRow worse, @Nullable EventRow over) {
      track(key, severity, worse, over, Origin.FAULT);
    }

    /** The same for a process that was stopped on request, which is no relapse. */
    void stop(String key, int severity, EventRow worse, @Nullable EventRow over) {
      track(key, severity, worse, over, Origin.OPERATOR);
    }

    /**
     * The same for what a lost disk causes. It is recorded later, so that the cause comes first.
     */
    void consequence(String key, int severity, EventRow worse, @Nullable EventRow over) {
      track(key, severity, worse, over, Origin.LOST_DISK);
    }

    private void track(
        String key, int severity, EventRow worse, @Nullable EventRow over, Origin origin) {
      keep(key);
      if (severity == severity(key)) {
        return;
      }
      boolean worsens = severity > severity(key);
      int rounds = worsens && origin == Origin.LOST_DISK ? 2 * ROUNDS : ROUNDS;
      Trend former = trends.get(key);
      Trend trend =
          former != null && former.worse() == worsens
              ? new Trend(worsens, former.rounds() + 1, former.sinceNs())
              : new Trend(worsens, 1, nowNs);
      TopicRecord topic = topic(key);
      long calmMs = worsens ? 0 : calmMs(topic.getCount());
      if (trend.rounds() < rounds
          || (nowNs - trend.sinceNs()) / 1_000_000 < calmMs
          || notes.size() == NOTES_MAX) {
        nextTrends.put(key, trend);
        return;
      }
      long relapses = topic.getCount();
      if (worsens && !topic.getWorsened()) {
        long lately = wallMs - topic.getChangedMs() > FORGET_MS ? 0 : relapses;
        relapses = origin == Origin.OPERATOR ? lately : lately + 1;
      }
      EventNote.Builder note = fact(key, Integer.toString(severity));
      note.getTopicBuilder().setCount(relapses).setChangedMs(wallMs).setWorsened(worsens);
      if (worsens) {
        boolean flaps = origin == Origin.FAULT && relapses >= FLAPS;
        note.setEvent(flaps ? remark(worse, "this keeps happening") : worse);
      } else if (severity == 0 && over != null) {
        note.setEvent(
            calmMs == 0 ? over : remark(over, "for " + Phrases.duration(calmMs) + " now"));
      }
    }

    /**
     * What to log; the default instance if there is nothing. If it gets lost, later rounds repeat
     * it.
     */
    RecordEvents end() {
      trends = nextTrends;
      RecordEvents.Builder events = RecordEvents.newBuilder();
      for (TopicRecord topic : stored.values()) {
        if (topic.getDueMs() == 0 && !mentioned.contains(topic.getKey())) {
          EventNote.Builder gone = fact(topic.getKey(), "");
          if (topic.hasLastWord()) {
            gone.setEvent(topic.getLastWord());
          }
        } else if (EventOperations.isDue(topic, wallMs)) {
          events.addDue(topic.getKey());
        }
        if (events.getDueCount() == DUE_MAX) {
          break;
        }
      }
      notes.stream()
          .filter(EventNote.Builder::hasEvent)
          .collect(Collectors.groupingBy(note -> note.getEvent().getKind()))
          .values()
          .forEach(EventDetector::maybeMerge);
      notes.forEach(events::addNotes);
      return events.build();
    }
  }

  private static long calmMs(long relapses) {
    return relapses < FLAPS
        ? 0
        : CALM_MINUTES[(int) Math.min(relapses - FLAPS, CALM_MINUTES.length - 1)] * 60_000;
  }

  private static void maybeMerge(List<EventNote.Builder> sameKind) {
    if (sameKind.size() > SAME_KIND_MAX) {
      EventNote.Builder first = sameKind.getFirst();
      List<EventNote.Builder> others = sameKind.subList(1, sameKind.size());
      List<String> names = others.stream().map(note -> note.getEvent().getAbout()).toList();
      first.setEvent(remark(first.getEvent(), "likewise " + Phrases.some(names, ", ")));
      others.forEach(EventNote.Builder::clearEvent);
    }
  }

  private static EventRow remark(EventRow event, String remark) {
    return event.toBuilder().setText(event.getText() + " (" + remark + ")").build();
  }
}
