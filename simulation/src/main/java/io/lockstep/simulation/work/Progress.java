package io.lockstep.simulation.work;

/**
 * Counts the steps of all applications of a run, and says when they have done enough. Confined to
 * the thread of the simulation and its fibers.
 */
public final class Progress {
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

  public int ended() {
    return ended;
  }

  public int failed() {
    return failed;
  }

  public boolean isDone() {
    return begun >= operations || stopped;
  }

  /** No application begins another step. */
  public void stop() {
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

  public void forbidKills() {
    kills = false;
  }

  void onBegin() {
    begun++;
  }

  public void onEnd() {
    ended++;
  }

  public void onFailure() {
    failed++;
  }
}
