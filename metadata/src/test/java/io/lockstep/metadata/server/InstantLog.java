package io.lockstep.metadata.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.raft.RaftEvents;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** Executes each entry at once, also of a master that does not lead. */
public final class InstantLog implements ReplicatedLog {
  public final MemoryKvStore store = new MemoryKvStore();
  final List<LogEntry> entries = new ArrayList<>();
  final RaftEvents events;

  /** Entries that fail without being executed. */
  Predicate<LogEntry> refused = entry -> false;

  /** Entries that fail although they are executed. */
  Predicate<LogEntry> unconfirmed = entry -> false;

  public InstantLog(RaftEvents events) {
    this.events = events;
  }

  @Override
  public void propose(LogEntry entry, Handler handler) {
    if (refused.test(entry)) {
      handler.onFailed(ErrorCode.NOT_LEADER, "refused");
      return;
    }
    entries.add(entry);
    try (KvStore.Batch batch = store.begin()) {
      List<Reply> replies = events.apply(batch, entry, entries.size());
      batch.commit();
      events.onApplied(entry, replies, entries.size());
      if (unconfirmed.test(entry)) {
        handler.onFailed(ErrorCode.NOT_LEADER, "unconfirmed");
      } else {
        handler.onExecuted(replies);
      }
    }
  }

  @Override
  public KvStore.Snapshot snapshot() {
    return store.snapshot();
  }

  @Override
  public long appliedIndex() {
    return entries.size();
  }

  @Override
  public long cluster() {
    return 1;
  }

  @Override
  public void start() {
    events.onLeading();
  }

  @Override
  public void close() {}
}
