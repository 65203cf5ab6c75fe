package io.lockstep.simulation.cluster;

import io.lockstep.metadata.catalogue.Restoring;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.LongStream;

/**
 * What survives the crash of a {@link ModelRaft}: the log, the newest term, and the vote in it.
 * Confined to the thread of the simulation.
 */
final class RaftDisk {
  /** An entry with the term of the leader that proposed it; Raft's own entries have no bytes. */
  static final class Entry {
    private final long term;
    private final byte[] bytes;

    Entry(long term, byte[] bytes) {
      this.term = term;
      this.bytes = bytes;
    }

    long term() {
      return term;
    }

    byte[] bytes() {
      return bytes;
    }
  }

  private static final long SYNC_NS = 400_000;

  final List<Entry> entries = new ArrayList<>();
  long term;
  String votedFor = "";

  /** The last entry that the master's store has. */
  long executed;

  boolean isMarkedOld;

  /** By the index of the empty entry at which the state was restored from a backup. */
  final Map<Long, Restoring> restores = new TreeMap<>();

  /** The index that the master sees for an entry. It jumps at each restore. */
  long indexAt(long entry) {
    long skipped = 0;
    for (Map.Entry<Long, Restoring> restore : restores.entrySet()) {
      long at = restore.getKey();
      if (at <= entry) {
        skipped = restore.getValue().raised(at + skipped) - at;
      }
    }
    return entry + skipped;
  }

  /** A new disk with the entries up to this {@link #indexAt index}. */
  RaftDisk upTo(long index) {
    RaftDisk copy = new RaftDisk();
    while (copy.last() < last() && indexAt(copy.last() + 1) <= index) {
      copy.add(entry(copy.last() + 1));
    }
    copy.restores.putAll(restores);
    copy.restores.keySet().removeIf(at -> at > copy.last());
    return copy;
  }

  /** Replaces all entries by those of a backup. */
  void restore(RaftDisk backup, Restoring restoring) {
    entries.clear();
    entries.addAll(backup.entries);
    restores.clear();
    restores.putAll(backup.restores);
    term = Math.max(term, termAt(last()));
    add(new Entry(termAt(last()), new byte[0]));
    restores.put(last(), restoring);
    executed = last();
    isMarkedOld = false;
  }

  RaftDisk copy() {
    RaftDisk copy = upTo(Long.MAX_VALUE);
    copy.term = term;
    copy.votedFor = votedFor;
    copy.executed = executed;
    copy.isMarkedOld = isMarkedOld;
    return copy;
  }

  /** Whether this disk has all entries of that one, and knows its term. */
  boolean covers(RaftDisk other) {
    return term >= other.term
        && last() >= other.last()
        && LongStream.rangeClosed(1, other.last())
            .allMatch(at ->
                termAt(at) == other.termAt(at)
                    && Arrays.equals(entry(at).bytes, other.entry(at).bytes));
  }

  long termAt(long index) {
    return index == 0 ? 0 : entry(index).term();
  }

  /** The entries count from 1. */
  Entry entry(long index) {
    return entries.get((int) index - 1);
  }

  long last() {
    return entries.size();
  }

  void add(Entry entry) {
    entries.add(entry);
  }

  /** How long the next sync takes. */
  static long syncNs(Random random) {
    return SYNC_NS / 2 + (long) (random.nextDouble() * SYNC_NS);
  }
}
