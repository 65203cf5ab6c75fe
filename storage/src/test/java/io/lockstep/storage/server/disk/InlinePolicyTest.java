package io.lockstep.storage.server.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Limits;
import io.lockstep.core.ManualAgent;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.core.patch.Patch;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.storage.files.BufferPool;
import io.lockstep.storage.marks.Decision;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.marks.WriteContext;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.InlineLimits;
import io.lockstep.storage.rows.LayerRules;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.store.DiskSpace;
import io.lockstep.storage.store.InlineObjects;
import io.lockstep.storage.store.InlineRows;
import io.lockstep.storage.store.Layers;
import io.lockstep.storage.store.ObjectTable;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Payload;
import java.io.IOException;
import java.io.Serializable;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests inline objects (P35) on real files and RocksDB, with virtual time. */
class InlinePolicyTest {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int SIZE = BLOCK + 100;
  private static final long SET = 7;
  private static final InlineLimits LIMITS =
      new InlineLimits(4 * BLOCK, 10 * BLOCK, 3, TimeUnit.SECONDS.toNanos(10));

  private final ManualAgent agent = new ManualAgent();
  private long freeBytes = 1 << 30;
  private long lastInode;
  private boolean copies;
  private StorageDirectory data;
  private ReplicaDb db;
  private ReplicaDirectory directories;
  private InlineRows rows;
  private ObjectTable table;
  private InlinePolicy policy;

  @BeforeEach
  void open(@TempDir Path root) throws Exception {
    data = StorageDirectory.open(root, 0, null, new UUID(1, 2));
    db = new ReplicaDb(root.resolve("db"));
    directories = new ReplicaDirectory(root, data.daemon());
    directories.ensure(SET, 1, 0);
    LayerRules small =
        new LayerRules() {
          @Override
          public InlineLimits inlineLimits() {
            return LIMITS;
          }
        };
    Layers layers = new Layers(db, directories, small);
    rows = layers.inline();
    rows.open(agent);
    table =
        new ObjectTable(db, directories, layers, new BufferPool(), 16, new ObjectTable.Counters());
    DiskSpace space = new DiskSpace(() -> freeBytes, freeBytes, 0);
    policy =
        new InlinePolicy(
            agent,
            agent::deliver,
            table,
            new SyncGroup(agent, agent::deliver),
            new InlinePolicy.Daemon(data, space, agent::deliver, set -> true));
  }

  @AfterEach
  void close() throws Exception {
    table.closeAll();
    db.close();
    data.close();
  }

  private static byte[] bytes(int size) {
    byte[] bytes = new byte[size];
    new Random(1).nextBytes(bytes);
    return bytes;
  }

  /** Does what a disk agent does for a first synced write. False if that needs a file. */
  private boolean tryBegin(int size) throws Exception {
    StoredObject object = table.object(new ObjectKey(SET, ++lastInode));
    WriteContext write = new WriteContext(new Token(1, 1), 1, 0, 1, List.of());
    try (DbBatch batch = db.batch()) {
      InlineObjects.Birth birth = policy.tryBegin(object, Payload.of(bytes(size)), batch);
      if (birth == null) {
        return false;
      }
      object.setMarks(
          ((Decision.Admit) MarkRules.DEFAULT.onWrite(object.marks(), write, true)).marks());
      batch.putMarks(object.key(), object.marks(), true);
      db.commit(batch);
      if (copies) {
        policy.onCopyCommitted(birth);
      } else {
        policy.onCommitted(birth);
      }
      return true;
    }
  }

  private StoredObject born(int size) throws Exception {
    assertThat(tryBegin(size)).isTrue();
    return table.object(new ObjectKey(SET, lastInode));
  }

  /** Writes that part of {@link #bytes}. */
  private static void write(StoredObject object, int offset, int end) throws Outcome {
    object.write(
        offset, new ByteBuffer[] {ByteBuffer.wrap(bytes(end), offset, end - offset).slice()});
  }

  private Path file(StoredObject object) {
    return directories.object(object.key());
  }

  private static void assertReads(StoredObject object, byte[] expected) throws Outcome {
    Payload read = object.read(0, Limits.PAYLOAD_BYTES_MAX);
    assertThat(read.toByteArray()).isEqualTo(expected);
    read.release();
  }

  private void assertRow(StoredObject object, byte[] expected) throws Outcome {
    assertThat(rows.keys()).contains(object.key());
    assertThat(file(object)).doesNotExist();
    assertReads(object, expected);
  }

