package io.lockstep.storage.rows;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BatchTallyTest {
  @TempDir Path directory;

  @Test
  void onlySyncedBatchesOfAnAcceptedRunCount() throws IOException, Outcome {
    for (int run = 0; run < 3; run++) {
      try (ReplicaDb db = new ReplicaDb(directory)) {
        db.openTally();
        db.sync();
        assertThat(db.tally().batches()).isEqualTo(2L * run);

        db.tally().start();
        db.sync();
        db.putCompared(1, 1);
        db.sync();
      }
    }
  }

  @Test
  void batchesThatOvertakeEachOtherAreAllStored() throws IOException, Outcome {
    try (RocksRows rows = new RocksRows(directory)) {
      BatchTally tally = new BatchTally();
      tally.start();
      RowStore slow =
          (RowStore)
              Proxy.newProxyInstance(
                  RowStore.class.getClassLoader(),
                  new Class<?>[] {RowStore.class},
                  (_, method, arguments) -> {
                    tally.writeSynced(rows, rows.newBatch());
                    tally.writeSynced(rows, rows.newBatch());
                    return method.invoke(rows, arguments);
                  });
      tally.writeSynced(slow, rows.newBatch());

      BatchTally next = new BatchTally();
      next.open(rows);

      assertThat(next.batches()).isEqualTo(tally.batches()).isEqualTo(3);
    }
  }
}
