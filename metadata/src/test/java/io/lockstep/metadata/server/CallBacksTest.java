package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.metadata.sets.ControllerRules;
import io.lockstep.metadata.sets.ControllerTimes;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.RenewSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.ReportMember;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests what the master finds out when it calls storage daemons itself. */
class CallBacksTest {
  private static final List<MemberMode> ALL_IN_STEP =
      List.of(MemberMode.RW, MemberMode.RW, MemberMode.RW);

  /** A member that has failed stays ERR for longer than a test lasts. */
  private static final ControllerTimes CONTROLLER_TIMES =
      new ControllerTimes(
          ControllerTimes.DEFAULT.heardNs(),
          MasterRig.CONTROLLER_TIMES.gatherNs(),
          TimeUnit.MINUTES.toNanos(1),
          TimeUnit.MINUTES.toNanos(1),
          MasterRig.CONTROLLER_TIMES.resendNs());

  private VirtualMaster master(int daemons, ControllerRules rules) throws Exception {
    return new VirtualMaster(daemons, MasterRig.TIMES, CONTROLLER_TIMES, rules);
  }

  private static DaemonRow row(VirtualMaster master, FakeDaemon daemon) {
    return master
        .ok(Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()).build())
        .getClusterStatus()
        .getDaemonsList()
        .stream()
        .filter(row -> row.getAddress().equals(daemon.address))
        .findAny()
        .orElseThrow();
  }

  @Test
  void daemonThatCannotBeCalledDoesNotRegister() throws Exception {
    VirtualMaster master = master(1, ControllerRules.PRODUCTION);
    FakeDaemon hidden = new FakeDaemon(9, 100);
    Reply refused = master.call(hidden.registration());
    assertThat(Replies.isOk(refused)).isFalse();
    assertThat(refused.getMessage()).contains("cannot call this daemon at " + hidden.address);
    master.byAddress.put(hidden.address, hidden);
    master.ok(hidden.registration());
  }

  @Test
  void daemonThatCannotBeCalledAnyMoreIsNotAlive() throws Exception {
    VirtualMaster master = master(1, ControllerRules.PRODUCTION);
    FakeDaemon daemon = master.daemons.get(0);
    master.until("it is alive", () -> row(master, daemon).getAlive());
    daemon.setDeaf(true);
    master.until(
        "it is unreachable",
        () -> !row(master, daemon).getAlive() && !row(master, daemon).getUnreachable().isEmpty());
    daemon.setDeaf(false);
    master.until("it is alive again", () -> row(master, daemon).getAlive());
    assertThat(row(master, daemon).getUnreachable()).isEmpty();
  }

  @Test
  void daemonThatAnswersLateStaysAlive() throws Exception {
    VirtualMaster master = master(1, ControllerRules.PRODUCTION);
    FakeDaemon daemon = master.daemons.get(0);
    master.until("it is alive", () -> row(master, daemon).getAlive());
    daemon.setSlow(TimeUnit.MILLISECONDS.toNanos(1500));
    int before = daemon.requests(Request.BodyCase.CALL_BACK).size();
    while (daemon.requests(Request.BodyCase.CALL_BACK).size() < before + 4) {
      assertThat(row(master, daemon).getAlive()).isTrue();
      master.agent.advance(50);
    }
  }

  @Test
  void copyOfADirectoryIsRefusedWhileTheOriginalRuns() throws Exception {
    VirtualMaster master = master(1, ControllerRules.PRODUCTION);
    FakeDaemon original = master.daemons.get(0);
    FakeDaemon copy = new FakeDaemon(original.id, "127.0.0.1:9999", 100);
    copy.incarnation = 2;
    master.byAddress.put(copy.address, copy);
    Reply refused = master.call(copy.registration());
    assertThat(Replies.code(refused)).isEqualTo(ErrorCode.EXISTS);
    assertThat(refused.getMessage()).contains(original.address).contains(copy.address);
    assertThat(row(master, original).getIncarnation()).isEqualTo(1);
    // A daemon that has moved is no copy.
    original.setAway(true);
    master.ok(copy.registration());
  }

  @Test
  void daemonUnderASecondNameIsNotItsOwnCopy() throws Exception {
    VirtualMaster master = master(1, ControllerRules.PRODUCTION);
    FakeDaemon former = master.daemons.get(0);
    former.setAway(true);
    FakeDaemon renamed = new FakeDaemon(former.id, "localhost:9001", 100);
    renamed.incarnation = 2;
    master.byAddress.put(former.address, renamed);
    master.byAddress.put(renamed.address, renamed);
    master.ok(renamed.registration());
    assertThat(row(master, renamed).getIncarnation()).isEqualTo(2);
  }

  @Test
  void clockThatDiffersIsKnown() throws Exception {
    VirtualMaster master = master(1, ControllerRules.PRODUCTION);
    Request.Builder heartbeat = master.daemons.get(0).heartbeat().toBuilder();
    Duration ahead = Duration.ofHours(1);
    heartbeat
        .getDaemonHeartbeatBuilder()
        .setClockMs(Instant.ofEpochSecond(0, master.agent.wallTimeNs()).plus(ahead).toEpochMilli());
    master.ok(heartbeat.build());
    assertThat(row(master, master.daemons.get(0)).getClockAheadMs())
        .isBetween(ahead.toMillis() - 60_000, ahead.toMillis() + 60_000);
  }

  /** A session of the volume that is renewed from this address. */
  private static long mount(VirtualMaster master, String machine) {
    long session = master.openSession("demo").getSession();
    Request renewal =
        Request.newBuilder()
            .setSession(session)
            .setRenewSession(RenewSession.getDefaultInstance())
            .build();
    PeerIdentity peer = PeerIdentity.client(machine + ":5000", session, 1, push -> false);
    assertThat(Replies.isOk(master.result(MasterRig.send(master.server, renewal, peer)))).isTrue();
    return session;
  }

  private static List<MemberMode> modesAfterReport(VirtualMaster master, long session) {
    SetConfigMessage config = master.set("demo");
    master.ok(
        Request.newBuilder()
            .setSession(session)
            .setReportMember(
                ReportMember.newBuilder()
                    .setSet(config.getSet())
                    .setEpoch(config.getEpoch())
                    .setMember(3)
                    .setIncarnation(config.getMembers(2).getIncarnation())
                    .setCode(ErrorCode.DISCONNECTED.number()))
            .build());
    return master.set("demo").getMembersList().stream()
        .map(member -> MemberMode.ofNumber(member.getMode()))
        .toList();
  }

  @Test
  void oneMachineWithABadPathDoesNotPutAMemberOutOfStep() throws Exception {
    VirtualMaster master = master(3, ControllerRules.PRODUCTION);
    master.createVolume("demo", 3);
    long near = mount(master, "10.0.0.1");
    long far = mount(master, "10.0.0.2");
    assertThat(modesAfterReport(master, near)).isEqualTo(ALL_IN_STEP);
    assertThat(modesAfterReport(master, near)).isEqualTo(ALL_IN_STEP);
    assertThat(modesAfterReport(master, far)).contains(MemberMode.ERR);
    assertThat(master.daemons)
        .flatMap(daemon -> daemon.requests(Request.BodyCase.CALL_BACK))
        .filteredOn(call -> call.getCallBack().getSet() != 0)
        .map(call -> call.getPadding().size())
        .containsOnly(64 << 10);
  }

  @Test
  void memberThatOnlyOneMachineUsesIsOutOfStepIfThatOneCannotReachIt() throws Exception {
    VirtualMaster master = master(3, ControllerRules.PRODUCTION);
    master.createVolume("demo", 3);
    assertThat(modesAfterReport(master, mount(master, "10.0.0.1"))).contains(MemberMode.ERR);
  }

  @Test
  void believingEveryMountIsCaught() throws Exception {
    ControllerRules mutant =
        new ControllerRules() {
          @Override
          protected boolean doubtsMount(boolean alone) {
            return false;
          }
        };
    VirtualMaster master = master(3, mutant);
    master.createVolume("demo", 3);
    long near = mount(master, "10.0.0.1");
    mount(master, "10.0.0.2");
    assertThat(modesAfterReport(master, near)).isNotEqualTo(ALL_IN_STEP);
  }
}