  private void assertFile(StoredObject object, byte[] expected) throws Outcome {
    assertThat(rows.keys()).doesNotContain(object.key());
    assertThat(file(object)).hasBinaryContent(expected);
    assertReads(object, expected);
  }

  @Test
  void largerObjectIsAFile() throws Exception {
    int most = LIMITS.objectBytesMax();
    assertThat(tryBegin(most + 1)).isFalse();
    assertRow(born(most), bytes(most));
    StoredObject object = born(SIZE);
    write(object, SIZE, most);
    assertRow(object, bytes(most));
    write(object, most, most + 1);
    assertFile(object, bytes(most + 1));
  }

  @Test
  void allRowsTogetherAreBoundedInWholeBlocks() throws Exception {
    List<StoredObject> all = new ArrayList<>();
    while (all.size() < LIMITS.totalBytesMax() / BLOCK) {
      all.add(born(1));
    }
    assertThat(tryBegin(1)).isFalse();
    write(all.get(0), 1, BLOCK);
    assertRow(all.get(0), bytes(BLOCK));
    write(all.get(0), BLOCK, SIZE);
    assertFile(all.get(0), bytes(SIZE));
    all.get(1).deleteFile();
    assertThat(tryBegin(2 * BLOCK)).isTrue();
    assertThat(tryBegin(1)).isFalse();
  }

  @Test
  void busyObjectBecomesAFile() throws Exception {
    StoredObject object = born(SIZE);
    for (int i = 0; i < LIMITS.changesMax(); i++) {
      write(object, 0, 1);
    }
    assertRow(object, bytes(SIZE));
    write(object, 0, 1);
    assertFile(object, bytes(SIZE));
  }

  @Test
  void fileComesWhenItIsDueWithTheTimeOfTheLastChange() throws Exception {
    StoredObject object = born(1);
    assertThat(object.modifiedNs()).isEqualTo(agent.wallTimeNs());
    agent.pass(LIMITS.lifeNs() - 1);
    write(object, 1, SIZE);
    long changedNs = agent.wallTimeNs();
    assertRow(object, bytes(SIZE));
    agent.pass(LIMITS.lifeNs() / 2);
    assertFile(object, bytes(SIZE));
    assertThat(object.modifiedNs()).isEqualTo(changedNs);
  }

  @Test
  void onlyACopyJoinsTheStepOfAnOlderObject() throws Exception {
    born(1);
    agent.pass(LIMITS.lifeNs() / 2);
    copies = true;
    StoredObject copy = born(1);
    copies = false;
    StoredObject saved = born(1);
    agent.pass(LIMITS.lifeNs() * 3 / 4);
    assertFile(copy, bytes(1));
    assertRow(saved, bytes(1));
  }

  @Test
  void nearlyFullDiskGetsNoRow() throws Exception {
    freeBytes = 1 << 20;
    assertThat(tryBegin(1)).isFalse();
  }

  @Test
  void rowStaysUntilItsFileCanBeMade() throws Exception {
    StoredObject object = born(SIZE);
    Files.delete(file(object).getParent());
    agent.pass(2 * LIMITS.lifeNs());
    assertThatThrownBy(() -> write(object, SIZE, 5 * BLOCK)).isInstanceOf(Outcome.class);
    assertRow(object, bytes(SIZE));
    Files.createDirectory(file(object).getParent());
    agent.pass(2 * LIMITS.lifeNs());
    assertFile(object, bytes(SIZE));
  }

  @Test
  void birthIsDurableOnlyWhileTheDirectoryIsThere() throws Exception {
    assertThat(born(1).isUnsynced()).isFalse();
    Files.delete(data.root().resolve("lock"));
    assertThat(born(1).isUnsynced()).isTrue();
  }

  @Test
  void quarantineGetsTheBytesOfAnObject() throws Exception {
    table.whenUnusable(key -> directories.quarantine().take(directories.object(key), "test", 0));
    StoredObject object = born(SIZE);
    object.setMarks(((Decision.Admit) MarkRules.DEFAULT.onSyncFailed(object.marks())).marks());
    table.replace(object);
    assertThat(rows.keys()).isEmpty();
    assertThat(directories.quarantine().list())
        .singleElement()
        .satisfies(kept -> assertThat(kept.path()).hasBinaryContent(bytes(SIZE)));
  }

