package io.lockstep.tools.cli.views;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.views.MasterViews.MasterView;
import io.lockstep.tools.cluster.MasterStates.MasterState;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.message.InstallRow;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterRow;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class MasterViewsTest {
  private static MasterView master(String name, boolean leads, ProcessState state) {
    MasterRow row =
        MasterRow.newBuilder()
            .setMaster(name)
            .setAddress("no.such.host:1")
            .setVotes(true)
            .setLeads(leads)
            .build();
    return MasterView.of(row, new MasterState(state, ListMastersReply.getDefaultInstance()));
  }

  private static String ill(MasterView... masters) throws UserError {
    return MasterViews.ill(List.of(masters)).stream()
        .map(Finding::what)
        .collect(Collectors.joining(", "));
  }

  @Test
  void deadMasterIsNamed() throws UserError {
    MasterView leader = master("m1", true, ProcessState.RUNNING);
    MasterView dead = master("m2", false, ProcessState.DEAD);
    assertThat(dead.leads()).isFalse();
    assertThat(ill(leader)).isEmpty();
    assertThat(ill(leader, dead)).isEqualTo("master m2 is dead");
  }

  @Test
  void clusterWithoutALeaderIsIll() throws UserError {
    MasterView follower = master("m1", false, ProcessState.RUNNING);
    assertThat(ill(follower)).isEqualTo("no master leads");
    assertThat(ill(follower, master("m2", true, ProcessState.DEAD)))
        .isEqualTo("master m2 is dead, no master leads");
  }

  @Test
  void masterThatCopiesAllNamesIsShownWithItsFailure() throws UserError {
    InstallRow install = InstallRow.newBuilder().setFrom("m1").setFailure("no space").build();
    MasterRow row = MasterRow.newBuilder().setMaster("m2").setAddress("no.such.host:1").build();
    MasterState state =
        new MasterState(
            ProcessState.RUNNING, ListMastersReply.newBuilder().setInstall(install).build());
    assertThat(ill(master("m1", true, ProcessState.RUNNING), MasterView.of(row, state)))
        .startsWith("master m2 copies all names from m1")
        .endsWith("the last try failed: no space");
  }
}
