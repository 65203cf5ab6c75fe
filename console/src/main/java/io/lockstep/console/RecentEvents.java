package io.lockstep.console;

import io.lockstep.core.Outcome;
import io.lockstep.tools.events.EventSource;
import io.lockstep.tools.events.EventView;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.ListEvents;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/**
 * The newest events. Each reading asks only for those since the last one. Confined to the watcher's
 * thread, but for {@link #page}.
 */
final class RecentEvents {
  private static final int SHOWN_MAX = 500;

  /**
   * @param events newest first
   * @param cut whether there are older ones
   * @param problem why the last reading has failed; or empty
   */
  record EventsPage(List<EventView> events, boolean cut, String problem) {}

  private final Deque<EventView> newest = new ArrayDeque<>();
  private boolean cut;
  private volatile EventsPage page = new EventsPage(List.of(), false, "");

  EventsPage page() {
    return page;
  }

  void read(EventSource source) {
    long after = newest.isEmpty() ? 0 : newest.getFirst().id();
    String problem = "";
    try {
      if (source.read(ListEvents.newBuilder().setAfter(after).build(), this::add) < after) {
        // An older history was restored.
        newest.clear();
        cut = false;
      }
    } catch (Outcome e) {
      problem = e.getMessage();
    }
    page = new EventsPage(List.copyOf(newest), cut, problem);
  }

  private void add(EventRow event) {
    newest.addFirst(EventView.of(event));
    if (newest.size() > SHOWN_MAX) {
      newest.removeLast();
      cut = true;
    }
  }
}
