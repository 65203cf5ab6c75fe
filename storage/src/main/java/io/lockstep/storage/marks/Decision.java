package io.lockstep.storage.marks;

import io.lockstep.core.ErrorCode;

/** The answer of {@link MarkRules} to a request that concerns marks. Immutable. */
public sealed interface Decision {
  /** The request is refused, and nothing has changed. */
  record Refuse(ErrorCode code) implements Decision {}

  /**
   * The request may go on.
   *
   * @param marks the object's marks from now on
   * @param persist whether the stored marks have changed. They must then be durable before the
   *     request is executed or answered
   */
  record Admit(ObjectMarks marks, boolean persist) implements Decision {}

  /** The marks from now on, where the request cannot have been refused. */
  default ObjectMarks admitted() {
    return ((Admit) this).marks();
  }
}
