package io.lockstep.storage.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.files.BufferPool;
import io.lockstep.storage.files.Holes;
import io.lockstep.storage.marks.Copy;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.DbKeys;
import io.lockstep.storage.rows.Family;
import io.lockstep.storage.rows.LayerRules;
import io.lockstep.storage.rows.LostLayer;
import io.lockstep.storage.rows.MapFormat.Header;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.OpenSharedRanges;
import io.lockstep.storage.rows.ReplicaDb;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests shared blocks on a real disk, which has holes and times, and with RocksDB (I12). */
class LayersTest {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int MIB = 1 << 20;
  private static final long SET = 7;

  @TempDir Path root;

  private ReplicaDb db;
  private ReplicaDirectory directories;
  private Layers layers;
  private ObjectTable table;
  private StoredObject file;
  private long inodes;
  private long freedAtOnce = LayerRules.PRODUCTION.freedAtOnceBytesMax();

  @BeforeEach
  void create() throws Exception {
    db = new ReplicaDb(root.resolve("db"));
    directories = new ReplicaDirectory(root, new UUID(1, 2));
    Files.createDirectories(directories.directory(SET).resolve("objects/00"));
    layers =
        new Layers(
            db,
            directories,
            new LayerRules() {
              @Override
              public long freedAtOnceBytesMax() {
                return freedAtOnce;
              }
            });
    table =
        new ObjectTable(db, directories, layers, new BufferPool(), 4, new ObjectTable.Counters());
    file = newObject();
    write(0, 1, MIB);
  }

  @AfterEach
  void close() {
    table.closeAll();
    db.close();
  }

  private void moveTo(Path other) throws Exception {
    close();
    root = other;
    create();
  }

  private StoredObject newObject() throws Exception {
    return table.object(new ObjectKey(SET, ++inodes << 8));
  }

  private void write(long offset, int value, int length) throws Outcome {
    byte[] bytes = new byte[length];
    Arrays.fill(bytes, (byte) value);
    file.write(offset, new ByteBuffer[] {ByteBuffer.wrap(bytes)});
  }

  private void sync(StoredObject object) throws Exception {
    ObjectSync sync = object.beginSync(false);
    if (sync != null) {
      finish(object, sync);
    }
  }

  private void finish(StoredObject object, ObjectSync sync) throws IOException {
    sync.run();
    try (DbBatch batch = db.batch()) {
      object.storeMap(sync, batch);
      db.commit(batch);
    }
    object.onSynced(sync, null);
  }

  private StoredObject copy() throws Exception {
    return copyTo(newObject());
  }

  private StoredObject inOtherReplica() throws Exception {
    Files.createDirectories(directories.directory(SET + 1).resolve("objects/00"));
    return table.object(new ObjectKey(SET + 1, ++inodes << 8));
  }

  private SharedRange donateTo(StoredObject copy) throws Exception {
    copy.setMarks(MarkRules.DEFAULT.onRenewal(ObjectMarks.NONE).marks());
    copy.truncate(file.sizeBytes());
    sync(copy);
    sync(file);
    return SharedRange.tryOpen(layers, file, Range.ALL);
  }

  private StoredObject copyTo(StoredObject copy) throws Exception {
    try (SharedRange sharedRange = donateTo(copy)) {
      assertThat(sharedRange.tryGiveTo(copy)).isTrue();
      for (Range rest : sharedRange.rest()) {
        copy.write(rest.offset(), file.read(rest.offset(), (int) rest.length()).buffers());
      }
    }
    copy.setMarks(ObjectMarks.NONE);
    return copy;
  }

  private void sweep() throws Exception {
    sync(file);
    LayerSweep sweep = new LayerSweep(layers, file.backing().map().family());
    while (!sweep.step()) {}
  }

  private List<Path> frozen() throws IOException {
    return DurableFiles.list(layers.directory(file.backing().map().family()));
  }

  private static long used(Path path) throws IOException {
    return Holes.dataBytes(path, 0, Files.size(path));
  }

  private static void assertFilled(StoredObject object, long offset, int value, int length)
      throws Outcome {
    byte[] expected = new byte[length];
    Arrays.fill(expected, (byte) value);
    assertThat(Arrays.mismatch(object.read(offset, length).toByteArray(), expected)).isNegative();
  }

  /** Every tenth block is in the head, and the others are frozen. */
  private void scatter(StoredObject version) throws Exception {
    copyTo(version);
    for (int block = 0; block < MIB / BLOCK; block += 10) {
      write((long) block * BLOCK, 2, BLOCK);
    }
    sync(file);
  }

