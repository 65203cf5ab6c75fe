package io.lockstep.simulation.faults;

import java.util.EnumSet;
import java.util.Set;

/** The kinds of faults. Each seed turns on some of them. */
public enum Fault {
  /** Single messages vanish. */
  LOSS,
  /** Messages arrive twice, except those that the transport delivers once (P11). */
  DUPLICATION,
  /** Connections break. */
  BREAKAGE,
  /** Messages are slow, and a few are very slow. */
  DELAY,
  /** Nothing gets through in one direction for a while. */
  CUT,
  /** A storage daemon is killed. */
  STORAGE_KILL,
  /** A storage daemon's machine loses power, also in the middle of a step. */
  STORAGE_POWER,
  /** All storage daemons lose power. With MASTER_KILL, the masters may die with them. */
  BLACKOUT,
  /** A process stands still for a while. */
  PAUSE,
  /** A mount is killed. */
  MOUNT_KILL,
  /** The master is killed, and lockd with it. */
  MASTER_KILL,
  /** A sync of data or of rows fails. */
  SYNC_FAILURE,
  /** A disk is slow for a while. */
  SLOW_DISK,
  /** One disk, or each, runs out of bytes or inodes for a while, in the middle of a step. */
  FULL_DISK,
  /** A bit of an object changes on the disk. */
  BIT_FLIP,
  /** Clocks go wrong: a little too fast or slow, and the wall clock jumps. */
  CLOCKS,
  /**
   * There are three masters. The one that leads is killed, stands still, sleeps together with a
   * mount, is cut off from the others or from everybody, or hands over, perhaps while its answers
   * are under way.
   */
  ELECTIONS,
  /** Connections stall and several processes die, just when a chosen kind of request is sent. */
  AIMED,
  /** Requests of any kind are held for up to 40 s, or their senders or receivers die. */
  TRAPS,
  /** A machine with a mount, a master and a storage daemon loses power or its network. */
  MACHINE,
  /** Single kills and failed syncs do not spare the last member in step. */
  LAST_MEMBER,
  /** A few outages overlap while the applications work, and more of them hit the recovery. */
  STORM,
  /** Some ways between hosts are much slower than others. */
  SLOW_LINKS,
  /** The next sync of an object fails on each disk, and nobody restarts a daemon for that. */
  COMMON_SYNC_FAILURE;

  /** The default faults of a simulation. */
  public static Set<Fault> usual() {
    return EnumSet.complementOf(
        EnumSet.of(
            BIT_FLIP, AIMED, TRAPS, MACHINE, LAST_MEMBER, STORM, SLOW_LINKS, COMMON_SYNC_FAILURE));
  }
}
