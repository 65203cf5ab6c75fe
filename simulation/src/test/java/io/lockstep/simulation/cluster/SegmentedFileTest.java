package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.FindSegments;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevertSnapshot;
import io.lockstep.wire.message.Segment;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.message.VolumeOptions;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * What programs and operators see of a file of several pieces (P26), on four disks with one
 * replica.
 */
class SegmentedFileTest {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int SEGMENT = 2 * BLOCK;
  private static final int SIZE_MAX = 7 * SEGMENT;
  private static final long LARGE_SEGMENT = 64 << 20;

  private SizeCase it = new SizeCase(1, 4, 1, Variants.production().withSegments(SEGMENT));
  private final Random random = new Random(Long.getLong("chance", 1));
  private byte[] expected = {};

  @BeforeEach
  void hearAllDisks() {
    it.pass(5);
  }

  @AfterEach
  void close() {
    it.close();
  }

  @Test
  @Tag("long")
  void randomCallsOfTwoMountsAndTheirSnapshotsAgreeWithAnArray() {
    Map<String, byte[]> snapshots = new TreeMap<>();
    for (int step = 1; step <= 240; step++) {
      anyProgram().run(this::changeAtRandom);
      anyProgram().run(file -> check(file, file.inode(), expected));
      if (step % 60 == 0) {
        snapshot("s" + step);
        snapshots.put("s" + step, expected.clone());
      }
    }
    it.first.run(file -> file.truncate(0));
    it.pass(6);
    snapshots.forEach((name, bytes) ->
        it.second.run(file -> check(file, find(file, ".snapshots", name, "file"), bytes)));
  }

  private void changeAtRandom(SizeCase.Program file) throws Outcome {
    int offset = random.nextBoolean() ? random.nextInt(SIZE_MAX) : SEGMENT * random.nextInt(6);
    int length = random.nextInt(4) == 0 ? SEGMENT : 1 + random.nextInt(2 * SEGMENT);
    char letter = (char) ('a' + random.nextInt(26));
    boolean keepSize = random.nextBoolean();
    switch (random.nextInt(6)) {
      case 0 -> {
        file.write(offset, String.valueOf(letter).repeat(length));
        fill(offset, length, letter, false);
      }
      case 1 -> {
        file.append(String.valueOf(letter).repeat(length));
        fill(expected.length, length, letter, false);
      }
      case 2 -> {
        file.files().allocate(file.handle(), offset, length, true, true, false);
        fill(offset, length, 0, true);
      }
      case 3 -> {
        file.files().allocate(file.handle(), offset, length, keepSize, false, true);
        fill(offset, length, 0, keepSize);
      }
      case 4 -> {
        file.files().allocate(file.handle(), offset, length, keepSize, false, false);
        fill(offset + length, 0, 0, keepSize);
      }
      default -> {
        file.truncate(offset);
        expected = Arrays.copyOf(expected, offset);
      }
    }
  }

  private void fill(int offset, int length, int value, boolean keepSize) {
    int size = keepSize ? expected.length : Math.max(expected.length, offset + length);
    expected = Arrays.copyOf(expected, size);
    Arrays.fill(expected, Math.min(offset, size), Math.min(offset + length, size), (byte) value);
  }

  /** Reads it whole, and as cp does: only what lseek calls data. */
  private static void check(SizeCase.Program program, long inode, byte[] bytes) throws Outcome {
    assertThat(program.mount.vfs().attributes(inode).getSize()).isEqualTo(bytes.length);
    long handle = program.files().open(BehindCase.ROOT, inode, OpenMode.READ);
    ByteBuffer whole = ByteBuffer.allocate(bytes.length + 1);
    assertThat(
            Arrays.mismatch(
                Arrays.copyOf(whole.array(), program.files().read(handle, 0, whole)), bytes))
        .isEqualTo(-1);
    byte[] copy = new byte[bytes.length];
    try {
      for (int end = 0; end < bytes.length; ) {
        int start = (int) program.files().seek(handle, end, false);
        end = (int) program.files().seek(handle, start, true);
        assertThat(end).isGreaterThan(start);
        System.arraycopy(bytes, start, copy, start, end - start);
      }
    } catch (Outcome e) {
      assertThat(e.code()).isEqualTo(ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS);
    }
    assertThat(Arrays.mismatch(copy, bytes)).isEqualTo(-1);
    program.files().release(handle);
  }

  @Test
  void fileThatFitsItsHeadHasNoLayout() {
    it.first.run(file -> file.append("x".repeat(SEGMENT)).truncate(SEGMENT));
    assertThat(it.second.stat().hasLayout()).isFalse();
  }

