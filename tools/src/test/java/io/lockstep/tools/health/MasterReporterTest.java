package io.lockstep.tools.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.DiskInodes;
import io.lockstep.wire.message.DownReason.Kind;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterRow;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MasterReporterTest {
  @ParameterizedTest
  @CsvSource({
    "1000, 100, 500, true",
    "1000, 200, 500, false",
    "100000, 4000, 500, true",
    "10000000, 200000, 500, false",
    "1000, 900, 10, true"
  })
  void diskIsLowBeforeItIsFull(long capacityMib, long freeMib, long freeInodes, boolean low) {
    DiskInodes inodes = DiskInodes.newBuilder().setTotal(1000).setFree(freeInodes).build();
    assertThat(MasterReporter.judge(capacityMib << 20, freeMib << 20, inodes).getLow())
        .isEqualTo(low);
  }

  /** Each letter is a master. The first one leads. */
  @ParameterizedTest
  @CsvSource({
    "abc, abc, a, true",
    "abc, bc, a, true",
    "a, a, a, false",
    "bac, abc, a, false",
    "abc, ab, a, false",
    "abc, abc, ab, false"
  })
  void hungLeaderGivesWayOnlyToASoundMajority(
      String all, String answering, String hung, boolean ends) {
    ListMastersReply.Builder list = ListMastersReply.newBuilder();
    for (String name : all.split("")) {
      MasterRow.Builder row =
          list.addMastersBuilder().setMaster(name).setVotes(true).setLeads(all.startsWith(name));
      if (hung.contains(name)) {
        row.getHealthBuilder().getDownBuilder().setKind(Kind.DISK_HANGS);
      }
    }
    List<ListMastersReply> answers =
        Stream.of(answering.split("")).map(name -> list.setSelf(name).build()).toList();
    assertThat(MasterReporter.isInTheWay("a", answers)).isEqualTo(ends);
  }
}
