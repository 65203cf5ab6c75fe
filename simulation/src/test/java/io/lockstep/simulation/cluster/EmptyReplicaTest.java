package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DeleteReplica;
import io.lockstep.wire.message.EnsureReplica;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A replica that was made anew, and has not healed, does not pass for a copy of its set (P30). */
class EmptyReplicaTest {
  /** Daemon 3 gets an empty replica after the others have stopped. Returns their old copies. */
  private static List<SimDisk.Image> loseAllButAnEmptyReplica(RollbackCase it) {
    it.write("file", "old");
    it.pass(8);
    List<SimDisk.Image> copies = List.of(it.copy(1), it.copy(2));
    it.pass(15);
    it.storage(3).kill(false);
    it.write("file", "newer");
    it.unmount();
    it.pass(1);
    it.storage(1).kill(false);
    it.storage(2).kill(false);
    it.storage(3).start();
    it.pass(15);

    SetConfig config = it.cluster.masters().config();
    tell(
        it, Request.newBuilder().setDeleteReplica(DeleteReplica.newBuilder().setSet(config.set())));
    tell(
        it,
        Request.newBuilder()
            .setEnsureReplica(
                EnsureReplica.newBuilder()
                    .setSet(config.set())
                    .setVolume(it.cluster.masters().volume().getVolume())
                    .setConfig(Convert.message(config, Map.of()))));
    it.pass(3);
    return copies;
  }

  private static void tell(RollbackCase it, Request.Builder request) {
    assertThat(Replies.code(it.ask(it.storage(3).address(), request))).isEqualTo(ErrorCode.OK);
  }

  private static void startFrom(RollbackCase it, List<SimDisk.Image> copies) {
    it.startFrom(1, copies.get(0));
    it.startFrom(2, copies.get(1));
    it.pass(20);
  }

  private static void assertAcceptsOldBytes(RollbackCase it) {
    assertThat(Replies.code(it.accept())).isEqualTo(ErrorCode.OK);
    it.awaitWhole();
    it.mountAgain();
    assertThat(it.read("file")).isEqualTo("old");
  }

  @Test
  void oldCopyIsAcceptedBeforeIt() {
    try (RollbackCase it = new RollbackCase(3)) {
      startFrom(it, loseAllButAnEmptyReplica(it));
      assertAcceptsOldBytes(it);
    }
  }

  @Test
  void restoreStillAsksBeforeItUsesOldCopies() {
    try (RollbackCase it = new RollbackCase(3)) {
      List<SimDisk.Image> copies = loseAllButAnEmptyReplica(it);
      Runnable restore = it.cluster.masters().backUp();
      it.cluster.masters().nodes().get(0).host().crash();
      restore.run();
      startFrom(it, copies);

      assertThat(it.cluster.masters().config().open()).isFalse();
      assertAcceptsOldBytes(it);
    }
  }

  @Test
  void operatorIsToldIfItIsTheLast() {
    try (RollbackCase it = new RollbackCase(3)) {
      loseAllButAnEmptyReplica(it);
      it.giveUp(it.storage(1));
      it.giveUp(it.storage(2));

      assertThat(it.accept().getMessage()).contains("may be empty");
    }
  }

  @Test
  @Tag("long")
  void mutantsAreCaught() {
    Patch.of("io.lockstep.storage.server.replicas.StampRecorder", "inStepAt(set) == 0", "true")
        .assertCaughtBy(() -> new EmptyReplicaTest().oldCopyIsAcceptedBeforeIt());
    Patch.of("io.lockstep.metadata.catalogue.CopyJudge", "reader.wasNeverInStep()", "false")
        .assertCaughtBy(() -> new EmptyReplicaTest().restoreStillAsksBeforeItUsesOldCopies());
  }
}
