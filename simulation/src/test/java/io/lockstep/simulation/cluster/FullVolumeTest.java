package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.WriteBack;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** On a full volume, write(2) fails, or its bytes are stored (P45). No program checks close(2). */
class FullVolumeTest extends BehindCase {
  private static final String SETS = "io.lockstep.metadata.server.sets.";
  private static final String WARNING = "io.lockstep.storage.store.FullWarning";

  @Test
  void everyKindOfWriteFailsOnceTheMasterKnows() {
    startWithALog();
    run(first, () -> write("sparse"));
    assertThat(echo(first, "sparse", 1 << 20)).isEqualTo(ErrorCode.OK);
    leave(StorageNode.RESERVE_BYTES / 2);
    pass(4);

    assertThat(echo(first, "log", Files.APPEND)).isEqualTo(ErrorCode.NO_SPACE);
    assertThat(echo(first, "sparse", 1 << 16)).isEqualTo(ErrorCode.NO_SPACE);
    assertThat(echo(second, "log", 0)).isEqualTo(ErrorCode.NO_SPACE);
    assertThat(echo(second, "new", 0)).isEqualTo(ErrorCode.NO_SPACE);
    run(second, () -> assertThat(read(second, "log")).isEqualTo("log"));
  }

  @Test
  void newMountKnowsBeforeItsFirstRenewal() {
    startWithALog();
    leave(StorageNode.RESERVE_BYTES / 2);
    second.host().crash();
    pass(15);
    holding.add(BodyCase.RENEW_SESSION);
    second.start();
    cluster.await("the mount", 5, second::isMounted);

    assertThat(echo(second, "log", Files.APPEND)).isEqualTo(ErrorCode.NO_SPACE);
  }

  @Test
  void reserveTakesTheWriteThatComesTooSoonAndTheNextOneFails() {
    startWithALog();
    leave(StorageNode.RESERVE_BYTES);

    assertThat(echo(first, "log", Files.APPEND)).isEqualTo(ErrorCode.OK);
    assertThat(echo(first, "log", Files.APPEND)).isEqualTo(ErrorCode.NO_SPACE);
    run(second, () -> assertThat(read(second, "log")).isEqualTo("logline"));
  }

  @Test
  void marginHasRoomForTheBuffersOfAllMounts() {
    startWithALog();
    leave(Limits.NEARLY_FULL_BYTES + 3 * Limits.BUFFER_BYTES / 2);
    pass(4);
    assertThat(isBuffered()).isFalse();

    leave(Limits.NEARLY_FULL_BYTES + 5 * Limits.BUFFER_BYTES / 2);
    pass(4);
    assertThat(isBuffered()).isTrue();
  }

  @Test
  void reservationLeavesTheLastRoomToBufferedWritesUntilAllMountsKnow() {
    startWithALog();
    long roomBytes = 2 * Limits.NEARLY_FULL_BYTES;
    leave(StorageNode.RESERVE_BYTES + roomBytes);
    pass(4);
    assertThat(isBuffered()).isTrue();

    run(
        second,
        () -> {
          Files files = second.vfs().files();
          long handle =
              files.create(ROOT, directory, name("all"), 0644, OpenMode.READ_WRITE).handle();
          files.allocate(handle, 0, roomBytes - (1 << 20), false, false, false);
        });
    assertThat(isBuffered()).isFalse();
  }

  record Mutant(Patch patch, Patch.Question<Consumer<FullVolumeTest>> scene) {}

  static Stream<Mutant> mutants() {
    return Stream.of(
        new Mutant(
            Patch.of(WARNING, "return isRecent(roomyNs, nowNs);", "return false;"),
            () -> FullVolumeTest::reservationLeavesTheLastRoomToBufferedWritesUntilAllMountsKnow),
        new Mutant(
            Patch.of(
                WARNING,
                "Math.min(availableBytes, Limits.NEARLY_FULL_BYTES - 1)",
                "availableBytes"),
            () -> FullVolumeTest::reservationLeavesTheLastRoomToBufferedWritesUntilAllMountsKnow),
        new Mutant(
            Patch.of(MountSession.class, "fullSets.onTold(terms.getNearlyFullSetsList());", ""),
            () -> FullVolumeTest::everyKindOfWriteFailsOnceTheMasterKnows),
        new Mutant(
            Patch.of(WriteBack.class, ".setBuffered(true)", ""),
            () -> FullVolumeTest::reserveTakesTheWriteThatComesTooSoonAndTheNextOneFails),
        new Mutant(
            Patch.of(
                "io.lockstep.replication.writes.WriteCycles",
                "nearlyFull |= reply.getNearlyFull();",
                ""),
            () -> FullVolumeTest::reserveTakesTheWriteThatComesTooSoonAndTheNextOneFails),
        new Mutant(
            Patch.of(
                SETS + "NearlyFullSets", "mounts * Limits.BUFFER_BYTES", "Limits.BUFFER_BYTES"),
            () -> FullVolumeTest::marginHasRoomForTheBuffersOfAllMounts));
  }

  @ParameterizedTest
  @MethodSource("mutants")
  @Tag("long")
  void mutantIsCaught(Mutant mutant) {
    Patch.Question<Consumer<FullVolumeTest>> scene = mutant.scene;
    mutant.patch.assertCaughtBy(() -> {
      FullVolumeTest test = new FullVolumeTest();
      try {
        scene.ask().accept(test);
      } finally {
        test.close();
      }
    });
  }

  private void startWithALog() {
    start(BehindRules.PRODUCTION);
    run(first, () -> write("log"));
    pass(4);
  }

  private void leave(long bytes) {
    cluster.storages().forEach(node -> node.disk().leaveBytes(bytes));
    // A daemon asks its disk for the free space only five times a second.
    pass(0.25);
  }

  private boolean isBuffered() {
    boolean[] buffered = new boolean[1];
    run(
        first,
        () -> {
          Files files = first.vfs().files();
          long handle =
              files.create(ROOT, directory, name("log"), 0644, OpenMode.READ_WRITE).handle();
          files.write(handle, 0, name("log").asReadOnlyByteBuffer(), false);
          buffered[0] = files.get(handle).content().hasUnsentWrites();
          files.release(handle);
        });
    return buffered[0];
  }

  /** Returns the result of the write, and lets its bytes travel. */
  private ErrorCode echo(MountNode mount, String file, long offset) {
    ErrorCode code =
        outcome(
            mount,
            () -> {
              Files files = mount.vfs().files();
              long handle =
                  files.create(ROOT, directory, name(file), 0644, OpenMode.READ_WRITE).handle();
              try {
                files.write(handle, offset, name("line").asReadOnlyByteBuffer(), false);
              } finally {
                files.release(handle);
              }
            });
    pass(0.1);
    return code;
  }
}
