package io.lockstep.simulation;

import io.lockstep.core.ErrorCode;
import io.lockstep.simulation.check.Violation;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Watches the master's answers to changes that mounts have answered before. It must refuse none
 * (P18), except the late ones of an heir whose directory or file another mount has taken (P32).
 * Confined to the thread of the simulation.
 */
final class DelegationWatch {
  private final List<Violation> violations = new ArrayList<>();
  private int changes;

  /** The heirs that have not sent all their late changes. */
  private final Set<Long> late = new HashSet<>();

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

  private boolean isTaken(Request request, Reply refusal) {
    return late.contains(request.getSession())
        && Stream.of(ErrorCode.NOT_PERMITTED, ErrorCode.CONFLICT)
            .anyMatch(code -> refusal.getMessage().endsWith(code.name()));
  }

  private void onReply(Request request, Reply reply) {
    if (reply.getSession().getInherited() != 0) {
      late.add(reply.getSession().getSession());
    } else if (Replies.isOk(reply)
        && request.getApplyChanges().getChangesList().stream()
            .anyMatch(ApplyChanges.Change::hasCaughtUp)) {
      late.remove(request.getSession());
    }
    if (request.hasApplyChanges() && Replies.isOk(reply)) {
      changes +=
          (int)
              request.getApplyChanges().getChangesList().stream()
                  .filter(change -> !change.hasGiveBack())
                  .count();
    } else if (request.hasApplyChanges()
        && Replies.code(reply) == ErrorCode.BAD_REQUEST
        && !isTaken(request, reply)) {
      violations.add(
          new Violation(
              "session " + request.getSession(),
              "has answered what the master refuses: " + reply.getMessage()));
    }
  }
}
