package io.lockstep.metadata.raft;

import io.lockstep.metadata.store.MasterDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;

/**
 * Which entries the log of a stopped master has, from its last gap on. Immutable.
 *
 * @param terms each term by its first entry
 * @param lastIndex -1 if the log is empty
 */
record LogOutline(NavigableMap<Long, Long> terms, long lastIndex) {
  static LogOutline of(MasterDirectory directory) throws IOException {
    NavigableMap<Long, Long> terms = new TreeMap<>();
    long lastIndex = -1;
    for (Path file : LogRepair.segments(directory).values()) {
      for (LogEntryProto entry : LogRepair.entries(file)) {
        if (entry.getIndex() != lastIndex + 1) {
          terms.clear();
        }
        if (terms.isEmpty() || terms.lastEntry().getValue() != entry.getTerm()) {
          terms.put(entry.getIndex(), entry.getTerm());
        }
        lastIndex = entry.getIndex();
      }
    }
    return new LogOutline(terms, lastIndex);
  }

  /** 0 if the log is empty. */
  long firstIndex() {
    return terms.isEmpty() ? 0 : terms.firstKey();
  }

  boolean endsBefore(TermIndex state) {
    return lastIndex < state.getIndex();
  }

  /** Whether the log has the last entry of this state, or begins right after it. */
  boolean continues(TermIndex state) {
    Map.Entry<Long, Long> term = terms.floorEntry(state.getIndex());
    return term == null
        ? terms.containsKey(state.getIndex() + 1)
        : !endsBefore(state) && term.getValue() == state.getTerm();
  }
}
