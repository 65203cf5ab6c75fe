package io.lockstep.storage.repair;

/** The values in the tables of {@link Question}. All other columns have yes or no. Immutable. */
public final class Columns {
  /** As {@link io.lockstep.storage.marks.Copy}, or a tombstone. */
  enum Content {
    WHOLE,
    HALF,
    LOST,
    MISSING,
    DELETED
  }

  /** Who owns the copy, as seen by one repair. */
  enum Owner {
    NOBODY,
    SELF,
    HEAL,
    SETTLING
  }

  /** What a member has missed while it was out of step (P2). */
  enum Missed {
    NOTHING,
    SYNC,
    WRITE
  }

  /** The age of the dirty mark at the end of a heal. */
  enum Mark {
    /** The member knows a newer token. */
    ENDED,
    /** The heal found it, and no mount has written since. */
    LISTED,
    CURRENT
  }

  /** What has met a stopped file: a mount on a healing member, a repair, or a seal. */
  public enum Cause {
    CHANGE,
    REPAIR,
    SEAL
  }

  private Columns() {}

  static Object[] values(String column) {
    return switch (column) {
      case "step" -> Repair.Step.values();
      case "kind" -> Repair.Kind.values();
      case "bytes" -> CopyState.Bytes.values();
      case "copy" -> Content.values();
      case "owner" -> Owner.values();
      case "missed" -> Missed.values();
      case "mark" -> Mark.values();
      case "cause" -> Cause.values();
      default -> new Object[] {false, true};
    };
  }
}
