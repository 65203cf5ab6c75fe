package io.lockstep.metadata.sets;

import io.lockstep.core.DecisionTable;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.sets.TrustTable.Copy;
import io.lockstep.metadata.sets.TrustTable.Others;
import io.lockstep.metadata.sets.TrustTable.Stage;
import io.lockstep.metadata.sets.TrustTable.Trust;
import io.lockstep.metadata.sets.TrustTable.Verdict;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;

/**
 * Decides whether a restored master has heard enough members to take over a replica set (P31). The
 * silent members may have gone on under a configuration that none of the others knows. Immutable.
 *
 * @param newest the newest configuration among the answers
 * @param answered the daemons that have told their configuration, each with the last stamp at which
 *     its replica was in step (P30)
 * @param gone the daemons that an operator has given up
 * @param clusterStamp the last such stamp of any replica in the cluster
 * @param forked whether the set has replicas of histories among which no operator has chosen
 */
public record RestoreQuorum(
    DecisionTable<Verdict> table,
    SetConfig newest,
    Map<UUID, Long> answered,
    Set<UUID> gone,
    long clusterStamp,
    boolean forked) {
  /** By so many stamps, members may differ that were in step until the end. */
  public static final long LAG_MAX = 2;

  /** Whether a member in step has answered. Without one, giving up the others does not help. */
  public boolean hasSource() {
    return newest.epoch() > 0 && newest.readers().stream().anyMatch(this::hasAnswered);
  }

  /** The daemons of the members that get this verdict. */
  public List<UUID> daemons(Verdict verdict) {
    return newest.members().stream()
        .filter(each -> judge(each) == verdict)
        .map(Member::daemon)
        .toList();
  }

  /**
   * The members with which the set goes on. A member that was given up leaves, because it may be
   * newer than the set. No run of a daemon has incarnation 0. A member out of step gets a new id,
   * which means a heal in full (P30): only the lost log could tell whether marks suffice.
   *
   * @param lastId the highest member id that the backup knows
   */
  public List<Member> members(int lastId) {
    int id = newest.members().stream().mapToInt(Member::id).reduce(lastId, Math::max);
    List<Member> next = new ArrayList<>();
    for (Member member : newest.members()) {
      if (judge(member) == Verdict.SOURCE) {
        next.add(member.with(MemberMode.RW, 0));
      } else if (judge(member) == Verdict.HEAL) {
        next.add(new Member(++id, member.daemon(), MemberMode.ERR, 0));
      }
    }
    next.sort(Comparator.comparingInt(Member::id));
    return next;
  }

  /** The first source that has {@link #latestStamp}. Call it only if the set {@link #hasSource}. */
  public UUID latest() {
    return Collections.max(daemons(Verdict.SOURCE), Comparator.comparing(answered::get));
  }

  /** The last stamp at which an answering member is known to have been in step. */
  public long latestStamp() {
    return newest.readers().stream().mapToLong(this::stamp).max().orElse(0);
  }

  private Verdict judge(Member member) {
    Copy copy = gone.contains(member.daemon()) ? Copy.GONE : Copy.SILENT;
    if (hasAnswered(member)) {
      copy = isWitness(member) ? Copy.CURRENT : Copy.LAGGING;
    }
    Trust trust = member.mode() == MemberMode.RW ? Trust.RW : Trust.MARKS;
    Others others = !hasSource() ? Others.NONE : suffices() ? Others.ENOUGH : Others.HEARD;
    return table.ask(forked ? Copy.FORKED : copy, Stage.SEARCHING, trust, others);
  }

  /** The three conditions of P31.1. */
  private boolean suffices() {
    long witnesses = newest.readers().stream().filter(this::isWitness).count();
    // Members out of step count, because they may have been healed. So do those that are gone,
    // because another silent member may have their writes.
    long unknown = newest.members().stream().filter(member -> !isWitness(member)).count();
    // Any later write or heal would have needed a member in step to adopt a newer epoch.
    boolean certain = witnesses == newest.readers().size();
    // Members that are few, or lag behind the cluster, may all have been rolled back.
    return (certain || (unknown < newest.minReplicas() && witnesses >= newest.minReplicas()))
        && clusterStamp - latestStamp() <= LAG_MAX;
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
