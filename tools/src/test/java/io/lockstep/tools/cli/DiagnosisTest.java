package io.lockstep.tools.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import com.google.protobuf.ByteString;
import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.doctor.Diagnosis;
import io.lockstep.tools.cli.doctor.LocalDiagnosis;
import io.lockstep.tools.cli.doctor.VersionGaps;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.views.ClusterViews;
import io.lockstep.tools.cli.views.HealViews;
import io.lockstep.tools.cli.views.MasterViews;
import io.lockstep.tools.cli.views.MountWaits;
import io.lockstep.tools.cli.views.StallFindings;
import io.lockstep.tools.cli.views.TestViews;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.FileLockRow;
import io.lockstep.wire.message.ForeignDaemonRow;
import io.lockstep.wire.message.LeaseRow;
import io.lockstep.wire.message.ListLeasesReply;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.MoveRow;
import io.lockstep.wire.message.OperationRow;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.SessionRow;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.StallRow;
import io.lockstep.wire.message.VolumeRow;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests the faults that are seen in answers. {@code DoctorIT} has those that are seen elsewhere.
 */
class DiagnosisTest {
  private static final long SET = 7;
  private static final long INODE = 12;
  private static final ByteString ONE = ByteString.copyFromUtf8("0123456789abcdef");
  private static final ByteString TWO = ByteString.copyFromUtf8("2222222222222222");
  private static final ByteString THREE = ByteString.copyFromUtf8("3333333333333333");
  private static final ByteString NEW = ByteString.copyFromUtf8("fedcba9876543210");

  private static DaemonRow daemon(ByteString id, String name, boolean alive) {
    return DaemonRow.newBuilder()
        .setDaemon(id)
        .setName(name)
        .setAddress("host:1")
        .setAlive(alive)
        .addReplicas(ReplicaRow.newBuilder().setSet(SET).setNote("a note"))
        .build();
  }

  private static ClusterStatusReply status(boolean open, MemberMode mode, DaemonRow... daemons) {
    MemberMessage member =
        MemberMessage.newBuilder()
            .setId(1)
            .setDaemon(ONE)
            .setName("storage-1")
            .setMode(mode.number())
            .build();
    SetConfigMessage set =
        SetConfigMessage.newBuilder()
            .setSet(SET)
            .setOpen(open)
            .setMinReplicas(2)
            .addMembers(member)
            .addMembers(
                member.toBuilder()
                    .setId(2)
                    .setDaemon(TWO)
                    .setName("storage-2")
                    .setMode(MemberMode.RW.number()))
            .addMembers(
                member.toBuilder()
                    .setId(3)
                    .setDaemon(THREE)
                    .setName("storage-3")
                    .setMode(MemberMode.RW.number()))
            .build();
    return ClusterStatusReply.newBuilder()
        .addVolumes(VolumeRow.newBuilder().setName("demo").setReplicas(3).addSets(set))
        .addAllDaemons(List.of(daemons))
        .addDaemons(daemon(TWO, "storage-2", true))
        .addDaemons(daemon(THREE, "storage-3", true))
        .build();
  }

  private static List<Finding> replicas(boolean open, MemberMode mode) {
    ClusterStatusReply status = status(open, mode, daemon(ONE, "storage-1", true));
    return List.copyOf(Diagnosis.cluster(status, List.of(), " --dir D"));
  }

  private static String file(long inode) {
    return "/file" + inode;
  }

  @Test
  void onlyALongWaitOfAMountIsAFinding() {
    List<MountWaits.WaitView> mounts =
        List.of(
            new MountWaits.WaitView("oak", 1, "/m", "replicas", 12_000, 3),
            new MountWaits.WaitView("elm", 1, "/m", "lease", 2_000, 1));
    assertThat(Diagnosis.waits(mounts))
        .extracting(Finding::what)
        .containsExactly("the mount oak:/m has waited 12.0 s for replicas, with 3 calls");
  }

  @Test
  void drainWithoutRoomCanBeCancelled() {
    ClusterStatusReply.Builder cluster = ClusterStatusReply.newBuilder().setLevel(3);
    cluster.addDaemonsBuilder().setName("oak").setAlive(true).setRetiring(true);
    MoveRow stuck =
        MoveRow.newBuilder().setName("oak").setWaitsFor(PlacementRules.NO_ROOM.waitsFor()).build();
    assertThat(Diagnosis.moves(cluster.build(), List.of(stuck)).get(0).next())
        .endsWith("lockstep storage drain oak --cancel");
    MoveRow missing = stuck.toBuilder().clearName().setDaemon(ByteString.copyFromUtf8("x")).build();
    assertThat(Diagnosis.moves(cluster.build(), List.of(missing)).get(0).next())
        .endsWith("lockstep storage drain oak --cancel");
  }

