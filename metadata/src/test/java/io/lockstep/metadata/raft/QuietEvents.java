package io.lockstep.metadata.raft;

import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.Reply;
import java.util.List;

/** Ignores the events of a log that a test does not override. */
interface QuietEvents extends RaftEvents {
  @Override
  default void onApplied(LogEntry entry, List<Reply> replies, long index) {}

  @Override
  default void onLeading() {}

  @Override
  default void onFollowing() {}
}
