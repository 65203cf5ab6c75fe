package io.lockstep.core;

/** An amount of room on a disk. Neither number is negative. Immutable. */
public record Room(long bytes, long inodes) {
  public static final Room NONE = new Room(0, 0);
  public static final Room UNLIMITED = new Room(Long.MAX_VALUE, Long.MAX_VALUE);

  public Room {
    bytes = Math.max(0, bytes);
    inodes = Math.max(0, inodes);
  }

  public static Room ofBytes(long bytes) {
    return new Room(bytes, 0);
  }

  public boolean isNone() {
    return equals(NONE);
  }

  /** Whether it has at least the bytes and at least the inodes of the other. */
  public boolean covers(Room other) {
    return bytes >= other.bytes && inodes >= other.inodes;
  }

  /** Stops at {@link #UNLIMITED}. */
  public Room plus(Room other) {
    return new Room(
        bytes + Math.min(other.bytes, Long.MAX_VALUE - bytes),
        inodes + Math.min(other.inodes, Long.MAX_VALUE - inodes));
  }

  /** Stops at {@link #NONE}. */
  public Room minus(Room other) {
    return new Room(bytes - other.bytes, inodes - other.inodes);
  }

  /** The least room that covers both. */
  public Room max(Room other) {
    return new Room(Math.max(bytes, other.bytes), Math.max(inodes, other.inodes));
  }
}