  @Test
  void replicasThatAreInStepAreWell() {
    assertThat(replicas(true, MemberMode.RW)).isEmpty();
  }

  @Test
  void closedSet() {
    List<Finding> found = replicas(false, MemberMode.RW);
    assertThat(found).hasSize(1);
    assertThat(found.get(0).what()).startsWith("volume demo is closed");
    assertThat(found.get(0).why()).contains("2 of these", "storage-1");
    assertThat(found.get(0).next()).contains("by itself");
  }

  @Test
  void memberOutOfStep() {
    List<Finding> found = replicas(true, MemberMode.ERR);
    assertThat(found).hasSize(1);
    assertThat(found.get(0).what()).isEqualTo("storage-1 is out of step, for volume demo");
    assertThat(found.get(0).why()).endsWith(": a note");
    assertThat(found.get(0).next()).contains("heals by itself");
  }

  private static Collection<Finding> found(ClusterStatusReply status) {
    return Diagnosis.cluster(status, List.of(), " --dir D");
  }

  @Test
  void tooFewReplicasForAWrite() {
    ClusterStatusReply.Builder status =
        status(true, MemberMode.ERR, daemon(ONE, "storage-1", false)).toBuilder();
    assertThat(found(status.build())).isEmpty();
    status.getDaemonsBuilder(1).setAlive(false);
    assertThat(found(status.build()))
        .extracting(Finding::what, Finding::next)
        .containsExactly(
            tuple("volume demo takes no writes", "bring back storage-1, storage-2, as said above"));
  }

  private static ClusterStatusReply withSet(MemberMode mode, DaemonRow.Builder first) {
    return status(true, mode, first.build());
  }

  @Test
  void failingDiskExplainsWhyAMemberIsOutOfStep() {
    DaemonRow.Builder row = daemon(ONE, "storage-1", true).toBuilder().setDiskError("I/O error");
    assertThat(found(withSet(MemberMode.ERR, row)))
        .extracting(Finding::what)
        .containsExactly("the disk of storage-1 fails");
    assertThat(found(withSet(MemberMode.RW, row.setDiskErrorMsAgo(600_000)))).isEmpty();
  }

  @Test
  void blocksThatNoReplicaHas() {
    DaemonRow.Builder row = daemon(ONE, "storage-1", true).toBuilder();
    row.getReplicasBuilder(0).getScrubBuilder().setLostBlocks(1).setLostInode(INODE);
    ClusterStatusReply status = withSet(MemberMode.RW, row);
    assertThat(found(status)).isEmpty();
    List<Finding> found = Diagnosis.damage(status, DiagnosisTest::file, " --dir D");
    assertThat(found).extracting(Finding::about).containsExactly("/file12");
    assertThat(found.get(0).next()).contains("lockstep scrub demo --dir D;");
  }

  @Test
  void noFileIsToBeDeletedWhileAReplicaMayHaveItsBlocks() {
    DaemonRow.Builder row = daemon(ONE, "storage-1", true).toBuilder();
    row.getReplicasBuilder(0).getScrubBuilder().setLostBlocks(1).setPostponedBlocks(1);
    assertThat(Diagnosis.damage(withSet(MemberMode.ERR, row), DiagnosisTest::file, ""))
        .hasSize(2)
        .noneMatch(each -> each.next().contains("delete"));
  }

  @Test
  void daemonOfAnotherClusterCountsForAWhile() {
    ForeignDaemonRow.Builder row = ForeignDaemonRow.newBuilder().setDaemon(NEW).setCluster(255);
    ClusterStatusReply status =
        ClusterStatusReply.newBuilder()
            .addForeignDaemons(row)
            .addForeignDaemons(row.setDaemon(ONE).setRefusedMsAgo(600_000))
            .build();
    assertThat(found(status))
        .extracting(Finding::why)
        .containsExactly("its directory belongs to cluster 00000000000000ff, not to this one");
  }

  @Test
  void onlyRebuildsThatWaitAreNamed() {
    MoveRow move = MoveRow.newBuilder().setVolume("demo").build();
    List<MoveRow> moves =
        List.of(
            move.toBuilder().setSuccessor("storage-4").build(),
            move.toBuilder().setWaitsFor("no room").build());
    assertThat(Diagnosis.moves(ClusterStatusReply.getDefaultInstance(), moves))
        .extracting(Finding::what, Finding::why)
        .containsExactly(tuple("volume demo has a replica too few", "no room"));
  }

