package io.lockstep.repro;

import java.util.Locale;

/** Whose decision a background worker makes when it leaves a mount. Immutable. */
public enum StormVariant {
  /** OpenZFS 2.3.1: the worker lowers the count of users, and does not check if it was the last. */
  ZFS_BEFORE,
  /** The last user tears the mount down, whoever that is. */
  LOCKSTEP;

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
