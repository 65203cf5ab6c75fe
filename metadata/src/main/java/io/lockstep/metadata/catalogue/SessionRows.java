package io.lockstep.metadata.catalogue;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;

/** Deletes what the log keeps for a session. Immutable. */
final class SessionRows {
  private SessionRows() {}

  static void endSession(KvTransaction state, long session) {
    state.delete(Keys.of(Tables.SESSION, session));
    Answers.forget(state, session);
    Delegations.forget(state, session);
  }
}