  private static Finding refusal(ErrorCode code, String... silent) {
    return Diagnosis.refusal(new Outcome(code, "no"), Path.of("/secret"), List.of(silent));
  }

  @Test
  void refusalsOfTheMasters() {
    assertThat(refusal(ErrorCode.UNAUTHENTICATED).what())
        .isEqualTo("the secret in /secret is not accepted");
    assertThat(refusal(ErrorCode.WRONG_VERSION).next()).contains("install the same version");
    assertThat(refusal(ErrorCode.TIMED_OUT, "b:1", "c:1").why())
        .endsWith("do not answer: b:1, c:1");
    assertThat(refusal(ErrorCode.TIMED_OUT).next()).contains("network");
  }

  @Test
  void aMasterOfAnotherClusterIsNoFaultOfThisMachine() {
    Outcome refused = new Outcome(ErrorCode.UNAUTHENTICATED, "a:1: " + Authority.FOREIGN);
    assertThat(Diagnosis.refusal(refused, Path.of("/secret"), List.of()).next())
        .contains("cluster dissolve");
  }

  @Test
  void processesOfOlderVersionsAreNamed() {
    ClusterStatusReply status =
        ClusterStatusReply.newBuilder()
            .addDaemons(daemon(ONE, "storage-1", true).toBuilder().setVersion("0.10.0"))
            .addDaemons(daemon(TWO, "storage-2", false).toBuilder().setVersion("0.1.0"))
            .addSessions(SessionRow.newBuilder().setMountPoint("/m").setVersion("0.9.0"))
            .addSessions(SessionRow.newBuilder().setMountPoint("/unknown"))
            .build();
    MasterViews.MasterView master =
        TestViews.master("m1", "", "leads", ProcessState.RUNNING, "0.9.1");
    assertThat(VersionGaps.of(status, List.of(master)))
        .allMatch(each -> each.why().endsWith("storage-1 runs 0.10.0"))
        .extracting(Finding::what)
        .containsExactly("master m1 runs version 0.9.1", "the mount on /m runs version 0.9.0");
  }

  @Test
  void buildsDifferByTheirSourcesAndAreOrderedByTheirTimes() {
    ClusterStatusReply.Builder status = ClusterStatusReply.newBuilder();
    for (String stamp :
        List.of(
            "20270101.090000.99999999", "20270101.100000.0a0a0a0a", "20270102.080000.0a0a0a0a")) {
      status
          .addSessionsBuilder()
          .setMountPoint("/m")
          .setVersion(Build.current("0.2.0+" + stamp).text());
    }
    assertThat(VersionGaps.of(status.build(), List.of()))
        .extracting(Finding::what)
        .containsExactly("the mount on /m runs version 0.2.0+20270101.090000.99999999");
  }

  @Test
  void lastLinesSayWhyAProcessEnded() {
    Finding dead = Finding.of("storage-1", ProcessState.DEAD, "start");
    List<String> stopped = List.of("INFO Lifetime stopped");
    assertThat(LocalDiagnosis.ended(dead, List.of("lockstep: no port", "noise"), stopped))
        .extracting(Finding::why, Finding::next)
        .containsExactly("it ended by itself, saying: no port", "mend that, then: start");
    assertThat(LocalDiagnosis.ended(dead, List.of("noise"), stopped).why()).contains("SIGTERM");
    assertThat(LocalDiagnosis.ended(dead, List.of(), List.of()).why()).contains("kill -9");
  }

  /** The master still lists the lost daemon, which no longer answers under its old id. */
  @Test
  void lostDirectoryExplainsWhyTheDaemonDoesNotAnswer() {
    Collection<Finding> found =
        Diagnosis.cluster(
            status(
                true,
                MemberMode.ERR,
                daemon(ONE, "storage-1", false),
                daemon(NEW, "storage-1b", true)),
            List.of(Finding.of("storage-1", ProcessState.NOT_ANSWERING, "look at it")),
            "");
    assertThat(found)
        .extracting(Finding::what, Finding::next)
        .containsExactly(
            tuple(
                "storage-1 came back with an empty directory",
                "lockstep storage replace storage-1 storage-1b"));
  }

