package io.lockstep.metadata.catalogue;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;

/**
 * Decides whether a restored master has heard enough members to take over a replica set (P31). The
 * silent members may have gone on under a configuration that none of the others knows. Internal.
 * Immutable.
 *
 * @param newest the newest configuration among the answers
 * @param answered the daemons that have told their configuration, each with the last stamp at which
 *     its replica was in step (P30)
 * @param gone the daemons that an operator has given up
 * @param clusterStamp the last such stamp of any replica in the cluster
 */
public record RestoreQuorum(
    SetConfig newest, Map<UUID, Long> answered, Set<UUID> gone, long clusterStamp) {
  /** By so many stamps, members may differ that were in step until the end. */
  public static final long LAG_MAX = 2;

  /** Whether a member in step has answered. Without one, giving up the others does not help. */
  public boolean hasSource() {
    return newest.epoch() > 0 && newest.readers().stream().anyMatch(this::hasAnswered);
  }

  /** The daemons for which the set waits. */
  public List<UUID> awaited() {
    // Any later write or heal would have needed a member in step to adopt a newer epoch.
    boolean certain = newest.readers().stream().allMatch(this::isWitness);
    // Members out of step count, because they may have been healed. So do those that are gone,
    // because another silent member may have their writes.
    long unknown = newest.members().stream().filter(member -> !isWitness(member)).count();
    if (hasSource() && !mayAllBeOld() && (certain || unknown < newest.minReplicas())) {
      return List.of();
    }
    return (hasSource() ? newest.members() : newest.readers())
        .stream()
            .filter(member -> !hasAnswered(member))
            .map(Member::daemon)
            .filter(daemon -> !gone.contains(daemon))
            .toList();
  }

  /**
   * The members with which the set goes on. A member that was given up leaves, because it may be
   * newer than the set. No run of a daemon has incarnation 0.
   *
   * @param lastId the highest member id that the backup knows
   * @param renumbers whether daemons know that a new id means a heal in full (P30). Only the lost
   *     log could tell whether marks suffice.
   */
  public List<Member> members(int lastId, boolean renumbers) {
    int id = newest.members().stream().mapToInt(Member::id).reduce(lastId, Math::max);
    List<Member> next = new ArrayList<>();
    for (Member member : newest.members()) {
      if (member.mode() == MemberMode.RW && isWitness(member)) {
        next.add(member.with(MemberMode.RW, 0));
      } else if (hasAnswered(member) || !gone.contains(member.daemon())) {
        next.add(new Member(renumbers ? ++id : member.id(), member.daemon(), MemberMode.ERR, 0));
      }
    }
    next.sort(Comparator.comparingInt(Member::id));
    return next;
  }

  /** The last stamp at which an answering member is known to have been in step. */
  public long latestStamp() {
    return newest.readers().stream().mapToLong(this::stamp).max().orElse(0);
  }

  /**
   * Whether the members that answer may all have been rolled back: they are few, or lag behind the
   * cluster.
   */
  private boolean mayAllBeOld() {
    long witnesses = newest.readers().stream().filter(this::isWitness).count();
    return witnesses < Math.min(newest.minReplicas(), newest.readers().size())
        || clusterStamp - latestStamp() > LAG_MAX;
  }

  /** A member in step whose stamp lags may have been rolled back together with the master. */
  private boolean isWitness(Member member) {

    return hasAnswered(member)
        && (member.mode() != MemberMode.RW || latestStamp() - stamp(member) <= LAG_MAX);
  }

  private long stamp(Member member) {
    return answered.getOrDefault(member.daemon(), 0L);
  }

  private boolean hasAnswered(Member member) {
    return answered.containsKey(member.daemon());
  }
}
