package io.lockstep.simulation.invariants;

import io.lockstep.simulation.check.SnapshotImage;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.work.ApplicationPool;
import java.util.List;

/**
 * Checks that each call returns after the faults (I10), and has the {@link History} judge what the
 * calls have seen. Confined to the thread of the simulation.
 */
public final class CallCheck implements Part {
  private final Run run;
  private final ApplicationPool pool;

  public CallCheck(Run run, ApplicationPool pool) {
    this.run = run;
    this.pool = pool;
    for (MountNode mount : run.cluster().mounts()) {
      mount
          .lapses()
          .listen((files, sinceNs) ->
              run.history().lapsed(mount.host().name() + "#" + mount.run(), files, sinceNs));
    }
  }

  @Override
  public void calm() {
    run.cluster().await("every operation to end", Run.RECOVERY_SECONDS, () -> pool.running() == 0);
  }

  @Override
  public void check() {
    run.history().violations().forEach(run.findings()::add);
  }

  @Override
  public List<SnapshotImage.Expectation> atCut() {
    return List.of(run.history().atCut());
  }
}
