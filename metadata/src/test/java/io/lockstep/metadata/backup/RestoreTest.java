package io.lockstep.metadata.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Injury;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Stamp;
import io.lockstep.metadata.raft.CheckpointFiles;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.wire.message.BackupHeader;
import io.lockstep.wire.message.CheckpointFile;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A backup is restored as a whole, or refused with one line that says why. */
class RestoreTest {
  private static final long CLUSTER = 0xabc;
  private static final Instant TAKEN = Instant.parse("2026-12-01T10:00:00Z");
  private static final Instant NOW = TAKEN.plusSeconds(3600);

  @TempDir private Path directory;

  private byte[] backup;
  private Path data;

  @BeforeEach
  void makeBackup() throws IOException {
    data = directory.resolve("master");
    Path files = directory.resolve("checkpoint");
    try (RocksKvStore store = RocksKvStore.open(directory.resolve("store"))) {
      try (KvStore.Batch batch = store.begin()) {
        new Namespace().createVolumeRoot(batch, 1, new Stamp(0, 0));
        batch.put(Keys.of((byte) 0x8f), Keys.numbers(3, 17));
        batch.commit();
      }
      store.checkpoint(files);
    }
    pack(files);
  }

  private void pack(Path files) throws IOException {
    BackupHeader header =
        BackupHeader.newBuilder()
            .setCluster(CLUSTER)
            .setTakenNs(TAKEN.getEpochSecond() * 1_000_000_000L)
            .setTerm(3)
            .setLevel(FeatureLevel.SECOND)
            .setIndex(17)
            .addAllFiles(CheckpointFiles.describe(files))
            .build();
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    BackupFormat.writeHeader(header, out);
    for (CheckpointFile file : header.getFilesList()) {
      out.write(Files.readAllBytes(files.resolve(file.getName())));
    }
    backup = out.toByteArray();
  }

  private long restore(byte[] bytes, boolean newCluster, Instant now) throws IOException {
    return Restore.open(new ByteArrayInputStream(bytes))
        .run(data, "", newCluster, now, count -> {});
  }

  @ParameterizedTest
  @CsvSource({".sst,FLIPPED", "MANIFEST,CUT"})
  void backupThatWasTakenOfDamagedMetadataIsRefused(String name, Injury.Kind kind)
      throws IOException {
    Path files = directory.resolve("checkpoint");
    Path file =
        Injury.files(files).stream()
            .filter(each -> each.toString().contains(name))
            .findAny()
            .orElseThrow();
    new Injury(
            file, kind, kind == Injury.Kind.CUT ? (int) Files.size(files.resolve(file)) - 20 : 12)
        .apply(files);
    pack(files);

    refused(backup, "was taken of damaged metadata");
  }

  @Test
  void lastCopyWithABadBlockIsRestoredOnRequest() throws IOException {
    Path files = directory.resolve("larger");
    try (RocksKvStore store = RocksKvStore.open(directory.resolve("store"))) {
      try (KvStore.Batch batch = store.begin()) {
        Random random = new Random(1);
        for (int row = 0; row < 100; row++) {
          byte[] value = new byte[1000];
          random.nextBytes(value);
          batch.put(new byte[] {(byte) 0xfd, (byte) row}, value);
        }
        batch.commit();
      }
      store.checkpoint(files);
    }
    Path table =
        Collections.max(
            Injury.files(files),
            Comparator.comparingLong(file -> files.resolve(file).toFile().length()));
    new Injury(table, Injury.Kind.FLIPPED, 50_000).apply(files);
    pack(files);
    refused(backup, "--accept-damage");

    Restore restore = Restore.open(new ByteArrayInputStream(backup));
    restore.acceptDamage();
    assertThat(restore.run(data, "", false, NOW, count -> {})).isEqualTo(CLUSTER);
  }

  private void refused(byte[] bytes, String reason) throws IOException {
    assertThatThrownBy(() -> restore(bytes, false, NOW))
        .isInstanceOf(IOException.class)
        .hasMessageContaining(reason)
        .hasMessageNotContaining("\n");
    assertThat(data).as("nothing is left of it").doesNotExist();
  }

