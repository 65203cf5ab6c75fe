package io.lockstep.simulation.outage;

import io.lockstep.core.Outcome;
import io.lockstep.simulation.cluster.MountNode;

/**
 * A file or directory that one program changes, and its model. Confined to the simulation and its
 * fibers.
 */
interface Job {
  /** Reads and judges. Returns what it has found, in words. */
  interface Look {
    /**
     * @param directory that of the round, perhaps in a snapshot
     */
    String take(HardMountProgram reader, long directory) throws Outcome;
  }

  MountNode owner();

  /** On the owner's mount, before the faults. */
  void prepare(HardMountProgram program, long directory) throws Outcome;

  /** Makes changes until the faults are over, a call fails, or another mount interferes. */
  void work(HardMountProgram program) throws Outcome;

  /** Notes what any mount must see from now on. */
  Look beginLook();

  /** On another mount, at most once: changes or locks what the owner uses. */
  void intrude(HardMountProgram intruder) throws Outcome;

  /** Judges what is left when all programs have ended, and all mounts have synced. */
  void judge(HardMountProgram reader) throws Outcome;
}
