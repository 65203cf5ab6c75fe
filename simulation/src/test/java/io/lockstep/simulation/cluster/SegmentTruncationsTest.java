package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AddSegment;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevertSnapshot;
import io.lockstep.wire.posix.SegmentTruncations;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Truncations that leave segments to the master, with their bytes (P26). A piece is one block, and
 * is shown as its first byte. Snapshots keep the cut objects on the disks, where a restore finds
 * them.
 */
class SegmentTruncationsTest implements AutoCloseable {
  private static final int SEGMENT = Limits.BLOCK_BYTES;

  /** A post-op may get in the way of a truncation. */
  private static final int BACKGROUND_STEPS = 4;

  private final Namespace namespace = new Namespace();
  private SizeCase it = newCase();
  private int snapshots;

  private static SizeCase newCase() {
    return new SizeCase(1, 1, Variants.production().withSegments(SEGMENT));
  }

  @AfterEach
  @Override
  public void close() {
    it.close();
  }

  @Test
  void stepsOfATruncationDoNotGrowWithItsSegments() {
    assertThat(stepsToCut(40)).isLessThanOrEqualTo(stepsToCut(4) + BACKGROUND_STEPS);
  }

  /** Counts round trips: each lets all requests pass that wait. The mount still has all leases. */
  private int stepsToCut(int segments) {
    it.pass(8);
    it.first.run(file ->
        file.write(0, "x".repeat((2 + segments) * SEGMENT))
            .write(0, "y".repeat((2 + segments) * SEGMENT)));
    AtomicInteger waiting = new AtomicInteger();
    it.hold(request -> !request.hasRenewSession() && waiting.incrementAndGet() > 0);
    CompletableFuture<Attributes> cut = new CompletableFuture<>();
    it.first.start(
        file -> cut.complete(file.truncate(2 * SEGMENT).mount.vfs().attributes(file.inode())));
    it.pass(0.1);
    int steps = 0;
    for (; !cut.isDone(); steps++) {
      if (waiting.getAndSet(0) > 0) {
        it.deliver();
      } else {
        it.pass(0.1);
      }
      assertThat(steps).isLessThan(100);
    }
    it.holdNoMore();
    if (waiting.get() > 0) {
      it.deliver();
    }
    assertThat(it.first.await()).isEqualTo(ErrorCode.OK);
    assertThat(cut.join().getAllocated()).isEqualTo(2 * SEGMENT);
    return steps;
  }

  @Test
  void holderForgetsARestThatTheMasterHasDropped() {
    for (int size = 1; size <= 4; size++) {
      int pieces = size;
      fill(pieces + 1);
      it.first.run(file -> file.truncate((long) pieces * SEGMENT));
    }
    fill(15);
    cutWithRest(6);
    for (int second = 0; second < 12; second++) {
      it.first.run(file -> file.write(0, "x"));
      it.pass(1);
    }
    it.first.run(file -> file.truncate(6 * SEGMENT - 1).write(7 * SEGMENT, "a"));
    assertThat(pieces()).isEqualTo("xxxxxx.a");
  }

  @Test
  void lateRequestAddsNoSegmentToARest() {
    fill(12);
    cutWithRest(2);
    AddSegment.Builder late =
        AddSegment.newBuilder().setInode(it.first.inode()).setOffset(2 * SEGMENT);
    long session = it.cluster.masters().catalogue(Catalogue::sessions).get(0).getSession();
    CompletableFuture<Reply> answer =
        it.order(Request.newBuilder().setSession(session).setSequence(1000).setAddSegment(late));
    it.pass(0.1);
    assertThat(answer.join().getMessage()).contains("has been cut");
  }

  @Test
  void restIsFreedWithoutItsMountAndByTheNextLeader() {
    fill(12);
    cutWithRest(2);
    assertThat(it.second.stat().getAllocated()).isEqualTo(2 * SEGMENT);
    it.first.mount.host().crash();
    it.loseMaster(1);
    it.pass(30);
    long volume = stored().getVolume();
    assertThat(it.cluster.masters().<Long>read(state -> namespace.usage(state, volume).bytes()))
        .isEqualTo(2 * SEGMENT);
    assertThat(pieces()).isEqualTo("xx");
  }

  /**
   * @param moment of the backup: before the segments exist, before their cut, or while they are a
   *     rest
   */
  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void restoreTellsCutSegmentsFromLaterOnes(int moment) {
    List<Long> backups = new ArrayList<>();
    it.first.run(file -> file.truncate(12 * SEGMENT));
    backups.add(backup());
    fill(12);
    backups.add(backup());
    snapshot();
    cutWithRest(2);
    backups.add(backup());
    it.first.run(file ->
        file.write(3 * SEGMENT, "a").write(10 * SEGMENT, "b").truncate(12 * SEGMENT).fsync());
    assertThat(pieces()).isEqualTo("xx.a......b.");
    it.restore(backups.get(moment));
    assertThat(pieces()).isEqualTo("xx.a......b.");
    long volume = it.cluster.masters().volume().getVolume();
    long charged =
        it.cluster.masters().read(state -> new Namespace().charged(state, volume)).bytes();
    assertThat(charged).isEqualTo(it.first.stat().getAllocated() + foundBytes());
  }

  /** What the snapshot has kept is in lost+found, where it can be deleted. */
  private long foundBytes() {
    AtomicLong bytes = new AtomicLong();
    it.first.run(file -> {
      Vfs vfs = file.mount.vfs();
      if (BehindCase.list(file.mount, vfs.options().root()).contains("lost+found")) {
        long found =
            vfs.lookup(vfs.options().root(), ByteString.copyFromUtf8("lost+found")).getInode();
        for (String name : BehindCase.list(file.mount, found)) {
          bytes.addAndGet(Convert.allocated(vfs.lookup(found, ByteString.copyFromUtf8(name))));
        }
      }
    });
    return bytes.get();
  }

