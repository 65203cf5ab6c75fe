package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Range;
import io.lockstep.core.Times;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.namespace.SnapshotDiff;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ClearLeases;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.FindSegments;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.posix.Layouts;
import io.lockstep.wire.posix.SegmentTruncations;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Orders of events in which the pieces of a file could fall apart (P26). Each runs with the rules
 * of production, and without the rule that it needs. The file's head has room for three more bytes.
 */
class SegmentRacesTest {
  private static final int SEGMENT = 4096;
  private static final int START = SEGMENT - 3;

  /** How late the master's seals of segments are. */
  private long sealDelayMs;

  private SizeCase it;

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void productionIsRightWhereTheMutantIsNot(SegmentMutant mutant) {
    for (SmallFiles small : SmallFiles.values()) {
      run(small.applyTo(variants(mutant)), () -> scene(mutant));
    }
    AssertionError caught = assertThrows(AssertionError.class, () -> runMutant(mutant));
    System.out.println(mutant + ": " + caught.getMessage().replaceAll("\\s+", " "));
  }

  private static Variants variants(SegmentMutant mutant) {
    return switch (mutant) {
      // A hard mount keeps its lease, so its truncation is not late.
      case UNMARKED_LAYOUT, TAKES_OLD_TOKEN -> Variants.production().withCallTimeouts();
      default -> Variants.production();
    };
  }

  /** A row would hide a missing sync, because it is soon written out. */
  private static void runMutant(SegmentMutant mutant) {
    mutant.run(() -> {
      SegmentRacesTest test = new SegmentRacesTest();
      test.run(variants(mutant).withoutInline(), () -> test.scene(mutant));
    });
  }

  private void scene(SegmentMutant mutant) {
    switch (mutant) {
      case HEAD_SIZE_CUTS_FILE, SEGMENT_MOVES_TOKEN, IGNORES_TAIL -> syncedAppendOutlivesItsMount();
      case HIDES_CHANGES -> writeOfADeadMountShowsInTheAttributes();
      case COUNTS_ONLY_BYTES -> sparseImageSpreadsOverSets();
      case FREEZES_SEGMENTS -> snapshotWaitsOnlyForTheCall();
      case WAITS_SILENTLY -> recallSparesThePagesOfAWaitingRead();
      case UNSYNCED_FLOOR -> powerCutLeavesNoGap();
      case NO_TRIM -> cutBytesNeverReturn();
      case CUTS_BEFORE_LABEL -> restoreKeepsABrokenOffTruncation();
      case DROPS_WITH_BYTES -> restoreShowsNoDroppedSegmentInAHole();
      case UNMARKED_LAYOUT, TAKES_OLD_TOKEN -> lateTruncationIsFenced();
      case RELEASES_FILE_FIRST, RELEASES_UNSYNCED -> fsyncCoversTheWritesOfAnotherMount();
      case CLOSES_UNSYNCED -> fsyncCoversADeadMount(true, 12_000);
      case SETTLES_HEAD_ALONE -> fsyncCoversADeadMount(false, 2000);
      case KEEPS_LOSSES -> lossOfASegmentIsReported();
    }
  }

  private void syncedAppendOutlivesItsMount() {
    it.first.run(file -> file.append("abcdef").append("g").fsync());
    it.first.mount.host().crash();
    sealDelayMs = 12_000;
    assertThat(it.second.stat().getSize()).isEqualTo(START + 7);
    assertThat(it.second.content(START)).isEqualTo("abcdefg");
  }

  private void writeOfADeadMountShowsInTheAttributes() {
    writeAcross();
    Attributes before = it.second.stat();
    it.first.run(file -> file.write(SEGMENT, "D").files().fsync(file.handle(), false));
    it.first.mount.host().crash();
    it.pass(15);
    assertThat(SnapshotDiff.differ(before, it.second.stat())).isTrue();
  }

  private void sparseImageSpreadsOverSets() {
    long large = Layouts.SEGMENT_BYTES_DEFAULT;
    it.order(
        Request.newBuilder()
            .setConfigureVolume(
                ConfigureVolume.newBuilder()
                    .setName(Cluster.VOLUME)
                    .setOptions(VolumeOptions.newBuilder().setSegmentBytes(large))));
    it.pass(2);
    it.first.run(file -> {
      file.truncate(13 * large);
      for (int i = 1; i <= 12; i++) {
        file.write(i * large, "x");
      }
      Request find =
          Request.newBuilder()
              .setFindSegments(FindSegments.newBuilder().setInode(file.inode()))
              .build();
      Map<StorageNode, Long> byDisk =
          file.mount.ask(find, Times.DEFAULT.operationNs()).getSegments().getSegmentsList().stream()
              .flatMap(segment ->
                  it.cluster.members(it.cluster.masters().config(segment.getSet())).stream())
              .collect(Collectors.groupingBy(node -> node, Collectors.counting()));
      assertThat(byDisk.values()).hasSize(3).allMatch(count -> count >= 3);
    });
  }

