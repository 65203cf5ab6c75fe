package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.raft.InstallProgress.State;
import io.lockstep.metadata.raft.InstallSteps.Step;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.wire.LocalPeer;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.InstallRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A master that is behind installs the checkpoint of another one, while it is read (I8). */
class CheckpointInstallTest {
  private static final int OLD = 400;
  private static final int NEW = 1050;

  @TempDir Path root;

  private final List<Request> asked = new ArrayList<>();
  private UnaryOperator<Reply> changeReply = reply -> reply;
  private UnaryOperator<Payload> changePart = part -> part;
  private InstallSteps steps = step -> {};
  private TestMaster leader;
  private TestMaster follower;
  private long oldHash;
  private long newHash;

  @BeforeEach
  void begin() throws IOException {
    leader = TestMaster.alone(root.resolve("leader"));
    leader.apply(NEW);
    leader.takeCheckpoint();
    newHash = leader.hash();
    Peer peer = new LocalPeer(leader.server);
    follower =
        new TestMaster(
            root.resolve("follower"), address -> throughFaults(peer), step -> steps.at(step));
    follower.apply(OLD);
    oldHash = follower.hash();
    assertThat(oldHash).isNotEqualTo(newHash);
  }

  @AfterEach
  void everyStoreIsClosed() {
    follower.close();
    leader.close();
    assertThat(RocksKvStore.openCount(root)).isZero();
  }

  private Peer throughFaults(Peer peer) {
    return (request, payload, timeoutNs, onReply) -> {
      asked.add(request);
      peer.call(
          request,
          payload,
          timeoutNs,
          (reply, part) -> onReply.onReply(changeReply.apply(reply), changePart.apply(part)));
    };
  }

  /** The files of which a part was asked for. */
  private List<String> parts() {
    return asked.stream()
        .filter(Request::hasReadCheckpoint)
        .map(request -> request.getReadCheckpoint().getFile())
        .toList();
  }

  private State state() {
    return follower.install.progress().view().state();
  }

  /** Every kind of reader looks at the follower, and gets one whole state, or is told to retry. */
  private void read(boolean published) {
    assertThat(follower.hash()).isEqualTo(published ? newHash : oldHash);
    follower.check();
    try {
      follower.install.progress().awaitServing(0);
      assertThat(follower.hash()).isEqualTo(newHash);
    } catch (Outcome e) {
      assertThat(e.code()).isEqualTo(ErrorCode.BUSY);
    }
  }

  private void installAndReadAtEveryStep(InstallSteps before) throws IOException {
    List<Step> seen = new ArrayList<>();
    steps =
        step -> {
          seen.add(step);
          before.at(step);
          read(step == Step.PUBLISHED);
        };
    assertThat(follower.install(NEW).getIndex()).isEqualTo(NEW - 1);
    assertThat(seen).contains(Step.values());
    read(true);
  }

  @Test
  void everyReadAtEveryStepGetsTheOldOrTheNewStateWhole() throws IOException {
    installAndReadAtEveryStep(step -> {});
    assertThat(state()).isEqualTo(State.SERVING);
    follower.apply(10);
    leader.apply(10);
    assertThat(follower.hash()).isEqualTo(leader.hash());
  }

  @Test
  void deletedNamesAreGoneAfterAnInstall() throws IOException {
    List<String> deleted = names(follower);
    deleted.removeAll(names(leader));
    assertThat(deleted).isNotEmpty();
    follower.install(NEW);
    assertThat(names(follower)).isEqualTo(names(leader)).doesNotContainAnyElementsOf(deleted);
  }

  private static List<String> names(TestMaster master) {
    List<String> names = new ArrayList<>();
    try (KvStore.Snapshot snapshot = master.snapshot()) {
      snapshot.scan(
          TestMaster.bytes("name-"),
          TestMaster.bytes("name."),
          (key, value) -> names.add(new String(key, StandardCharsets.UTF_8)));
    }
    return names;
  }

