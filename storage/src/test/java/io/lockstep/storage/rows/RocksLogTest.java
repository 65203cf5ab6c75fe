package io.lockstep.storage.rows;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.patch.Patch;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.rocksdb.RocksDB;

/** RocksDB's log has users' bytes (P35), and these may be the log of the user's own RocksDB. */
@Timeout(600)
class RocksLogTest {
  private static final byte[] FILE = {1};
  private static final byte[] MARK = {2};
  private static final int FILE_BYTES = 16 << 10;
  private static final int HEAD_BYTES = 4 * FILE_BYTES;

  @TempDir Path root;

  private static Path newestLog(Path db) throws IOException {
    return DurableFiles.list(db).stream()
        .filter(file -> file.toString().endsWith(".log"))
        .max(Path::compareTo)
        .orElseThrow();
  }

  private static void put(RowStore rows, byte[] key, byte[] value, boolean sync)
      throws IOException {
    try (RowStore.Batch batch = rows.newBatch()) {
      batch.put(key, value);
      rows.write(batch, sync);
    }
  }

  /** A log with one record. */
  private static byte[] usersLog(Path db) throws Exception {
    try (RocksDB own = RocksDB.open(db.toString())) {
      own.delete(MARK);
      return Files.readAllBytes(newestLog(db));
    }
  }

  /** Fills more logs than there are memtables, unless an old log is used again before that. */
  private static void fillLogs(RowStore rows, Path db, byte[] record) throws IOException {
    ByteBuffer file = ByteBuffer.allocate(FILE_BYTES);
    while (file.remaining() >= record.length) {
      file.put(record);
    }
    for (int i = 0; i < 4 && Files.size(newestLog(db)) < HEAD_BYTES; i++) {
      Path log = newestLog(db);
      while (newestLog(db).equals(log)) {
        put(rows, FILE, file.array(), false);
      }
    }
  }

  /** The log ends once at each offset of the user's record. */
  private static void crashAfterEachSync(Path top) throws Exception {
    Path db = top.resolve("db");
    List<byte[]> logs = new ArrayList<>();
    try (RowStore rows = new RocksRows(db)) {
      byte[] record = usersLog(top.resolve("user"));
      fillLogs(rows, db, record);
      while (logs.size() < record.length) {
        put(rows, MARK, new byte[] {(byte) logs.size(), 0}, true);
        try (InputStream log = Files.newInputStream(newestLog(db))) {
          logs.add(log.readNBytes(HEAD_BYTES));
        }
      }
    }
    Files.delete(db.resolve("SYNCED"));
    for (int i = 0; i < logs.size(); i++) {
      assertThat(markAfterCrash(db, logs.get(i))).containsExactly(i, 0);
    }
  }

  private static byte[] markAfterCrash(Path db, byte[] log) throws IOException {
    Path image = Files.createDirectory(db.resolveSibling("image"));
    for (Path each : DurableFiles.list(db)) {
      Files.copy(each, image.resolve(each.getFileName()));
    }
    Files.write(newestLog(image), log);
    try (RowStore found = new RocksRows(image)) {
      return found.get(MARK);
    } catch (IOException refused) {
      throw new AssertionError(refused);
    } finally {
      DurableFiles.deleteTree(image);
    }
  }

  @Test
  void usersBytesAreNeverReplayed() throws Exception {
    crashAfterEachSync(root);
  }

  @Test
  @Tag("long")
  void recyclingLogsIsCaught() {
    String top = root.toString();
    Patch recycles =
        Patch.of(RocksRows.class, "setRecycleLogFileNum(0)", "setRecycleLogFileNum(1)");
    recycles.assertCaughtBy(() -> crashAfterEachSync(Path.of(top)));
  }
}
