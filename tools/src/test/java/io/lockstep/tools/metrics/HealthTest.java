package io.lockstep.tools.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.fs.calls.Waiting;
import io.lockstep.fs.vfs.SlowOperations;
import io.lockstep.replication.session.Awaited;
import io.lockstep.storage.server.StorageReport;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DiskInodes;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class HealthTest {
  private static Health storage(boolean heard, boolean inStep, boolean healing) {
    ReplicaRow row =
        ReplicaRow.newBuilder().setHealing(healing).setHealDone(3).setHealTotal(8).build();
    return StorageSampler.health(
        new StorageReport(
            heard,
            0,
            0,
            List.of(new StorageReport.OfReplica(row, inStep, Map.of())),
            DiskInodes.getDefaultInstance()));
  }

  @Test
  void storageIsWellIfItIsHeardAndInStepOrHealing() {
    assertThat(storage(true, true, false).isWell()).isTrue();
    assertThat(storage(false, true, false).isWell()).isFalse();
    assertThat(storage(true, false, false).isWell()).isFalse();
    assertThat(storage(true, false, true).isWell()).isTrue();
    assertThat(storage(true, false, true).detail()).contains("3 of 8 files");
  }

  @Test
  void mountIsWellIfItHasASessionAndNoLateOperation() {
    assertThat(MountSampler.health(true, SlowOperations.SLOW_NS).isWell()).isTrue();
    assertThat(MountSampler.health(true, SlowOperations.SLOW_NS + 1).isWell()).isFalse();
    assertThat(MountSampler.health(false, 0).isWell()).isFalse();
    long lateNs = SlowOperations.SLOW_NS + 1;
    Optional<Waiting> calls = Optional.of(new Waiting(Awaited.REPLICAS, 0, 1));
    assertThat(MountSampler.health(true, lateNs, calls, lateNs))
        .isEqualTo(Health.waiting("calls wait for replicas"));
    assertThat(MountSampler.health(true, 1, calls, 1).isWell()).isTrue();
  }

  @Test
  void masterThatOnlyBelievesToLeadIsNotWell() {
    Reply refused = Replies.failure(ErrorCode.NOT_LEADER, "");
    ListMastersReply.Builder masters =
        ListMastersReply.newBuilder()
            .addMasters(MasterRow.newBuilder().setMaster("a").setLeads(true));
    assertThat(MasterSampler.health(masters.setSelf("a").build(), refused).isWell()).isFalse();
    assertThat(MasterSampler.health(masters.setSelf("b").build(), refused).isWell()).isTrue();
  }
}
