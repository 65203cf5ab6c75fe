package io.lockstep.system.faults;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static io.lockstep.system.rig.FaultCluster.VOLUME;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests with real processes that a damaged disk costs only its own copy, even with a crash. */
@Tag("long")
@Needs({ROOT, FUSE, LOOP_DEVICES})
class DamageRunIT {
  /** For how long random steps are begun; 0 = only {@link #STEPS} run. */
  private static final int SECONDS = Integer.getInteger("damage.seconds", 0);

  private static final String STEPS =
      System.getProperty("damage.steps", "BTRFS:LAYER:BAD_SECTOR:NONE:RUNNING");

  private final long seed = Long.getLong("seed", Long.getLong("chance", 1));
  private final DamageTally tally = new DamageTally();

  @Test
  void damagedDiskCostsOnlyItsOwnCopy() throws Exception {
    System.out.println("damage with seed " + seed);
    try (TestCluster cluster = TestCluster.empty("damage")) {
      try {
        run(cluster);
      } catch (Exception | AssertionError e) {
        String where = "seed " + seed + ", logs in " + keepLogs(cluster);
        throw new AssertionError(e.getMessage() + " (" + where + ")", e);
      } finally {
        System.out.println(tally.table());
      }
    }
    assertThat(tally.hasMetAny()).as("INCONCLUSIVE: no damaged sector was read").isTrue();
  }

  private void run(TestCluster cluster) throws Exception {
    DriveCluster machines = new DriveCluster(cluster);
    cluster.createVolume(VOLUME, DriveCluster.ALL.size());
    Path reads = cluster.beginMount("mount-b", VOLUME);
    Path writes = cluster.mount("mount-a", VOLUME);
    cluster.ready("mount-b");
    try (LoadProcess load = LoadProcess.startSynced(cluster, writes, reads, seed)) {
      steps().forEach(new DamageRun(cluster, machines, load, tally, seed)::run);
      load.end();
    }
  }

  private Stream<DamageStep> steps() {
    if (SECONDS == 0) {
      return DamageStep.parse(STEPS).stream();
    }
    Random random = new Random(seed);
    long deadlineNs = System.nanoTime() + TimeUnit.SECONDS.toNanos(SECONDS);
    return Stream.generate(() -> DamageStep.round(random))
        .flatMap(List::stream)
        .takeWhile(step -> System.nanoTime() - deadlineNs < 0);
  }

  /** Copies the logs, and what the cluster says of itself, to a place that is not swept. */
  private static Path keepLogs(TestCluster cluster) throws Exception {
    Path kept = Path.of("target").resolve(cluster.top().getFileName()).toAbsolutePath();
    TestCluster.shell(
        "mkdir -p \"$2\"; cd \"$1\"; cp log/* \"$2\" && ls -lRH master* storage* >\"$2/files\" || true",
        cluster.top(),
        kept);
    for (String command : List.of("doctor", "events", "heal status", "master list")) {
      Said said = cluster.lockstep(command.split(" ", -1));
      Files.writeString(kept.resolve(command.replace(' ', '-')), said.out() + said.err());
    }
    return kept;
  }
}
