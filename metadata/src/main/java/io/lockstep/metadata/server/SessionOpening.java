package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sets.Growth;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.message.GrantMessage;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetConfigMessage;
import java.util.List;

/**
 * Opens the sessions of mounts: checks the client, logs the session, and completes the answer.
 * Called on the master agent; the log answers on its own thread. Immutable.
 */
final class SessionOpening {
  private static final int SESSION_SETS_MAX = 256;

  private final ProcessScopedParts lasting;
  private final MasterContext context;

  SessionOpening(ProcessScopedParts lasting) {
    this.lasting = lasting;
    this.context = lasting.context();
  }

  void admit(OpenSession asked, Leadership lead, Responder responder) {
    PeerIdentity peer = responder.peer();
    Reply checked = lead.revoked.checkSession(peer.holder());
    if (!Replies.isOk(checked)) {
      responder.reply(checked);
      return;
    }
    OpenSession open =
        asked.toBuilder()
            .setClient(peer.holder().name())
            .clearGrants()
            .addAllGrants(mounting(peer))
            .build();
    Growth growth = lead.growth;
    lead.admission.admit(
        open, responder::reply, logged -> openSession(open, growth, responder, logged));
  }

  private void openSession(OpenSession open, Growth growth, Responder responder, Runnable logged) {
    PeerIdentity peer = responder.peer();
    if (!peer.holder().name().isEmpty()) {
      // It may have joined after the backup from which this state was restored.
      context.submit(Certificates.note(peer.holder(), context.wallTimeNs()), _ -> {});
    }
    context.submit(
        LogOperation.newBuilder().setOpenSession(open),
        reply -> {
          logged.run();
          if (!Replies.isOk(reply)) {
            responder.reply(reply);
          } else if (lasting.sessions().isEnding(reply.getSession().getSession())) {
            // A repeated open has found the session of its first try, too late to renew it (P5).
            responder.fail(ErrorCode.BUSY, "the session of an earlier try is about to end");
          } else {
            SessionReply.Builder session =
                reply.getSession().toBuilder()
                    .setCluster(lasting.name().cluster())
                    .setLevel(context.level());
            session.setGrowth(growth.firstTerms(session.getVolume()));
            session.clearSets().addAllSets(newest(reply.getSession().getSetsList()));
            afterReplacing(
                reply.getSession(),
                () -> responder.reply(reply.toBuilder().setSession(session).build()));
          }
        });
  }

  /** If the session replaces another one, tells lockd before {@code then} runs. */
  private void afterReplacing(SessionReply opened, Runnable then) {
    if (opened.getReplaced() == 0) {
      then.run();
      return;
    }
    context.enter(() -> {
      lasting.lockd().onSessionReplaced(opened.getReplaced(), opened.getSession());
      then.run();
    });
  }

  /** All sets of a volume may not fit in a message. A mount asks for those that it lacks. */
  private static List<SetConfigMessage> newest(List<SetConfigMessage> sets) {
    return sets.subList(Math.max(0, sets.size() - SESSION_SETS_MAX), sets.size());
  }

  /** What the certificate of the sender allows it to mount; nothing if it has none. */
  private static List<GrantMessage> mounting(PeerIdentity peer) {
    return peer.holder().grants().stream()
        .filter(grant -> grant.role() == peer.role() && !peer.holder().name().isEmpty())
        .map(Grant::message)
        .toList();
  }
}