  /** Returns the runs of the file afterwards. */
  private int relocate() throws Exception {
    try (GrowingLayer layer = new GrowingLayer(layers, file.backing().map().family())) {
      Relocation relocation = new Relocation(layer, Scatter.find(layers, file.key(), 0).linked());
      relocation.read(file, 0);
      if (!relocation.isEmpty()) {
        relocation.write();
        for (ObjectKey key : relocation.relatives()) {
          assertThat(relocation.trySwitch(table.object(key))).isTrue();
        }
      }
    }
    sweep();
    return file.backing().map().runs(0, MIB / BLOCK).size();
  }

  @Test
  void relocationStoresNoBlockWithoutAChecksum() throws Exception {
    write(6 * BLOCK, 0, BLOCK);
    file.forgetSums(6 * BLOCK, 7 * BLOCK);
    scatter(newObject());
    byte[] bytes = file.read(0, MIB).toByteArray();

    assertThat(relocate()).isOne();

    assertThat(file.read(0, MIB).toByteArray()).isEqualTo(bytes);
    assertThat(file.allocatedBytes()).isEqualTo(MIB - BLOCK);
  }

  @Test
  void relativeTakesNoStoredZerosWithoutTheirChecksum() throws Exception {
    write(6 * BLOCK, 0, 2 * BLOCK);
    StoredObject kept = newObject();
    scatter(kept);
    kept.forgetSums(6 * BLOCK, 7 * BLOCK);
    long before = layerOf(kept, 6);

    assertThat(relocate()).isOne();

    assertThat(layerOf(kept, 6)).as("the unchecked block").isEqualTo(before);
    assertThat(layerOf(kept, 7)).isEqualTo(layerOf(file, 7)).isNotEqualTo(before);
    assertFilled(kept, 6 * BLOCK, 0, 2 * BLOCK);
  }

  private static long layerOf(StoredObject object, long block) throws IOException {
    return object.backing().map().runs(block, block + 1).getFirst().layer();
  }

  @Test
  void relocationKeepsHolesZerosAndTimeAndNeedsNoMoreRoom() throws Exception {
    file.punch(BLOCK, 5 * BLOCK);
    write(6 * BLOCK, 0, BLOCK);
    scatter(newObject());
    FileTime modified = FileTime.fromMillis(1_000_000);
    Files.setLastModifiedTime(file.backing().path(), modified);
    byte[] bytes = file.read(0, MIB).toByteArray();
    long usedBefore = usedByFamily();

    assertThat(relocate()).isOne();

    assertThat(file.read(0, MIB).toByteArray()).isEqualTo(bytes);
    assertThat(file.allocatedBytes()).isEqualTo(MIB - 4 * BLOCK);
    assertThat(usedByFamily()).isEqualTo(usedBefore);
    assertThat(Files.getLastModifiedTime(file.backing().path())).isEqualTo(modified);
  }

  private long usedByFamily() throws IOException {
    long bytes = used(file.backing().path());
    for (Path layer : frozen()) {
      bytes += used(layer);
    }
    return bytes;
  }

  @Test
  void relocationLeavesReservedBlocksInTheHead() throws Exception {
    scatter(newObject());
    file.reservation().reserve(new Range(0, MIB));
    sync(file);

    assertThat(relocate()).isGreaterThan(50);
  }

  @Test
  void relocationLeavesTheBlocksThatACloneShares() throws Exception {
    scatter(inOtherReplica());

    assertThat(relocate()).isGreaterThan(50);
  }

  @Test
  void layerOfTwoReplicasGetsHolesOnlyWhenOneIsLeft() throws Exception {
    StoredObject clone = copyTo(inOtherReplica());
    Path layer = frozen().get(0);
    write(0, 2, MIB / 2);
    sweep();
    assertThat(used(layer) + used(clone.backing().path())).isEqualTo(MIB);
    assertFilled(clone, 0, 1, MIB);
    directories.delete(SET + 1);
    sweep();
    assertThat(used(layer)).isEqualTo(MIB / 2);
  }