  private void snapshotWaitsOnlyForTheCall() {
    it.hold(Request::hasAddSegment);
    it.first.start(file -> file.append("abcdef"));
    it.pass(0.3);
    CompletableFuture<Reply> snapshot =
        it.order(
            Request.newBuilder()
                .setCreateSnapshot(
                    CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s")));
    it.pass(0.1);
    it.deliver();
    it.pass(0.5);
    assertThat(snapshot).isCompletedWithValueMatching(Replies::isOk);
    assertThat(it.first.await()).isEqualTo(ErrorCode.OK);
  }

  private void recallSparesThePagesOfAWaitingRead() {
    writeAcross();
    it.first.content(START);
    Range locked = new Range(SEGMENT, 2 * SEGMENT);
    it.first.mount.cacheDropper((inode, waiting, dropped) -> {
      if (waiting.reads().contains(locked)) {
        dropped.run();
      }
    });
    it.second.start(file -> file.append("g"));
    it.pass(1.2);
    it.first.run(file -> assertThat(file.read(SEGMENT, SEGMENT)).hasSize(4));
    assertThat(it.first.mount.counters()).containsEntry("late_drops", 0L);
  }

  private void powerCutLeavesNoGap() {
    it.first.run(file -> file.append("abc").append("def"));
    restartAll();
    assertThat("abcdef").startsWith(it.second.content(START));
  }

  private void cutBytesNeverReturn() {
    writeAcross();
    it.hold(Request::hasTruncateObject);
    it.first.start(file -> file.truncate(START + 4));
    it.pass(0.5);
    it.first.mount.host().crash();
    it.holdNoMore();
    assertThat(it.second.content(START)).isEqualTo("abcd");
    it.second.run(file -> file.write(START + 6, "!").fsync());
    restartAll();
    assertThat(it.second.content(START)).isEqualTo("abcd..!");
  }

  private void restoreKeepsABrokenOffTruncation() {
    writeAcross();
    long backup = it.cluster.masters().appliedIndex();
    it.loseAnswers(Request::hasTruncateObject);
    it.first.start(file -> file.truncate(START + 4));
    it.pass(0.5);
    it.first.mount.host().crash();
    it.holdNoMore();
    it.restore(backup);
    assertThat(it.second.content(START)).isEqualTo("abcd");
  }

  private void restoreShowsNoDroppedSegmentInAHole() {
    long start = cut(SegmentTruncations.SMALL_MAX) + START;
    it.first.run(file -> file.truncate(start).fsync());
    it.pass(4);
    long backup = it.cluster.masters().appliedIndex();
    writeAcross();
    it.order(
        Request.newBuilder()
            .setCreateSnapshot(CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s")));
    it.pass(2);
    it.first.run(file -> file.truncate(start + 1).truncate(start + 6));
    it.restore(backup);
    assertThat(it.second.content(start)).isEqualTo("a.....");
  }

  /** A mount empties segments itself only behind many cuts. Returns the size of the file. */
  private long cut(int times) {
    for (long piece = 1; piece <= times; piece++) {
      long size = piece * SEGMENT;
      it.first.run(file -> file.write(size, "x".repeat(9 * SEGMENT)).truncate(size));
    }
    return (long) times * SEGMENT;
  }

  private void lateTruncationIsFenced() {
    writeAcross();
    it.hold(Request::hasSetAttributes);
    it.first.start(file -> file.truncate(START));
    it.pass(0.2);
    it.loseMaster(12);
    it.pass(5);
    it.deliver();
    assertThat(it.second.content(START)).isEqualTo("abcdef");
  }

  /** The second mount knows the file only from when it had one piece. */
  private void fsyncCoversTheWritesOfAnotherMount() {
    it.second.run(file -> file.fsync());
    writeAcross();
    syncOverwriteOnTheOtherMount();
  }

  @Test
  @Tag("long")
  void leaseThatCameAfterItsWriteHadGivenUpEndsBeforeThatOfTheFile() {
    writeUnderALateLease();
    Patch.of("io.lockstep.replication.segments.FileParts", "!segment.lease().isIdle()", "false")
        .assertCaughtBy(() -> new SegmentRacesTest().writeUnderALateLease());
  }

  private void writeUnderALateLease() {
    // A hard mount gives up no write.
    run(
        Variants.production().withCallTimeouts(),
        () -> {
          it.second.run(file -> file.fsync());
          writeAcross();
          it.hold(request -> request.getAcquireLease().getSegment());
          it.first.start(file -> file.write(SEGMENT, "x"));
          assertThat(it.first.await()).isEqualTo(ErrorCode.IO_ERROR);
          it.first.run(SizeCase.Program::close);
          it.pass(9);
          it.holdNoMore();
          it.deliver();
          syncOverwriteOnTheOtherMount();
        });
  }

  @Test
  @Tag("long")
  void lateAnswerToAFormerReleaseLetsNoFileGoBeforeItsSegment() {
    answerAFormerReleaseLate();
    Patch.of("io.lockstep.replication.leases.FileLease", "lease == awaitedRelease", "true")
        .assertCaughtBy(() -> new SegmentRacesTest().answerAFormerReleaseLate());
  }

  private void answerAFormerReleaseLate() {
    run(
        Variants.production(),
        () -> {
          it.second.run(file -> file.fsync());
          writeAcross();
          writeAfterLosingTheSharedLease();
          it.hold(request ->
              request.hasSyncObjects()
                  && !request.getSyncObjects().getInodesList().contains(it.first.inode()));
          AtomicBoolean synced = new AtomicBoolean();
          it.second.start(file -> {
            file.fsync();
            synced.set(true);
          });
          it.pass(0.1);

          it.deliverOldest();

          assertThat(synced).as("fsync has returned before the sync of the segment").isFalse();
          it.holdNoMore();
          it.deliver();
          assertThat(it.second.await()).isEqualTo(ErrorCode.OK);
        });
  }

  /** The release of the segment's shared lease stays on its way. */
  private void writeAfterLosingTheSharedLease() {
    it.first.content(START);
    it.pass(1);
    it.hold(request -> request.getAcquireLease().getSegment() || request.hasReleaseLeases());
    it.first.start(file -> file.write(SEGMENT, "DEF"));
    it.pass(0.1);
    ClearLeases.Builder old = ClearLeases.newBuilder().setOlderThanMs(500);
    it.order(Request.newBuilder().setClearLeases(old));
    it.pass(0.1);
    it.deliverOldest();
    assertThat(it.first.await()).isEqualTo(ErrorCode.OK);
  }

  private void syncOverwriteOnTheOtherMount() {
    it.hold(request -> request.getSyncObjects().getAllocated());
    it.first.run(file -> file.write(SEGMENT, "DEF").files().flush(file.handle()));
    it.second.run(file -> file.fsync());
    restartAll();
    assertThat(it.second.content(START)).isEqualTo("abcDEF");
  }

  private void fsyncCoversADeadMount(boolean closes, long delayMs) {
    writeAcross();
    it.first.run(file -> file.truncate(3 * SEGMENT));
    it.first.run(file -> file.write(SEGMENT, "DEF"));
    it.pass(0.1);
    if (closes) {
      it.first.run(file -> file.files().flush(file.handle()));
    }
    it.first.mount.host().crash();
    syncOnTheOtherMount(delayMs);
  }

  private void syncOnTheOtherMount(long delayMs) {
    sealDelayMs = delayMs;
    it.second.run(file -> file.fsync());
    sealDelayMs = 0;
    restartAll();
    assertThat(it.second.content(START)).startsWith("abcDEF");
  }

  private void lossOfASegmentIsReported() {
    writeAcross();
    it.first.run(file -> file.append("g").files().flush(file.handle()));
    restartAll();
    it.first.start(file -> file.fsync());
    assertThat(it.first.await()).isEqualTo(ErrorCode.IO_ERROR);
  }

  @ParameterizedTest
  @EnumSource
  void fsyncCoversAMountThatHasDiedWithTheMaster(SmallFiles small) {
    run(
        small.variants(),
        () -> {
          writeAcross();
          it.first.run(file -> file.truncate(3 * SEGMENT));
          it.pass(8);
          it.first.run(file -> file.write(SEGMENT, "DEF"));
          it.pass(0.1);
          it.first.mount.host().crash();
          it.loseMaster(0.5);
          syncOnTheOtherMount(2000);
        });
  }

  @Test
  void unusedLeaseHidesNoLaterSize() {
    run(
        Variants.production(),
        () -> {
          writeAcross();
          it.second.run(
              file -> file.files().allocate(file.handle(), 9 * SEGMENT, 1, true, true, false));
          it.first.run(file -> file.append("g").files().fsync(file.handle(), false));
          it.first.mount.host().crash();
          assertThat(it.second.stat().getSize()).isEqualTo(START + 7);
        });
  }

  /** A successor then finds all of the append or nothing (P17). */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("long")
  void appendAcrossABoundaryIsWholeOrAbsentWheneverItsMountDies(boolean restores) {
    Set<String> found = new TreeSet<>();
    for (int sent = 1; !found.contains("abcdef!") && sent < 100; sent++) {
      AtomicInteger left = new AtomicInteger(sent);
      run(
          Variants.production(),
          () -> {
            long backup = it.cluster.masters().appliedIndex();
            it.hold(request -> left.decrementAndGet() < 0);
            it.first.start(file -> file.append("abcdef"));
            it.pass(0.5);
            it.first.mount.host().crash();
            it.holdNoMore();
            if (restores) {
              it.restore(backup);
            }
            it.second.run(file -> file.append("!"));
            found.add(it.second.content(START));
          });
    }
    assertThat(found).containsExactly("!", "abcdef!");
  }

  @Test
  @Tag("long")
  void restoreFindsATruncationWholeOrAbsentWheneverItsMountDies() {
    Set<String> found = new TreeSet<>();
    AtomicInteger left = new AtomicInteger(-1);
    for (int sent = 1; left.get() < 0; sent++) {
      left.set(sent);
      run(
          Variants.production(),
          () -> {
            long backup = it.cluster.masters().appliedIndex();
            writeAcross();
            it.hold(request -> left.decrementAndGet() < 0);
            it.first.start(file -> file.truncate(START + 1));
            it.pass(0.5);
            it.first.mount.host().crash();
            it.holdNoMore();
            it.restore(backup);
            String restored = it.second.content(START);
            it.second.run(file -> file.truncate(START + 7));
            found.add(restored + " " + it.second.content(START));
          });
    }
    assertThat(found).containsExactly("a a......", "abcdef abcdef.");
  }

  @Test
  @Tag("long")
  void otherMountUsesTheFileWhileManySegmentsAreDropped() {
    run(
        Variants.production(),
        () -> {
          long base = cut(SegmentTruncations.MAX);
          long end = base + 40 * SEGMENT;
          it.first.run(file -> file.append("x".repeat(40 * SEGMENT + START)).fsync());
          it.hold(request -> request.getSetAttributes().getLayout().getDropsCount() > 0);
          it.first.start(file -> file.truncate(base + START + 1));
          it.pass(1);
          it.holdNoMore();
          it.second.start(file -> file.write(end, "!"));
          it.pass(0.1);
          it.deliver();
          assertThat(List.of(it.first.await(), it.second.await())).containsOnly(ErrorCode.OK);
          it.second.run(
              file -> assertThat(file.read(base + SEGMENT, 39 * SEGMENT)).containsOnly(0));
          assertThat(it.first.content(end)).isEqualTo("!");
        });
  }

  private void writeAcross() {
    it.first.run(file -> file.append("abcdef").fsync());
    it.pass(8);
  }

  private void restartAll() {
    it.cutPowerLosingUnsynced();
    it.holdNoMore();
    it.restorePower();
    it.pass(5);
  }

  private void run(Variants variants, Runnable scene) {
    sealDelayMs = 0;
    variants
        .withSegments(SEGMENT)
        .withPeers((role, peers) -> address -> sealingLate(peers.peer(address)));
    try (SizeCase made = new SizeCase(1, 3, 1, variants)) {
      it = made;
      it.first.run(file -> file.truncate(START).fsync());
      it.pass(4);
      scene.run();
    }
  }

  private Peer sealingLate(Peer peer) {
    return (request, payload, timeoutNs, onReply) -> {
      Runnable call = () -> peer.call(request, payload, timeoutNs, onReply);
      if (sealDelayMs > 0
          && request.hasSealObject()
          && request.getSealObject().getInode() != it.first.inode()) {
        it.cluster.people().after(TimeUnit.MILLISECONDS.toNanos(sealDelayMs), "a late seal", call);
      } else {
        call.run();
      }
    };
  }
}
