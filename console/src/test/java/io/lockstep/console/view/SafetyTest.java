package io.lockstep.console.view;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.MemberMode;
import io.lockstep.tools.cli.views.ClusterViews.DaemonView;
import io.lockstep.tools.cli.views.ClusterViews.StatusView;
import io.lockstep.tools.cli.views.MasterViews.MasterView;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ListMovesReply;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SafetyTest {
  /**
   * Each letter is a machine with one disk.
   *
   * @param sets those of the only volume
   */
  private static Safety safety(String sets, String masters, String dead) {
    ClusterStatusReply.Builder status = ClusterStatusReply.newBuilder();
    int replicas = sets.split(" ")[0].length();
    VolumeRow.Builder volume =
        status
            .addVolumesBuilder()
            .setName("v")
            .setState("LIVE")
            .setReplicas(replicas)
            .setMinReplicas(replicas / 2 + 1);
    for (String members : sets.split(" ")) {
      SetConfigMessage.Builder set =
          volume.addSetsBuilder().setSet(volume.getSetsCount()).setOpen(true);
      for (String name : members.split("")) {
        set.addMembersBuilder().setName(name).setDaemon(id(name)).setMode(MemberMode.RW.number());
      }
    }
    List<DaemonView> daemons = new ArrayList<>();
    List<MasterView> voters = new ArrayList<>();
    for (String name : "abcde".split("")) {
      // The master has not noticed a death yet.
      DaemonRow row =
          status
              .addDaemonsBuilder()
              .setName(name)
              .setMachine(name)
              .setDaemon(id(name))
              .setAlive(true)
              .build();
      ProcessState state = dead.contains(name) ? ProcessState.DEAD : ProcessState.RUNNING;
      daemons.add(DaemonView.of(row, state));
      if (masters.contains(name)) {
        voters.add(new MasterView(name, "", "follows", state, "", ""));
      }
    }
    StatusView view =
        new StatusView(
            "", "", 2, "", 0, 0, false, 0, voters, daemons, List.of(), List.of(), List.of());
    return Figures.of(
            status.build(), view, ListMovesReply.getDefaultInstance(), null, dead.length())
        .safety();
  }

  private static ByteString id(String name) {
    return ByteString.copyFromUtf8(name.repeat(16));
  }

  @ParameterizedTest
  @CsvSource({
    "abc cde, abc, '', 1, 1, good, is safe",
    "abcde, abcde, '', 2, 2, good, is safe",
    "abc, a, '', 0, 1, good, Every file",
    "cde, abc, a, 0, 1, warn, needs attention",
    "abc cde, abc, e, 0, 0, warn, missing in volume v",
    "abc cde, abc, de, 0, 0, bad, too few replicas",
    "abc cde, abc, cde, 0, 0, bad, cannot be read",
    "a, abc, '', 0, 0, warn, only one replica"
  })
  void weakestSetAndMastersDecide(
      String sets,
      String masters,
      String dead,
      int machines,
      int disks,
      String tone,
      String words) {
    Safety safety = safety(sets, masters, dead);
    assertThat(safety)
        .extracting(Safety::machines, Safety::disks, Safety::tone)
        .containsExactly(machines, disks, tone);
    assertThat(safety.sentence()).contains(words);
  }
}
