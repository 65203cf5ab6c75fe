package io.lockstep.metadata.server.sets;

import io.lockstep.core.Token;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.ChangeTimes;
import io.lockstep.wire.posix.Layouts;
import org.jspecify.annotations.Nullable;

/** Dates the last write to a file whose writer did not report it (P27). Immutable. */
final class SettledTime {
  private SettledTime() {}

  /**
   * The time of the last write, or null if the master's times stay.
   *
   * @param copy with its mtime by the leader's clock
   * @param writer the token of the dirty mark; NONE without one
   */
  static @Nullable Timestamp of(Attributes known, ObjectState copy, Token writer, long nowNs) {
    long ctimeNs = Convert.nanos(known.getCtime());
    // A chmod or rename raises the ctime alone, and an application may choose a future mtime.
    long knownNs = Math.min(Convert.nanos(known.getMtime()), ctimeNs);
    long copyNs = Convert.nanos(copy.getMtime());
    if (ChangeTimes.isInFuture(knownNs, nowNs)) {
      return Convert.timestamp(copyNs == 0 ? nowNs : copyNs);
    }
    if (copyNs != 0 && copyNs > knownNs) {
      return copy.getMtime();
    }
    boolean missed =
        Convert.token(known.getSizeToken()).isOlderThan(writer)
            || copy.getTruncated()
            || (!writer.equals(Token.NONE) && Layouts.objectSize(known) != copy.getSize());
    if (!missed) {
      return null;
    }
    // The write must show anyway. Either the disk's times are too coarse, or its clock was set.
    boolean wasSet = ChangeTimes.isInFuture(knownNs, copyNs);
    return Convert.timestamp(wasSet ? nowNs : Math.min(ctimeNs + 1, nowNs));
  }
}
