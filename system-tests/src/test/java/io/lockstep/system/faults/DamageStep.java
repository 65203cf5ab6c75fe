package io.lockstep.system.faults;

import io.lockstep.system.rig.Drive.Filesystem;
import io.lockstep.system.rig.Drive.Harm;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;

/**
 * One injury of a {@link DamageRun}, and the crash that comes with it. Immutable.
 *
 * @param machine each machine is named after its filesystem
 */
record DamageStep(Filesystem machine, DamageTarget target, Harm harm, Crash crash, Moment moment) {
  enum Crash {
    NONE,
    KILL,
    POWER_CUT,
    KILL_ALL,
    POWER_CUT_ALL;

    boolean hitsAll() {
      return this == KILL_ALL || this == POWER_CUT_ALL;
    }

    boolean cutsPower() {
      return this == POWER_CUT || this == POWER_CUT_ALL;
    }
  }

  /** The state of the file's process when the damage happens. */
  enum Moment {
    RUNNING,
    DOWN
  }

  /** Each kind of file once, and users' bytes more often, in a random order. */
  static List<DamageStep> round(Random random) {
    List<DamageTarget> targets = new ArrayList<>(List.of(DamageTarget.values()));
    targets.addAll(Collections.nCopies(4, DamageTarget.OBJECT));
    targets.add(DamageTarget.LAYER);
    Collections.shuffle(targets, random);
    return targets.stream().map(target -> draw(target, random)).toList();
  }

  private static DamageStep draw(DamageTarget target, Random random) {
    Crash crash = any(Crash.values(), random);
    Moment moment = crash == Crash.NONE ? Moment.RUNNING : any(Moment.values(), random);
    return new DamageStep(
        any(Filesystem.values(), random), target, any(Harm.values(), random), crash, moment);
  }

  private static <T> T any(T[] values, Random random) {
    return values[random.nextInt(values.length)];
  }

  /** Reads steps as {@link #toString} prints them, with commas between. */
  static List<DamageStep> parse(String steps) {
    return Stream.of(steps.split(",", -1))
        .map(step -> step.split(":", -1))
        .map(words ->
            new DamageStep(
                Filesystem.valueOf(words[0]),
                DamageTarget.valueOf(words[1]),
                Harm.valueOf(words[2]),
                Crash.valueOf(words[3]),
                Moment.valueOf(words[4])))
        .toList();
  }

  /** The process whose file is damaged. */
  String role() {
    return target.isOfMaster() ? DriveCluster.master(machine) : DriveCluster.storage(machine);
  }

  @Override
  public String toString() {
    return machine + ":" + target + ":" + harm + ":" + crash + ":" + moment;
  }
}
