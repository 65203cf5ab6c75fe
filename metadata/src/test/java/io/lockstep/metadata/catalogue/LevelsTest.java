package io.lockstep.metadata.catalogue;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.VolumeRecord;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The log keeps older processes and a raised level apart, in whichever order they come (P19). */
class LevelsTest {
  private static final String OLD = "0.1.0";
  private static final String NEW = Build.current("0.2.0").text();

  enum Kind {
    MOUNT,
    DAEMON
  }

  private final MemoryKvStore store = new MemoryKvStore();

  LevelsTest() {
    try (KvStore.Batch batch = store.begin()) {
      Catalogue.put(
          batch,
          VolumeRecord.newBuilder()
              .setVolume(1)
              .setName("v")
              .setState(VolumeRecord.State.LIVE)
              .build());
      batch.commit();
    }
  }

  private Reply log(LogOperation.Builder operation) {
    MasterState state = new MasterState(new Namespace());
    try (KvStore.Batch batch = store.begin()) {
      Reply reply =
          state.apply(batch, LogEntry.newBuilder().addOperations(operation).build(), 1).get(0);
      batch.commit();
      return reply;
    }
  }

  /** Takes the place of the last process of its kind. */
  private Reply arrive(Kind kind, String version) {
    LogOperation.Builder operation = LogOperation.newBuilder();
    if (kind == Kind.MOUNT) {
      operation
          .getOpenSessionBuilder()
          .setVolume("v")
          .setMount(7)
          .setMountPoint("late")
          .setVersion(version);
    } else {
      operation
          .getRegisterDaemonBuilder()
          .setDaemon(Convert.message(new UUID(0, 1)))
          .setName("late")
          .setVersion(version);
    }
    return log(operation);
  }

  private Reply raise(int level) {
    return log(LogOperation.newBuilder().setRaiseLevel(RaiseLevel.newBuilder().setLevel(level)));
  }

  private int level() {
    try (KvStore.Snapshot state = store.snapshot()) {
      return new Catalogue(state).level();
    }
  }

  @ParameterizedTest
  @EnumSource
  void olderProcessPreventsTheRaiseUntilItIsReplaced(Kind kind) {
    arrive(kind, OLD);
    Reply refused = raise(2);
    assertThat(level()).as("the level beside an older process").isEqualTo(1);
    assertThat(refused.getMessage()).endsWith("late runs version 0.1.0");
    arrive(kind, NEW);
    assertThat(raise(2)).isEqualTo(Replies.OK);
    assertThat(level()).isEqualTo(2);
  }

  @ParameterizedTest
  @EnumSource
  void olderProcessIsRefusedAfterTheRaise(Kind kind) {
    raise(2);
    assertThat(Replies.code(arrive(kind, OLD))).isEqualTo(ErrorCode.WRONG_VERSION);
    assertThat(Replies.code(arrive(kind, NEW))).isEqualTo(ErrorCode.OK);
  }

  @Test
  void levelNeverFalls() {
    raise(2);
    raise(1);
    assertThat(level()).isEqualTo(2);
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void trustingTheCheckOfTheLeaderIsCaught(Kind kind) {
    Patch mutant =
        Patch.of(
            Levels.class,
            "behind(Catalogue catalogue, int level) {",
            "behind(Catalogue catalogue, int level) { if (true) return List.of();");
    assertThat(
            mutant.assertCaughtBy(
                () -> new LevelsTest().olderProcessPreventsTheRaiseUntilItIsReplaced(kind)))
        .contains("beside an older process");
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void admittingAnyVersionIsCaught(Kind kind) {
    Patch mutant =
        Patch.of(
            Levels.class,
            "admit(Catalogue catalogue, String reported) {",
            "admit(Catalogue catalogue, String reported) { if (true) return Replies.OK;");
    assertThat(
            mutant.assertCaughtBy(() -> new LevelsTest().olderProcessIsRefusedAfterTheRaise(kind)))
        .contains("WRONG_VERSION");
  }
}
