package io.lockstep.metadata.catalogue;

import com.google.protobuf.ByteString;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Phrases;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.EndSession;
import io.lockstep.wire.message.EventNote;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.RecordEvents;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionRecord;
import io.lockstep.wire.message.TopicRecord;
import io.lockstep.wire.message.VolumeRecord;

/** Executes what the log adds to the {@link EventTable}. Immutable. */
public final class EventOperations {
  /** The reason for the orderly end of a session, which is no event. */
  public static final String CLOSED_BY_CLIENT = "closed by its client";

  private static final long MILLISECOND_NS = 1_000_000;
  private static final int BUDGET_EVENTS = 5;
  private static final long BUDGET_MS = 3_600_000;

  private EventOperations() {}

  /**
   * The operation for an event that leaves no state for the leader to see. Events of its kind share
   * a budget. From feature level 3 on.
   *
   * @param id a second event of this kind and id is dropped for an hour
   */
  public static LogOperation.Builder once(EventRow event, long id, long nowNs) {
    LogOperation.Builder operation = LogOperation.newBuilder();
    operation
        .getRecordEventsBuilder()
        .addNotesBuilder()
        .setEvent(event)
        .setBudget(event.getKind())
        .getTopicBuilder()
        .setKey(event.getKind() + "/" + id)
        .setState("done")
        .setDueMs(nowNs / MILLISECOND_NS + BUDGET_MS);
    return operation;
  }

  static Reply record(KvTransaction state, RecordEvents events, long nowNs) {
    long nowMs = nowNs / MILLISECOND_NS;
    for (String key : events.getDueList()) {
      maybeEnd(state, key, nowMs);
    }
    for (EventNote note : events.getNotesList()) {
      String stored = EventTable.topic(state, note.getTopic().getKey()).getState();
      if (stored.equals(note.getTopic().getState())
          || (note.hasExpected() && !stored.equals(note.getExpected()))) {
        continue;
      }
      EventTable.put(state, note.getTopic());
      if (note.hasEvent()) {
        add(state, note.getEvent(), note.getBudget(), nowMs);
      }
    }
    return Replies.OK;
  }

  /**
   * Whether the time of a topic has come, or lies so far ahead that the clock must have been set
   * back.
   */
  public static boolean isDue(TopicRecord topic, long nowMs) {
    long leftMs = topic.getDueMs() - nowMs;
    return topic.getDueMs() != 0 && (leftMs <= 0 || leftMs > 2 * BUDGET_MS);
  }

  private static void maybeEnd(KvTransaction state, String key, long nowMs) {
    TopicRecord topic = EventTable.topic(state, key);
    if (isDue(topic, nowMs)) {
      EventTable.put(state, topic.toBuilder().clearState().build());
      if (topic.hasLastWord()) {
        EventTable.add(state, topic.getLastWord(), nowMs);
      }
    }
  }

  /** Events beyond the budget are counted, and become one line at the end of the hour. */
  private static void add(KvTransaction state, EventRow event, String budget, long nowMs) {
    if (budget.isEmpty()) {
      EventTable.add(state, event, nowMs);
      return;
    }
    String key = "budget/" + budget;
    maybeEnd(state, key, nowMs);
    TopicRecord.Builder spent = EventTable.topic(state, key).toBuilder();
    if (spent.getCount() == 0) {
      spent.setState("open").setDueMs(nowMs + BUDGET_MS);
    }
    long excess = spent.setCount(spent.getCount() + 1).getCount() - BUDGET_EVENTS;
    if (excess > 0) {
      spent.setLastWord(
          event.toBuilder()
              .setText(excess + " more in the past hour, the last: " + event.getText()));
    } else {
      String hint = excess == 0 ? " (more of these are summed up within an hour)" : "";
      EventTable.add(state, event.toBuilder().setText(event.getText() + hint).build(), nowMs);
    }
    EventTable.put(state, spent.build());
  }

  /** Called before the record of the session is deleted. */
  static void onSessionEnd(KvTransaction state, EndSession end, long nowNs) {
    Catalogue catalogue = new Catalogue(state);
    SessionRecord session = catalogue.session(end.getSession());
    if (session == null
        || end.getReason().equals(CLOSED_BY_CLIENT)
        || catalogue.level() < FeatureLevel.THIRD) {
      return;
    }
    String text =
        "the session of %s:%s has ended: %s"
            .formatted(session.getHost(), session.getMountPoint(), end.getReason());
    add(
        state,
        EventTable.warning("session-ended", volumeName(catalogue, session), text),
        "sessions",
        nowNs / MILLISECOND_NS);
  }

  /** A mount has linked a file into {@code lost+found} (P58). */
  static void onRescued(KvTransaction state, Namespace namespace, LogOperation link) {
    Catalogue catalogue = new Catalogue(state);
    SessionRecord session = catalogue.session(link.getSession());
    Request.Builder find = Request.newBuilder();
    find.getFindPathsBuilder().addInodes(link.getMutation().getLinkInode().getInode());
    ByteString path = namespace.query(state, find.build()).getFindPaths().getRows(0).getPath();
    String text =
        "%s:%s could not store a closed file under its name, and has saved it as %s"
            .formatted(session.getHost(), session.getMountPoint(), path.toStringUtf8());
    add(
        state,
        EventTable.warning("file-rescued", volumeName(catalogue, session), text),
        "rescues",
        link.getWallTimeNs() / MILLISECOND_NS);
  }

  private static String volumeName(Catalogue catalogue, SessionRecord session) {
    VolumeRecord volume = catalogue.volume(session.getVolume());
    return volume == null ? "" : volume.getName();
  }

  /**
   * @param clocksNs by how much the clock of the last leader may have been ahead
   */
  static void onRestore(KvTransaction state, long takenNs, long nowNs, long clocksNs) {
    EventTable.nextId(state, (nowNs + clocksNs) / MILLISECOND_NS);
    String text =
        "the metadata was restored from a backup: the changes and events of the last %s are lost"
            .formatted(Phrases.duration((nowNs - takenNs) / MILLISECOND_NS));
    EventTable.add(
        state, EventTable.warning("metadata-restored", "", text), nowNs / MILLISECOND_NS);
  }
}
