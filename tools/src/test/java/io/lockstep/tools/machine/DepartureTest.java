package io.lockstep.tools.machine;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.MemberMode;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import org.junit.jupiter.api.Test;

class DepartureTest {
  private static ByteString daemon(String machine) {
    return ByteString.copyFromUtf8(machine.repeat(16));
  }

  private static VolumeRow volume(String name, int minReplicas, String... machines) {
    SetConfigMessage.Builder set =
        SetConfigMessage.newBuilder().setSet(1).setEpoch(1).setMinReplicas(minReplicas);
    for (int i = 0; i < machines.length; i++) {
      set.addMembersBuilder()
          .setId(i + 1)
          .setDaemon(daemon(machines[i]))
          .setMode(MemberMode.RW.number());
    }
    return VolumeRow.newBuilder()
        .setName(name)
        .setReplicas(machines.length)
        .setMinReplicas(minReplicas)
        .addSets(set)
        .build();
  }

  private static void leaveA(VolumeRow... volumes) throws Exception {
    ClusterStatusReply.Builder status =
        ClusterStatusReply.newBuilder().addAllVolumes(List.of(volumes));
    for (String machine : List.of("a", "b", "c")) {
      status.addDaemonsBuilder().setDaemon(daemon(machine)).setMachine(machine).setAlive(true);
    }
    new Departure(null, "a", step -> {}).checkStorage(status.build(), true);
  }

  @Test
  void everyVolumeMustSurviveFewerReplicas() throws Exception {
    VolumeRow wide = volume("wide", 2, "a", "b", "c");
    leaveA(wide, volume("elsewhere", 1, "b"));
    leaveA(volume("movable", 1, "a"));
    assertThatThrownBy(() -> leaveA(wide, volume("single", 1, "a")))
        .hasMessageContaining("single has files whose only replica");
    assertThatThrownBy(() -> leaveA(wide, volume("strict", 3, "a", "b", "c")))
        .hasMessageContaining("strict would have 2");
  }
}