  /** What du, quotas, SEEK_HOLE and SEEK_DATA learn. */
  private static List<Long> layout(StoredObject object) throws Outcome {
    List<Long> answers = new ArrayList<>(List.of(object.allocatedBytes()));
    for (long at : new long[] {0, 1, BLOCK, SIZE - 1, SIZE, 2 * BLOCK, 3 * BLOCK}) {
      answers.add(object.seek(at, /* hole= */ true));
      answers.add(object.seek(at, /* hole= */ false));
      List<Range> blocks = List.of(new Range(at, at + BLOCK).blocks());
      answers.add(object.occupied().within(blocks, /* quickly= */ false).orElseThrow());
    }
    return answers;
  }

  @Test
  void rowHasTheBlocksAndHolesOfItsFile() throws Exception {
    StoredObject object = born(SIZE);
    List<Long> ofRow = layout(object);
    assertRow(object, bytes(SIZE));
    assertThat(object.tryProvideFile()).isTrue();
    assertThat(ofRow).startsWith(2L * BLOCK).isEqualTo(layout(object));
  }

  @Test
  void holesNeedAFile() throws Exception {
    StoredObject grown = born(SIZE);
    grown.truncate(1);
    assertRow(grown, bytes(1));
    grown.truncate(3 * BLOCK);
    assertFile(grown, Arrays.copyOf(bytes(1), 3 * BLOCK));
    assertThat(grown.seek(0, /* hole= */ true)).isEqualTo(BLOCK);

    StoredObject punched = born(SIZE);
    punched.punch(0, BLOCK);
    assertFile(punched, ByteBuffer.wrap(bytes(SIZE)).put(new byte[BLOCK]).array());
    assertThat(punched.allocatedBytes()).isEqualTo(BLOCK);
  }

  @Test
  void reservationNeedsAFile() throws Exception {
    StoredObject object = born(SIZE);
    object.reservation().reserve(new Range(0, 3 * BLOCK));
    assertFile(object, bytes(SIZE));
    assertThat(object.allocatedBytes()).isEqualTo(3 * BLOCK);
  }

  private interface Case extends Serializable {
    void run(InlinePolicyTest test) throws Exception;
  }

  private void assertCatches(Case scene, String type, String piece, String replacement)
      throws IOException {
    String root = Files.createTempDirectory(data.root(), "mutant").toString();
    Patch.of("io.lockstep.storage." + type, piece, replacement)
        .assertCaughtBy(() -> {
          InlinePolicyTest test = new InlinePolicyTest();
          test.open(Path.of(root));
          try {
            scene.run(test);
          } finally {
            test.close();
          }
        });
  }

  @Test
  @Tag("long")
  void mutantsAreCaught() throws IOException {
    assertCatches(
        InlinePolicyTest::largerObjectIsAFile,
        "store.InlineRows",
        "end <= limits.objectBytesMax()",
        "true");
    assertCatches(
        InlinePolicyTest::allRowsTogetherAreBoundedInWholeBlocks,
        "store.InlineRows",
        "more <= 0",
        "true");
    assertCatches(InlinePolicyTest::busyObjectBecomesAFile, "store.InlineBytes", "changes++;", "");
    assertCatches(
        InlinePolicyTest::holesNeedAFile, "store.InlineBytes", "offset <= size()", "true");
    assertCatches(
        InlinePolicyTest::fileComesWhenItIsDueWithTheTimeOfTheLastChange,
        "store.InlineDraft",
        "Files.setLastModifiedTime(",
        "java.util.List.of(");
    assertCatches(
        InlinePolicyTest::nearlyFullDiskGetsNoRow,
        "server.disk.InlinePolicy",
        "daemon.space().isFull(agent.clock().nowNs())",
        "false");
    assertCatches(
        InlinePolicyTest::rowStaysUntilItsFileCanBeMade,
        "server.disk.InlinePolicy",
        "InlinePolicy.this::enqueue",
        "key -> {}");
    assertCatches(
        InlinePolicyTest::birthIsDurableOnlyWhileTheDirectoryIsThere,
        "server.disk.InlinePolicy",
        "birth, hasDirectory()",
        "birth, true");
    assertCatches(
        InlinePolicyTest::quarantineGetsTheBytesOfAnObject,
        "store.ObjectTable",
        "object.tryProvideFile()",
        "java.nio.file.Files.exists(path(object.key()))");
    assertCatches(
        InlinePolicyTest::rowHasTheBlocksAndHolesOfItsFile,
        "store.OccupiedBlocks",
        "found.add(blocksOf(range));",
        "");
  }
}
