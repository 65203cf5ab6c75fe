package io.lockstep.simulation;

import io.lockstep.core.ErrorCode;
import io.lockstep.simulation.check.Violation;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;

/**
 * Watches the master's answers to changes that mounts have answered before. It must refuse none
 * (P18). Confined to the thread of the simulation.
 */
final class DelegationWatch {
  private final List<Violation> violations = new ArrayList<>();
  private int changes;

  /** How many such changes the master has confirmed. */
  int changes() {
    return changes;
  }

  List<Violation> violations() {
    return violations;
  }

  PeerDirectory watching(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) ->
            peers
                .peer(address)
                .call(
                    request,
                    payload,
                    timeoutNs,
                    (reply, body) -> {
                      onReply(request, reply);
                      onReply.onReply(reply, body);
                    });
  }

  private void onReply(Request request, Reply reply) {
    if (request.hasApplyChanges() && Replies.isOk(reply)) {
      changes +=
          (int)
              request.getApplyChanges().getChangesList().stream()
                  .filter(change -> !change.hasGiveBack())
                  .count();
    } else if (request.hasApplyChanges() && Replies.code(reply) == ErrorCode.BAD_REQUEST) {
      violations.add(
          new Violation(
              "session " + request.getSession(),
              "has answered what the master refuses: " + reply.getMessage()));
    }
  }
}
