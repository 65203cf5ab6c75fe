package io.lockstep.tools.events;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterLink;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.ListEventsReply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.util.function.Consumer;

/** Gives pages of the history. */
public interface EventSource {
  /**
   * @throws Outcome NOT_SUPPORTED if the cluster keeps no history yet
   */
  ListEventsReply page(ListEvents wanted) throws Outcome;

  /** Passes on the events of all pages, and returns the newest id of the history. */
  default long read(ListEvents wanted, Consumer<EventRow> to) throws Outcome {
    ListEvents.Builder next = wanted.toBuilder();
    ListEventsReply page;
    do {
      page = page(next.build());
      page.getEventsList().forEach(to);
      next.setAfter(page.getCursor());
    } while (page.getMore());
    return page.getCursor();
  }

  static EventSource of(AdminConnection connection) {
    return wanted ->
        connection
            .ask(Request.newBuilder().setListEvents(wanted).build(), ClusterOptions.ASK_NS)
            .getListEvents();
  }

  /** Connects anew after each failure. */
  static EventSource of(ClusterLink link) {
    return wanted -> {
      try {
        return of(link.connection()).page(wanted);
      } catch (Outcome e) {
        link.onFailure();
        throw e;
      } catch (UserError | IOException e) {
        throw new Outcome(ErrorCode.DISCONNECTED, String.valueOf(e.getMessage()));
      }
    };
  }
}
