package io.lockstep.tools.cli.views;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.MemberMode;
import io.lockstep.tools.cli.doctor.Diagnosis;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ManySetsViewsTest {
  /** 2,000 sets on 100 disks, of which the first two are away. */
  private static final ClusterStatusReply STATUS = status();

  private static ByteString id(int disk) {
    return ByteString.copyFromUtf8("%16d".formatted(disk));
  }

  private static ClusterStatusReply status() {
    ClusterStatusReply.Builder status = ClusterStatusReply.newBuilder();
    for (int disk = 0; disk < 100; disk++) {
      status.addDaemonsBuilder().setDaemon(id(disk)).setName("d" + disk).setAlive(disk >= 2);
    }
    VolumeRow.Builder volume = status.addVolumesBuilder().setName("demo");
    for (int number = 1; number <= 2_000; number++) {
      SetConfigMessage.Builder set =
          volume.addSetsBuilder().setSet(number).setEpoch(1).setOpen(true).setMinReplicas(2);
      for (int member = 0; member < 3; member++) {
        int disk = (number + member) % 100;
        set.addMembersBuilder()
            .setDaemon(id(disk))
            .setName("d" + disk)
            .setMode((disk == 0 ? MemberMode.ERR : MemberMode.RW).number());
      }
    }
    return status.build();
  }

  @Test
  void volumeNamesOnlyWhatIsWrong() {
    assertThat(VolumeViews.sets(STATUS.getVolumes(0))).isEqualTo("2000 sets, d0:ERR in 60");
  }

  @Test
  void doctorSaysHowMuchOfAVolumeIsAffected() {
    assertThat(Diagnosis.cluster(STATUS, List.of(), ""))
        .map(Finding::what)
        .containsExactly("volume demo takes no writes, in 40 of its 2000 replica sets");
  }

  @Test
  void topHasALineForEachDiskAndKeepsItsReplicasInJson() {
    TopView.Reading reading = new TopView.Reading(STATUS, Map.of(), Map.of());
    TopView view = TopView.between(reading, reading);
    StringWriter text = new StringWriter();
    view.tables()[2].print(new PrintWriter(text));
    assertThat(text.toString()).hasLineCount(101).contains("d1 away", "d2 clean");
    assertThat(view.replicas()).hasSize(6_000);
  }

  @Test
  void moveIsNoFaultWhileTheSetIsComplete() {
    ClusterStatusReply.Builder status = STATUS.toBuilder().clearVolumes();
    SetConfigMessage.Builder set = STATUS.getVolumes(0).getSets(10).toBuilder();
    set.addMembersBuilder().setDaemon(id(50)).setMode(MemberMode.WO.number());
    status.addVolumesBuilder().setReplicas(3).addSets(set);
    assertThat(HealViews.view(status.build(), null).clean()).isTrue();
    status.getVolumesBuilder(0).setReplicas(4);
    assertThat(HealViews.view(status.build(), null).clean()).isFalse();
  }
}
