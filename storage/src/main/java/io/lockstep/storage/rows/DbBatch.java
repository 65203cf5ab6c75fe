package io.lockstep.storage.rows;

import io.lockstep.storage.marks.MarksFormat;
import io.lockstep.storage.marks.ObjectMarks;

/**
 * Changes of marks and checksums that are committed together: the group commit of a disk agent
 * (I5). Confined to its maker.
 */
public final class DbBatch implements AutoCloseable {
  private final RowStore.Batch rows;
  private boolean sync;

  DbBatch(RowStore.Batch rows) {
    this.rows = rows;
  }

  /**
   * Stores the marks of an object.
   *
   * @param mustBeDurable false if a crash may lose the change: an old mark that comes back does no
   *     harm
   */
  public void putMarks(ObjectKey key, ObjectMarks marks, boolean mustBeDurable) {
    rows.put(DbKeys.ofObject(DbKeys.MARKS, key), Checksummed.seal(MarksFormat.encode(marks)));
    byte[] index = DbKeys.ofObject(DbKeys.MARKED, key);
    if (marks.isMarked()) {
      rows.put(index, new byte[0]);
    } else {
      rows.delete(index);
    }
    sync |= mustBeDurable;
  }

  /** Removes the marks of an object. */
  public void removeMarks(ObjectKey key) {
    rows.delete(DbKeys.ofObject(DbKeys.MARKS, key));
    rows.delete(DbKeys.ofObject(DbKeys.MARKED, key));
    rows.delete(DbKeys.ofObject(DbKeys.RESERVED, key));
    sync = true;
  }

  public void putSums(ObjectKey key, int group, byte[] sums) {
    rows.put(DbKeys.ofSums(key, group), Checksummed.seal(sums));
  }

  /** Removes the checksums of groups from {@code group} on. */
  public void removeSums(ObjectKey key, int group) {
    rows.deleteRange(DbKeys.ofSums(key, group), DbKeys.behindObject(DbKeys.SUMS, key));
  }

  /** Removes the checksums of the groups {@code from <= group < to}. */
  public void removeSomeSums(ObjectKey key, int from, int to) {
    rows.deleteRange(DbKeys.ofSums(key, from), DbKeys.ofSums(key, to));
  }

  /** Has the commit of this batch make all earlier commits durable. */
  public void requireSync() {
    rows.delete(DbKeys.first(DbKeys.NOTHING));
    sync = true;
  }

  /** Whether the batch has a change that must survive a crash. */
  public boolean isDurable() {
    return sync;
  }

  boolean isEmpty() {
    return rows.isEmpty();
  }

  public RowStore.Batch rows() {
    return rows;
  }

  @Override
  public void close() {
    rows.close();
  }
}
