package io.lockstep.storage.rows;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.rocksdb.RocksDB;

/** Counts the range tombstones that {@link RocksRows} leaves in RocksDB. */
class RangeTombstonesTest {
  @TempDir Path directory;

  private static byte[] key(int file, int row) {
    return ByteBuffer.allocate(8).putInt(file).putInt(row).array();
  }

  @Test
  void onlyALargeRangeGetsOne() throws Exception {
    try (RocksRows rows = new RocksRows(directory)) {
      for (int file = 0; file < 10; file++) {
        try (RowStore.Batch fill = rows.newBatch();
            RowStore.Batch delete = rows.newBatch()) {
          delete.put(key(file, 5000), new byte[1]);
          delete.deleteRange(key(file, 0), key(file + 1, 0));
          for (int row = 0; row < (file == 5 ? 1000 : file); row++) {
            fill.put(key(file, row), new byte[1]);
          }
          rows.write(fill, false);
          rows.write(delete, false);
        }
      }
      List<byte[]> left = new ArrayList<>();
      rows.scan(key(0, 0), key(10, 0), (key, value) -> left.add(key));
      assertThat(left).isEmpty();
    }
    // Opening turns the log into a table.
    try (RocksDB db = RocksDB.open(directory.toString())) {
      assertThat(db.getPropertiesOfAllTables().values())
          .extracting(table -> table.getNumRangeDeletions())
          .containsExactly(1L);
    }
  }
}
