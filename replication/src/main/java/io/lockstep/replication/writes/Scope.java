package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;

/**
 * What one call may do to one piece of a file (P26). It is asked under the lease of that piece,
 * just before the change is accepted. Any thread may call; no method blocks.
 */
public interface Scope {
  Scope ANY = new Scope() {};

  /** Of a write that must fail with CONFLICT, and change nothing, unless it begins at the end. */
  Scope AT_END =
      new Scope() {
        @Override
        public boolean isAtEnd() {
          return true;
        }
      };

  /** How a change fails that does not belong to this piece alone. Programs never see that. */
  ErrorCode ELSEWHERE = ErrorCode.CROSS_DEVICE;

  /** False if the call has lost the lease of its file. */
  default boolean isValid() {
    return true;
  }

  /** Whether the call writes back pages of a mapping. */
  default boolean isMapped() {
    return false;
  }

  /** See {@link #AT_END}. */
  default boolean isAtEnd() {
    return false;
  }

  /** The offset of the piece in its file. */
  default long base() {
    return 0;
  }

  /**
   * Where a write goes in an object of this size; -1 = elsewhere.
   *
   * @param offset -1 = at the end of the file
   */
  default long place(long offset, long length, long size) {
    return offset < 0 ? size : offset;
  }

  /** Whether a truncation or allocation up to {@code end} concerns only this object. */
  default boolean mayReshape(long end, long size) {
    return true;
  }
}
