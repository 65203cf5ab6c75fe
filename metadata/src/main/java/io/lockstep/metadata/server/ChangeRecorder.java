package io.lockstep.metadata.server;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.BackupOperations;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.EventTable;
import io.lockstep.metadata.history.ChangeText;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestFilter;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Permissions;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.EventNote;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.RecordEvents;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.TopicRecord;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Records each change by an operator in the history. A change is any request that only operators
 * may send, unless it is known to read.
 *
 * <p>The request is noted in the log before it is served, and its outcome before it is answered. If
 * the leader dies in between, the first note later becomes an event that says so. All tries of a
 * request share one topic, so it is recorded once. A note that cannot be logged does not stop the
 * change.
 *
 * <p>Immutable.
 *
 * @param leader gives the context of this master while it leads, else null
 */
record ChangeRecorder(RequestHandler next, Supplier<MasterContext> leader)
    implements RequestFilter {
  private static final Set<BodyCase> READS =
      EnumSet.of(BodyCase.CLUSTER_STATUS, BodyCase.DUMP_LOCKS, BodyCase.SCRUB_SIZES);

  private static final Set<BodyCase> CHANGES =
      Stream.of(BodyCase.values())
          .filter(
              kind -> Set.of(Role.ADMIN, Role.PROVISIONER).containsAll(Permissions.senders(kind)))
          .filter(kind ->
              !READS.contains(kind)
                  && !MasterRequests.QUERIES.contains(kind)
                  && !kind.name().startsWith("LIST_"))
          .collect(Collectors.toUnmodifiableSet());

  /** After these answers, the change may still happen. */
  private static final Set<ErrorCode> UNSURE =
      EnumSet.of(
          ErrorCode.TIMED_OUT, ErrorCode.DISCONNECTED, ErrorCode.NOT_LEADER, ErrorCode.CLOSING);

  /** Longer than a command repeats a request. */
  private static final long REMEMBER_MS = TimeUnit.MINUTES.toMillis(5);

  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    MasterContext context =
        CHANGES.contains(request.getBodyCase()) && !isPartOfBackup(request) ? leader.get() : null;
    if (context == null
        || request.getAcceptOldCopies().getDryRun()
        || request.getChangeMirror().getDryRun()
        || request.getChangeMirror().hasRenew()
        || (request.hasRaiseLevel() && request.getRaiseLevel().getLevel() <= context.level())) {
      next.onRequest(request, payload, responder);
      return;
    }
    payload.release();
    context.enter(() -> {
      Attempt attempt = new Attempt(context, request, responder);
      if (request.hasTransferLead()) {
        // A master that has handed over the lead cannot log the outcome.
        attempt.log(attempt.done(), () -> next.onRequest(request, Payload.EMPTY, responder));
      } else {
        Responder logging = responder.through(attempt::onReply);
        attempt.log(attempt.asked(), () -> next.onRequest(request, Payload.EMPTY, logging));
      }
    });
  }

  /** A backup is one event, which follows from the record of its volume. */
  private static boolean isPartOfBackup(Request request) {
    return (request.hasNoteBackup() && !request.getNoteBackup().getRemove())
        || request.getCreateSnapshot().getName().startsWith(BackupOperations.SNAPSHOT_PREFIX)
        || request.getDeleteSnapshot().getName().startsWith(BackupOperations.SNAPSHOT_PREFIX);
  }

  /** One try of a request. Immutable. */
  private static final class Attempt {
    private final MasterContext context;
    private final Responder responder;
    private final String key;
    private final String askedState;
    private final EventRow event;

    Attempt(MasterContext context, Request request, Responder responder) {
      this.context = context;
      this.responder = responder;
      long id = request.getOperator().getRequestId();
      this.key = "change/" + (id == 0 ? context.nowNs() : id);
      this.askedState = "asked at " + context.nowNs();
      Map<ByteString, String> names = new HashMap<>();
      List<DaemonRecord> daemons = context.catalogue(Catalogue::daemons);
      if (daemons != null) {
        daemons.forEach(daemon -> names.put(daemon.getDaemon(), daemon.getName()));
      }
      this.event =
          EventTable.printable(
              new ChangeText(names)
                  .of(request).toBuilder().setBy(operator(request, responder.peer())));
    }

    /** Only the name in the certificate is proven. It comes first, where it cannot be cut off. */
    private static String operator(Request request, PeerIdentity peer) {
      String claimed = request.getOperator().getName();
      String certified = peer.holder().name();
      return (certified.isEmpty() ? "" : "[" + certified + "] ")
          + (claimed.isEmpty() ? peer.address() : claimed);
    }

    EventNote.Builder asked() {
      EventRow.Builder unsure =
          event.toBuilder().setText("requested earlier, outcome unknown: " + event.getText());
      return EventNote.newBuilder().setExpected("").setTopic(topic(askedState).setLastWord(unsure));
    }

    EventNote.Builder done() {
      return EventNote.newBuilder().setTopic(topic("done")).setEvent(event);
    }

    private TopicRecord.Builder topic(String state) {
      return TopicRecord.newBuilder()
          .setKey(key)
          .setState(state)
          .setDueMs(TimeUnit.NANOSECONDS.toMillis(context.wallTimeNs()) + REMEMBER_MS);
    }

    void log(EventNote.Builder note, Runnable then) {
      context.submit(
          LogOperation.newBuilder().setRecordEvents(RecordEvents.newBuilder().addNotes(note)),
          _ -> then.run());
    }

    void onReply(Reply reply, Payload payload) {
      Runnable answer = () -> responder.reply(reply, payload);
      if (Replies.isOk(reply)) {
        log(done(), answer);
      } else if (UNSURE.contains(Replies.code(reply))) {
        answer.run();
      } else {
        log(EventNote.newBuilder().setExpected(askedState).setTopic(topic("")), answer);
      }
    }
  }
}
