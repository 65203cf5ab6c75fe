package io.lockstep.lockd.lease;

import io.lockstep.core.RetryPause;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The leases of one inode that were ended by force and whose former holders have not confirmed it
 * yet. The message to each holder is repeated with growing pauses. A holder that never answers
 * loses its session. Confined to the agent of its table.
 */
final class UnacknowledgedRevocations {
  private record Clear(long lease, long sinceNs, RetryPause repeat) {}

  private final long inode;
  private final LeaseLedger book;
  private final Map<Long, Clear> bySession = new LinkedHashMap<>();

  UnacknowledgedRevocations(long inode, LeaseLedger book) {
    this.inode = inode;
    this.book = book;
  }

  boolean isEmpty() {
    return bySession.isEmpty();
  }

  void add(long session, long lease, long nowNs) {
    LeaseLimits limits = book.limits;
    RetryPause repeat = RetryPause.begun(limits.recallPauseNs(), limits.recallPauseMaxNs(), nowNs);
    bySession.put(session, new Clear(lease, nowNs, repeat));
    book.link(session, inode);
    book.emit(new LeaseEffect.TellCleared(session, inode, lease));
  }

  boolean contains(long session) {
    return bySession.containsKey(session);
  }

  /** The session has confirmed that it no longer holds this lease, or any older one. */
  void onKnown(long session, long lease) {
    Clear clear = bySession.get(session);
    if (clear != null && clear.lease <= lease) {
      bySession.remove(session);
    }
  }

  void forget(long session) {
    bySession.remove(session);
  }

  void onTick(long nowNs) {
    bySession.forEach((session, clear) -> {
      if (!clear.repeat.tryRepeat(nowNs)) {
        return;
      }
      book.emit(new LeaseEffect.TellCleared(session, inode, clear.lease));
      if (nowNs - clear.sinceNs >= book.limits.recallLimitNs()) {
        book.emit(
            new LeaseEffect.AskEndSession(
                session, "it does not hear that lease " + clear.lease + " was cleared"));
      }
    });
  }
}
