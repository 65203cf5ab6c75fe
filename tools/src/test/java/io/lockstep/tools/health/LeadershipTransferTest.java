package io.lockstep.tools.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterRow;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LeadershipTransferTest {
  @ParameterizedTest
  @CsvSource({
    "a slow disk, a, a b c, 500 510 500 520, 3 9 3 3, 2 2 2 2, c",
    "only the leader acts, b, a b c, 500 510 500 520, 3 3 3 3, 2 2 2 2,",
    "a hard disk among SSDs, a, a b c, 30 60 30 40, 0 0 0 0, 0 0 0 0,",
    "a busy disk, a, a b c, 500 4 900 520, 3 3 3 3, 2 2 2 2,",
    "all are slow, a, a b c, 500 500 500 500, 400 400 400 400, 300 300 300 300,",
    "each majority is slow, a, a b c, 500 500 500 500, 400 400 400 400, 2 2 2 2,",
    "a master is away, a, a b, 500 500 500 500, 3 3 3 3, 2 2 2 2,",
    "just started, a, a b c, 500, 3 3 3 3, 2 2 2 2,"
  })
  void leadMovesOnlyWhereThatHelps(
      String scene, String leader, String running, String a, String b, String c, String next) {
    ListMastersReply.Builder group =
        ListMastersReply.newBuilder()
            .addMasters(row("a", leader, a))
            .addMasters(row("b", leader, b))
            .addMasters(row("c", leader, c));
    List<ListMastersReply> answers =
        Stream.of(running.split(" ")).map(name -> group.setSelf(name).build()).toList();

    assertThat(LeadershipTransfer.fasterLeader("a", answers).orElse(null))
        .as(scene)
        .isEqualTo(next);
  }

  private static MasterRow row(String name, String leader, String probesMs) {
    MasterRow.Builder row =
        MasterRow.newBuilder().setMaster(name).setVotes(true).setLeads(name.equals(leader));
    row.getHealthBuilder()
        .addAllProbesMs(Stream.of(probesMs.split(" ")).map(Integer::valueOf).toList());
    return row.build();
  }
}