  @Test
  void fullDisk() throws UserError {
    ClusterViews.StatusView view =
        new ClusterViews.StatusView(
            "",
            "",
            1,
            "no.such.host:1",
            0,
            0,
            false,
            0,
            List.of(TestViews.master("m1", "no.such.host:1", "leads", ProcessState.RUNNING, "")),
            List.of(
                ClusterViews.DaemonView.of(daemon(ONE, "storage-1", true), ProcessState.RUNNING)),
            List.of(),
            List.of(),
            List.of());
    List<Finding> found = ClusterViews.ill(view);
    assertThat(found).hasSize(1);
    assertThat(found.get(0).what()).isEqualTo("the disk of storage-1 is full");
    assertThat(found.get(0).next()).contains("delete files in the volume");
  }

  private static FileLockRow lock(int pid, long session, boolean waiting, long ageMs) {
    return FileLockRow.newBuilder()
        .setInode(INODE)
        .setSession(session)
        .setOwner(pid)
        .setPid(pid)
        .setEnd(1)
        .setWrite(true)
        .setWaiting(waiting)
        .setAgeMs(ageMs)
        .setHolder("host" + session)
        .build();
  }

  @Test
  void lockThatOthersWaitFor() {
    ListLeasesReply lockd =
        ListLeasesReply.newBuilder()
            .addLocks(lock(1, 3, false, 0))
            .addLocks(lock(2, 4, true, 11_000))
            .addLocks(lock(5, 4, true, 25_000))
            .addLocks(lock(6, 4, true, 1_000))
            .build();
    List<Finding> found = Diagnosis.locks(lockd, DiagnosisTest::file, " --dir D");
    assertThat(found).hasSize(1);
    assertThat(found.get(0).what())
        .isEqualTo("process 5 of host4 has waited 25.0 s for a lock on /file12 (1 more wait, too)");
    assertThat(found.get(0).why()).isEqualTo("process 1 of host3 holds it");
    assertThat(found.get(0).next()).contains("end that process", "lock clear --client 3 --dir D");
  }

  @Test
  void operationThatWaitsForALease() {
    OperationRow row =
        OperationRow.newBuilder()
            .setKind("WRITE")
            .setInode(INODE)
            .setPid(9)
            .setPhase("content")
            .setAgeMs(12_000)
            .build();
    LeaseRow lease =
        LeaseRow.newBuilder().setInode(INODE).setWaiters(1).setHolder("host3:5 /mnt").build();
    List<OperationRow> rows = List.of(row, row.toBuilder().setAgeMs(9_000).build());
    List<Finding> found =
        Diagnosis.operations(
            "/m", rows, ListLeasesReply.newBuilder().addRows(lease).build(), DiagnosisTest::file);
    assertThat(found).hasSize(1);
    assertThat(found.get(0).what())
        .isEqualTo("process 9 has waited 12.0 s in /m: WRITE of /file12");
    assertThat(found.get(0).why()).contains("the lease of that file, which host3:5 /mnt has");
    assertThat(
            Diagnosis.operations(
                "/m", rows, ListLeasesReply.getDefaultInstance(), DiagnosisTest::file))
        .extracting(Finding::why)
        .containsExactly("the storage daemons or the leading master have not answered");
  }

  @Test
  void stepThatKeepsFailingIsNotSaidToHealByItself() throws UserError {
    StallRow stall =
        StallRow.newBuilder()
            .setSet(SET)
            .setInode(INODE)
            .setFailures(9)
            .setCause("Permission denied")
            .build();
    DaemonRow.Builder daemon = daemon(ONE, "storage-1", true).toBuilder();
    daemon.getReplicasBuilder(0).setHealing(true).setHealStall(stall);
    ClusterStatusReply status =
        status(true, MemberMode.WO, daemon.build()).toBuilder()
            .addSettleStalls(stall.toBuilder().clearInode())
            .build();

    assertThat(Diagnosis.cluster(status, StallFindings.of(status, inode -> "/f" + inode), ""))
        .allSatisfy(each -> assertThat(each.why()).contains("9 times", "Permission denied"))
        .extracting(Finding::what)
        .containsExactly(
            "storage-1 cannot heal /f12",
            "the replicas of volume demo cannot be made equal after an interrupted write");
    assertThat(HealViews.next(HealViews.view(status, null), "")).contains("Permission denied");
  }

  @Test
  void diskWithoutInodesIsTheCause() {
    DaemonRow.Builder daemon = daemon(ONE, "storage-1", true).toBuilder();
    daemon.getInodesBuilder().setTotal(1000);

    assertThat(Diagnosis.cluster(status(true, MemberMode.WO, daemon.build()), List.of(), ""))
        .extracting(Finding::what)
        .containsExactly("the disk of storage-1 has no free inodes");
  }
}
