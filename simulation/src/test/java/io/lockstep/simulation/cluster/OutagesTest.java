package io.lockstep.simulation.cluster;

import io.lockstep.simulation.cluster.ScriptedScene.Mutant;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.FieldSource;

/** Calls wait for the cluster, and end when their programs are killed (I10). */
class OutagesTest {
  @SuppressWarnings("ImmutableEnumChecker") // Its method references have no state.
  enum Scene implements ScriptedScene {
    NO_MASTER(1, OutageScenes::masterIsAway),
    KILLS(1, OutageScenes::callsAreKilled),
    KILLED_SYNCS(1, OutageScenes::syncsAreKilled),
    TOO_FEW(2, OutageScenes::replicasAreTooFew),
    HUNG_REPLICA(1, OutageScenes::onlyReplicaHangs),
    NO_REPLICA(1, OutageScenes::readerFindsNoReplica),
    BAD_PATH(1, OutageScenes::writerHoldsUpAnotherMount),
    BAD_PATH_TO_SEGMENT(1, OutageScenes::readerOfASegmentHoldsUpAnotherMount),
    LATE_WRITE(2, OutageScenes::killedWriteArrivesLate),
    READ_AFTER_KILL(2, OutageScenes::readFollowsAKilledWrite);

    private final int replicas;
    private final Consumer<OutageScenes> steps;

    Scene(int replicas, Consumer<OutageScenes> steps) {
      this.replicas = replicas;
      this.steps = steps;
    }

    @Override
    public void run() {
      try (OutageScenes scenes = new OutageScenes(replicas)) {
        steps.accept(scenes);
      }
    }
  }

  static final List<Mutant> MUTANTS =
      List.of(
          Scene.NO_MASTER.catches(
              "keeps the deadline", "fs.calls.OperationWaits", "return ENDLESS_NS;", ""),
          Scene.NO_MASTER.catches(
              "df waits", "fs.calls.LastKnown", "call.giveUpIf(master::isSilent);", ""),
          Scene.NO_MASTER.catches(
              "lock times out",
              "fs.locks.FileLocks",
              "blocking || hard.getAsBoolean()",
              "blocking"),
          Scene.KILLS.catches(
              "ignores a kill", "fs.calls.CallWait", "left = program.hasLeft();", ""),
          Scene.KILLS.catches(
              "repeats a killed change", "wire.master.MasterClient", "call.giveUp();", ""),
          Scene.KILLS.catches(
              "keeps a killed write",
              "replication.leases.FileLease",
              "op.result.isCancelled()",
              "false"),
          Scene.KILLED_SYNCS.catches(
              "piles up syncs", "replication.session.UncancelledWork", "left = done;", ""),
          Scene.TOO_FEW.catches(
              "fails with too few",
              "replication.transaction.Transaction",
              "(hard && !config.isWritable())",
              "false"),
          Scene.TOO_FEW.catches(
              "fails at a refused report",
              "replication.transaction.Transaction",
              "stays && hard",
              "false"),
          Scene.TOO_FEW.catches(
              "buffers with too few",
              "replication.client.ObjectContent",
              "awaitMembers(offset, bytes.remaining(), begun);",
              ""),
          Scene.HUNG_REPLICA.catches(
              "request times out", "replication.members.Members", "configs.isHard()", "false"),
          Scene.NO_REPLICA.catches(
              "read gives up", "replication.members.ReadRunner", "session.isHard()", "false"),
          Scene.BAD_PATH.catches(
              "never makes way", "replication.leases.LeaseOutages", "suspension.giveWay();", ""),
          Scene.BAD_PATH.catches(
              "tells a loss to the dead", "replication.client.InodeSyncs", "throw late;", ""),
          Scene.BAD_PATH_TO_SEGMENT.catches(
              "keeps its hold", "replication.leases.Demand", "overdueLease = held;", ""),
          Scene.READ_AFTER_KILL.catches(
              "reads past a late write",
              "replication.leases.FileLease",
              "doubtedLease = lock.heldLease();",
              ""),
          Scene.LATE_WRITE.catches(
              "keeps pages of a late write",
              "replication.client.ObjectContent",
              "op.result.isCancelled()",
              "false"));

  @ParameterizedTest
  @EnumSource
  void outageIsAPause(Scene scene) {
    scene.run();
  }

  @ParameterizedTest
  @FieldSource("MUTANTS")
  @Tag("long")
  void mutantIsCaught(Mutant mutant) {
    mutant.assertCaught();
  }
}
