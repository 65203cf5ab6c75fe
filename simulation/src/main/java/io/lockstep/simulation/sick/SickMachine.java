package io.lockstep.simulation.sick;

import io.lockstep.core.Check;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNode;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.world.Fibers;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.FlushSample;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.UUID;

/**
 * Makes one machine sick while programs work. That machine has a mount, a member, and one of three
 * masters. Each call on the other machines must succeed in time (P8). The leader's status, which
 * {@code doctor} puts into words, must blame the sick daemon, and no other. Confined to the thread
 * of the simulation.
 */
public final class SickMachine implements Part {
  /** The manual promises these two. */
  private static final long CALL_SECONDS = 40;

  private static final long NAMED_SECONDS = 60;
  private static final long SICK_SECONDS = NAMED_SECONDS + CALL_SECONDS + 1;
  private static final long SECOND_NS = 1_000_000_000L;
  private static final long PROBE_NS = 5 * SECOND_NS;

  /** A new leader has heard all daemons after this time. */
  private static final long HEARD_NS = 5 * SECOND_NS;

  private static final Request STATUS =
      Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()).build();

  private final Run run;
  private final Cluster cluster;
  private final Sickness sickness;
  private final Random random;
  private final List<TimedProgram> healthy = new ArrayList<>();
  private final List<Fibers.Fiber> programs = new ArrayList<>();
  private final List<TimedProgram.Saved> saved = new ArrayList<>();
  private final List<ClusterStatusReply> statuses = new ArrayList<>();
  private StorageNode sick;
  private boolean over;
  private long reign;
  private long reignNs;

  public SickMachine(Run run) {
    this.run = run;
    this.cluster = run.cluster();
    this.sickness = Sickness.of(run.chance());
    this.random = run.chance().stream("sick machine");
  }

  public StorageNode sickDaemon() {
    return sick;
  }

  /** What the leader has told commands during the sickness, oldest first. */
  public List<ClusterStatusReply> statuses() {
    return statuses;
  }

  @Override
  public int faultCount() {
    return 1;
  }

  @Override
  public void disturb() {
    sick = run.chance().pick("sick daemon", cluster.members(cluster.masters().config()));
    cluster.storages().forEach(node -> probe(node, random.nextLong(PROBE_NS)));
    startPrograms();
    pass(run.chance().between("healthy seconds", 5, 20));
    fallSick();
    pass(NAMED_SECONDS);
    checkAvoided();
    over = true;
    cluster.network().mendAll();
    cluster.storages().forEach(node -> node.disk().heal());
    cluster.await(
        "the programs to end",
        Run.RECOVERY_SECONDS,
        () -> programs.stream().allMatch(Fibers.Fiber::isEnded));
  }

  /** The first mount is on the sick machine. All but the second may be idle. */
  private void startPrograms() {
    for (int index = 0; index < cluster.mounts().size(); index++) {
      MountNode mount = cluster.mounts().get(index);
      boolean isSick = index == 0;
      for (int left = random.nextInt(index == 1 ? 1 : 0, 3); left > 0; left--) {
        String name = mount.host().name() + ".p" + left;
        TimedProgram program = new TimedProgram(mount, name, run.chance().stream(name), saved);
        programs.add(
            cluster
                .fibers()
                .start(
                    mount.host(),
                    name,
                    () -> program.runWhile(() -> !over, isSick && sickness.isOfLink())));
        if (!isSick) {
          healthy.add(program);
        }
      }
    }
  }

  private void startReader(MountNode mount) {
    String name = mount.host().name() + ".reader";
    TimedProgram reader = new TimedProgram(mount, name, random, saved);
    healthy.add(reader);
    programs.add(cluster.fibers().start(mount.host(), name, reader::readAll));
  }

  /** Stands in for the test writes of the daemon's process. */
  private void probe(StorageNode node, long pauseNs) {
    node.host()
        .after(
            pauseNs,
            "probe",
            () -> {
              long tookNs = node.disk().syncNs() / 2 + random.nextLong(node.disk().syncNs());
              FlushSample sample =
                  FlushSample.newBuilder()
                      .setTookUs(tookNs / 1000)
                      .setRequestsPerSecond(
                          node == sick && sickness == Sickness.BUSY_DISK ? 150 : 5)
                      .build();
              node.host().after(tookNs, "probed", () -> node.daemon().onFlush(sample));
              probe(node, tookNs + PROBE_NS);
            });
  }

  private void fallSick() {
    cluster.time().note(sick.host().name(), "its machine falls sick: " + sickness);
    switch (sickness) {
      case SLOW_DISK ->
          sick.disk().syncNs(run.chance().pick("flush", List.of(1, 1, 2, 4, 8)) * SECOND_NS / 2);
      case HARD_DISK -> sick.disk().syncNs(SECOND_NS / 20);
      case BUSY_DISK -> sick.disk().syncNs(SECOND_NS / 4);
      case ALL_DISKS_SLOW -> cluster.storages().forEach(node -> node.disk().syncNs(SECOND_NS / 4));
      default -> narrowLinks();
    }
  }

  private void narrowLinks() {
    MasterNode master =
        random.nextInt(3) == 0
            ? cluster.masters().leader()
            : run.chance().pick("sick master", cluster.masters().nodes());
    cluster.time().note(master.host().name(), "is on the sick machine");
    List<SimHost> machine = List.of(master.host(), sick.host(), cluster.mounts().getFirst().host());
    List<SimHost> others = new ArrayList<>(List.of(cluster.people()));
    cluster.masters().nodes().forEach(node -> others.add(node.host()));
    cluster.storages().forEach(node -> others.add(node.host()));
    cluster.mounts().forEach(node -> others.add(node.host()));
    others.removeAll(machine);
    for (SimHost inside : machine) {
      for (SimHost outside : others) {
        cluster.network().narrow(outside, inside, sickness.receivedBytesMax);
        cluster.network().narrow(inside, outside, sickness.sentBytesMax);
      }
    }
  }

  /** By now the sick daemon must be named, and must stay so. */
  private void checkAvoided() {
    int first = statuses.size();
    long sinceNs = cluster.time().nowNs();
    long reads = sick.daemon().counters().get("reads");
    cluster.mounts().stream().skip(1).forEach(this::startReader);
    pass(SICK_SECONDS - NAMED_SECONDS);
    Check.that(statuses.size() > first, "no master leads for long");
    if (!sickness.deservesAlarm()) {
      return;
    }
    for (ClusterStatusReply status : statuses.subList(first, statuses.size())) {
      Check.that(
          status.getDaemonsList().stream().anyMatch(SickMachine::isBlamed),
          "the sick daemon is not named");
    }
    if (sickness == Sickness.SLOW_DISK) {
      Check.that(
          statuses.stream()
              .skip(first)
              .allMatch(status -> status.getDaemonsList().stream().anyMatch(DaemonRow::hasSlow)),
          "the disk is not called slow");
      Check.that(sick.daemon().counters().get("reads") == reads, "reads go to the slow disk");
      Check.that(
          cluster.storages().size() == run.replicas()
              || saved.stream()
                  .filter(file -> file.createdNs() > sinceNs)
                  .allMatch(
                      file -> cluster.masters().config(file.set()).memberOn(sick.id()) == null),
          "new files go to the slow disk");
    }
  }

  private void pass(long seconds) {
    for (long second = 0; second < seconds; second++) {
      long nowNs = cluster.time().nowNs();
      if (cluster.masters().reign() != reign) {
        reign = cluster.masters().reign();
        reignNs = nowNs;
      } else if (reign != 0 && nowNs - reignNs >= HEARD_NS) {
        cluster.ask(cluster.masters().leaderAddress(), STATUS, reply -> onStatus(reply));
      }
      cluster.time().runUntil(nowNs + SECOND_NS);
      healthy.forEach(program -> program.checkWait(CALL_SECONDS));
      for (SetConfig set : cluster.masters().configs()) {
        Check.that(
            set.members().stream()
                .allMatch(member -> member.mode() == MemberMode.RW || maySuffer(member.daemon())),
            "a healthy member is out of step: %s",
            set);
      }
    }
  }

  private void onStatus(Reply reply) {
    if (reply.hasClusterStatus() && !over) {
      statuses.add(reply.getClusterStatus());
      for (DaemonRow row : reply.getClusterStatus().getDaemonsList()) {
        Check.that(
            !isBlamed(row) || maySuffer(Convert.uuid(row.getDaemon())),
            "the healthy daemon at %s is named: heard %s, slow %s",
            row.getAddress(),
            row.getAlive(),
            row.hasSlow());
      }
    }
  }

  private boolean maySuffer(UUID daemon) {
    return sickness.deservesAlarm() && daemon.equals(sick.id());
  }

  private static boolean isBlamed(DaemonRow row) {
    return !row.getAlive() || row.hasSlow() || !row.getUnreachable().isEmpty();
  }
}
