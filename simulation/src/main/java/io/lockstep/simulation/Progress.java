package io.lockstep.simulation;

/**
 * Counts the steps of all applications of a run, and says when they have done enough. Confined to
 * the thread of the simulation and its fibers.
 */
final class Progress {
  private final int operations;
  private int begun;
  private int ended;
  private int failed;
  private boolean stopped;
  private boolean kills = true;

  /**
   * @param operations after so many no application begins another step
   */
  Progress(int operations) {
    this.operations = operations;
  }

  int ended() {
    return ended;
  }

  int failed() {
    return failed;
  }

  boolean isDone() {
    return begun >= operations || stopped;
  }

  /** No application begins another step. */
  void stop() {
    stopped = true;
  }

  /** The applications may do as many steps again. */
  void resume() {
    begun = 0;
    stopped = false;
  }

  /** Whether a waiting call may be killed. */
  boolean allowsKills() {
    return kills;
  }

  void forbidKills() {
    kills = false;
  }

  void onBegin() {
    begun++;
  }

  void onEnd() {
    ended++;
  }

  void onFailure() {
    failed++;
  }
}
