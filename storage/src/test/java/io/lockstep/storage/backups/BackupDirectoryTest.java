package io.lockstep.storage.backups;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.Checksums;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.storage.store.DiskSpace;
import io.lockstep.wire.message.AutomaticBackup;
import io.lockstep.wire.message.StoreBackupPart;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a daemon keeps of the automatic backups, on a disk of 20,000 bytes (P53). */
class BackupDirectoryTest {
  private static final long RESERVE_BYTES = 2000;
  private static final int PART_BYTES = 99;

  @TempDir private Path data;
  private BackupDirectory backups;
  private long freeBytes = 20_000;
  private Instant now = Instant.parse("2027-01-09T13:00:00Z");
  private long index;
  private long nowNs;

  @BeforeEach
  void start() throws IOException {
    backups =
        new BackupDirectory(
            data, new DiskSpace(() -> freeBytes - usedBytes(), 20_000, RESERVE_BYTES));
    backups.check();
  }

  @Test
  void onlyTheDaemonsUserCanReadABackup() throws Exception {
    store(sound(200));
    Path file = data.resolve("metadata-backups/20270109T130000Z-1.backup");
    assertThat(file).hasBinaryContent(sound(200));
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file.getParent())))
        .isEqualTo("rwx------");
  }

  @Test
  void backupsStayInTheirShare() throws Exception {
    for (int i = 0; i < 5; i++) {
      store(sound(300));
    }
    assertThat(indexes()).containsExactly(5L, 4L, 3L);
    assertThatThrownBy(() -> store(sound(1001))).hasMessageContaining("a twentieth of the disk");
    assertThat(usedBytes()).isEqualTo(900);
  }

  @Test
  void burstLeavesTheLastOnesOfEarlierHoursAndDays() throws Exception {
    for (Duration pause : List.of(Duration.ofDays(30), Duration.ofHours(1))) {
      store(sound(10));
      store(sound(10));
      now = now.plus(pause);
    }
    for (int i = 0; i < 10; i++) {
      store(sound(10));
    }
    assertThat(indexes()).containsExactly(14L, 13L, 12L, 11L, 4L, 2L);
  }

  @Test
  void fullDiskKeepsItsReserveAndItsNewestBackup() throws Exception {
    store(sound(300));
    store(sound(300));
    freeBytes = RESERVE_BYTES + 500;
    assertThatThrownBy(() -> store(sound(300))).hasMessageContaining("is full");
    assertThat(indexes()).as("deleting the older one would not help").containsExactly(2L, 1L);

    freeBytes = RESERVE_BYTES + 650;
    assertThatThrownBy(() -> store(sound(300))).hasMessageContaining("is full");
    assertThat(indexes()).containsExactly(2L);
    store(sound(300));
    assertThat(indexes()).containsExactly(5L, 2L);
  }

  @Test
  void damagedBackupReplacesNothing() throws Exception {
    store(sound(900));
    byte[] flipped = sound(900);
    flipped[400] ^= 1;
    assertThatThrownBy(() -> store(flipped)).hasMessageContaining("damaged");
    assertThat(indexes()).containsExactly(1L);
    assertThat(usedBytes()).isEqualTo(900);
  }

  @Test
  void unfinishedBackupHasNoNameAndEndsWithTheRun() throws Exception {
    store(sound(900));
    index++;
    backups.store(part(sound(900), 0), nowNs);
    assertThatThrownBy(() -> backups.store(part(sound(900), 2 * PART_BYTES), nowNs))
        .hasMessageContaining("out of order");
    assertThat(indexes()).containsExactly(1L);

    start();
    assertThat(backups.newest().getIndex()).isOne();
    assertThat(usedBytes()).isEqualTo(900);
  }

  @Test
  void rottenBackupIsNotReported() throws Exception {
    store(sound(100));
    store(sound(100));
    Files.write(BackupFile.list(data).getFirst().path(), new byte[100]);
    backups.check();
    assertThat(backups.newest().getIndex()).isOne();
    assertThat(indexes()).containsExactly(1L);
  }

  @Test
  @Tag("long")
  void takingADamagedBackupIsCaught() {
    String path = data.toString();
    Patch.of(BackupDirectory.class, "!arrival.crc.matches()", "false")
        .assertCaughtBy(() -> in(path).damagedBackupReplacesNothing());
  }

  @Test
  @Tag("long")
  void takingTheReserveIsCaught() {
    String path = data.toString();
    Patch.of(BackupDirectory.class, "spareBytes < bytes || !space.tryTake(bytes, nowNs)", "false")
        .assertCaughtBy(() -> in(path).fullDiskKeepsItsReserveAndItsNewestBackup());
  }

  private static BackupDirectoryTest in(String path) throws IOException {
    BackupDirectoryTest test = new BackupDirectoryTest();
    test.data = Files.createTempDirectory(Path.of(path), "run");
    test.start();
    return test;
  }

  private static byte[] sound(int size) {
    byte[] bytes = new byte[size];
    return ByteBuffer.wrap(bytes).putInt(size - 4, Checksums.crc32c(bytes, 0, size - 4)).array();
  }

  private void store(byte[] backup) throws IOException, Outcome {
    index++;
    for (int offset = 0; offset < backup.length; offset += PART_BYTES) {
      nowNs += 1_000_000_000;
      backups.store(part(backup, offset), nowNs);
    }
  }

  private StoreBackupPart part(byte[] backup, int offset) {
    int size = Math.min(PART_BYTES, backup.length - offset);
    return StoreBackupPart.newBuilder()
        .setBackup(
            AutomaticBackup.newBuilder().setIndex(index).setTakenSeconds(now.getEpochSecond()))
        .setOffset(offset)
        .setContent(ByteString.copyFrom(backup, offset, size))
        .setLast(offset + size == backup.length)
        .build();
  }

  private List<Long> indexes() throws IOException {
    return BackupFile.list(data).stream().map(BackupFile::index).toList();
  }

  private long usedBytes() throws IOException {
    return DurableFiles.list(BackupFile.directory(data)).stream()
        .mapToLong(file -> file.toFile().length())
        .sum();
  }
}