  @Test
  void restoredMasterDropsItsRestBeforeItHearsOfLaterSegments() {
    fill(12);
    cutWithRest(1);
    long backup = backup();
    it.first.run(file -> file.write(3 * SEGMENT, "a").fsync());
    it.pass(8);
    it.cutPower();
    it.restore(backup);
    assertThat(stored().getLayout().hasRest()).isFalse();
    it.restorePower();
    it.pass(20);
    assertThat(pieces()).isEqualTo("x..a");
  }

  @Test
  @Tag("long")
  void restOfARevertedFileStaysCut() {
    // So many that the restored master finds the label before it has dropped them all.
    fill(64);
    cutWithRest(1);
    snapshot();
    it.cluster.mounts().forEach(mount -> mount.host().crash());
    it.pass(15);
    long former = it.first.inode();
    it.order(
        Request.newBuilder()
            .setRevertSnapshot(
                RevertSnapshot.newBuilder()
                    .setVolume(Cluster.VOLUME)
                    .setName("s1")
                    .setRequestId(1)));
    it.cluster.await(
        "a new file with a rest",
        20,
        () -> it.cluster.masters().<Long>read(state -> namespace.nextCutFile(state, former)) != 0);
    it.pass(0.1);
    long backup = backup();
    snapshot();
    it.pass(5);
    it.second.mount.start();
    it.pass(2);
    it.second.run(file -> file.truncate(64 * SEGMENT));
    it.restore(backup);
    assertThat(pieces()).isEqualTo("x" + ".".repeat(63));
  }

  @Test
  @Tag("long")
  void fileWithAFullListOfCutsEmptiesItsSegments() {
    it.first.stat();
    long backup = backup();
    int rounds = SegmentTruncations.MAX + 1;
    for (int round = 1; round <= rounds; round++) {
      long size = (long) round * SEGMENT;
      it.first.run(file -> file.write(size, "x".repeat(9 * SEGMENT)));
      if (round == 1 || round == rounds) {
        snapshot();
      }
      it.first.run(file -> file.truncate(size));
    }
    assertThat(stored().getLayout().getCutsCount()).isEqualTo(SegmentTruncations.MAX);
    it.first.run(file -> file.truncate((rounds + 9L) * SEGMENT));
    it.restore(backup);
    assertThat(pieces()).isEqualTo(".".repeat(rounds + 9));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("long")
  void cutIsWholeOrAbsentWheneverAllLosePower(boolean restoresFirst) {
    Set<String> found = new TreeSet<>();
    AtomicInteger left = new AtomicInteger(-1);
    for (int sent = 0; left.get() < 0; sent++) {
      it.close();
      it = newCase();
      fill(5);
      long backup = backup();
      snapshot();
      left.set(sent);
      it.hold(request ->
          (request.hasPreOp() || request.hasSetAttributes() || request.hasTruncateObject())
              && left.decrementAndGet() < 0);
      it.first.start(file -> file.truncate(SEGMENT + 1));
      it.pass(0.3);
      it.first.mount.host().crash();
      it.holdNoMore();
      it.cutPower();
      it.loseMaster(1);
      it.restorePower();
      if (restoresFirst) {
        it.restore(backup);
      }
      String before = pieces();
      it.second.run(file -> file.truncate(6 * SEGMENT));
      if (!restoresFirst) {
        it.restore(backup);
      }
      found.add(before + " " + pieces());
    }
    assertThat(found).containsExactly("xx xx....", "xxxxx xxxxx.");
  }

  @Test
  @Tag("soak")
  void mountAsksForEachStepIfTooManySegmentsStay() {
    Patch.of("io.lockstep.metadata.namespace.SegmentTruncation", "16_384", "0")
        .run(() -> {
          try (SegmentTruncationsTest test = new SegmentTruncationsTest()) {
            test.fill(9);
            test.it.first.run(file -> file.truncate(2 * SEGMENT));
            assertThat(test.stored().getLayout().getAllocated()).isEqualTo(SEGMENT);
            test.cutIsWholeOrAbsentWheneverAllLosePower(false);
          }
        });
  }

  private void fill(int pieces) {
    it.first.run(file -> file.write(0, "x".repeat(pieces * SEGMENT)).fsync());
    it.pass(3);
  }

  private void cutWithRest(long pieces) {
    it.first.run(file -> file.truncate(pieces * SEGMENT));
    assertThat(stored().getLayout().hasRest()).isTrue();
  }

  private Attributes stored() {
    return it.cluster.masters().read(state -> namespace.attributes(state, it.first.inode()));
  }

  private long backup() {
    return it.cluster.masters().appliedIndex();
  }

  private String pieces() {
    StringBuilder shown = new StringBuilder();
    it.second.run(file -> {
      byte[] bytes = file.read(0, 64 * SEGMENT);
      for (int at = 0; at < bytes.length; at += SEGMENT) {
        shown.append(bytes[at] == 0 ? '.' : (char) bytes[at]);
      }
    });
    return shown.toString();
  }

  private void snapshot() {
    snapshots++;
    CompletableFuture<Reply> answer =
        it.order(
            Request.newBuilder()
                .setCreateSnapshot(
                    CreateSnapshot.newBuilder()
                        .setVolume(Cluster.VOLUME)
                        .setName("s" + snapshots)));
    it.cluster.await("a snapshot", 40, answer::isDone);
    assertThat(answer.join()).matches(Replies::isOk);
  }
}
