package io.lockstep.tools.cli.views;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.MemberMode;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.MoveRow;
import io.lockstep.wire.message.SetConfigMessage;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RemediesTest {
  private final ClusterStatusReply.Builder status = ClusterStatusReply.newBuilder();

  private DaemonRow.Builder daemon(String machine) {
    return status
        .addDaemonsBuilder()
        .setDaemon(Convert.message(new UUID(1, machine.hashCode())))
        .setName(machine + "-disk2")
        .setMachine(machine);
  }

  @Test
  void failedDiskIsNamedWithItsMachineAndHowToReplaceIt() {
    daemon("oak")
        .getDownBuilder()
        .setKind(DownReason.Kind.DISK_FAILED)
        .setText("the disk of /d fails");
    Finding found = DownFindings.of(status.build()).get(0);
    assertThat(found.why()).isEqualTo("on machine oak, the disk of /d fails");
    assertThat(found.next())
        .contains(
            "on oak: ", "lockstep storage add DIR", "lockstep storage remove --gone oak-disk2");
  }

  @Test
  void newDiskGetsTheClassOfTheOldOne() {
    DownReason.Builder down =
        daemon("oak").setDiskClass("ssd").getDownBuilder().setText("it fails");
    down.setKind(DownReason.Kind.DISK_FAILED).setDirectory("/mnt/a b/lockstep");
    assertThat(advice()).contains("lockstep storage add DIR:ssd;");
    down.setKind(DownReason.Kind.DAMAGED);
    assertThat(advice()).contains("lockstep storage add '/mnt/a b:ssd';");
  }

  @Test
  void newDiskIsAdvisedOnlyWhereNoReplicaStays() {
    SetConfigMessage.Builder set = status.addVolumesBuilder().addSetsBuilder();
    Stream.of("oak", "elm", "ash")
        .forEach(machine -> set.addMembersBuilder().setDaemon(daemon(machine).getDaemon()));
    assertThat(Remedies.forNoRoom(status.build(), MoveRow.getDefaultInstance()))
        .contains("has a replica already", "cluster token");
    daemon("fir");
    MoveRow move = MoveRow.newBuilder().setDaemon(status.getDaemons(0).getDaemon()).build();
    assertThat(Remedies.forNoRoom(status.build(), move))
        .contains("on fir or oak: lockstep storage add DIR");
  }

  @Test
  void diskWithTheLastGoodCopyIsNotGivenUp() {
    daemon("oak").getDownBuilder().setKind(DownReason.Kind.DISK_FAILED).setText("read-only");
    SetConfigMessage.Builder set =
        status.addVolumesBuilder().setName("one").addSetsBuilder().setOpen(true);
    set.addMembersBuilder()
        .setDaemon(status.getDaemons(0).getDaemon())
        .setName("oak-disk2")
        .setMode(MemberMode.RW.number());
    assertThat(advice())
        .contains("keep this disk", "volume one", "cluster start")
        .doesNotContain("remove");

    DaemonRow.Builder elm = daemon("elm");
    MemberMessage.Builder other =
        set.addMembersBuilder()
            .setDaemon(elm.getDaemon())
            .setName(elm.getName())
            .setMode(MemberMode.RW.number());
    assertThat(advice()).as("the other one is silent").doesNotContain("remove");
    elm.setAlive(true);
    assertThat(advice()).contains("remove --gone");
    other.setMode(MemberMode.WO.number());
    assertThat(advice()).as("the other one heals").doesNotContain("remove");
  }

  private String advice() {
    return DownFindings.of(status.build()).get(0).next();
  }
}
