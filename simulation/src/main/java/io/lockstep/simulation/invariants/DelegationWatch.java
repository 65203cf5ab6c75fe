package io.lockstep.simulation.invariants;

import io.lockstep.core.ErrorCode;
import io.lockstep.simulation.check.Violation;
import io.lockstep.simulation.run.Findings;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.DelegateReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.HashSet;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Watches the master's answers to changes that mounts have answered before. It must refuse none
 * (P18), except the late ones of a reclaiming session whose directory or file another mount has
 * taken (P32). Confined to the thread of the simulation.
 */
public final class DelegationWatch implements Part {
  private final Findings findings;
  private int changes;

  /** The reclaiming sessions that have not sent all their late changes. */
  private final Set<Long> late = new HashSet<>();

  /** The grants that have reserved inode numbers for a mount. */
  private final Set<DelegateReply> reservations = new HashSet<>();

  public DelegationWatch(Run run) {
    findings = run.findings();
    run.variants().withPeers((role, peers) -> role.equals("mount") ? watching(peers) : peers);
  }

  /** How many such changes the master has confirmed. */
  public int changes() {
    return changes;
  }

  /** Whether a mount has numbered this inode itself, and so has answered its creation itself. */
  public boolean wasMadeBehind(long inode) {
    return reservations.stream()
        .anyMatch(grant -> grant.getFirstInode() <= inode && inode < grant.getEndInode());
  }

  private PeerDirectory watching(PeerDirectory peers) {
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
    if (reply.hasDelegate()) {
      reservations.add(reply.getDelegate());
    }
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
      findings.add(
          new Violation(
              "session " + request.getSession(),
              "has answered what the master refuses: " + reply.getMessage()));
    }
  }
}
