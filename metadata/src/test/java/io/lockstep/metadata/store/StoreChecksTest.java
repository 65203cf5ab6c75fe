package io.lockstep.metadata.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.KvStore;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.rocksdb.RocksDBException;
import org.rocksdb.Status;

/** Which failures of a master's store are damage (P38), and the format of its tables (P19). */
class StoreChecksTest {
  private static final Path STORE = Path.of("live");

  @TempDir Path top;

  /** Makes a store, and returns its only table file. */
  private static Path table(Path top) throws IOException {
    try (RocksKvStore store = RocksKvStore.open(Files.createTempDirectory(top, "live"))) {
      try (KvStore.Batch batch = store.begin()) {
        batch.put(new byte[1], new byte[1]);
        batch.commit();
      }
      store.checkpoint(Path.of(store.directory() + "-checkpoint"));
      return store.tables().get(0);
    }
  }

  /** The error as Java and RocksDB report it. */
  private static List<IOException> verdicts(String error) {
    String text = "While open a file for random read: live/000008.sst: " + error;
    RocksDBException failure =
        new RocksDBException(text, new Status(Status.Code.IOError, Status.SubCode.None, text));
    return List.of(
        StoreChecks.unreadable(STORE, new FileSystemException("live/CURRENT", null, error)),
        StoreChecks.unreadable(STORE, failure),
        StoreChecks.failed("open", STORE, failure));
  }

  @Test
  void errorThatIsNotListedIsNoDamage() {
    for (String error :
        List.of(
            "Connection timed out",
            "Stale file handle",
            "Operation not permitted",
            "Permission denied",
            "Too many open files",
            "Unknown error 524")) {
      assertThat(verdicts(error))
          .allSatisfy(verdict ->
              assertThat(verdict).isNotInstanceOf(MasterDamage.class).hasMessageContaining(error));
    }
  }

  @Test
  void errorsOfABadSectorOrFilesystemAreDamage() {
    for (String error : List.of("Input/output error", "Bad message", "Structure needs cleaning")) {
      assertThat(verdicts(error)).hasOnlyElementsOfType(MasterDamage.class);
    }
  }

  @Test
  void tableThatCannotBeOpenedIsDamageOnlyIfItIsGone() throws IOException {
    Path table = table(top);
    Files.delete(table);
    assertThatThrownBy(() -> RocksKvStore.open(table.getParent())).isInstanceOf(MasterDamage.class);

    Files.createSymbolicLink(table, table.getFileName());
    assertThatThrownBy(() -> RocksKvStore.open(table.getParent()))
        .hasMessageContaining("Too many levels of symbolic links")
        .isNotInstanceOf(MasterDamage.class);
  }

  @Test
  @Tag("long")
  void takingEachErrorForDamageIsCaught() {
    Patch.of(StoreChecks.class, "DAMAGE.matcher(reason).find()", "true")
        .assertCaughtBy(() -> new StoreChecksTest().errorThatIsNotListedIsNoDamage());
  }

  private static void assertFormatOfEarlierReleases(Path top) throws IOException {
    ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(table(top)));
    // The version precedes the 8 bytes of the magic number, which end the file.
    assertThat(bytes.order(ByteOrder.LITTLE_ENDIAN).getInt(bytes.limit() - 12)).isEqualTo(7);
  }

  @Test
  void tablesHaveTheFormatThatEarlierReleasesRead() throws IOException {
    assertFormatOfEarlierReleases(top);
    String directory = top.toString();
    Patch.of(RocksSettings.class, "TABLE_FORMAT = 7", "TABLE_FORMAT = 6")
        .assertCaughtBy(() -> assertFormatOfEarlierReleases(Path.of(directory)));
  }
}
