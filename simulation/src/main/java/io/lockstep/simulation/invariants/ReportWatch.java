package io.lockstep.simulation.invariants;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.raft.LeaderLease;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.DaemonHeartbeat;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.BiConsumer;

/**
 * Checks P8 at every proposal of the master: a member that the master still hears is not logged ERR
 * if that leaves fewer members in step than the set needs.
 *
 * <p>The master decides a little before it proposes. So only a heartbeat counts that was answered
 * at least 1 s before the proposal, and that arrived at most 2.5 s before it, which is recent by
 * any clock.
 *
 * <p>Confined to the thread of the simulation.
 */
final class ReportWatch {
  private static final long DECIDED_NS = 1_000_000_000L;
  private static final long HEARD_NS = 2_500_000_000L;
  private static final int HEARTBEATS_MAX = 16;

  /** One heartbeat. Immutable. */
  private record Heard(long reign, long incarnation, long arrivedNs, long answeredNs) {}

  private final Cluster cluster;
  private final BiConsumer<String, String> violated;
  private final Map<UUID, Deque<Heard>> heard = new HashMap<>();

  /**
   * @param violated receives the object and what is wrong with it
   */
  ReportWatch(Cluster cluster, BiConsumer<String, String> violated) {
    this.cluster = cluster;
    this.violated = violated;
  }

  /** The master answered a heartbeat of a daemon that it knows. */
  void onHeard(DaemonHeartbeat heartbeat, long arrivedNs) {
    Deque<Heard> all =
        heard.computeIfAbsent(Convert.uuid(heartbeat.getDaemon()), _ -> new ArrayDeque<>());
    all.addLast(
        new Heard(
            cluster.masters().reign(),
            heartbeat.getIncarnation(),
            arrivedNs,
            cluster.time().nowNs()));
    if (all.size() > HEARTBEATS_MAX) {
      all.removeFirst();
    }
  }

  private boolean isHeard(Member member) {
    long nowNs = cluster.time().nowNs();
    long reign = cluster.masters().reign();
    return heard.getOrDefault(member.daemon(), new ArrayDeque<>()).stream()
        .anyMatch(each ->
            each.reign == reign
                && each.incarnation == member.incarnation()
                && each.answeredNs <= nowNs - DECIDED_NS
                && each.arrivedNs >= nowNs - HEARD_NS);
  }

  private void onProposed(LogEntry entry) {
    for (LogOperation operation : entry.getOperationsList()) {
      SetConfig now = cluster.masters().config(operation.getChangeSet().getConfig().getSet());
      if (now != null && operation.hasChangeSet()) {
        long expected = operation.getChangeSet().getExpectedEpoch();
        SetConfig next = config(operation);
        if (now.epoch() == expected && now.open() && next.readers().size() < now.minReplicas()) {
          check(now, next);
        }
      }
    }
  }

  private static SetConfig config(LogOperation operation) {
    try {
      return Convert.config(operation.getChangeSet().getConfig());
    } catch (Outcome e) {
      throw new AssertionError(e);
    }
  }

  private void check(SetConfig now, SetConfig next) {
    for (Member member : now.readers()) {
      Member after = next.member(member.id());
      if (after != null && after.mode() == MemberMode.ERR && isHeard(member)) {
        violated.accept(
            "member " + member.id(),
            "P8 is logged ERR, which leaves "
                + next.readers().size()
                + " of "
                + now.minReplicas()
                + ", while the master hears it");
      }
    }
  }

  /** Wraps the log of the master, to check its proposals. */
  ReplicatedLog watching(ReplicatedLog log) {
    return new Watching(log);
  }

  private final class Watching implements ReplicatedLog {
    private final ReplicatedLog log;

    Watching(ReplicatedLog log) {
      this.log = log;
    }

    @Override
    public void propose(LogEntry entry, Handler handler) {
      // While another master leads, this proposal cannot enter the log.
      if (log.hasLease() || !cluster.masters().isLeading()) {
        onProposed(entry);
      }
      log.propose(entry, handler);
    }

    @Override
    public KvStore.Snapshot snapshot() {
      return log.snapshot();
    }

    @Override
    public long cluster() {
      return log.cluster();
    }

    @Override
    public boolean leads() {
      return log.leads();
    }

    @Override
    public long leaderSilenceNs() {
      return log.leaderSilenceNs();
    }

    @Override
    public boolean hasLease() {
      return log.hasLease();
    }

    @Override
    public LeaderLease.Proof proofOfLead(long atNs) {
      return log.proofOfLead(atNs);
    }

    @Override
    public String leaderAddress() {
      return log.leaderAddress();
    }

    @Override
    public List<String> masterAddresses() {
      return log.masterAddresses();
    }

    @Override
    public void start() throws IOException {
      log.start();
    }

    @Override
    public long appliedIndex() {
      return log.appliedIndex();
    }

    @Override
    public void close() throws IOException {
      log.close();
    }
  }
}