  @Test
  void holesNeedNoSegmentsAndReadingMakesNone() {
    it.first.run(file -> file.truncate(1L << 40).write(1L << 30, "x"));
    it.second.run(file -> {
      assertThat(file.read(3 * SEGMENT, 3 * SEGMENT)).containsOnly(0);
      assertThat(file.files().seek(file.handle(), 0, false)).isEqualTo(1L << 30);
      file.files().allocate(file.handle(), 0, 1L << 30, true, true, false);
    });
    assertThat(segments()).hasSize(1);
    assertThat(it.first.stat().getAllocated()).isEqualTo(BLOCK);
  }

  @Test
  void longerFileGoesOnFromWhereItEnds() {
    configure(VolumeOptions.newBuilder().setSegmentBytes(1 << 20));
    it.first.run(file -> file.write(5 * SEGMENT - 2, "a"));
    configure(VolumeOptions.newBuilder().setSegmentBytes(SEGMENT));
    it.first.run(file -> file.append("bc"));
    assertThat(segments()).map(Segment::getOffset).containsExactly(5L * SEGMENT);
    assertThat(it.second.content(5 * SEGMENT - 2)).isEqualTo("abc");
  }

  @ParameterizedTest
  @ValueSource(longs = {SEGMENT, 8L << 40})
  void largestFileWorksToItsLastByteAndNoFurther(long segmentBytes) {
    long max = 64L << 40;
    configure(VolumeOptions.newBuilder().setSegmentBytes(segmentBytes));
    it.first.stat();
    long backup = it.cluster.masters().appliedIndex();
    it.first.run(file -> file.truncate(max - 2).append("y"));
    for (SizeCase.Steps beyond :
        List.<SizeCase.Steps>of(
            file -> file.append("!!"),
            file -> file.write(max, "!"),
            file -> file.truncate(max + 1),
            file -> file.files().allocate(file.handle(), max, 1, true, false, false))) {
      it.first.start(beyond);
      assertThat(it.first.await()).isEqualTo(ErrorCode.FILE_TOO_BIG);
    }
    it.first.run(file -> file.append("z").fsync());
    it.restore(backup);
    assertThat(it.second.content(max - 3)).isEqualTo(".yz");
    it.second.run(file ->
        assertThat(file.files().seek(file.handle(), 0, false)).isBetween(max - 8 * BLOCK, max - 2));
  }

  private void beginAnew(Variants variants) {
    it.close();
    it = new SizeCase(1, 4, 1, variants.withSegments(SEGMENT));
    hearAllDisks();
  }

  /** The patch saves the truncations that would fill the list. */
  @Test
  @Tag("long")
  void truncationWithAFullListOfCutsThatMeetsAnAbsentSetLeavesAShortFileThatWorks() {
    Patch.of(
            "io.lockstep.replication.segments.Reshape", "earlier < SegmentTruncations.MAX", "false")
        .run(() -> {
          SegmentedFileTest test = new SegmentedFileTest();
          try {
            test.truncateBesideAnAbsentSet();
          } finally {
            test.close();
          }
        });
  }

  private void truncateBesideAnAbsentSet() {
    // A hard mount would wait for the set.
    beginAnew(Variants.production().withCallTimeouts());
    List<Segment> all = spread();
    StorageNode head = holder(it.first.stat().getSet());
    it.first.run(file -> file.truncate(10 * LARGE_SEGMENT));
    Segment away =
        all.stream().filter(each -> holder(each.getSet()) != head).findFirst().orElseThrow();
    StorageNode node = holder(away.getSet());
    node.kill(false);

    it.first.start(file -> file.truncate(1));
    assertThat(it.first.await()).isEqualTo(ErrorCode.IO_ERROR);
    it.second.run(file -> file.append("a").fsync());
    assertThat(it.second.content()).isEqualTo(".a");

    node.start();
    it.second.run(file -> file.truncate(away.getOffset() + 1));
    assertThat(it.second.content(away.getOffset())).isEqualTo(".");
    assertThat(segments()).isEmpty();
  }

  @Test
  void chosenMtimeOutlastsLateReportsButNoLaterWrite() {
    Timestamp chosen = Timestamp.newBuilder().setSeconds(7).build();
    it.first.run(
        file -> file.write(SEGMENT, "a").append("b").set(new AttributeChange().mtime(chosen)));
    it.pass(15);
    assertThat(it.second.stat().getMtime()).isEqualTo(chosen);
    it.second.run(file -> file.append("c").fsync());
    it.second.mount.host().crash();
    assertThat(it.first.stat().getMtime()).isNotEqualTo(chosen);
  }

