package io.lockstep.metadata.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import java.util.List;

/**
 * An action that a {@link ReplicaSetController} asks its owner to carry out. Within one step, only
 * one order matters: the answer to a report comes after the push of the configuration that it
 * refers to.
 */
public sealed interface SetEffect {
  /**
   * Log {@code config} if the epoch is still {@code expectedEpoch}. Then call {@link
   * ReplicaSetController#onLogged} or {@link ReplicaSetController#onProposalFailed}. At most one
   * proposal is under way at a time.
   */
  record Propose(long expectedEpoch, SetConfig config, String reason) implements SetEffect {}

  /**
   * Send AdoptConfig to the member. Then call {@link ReplicaSetController#onAdopted} or {@link
   * ReplicaSetController#onAdoptFailed}.
   */
  record Adopt(Member member, SetConfig config, boolean heal) implements SetEffect {}

  /** Send {@code config} to all clients. It may get lost: renewals and refusals carry it, too. */
  record Push(SetConfig config) implements SetEffect {}

  /** Answer the report with this ticket. */
  record Answer(long ticket, ErrorCode code, SetConfig config, String message)
      implements SetEffect {}

  /**
   * Ask each of {@code sources} whether it has a pending mark about {@code member}. Then call
   * {@link ReplicaSetController#onPendingAnswered} with the same round.
   */
  record AskPending(long round, SetConfig config, Member member, List<Member> sources)
      implements SetEffect {}

  /**
   * Settle every object that is dirty on one of {@code members}, among these members. Then call
   * {@link ReplicaSetController#onSettled} with the same round. The set is closed, so nobody writes
   * meanwhile.
   */
  record SettleAll(long round, SetConfig config, List<Member> members) implements SetEffect {}
}