  @Test
  void snapshotVoidsAReservationAndItsBlocksAreFreedLater(
      @TempDir(factory = OnDisk.class) Path disk) throws Exception {
    moveTo(disk);
    Range reserved = new Range(MIB, 2 * MIB);
    file.reservation().reserve(reserved);
    file.truncate(2 * MIB);
    assertThat(file.reservation().holds(List.of(reserved))).isTrue();
    StoredObject snapshot = copy();
    assertThat(file.reservation().holds(List.of(reserved))).isFalse();
    assertThat(new ReservedSpace(file.key(), file.backing(), layers).occupied().total().bytes())
        .isEqualTo(2 * MIB);
    file.reservation().reserve(new Range(0, 2 * MIB));
    assertThat(ReplicaSpace.allocatedBytes(file.backing().path())).isEqualTo(MIB);
    write(MIB, 2, MIB);
    snapshot.deleteFile();
    sweep();
    assertThat(ReplicaSpace.allocatedBytes(frozen().get(0))).isEqualTo(MIB);
    assertFilled(file, 0, 1, MIB);
  }

  @Test
  void largeCutKeepsAReservation(@TempDir(factory = OnDisk.class) Path disk) throws Exception {
    moveTo(disk);
    freedAtOnce = BLOCK;
    Range reserved = new Range(MIB, 2 * MIB);
    file.reservation().reserve(reserved);
    write(3 * MIB, 2, MIB);
    sync(file);
    file.truncate(2 * MIB);
    assertThat(file.reservation().holds(List.of(reserved))).isTrue();
  }

  @Test
  void healKeepsWhatClientsHaveReservedOrReleasedMeanwhile() throws Exception {
    file.reservation().reserve(new Range(8 * MIB, 9 * MIB));
    file.reservation().onChangedDuringHeal(7, new Range(0, MIB));
    file.reservation().onChangedDuringHeal(7, new Range(2 * MIB, 3 * MIB));
    file.reservation().reserve(new Range(2 * MIB, 3 * MIB));
    file.reservation().adopt(Regions.of(0, 2 * MIB), 7);
    assertThat(file.reservation().regions()).isEqualTo(Regions.of(MIB, 3 * MIB));
  }

  @Test
  void largeCutIsFreedInStepsAfterItHasReturned() throws Exception {
    freedAtOnce = BLOCK;
    write(70L * MIB, 2, MIB);
    assertThat(file.wantsSyncBeforeCut(MIB)).isTrue();
    sync(file);
    file.truncate(MIB);
    sync(file);
    LayerSweep sweep = new LayerSweep(layers, file.backing().map().family());
    assertThat(sweep.step()).isFalse();
    assertThat(used(frozen().get(0))).isEqualTo(2 * MIB);
    assertThat(sweep.step()).isTrue();
    assertThat(used(frozen().get(0))).isEqualTo(MIB);
    file.truncate(71L * MIB);
    assertFilled(file, 0, 1, MIB);
    assertFilled(file, 70L * MIB, 0, MIB);
  }

  @Test
  void largeFileIsEmptyAtOnceAndDeletedInSteps() throws Exception {
    freedAtOnce = BLOCK;
    ArrayDeque<Runnable> steps = new ArrayDeque<>();
    layers.trash().runOn(steps::add);
    write(300L * MIB, 2, MIB);
    file.truncate(0);
    assertThat(file.backing().path()).isEmptyFile();
    List<Path> gone = new ArrayList<>();
    directories.list(gone);
    steps.remove().run();
    assertThat(gone.get(0)).hasSize(45L * MIB);
    steps.remove().run();
    assertThat(gone.get(0)).doesNotExist();
    assertThat(steps).isEmpty();
  }

  @Test
  void directoryThatCannotBeRenamedIsDeletedAtOnce() throws Exception {
    Path leftover = Files.createDirectories(root.resolve("leftover/objects")).getParent();
    Files.createDirectories(directories.gone(1).resolve("in the way"));
    layers.trash().take(leftover, 1);
    assertThat(leftover).doesNotExist();
  }

  @Test
  void deletionLeavesAnotherNameOfTheFileWhole() throws Exception {
    freedAtOnce = BLOCK;
    write(300L * MIB, 2, MIB);
    Path backup = Files.createLink(root.resolve("backup"), file.backing().path());
    file.deleteFile();
    assertThat(backup).hasSize(301L * MIB);
  }

  @Test
  void sharedRangeOfADeletedReplicaIsDeclined() throws Exception {
    StoredObject first = copyTo(inOtherReplica());
    StoredObject second = inOtherReplica();
    try (SharedRange sharedRange = donateTo(second)) {
      directories.delete(SET);
      assertThat(sharedRange.tryGiveTo(second)).isFalse();
    }
    assertFilled(first, 0, 1, MIB);
  }

