package io.lockstep.fs.calls;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;

/**
 * Sends requests to the master. Calls block; any thread may call. A code other than OK is thrown as
 * an {@link Outcome}.
 */
public interface MasterPort {
  /** A query, or a message that may be executed twice. */
  Reply ask(Request request, long timeoutNs) throws Outcome;

  /** Like {@link #ask}, but a refusal is returned as a reply, not thrown. */
  default Reply askAny(Request request, long timeoutNs) throws Outcome {
    try {
      return ask(request, timeoutNs);
    } catch (Outcome e) {
      return Replies.failure(e.code(), e.getMessage());
    }
  }

  /** A mutation, executed once however often it is sent (P11). */
  Reply mutate(Request.Builder request, long timeoutNs) throws Outcome;

  /** Whether no master has answered for some seconds. Does not block. */
  default boolean isSilent() {
    return false;
  }

  /** The feature level of the cluster, as far as it is known (P19). Does not block. */
  default int level() {
    return FeatureLevel.OLDEST_SERVED;
  }
}
