package io.lockstep.metadata.catalogue;

import com.google.protobuf.ByteString;
import io.lockstep.core.Shell;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.ListEventsReply;
import io.lockstep.wire.message.TopicRecord;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Stores the history of the cluster. Warnings, changes by operators and other events each have a
 * ring of {@link #KEPT} slots, so routine events never push out a warning.
 *
 * <p>Ids rise, and are at least the time in milliseconds. So they also rise across a restore, and a
 * listing by age can skip all older events. Immutable.
 */
public final class EventTable {
  static final int KEPT = 5000;
  private static final int PAGE_EVENTS = 250;
  private static final int TEXT_LENGTH_MAX = 600;
  private static final int NAME_LENGTH_MAX = 150;
  private static final byte[] NEWEST = Keys.of(Tables.EVENT_IDS, 0);
  private static final byte[] DROPPED_WARNING = Keys.of(Tables.EVENT_IDS, 1);

  private EventTable() {}

  public static EventRow notice(String kind, String about, String text) {
    return printable(EventRow.newBuilder().setKind(kind).setAbout(about).setText(text));
  }

  public static EventRow warning(String kind, String about, String text) {
    return notice(kind, about, text).toBuilder().setWarning(true).build();
  }

  /** The event with texts of bounded length, and without control characters. */
  public static EventRow printable(EventRow.Builder event) {
    return event
        .setKind(printable(event.getKind(), NAME_LENGTH_MAX))
        .setAbout(printable(event.getAbout(), NAME_LENGTH_MAX))
        .setText(printable(event.getText(), TEXT_LENGTH_MAX))
        .setBy(printable(event.getBy(), NAME_LENGTH_MAX))
        .build();
  }

  private static String printable(String text, int lengthMax) {
    String line = Shell.oneLine(text);
    return line.codePointCount(0, line.length()) <= lengthMax
        ? line
        : line.substring(0, line.offsetByCodePoints(0, lengthMax - 3)) + "...";
  }

  public static ListEventsReply list(KvReader state, ListEvents wanted, long nowMs) {
    long sinceMs = wanted.hasAgeMsMax() ? nowMs - wanted.getAgeMsMax() : 0;
    byte[] from = Keys.of(Tables.EVENT, Math.max(wanted.getAfter() + 1, sinceMs));
    List<EventRow> page =
        Catalogue.some(state, EventRow.parser(), from, Keys.endOf(Tables.EVENT), PAGE_EVENTS);
    boolean more = page.size() == PAGE_EVENTS;
    return ListEventsReply.newBuilder()
        .addAllEvents(page.stream().filter(event -> event.getTimeMs() >= sinceMs).toList())
        .setMore(more)
        .setCursor(more ? page.get(PAGE_EVENTS - 1).getId() : Keys.numberOr0(state.get(NEWEST)))
        .setDroppedWarning(Keys.numberOr0(state.get(DROPPED_WARNING)))
        .build();
  }

  /** By key, in that order. */
  public static Map<String, TopicRecord> topics(KvReader state) {
    Map<String, TopicRecord> topics = new LinkedHashMap<>();
    Catalogue.some(
            state,
            TopicRecord.parser(),
            Keys.of(Tables.TOPIC),
            Keys.endOf(Tables.TOPIC),
            Integer.MAX_VALUE)
        .forEach(topic -> topics.put(topic.getKey(), topic));
    return topics;
  }

  /** If there is no such topic, one with an empty state. */
  static TopicRecord topic(KvReader state, String key) {
    TopicRecord topic = Catalogue.read(TopicRecord.parser(), state.get(topicKey(key)));
    return topic == null ? TopicRecord.newBuilder().setKey(key).build() : topic;
  }

  /** Deletes a topic whose state is empty. */
  static void put(KvTransaction state, TopicRecord topic) {
    if (topic.getState().isEmpty()) {
      state.delete(topicKey(topic.getKey()));
    } else {
      state.put(topicKey(topic.getKey()), topic.toByteArray());
    }
  }

  private static byte[] topicKey(String key) {
    return Keys.of(Tables.TOPIC, ByteString.copyFromUtf8(key));
  }

  static long nextId(KvTransaction state, long atLeast) {
    long id = Math.max(Keys.numberOr0(state.get(NEWEST)) + 1, atLeast);
    state.put(NEWEST, Keys.numbers(id));
    return id;
  }

  static void add(KvTransaction state, EventRow event, long nowMs) {
    long id = nextId(state, nowMs);
    state.put(
        Keys.of(Tables.EVENT, id),
        printable(event.toBuilder().setId(id).setTimeMs(nowMs)).toByteArray());

    int ring = event.getWarning() ? 0 : event.getBy().isEmpty() ? 1 : 2;
    long count = Keys.numberOr0(state.get(Keys.of(Tables.EVENT_RING, ring)));
    byte[] slot = Keys.of(Tables.EVENT_RING, ring, count % KEPT);
    long oldest = Keys.numberOr0(state.get(slot));
    if (oldest != 0) {
      state.delete(Keys.of(Tables.EVENT, oldest));
      if (event.getWarning()) {
        state.put(DROPPED_WARNING, Keys.numbers(oldest));
      }
    }
    state.put(slot, Keys.numbers(id));
    state.put(Keys.of(Tables.EVENT_RING, ring), Keys.numbers(count + 1));
  }
}
