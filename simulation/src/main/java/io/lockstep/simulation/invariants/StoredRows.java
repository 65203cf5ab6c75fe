package io.lockstep.simulation.invariants;

import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.SetConfigMessage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.Optional;

/**
 * Reads configurations and checksums from a simulated disk, unnoticed by its daemon. The package
 * documentation of the store describes the rows. Immutable.
 */
final class StoredRows {
  private static final byte CONFIG = 'C';
  private static final byte SUMS = 'S';
  private static final int CONFIG_KEY_BYTES = 9;
  private static final int SUMS_KEY_BYTES = 25;
  private static final int CHECKSUM_BYTES = 4;

  private StoredRows() {}

  /** The set whose configuration is in this row, if it holds one. */
  static Optional<Long> configuredSet(byte[] row) {
    ByteBuffer key = ByteBuffer.wrap(row);
    return row.length == CONFIG_KEY_BYTES && key.get() == CONFIG
        ? Optional.of(key.getLong())
        : Optional.empty();
  }

  /** The newest configuration that the daemon has adopted, or is about to adopt. */
  static Optional<SetConfig> config(StorageNode node, long set) {
    return value(node, ByteBuffer.allocate(CONFIG_KEY_BYTES).put(CONFIG).putLong(set).array())
        .map(StoredRows::decodeConfig);
  }

  /** Those of the first 256 blocks that have a stored checksum. The object must share no rows. */
  static BitSet checkedBlocks(DiskCopy copy) {
    byte[] key =
        ByteBuffer.allocate(SUMS_KEY_BYTES)
            .put(SUMS)
            .putLong(copy.key().set())
            .putLong(copy.key().inode())
            .array();
    return value(copy.node(), key).map(StoredRows::decodeKnown).orElseGet(BitSet::new);
  }

  private static Optional<ByteBuffer> value(StorageNode node, byte[] key) {
    return Optional.ofNullable(node.disk().row(key))
        .map(row -> ByteBuffer.wrap(row, 0, row.length - CHECKSUM_BYTES));
  }

  private static BitSet decodeKnown(ByteBuffer group) {
    int count = group.position(Short.BYTES).getShort();
    return BitSet.valueOf(group.position(group.position() + count * CHECKSUM_BYTES));
  }

  private static SetConfig decodeConfig(ByteBuffer row) {
    try {
      return Convert.config(SetConfigMessage.parseFrom(row));
    } catch (IOException | Outcome e) {
      throw new AssertionError(e);
    }
  }
}
