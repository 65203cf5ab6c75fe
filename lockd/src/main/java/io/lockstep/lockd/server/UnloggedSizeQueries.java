package io.lockstep.lockd.server;

import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Glimpse;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Lets a writer answer a question about its file from memory, if no waiting request needs the size
 * in the log (P43). The lease table decides which requests an answer ends. Confined to the lockd
 * agent.
 */
final class UnloggedSizeQueries {
  /** By inode, for each waiting request: what the master has stored; empty = it needs the log. */
  private final Map<Long, List<Optional<Attributes>>> waiting = new HashMap<>();

  private @Nullable Glimpse answer;

  void onAsked(long inode, @Nullable Attributes stored) {
    waiting.computeIfAbsent(inode, _ -> new ArrayList<>()).add(Optional.ofNullable(stored));
  }

  /** Ends a request. Returns the writer's values, or null if it has sent none. */
  @Nullable Glimpse onAnswered(long inode, @Nullable Attributes stored) {
    waiting.get(inode).remove(Optional.ofNullable(stored));
    waiting.remove(inode, List.of());
    return answer;
  }

  /** What to send with a question; empty = the writer has to report. */
  Optional<Attributes> offer(long inode) {
    List<Optional<Attributes>> all = waiting.getOrDefault(inode, List.of());
    boolean needsLog = all.isEmpty() || all.contains(Optional.empty());
    return needsLog ? Optional.empty() : all.getLast();
  }

  /** The requests that {@code answering} ends get these values. */
  void deliver(Glimpse values, Runnable answering) {
    answer = values;
    try {
      answering.run();
    } finally {
      answer = null;
    }
  }
}
