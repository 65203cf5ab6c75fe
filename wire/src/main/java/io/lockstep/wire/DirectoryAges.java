package io.lockstep.wire;

import io.lockstep.wire.message.DirectoryAge;

/** Compares the directory of a storage daemon with what the log remembers (P30, P55). Immutable. */
public final class DirectoryAges {
  private DirectoryAges() {}

  /** Whether the directory has been further than it is now. */
  public static boolean isBehind(DirectoryAge own, DirectoryAge remembered) {
    boolean repeatsRun =
        own.getIncarnation() == remembered.getIncarnation()
            && remembered.getStartedNs() != 0
            && own.getStartedNs() != remembered.getStartedNs();
    // Within a run, the log may know of a later moment than the message does.
    boolean forgot =
        own.getIncarnation() > remembered.getIncarnation()
            && own.hasTally()
            && own.getTally() < remembered.getTally();
    return own.getStamp() < remembered.getStamp()
        || own.getIncarnation() < remembered.getIncarnation()
        || repeatsRun
        || forgot;
  }
}
