package io.lockstep.metadata.backup;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.kv.StoredLevel;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Stamp;
import io.lockstep.metadata.raft.CheckpointFiles;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.wire.message.AuthorityRecord;
import io.lockstep.wire.message.BackupHeader;
import io.lockstep.wire.message.CheckpointFile;
import io.lockstep.wire.message.MirrorCredentials;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.zip.InflaterInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An automatic backup has all rows of a state but its secrets, and shows any damage (P53). */
class RowsFormatTest {
  private static final long CLUSTER = 0xabc;
  private static final Instant TAKEN = Instant.parse("2026-12-01T10:00:00Z");
  private static final long TAKEN_NS = TAKEN.getEpochSecond() * 1_000_000_000L;

  /** One row, as release 0.7 writes it. */
  private static final byte[] GOLDEN =
      HexFormat.of()
          .parseHex(
              "4c534241434b5550000000070000001a09bc0a000000000000110040426ae518"
                  + "ed182011c00c07d02d01f4315c4600000019789c63606060f99b9d5ac9c0c0c0"
                  + "5a9698539a0a0021ba046d11139ec2000000003492e6cd");

  @TempDir private Path directory;

  @Test
  void storedBytesAreRestored() throws IOException {
    Restore restore = Restore.open(new ByteArrayInputStream(GOLDEN));
    assertThat(restore.cluster()).isEqualTo(CLUSTER);
    assertThat(restore.taken()).isEqualTo(TAKEN);
    assertThat(restored(GOLDEN, "master")).containsEntry("fd6b6579", "76616c7565");
  }

  /** Term, index, tokens and all else that a restore derives. */
  @Test
  void restoreGivesTheSameStateAsOneOfACheckpoint() throws IOException {
    Path files = directory.resolve("checkpoint");
    byte[] ofRows;
    try (RocksKvStore store = RocksKvStore.open(directory.resolve("store"))) {
      fill(store, 1000);
      store.checkpoint(files);
      ofRows = ByteString.copyFrom(steps(store)).toByteArray();
    }
    BackupHeader.Builder header = BackupHeader.newBuilder().setCluster(CLUSTER).setTerm(3);
    header.setIndex(17).setTakenNs(TAKEN_NS).setLevel(FeatureLevel.SEVENTH);
    ByteArrayOutputStream ofFiles = new ByteArrayOutputStream();
    BackupFormat.writeHeader(header.addAllFiles(CheckpointFiles.describe(files)).build(), ofFiles);
    for (CheckpointFile file : header.getFilesList()) {
      ofFiles.write(Files.readAllBytes(files.resolve(file.getName())));
    }

    Map<String, String> expected = restored(ofFiles.toByteArray(), "files");
    assertThat(restored(ofRows, "rows")).hasSizeGreaterThan(1000).isEqualTo(expected);
    try (MasterDirectory master = MasterDirectory.open(directory.resolve("rows"), CLUSTER, "")) {
      assertThat(master.level()).isEqualTo(FeatureLevel.SEVENTH);
    }
  }

  @Test
  void largeStateIsReadInBoundedSteps() throws IOException {
    KvStore store = new MemoryKvStore();
    fill(store, 2000);
    assertThat(steps(store)).hasSizeGreaterThan(6).allMatch(step -> step.size() < 300 << 10);
  }

  @Test
  void noPrivateKeyIsInItsBytes() throws IOException {
    KvStore store = new MemoryKvStore();
    fill(store, 1);
    try (KvStore.Batch batch = store.begin()) {
      AuthorityRecord.Builder authority = AuthorityRecord.newBuilder();
      authority.setCertificate(ByteString.copyFromUtf8("the authority's certificate"));
      authority.setKey(ByteString.copyFromUtf8("the authority's private key"));
      batch.put(Keys.of((byte) 0x8b), authority.build().toByteArray());
      MirrorCredentials.Builder mirror = MirrorCredentials.newBuilder();
      mirror.setCertificate(ByteString.copyFromUtf8("the mirror's certificate"));
      mirror.setKey(ByteString.copyFromUtf8("the mirror's private key"));
      batch.put(Keys.of((byte) 0xd1, 1), mirror.build().toByteArray());
      batch.commit();
    }
    byte[] backup = ByteString.copyFrom(steps(store)).toByteArray();

    assertThat(new String(backup, ISO_8859_1) + decompressed(backup))
        .contains("the authority's certificate", "the mirror's certificate")
        .doesNotContain("private key");
  }

