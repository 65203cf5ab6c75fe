package io.lockstep.repro;

import java.util.Locale;

/** What a storage daemon does when it is killed. Immutable. */
public enum CrashMoment {
  /** Nothing is written. */
  IDLE,
  /** Programs write and fsync. */
  WRITING,
  /** A snapshot was made just now: the files are kept for it, and the one before is deleted. */
  IN_A_SNAPSHOT,
  /** It is back, and receives what it missed. */
  IN_A_REBUILD,
  /** It was started just now, and is not ready yet. */
  IN_RECOVERY;

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', ' ');
  }
}
