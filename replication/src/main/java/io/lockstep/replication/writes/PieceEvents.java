package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.PieceLabel;
import org.jspecify.annotations.Nullable;

/** Tells a large file what happens to one of its pieces (P26). Called on the agent. */
public interface PieceEvents {
  PieceEvents NONE = new PieceEvents() {};

  /** Whether the inode is a piece of a large file. */
  default boolean isPiece() {
    return false;
  }

  /** What the members store with each change, or null. */
  default @Nullable PieceLabel label() {
    return null;
  }

  /** The size of the whole file, if this piece is its first one and has that size. */
  default long fileSize(long pieceBytes) {
    return pieceBytes;
  }

  default void onGranted(Attributes attributes, boolean exclusive) {}

  /** The lease is to be released, or an operation needs it alone. */
  default void onWanted() {}

  default void onLost() {}

  default void onUncleanEnd() {}

  /** Accepted writes are lost. */
  default void onLoss(ErrorCode code) {}

  /** The report of this piece waits for {@code then}. */
  default void beforeReport(Runnable then) {
    then.run();
  }

  /** The end of this piece's lease waits for {@code then}. */
  default void beforeRelease(Runnable then) {
    then.run();
  }

  /** The piece is idle and not open. Returns false if the mount must still keep its state. */
  default boolean tryForget() {
    return true;
  }
}
