package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.lockstep.core.Build;
import io.lockstep.core.MemberMode;
import io.lockstep.metadata.sets.ControllerTimes;
import io.lockstep.simulation.Mutants;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.AddSet;
import io.lockstep.wire.message.DaemonHeartbeat;
import io.lockstep.wire.message.DaemonRecord;
import io.lockstep.wire.message.GetVolume;
import io.lockstep.wire.message.ListMoves;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetHealRate;
import io.lockstep.wire.message.VolumeSet;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Compares what an idle master does in clusters of two sizes. The master is that of production; its
 * storage daemons only send heartbeats. Allocated bytes stand for work, as they do not depend on
 * the load of the machine.
 *
 * <p>An idle master logs only stamps (P30). One entry covers all daemons.
 */
@Tag("soak")
class IdleMasterTest {
  private static final long SECOND_NS = 1_000_000_000L;
  private static final int SETS_PER_DAEMON = 20;
  private static final int SECONDS = 10;
  private static final int STAMPS = (int) (SECONDS * SECOND_NS / ControllerTimes.DEFAULT.stampNs());
  private static final long TIB = 1L << 40;

  private final List<LogOperation> logged = new ArrayList<>();
  private Cluster cluster;
  private LogOperation.Builder injected;

  @Test
  void workGrowsNoFasterThanTheSets() {
    long large = idleBytes(100);
    assertThat((double) large / idleBytes(25)).isLessThan(4.4);
  }

  private long idleBytes(int daemons) {
    Variants variants = Variants.production().withLog(log -> Mutants.changing(log, this::inject));
    try (Cluster started = new Cluster(1, 3, 1, variants)) {
      cluster = started;
      cluster.start();
      IntStream.range(0, daemons).forEach(this::register);
      long volume =
          ask(Request.newBuilder().setGetVolume(GetVolume.newBuilder().setName("volume")))
              .getVolume()
              .getVolume()
              .getVolume();
      IntStream.range(0, daemons * SETS_PER_DAEMON).forEach(i -> addSet(volume, i, daemons));
      IntStream.range(0, daemons).forEach(i -> beat(peer(i), heartbeat(i)));
      pass(SECONDS);

      ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
      long index = cluster.masters().leader().log().appliedIndex();
      logged.clear();
      long bytes = -threads.getCurrentThreadAllocatedBytes();
      long cpuNs = -threads.getCurrentThreadCpuTime();
      pass(SECONDS);
      bytes += threads.getCurrentThreadAllocatedBytes();
      cpuNs += threads.getCurrentThreadCpuTime();
      System.out.printf(
          "%d daemons, each second: %d KiB allocated, %d ms of CPU%n",
          daemons, bytes / SECONDS / 1024, cpuNs / SECONDS / 1_000_000);

      assertThat(cluster.masters().leader().log().appliedIndex()).isEqualTo(index + STAMPS);
      assertThat(logged)
          .hasSize(STAMPS)
          .allMatch(entry -> entry.getNoteStamps().getStoredCount() >= daemons);
      assertThat(
              ask(Request.newBuilder().setListMoves(ListMoves.getDefaultInstance()))
                  .getListMoves()
                  .getHeldBecause())
          .isEmpty();
      return bytes;
    }
  }

  private static UUID id(int number) {
    return new UUID(1, number);
  }

  private Peer peer(int number) {
    SimNetwork.Who who =
        new SimNetwork.Who(
            cluster.people(), Role.STORAGE, () -> 0, id(number), 1, (address, push) -> {});
    return cluster.network().peers(who).peer(cluster.masters().leaderAddress());
  }

  private void register(int number) {
    String address = "idle:" + number;
    cluster
        .network()
        .listen(
            cluster.people(),
            address,
            (request, payload, responder) -> responder.reply(Replies.OK));
    DaemonRecord.Builder daemon =
        DaemonRecord.newBuilder()
            .setDaemon(Convert.message(id(number)))
            .setIncarnation(1)
            .setAddress(address)
            .setVersion(Build.current("simulated").text());
    log(LogOperation.newBuilder().setRegisterDaemon(daemon));
  }

  private void addSet(long volume, int first, int daemons) {
    AddSet.Builder add = AddSet.newBuilder().setVolume(volume);
    for (int member = 1; member <= 3; member++) {
      add.addMembersBuilder()
          .setId(member)
          .setDaemon(Convert.message(id((first + member) % daemons)))
          .setMode(MemberMode.RW.number())
          .setIncarnation(1);
    }
    long set = log(LogOperation.newBuilder().setAddSet(add)).getSetConfigs().getSets(0).getSet();
    log(
        LogOperation.newBuilder()
            .setPublishSet(VolumeSet.newBuilder().setVolume(volume).setSet(set)));
  }

  private Request heartbeat(int number) {
    DaemonHeartbeat.Builder beat =
        DaemonHeartbeat.newBuilder()
            .setDaemon(Convert.message(id(number)))
            .setIncarnation(1)
            .setCapacityBytes(100 * TIB)
            .setFreeBytes(94 * TIB);
    cluster.masters().configs().stream()
        .filter(set -> set.memberOn(id(number)) != null)
        .forEach(set ->
            beat.addReplicasBuilder().setSet(set.set()).setEpoch(set.epoch()).setBytes(TIB / 10));
    return Request.newBuilder().setDaemonHeartbeat(beat).build();
  }

  private void beat(Peer master, Request heartbeat) {
    master.call(heartbeat, SECOND_NS, (reply, payload) -> payload.release());
    cluster.people().after(SECOND_NS, "heartbeat", () -> beat(master, heartbeat));
  }

  /** Has the log execute this operation in place of a request for a heal rate. */
  private Reply log(LogOperation.Builder operation) {
    injected = operation;
    return ask(Request.newBuilder().setSetHealRate(SetHealRate.getDefaultInstance()));
  }

  private void inject(LogOperation.Builder operation) {
    if (operation.hasSetHealRate()) {
      operation.mergeFrom(injected.build());
    }
    logged.add(operation.build());
  }

  private Reply ask(Request.Builder request) {
    Reply[] answer = {null};
    cluster.ask(cluster.masters().leaderAddress(), request.build(), reply -> answer[0] = reply);
    cluster.await("an answer", SECONDS, () -> answer[0] != null);
    assertThat(Replies.isOk(answer[0])).as(answer[0].getMessage()).isTrue();
    return answer[0];
  }

  private void pass(int seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + seconds * SECOND_NS);
  }
}
