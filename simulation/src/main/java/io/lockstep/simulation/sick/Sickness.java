package io.lockstep.simulation.sick;

import io.lockstep.simulation.world.Chance;
import java.util.List;

/** What is wrong during one round. The last three must raise no alarm. */
public enum Sickness {
  /** The machine's switch port loses jumbo frames in both directions. */
  NO_LARGE_FRAMES(Sickness.FRAME, Sickness.FRAME),
  /** The machine receives only small messages. */
  RECEIVES_NO_LARGE_FRAMES(Sickness.FRAME, Sickness.ANY),
  /** Only its small messages reach the others. */
  SENDS_NO_LARGE_FRAMES(Sickness.ANY, Sickness.FRAME),
  /** Its messages arrive, but it gets none. */
  RECEIVES_NOTHING(0, Sickness.ANY),
  /** It gets messages, but its own are lost. */
  SENDS_NOTHING(Sickness.ANY, 0),
  /** Its storage daemon's disk takes up to some seconds for a flush. */
  SLOW_DISK,
  /** It has a sound hard disk among SSDs. */
  HARD_DISK,
  /** Another program keeps its disk busy. */
  BUSY_DISK,
  /** The disks of all machines get slow at once. */
  ALL_DISKS_SLOW;

  private static final int FRAME = 1448;
  private static final int ANY = Integer.MAX_VALUE;

  final int receivedBytesMax;
  final int sentBytesMax;

  Sickness() {
    this(ANY, ANY);
  }

  Sickness(int receivedBytesMax, int sentBytesMax) {
    this.receivedBytesMax = receivedBytesMax;
    this.sentBytesMax = sentBytesMax;
  }

  /** That of a seed. */
  public static Sickness of(Chance chance) {
    return chance.oneIn("slow disk", 6) ? SLOW_DISK : chance.pick("sickness", List.of(values()));
  }

  public boolean isOfLink() {
    return Math.min(receivedBytesMax, sentBytesMax) < ANY;
  }

  public boolean deservesAlarm() {
    return isOfLink() || this == SLOW_DISK;
  }
}