  @Test
  void readerThatNeedsTheNewestStateWaitsUntilItsDeadline() throws Exception {
    follower.install.progress().awaitServing(0);
    steps =
        step -> {
          if (step == Step.PART) {
            assertThat(state()).isEqualTo(State.APPLYING);
            assertThatThrownBy(() -> follower.install.progress().awaitServing(1_000_000))
                .isInstanceOf(Outcome.class)
                .hasMessageContaining("installs the state of " + TestMaster.ADDRESS);
          }
        };
    follower.install(NEW);
    follower.install.progress().awaitServing(0);
  }

  @Test
  void longScanGoesOnInTheOldState() throws IOException {
    try (KvStore.Snapshot reader = follower.snapshot()) {
      long found = TestMaster.hash(reader, this::installNow);
      assertThat(found).isEqualTo(oldHash);
      assertThat(follower.hash()).isEqualTo(newHash);
      assertThat(root.resolve("follower").resolve("live")).exists();
    }
    // The last reader has closed the old state, and nothing of it is left.
    assertThat(root.resolve("follower").resolve("live")).doesNotExist();
  }

  private void installNow() {
    try {
      follower.install(NEW);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** CubeFS before its fix: the store is closed before the snapshot comes. */
  @Test
  void closingEarlyIsCaught() {
    assertThatThrownBy(() ->
            installAndReadAtEveryStep(step -> {
              if (step == Step.OPENED) {
                follower.generations.writable().close();
              }
            }))
        .isInstanceOf(Check.BrokenInvariant.class)
        .hasMessageContaining("is closed");
  }

  /** CubeFS after its fix: the open store is emptied, and filled again. */
  @Test
  void clearingInPlaceIsCaught() {
    assertThatThrownBy(() ->
            installAndReadAtEveryStep(step -> {
              if (step == Step.PULLED) {
                clear(follower.generations.writable());
              }
            }))
        .isInstanceOf(AssertionError.class);
  }

  private static void clear(KvStore store) {
    List<byte[]> keys = new ArrayList<>();
    try (KvStore.Batch batch = store.begin()) {
      batch.scan(new byte[] {0}, null, (key, value) -> keys.add(key));
      keys.forEach(batch::delete);
      batch.commit();
    }
  }

  @Test
  void masterThatIsKilledAtAnyStepStartsAloneWithOneWholeState() throws IOException {
    Map<Step, Path> images = new EnumMap<>(Step.class);
    steps =
        step -> {
          if (!images.containsKey(step)) {
            images.put(step, image(root.resolve("follower"), step.name()));
          }
        };
    follower.install(NEW);
    assertThat(images).containsOnlyKeys(Step.values());
    for (Map.Entry<Step, Path> each : images.entrySet()) {
      boolean isPlaced = each.getKey().compareTo(Step.PLACED) >= 0;
      try (TestMaster alone = TestMaster.alone(each.getValue())) {
        alone.check();
        assertThat(alone.hash()).as("killed at " + each).isEqualTo(isPlaced ? newHash : oldHash);
        // The log goes on behind the newest checkpoint, so the state must not be older.
        if (isPlaced) {
          assertThat(alone.checkpoints.newest().getIndex()).isEqualTo(NEW - 1);
        }
        alone.apply(1);
        alone.check();
        if (each.getKey() == Step.PART) {
          assertThat(alone.checkpoints.partial()).as("for the next attempt").isNotEmptyDirectory();
        }
        alone.takeCheckpoint();
        alone.agent.advance(1);
      }
      assertThat(entries(each.getValue())).noneMatch(name -> name.startsWith("tmp-"));
    }
  }

  /** What a kill leaves on the disk at this moment. */
  private Path image(Path directory, String name) throws IOException {
    Path target = root.resolve("killed-at-" + name);
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : (Iterable<Path>) files::iterator) {
        Files.copy(file, target.resolve(directory.relativize(file)));
      }
    }
    return target;
  }