  @Test
  void wholeBackupBecomesAMastersDirectory() throws IOException {
    assertThat(restore(backup, false, NOW)).isEqualTo(CLUSTER);
    assertThat(MasterDirectory.glance(data).master()).isEqualTo("master");
    assertThatThrownBy(() -> restore(backup, false, NOW))
        .hasMessageContaining("has data already of cluster 0000000000000abc");
  }

  @Test
  void numbersBeginHigherEachTimeTheSameBackupIsRestored() throws IOException {
    restore(backup, false, NOW);
    long first = nextInode();
    data = directory.resolve("again");
    restore(backup, false, NOW.plusSeconds(60));
    // More than one master can use up in a minute.
    assertThat(nextInode() - first).isEqualTo(60 * Restoring.PER_SECOND);
    // Earlier releases got so far with a backup that was three years old.
    assertThat(first).isBetween(TimeUnit.DAYS.toSeconds(3 * 365) << 20, 1L << 48);
  }

  @Test
  void numbersCanBeginAboveThoseOfAWrongClock() throws IOException {
    restore(backup, false, NOW.plusSeconds(TimeUnit.DAYS.toSeconds(365)));
    long ahead = nextInode();
    data = directory.resolve("again");
    Restore again = Restore.open(new ByteArrayInputStream(backup));
    again.beginAbove(ahead);
    again.run(data, "", false, NOW, bytes -> {});
    assertThat(nextInode()).isGreaterThan(ahead + 1_000_000_000);
  }

  private long nextInode() throws IOException {
    try (var entries = Files.list(data.resolve("state"));
        RocksKvStore store = RocksKvStore.open(entries.findFirst().orElseThrow());
        KvStore.Snapshot state = store.snapshot()) {
      return new Namespace().nextInode(state);
    }
  }

  @Test
  void newClusterHasAnIdOfItsOwn() throws IOException {
    assertThat(restore(backup, true, NOW)).isNotZero().isNotEqualTo(CLUSTER);
  }

  @Test
  void shortBackupIsRefused() throws IOException {
    refused(new byte[0], "no backup");
    refused(Arrays.copyOf(backup, 10), "cut off");
    refused(Arrays.copyOf(backup, 40), "cut off");
    refused(Arrays.copyOf(backup, backup.length - 1), "cut off");
  }

  @Test
  void damagedBackupIsRefused() throws IOException {
    refused("some other file".getBytes(java.nio.charset.StandardCharsets.US_ASCII), "no backup");
    refused(flipped(20), "the checksum of its header is wrong");
    refused(flipped(backup.length - 1), "the checksum of its part");
  }

  private byte[] flipped(int at) {
    byte[] bytes = backup.clone();
    bytes[at] ^= 1;
    return bytes;
  }

  @Test
  void backupOfALevelThatIsNotServedIsMigrated() throws IOException {
    assertThat(backup[11]).isEqualTo((byte) 2);
    restore(backup, false, NOW);
    assertThat(data.resolve("identity")).content().startsWith("lockstep-master 6\n");
  }

  @Test
  void newerFormatIsRefused() throws IOException {
    byte[] newer = backup.clone();
    newer[11] = 99;
    refused(newer, "format 99, newer than the " + FeatureLevel.HIGHEST);
  }

  @Test
  void directoryOfAnotherClusterIsLeftAlone() throws IOException {
    MasterDirectory.open(data, 0xdef, "master").close();
    assertThatThrownBy(() -> restore(backup, false, NOW))
        .hasMessageContaining("has data already of cluster 0000000000000def");
    assertThat(MasterDirectory.clusterOf(data)).isEqualTo(0xdef);
  }

  @Test
  void clockBehindTheBackupIsRefused() {
    assertThatThrownBy(() -> restore(backup, false, TAKEN.minusSeconds(1)))
        .hasMessageContaining("set the clock first");
  }
}
