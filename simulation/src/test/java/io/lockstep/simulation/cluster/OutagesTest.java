package io.lockstep.simulation.cluster;

import io.lockstep.core.patch.Patch;
import java.util.function.Consumer;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Calls wait for the cluster, and end when their programs are killed (I10). */
class OutagesTest {
  @SuppressWarnings("ImmutableEnumChecker") // Its method references have no state.
  enum Scene {
    NO_MASTER(1, OutageScenes::masterIsAway),
    KILLS(1, OutageScenes::callsAreKilled),
    KILLED_SYNCS(1, OutageScenes::syncsAreKilled),
    TOO_FEW(2, OutageScenes::replicasAreTooFew),
    HUNG_REPLICA(1, OutageScenes::onlyReplicaHangs),
    NO_REPLICA(1, OutageScenes::readerFindsNoReplica),
    BAD_PATH(1, OutageScenes::writerHoldsUpAnotherMount),
    BAD_PATH_TO_SEGMENT(1, OutageScenes::readerOfASegmentHoldsUpAnotherMount),
    LATE_WRITE(2, OutageScenes::killedWriteArrivesLate);

    private final int replicas;
    private final Consumer<OutageScenes> steps;

    Scene(int replicas, Consumer<OutageScenes> steps) {
      this.replicas = replicas;
      this.steps = steps;
    }

    void play() {
      try (OutageScenes scenes = new OutageScenes(replicas)) {
        steps.accept(scenes);
      }
    }
  }

  enum Mutant {
    KEEPS_THE_DEADLINE(Scene.NO_MASTER, "fs.calls.OperationWaits", "return ENDLESS_NS;", ""),

    DF_WAITS(Scene.NO_MASTER, "fs.calls.LastKnown", "call.giveUpIf(master::isSilent);", ""),
    LOCK_TIMES_OUT(
        Scene.NO_MASTER, "fs.locks.FileLocks", "blocking || patient.getAsBoolean()", "blocking"),
    IGNORES_A_KILL(Scene.KILLS, "fs.calls.CallWait", "left = program.hasLeft();", ""),
    REPEATS_A_KILLED_CHANGE(Scene.KILLS, "wire.master.MasterClient", "call.giveUp();", ""),
    KEEPS_A_KILLED_WRITE(
        Scene.KILLS, "replication.leases.FileLease", "op.result.isCancelled()", "false"),
    PILES_UP_SYNCS(Scene.KILLED_SYNCS, "replication.session.UncancelledWork", "left = done;", ""),
    FAILS_WITH_TOO_FEW(
        Scene.TOO_FEW,
        "replication.transaction.Transaction",
        "(patient && !config.isWritable())",
        "false"),
    FAILS_AT_A_REFUSED_REPORT(
        Scene.TOO_FEW, "replication.transaction.Transaction", "stays && patient", "false"),
    BUFFERS_WITH_TOO_FEW(
        Scene.TOO_FEW,
        "replication.client.ObjectContent",
        "awaitMembers(offset, bytes.remaining(), begun);",
        ""),
    REQUEST_TIMES_OUT(
        Scene.HUNG_REPLICA, "replication.members.Members", "configs.isPatient()", "false"),
    READ_GIVES_UP(
        Scene.NO_REPLICA, "replication.members.ReadRunner", "session.isPatient()", "false"),
    NEVER_MAKES_WAY(Scene.BAD_PATH, "replication.leases.LeaseOutages", "suspension.giveWay();", ""),
    TELLS_A_LOSS_TO_THE_DEAD(Scene.BAD_PATH, "replication.client.InodeContent", "throw late;", ""),
    KEEPS_ITS_HOLD(
        Scene.BAD_PATH_TO_SEGMENT, "replication.leases.Demand", "overdueLease = held;", ""),
    KEEPS_PAGES_OF_A_LATE_WRITE(
        Scene.LATE_WRITE, "replication.client.ObjectContent", "op.result.isCancelled()", "false");

    final Scene scene;
    final String type;
    final String piece;
    final String replacement;

    Mutant(Scene scene, String type, String piece, String replacement) {
      this.scene = scene;
      this.type = type;
      this.piece = piece;
      this.replacement = replacement;
    }
  }

  @ParameterizedTest
  @EnumSource
  void outageIsAPause(Scene scene) {
    scene.play();
  }

  @ParameterizedTest
  @EnumSource
  void mutantIsCaught(Mutant mutant) {
    Scene scene = mutant.scene;
    Patch.of("io.lockstep." + mutant.type, mutant.piece, mutant.replacement)
        .assertCaughtBy(() -> scene.play());
  }
}
