package io.lockstep.storage.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Damages the files of a storage daemon that hold no user's bytes. Each is refused, or the daemon
 * still knows everything. {@code DamageTest} and {@code LayersTest} do the same to objects.
 */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class DamagedFilesTest {
  private static final int ROWS = 40;
  private static final UUID DAEMON = new UUID(1, 2);

  /** What a disk does to the second quarter of a file. */
  private enum Harm {
    FLIPPED,
    ZEROED,
    MISPLACED,
    CUT;

    void apply(Path file) throws IOException {
      byte[] bytes = Files.readAllBytes(file);
      int quarter = bytes.length / 4;
      switch (this) {
        case FLIPPED -> bytes[quarter + quarter / 2] ^= 4;
        case ZEROED -> Arrays.fill(bytes, quarter, 2 * quarter, (byte) 0);
        case MISPLACED -> System.arraycopy(bytes, 0, bytes, quarter, quarter);
        case CUT -> bytes = Arrays.copyOf(bytes, quarter);
      }
      Files.write(file, bytes);
    }
  }

  @TempDir Path root;

  private static byte[] value(int row) {
    byte[] value = new byte[500];
    new Random(row).nextBytes(value);
    return value;
  }

  private static void write(Path db, int from, int to) throws IOException {
    try (RowStore rows = new RocksRows(db);
        RowStore.Batch batch = rows.newBatch()) {
      for (int row = from; row < to; row++) {
        batch.put(new byte[] {(byte) row}, value(row));
      }
      rows.write(batch, true);
    }
  }

  /** Half of the rows are in a table, and half in the log. */
  private Path database(String name) throws IOException {
    Path db = root.resolve(name);
    write(db, 0, ROWS / 2);
    write(db, ROWS / 2, ROWS);
    return db;
  }

  private static Path file(Path db, String part) throws IOException {
    List<Path> found =
        DurableFiles.list(db).stream()
            .filter(file -> file.getFileName().toString().contains(part))
            .toList();
    assertThat(found).as(part).hasSize(1);
    return found.get(0);
  }

  /** A row that is missing or wrong fails the test. */
  private static void readAll(Path db) throws IOException {
    try (RowStore rows = new RocksRows(db)) {
      for (int row = 0; row < ROWS; row++) {
        assertThat(rows.get(new byte[] {(byte) row})).as("row %d", row).isEqualTo(value(row));
      }
    }
  }

  private static void assertRefused(Path db) {
    for (int start = 0; start < 2; start++) {
      assertThatThrownBy(() -> readAll(db)).as("%s", db).isInstanceOf(IOException.class);
    }
  }

  @ParameterizedTest
  @EnumSource
  void damagedDatabaseIsRefused(Harm harm) throws IOException {
    for (String kind : List.of(".log", ".sst", "MANIFEST", "CURRENT")) {
      if (harm == Harm.MISPLACED && kind.equals("MANIFEST")) {
        // Its bytes are random, and a few patterns make RocksDB spin (see FailingDisksIT).
        continue;
      }
      Path db = database("db" + kind);
      harm.apply(file(db, kind));
      assertRefused(db);
    }
  }

  @Test
  void databaseWithoutItsLogIsRefusedUntilTheOperatorAcceptsTheLoss() throws IOException {
    Path db = database("db");
    Files.delete(file(db, ".log"));
    assertThatThrownBy(() -> readAll(db))
        .hasMessageContainingAll(
            "20 changes, but 40 were durable",
            "delete " + file(db, "SYNCED"),
            "newest files",
            "Small ones");
    Files.delete(file(db, "SYNCED"));
    write(db, ROWS / 2, ROWS);
    readAll(db);
  }

  @Test
  void openingACutLogIsCaught() {
    String top = root.toString();
    Patch.of(SyncedSequence.class, "recovered < synced", "false")
        .assertCaughtBy(
            () -> {
              DamagedFilesTest test = new DamagedFilesTest();
              test.root = Path.of(top);
              test.damagedDatabaseIsRefused(Harm.CUT);
            });
  }

  @Test
  void tornSequenceCondemnsNoDatabase() throws IOException {
    Path db = database("db");
    Harm.ZEROED.apply(file(db, "SYNCED"));
    readAll(db);
  }

  @ParameterizedTest
  @EnumSource
  void damagedIdentityIsRefusedWithItsName(Harm harm) throws Exception {
    for (String name : List.of("identity", "incarnation")) {
      Path data = root.resolve("daemon-" + name.length());
      StorageDirectory.open(data, 0, null, DAEMON).close();
      harm.apply(data.resolve(name));
      assertThatThrownBy(() -> StorageDirectory.open(data, 0, null, DAEMON))
          .isInstanceOf(Outcome.class)
          .hasMessageContaining(data.resolve(name).toString());
    }
  }

  @Test
  void replicaWithADamagedFileIsRefused() throws Exception {
    ReplicaDirectory replicas = new ReplicaDirectory(root, DAEMON);
    replicas.ensure(7, 1, 0);
    Path file = replicas.directory(7).resolve("replica");
    byte[] sound = Files.readAllBytes(file);
    for (Harm harm : Harm.values()) {
      Files.write(file, sound);
      replicas.check(7);
      harm.apply(file);
      assertThatThrownBy(() -> replicas.check(7)).hasMessageContaining(file.toString());
    }
  }
}
