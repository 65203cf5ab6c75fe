package io.lockstep.metadata.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.metadata.kv.KvStore;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RecentRowsTest {
  @Test
  void writerSeesWhatRocksDbHas(@TempDir Path directory) throws IOException {
    Random random = new Random(1);
    try (RocksKvStore store = RocksKvStore.open(directory)) {
      for (int step = 0; step < 4000; step++) {
        byte[] key = ByteBuffer.allocate(4).putInt(random.nextInt(2 * RecentRows.ROWS_MAX)).array();
        byte[] value = new byte[random.nextInt(2 * RecentRows.VALUE_BYTES_MAX)];
        try (KvStore.Snapshot stored = store.snapshot();
            KvStore.Batch batch = store.begin()) {
          assertThat(batch.get(key)).isEqualTo(stored.get(key));
          if (random.nextInt(3) == 0) {
            batch.delete(key);
          } else {
            batch.put(key, value);
          }
          if (random.nextBoolean()) {
            batch.commit();
          }
        }
      }
    }
  }

  @Test
  void onlyRecentKeysAreKept() {
    RecentRows rows = new RecentRows();
    byte[] key = {1};
    assertThat(rows.get(key, asked -> null)).isNull();
    assertThat(rows.get(key, asked -> asked)).isNull();
    for (int i = 0; i < RecentRows.ROWS_MAX; i++) {
      rows.note(ByteBuffer.allocate(4).putInt(i).array(), key);
    }
    assertThat(rows.get(key, asked -> asked)).isEqualTo(key);
  }
}
