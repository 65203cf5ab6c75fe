package io.lockstep.metadata.raft;

import io.lockstep.core.Agent;
import java.io.IOException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import org.apache.ratis.server.RaftServer;

/**
 * Reports the two threads of Ratis 3.3 that can end without an uncaught exception and without
 * stopping Ratis. The master would live on, and never serve (I11). Immutable.
 */
final class RatisThreads {
  private static final long LOOK_NS = TimeUnit.SECONDS.toNanos(1);

  private final RaftServer.Division division;
  private final BooleanSupplier electionsPaused;
  private final BiConsumer<String, Throwable> onFailure;

  /**
   * @param electionsPaused if so, Ratis becomes a candidate without beginning an election
   */
  RatisThreads(
      RaftServer.Division division,
      BooleanSupplier electionsPaused,
      BiConsumer<String, Throwable> onFailure) {
    this.division = division;
    this.electionsPaused = electionsPaused;
    this.onFailure = onFailure;
  }

  /**
   * The writer of the log is one long task of an executor, which drops its {@link Error}. That
   * executor has one thread, so a second task runs when the writer has ended.
   */
  void watchLogWriter() {
    try {
      RatisInternals.logWriter(division).execute(this::onLogWriterEnded);
    } catch (RejectedExecutionException _) {
      onLogWriterEnded();
    }
  }

  private void onLogWriterEnded() {
    if (division.getInfo().isAlive()) {
      onFailure.accept(
          "Ratis has failed",
          new IOException("the thread that writes the log has ended, and Ratis hides its error"));
    }
  }

  /**
   * After an exception, such as that of a full disk, Ratis ends the election and begins no other.
   */
  void watchElections(Agent agent) {
    if (hasAbandonedElection() && isConfirmed()) {
      onFailure.accept(
          "Ratis has failed",
          new IOException("it has given up an election, after the error that it has just logged"));
    } else {
      agent.schedule(LOOK_NS, () -> watchElections(agent));
    }
  }

  /** Ratis changes the role and starts its thread under this lock. */
  private boolean isConfirmed() {
    return RatisInternals.locked(division, this::hasAbandonedElection);
  }

  private boolean hasAbandonedElection() {
    return division.getInfo().isCandidate()
        && !electionsPaused.getAsBoolean()
        && !RatisInternals.runsElection(division)
        && division.getInfo().isAlive();
  }
}
