package io.lockstep.storage.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Room;
import io.lockstep.storage.files.BtrfsSpace;
import io.lockstep.storage.files.InodeSpace;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.LongSupplier;

/**
 * Tells how much disk space is free. Asks the disk at intervals and estimates in between. Keeps a
 * reserve, so that marks, the registry and deletions still work when the disk is full. Guarded by
 * its own lock.
 */
public final class DiskSpace {
  /** Asks the disk for its free space. Tests use a smaller disk. */
  public interface Probe {
    /** The space that the daemon may fill. */
    long freeBytes() throws IOException;

    /** All unused space, including what the filesystem reserves for root. */
    default long unusedBytes() throws IOException {
      return freeBytes();
    }

    /** The size of the disk, which may have been changed since it was {@code formerBytes}. */
    default long capacityBytes(long formerBytes) throws IOException {
      return formerBytes;
    }
  }

  private static final long FRESH_NS = 200_000_000L;
  private static final long FULL_BYTES = 4L << 20;

  private final String filesystem;
  private final Probe probe;
  private final InodeSpace inodes;
  private final PendingFreeSpace coming = new PendingFreeSpace();
  private final FullWarning warning = new FullWarning();
  private volatile long capacityBytes;
  private final long reserveBytes;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private long freeBytes;

  @GuardedBy("lock")
  private long usedBytes;

  @GuardedBy("lock")
  private long askedAtNs;

  @GuardedBy("lock")
  private boolean asked;

  /** The files that inline objects will need count as taken (P35). */
  public DiskSpace(Path directory, long reserveBytes, InlineRows inline) throws IOException {
    this(directory, reserveBytes, inline::totalBytes, inline::count);
  }

  private DiskSpace(
      Path directory, long reserveBytes, LongSupplier promisedBytes, LongSupplier promisedInodes)
      throws IOException {
    FileStore store = Files.getFileStore(directory);
    this.filesystem = store.type();
    BtrfsSpace btrfs = filesystem.equals("btrfs") ? BtrfsSpace.tryOpen(directory) : null;
    this.probe =
        new Probe() {
          @Override
          public long freeBytes() throws IOException {
            long uncommitted = btrfs == null ? 0 : btrfs.uncommittedBytes();
            return store.getUsableSpace() - uncommitted - promisedBytes.getAsLong();
          }

          @Override
          public long unusedBytes() throws IOException {
            return store.getUnallocatedSpace();
          }

          @Override
          public long capacityBytes(long formerBytes) throws IOException {
            return store.getTotalSpace();
          }
        };
    this.inodes = InodeSpace.of(directory, store).without(promisedInodes);
    this.capacityBytes = store.getTotalSpace();
    this.reserveBytes = reserveBytes;
  }

  public DiskSpace(Probe probe, long capacityBytes, long reserveBytes) {
    this.filesystem = "";
    this.probe = probe;
    this.inodes = InodeSpace.UNLIMITED;
    this.capacityBytes = capacityBytes;
    this.reserveBytes = reserveBytes;
  }

  /** Whether a block that has data needs new space when it is written again. */
  boolean copiesOnWrite() {
    return filesystem.equals("btrfs") || filesystem.equals("zfs");
  }

  /** Whether a search for holes in a file that was just written can take seconds. */
  public boolean seeksSlowly() {
    return filesystem.equals("zfs");
  }

  public PendingFreeSpace coming() {
    return coming;
  }

  public InodeSpace inodes() {
    return inodes;
  }

  public long capacityBytes() {
    return capacityBytes;
  }

  /** The space that clients may fill: all free space but the reserve; 0 if the disk is silent. */
  public long availableBytes(long nowNs) {
    try {
      return Math.max(0, free(0, nowNs) - reserveBytes);
    } catch (IOException _) {
      return 0;
    }
  }

  /** The same, but negative by as much as the reserve lacks. */
  public long spareBytes(long nowNs) throws IOException {
    return free(0, nowNs) - reserveBytes;
  }

  /** The space used by all files on the disk, when the disk was last asked. */
  public long usedBytes() {
    synchronized (lock) {
      return usedBytes;
    }
  }

  /** Takes {@code bytes} more for a write. False if that would use up the reserve. */
  public boolean tryTake(long bytes, long nowNs) {
    return tryTake(bytes, reserveBytes, nowNs);
  }

