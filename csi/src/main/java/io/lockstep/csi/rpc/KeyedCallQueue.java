package io.lockstep.csi.rpc;

import io.grpc.StatusException;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Runs the calls about one thing one after another. Guarded by its concurrent set. */
public final class KeyedCallQueue {
  /** What a call does in its turn. */
  public interface Work<T> {
    T run() throws StatusException, Outcome, UserError, IOException;
  }

  private final Set<String> taken = ConcurrentHashMap.newKeySet();

  public <T> T run(String subject, Work<T> work)
      throws StatusException, Outcome, UserError, IOException {
    CallDeadline patience = new CallDeadline();
    while (!taken.add(subject)) {
      patience.pause("another call about " + subject + " is under way");
    }
    try {
      return work.run();
    } finally {
      taken.remove(subject);
    }
  }
}