  private static List<String> entries(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files.map(file -> String.valueOf(file.getFileName())).toList();
    }
  }

  /** An attempt fails for {@code reason}, and the next one succeeds after a pause. */
  private void failsAndIsTriedAgain(String reason) throws IOException {
    assertThat(follower.install(NEW)).isNull();
    assertThat(state()).isEqualTo(State.FAILED);
    assertThat(follower.install.progress().view().reason()).contains(reason);
    assertThat(follower.install.progress().view().from()).isEqualTo(TestMaster.ADDRESS);
    read(false);
    changeReply = reply -> reply;
    changePart = part -> part;
    steps = step -> {};
    assertThat(follower.install(NEW).getIndex()).isEqualTo(NEW - 1);
    read(true);
    assertThat(state()).isEqualTo(State.SERVING);
  }

  @Test
  void shortPartFailsTheInstall() throws IOException {
    changePart = part -> part.sizeBytes() < 100 ? part : Payload.of(new byte[part.sizeBytes() - 1]);
    failsAndIsTriedAgain("is short");
  }

  @Test
  void wrongBytesFailTheInstall() throws IOException {
    changePart = part -> Payload.of(new byte[part.sizeBytes()]);
    failsAndIsTriedAgain("wrong checksum");
  }

  @Test
  void fullDiskFailsTheInstallAtAnyStep() throws IOException {
    for (Step full : List.of(Step.PART, Step.PULLED, Step.COPIED, Step.PREPARED)) {
      steps =
          step -> {
            if (step == full) {
              throw new IOException("No space left on device at " + step);
            }
          };
      assertThat(follower.install(NEW)).isNull();
      assertThat(follower.install.progress().view().reason()).contains("No space left");
      read(false);
      assertThat(entries(root.resolve("follower")))
          .filteredOn(name -> name.startsWith("live"))
          .hasSize(1);
    }
    failsAndIsTriedAgain("No space left on device");
  }

  @Test
  void masterThatNoLongerAnswersFailsTheInstall() throws IOException {
    changeReply =
        reply ->
            parts().size() < 3 ? reply : Replies.failure(ErrorCode.TIMED_OUT, "no answer in time");
    failsAndIsTriedAgain("no answer in time");
  }

  @Test
  void nextAttemptWaitsAndGoesOnWhereTheLastOneEnded() throws IOException {
    changeReply =
        reply -> parts().size() < 3 ? reply : Replies.failure(ErrorCode.DISCONNECTED, "broken");
    follower.notifyInstall(NEW);
    follower.agent.settle();
    List<String> here = parts().subList(0, 2);
    assertThat(state()).isEqualTo(State.FAILED);
    InstallRow told = follower.install.progress().view().row();
    assertThat(told.getFrom()).isEqualTo(TestMaster.ADDRESS);
    assertThat(told.getFailure()).contains("broken");
    assertThat(told.getDoneBytes()).isPositive().isLessThan(told.getTotalBytes());

    changeReply = reply -> reply;
    asked.clear();
    CompletableFuture<TermIndex> ready = follower.notifyInstall(NEW);
    follower.agent.advance(100);
    assertThat(asked).isEmpty();
    follower.agent.advance(100);
    assertThat(ready).isCompleted();
    assertThat(parts()).isNotEmpty().doesNotContainAnyElementsOf(here);
  }

  @Test
  void logMayBringWhatTheInstallDidNot() throws IOException {
    changeReply = reply -> Replies.failure(ErrorCode.DISCONNECTED, "broken");
    follower.install(OLD + 3);
    follower.apply(2);
    assertThat(state()).isEqualTo(State.FAILED);
    follower.apply(1);
    assertThat(state()).isEqualTo(State.SERVING);
  }

  @Test
  void nothingIsInstalledIfTheLeaderHasNoCheckpointAndItsWholeLog() throws IOException {
    changeReply = reply -> Replies.failure(ErrorCode.NOT_FOUND, "this master has no checkpoint");
    CompletableFuture<TermIndex> ready = follower.notifyInstall(0);
    follower.agent.settle();
    assertThat(ready).isCompletedWithValue(null);
    assertThat(state()).isEqualTo(State.SERVING);
  }
}
