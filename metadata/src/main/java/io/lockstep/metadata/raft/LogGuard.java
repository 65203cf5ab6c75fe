package io.lockstep.metadata.raft;

import io.lockstep.metadata.raft.Witnesses.Verdict;
import io.lockstep.wire.message.LogPosition;
import io.lockstep.wire.message.RaftMessage;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * Keeps messages from Ratis that would let an old log lead, or replace executed entries (P30).
 * Ratis protects entries only up to its commit index, which a restart sets back to the last
 * checkpoint, and it installs any leader's checkpoint. Any thread may call it.
 */
final class LogGuard {
  private final Path data;
  private final Witnesses witnesses;
  private final RaftServer.Division division;
  private final Supplier<LogPosition> state;
  private final Consumer<OldLog> stop;

  LogGuard(
      Path data,
      Witnesses witnesses,
      RaftServer.Division division,
      Supplier<LogPosition> state,
      Consumer<OldLog> stop) {
    this.data = data.toAbsolutePath();
    this.witnesses = witnesses;
    this.division = division;
    this.state = state;
    this.stop = stop;
  }

  LogPosition position() {
    LogPosition executed = state.get();
    long last = division.getRaftLog().getNextIndex() - 1;
    return executed.toBuilder().setLast(Math.max(last, executed.getApplied())).build();
  }

  /** Why this master must not lead; empty if it may. */
  String oldLog() {
    LogPosition executed = state.get();
    if (!witnesses.isOld(executed.toBuilder().setLast(executed.getApplied()).build())) {
      // Network threads ask this at each refusal, and should not wait for the lock of Ratis' log.
      return "";
    }
    LogPosition own = position();
    return witnesses.isOld(own) ? OldLog.waiting(data, own.getLast()).getMessage() : "";
  }

  /** Fails unless this master may ask for votes. */
  void checkCandidate() throws IOException {
    String why = oldLog();
    if (!why.isEmpty()) {
      throw new IOException(why);
    }
  }

  /** Whether this log is old, and no other master with a vote could bring a newer one. */
  boolean isOldForGood() {
    RaftConfiguration group = division.getRaftConf();
    return group.getPreviousPeers().isEmpty()
        && group.getCurrentPeers().stream()
            .map(RaftPeer::getId)
            .toList()
            .equals(List.of(division.getId()))
        && witnesses.isOld(position());
  }

  /** Fails unless Ratis may see this message. */
  void check(RaftMessage head) throws IOException {
    obey(witnesses.judge(state.get(), head.getPosition()), head);
  }

  /**
   * Fails if this append would replace an executed entry. A new leader sends its first entries
   * before its lineage shows a fork.
   */
  void checkEntries(RaftMessage head, AppendEntriesRequestProto append) throws IOException {
    // Read before the term: a leader that is not outdated afterwards must have all these entries.
    long applied = state.get().getApplied();
    if (append.getLeaderTerm() < division.getInfo().getCurrentTerm()) {
      return;
    }
    for (LogEntryProto entry : append.getEntriesList()) {
      TermIndex own =
          entry.getIndex() <= applied ? division.getRaftLog().getTermIndex(entry.getIndex()) : null;
      if (own != null && own.getTerm() != entry.getTerm()) {
        obey(Verdict.FORKED, head);
      }
    }
  }

  private void obey(Verdict verdict, RaftMessage head) throws IOException {
    if (verdict == Verdict.ACCEPT) {
      return;
    }
    if (verdict != Verdict.REFUSE && isOfLeader(head)) {
      stop.accept(
          verdict == Verdict.FORKED
              ? OldLog.forked(data, head.getMaster())
              : OldLog.replaced(data, head.getMaster()));
    }
    throw new IOException("it knows of entries that master " + head.getMaster() + " lacks");
  }

  /** A stray master must not stop those that have another leader. */
  private boolean isOfLeader(RaftMessage head) {
    RaftPeerId leader = division.getInfo().getLeaderId();
    return (head.getKind() == RaftMessage.Kind.APPEND_ENTRIES
            || head.getKind() == RaftMessage.Kind.INSTALL_SNAPSHOT)
        && (leader == null || leader.toString().equals(head.getMaster()));
  }
}
