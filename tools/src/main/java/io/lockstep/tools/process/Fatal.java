package io.lockstep.tools.process;

import io.lockstep.core.AgentThread;
import io.lockstep.core.IoReason;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stops the process at once after a bug of its own or a failed store, because nothing that it does
 * afterwards can be trusted (I11). Immutable.
 */
public final class Fatal implements AgentThread.FailureHandler {
  public static final Fatal INSTANCE = new Fatal();

  private static final Logger LOG = LoggerFactory.getLogger(Fatal.class);
  private static final int EXIT_CODE = 70;

  private Fatal() {}

  /** Logs a bug with its stack trace, and an I/O error in one line. */
  @Override
  public void onFailure(String what, Throwable failure) {
    if (failure instanceof IOException reason) {
      String line = what + ": " + IoReason.of(reason);
      LOG.error("stopping: {}", line);
      System.err.println("lockstep: stopping: " + line);
    } else {
      LOG.error("stopping: {} failed", what, failure);
      System.err.println("lockstep: stopping: " + what + " failed: " + failure);
    }
    Runtime.getRuntime().halt(EXIT_CODE);
  }
}
