package io.lockstep.metadata.catalogue;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;

/**
 * Decides whether a restored master has heard enough members to take over a replica set (P31). The
 * silent members may have gone on under a configuration that none of the others knows. Internal.
 * Immutable.
 *
 * @param newest the newest configuration among the answers
 * @param answered the daemons that have told their configuration
 * @param gone the daemons that an operator has given up
 */
public record RestoreQuorum(SetConfig newest, Set<UUID> answered, Set<UUID> gone) {
  /** Whether a member in step has answered. Without one, giving up the others does not help. */
  public boolean hasSource() {
    return newest.epoch() > 0 && newest.readers().stream().anyMatch(this::hasAnswered);
  }

  /** The daemons for which the set waits. */
  public List<UUID> awaited() {
    List<UUID> silent = silent(hasSource() ? newest.members() : newest.readers());
    // Members out of step count, because they may have been healed. So do those that are gone,
    // because another silent member may have their writes.
    boolean tooFewForAWrite = silent.size() < newest.minReplicas();
    return hasSource() && (isCertain() || tooFewForAWrite)
        ? List.of()
        : silent.stream().filter(daemon -> !gone.contains(daemon)).toList();
  }

  /**
   * The members with which the set goes on. A member that was given up leaves, because it may be
   * newer than the set. No run of a daemon has incarnation 0.
   */
  public List<Member> members() {
    List<Member> next = new ArrayList<>();
    for (Member member : newest.members()) {
      if (hasAnswered(member)) {
        next.add(member.with(member.mode(), 0));
      } else if (!gone.contains(member.daemon())) {
        next.add(member.with(MemberMode.ERR, 0));
      }
    }
    return next;
  }

  /** Any later write or heal would have needed a member in step to adopt a newer epoch. */
  private boolean isCertain() {
    return silent(newest.readers()).isEmpty();
  }

  private List<UUID> silent(List<Member> members) {
    return members.stream().filter(member -> !hasAnswered(member)).map(Member::daemon).toList();
  }

  private boolean hasAnswered(Member member) {
    return answered.contains(member.daemon());
  }
}
