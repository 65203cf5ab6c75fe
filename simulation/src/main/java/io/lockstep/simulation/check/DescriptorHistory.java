package io.lockstep.simulation.check;

import io.lockstep.core.Check;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Checks that programs hear of each lost write to one file (P45). It knows of no fault: only a
 * failed fsync excuses a loss, and only on its own mount. After a change has returned:
 *
 * <ul>
 *   <li>A successful fsync on its mount makes it durable, unless an fsync there has failed since.
 *   <li>So does one through a descriptor that was open before the change, unless an fsync of that
 *       same descriptor has failed since.
 *   <li>Until an fsync on its mount fails, no descriptor there that reads and writes gets older
 *       bytes.
 * </ul>
 *
 * <p>A deleted file keeps only the second promise. Each write fills its range with a value of its
 * own, and a change that never returns may take effect at any time.
 *
 * <p>Confined to the thread of the simulation and its fibers.
 */
public final class DescriptorHistory {
  private static final long NEVER = Long.MAX_VALUE;
  private static final int WRITES_MAX = 255;

  /**
   * One open(2). Immutable.
   *
   * @param mount stays the same across a handover, but not across a new mount
   */
  public record Opening(String mount, long atTick, boolean readsAndWrites) {}

  /** A write, or a truncation, which writes zeros from its size on. Confined to its history. */
  public static final class Change {
    private final String mount;
    private final int value;
    private final long beganTick;
    private final Set<Opening> failedSyncs = new HashSet<>();
    private long offset;
    private long end;
    private long returnedTick = NEVER;
    private long durableTick = NEVER;
    private String witness = "";

    private Change(String mount, int value, long beganTick) {
      this.mount = mount;
      this.value = value;
      this.beganTick = beganTick;
    }

    /** Each byte of a write must have this value. */
    public byte value() {
      return (byte) value;
    }

    @Override
    public String toString() {
      return value == 0 ? "the truncation to " + offset : "write " + value;
    }
  }

  private final String name;
  private final List<Change> changes = new ArrayList<>();
  private final List<Change> writes = new ArrayList<>();
  private long tick;
  private boolean deleted;

  public DescriptorHistory(String name) {
    this.name = name;
  }

  public String name() {
    return name;
  }

  /** Orders the calls. A sync or a read takes one before it begins. */
  public long nextTick() {
    return ++tick;
  }

  public Opening onOpened(String mount, boolean readsAndWrites) {
    return new Opening(mount, nextTick(), readsAndWrites);
  }

  /** Whether a value is left for another write. */
  public boolean mayWrite() {
    return writes.size() < WRITES_MAX;
  }

  public Change beginWrite(Opening through) {
    Check.that(mayWrite(), "%s has no value left", name);
    Change write = new Change(through.mount, writes.size() + 1, nextTick());
    writes.add(write);
    changes.add(write);
    return write;
  }

  /**
   * @param synced whether it had O_SYNC or O_DSYNC
   */
  public void onWritten(Change write, long offset, int length, boolean synced) {
    write.offset = offset;
    write.end = offset + length;
    write.returnedTick = nextTick();
    if (synced) {
      confirm(write, "O_SYNC");
    }
  }

  public Change beginTruncation(Opening through, long size) {
    Change truncation = new Change(through.mount, 0, nextTick());
    truncation.offset = size;
    truncation.end = Long.MAX_VALUE;
    changes.add(truncation);
    return truncation;
  }

  public void onTruncated(Change truncation) {
    truncation.returnedTick = nextTick();
  }

  /** An unlink begins. */
  public void onDeleting() {
    deleted = true;
  }

  public boolean mayBeDeleted() {
    return deleted;
  }

  /** Whether the file must survive every fault. */
  public boolean isDurable() {
    return !deleted && changes.stream().anyMatch(change -> change.durableTick != NEVER);
  }

  /** A program has got an error from fsync or fdatasync. A killed program gets none. */
  public void onSyncFailed(Opening through) {
    changesOf(through).forEach(change -> change.failedSyncs.add(through));
  }

  public void onSynced(Opening through, long beganTick) {
    for (Change change : changesOf(through)) {
      boolean wasOpen = through.atTick < change.beganTick;
      if (change.returnedTick > beganTick) {
        continue;
      }
      if (isUnexcused(change)) {
        confirm(change, wasOpen ? "the fsync of an open descriptor" : "the fsync of a later open");
      } else if (wasOpen && !change.failedSyncs.contains(through)) {
        confirm(change, "the fsync of a descriptor that had no error");
      }
    }
  }

  private List<Change> changesOf(Opening through) {
    return changes.stream().filter(change -> change.mount.equals(through.mount)).toList();
  }

  private boolean isUnexcused(Change change) {
    return change.failedSyncs.isEmpty() && !deleted;
  }

  private void confirm(Change change, String witness) {
    if (change.durableTick == NEVER) {
      change.durableTick = nextTick();
      change.witness = witness;
    }
  }

  /**
   * Judges a read that has just returned.
   *
   * @param bytes as many as it has asked for, with zeros behind the end of the file
   */
  public Optional<Violation> onRead(Opening through, long beganTick, long offset, byte[] bytes) {
    for (Change change : changes) {
      boolean durable = change.durableTick < beganTick;
      boolean guarded =
          through.readsAndWrites
              && change.mount.equals(through.mount)
              && change.returnedTick < beganTick
              && isUnexcused(change);
      int at = durable || guarded ? firstOlder(change, offset, bytes) : -1;
      if (at >= 0) {
        String found = " reads " + Byte.toUnsignedInt(bytes[at]) + " at " + (offset + at);
        String promise =
            durable
                ? change.witness + " has confirmed " + change
                : "it also writes, and no fsync has failed since " + change;
        return Optional.of(new Violation(name, through.mount + found + ", though " + promise));
      }
    }
    return Optional.empty();
  }

  /** The index of the first byte that the change should have replaced, or -1. */
  private int firstOlder(Change change, long offset, byte[] bytes) {
    int from = (int) Math.max(0, change.offset - offset);
    long to = Math.min(bytes.length, change.end - offset);
    for (int at = from; at < to; at++) {
      boolean isJudged = at > from && bytes[at] == bytes[at - 1];
      if (!isJudged && !mayFollow(change, Byte.toUnsignedInt(bytes[at]), offset + at)) {
        return at;
      }
    }
    return -1;
  }

  /** Whether this value is that of the change, or of one that may have come after it. */
  private boolean mayFollow(Change change, int value, long offset) {
    if (value > 0) {
      return value <= writes.size() && writes.get(value - 1).returnedTick > change.beganTick;
    }
    return changes.stream()
        .anyMatch(other ->
            other.value == 0 && other.offset <= offset && other.returnedTick > change.beganTick);
  }
}