  @Test
  @Tag("long")
  void copyingTheKeysIsCaught() {
    Patch.of(RowWriter.class, "Secrets.without(key, stored)", "stored")
        .assertCaughtBy(() -> new RowsFormatTest().noPrivateKeyIsInItsBytes());
  }

  @Test
  void eachChangedOrMissingByteIsNoticed() throws IOException {
    KvStore store = new MemoryKvStore();
    fill(store, 0);
    byte[] backup = ByteString.copyFrom(steps(store)).toByteArray();
    Restore.verify(new ByteArrayInputStream(backup));
    for (int at = 0; at < backup.length; at++) {
      byte[] flipped = backup.clone();
      flipped[at] ^= 4;
      for (byte[] bad : List.of(flipped, Arrays.copyOf(backup, at))) {
        assertThatThrownBy(() -> Restore.verify(new ByteArrayInputStream(bad)), "byte %d", at)
            .isInstanceOf(IOException.class);
      }
    }
  }

  @Test
  void backupWithoutItsLastBlockLeavesNoMaster() throws IOException {
    assertThatThrownBy(() -> restored(Arrays.copyOf(GOLDEN, GOLDEN.length - 8), "master"))
        .hasMessageContaining("cut off");
    assertThat(MasterDirectory.clusterOf(directory.resolve("master"))).isZero();
  }

  private static void fill(KvStore store, int rows) {
    try (KvStore.Batch batch = store.begin()) {
      new Namespace().createVolumeRoot(batch, 1, new Stamp(0, 0));
      batch.put(Keys.of((byte) 0x8f), Keys.numbers(3, 17));
      batch.put(Keys.of(StoredLevel.TABLE), Keys.numbers(FeatureLevel.SEVENTH));
      Random random = new Random(1);
      for (int row = 0; row < rows; row++) {
        byte[] value = new byte[1000];
        random.nextBytes(value);
        batch.put(Keys.of((byte) 0xfd, row), value);
      }
      batch.commit();
    }
  }

  private static List<ByteString> steps(KvStore store) throws IOException {
    List<ByteString> steps = new ArrayList<>();
    try (KvStore.Snapshot state = store.snapshot()) {
      RowWriter writer = new RowWriter(state, CLUSTER, 17, TAKEN_NS);
      while (!writer.isDone()) {
        steps.add(writer.step());
      }
    }
    return steps;
  }

  private static String decompressed(byte[] backup) throws IOException {
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(backup));
    BackupFormat.readHeader(in);
    ByteArrayOutputStream rows = new ByteArrayOutputStream();
    for (int size = in.readInt(); size > 0; size = in.readInt()) {
      new InflaterInputStream(new ByteArrayInputStream(in.readNBytes(size))).transferTo(rows);
      in.skipNBytes(Integer.BYTES);
    }
    assertThat(in.available()).as("what follows the last block").isEqualTo(Integer.BYTES);
    return rows.toString(ISO_8859_1);
  }

  /** The rows of the restored master, in hex. */
  private Map<String, String> restored(byte[] backup, String name) throws IOException {
    Path data = directory.resolve(name);
    Restore.open(new ByteArrayInputStream(backup))
        .run(data, "", false, TAKEN.plusSeconds(60), _ -> {});
    try (RocksKvStore store =
            RocksKvStore.open(DurableFiles.list(data.resolve("state")).getFirst());
        KvStore.Snapshot state = store.snapshot()) {
      return rows(state);
    }
  }

  private static Map<String, String> rows(KvReader state) {
    Map<String, String> rows = new TreeMap<>();
    HexFormat hex = HexFormat.of();
    state.scan(
        new byte[0],
        null,
        (key, value) -> rows.put(hex.formatHex(key), hex.formatHex(value)) == null);
    return rows;
  }
}