  /**
   * The same with a quarter of the reserve, for a write that a mount has buffered before it heard
   * that the disk is full. No program could be told of a refusal.
   */
  public boolean tryTakeBuffered(long bytes, long nowNs) {
    return tryTake(bytes, reserveBytes - reserveBytes / 4, nowNs);
  }

  /** The same with half of the reserve: a file that cannot be settled cannot be deleted either. */
  public boolean tryTakeUrgently(long bytes, long nowNs) {
    return tryTake(bytes, reserveBytes / 2, nowNs);
  }

  /**
   * The answer to a change of this set that does not fit: BUSY if deleted volumes are going to make
   * room for it (P48), and otherwise {@code full}.
   */
  public Outcome refusal(long set, Room wanted, Outcome full, long nowNs) {
    return coming.suits(set, wanted, nowNs) ? refusal(wanted, full, nowNs) : full;
  }

  /** The same for a change that only lacks bytes. */
  public Outcome refusal(long set, long bytes, long nowNs) {
    return refusal(set, Room.ofBytes(bytes), full(), nowNs);
  }

  /** The same for a change that no other member has to make. */
  public Outcome refusal(Room wanted, Outcome full, long nowNs) {
    return coming.tryAwait(wanted, lacking(wanted), nowNs)
        ? new Outcome(ErrorCode.BUSY, "a deleted volume is giving up its room on this disk")
        : full;
  }

  public static Outcome full() {
    return new Outcome(ErrorCode.NO_SPACE, "the disk of this member is full");
  }

  /** Throws a {@link #refusal} if a repair of this set may not make another file. */
  public void checkInodeForRepair(long set, long nowNs) throws Outcome {
    try {
      inodes.checkRoomForRepair();
    } catch (Outcome full) {
      throw refusal(set, new Room(0, 1), full, nowNs);
    }
  }

  /** What the disk still lacks for the changes that have waited since the last call. */
  public Room takeLacking() {
    return lacking(coming.takeAwaited());
  }

  /** Asks the disk, because the estimate also counts the changes that were refused. */
  private Room lacking(Room wanted) {
    try {
      return new Room(
          wanted.bytes() == 0 ? 0 : wanted.bytes() + reserveBytes - probe.freeBytes(),
          wanted.inodes() == 0 ? 0 : inodes.lacking(wanted.inodes()));
    } catch (IOException _) {
      // No deletion helps a disk that does not answer.
      return Room.UNLIMITED;
    }
  }

  /** Whether mounts should stop buffering writes for this disk (P45). */
  public boolean isNearlyFull(long nowNs) {
    return reportedBytes(nowNs) < Limits.NEARLY_FULL_BYTES;
  }

  /** The available space as the master shall know it. */
  public long reportedBytes(long nowNs) {
    return warning.reported(availableBytes(nowNs), nowNs);
  }

  /** Throws BUSY while a change that is not buffered has to leave this room to those that are. */
  public void checkMountsAreWarned(long wantedBytes, long nowNs) throws Outcome {
    if (warning.holdsBack(wantedBytes, availableBytes(nowNs), nowNs)) {
      throw new Outcome(ErrorCode.BUSY, "the mounts have yet to hear that this disk is filling up");
    }
  }

  /** Whether the disk may just have refused a write. */
  public boolean isFull(long nowNs) {
    return availableBytes(nowNs) < FULL_BYTES;
  }

  private boolean tryTake(long bytes, long keptBytes, long nowNs) {
    try {
      return free(bytes, nowNs) >= keptBytes;
    } catch (IOException _) {
      // The write itself fails, with its own reason.
      return true;
    }
  }

  /** The free space after {@code taking} more bytes. */
  private long free(long taking, long nowNs) throws IOException {
    synchronized (lock) {
      freeBytes -= taking;
      boolean near = freeBytes < 2 * reserveBytes && nowNs - askedAtNs > FRESH_NS / 20;
      if (!asked || near || nowNs - askedAtNs > FRESH_NS) {
        freeBytes = probe.freeBytes() - taking;
        long sizeBytes = probe.capacityBytes(capacityBytes);
        capacityBytes = sizeBytes;
        usedBytes = sizeBytes - probe.unusedBytes();
        askedAtNs = nowNs;
        asked = true;
      }
      return freeBytes;
    }
  }
}
