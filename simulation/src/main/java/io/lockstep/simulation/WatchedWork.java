package io.lockstep.simulation;

import io.lockstep.core.Outcome;
import io.lockstep.simulation.watched.WatchedFiles;

/**
 * Runs one program of the {@link WatchedFiles} in each step. Confined to the fiber of its
 * application.
 */
record WatchedWork(Application app, WatchedFiles files) implements Application.Work {
  @Override
  public void step() {
    try {
      files.runProgram(app.mount, app.name(), app.chance);
    } catch (Outcome e) {
      app.fail("work on the watched files", e);
    }
  }

  @Override
  public void end() {}

  @Override
  public boolean mayBeKilled() {
    return false;
  }
}
