package io.lockstep.metadata.raft;

import io.lockstep.wire.message.LogEntry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;

/**
 * Checks that what real masters confirm stays (P52). An entry counts as confirmed when the first
 * master executes it. Guarded by its monitor, under which it takes only that of a disk.
 */
final class Confirmations {
  static final String NO_MAJORITY = "is flushed on no majority";

  /**
   * @param term of the master that executed it first, so at least that in which it was committed
   */
  private record Confirmed(TermIndex at, LogEntry entry, long term) {}

  /** The log of a leader when it sent its first append. */
  private record Leader(String name, long term, Map<Long, TermIndex> log, long checkpoint) {
    boolean has(TermIndex entry) {
      TermIndex own = log.get(entry.getIndex());
      return own == null ? entry.getIndex() <= checkpoint : own.equals(entry);
    }
  }

  private final Map<String, FaultyMachine> machines;
  private final Map<Long, Confirmed> confirmed = new HashMap<>();
  private final Map<Long, Leader> leaders = new HashMap<>();
  private final List<String> violations = new ArrayList<>();

  Confirmations(Map<String, FaultyMachine> machines) {
    this.machines = machines;
  }

  synchronized void onExecuting(String name, TermIndex at, LogEntry entry) {
    Confirmed now = new Confirmed(at, entry, machines.get(name).term());
    Confirmed first = confirmed.putIfAbsent(at.getIndex(), now);
    if (first == null) {
      List<String> disks =
          machines.keySet().stream().filter(each -> machines.get(each).disk.has(at)).toList();
      if (disks.size() <= machines.size() / 2) {
        onViolation(name + " confirms entry " + at + ", which " + NO_MAJORITY + ": " + disks);
      }
      leaders.values().forEach(leader -> compare(leader, now));
    } else if (!first.at().equals(at) || !first.entry().equals(entry)) {
      onViolation(name + " executes entry " + at + " in place of the confirmed " + first.at());
    }
    if (!machines.get(name).disk.has(at)) {
      onViolation(name + " executes entry " + at + ", which its own disk lacks");
    }
  }

  /** A follower tells its leader that it has this entry. */
  void onAcknowledged(String name, TermIndex entry) {
    if (!machines.get(name).disk.hasHad(entry)) {
      onViolation(name + " acknowledges entry " + entry + " before it is flushed");
    }
  }

  /** A leader sends an append. */
  void onLeading(String name, long term, RaftLog log) {
    synchronized (this) {
      if (leaders.containsKey(term) && leaders.get(term).name().equals(name)) {
        return;
      }
    }
    Map<Long, TermIndex> entries = new HashMap<>();
    LongStream.range(Math.max(0, log.getStartIndex()), log.getNextIndex())
        .forEach(index -> entries.put(index, log.getTermIndex(index)));
    Leader leader = new Leader(name, term, entries, log.getSnapshotIndex());
    synchronized (this) {
      Leader other = leaders.put(term, leader);
      if (other != null && !other.name().equals(name)) {
        onViolation(name + " and " + other.name() + " both lead in term " + term);
      }
      confirmed.values().forEach(entry -> compare(leader, entry));
    }
  }

  private void compare(Leader leader, Confirmed entry) {
    if (leader.term() > entry.term() && !leader.has(entry.at())) {
      onViolation(
          "%s leads in term %d, and lacks the confirmed entry %s"
              .formatted(leader.name(), leader.term(), entry.at()));
    }
  }

  synchronized void onViolation(String text) {
    violations.add(text);
  }

  synchronized List<String> violations() {
    return List.copyOf(violations);
  }

  synchronized int count() {
    return confirmed.size();
  }

  synchronized int leaders() {
    return leaders.size();
  }
}
