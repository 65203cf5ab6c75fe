package io.lockstep.metadata.server.names;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.message.Attributes;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Knows whether the stored size of a file may be outdated, because another session writes it, or it
 * is being settled. The size of a large file also depends on its tail, which has a lease of its own
 * (P26). Immutable.
 *
 * @param states pins the newest state; null once the master is closed
 */
record HeldSizes(Supplier<KvStore.@Nullable Snapshot> states, Namespace namespace, Lockd lockd) {
  boolean isHeldElsewhere(long session, Attributes file) {
    return lockd.isHeldElsewhere(session, file.getInode()) || heldTail(session, file) != null;
  }

  /** The tail of the file, if that is a segment whose size may be outdated. */
  @Nullable Attributes heldTail(long session, Attributes file) {
    if (file.getLayout().getTail() == 0) {
      return null;
    }
    try (KvStore.Snapshot state = states.get()) {
      Attributes tail = state == null ? null : namespace.tail(state, file);
      return tail != null && lockd.isHeldElsewhere(session, tail.getInode()) ? tail : null;
    }
  }

  /** {@code then} gets OK when the log has the size of this file or segment. */
  void await(long session, Attributes piece, long timeoutNs, Consumer<ErrorCode> then) {
    if (piece.getSegment()) {
      RareBranch.TAIL_AWAITED.reach();
    }
    lockd.settleAttributes(session, piece.getInode(), piece.getSet(), timeoutNs, then);
  }
}