  @Test
  void quotaCountsAllPiecesAsOneFile() {
    configure(VolumeOptions.newBuilder().setQuotaBytes(4 * SEGMENT).setFilesMax(1));
    it.first.start(
        file -> file.files().allocate(file.handle(), 0, 5 * SEGMENT, false, false, false));
    assertThat(it.first.await()).isEqualTo(ErrorCode.QUOTA_EXCEEDED);
    it.first.run(file -> file.append("x".repeat(4 * SEGMENT)));
    it.first.start(file -> file.append("x"));
    assertThat(it.first.await()).isEqualTo(ErrorCode.QUOTA_EXCEEDED);
    it.first.run(file ->
        file.write(3 * SEGMENT, "overwritten").truncate(SEGMENT).append("y".repeat(3 * SEGMENT)));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("long")
  void setThatIsAwayFailsOnlyItsRanges(boolean hangs) {
    // A hard mount would wait for the set.
    beginAnew(Variants.production().withCallTimeouts());
    List<Segment> all = spread();
    List<StorageNode> needed =
        List.of(holder(it.first.stat().getSet()), holder(all.get(all.size() - 1).getSet()));
    Segment away =
        all.stream()
            .filter(each -> !needed.contains(holder(each.getSet())))
            .findFirst()
            .orElseThrow();
    StorageNode node = holder(away.getSet());
    if (hangs) {
      node.host().pause(TimeUnit.MINUTES.toNanos(10));
    } else {
      node.kill(false);
    }

    it.second.start(file -> file.read(away.getOffset(), 1));
    assertThat(it.second.await()).isEqualTo(ErrorCode.IO_ERROR);
    it.second.start(file -> file.write(away.getOffset(), "y").fsync());
    assertThat(it.second.await().errno()).isEqualTo(ErrorCode.IO_ERROR.errno());

    all.stream()
        .filter(each -> holder(each.getSet()) != node)
        .forEach(each -> assertThat(it.first.content(each.getOffset())).startsWith("x"));
    it.first.run(file -> file.append("more").fsync());
  }

  @Test
  void truncationCutsOffASegmentWhoseSetIsAway() {
    List<Segment> all = spread();
    StorageNode head = holder(it.first.stat().getSet());
    it.first.run(file -> file.truncate(10 * LARGE_SEGMENT));
    Segment away =
        all.stream().filter(each -> holder(each.getSet()) != head).findFirst().orElseThrow();
    StorageNode node = holder(away.getSet());
    node.kill(false);

    it.first.run(file -> file.truncate(1));
    it.second.run(file -> file.append("a").fsync());
    assertThat(it.second.content()).isEqualTo(".a");

    it.second.run(file -> file.truncate(away.getOffset() + 1));
    node.start();
    assertThat(it.second.content(away.getOffset())).isEqualTo(".");
    assertThat(segments()).isEmpty();
  }

  @Test
  void writerWaitsUntilAFullReplicaHasMoved() {
    Segment full = spread().get(1);
    StorageNode node = holder(full.getSet());
    node.disk().capacity(StorageNode.RESERVE_BYTES / 2);
    long waits = RareBranch.SEGMENT_WAITS_FOR_ROOM.count();
    it.pass(1);
    it.first.run(file -> file.write(full.getOffset() + BLOCK, "y").fsync());
    assertThat(RareBranch.SEGMENT_WAITS_FOR_ROOM.count()).isGreaterThan(waits);
    it.pass(5);
    assertThat(holder(full.getSet())).isNotSameAs(node);
  }

  @Test
  void fullVolumeFailsAtOnce() {
    Segment full = spread().get(1);
    it.cluster.storages().forEach(node -> node.disk().capacity(1 << 20));
    it.pass(4);
    long startNs = it.cluster.time().nowNs();
    it.first.start(file -> file.write(full.getOffset() + BLOCK, "y").fsync());
    assertThat(it.first.await()).isEqualTo(ErrorCode.NO_SPACE);
    assertThat(it.cluster.time().nowNs() - startNs).isLessThan(TimeUnit.SECONDS.toNanos(1));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, SEGMENT + 1, 9 * SEGMENT})
  void restoredMasterFindsTheNewerSegmentsAndSize(int size) {
    it.first.run(file -> file.append("a".repeat(2 * SEGMENT)).fsync());
    it.pass(3);
    long backup = it.cluster.masters().appliedIndex();
    it.first.run(file -> file.append("b".repeat(3 * SEGMENT)));
    snapshot("keeps-the-dropped-segments");
    it.first.run(file -> expected = file.truncate(size).append("c").fsync().read(0, 10 * SEGMENT));
    it.restore(backup);

    it.second.run(file -> check(file, file.inode(), expected));
    it.second.run(file ->
        check(file.truncate(12 * SEGMENT), file.inode(), Arrays.copyOf(expected, 12 * SEGMENT)));
  }