  @Test
  void copyTakesNoSpaceAndItsDeletionFreesWhatWasOverwritten() throws Exception {
    // In three steps of a sweep. Only the middle one keeps anything.
    write(70L * MIB, 2, MIB);
    write(140L * MIB, 3, MIB);
    StoredObject copy = copy();
    assertThat(used(copy.backing().path()) + used(file.backing().path())).isZero();
    write(0, 4, MIB);
    write(70L * MIB, 4, BLOCK);
    file.truncate(100L * MIB);
    file.truncate(150L * MIB);
    sweep();
    assertFilled(copy, 0, 1, MIB);
    assertFilled(copy, 140L * MIB, 3, MIB);
    copy.deleteFile();
    sweep();
    assertThat(used(frozen().get(0))).isEqualTo(MIB - BLOCK);
    assertFilled(file, 70L * MIB + BLOCK, 2, MIB - BLOCK);
    assertFilled(file, 140L * MIB, 0, MIB);
  }

  @Test
  void layerThatIsFrozenDuringASweepIsLeftAlone() throws Exception {
    file.truncate(100L * MIB);
    copy().deleteFile();
    LayerSweep sweep = new LayerSweep(layers, file.backing().map().family());
    assertThat(sweep.step()).isFalse();
    write(0, 2, MIB);
    copy();
    assertThat(sweep.step()).isTrue();
    assertFilled(file, 0, 2, MIB);
  }

  @Test
  void sharedRangeThatBeginsAndEndsWhileASweepReadsIsNoticed() {
    OpenSharedRanges<Family> sharedRanges = new OpenSharedRanges<>();
    Family family = new Family(SET, 1);
    sharedRanges.watch(family);
    sharedRanges.begin(family);
    sharedRanges.end(family);
    assertThat(sharedRanges.wasQuiet(family)).isFalse();
  }

  @Test
  void holesAndTheTimeOfTheLastWriteStay() throws Exception {
    write(9L * MIB, 2, 100);
    Files.setLastModifiedTime(file.backing().path(), FileTime.fromMillis(5_000));
    for (StoredObject object : List.of(copy(), file)) {
      assertThat(object.allocatedBytes()).isEqualTo(MIB + BLOCK);
      assertThat(object.seek(5, true)).isEqualTo(MIB);
      assertThat(object.seek(MIB, false)).isEqualTo(9L * MIB);
      assertThat(object.seek(9L * MIB, true)).isEqualTo(object.sizeBytes());
      assertThat(object.seek(object.sizeBytes(), false)).isEqualTo(Holes.NONE);
    }
    assertThat(file.modifiedNs()).isEqualTo(5_000_000_000L);
    file.zero(0, MIB);
    write(5L * MIB, 3, BLOCK);
    assertThat(file.seek(0, false)).isEqualTo(5L * MIB);
    assertThat(file.allocatedBytes()).isEqualTo(2 * BLOCK);
    assertThat(used(file.backing().path())).isEqualTo(BLOCK);
  }

  @Test
  void fewNewBlocksAreCopiedAndMakeNoLayer() throws Exception {
    copy();
    write(MIB, 2, 100);
    assertFilled(copy(), MIB, 2, 100);
    assertThat(frozen()).hasSize(1);
  }

  @Test
  void wrongBlockIsFoundThroughEachObjectAndRepairedInItsHead() throws Exception {
    StoredObject copy = copy();
    ByteBuffer good = ByteBuffer.wrap(file.read(BLOCK, BLOCK).toByteArray());
    try (FileChannel layer = FileChannel.open(frozen().get(0), StandardOpenOption.WRITE)) {
      layer.write(ByteBuffer.allocate(1), BLOCK);
    }
    for (StoredObject object : List.of(copy, file)) {
      assertThatThrownBy(() -> object.read(0, MIB)).hasMessageContaining("corrupt at offset 4096");
      assertThat(object.audit().restoreBlock(1, good)).isTrue();
      assertFilled(object, 0, 1, MIB);
    }
  }

  @Test
  void cutLayerIsNoHoleEvenWithoutChecksums() throws Exception {
    copy();
    file.sums().distrust();
    Files.write(frozen().get(0), new byte[0]);
    assertThat(file.seek(0, false)).isZero();
    assertThatThrownBy(() -> file.read(0, MIB)).hasMessageContaining("ends before");
    assertThatThrownBy(() -> file.audit().hashesOnDisk(0, 1)).hasMessageContaining("ends before");
  }

