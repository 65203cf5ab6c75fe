package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.Ownership;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestFilter;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps each provisioner inside the volumes that it owns. It must own every volume that it names or
 * makes, and sees no others in a list. Requests of other roles pass. Immutable.
 *
 * @param inbox runs a task on the master agent, unless its inbox is full
 * @param leader gives the context of this master while it leads, else null
 * @param notLeading answers in that case
 */
record ProvisionerGate(
    RequestHandler next,
    Predicate<Runnable> inbox,
    Supplier<@Nullable MasterContext> leader,
    BiConsumer<Request, Responder> notLeading)
    implements RequestFilter {
  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    if (responder.peer().role() != Role.PROVISIONER) {
      next.onRequest(request, payload, responder);
      return;
    }
    payload.release();
    MasterContext context = leader.get();
    if (context == null) {
      notLeading.accept(request, responder);
      return;
    }
    String owner = responder.peer().holder().name();
    Runnable check =
        () -> {
          Reply checked =
              context.catalogue(catalogue -> new Ownership(catalogue, owner).check(request));
          if (checked == null) {
            responder.fail(ErrorCode.CLOSING, "the master is closed");
          } else if (Replies.isOk(checked)) {
            next.onRequest(request, Payload.EMPTY, ownRows(responder, owner));
          } else {
            responder.reply(checked);
          }
        };
    if (!inbox.test(check)) {
      responder.fail(ErrorCode.BUSY, "the master has too much to do");
    }
  }

  private static Responder ownRows(Responder responder, String owner) {
    return responder.through((reply, payload) -> {
      Reply.Builder own = reply.toBuilder();
      if (reply.hasListVolumes()) {
        own.getListVolumesBuilder()
            .clearVolumes()
            .addAllVolumes(
                reply.getListVolumes().getVolumesList().stream()
                    .filter(row -> row.getOptions().getOwner().equals(owner))
                    .toList());
      }
      responder.reply(own.build(), payload);
    });
  }
}
