package io.lockstep.system.yardstick;

import static io.lockstep.core.Need.CONTROL_GROUPS;
import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertAll;

import io.lockstep.core.Needs;
import io.lockstep.system.rig.FaultCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.yardstick.Scene.Fault;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * What ext4 keeps, a mount keeps. Both play the same scenes before the same checker, so the run on
 * ext4 shows that the checker asks for nothing more.
 */
@Tag("long")
@Needs({ROOT, FUSE, LOOP_DEVICES, CONTROL_GROUPS})
class YardstickIT {
  private static final long SEED = Long.getLong("seed", Long.getLong("chance", 1));
  private static final int SERVERS = Integer.getInteger("yardstick.servers", 1);
  private static final int RANDOM_SCENES = Integer.getInteger("yardstick.scenes", 0);
  private static final List<Fault> FAULTS =
      Stream.of(System.getProperty("yardstick.faults", "OUTAGE,FULL,POWER").split(","))
          .map(Fault::valueOf)
          .toList();

  /** A mount writes behind only while each member has 1 GiB free. */
  private static final long DISK_BYTES = 2L << 30;

  private static final List<Habit> ALL = List.of(Habit.values());

  /** Without the programs that make the most calls. */
  private static final List<Habit> LIGHT =
      ALL.stream().filter(habit -> habit != Habit.GIT && habit != Habit.DPKG).toList();

  private static final String NO_SYNC = "";
  private static final String SYNCFS = "sync -f .";

  /**
   * Plain {@code sync} would disturb the tests that run beside this one, so it must be asked for.
   */
  private static final String SYNC = System.getProperty("yardstick.sync", SYNCFS);

  @Test
  @Tag("soak")
  void ext4PassesEveryScene() throws Exception {
    try (TestCluster owner = TestCluster.empty("ext4")) {
      playAll(Subject.Ext4.make(owner), owner);
    }
  }

  @Test
  void mountPassesEveryScene() throws Exception {
    try (FaultCluster faults = FaultCluster.start(2, DISK_BYTES, SERVERS)) {
      playAll(new Subject.Mounts(faults), faults.cluster());
    }
  }

  @Test
  void syncThatDoesNothingIsFound() throws Exception {
    try (TestCluster owner = TestCluster.empty("ext4")) {
      Subject ext4 = Subject.Ext4.make(owner);
      Scene scene = new Scene(Fault.POWER, "true", List.of(Habit.CP), SEED);
      assertThatThrownBy(() -> scene.play(ext4, owner.top())).hasMessageContaining("CP/");
    }
  }

  private static void playAll(Subject subject, TestCluster owner) {
    System.out.println("seed " + SEED);
    try {
      assertAll(scenes().stream().map(scene -> () -> scene.play(subject, owner.top())));
    } catch (AssertionError e) {
      owner.fail();
      throw e;
    }
  }

  /** Without random scenes, one power cut is all. The simulator has the other faults. */
  private static List<Scene> scenes() {
    if (RANDOM_SCENES == 0) {
      return List.of(new Scene(Fault.POWER, SYNCFS, LIGHT, SEED + 1));
    }
    List<Scene> scenes =
        new ArrayList<>(
            List.of(
                new Scene(Fault.OUTAGE, NO_SYNC, ALL, SEED),
                new Scene(Fault.FULL, NO_SYNC, ALL, SEED),
                new Scene(Fault.POWER, NO_SYNC, ALL, SEED),
                new Scene(Fault.POWER, SYNCFS, ALL, SEED + 1),
                new Scene(Fault.FULL, SYNCFS, ALL, SEED + 1)));
    Random random = new Random(SEED);
    for (int i = 0; i < RANDOM_SCENES; i++) {
      scenes.add(randomScene(FAULTS.get(i % FAULTS.size()), random));
    }
    scenes.removeIf(scene -> !FAULTS.contains(scene.fault()));
    return scenes;
  }

  /**
   * Leaves out some habits, because one program's {@code fsync} can hide another's loss. Two stay,
   * so that some file grows, and some file can be judged without a sync.
   */
  private static Scene randomScene(Fault fault, Random random) {
    List<Habit> habits =
        ALL.stream()
            .filter(habit -> habit == Habit.APPEND || habit == Habit.SED || random.nextBoolean())
            .toList();
    String sync = List.of(NO_SYNC, NO_SYNC, SYNCFS, SYNC).get(random.nextInt(4));
    return new Scene(fault, sync, habits, random.nextLong());
  }
}
