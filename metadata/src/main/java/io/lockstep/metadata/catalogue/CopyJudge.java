package io.lockstep.metadata.catalogue;

import io.lockstep.core.DecisionTable;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.metadata.sets.RestoreQuorum;
import io.lockstep.metadata.sets.TrustTable.Copy;
import io.lockstep.metadata.sets.TrustTable.Others;
import io.lockstep.metadata.sets.TrustTable.Stage;
import io.lockstep.metadata.sets.TrustTable.Trust;
import io.lockstep.metadata.sets.TrustTable.Verdict;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.LogPosition;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.SetRecord;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.UUID;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Judges the replicas of one set by the {@link io.lockstep.metadata.sets.TrustTable}, from the
 * set's record and from what the leader hears of each daemon. Immutable.
 */
public record CopyJudge(DecisionTable<Verdict> table, SetRecord set, Function<UUID, Heard> heard) {
  /**
   * What the leader hears of one daemon.
   *
   * @param old whether it waits as an old copy (P30)
   * @param damaged whether its database is damaged (P36)
   * @param replica what it has of this set; null if it has nothing, or is silent
   */
  public record Heard(boolean alive, boolean old, boolean damaged, @Nullable ReplicaRow replica) {
    public boolean wasNeverInStep() {
      return replica != null && replica.getScrub().getRebuilt() && replica.getInStepStamp() == 0;
    }

    /** The last stamp at which its replica was in step; 0 = none. */
    public long stamp() {
      return replica == null ? 0 : replica.getInStepStamp();
    }

    private boolean hasCurrentReplica() {
      return replica != null && !old;
    }

    private boolean isWhole() {
      return !replica.getCounting() && replica.getMissingObjects() == 0;
    }

    private boolean isSound() {
      long badBlocks = replica.getScrub().getLostBlocks() | replica.getScrub().getPostponedBlocks();
      return isWhole() && !damaged && badBlocks == 0;
    }

    /** Last come a replica that was never complete, an old copy without one, and all others. */
    private long rank() {
      if (replica == null) {
        return old ? -2 : Long.MIN_VALUE;
      }
      return wasNeverInStep() ? -1 : replica.getInStepStamp();
    }
  }

  public SetConfig config() {
    return Catalogue.config(set);
  }

  /**
   * Whether the set has a say about this daemon. A restore may yet find that the set has moved to a
   * damaged one, which cannot tell what it has (P36).
   */
  public boolean concerns(UUID daemon, boolean damaged) {
    return config().memberOn(daemon) != null
        || (damaged && RestorePhase.of(set) == RestorePhase.SEARCHING);
  }

  /**
   * Judges the replica on this daemon.
   *
   * @param row what the daemon shows of it, if that may be from an earlier member; else null
   */
  public Verdict judge(UUID daemon, Copy copy, @Nullable ReplicaRow row) {
    Member member = config().memberOn(daemon);
    Trust trust = Trust.NONE;
    if (member != null
        && (member.takesWrites() || (row != null && row.getMember() == member.id()))) {
      trust = member.mode() == MemberMode.RW ? Trust.RW : Trust.MARKS;
    }
    return table.ask(copy, stage(), trust, others(daemon));
  }

  /**
   * Says what the set needs before the old copy of a daemon may register (P30).
   *
   * @param row what the old directory has of this set, or null
   * @param mayHaveForked whether it was in step under a log that this one does not recognize
   */
  public Verdict judgeOld(
      UUID daemon, @Nullable ReplicaRow row, boolean damaged, boolean mayHaveForked) {
    if (damaged && judge(daemon, Copy.DAMAGED, row) == Verdict.WAIT) {
      return Verdict.WAIT;
    }
    // A copy from before a restore or fallback may be ahead of its set, and heal undoes no
    // deletion.
    boolean foreign = row != null && (mayHaveForked || row.getEpoch() < set.getRestoredEpoch());
    return judge(daemon, row == null ? Copy.ABSENT : foreign ? Copy.FOREIGN : Copy.OLD, row);
  }

