package io.lockstep.storage.rows;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Injury;
import io.lockstep.core.patch.Patch;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests how a daemon tells a damaged RocksDB from one that has only crashed (P36). */
@Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class RocksDamageTest {
  private static final int ROWS = 6;

  @TempDir Path root;

  private static void put(RowStore rows, int key, int bytes, boolean sync) throws IOException {
    try (RowStore.Batch batch = rows.newBatch()) {
      batch.put(new byte[] {(byte) key}, new byte[bytes]);
      rows.write(batch, sync);
    }
  }

  /** Half of the rows are in a table, and half in the log. */
  private static Path database(Path top) throws IOException {
    Path db = Files.createTempDirectory(top, "db");
    for (int half = 0; half < 2; half++) {
      try (RowStore rows = new RocksRows(db)) {
        for (int row = half; row < ROWS; row += 2) {
          put(rows, row, row, true);
        }
      }
    }
    return db;
  }

  private static Path file(Path db, String part) throws IOException {
    return Injury.files(db).stream()
        .filter(file -> file.toString().contains(part))
        .findAny()
        .orElseThrow();
  }

  /** A row that is missing or wrong fails the test. */
  private static boolean isRefused(Path db, Object why) throws IOException {
    try (RowStore rows = new RocksRows(db)) {
      for (int row = 0; row < ROWS; row++) {
        assertThat(rows.get(new byte[] {(byte) row}))
            .as("row %d, %s", row, why)
            .isEqualTo(new byte[row]);
      }
      return false;
    } catch (DamagedDatabase refused) {
      return true;
    }
  }

  private static void injure(Path top, String part, int count) throws IOException {
    Path sound = database(top);
    for (Injury injury : Injury.sample(Injury.all(sound, file(sound, part)), count)) {
      Path copy = injury.applyToCopy(sound, Path.of(sound + "-copy"));
      List<Path> before = Injury.files(copy);
      if (isRefused(copy, injury) && !part.equals(".sst")) {
        assertThat(Injury.files(copy)).as("files after %s", injury).isEqualTo(before);
      }
      DurableFiles.deleteTree(copy);
    }
  }

  @Test
  @Tag("long")
  void brokenHistoryIsRefusedAndLeftAsItIs() throws IOException {
    for (String part : List.of(".log", "MANIFEST", "CURRENT")) {
      injure(root, part, 60);
    }
  }

  @Test
  @Tag("soak")
  void noInjuryLosesARowSilently() throws IOException {
    for (String part : List.of(".log", "MANIFEST", "CURRENT", ".sst")) {
      injure(root, part, Integer.MAX_VALUE);
    }
  }

  @Test
  @Tag("long")
  void overlookingAHoleIsCaught() {
    String top = root.toString();
    assertThat(
            Patch.of(RocksFiles.class, "before > reached", "false")
                .assertCaughtBy(() -> injure(Path.of(top), "MANIFEST", 60)))
        .contains("row 0");
  }

  private static void assertFormatOfEarlierReleases(Path top) throws IOException {
    Path db = database(top);
    ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(db.resolve(file(db, ".sst"))));
    // The version precedes the 8 bytes of the magic number, which end the file.
    assertThat(bytes.order(ByteOrder.LITTLE_ENDIAN).getInt(bytes.limit() - 12)).isEqualTo(7);
  }

  @Test
  void tablesHaveTheFormatThatEarlierReleasesRead() throws IOException {
    assertFormatOfEarlierReleases(root);
    String top = root.toString();
    Patch.of(RocksRows.class, "TABLE_FORMAT = 7", "TABLE_FORMAT = 6")
        .assertCaughtBy(() -> assertFormatOfEarlierReleases(Path.of(top)));
  }

  @Test
  @Tag("long")
  void runningDaemonFindsWhatWouldStopItsNextStart() throws IOException {
    int found = 0;
    for (String part : List.of(".log", "MANIFEST", "CURRENT")) {
      for (int sample = 0; sample < 8; sample++) {
        Path db = database(root);
        try (RocksRows rows = new RocksRows(db)) {
          put(rows, 0, 0, true);
          List<Injury> injuries = Injury.all(db, file(db, part));
          Injury injury = injuries.get(sample * injuries.size() / 8);
          boolean refused = isRefused(injury.applyToCopy(db, Path.of(db + "-copy")), injury);
          injury.apply(db);
          List<Path> before = Injury.files(db);
          rows.watch.confirm("");
          assertThat(Injury.files(db)).isEqualTo(before);
          assertThat(!rows.damage().isEmpty()).as("%s", injury).isEqualTo(refused);
          found += refused ? 1 : 0;
        }
      }
    }
    assertThat(found).isPositive();
  }

  @Test
  void recordOnWhichRocksDbWouldSpinIsRefused() throws IOException {
    for (String part : List.of(".log", "MANIFEST")) {
      Path db = database(root);
      byte[] header = new byte[32];
      header[6] = 5;
      Files.write(db.resolve(file(db, part)), header, StandardOpenOption.APPEND);
      assertThat(isRefused(db, part)).isTrue();
    }
  }

  @Test
  void damagedSequenceHidesNoDamagedLog() throws IOException {
    Path db = database(root);
    new Injury(file(db, "SYNCED"), Injury.Kind.ZEROED, 0).apply(db);
    new Injury(file(db, ".log"), Injury.Kind.FLIPPED, 40).apply(db);
    assertThat(isRefused(db, "two injuries")).isTrue();
  }

  @Test
  void findingThatDoesNotRepeatIsNoDamage() throws IOException {
    int[] attempts = {0};
    DamagedDatabase.tryTwice(() -> {
      if (attempts[0]++ == 0) {
        throw new DamagedDatabase("a torn read");
      }
    });
    assertThat(attempts[0]).isEqualTo(2);
  }

  @Test
  void operatorCanAcceptTheLoss() throws IOException {
    Path db = database(root);
    Files.delete(db.resolve(file(db, ".log")));
    assertThatThrownBy(() -> new RocksRows(db))
        .hasMessageContainingAll("3 changes, but 6 were durable", "delete " + db.resolve("SYNCED"));
    Files.delete(db.resolve("SYNCED"));
    try (RowStore rows = new RocksRows(db)) {
      put(rows, 1, 1, true);
    }
    new RocksRows(db).close();
  }

  @Test
  void damageThatNobodyReadsIsFoundInOneRound() throws IOException {
    for (String part : List.of(".sst", ".log", "MANIFEST", "CURRENT")) {
      Path db = database(root);
      try (RocksRows rows = new RocksRows(db)) {
        put(rows, 0, 0, true);
        rows.watch.confirm("a passing error");
        assertThat(rows.damage()).isEmpty();
        new Injury(file(db, part), Injury.Kind.FLIPPED, 10).apply(db);
        for (int minute = 0; minute < RocksWatch.ROUND_MINUTES; minute++) {
          rows.watch.onMinute(minute);
        }
        assertThat(rows.damage()).as(part).isNotEmpty();
      }
    }
  }

  @Test
  void damageThatAReadMeetsIsReported() throws Exception {
    Path db = database(root);
    new Injury(file(db, ".sst"), Injury.Kind.FLIPPED, 10).apply(db);
    try (RowStore rows = new RocksRows(db)) {
      assertThatThrownBy(() -> rows.get(new byte[1])).isInstanceOf(DamagedDatabase.class);
      Await.until("the damage is reported", () -> !rows.damage().isEmpty());
    }
  }

  @Test
  @Tag("long")
  void damageThatACompactionMeetsIsKnownWhenWritesFail() throws Exception {
    Path db = database(root);
    new Injury(file(db, ".sst"), Injury.Kind.FLIPPED, 10).apply(db);
    try (RowStore rows = new RocksRows(db)) {
      assertThatThrownBy(
              () -> {
                for (int i = 0; i < 200; i++) {
                  put(rows, i % ROWS, 1 << 20, true);
                }
              })
          .isInstanceOf(IOException.class);
      assertThat(rows.damage()).contains(".sst");
    }
  }

  /** A false alarm would strike all daemons after one power cut. */
  @Test
  @Tag("long")
  void flushesCompactionsAndTornEndsAreNoDamage() throws IOException {
    Random random = new Random(Long.getLong("seed", 1));
    Path db = root.resolve("db");
    for (int run = 0; run < 30; run++) {
      try (RocksRows rows = new RocksRows(db)) {
        for (int step = random.nextInt(4); step > 0; step--) {
          change(rows, random);
          rows.watch.confirm("");
          assertThat(rows.damage()).isEmpty();
        }
        put(rows, 0, 70_000, false);
      }
      Path log =
          Injury.files(db).stream()
              .filter(file -> file.toString().endsWith(".log"))
              .max(Path::compareTo)
              .orElseThrow();
      int offset = (int) Files.size(db.resolve(log)) - 1 - random.nextInt(70_000);
      new Injury(log, random.nextBoolean() ? Injury.Kind.CUT : Injury.Kind.ZEROED, offset)
          .apply(db);
    }
  }

  private static void change(RowStore rows, Random random) throws IOException {
    for (int i = random.nextInt(2) * 300; i > 0; i--) {
      try (RowStore.Batch batch = rows.newBatch()) {
        batch.put(new byte[] {1, (byte) (i >> 8), (byte) i}, new byte[random.nextInt(200)]);
        rows.write(batch, false);
      }
    }
    try (RowStore.Batch batch = rows.newBatch()) {
      if (random.nextInt(8) == 0) {
        batch.put(new byte[1], new byte[9 << 20]);
      }
      switch (random.nextInt(3)) {
        case 0 -> batch.deleteRange(new byte[1], new byte[] {2});
        case 1 -> batch.delete(new byte[1]);
        default -> {}
      }
      rows.write(batch, true);
    }
  }
}