  @Test
  void holeOfADeletedSegmentTakesWritesAfterARestore() {
    it.first.run(file -> file.write(SEGMENT, "old").fsync());
    long backup = it.cluster.masters().appliedIndex();
    it.first.run(file -> file.truncate(0).truncate(SEGMENT + 3));
    it.restore(backup);

    it.second.run(file -> file.write(SEGMENT, "x").fsync());
    assertThat(it.first.content(SEGMENT)).isEqualTo("x..");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("long")
  void revertedFileIsWholeInLostAndFoundAfterARestore(boolean sparseHead) {
    int start = sparseHead ? SEGMENT : 0;
    it.first.run(file ->
        expected = file.write(start, "a".repeat(20 * SEGMENT)).fsync().read(0, 30 * SEGMENT));
    long backup = it.cluster.masters().appliedIndex();
    snapshot("s");
    it.first.run(file -> file.write(3 * SEGMENT, "b").write(25 * SEGMENT, "c").fsync());
    it.cluster.mounts().forEach(mount -> mount.host().crash());
    it.pass(15);
    ask(
        Request.newBuilder()
            .setRevertSnapshot(
                RevertSnapshot.newBuilder()
                    .setVolume(Cluster.VOLUME)
                    .setName("s")
                    .setRequestId(1)));
    it.pass(10);
    it.second.mount.start();
    it.pass(2);
    long reverted = it.second.stat().getInode();
    it.restore(backup);

    it.second.run(file -> {
      check(file, find(file, "lost+found", "inode-" + reverted), expected);
      hasLostItsName(file);
    });
  }

  @Test
  void restoredMasterFindsAShorterHead() {
    configure(VolumeOptions.newBuilder().setSegmentBytes(1 << 30));
    it.first.run(file -> file.truncate(LARGE_SEGMENT + 1));
    long backup = it.cluster.masters().appliedIndex();
    it.first.run(file -> file.truncate(0));
    List<Segment> all = spread();
    StorageNode late = holder(it.first.stat().getSet());
    late.kill(false);
    it.restore(backup);
    late.start();
    it.pass(20);

    all.forEach(each -> assertThat(it.second.content(each.getOffset())).startsWith("x"));
  }

  @Test
  void sparseFileThatWasDeletedHasNoNameAfterARestore() {
    spread();
    long backup = it.cluster.masters().appliedIndex();
    it.first.run(file -> {
      file.files().release(file.handle());
      file.mount.vfs().unlink(BehindCase.ROOT, find(file), BehindCase.name("file"));
    });
    it.restore(backup);

    it.first.run(SegmentedFileTest::hasLostItsName);
  }

  private static void hasLostItsName(SizeCase.Program file) throws Outcome {
    assertThat(BehindCase.list(file.mount, find(file))).doesNotContain("file");
    assertThat(BehindCase.list(file.mount, find(file, "lost+found", "missing")))
        .filteredOn(name -> !name.startsWith("."))
        .hasSize(1);
  }

  /** Writes one byte into each of some large segments. */
  private List<Segment> spread() {

    configure(VolumeOptions.newBuilder().setSegmentBytes(LARGE_SEGMENT));
    it.first.run(file -> {
      for (int i = 1; i <= 8; i++) {
        file.write(i * LARGE_SEGMENT, "x");
      }
    });
    it.pass(8);
    return segments();
  }

  private StorageNode holder(long set) {
    return it.cluster.members(it.cluster.masters().config(set)).get(0);
  }

  private List<Segment> segments() {
    return ask(Request.newBuilder()
            .setFindSegments(FindSegments.newBuilder().setInode(it.first.inode())))
        .getSegments()
        .getSegmentsList();
  }

  private SizeCase.Program anyProgram() {
    return random.nextBoolean() ? it.first : it.second;
  }

  private static long find(SizeCase.Program program, String... path) throws Outcome {
    long inode = program.mount.vfs().options().root();
    for (String name : path) {
      inode = program.mount.vfs().lookup(inode, BehindCase.name(name)).getInode();
    }
    return inode;
  }

  private void snapshot(String name) {
    ask(
        Request.newBuilder()
            .setCreateSnapshot(
                CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName(name)));
  }

  private void configure(VolumeOptions.Builder options) {
    ask(
        Request.newBuilder()
            .setConfigureVolume(
                ConfigureVolume.newBuilder().setName(Cluster.VOLUME).setOptions(options)));
    it.pass(2);
  }

  private Reply ask(Request.Builder request) {
    CompletableFuture<Reply> answer = it.order(request);
    it.cluster.await("an answer", 40, answer::isDone);
    assertThat(answer.join()).matches(Replies::isOk);
    return answer.join();
  }
}