  /** E-B4. The header is all that memory keeps of a stored map. */
  @Test
  void wrongMapInMemoryConvergesToTheDisk() throws Exception {
    copy();
    Header right = file.backing().map().header();
    for (Header wrong : List.of(right.withHead(right.base()), right.withSize(0))) {
      file.backing().map().setHeader(wrong);
      file.refresh();
      assertFilled(file, 0, 1, MIB);
    }
  }

  @Test
  void syncThatEndsAfterItsReplicaWasDeletedLeavesNoRow() throws Exception {
    copy();
    write(MIB, 2, BLOCK);
    ObjectSync sync = file.beginSync(false);
    table.forgetSet(SET);
    db.removeReplica(SET);
    finish(file, sync);
    assertThat(db.keys(new byte[] {0}, new byte[] {-1}, 9))
        .allMatch(key -> key[0] == DbKeys.SERIES);
  }

  @Test
  void rewriteLeavesSharedBlocksShared() throws Exception {
    copy();
    write(MIB, 1, 100);
    sync(file);
    ObjectMarks whole = file.marks();
    // The marks of a lost copy speak of all its bytes.
    file.setMarks(
        new ObjectMarks(Token.NONE, null, new TreeMap<>(), 0, false, Copy.LOST, true, MIB + 100));
    file.rewriteSome();
    file.setMarks(whole);
    assertThat(file.isUnsynced()).isTrue();
    assertThat(used(file.backing().path())).isEqualTo(BLOCK);
    assertFilled(file, 0, 1, MIB + 100);
  }

  @Test
  void rewriteLeavesAHeadThatAnotherProgramHasEmptied() throws Exception {
    copy();
    Files.write(file.backing().path(), new byte[0]);
    file.rewriteSome();
    assertThat(file.backing().path()).isEmptyFile();
  }

  @Test
  void sweepThatFreesNothingSyncsNothing() throws Exception {
    write(70L * MIB, 2, 100);
    copy();
    LayerRules neverSyncs =
        new LayerRules() {
          @Override
          public boolean syncsBeforeFreeing() {
            throw new AssertionError("the sweep syncs");
          }
        };
    layers = new Layers(db, directories, neverSyncs);
    sweep();
  }

  @Test
  void objectWithADamagedHeaderCanBeRestored() throws Exception {
    ObjectKey key = copy().key();
    damageAndRestore(key, DbKeys.ofObject(DbKeys.LAYERED, key));
  }

  @Test
  void objectWithADamagedGroupCanBeRestored() throws Exception {
    ObjectKey key = copy().key();
    damageAndRestore(key, DbKeys.ofMap(key, 0));
  }

  private void damageAndRestore(ObjectKey key, byte[] row) throws Exception {
    try (DbBatch batch = db.batch()) {
      batch.rows().put(row, new byte[9]);
      db.commit(batch);
    }
    reopen(key, file.key());
    file = table.object(file.key());
    StoredObject damaged = table.object(key);
    assertThatThrownBy(() -> damaged.read(0, 1)).hasMessageContaining("wrong checksum");
    assertThatThrownBy(this::sweep).isInstanceOf(LostLayer.class);
    assertThat(damaged.isDamaged()).isTrue();
    damaged.replaceFile(Files.write(root.resolve("whole"), file.read(0, MIB).toByteArray()));
    assertFilled(damaged, 0, 1, MIB);
    assertThat(db.relatives(file.backing().map().family())).containsExactly(file.key());
  }

  @Test
  void freezeThatCannotBeFinishedFailsOnlyItsObjectUntilItCan() throws Exception {
    ObjectKey copy = copy().key();
    Files.move(
        file.backing().path(),
        layers.path(file.backing().map().family(), file.backing().map().head()));
    Path obstacle = Files.createDirectory(file.backing().path());
    reopen(copy, file.key());
    assertFilled(table.object(copy), 0, 1, MIB);
    assertThatThrownBy(() -> table.object(file.key())).isInstanceOf(IOException.class);
    Files.delete(obstacle);
    assertFilled(table.object(file.key()), 0, 1, MIB);
  }

  /** Records the objects as settled, and opens the replica as a new run does. */
  private void reopen(ObjectKey... keys) throws Exception {
    ObjectMarks settled =
        new ObjectMarks(Token.NONE, null, new TreeMap<>(), 0, false, Copy.WHOLE, true, MIB);
    try (DbBatch batch = db.batch()) {
      for (ObjectKey key : keys) {
        batch.putMarks(key, settled, false);
      }
      db.commit(batch);
    }
    table.forgetSet(SET);
    assertThat(layers.open(SET)).isEmpty();
  }
}
