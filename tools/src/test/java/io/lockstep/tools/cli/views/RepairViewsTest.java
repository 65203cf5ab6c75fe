package io.lockstep.tools.cli.views;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.ListMovesReply;
import io.lockstep.wire.message.MoveRow;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class RepairViewsTest {
  private static final ByteString DAEMON = ByteString.copyFromUtf8("daemon");

  private final ListMovesReply.Builder moves =
      ListMovesReply.newBuilder().setRepairAfterMs(600_000);

  @Test
  void manyRepairsTakeFewLines() {
    for (int i = 0; i < 60; i++) {
      moves.addMoves(MoveRow.newBuilder().setVolume("v" + i).setName("disk"));
    }
    assertThat(RepairViews.lines(moves.setMovesLeft(7).setBytesLeft(3L << 30).build()))
        .hasSize(6)
        .endsWith("replicas left: 60 to rebuild, 7 to move to other disks, 3.0 GiB in all");
  }

  @Test
  void cleanMembersOfManySetsShareALine() {
    List<HealViews.MemberView> members = new ArrayList<>();
    for (int i = 0; i < 6000; i++) {
      String state = i % 100 == 7 ? "away" : "clean";
      members.add(
          new HealViews.MemberView(
              "v", i / 3, i % 3, "d" + i % 100, "RW", "", state, 0, 0, 0, 0, 0, 0, 0, "", false));
    }
    assertThat(RepairViews.alike(members)).extracting(List::size).containsExactly(5940, 60);
    assertThat(RepairViews.alike(members.subList(0, 3))).hasSize(3);
  }

  @Test
  void doctorSaysWhatBecomesOfTheReplicasOfASilentDaemon() {
    ClusterStatusReply.Builder status = ClusterStatusReply.newBuilder();
    status.addDaemonsBuilder().setDaemon(DAEMON).setName("my disk");
    assertThat(finding(status).next()).endsWith("lockstep storage remove --gone 'my disk'");
    status.addVolumesBuilder().addSetsBuilder().addMembersBuilder().setDaemon(DAEMON);
    assertThat(why(status)).contains("after 10m of silence");
    moves.addMovesBuilder().setDaemon(DAEMON);
    assertThat(why(status)).endsWith("rebuilt elsewhere: 1");
    moves.setHeldBecause("repair is paused");
    assertThat(why(status)).contains("while repair is paused");
  }

  @Test
  void daemonWhosePlaceIsTakenIsNotSimplyStartedAgain() {
    ClusterStatusReply.Builder status = ClusterStatusReply.newBuilder();
    status.addDaemonsBuilder().setDaemon(DAEMON).setName("my disk");
    status.addVolumesBuilder().addSetsBuilder().addMembersBuilder().setDaemon(DAEMON);
    assertThat(finding(status).next()).startsWith("start it");

    UUID id = new UUID(1L << 32, 1);
    status
        .addDaemonsBuilder()
        .setDaemon(Convert.message(id))
        .setName("my disk-00000001")
        .setAlive(true);
    assertThat(finding(status).next())
        .contains("put the former directory back", "remove --gone 'my disk'");
  }

  private String why(ClusterStatusReply.Builder status) {
    return finding(status).why();
  }

  private Finding finding(ClusterStatusReply.Builder status) {
    Finding dead = new Finding("my disk", "is dead", "it ended", "start it");
    return RepairViews.withOutlook(dead, status.build(), moves.build(), "");
  }
}
