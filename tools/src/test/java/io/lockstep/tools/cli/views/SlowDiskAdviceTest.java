package io.lockstep.tools.cli.views;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.MemberMode;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.SetConfigMessage;
import java.util.List;
import java.util.UUID;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What doctor advises if the first of three replicas is on a slow disk. */
class SlowDiskAdviceTest {
  private static final String STOP = "stop the daemon";
  private static final String NEW_DISK = "storage add DIR";

  private final ClusterStatusReply.Builder status = ClusterStatusReply.newBuilder();

  @BeforeEach
  void threeMachines() {
    SetConfigMessage.Builder set =
        status
            .addVolumesBuilder()
            .setReplicas(3)
            .setMinReplicas(2)
            .addSetsBuilder()
            .setSet(1)
            .setOpen(true);
    for (String name : List.of("oak", "elm", "ash")) {
      DaemonRow.Builder row = add(name);
      row.addReplicasBuilder().setSet(1).setState("LIVE").setBytes(1L << 30);
      set.addMembersBuilder().setDaemon(row.getDaemon()).setMode(MemberMode.RW.number());
    }
    status.getDaemonsBuilder(0).getSlowBuilder().setOwnUs(500_000).setPeersUs(1_000);
  }

  private DaemonRow.Builder add(String name) {
    return status
        .addDaemonsBuilder()
        .setDaemon(Convert.message(UUID.randomUUID()))
        .setName(name)
        .setMachine(name)
        .setAlive(true)
        .setFreeBytes(2L << 30);
  }

  private String advice() {
    return String.join("\n", DaemonWarnings.of(status.build()).get(0).lines());
  }

  @Test
  void namesTheDiskTheTimesAndThePriceOfStopping() {
    assertThat(advice())
        .contains(
            "the disk of oak is slow", "500 ms", "1.0 ms", NEW_DISK, STOP, "one replica fewer");
  }

  @Test
  void drainNeedsRoomOnAMachineWithoutAnotherReplica() {
    DaemonRow.Builder spare = add("fir");
    assertThat(advice()).contains("storage drain oak").doesNotContain(NEW_DISK);
    spare.setMachine("elm");
    assertThat(advice()).contains(NEW_DISK);
    spare.setMachine("oak").setFreeBytes(1 << 29);
    assertThat(advice()).contains(NEW_DISK);
  }

  @Test
  void stoppingNeedsEnoughWholeCopies() {
    DaemonRow well = status.getDaemons(1);
    List<Consumer<DaemonRow.Builder>> flaws =
        List.of(
            row -> row.setAlive(false),
            row -> row.setIncarnation(2),
            row -> row.getSlowBuilder().setOwnUs(500_000),
            row -> row.getReplicasBuilder(0).setMissingObjects(1),
            row -> row.getReplicasBuilder(0).getScrubBuilder().setLostBlocks(1));
    for (Consumer<DaemonRow.Builder> flaw : flaws) {
      flaw.accept(status.setDaemons(1, well).getDaemonsBuilder(1));
      assertThat(advice()).contains("keep its daemon running").doesNotContain(STOP);
    }
  }
}
