package io.lockstep.tools.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.MemberMode;
import io.lockstep.tools.cli.views.HealViews;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.ScrubRow;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HealCommandTest {
  private static final long SET = 7;
  private static final ByteString DAEMON = ByteString.copyFromUtf8("0123456789abcdef");

  private static HealViews.HealView inStep(boolean open, ScrubRow scrub) {
    MemberMessage member =
        MemberMessage.newBuilder().setDaemon(DAEMON).setMode(MemberMode.RW.number()).build();
    SetConfigMessage set =
        SetConfigMessage.newBuilder().setSet(SET).setOpen(open).addMembers(member).build();
    ReplicaRow replica = ReplicaRow.newBuilder().setSet(SET).setScrub(scrub).build();
    DaemonRow daemon =
        DaemonRow.newBuilder().setDaemon(DAEMON).setAlive(true).addReplicas(replica).build();
    ClusterStatusReply status =
        ClusterStatusReply.newBuilder()
            .addVolumes(VolumeRow.newBuilder().addSets(set))
            .addDaemons(daemon)
            .build();
    return HealViews.view(status, null);
  }

  @Test
  void memberInStepIsCleanOnlyIfItsDiskIs() {
    ScrubRow rebuilt = ScrubRow.newBuilder().setRebuilt(true).build();
    ScrubRow lost = ScrubRow.newBuilder().setLostBlocks(1).setProblem("block 7").build();
    assertThat(inStep(true, ScrubRow.getDefaultInstance()).clean()).isTrue();
    assertThat(inStep(true, rebuilt).members().get(0).state()).isEqualTo("verifying");
    assertThat(inStep(true, lost).members().get(0).state()).isEqualTo("damaged");
    assertThat(inStep(true, lost).members().get(0).note()).isEqualTo("block 7");
    assertThat(inStep(false, rebuilt).members().get(0).state()).isEqualTo("closed");
    assertThat(inStep(true, lost).clean()).isFalse();
  }

  private static DaemonRow.Builder daemon(ByteString id, ReplicaRow.Builder... replicas) {
    DaemonRow.Builder daemon = DaemonRow.newBuilder().setDaemon(id).setAlive(true);
    for (ReplicaRow.Builder replica : replicas) {
      daemon.addReplicas(replica.setSet(SET));
    }
    return daemon;
  }

  /** The first daemon has this mode, the others are RW. */
  private static HealViews.HealView view(long epoch, MemberMode mode, DaemonRow.Builder... all) {
    SetConfigMessage.Builder set =
        SetConfigMessage.newBuilder().setSet(SET).setEpoch(epoch).setOpen(true);
    ClusterStatusReply.Builder status = ClusterStatusReply.newBuilder();
    for (DaemonRow.Builder daemon : all) {
      set.addMembers(
          MemberMessage.newBuilder()
              .setDaemon(daemon.getDaemon())
              .setName("storage-1")
              .setMode((daemon == all[0] ? mode : MemberMode.RW).number()));
      status.addDaemons(daemon);
    }
    return HealViews.view(status.addVolumes(VolumeRow.newBuilder().addSets(set)).build(), null);
  }

  @Test
  void lostReplicaAndFullDiskAreNotCleanAndNameTheNextStep() throws Exception {
    HealViews.HealView lost =
        view(2, MemberMode.RW, daemon(DAEMON, ReplicaRow.newBuilder().setState("LOST")));
    assertThat(lost.clean()).isFalse();
    assertThat(HealViews.next(lost, "")).contains("lockstep storage replace storage-1");
    HealViews.HealView full =
        view(2, MemberMode.RW, daemon(DAEMON, ReplicaRow.newBuilder()).setCapacityBytes(1L << 30));
    assertThat(full.clean()).isFalse();
    assertThat(HealViews.next(full, "")).contains("is full; delete files");
  }

  @Test
  void replicaThatWasNotReportedYetIsCleanOnlyInANewSet() {
    assertThat(view(1, MemberMode.RW, daemon(DAEMON)).clean()).isTrue();
    assertThat(view(4, MemberMode.RW, daemon(DAEMON)).clean()).isFalse();
  }

  @Test
  void timeLeftCountsTheMarksThatTheHealHasNotListedYet() {
    ReplicaRow.Builder healing =
        ReplicaRow.newBuilder().setHealing(true).setHealDone(100).setHealTotal(256).setHealMs(2000);
    DaemonRow.Builder source =
        daemon(
            ByteString.copyFromUtf8("fedcba9876543210"), ReplicaRow.newBuilder().setPending(900));
    HealViews.MemberView member =
        view(2, MemberMode.WO, daemon(DAEMON, healing), source).members().get(0);
    assertThat(member.healTotal()).isEqualTo(1000);
    assertThat(member.healLeftMs()).isEqualTo(18_000);
  }

  @Test
  void timeLeftCountsBytesAndFiles() {
    ReplicaRow.Builder healing = ReplicaRow.newBuilder().setHealing(true).setHealMs(2000);
    healing.getScrubBuilder().setRebuilt(true);
    ReplicaRow.Builder source = ReplicaRow.newBuilder().setObjects(1).setBytes(1L << 40);

    // The first block foretells nothing.
    assertThat(leftMs(healing.setHealCopiedBytes(4096), source)).isZero();
    // A tenth of one sparse image.
    assertThat(leftMs(healing.setHealCopiedBytes(1L << 30), source.setAllocatedBytes(10L << 30)))
        .isBetween(17_900L, 18_100L);
    // The image is done, and 4096 small files take as long as 1 GiB.
    healing.setHealDone(1).setHealTotal(1).setObjects(1).setHealCopiedBytes(10L << 30);
    assertThat(leftMs(healing, source.setObjects(4097))).isBetween(190L, 210L);
    // The small files are done, and the image is left.
    healing.setHealDone(4096).setHealTotal(4097).setObjects(4097).setHealCopiedBytes(0);
    assertThat(leftMs(healing, source)).isBetween(19_900L, 20_100L);
  }

  private long leftMs(ReplicaRow.Builder healing, ReplicaRow.Builder source) {
    DaemonRow.Builder other = daemon(ByteString.copyFromUtf8("fedcba9876543210"), source);
    return view(2, MemberMode.WO, daemon(DAEMON, healing), other).members().get(0).healLeftMs();
  }

  @Test
  void healOnAFullDiskPromisesNoTime() {
    ReplicaRow.Builder healing =
        ReplicaRow.newBuilder().setHealing(true).setHealDone(1).setHealTotal(9).setHealMs(2000);
    DaemonRow.Builder full = daemon(DAEMON, healing).setCapacityBytes(1L << 30);
    assertThat(view(2, MemberMode.WO, full).members().get(0).healLeftMs()).isZero();
  }

  @ParameterizedTest
  @CsvSource({
    "RW, true, false, clean",
    "WO, true, true, healing",
    "WO, true, false, waiting",
    // Killed just now, while it was healing, too: it waits for nothing.
    "ERR, true, false, out of step",
    "ERR, true, true, out of step",
    "ERR, false, false, away",
  })
  void stateIsWhatIsKnown(MemberMode mode, boolean alive, boolean healing, String state) {
    MemberMessage member =
        MemberMessage.newBuilder().setId(1).setDaemon(DAEMON).setMode(mode.number()).build();
    ReplicaRow replica = ReplicaRow.newBuilder().setSet(SET).setHealing(healing).build();
    ClusterStatusReply status =
        ClusterStatusReply.newBuilder()
            .addVolumes(
                VolumeRow.newBuilder()
                    .addSets(
                        SetConfigMessage.newBuilder().setSet(SET).setOpen(true).addMembers(member)))
            .addDaemons(
                DaemonRow.newBuilder().setDaemon(DAEMON).setAlive(alive).addReplicas(replica))
            .build();
    HealViews.HealView view = HealViews.view(status, null);
    assertThat(view.members()).hasSize(1);
    assertThat(view.members().get(0).state()).isEqualTo(state);
    assertThat(view.clean()).isEqualTo(state.equals("clean"));
  }
}
