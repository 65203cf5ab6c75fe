package io.lockstep.metadata.placement;

import io.lockstep.metadata.sets.PlacementRules.Place;
import java.util.Map;
import java.util.UUID;

/**
 * A storage daemon with what it last reported about its disk. Immutable.
 *
 * @param usedBytes by all files on the disk, also those of other programs
 * @param suspect it is slow, has failed lately or has few inodes left, so it gets a replica only if
 *     no other disk can
 * @param replicas by set
 * @param failed its daemon has reported that the disk fails or hangs
 */
public record Disk(
    Place place, long usedBytes, boolean suspect, Map<Long, Replica> replicas, boolean failed) {
  /** A daemon refuses a write that does not fit whole, so a full disk may report some room. */
  private static final long FULL_BYTES = 4L << 20;

  public Disk(Place place, long usedBytes, boolean suspect, Map<Long, Replica> replicas) {
    this(place, usedBytes, suspect, replicas, false);
  }

  /**
   * One replica on the disk. Immutable.
   *
   * @param epoch that it had adopted when it reported; 0 = it has not counted its objects yet
   * @param bytes an estimate of the room that it takes
   * @param lost its directory is gone or damaged
   * @param stalled its heal keeps failing
   * @param incomplete it lacks objects that it could not heal (I14)
   * @param scrubbed what its scrubs have found
   * @param kin the same set for the replicas on this disk that share layers; 0 = it shares none
   * @param commonBytes the part of {@code bytes} that it has in common with those
   */
  public record Replica(
      long epoch,
      long bytes,
      boolean lost,
      boolean stalled,
      boolean incomplete,
      Scrubbed scrubbed,
      long kin,
      long commonBytes) {
    static final Replica NONE = new Replica(0, 0, false, false, false);

    public Replica(
        long epoch,
        long bytes,
        boolean lost,
        boolean stalled,
        boolean incomplete,
        Scrubbed scrubbed) {
      this(epoch, bytes, lost, stalled, incomplete, scrubbed, 0, 0);
    }

    public Replica(long epoch, long bytes, boolean lost, boolean stalled, boolean incomplete) {
      this(epoch, bytes, lost, stalled, incomplete, Scrubbed.UNKNOWN);
    }
  }

  /** What scrubs say of a replica. */
  public enum Scrubbed {
    /** No recent scrub vouches for it. */
    UNKNOWN,
    /** It was built anew, and has not been read back yet. */
    UNREAD,
    /** It has blocks that it could not repair. */
    DAMAGED,
    /** A scrub has left it whole since members of its set began to wait for that. */
    WHOLE
  }

  /** The same disk, with its daemon in another state. */
  public Disk at(Place other) {
    return new Disk(other, usedBytes, suspect, replicas, failed);
  }

  /** The same disk, after so many bytes were deleted from it. */
  public Disk relievedOf(long bytes) {
    Place roomier =
        new Place(
            place.daemon(),
            place.name(),
            place.incarnation(),
            place.heard(),
            place.freeBytes() + bytes,
            place.machine(),
            place.zone(),
            place.retirement(),
            place.diskClass());
    return new Disk(roomier, usedBytes - bytes, suspect, replicas, failed);
  }

  public UUID daemon() {
    return place.daemon();
  }

  /** Without the reserves, so a disk that refuses writes is 100 % full. */
  long sizeBytes() {
    return Math.max(1, usedBytes + place.freeBytes());
  }

  boolean isFull() {
    return place.freeBytes() < FULL_BYTES;
  }

  Replica replica(long set) {
    return replicas.getOrDefault(set, Replica.NONE);
  }
}
