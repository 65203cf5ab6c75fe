package io.lockstep.simulation.invariants;

import io.lockstep.core.Outcome;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.storage.marks.MarksFormat;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.rows.ObjectKey;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;
import java.util.stream.Stream;

/** Reads the marks of an object from a simulated disk, unnoticed by its daemon. Immutable. */
public final class MarkRows {
  /** The kind of a row of marks, see the package documentation of the store. */
  private static final byte MARKS = 'O';

  private static final int CHECKSUM_BYTES = 4;
  private static final int KEY_BYTES = 17;

  private MarkRows() {}

  /** The marks that would survive a loss of power now. */
  static ObjectMarks durable(StorageNode node, long set, long inode) {
    return decode(node.disk().durableRow(key(set, inode)));
  }

  public static ObjectMarks current(StorageNode node, long set, long inode) {
    return decode(node.disk().row(key(set, inode)));
  }

  /** The objects that have marks on this disk. */
  public static Stream<ObjectKey> objects(StorageNode node) {
    return node.disk().rowKeys().flatMap(row -> objectOf(row).stream());
  }

  /** The object whose marks are in this row, if it is one of marks. */
  static Optional<ObjectKey> objectOf(byte[] row) {
    ByteBuffer key = ByteBuffer.wrap(row);
    return row.length == KEY_BYTES && key.get() == MARKS
        ? Optional.of(new ObjectKey(key.getLong(), key.getLong()))
        : Optional.empty();
  }

  private static byte[] key(long set, long inode) {
    return ByteBuffer.allocate(KEY_BYTES).put(MARKS).putLong(set).putLong(inode).array();
  }

  private static ObjectMarks decode(byte[] row) {
    try {
      return row == null
          ? ObjectMarks.NONE
          : MarksFormat.decode(Arrays.copyOf(row, row.length - CHECKSUM_BYTES));
    } catch (Outcome e) {
      throw new AssertionError(e);
    }
  }
}
