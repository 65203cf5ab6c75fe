package io.lockstep.metadata.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.TruncatedFiles;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AddSegment;
import io.lockstep.wire.message.AdoptObjects;
import io.lockstep.wire.message.AdvanceClone;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CollectInodes;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.FindPaths;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.LayoutChange;
import io.lockstep.wire.message.LinkInode;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.Layouts;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The maps of large files in the log (P26), beside snapshots, reverts, clones and the reaper. */
class SegmentsFuzzTest {
  private static final long SEGMENT = Limits.BLOCK_BYTES;
  private static final int RUNS = Integer.getInteger("runs", 20);

  private LoggedVolume volume = newVolume();
  private Random random;

  private static LoggedVolume newVolume() {
    LoggedVolume made = new LoggedVolume();
    Tree.ok(
        made.log(
            LoggedVolume.entry()
                .setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.FOURTH))));
    return made;
  }

  @Test
  @Tag("long")
  void snapshotsRevertsAndClonesKeepEveryPieceAndLeakNone() {
    for (int seed = 0; seed < RUNS; seed++) {
      volume = newVolume();
      random = new Random(seed);
      Map<Long, Map<String, List<Object>>> manifests = new LinkedHashMap<>();
      for (int round = 0; round < 5; round++) {
        changeAtRandom();
        manifests.put(volume.snapshot("s" + round), volume.manifest());
        changeAtRandom();
        int chosen = random.nextInt(round + 1);
        String result =
            random.nextBoolean()
                ? revert("s" + chosen, round + 1)
                : cloneOf("s" + chosen, round + 1);
        assertThat(volume.manifestOf(result))
            .as("seed %d", seed)
            .isEqualTo(List.copyOf(manifests.values()).get(chosen));
      }
      volume.audit();
      manifests.forEach(
          (snapshot, manifest) -> assertThat(volume.manifest(snapshot)).isEqualTo(manifest));
      manifests.keySet().forEach(volume::retire);
      IntStream.range(0, 3).forEach(file -> volume.remove(volume.root, "f" + file, false));
      while (volume.snapshots().getSnapshotsCount() > 0) {
        volume.prune(1000);
      }
      assertEmpty();
    }
  }

  private void changeAtRandom() {
    for (int left = random.nextInt(8); left > 0; left--) {
      String name = "f" + random.nextInt(3);
      Dentry entry = volume.read(state -> new Rows(state).dentry(volume.root, Tree.bytes(name)));
      long file = entry == null ? volume.file(name, random.nextInt(2)) : entry.inode();
      Tree.ok(volume.log(volume.beginKeeping(file)));
      while (attributes(file).getLayout().hasRest()) {
        dropCut(file);
      }
      resize(file, (1 + random.nextInt(5)) * SEGMENT, random.nextInt(3) == 0);
      if (random.nextInt(5) == 0) {
        volume.remove(volume.root, name, false);
      }
      volume.write(add(file, 1 + random.nextInt(4)), random.nextInt(3));
      if (random.nextInt(3) == 0) {
        IntStream.range(2, 5).forEach(index -> volume.write(add(file, index), 1));
        cut(file, random.nextInt(3) * SEGMENT);
      }
      volume.collect(random.nextInt(3) / 2);
    }
    try (KvStore.Snapshot state = volume.store.snapshot()) {
      SpaceReport report = SpaceWalkTest.walk(state, volume.root, 2, () -> {});
      SpaceWalkTest.assertEqualsRecount(report, state, volume);
    }
  }

  private String revert(String snapshot, long request) {
    Tree.ok(volume.revert(snapshot, request));
    for (List<FileCopy> copies = List.of();
        volume.isReverting();
        volume.collect(random.nextInt(5))) {
      copies.forEach(volume::copy);
      dropCutOfFilesAbove(0);
      copies = volume.advance(volume.step(1 + random.nextInt(4)).addAllWhole(copies));
    }
    return LoggedVolume.NAME;
  }

  private String cloneOf(String snapshot, long request) {
    long older = volume.read(volume.namespace::nextInode) - 1;
    long made =
        Tree.ok(volume.beginClone(snapshot, "c" + request, request))
            .getClone()
            .getClone()
            .getNewVolume();
    for (List<FileCopy> copies = List.of(); volume.isCloning(); volume.collect(random.nextInt(2))) {
      copies.forEach(volume::copy);
      dropCutOfFilesAbove(older);
      copies =
          volume
              .log(
                  LoggedVolume.entry()
                      .setAdvanceClone(
                          AdvanceClone.newBuilder()
                              .setVolume(made)
                              .setRowsMax(4)
                              .addAllWhole(copies)))
              .getClone()
              .getCopiesList();
    }
    return "c" + request;
  }

  @Test
  void manySegmentsAreDroppedInStepsAndFreeTheQuotaAtOnce() {
    long file = volume.file("f", 0);
    int count = 3 * Segments.DROPS_MAX;
    resize(file, count * SEGMENT, false);
    IntStream.range(1, count).forEach(index -> volume.write(add(file, index), 1));

    volume.remove(volume.root, "f", false);
    assertThat(volume.<Usage>read(state -> volume.namespace.charged(state, volume.id)))
        .isEqualTo(new Usage(1, 0));
    volume.collect(1);
    volume.collect(1);
    assertEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 2, SegmentTruncation.COUNTED_MAX})
  void cutFreesBlocksAndQuotaAtOnceAndItsRestInSteps(int staying) {
    long file = volume.file("f", 0);
    resize(file, (staying + 6) * SEGMENT, false);
    try (KvStore.Batch batch = volume.store.begin()) {
      Change change = new Change(batch, Timestamp.getDefaultInstance());
      for (int index = 1; index <= staying + 4; index++) {
        Inode segment = change.create(volume.id, FileType.REGULAR);
        new Segments(change)
            .attach(change.inode(file), index * SEGMENT, segment, change.inode(file).set());
        segment.change().setSize(SEGMENT);
        Segments.addBytes(change.inode(file), index * SEGMENT, SEGMENT);
      }
      change.save();
      batch.commit();
    }
    long late = add(file, staying + 5);
    cut(file, (staying + 1) * SEGMENT);
    volume.write(late, SEGMENT);
    for (int left = 4; left >= 0; left--) {
      assertThat(attributes(file).getAllocated()).isEqualTo(staying * SEGMENT);
      assertThat(volume.<Usage>read(state -> volume.namespace.charged(state, volume.id)))
          .isEqualTo(new Usage(2, staying * SEGMENT));
      assertThat(attributes(file).getLayout().hasRest()).isEqualTo(left > 0);
      dropCut(file);
    }
    assertThat(nextCutFile(0)).isZero();
  }

  @Test
  void segmentThatARestoreFindsBeforeItsHeadIsNoPartOfTheRest() {
    long file = volume.file("f", 0);
    resize(file, 9 * SEGMENT, false);
    IntStream.range(1, 3).forEach(index -> add(file, index));
    cut(file, 0);
    Attributes head = attributes(file);
    long later = 1000;
    AdoptObjects.Builder found = AdoptObjects.newBuilder().setSet(head.getSet());
    found
        .addItemsBuilder()
        .setInode(later)
        .setLabel(Layouts.label(file, head.getSet(), 2 * SEGMENT, head.getLayout()))
        .getTokenBuilder()
        .setTerm(1);
    Tree.ok(volume.log(LoggedVolume.entry().setAdoptObjects(found)));
    dropCut(file);
    assertThat(add(file, 2)).isEqualTo(later);
  }

  @Test
  @Tag("long")
  void wrongHandlingOfARestIsCaught() {
    Patch.of(FoundObjects.class, "file.change().getLayoutBuilder().clearRest();", "")
        .assertCaughtBy(
            () -> new SegmentsFuzzTest().segmentThatARestoreFindsBeforeItsHeadIsNoPartOfTheRest());
    Patch.of(Inode.class, "layout().getRest().getAllocated()", "0")
        .assertCaughtBy(
            () -> new SegmentsFuzzTest().cutFreesBlocksAndQuotaAtOnceAndItsRestInSteps(2));
    Patch.of(TruncatedFiles.class, "file == null", "true")
        .assertCaughtBy(
            () -> new SegmentsFuzzTest().snapshotsRevertsAndClonesKeepEveryPieceAndLeakNone());
  }

  private Attributes attributes(long file) {
    return volume.read(state -> volume.namespace.attributes(state, file));
  }

  private long nextCutFile(long after) {
    return volume.read(state -> volume.namespace.nextCutFile(state, after));
  }

  private void dropCutOfFilesAbove(long inode) {
    for (long file = nextCutFile(inode); file != 0; file = nextCutFile(file)) {
      dropCut(file);
    }
  }

  private void dropCut(long file) {
    Tree.ok(
        volume.log(
            LoggedVolume.entry().setCollectInodes(CollectInodes.newBuilder().setCutFile(file))));
  }

  private void cut(long file, long size) {
    SetAttributes.Builder set = SetAttributes.newBuilder().setInode(file).setSize(size);
    set.getLayoutBuilder()
        .setCut(true)
        .getLayoutBuilder()
        .setHeadBytes(SEGMENT)
        .setSegmentBytes(SEGMENT)
        .setFloor(size);
    Tree.ok(volume.mutate(Request.newBuilder().setSetAttributes(set)));
  }

  @Test
  void segmentIsNoFileAndGoesByTheNameOfItsFile() {
    long file = volume.file("f", 0);
    resize(file, 2 * SEGMENT, false);
    long segment = add(file, 1);

    assertThat(add(file, 1)).isEqualTo(segment);
    assertThat(
            Replies.code(
                query(
                    Request.newBuilder()
                        .setGetAttributes(GetAttributes.newBuilder().setInode(segment)))))
        .isEqualTo(ErrorCode.NOT_FOUND);
    assertThat(
            Replies.code(
                volume.mutate(
                    Request.newBuilder()
                        .setLinkInode(
                            LinkInode.newBuilder()
                                .setInode(segment)
                                .setNewParent(volume.root)
                                .setNewName(Tree.bytes("g"))))))
        .isEqualTo(ErrorCode.NOT_PERMITTED);
    assertThat(
            query(Request.newBuilder().setFindPaths(FindPaths.newBuilder().addInodes(segment)))
                .getFindPaths()
                .getRows(0)
                .getPath())
        .isEqualTo(Tree.bytes("/f"));
  }

  private void assertEmpty() {
    volume.audit();
    assertThat(volume.<Usage>read(state -> volume.namespace.usage(state, volume.id)))
        .isEqualTo(new Usage(1, 0));
  }

  private Reply query(Request.Builder request) {
    return volume.read(state -> volume.namespace.query(state, request.build()));
  }

  private long add(long file, int index) {
    return Tree.ok(
            volume.mutate(
                Request.newBuilder()
                    .setAddSegment(
                        AddSegment.newBuilder().setInode(file).setOffset(index * SEGMENT))))
        .getSegments()
        .getSegments(0)
        .getInode();
  }

  private void resize(long file, long size, boolean drop) {
    FileLayout.Builder layout =
        FileLayout.newBuilder().setHeadBytes(SEGMENT).setSegmentBytes(SEGMENT).setFloor(size);
    layout.setTail(Layouts.lastPiece(layout.build(), size));
    LayoutChange.Builder change = LayoutChange.newBuilder().setLayout(layout);
    for (long offset = size; drop && offset < 5 * SEGMENT; offset += SEGMENT) {
      change.addDrops(offset);
    }
    SetAttributes.Builder set =
        SetAttributes.newBuilder().setInode(file).setSize(size).setLayout(change);
    Tree.ok(volume.mutate(Request.newBuilder().setSetAttributes(set)));
  }
}
