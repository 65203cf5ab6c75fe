package io.lockstep.metadata.room;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.wire.message.MasterRow;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RoomReportsTest {
  @ParameterizedTest
  @CsvSource({
    "roomy, false",
    "short, true",
    "short roomy, true",
    "short roomy roomy, false",
    "short short roomy, true",
    "short down roomy, true",
    "short silent roomy, true",
    "silent silent roomy, false",
    "short short roomy roomy roomy, false",
    "roomy short-listener short-listener, false"
  })
  void roomIsLackingIfTheLogNeedsAMasterThatIsShort(String states, boolean lacks) {
    RoomReports reports = new RoomReports(0);
    List<MasterRow> masters = new ArrayList<>();
    for (String state : states.split(" ", -1)) {
      MasterRow.Builder row =
          MasterRow.newBuilder()
              .setMaster("m" + masters.size())
              .setVotes(!state.endsWith("listener"));
      row.getHealthBuilder().setShortOfRoom(state.startsWith("short"));
      if (state.equals("down")) {
        row.getHealthBuilder().getDownBuilder().setText("stopped");
      }
      if (!state.equals("silent")) {
        reports.onReport(row.getMaster(), RoomReports.SILENCE_NS);
      }
      masters.add(row.build());
    }
    assertThat(reports.lacksRoom(masters, RoomReports.SILENCE_NS)).isEqualTo(lacks);
  }

  @Test
  @Tag("long")
  void refusingForAMinorityIsCaught() {
    Patch.of("io.lockstep.metadata.room.RoomReports", " && 2 * roomy <= voters.size()", "")
        .assertCaughtBy(() ->
            new RoomReportsTest()
                .roomIsLackingIfTheLogNeedsAMasterThatIsShort("short roomy roomy", false));
  }
}