  /** Judges the replica of a daemon that has found damage in its database while it runs (P36). */
  public Verdict judgeFailing(UUID daemon) {
    if (!concerns(daemon, true)) {
      return Verdict.KEEP;
    }
    ReplicaRow row = heard.apply(daemon).replica();
    boolean blocks =
        row != null
            && row.getUnlistable()
            && config().members().stream()
                .anyMatch(each -> each.mode() == MemberMode.WO && !each.daemon().equals(daemon));
    return judge(daemon, blocks ? Copy.BLOCKING : Copy.FAILING, null);
  }

  /** Judges a replica that has yet to pass the jump of a restore or fallback (P31.6). */
  public Verdict judgeLate(UUID daemon, ReplicaRow row, LogPosition history) {
    // A backup from below feature level 4 could not log what its restore has found.
    boolean newer =
        set.getFoundEpoch() == 0
            ? config().memberOn(daemon) != null && history.hasLineage()
            : row.getEpoch() > set.getFoundEpoch()
                || row.getInStepStamp() - set.getFoundStamp() > RestoreQuorum.LAG_MAX
                || (history.hasLineage() && !Lineage.areOneHistory(history, set.getFoundHistory()));
    return newer && RestorePhase.of(set) != RestorePhase.NONE
        ? judge(daemon, Copy.NEWER, row)
        : Verdict.KEEP;
  }

  /** The member from which a fallback would go on; null if the set needs none (P30.5). */
  public @Nullable Member fallback() {
    List<Heard> readers = hear(config().readers()).toList();
    boolean onlyOld =
        readers.stream().anyMatch(Heard::old) && readers.stream().noneMatch(this::isSource);
    boolean onlyOutOfStep =
        stage() != Stage.SEARCHING
            && readers.stream().noneMatch(Heard::alive)
            && hear(config().members()).anyMatch(Heard::hasCurrentReplica);
    return (onlyOld || onlyOutOfStep) && stage() != Stage.ACCEPTED
        ? Collections.max(
            config().members(), Comparator.comparingLong(each -> heard.apply(each.daemon()).rank()))
        : null;
  }

  /**
   * The change that carries out {@link Verdict#HEAL}.
   *
   * @param reason with {@code %d} for the former id of the member
   */
  public LogOperation.Builder renumber(UUID daemon, String reason) {
    SetConfig now = config();
    Member member = now.memberOn(daemon);
    int id = PlacementOperations.lastMember(set) + 1;
    List<Member> members = new ArrayList<>(now.members());
    members.remove(member);
    members.add(new Member(id, daemon, MemberMode.ERR, member.incarnation()));
    return PlacementOperations.change(
        now.epoch(), now.next(members), reason.formatted(member.id()));
  }

  private Stage stage() {
    // The operator has accepted one copy, and not an older one that may take its place (P30.5).
    if (set.hasFallbackEpoch()
        && set.getFallbackEpoch() == set.getConfig().getEpoch()
        && hear(config().members()).anyMatch(each -> each.stamp() >= set.getFallbackStamp())) {
      return Stage.ACCEPTED;
    }
    Stage logged = set.getConfig().getOpen() ? Stage.OPEN : Stage.CLOSED;
    return RestorePhase.of(set) == RestorePhase.SEARCHING ? Stage.SEARCHING : logged;
  }

  private Others others(UUID except) {
    SetConfig config = config();
    List<Member> readers = new ArrayList<>(config.readers());
    readers.remove(config.memberOn(except));
    List<Heard> sources = hear(readers).filter(this::isSource).toList();
    long sound = sources.stream().filter(Heard::isSound).count();
    if (sound == 0) {
      boolean whole = sources.stream().anyMatch(Heard::isWhole);
      return whole ? Others.WHOLE : sources.isEmpty() ? Others.NONE : Others.HEARD;
    }
    boolean spare = sources.size() >= Math.min(config.minReplicas(), config.members().size() - 1);
    return sound >= config.minReplicas() ? Others.ENOUGH : spare ? Others.SPARE : Others.SOUND;
  }

  /** A restore begins with all members as RW, also those that were never complete. */
  private boolean isSource(Heard reader) {
    boolean searching = RestorePhase.of(set) == RestorePhase.SEARCHING;
    return reader.hasCurrentReplica() && !(searching && reader.wasNeverInStep());
  }

  private Stream<Heard> hear(List<Member> members) {
    return members.stream().map(Member::daemon).map(heard);
  }
}
