package io.lockstep.tools.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Times;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** What doctor says about volumes after a restore of the metadata. */
class RestoreFindingsTest {
  private static final Request.Builder DELETE =
      Request.newBuilder()
          .setDeleteVolume(DeleteVolume.newBuilder().setName("v2").setNow(true).setForce(true));

  @Test
  void volumeThatWasDestroyedAfterTheBackupIsNamedAndCanBeDeleted() {
    try (Cluster cluster = new Cluster(1, 3, 1, Variants.production())) {
      cluster.start();
      CreateVolume.Builder create = CreateVolume.newBuilder().setName("v2").setReplicas(3);
      ask(cluster, Request.newBuilder().setCreateVolume(create));
      Runnable backup = cluster.masters().backUp();
      ask(cluster, DELETE);
      pass(cluster, 15);
      cluster.storages().getFirst().kill(false);
      cluster.masters().nodes().getFirst().host().crash();
      pass(cluster, 12);
      backup.run();
      pass(cluster, 20);
      // The daemon that is away may have the last replica.
      assertThat(findings(cluster)).isNotEmpty().noneMatch(each -> each.next().contains("delete"));

      cluster.storages().getFirst().start();
      pass(cluster, 30);
      assertThat(findings(cluster))
          .singleElement()
          .extracting(each -> each.lines().toString())
          .asString()
          .contains("volume v2 is closed", "probably destroyed", "delete v2 --now --force");

      ask(cluster, DELETE);
      pass(cluster, 15);
      assertThat(findings(cluster)).isEmpty();
      assertThat(status(cluster).getVolumesList())
          .extracting(VolumeRow::getName)
          .containsExactly(Cluster.VOLUME);
    }
  }

  @Test
  void filesWithoutNamesAndSnapshotsThatLackFilesAreNotes() {
    ClusterStatusReply.Builder status = ClusterStatusReply.newBuilder();
    VolumeRow.Builder volume = status.addVolumesBuilder().setName("v");
    assertThat(RestoreFindings.notes(status.build(), "")).isEmpty();

    volume
        .setLossySnapshot("monday")
        .getFoundFilesBuilder()
        .setDirectory("lost+found")
        .setCount(53);
    assertThat(RestoreFindings.notes(status.build(), ""))
        .extracting(Finding::what)
        .containsExactly(
            "volume v has 53 files without their names in lost+found",
            "volume v has lost files of its snapshots, perhaps in monday and all older ones");
    assertThat(RestoreFindings.of(status.build(), "")).isEmpty();
  }

  /** Without those about the simulator's clocks, which differ. */
  private static List<Finding> findings(Cluster cluster) {
    return Diagnosis.cluster(status(cluster), List.of(), "").stream()
        .filter(each -> each.about().startsWith("volume"))
        .toList();
  }

  private static ClusterStatusReply status(Cluster cluster) {
    return ask(cluster, Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()))
        .getClusterStatus();
  }

  private static Reply ask(Cluster cluster, Request.Builder request) {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    cluster.ask(
        cluster.masters().leaderAddress(),
        request.build(),
        Times.DEFAULT.operationNs(),
        answer::complete);
    cluster.await("an answer", 60, answer::isDone);
    assertThat(answer.join()).matches(Replies::isOk);
    return answer.join();
  }

  private static void pass(Cluster cluster, int seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + TimeUnit.SECONDS.toNanos(seconds));
  }
}
