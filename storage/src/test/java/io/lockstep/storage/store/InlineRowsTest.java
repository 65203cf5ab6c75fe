package io.lockstep.storage.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.ManualAgent;
import io.lockstep.core.patch.Patch;
import io.lockstep.storage.rows.Checksummed;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.InlineLimits;
import io.lockstep.storage.rows.LostLayer;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how the rows of inline objects (P35) are stored and counted. */
class InlineRowsTest {
  private static final ObjectKey KEY = new ObjectKey(7, 0xabcd);
  private static final byte[] BYTES = {'a', 'b', 'c'};
  private static final String ROW_KEY = "49" + "0000000000000007" + "000000000000abcd";
  private static final String ROW = "01" + "000000003b9aca00" + "616263" + "902e58bf";

  @TempDir Path root;

  private static byte[] hex(String digits) {
    return HexFormat.of().parseHex(digits);
  }

  private static InlineRows open(ReplicaDb db) throws IOException {
    InlineRows rows = new InlineRows(db, InlineLimits.PRODUCTION);
    rows.open(new ManualAgent());
    return rows;
  }

  private static InlineRows openWith(ReplicaDb db, byte[] row) throws IOException {
    try (DbBatch batch = db.batch()) {
      batch.rows().put(hex(ROW_KEY), row);
      db.commit(batch);
    }
    return open(db);
  }

  @Test
  void rowHasItsGoldenBytes() throws Exception {
    try (ReplicaDb db = new ReplicaDb(root)) {
      InlineRows rows = openWith(db, hex(ROW));
      assertThat(rows.stat(KEY)).isEqualTo(new InlineRows.Stat(3, 1_000_000_000));
      assertThat(rows.read(KEY)).isEqualTo(BYTES);
      rows.remove(List.of(KEY), /* durably= */ true);
      assertThat(open(db).keys()).isEmpty();
      rows.write(KEY, BYTES);
      assertThat(db.inlineRow(KEY)).isEqualTo(hex(ROW));
    }
  }

  @Test
  void damagedRowIsNeitherAbsentNorEmptyNorRead() throws Exception {
    List<byte[]> damaged = new ArrayList<>();
    damaged.add(Checksummed.seal(hex("02" + ROW.substring(2))));
    for (int at = 0; at < hex(ROW).length; at++) {
      byte[] flipped = hex(ROW);
      flipped[at] ^= 1;
      damaged.add(flipped);
      damaged.add(Arrays.copyOf(flipped, at));
    }
    try (ReplicaDb db = new ReplicaDb(root)) {
      for (byte[] row : damaged) {
        InlineRows rows = openWith(db, row);
        assertThat(rows.stat(KEY).sizeBytes()).isPositive();
        assertThatThrownBy(() -> rows.read(KEY)).isInstanceOf(LostLayer.class);
      }
    }
  }

  /** Other programs use the disk, too, so the rows are far more and larger than real ones. */
  private static void promiseTheDisk(Path directory) throws Exception {
    int count = 100_000;
    try (ReplicaDb db = new ReplicaDb(directory)) {
      InlineRows rows = open(db);
      DiskSpace space = new DiskSpace(directory, 0, rows);
      long freeInodes = space.inodes().available().getFree();
      for (int inode = 1; inode <= count; inode++) {
        rows.onStored(new ObjectKey(KEY.set(), inode), new InlineRows.Stat(1 << 30, 0));
      }
      assertThat(space.availableBytes(0)).isZero();
      assertThat(space.inodes().available().getFree())
          .isLessThanOrEqualTo(Math.max(0, freeInodes - count / 2));
      rows.onReplicaRemoved(KEY.set());
      assertThat(space.availableBytes(TimeUnit.SECONDS.toNanos(1))).isPositive();
    }
  }

  @Test
  void rowsTakeTheBytesAndInodesOfTheirFiles() throws Exception {
    promiseTheDisk(root);
  }

  @Test
  @Tag("long")
  void mutantsAreCaught() {
    String directory = root.toString();
    for (String promise : List.of("inline::totalBytes", "inline::count")) {
      Patch.of(DiskSpace.class, promise, "() -> 0")
          .assertCaughtBy(() -> promiseTheDisk(Path.of(directory)));
    }
  }
}
