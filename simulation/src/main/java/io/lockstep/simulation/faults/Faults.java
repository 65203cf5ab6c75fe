package io.lockstep.simulation.faults;

import io.lockstep.core.SetConfig;
import io.lockstep.simulation.check.History;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNode;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.SetBlackout;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.work.ApplicationPool;
import io.lockstep.simulation.world.Chance;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.simulation.world.SimNetwork.Stall;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.simulation.world.Weather;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Injects random faults while the applications work, and ends all of them afterwards. Confined to
 * the thread of the simulation.
 */
public final class Faults implements AimedFaults.Outages {
  private static final long SECOND_NS = 1_000_000_000L;
  public static final long LOOK_NS = SECOND_NS / 20;
  private static final String NOBODY_STANDS = "no member in step is left running";

  /** A slow disk moves so many bytes in the time of a sync. */
  private static final int BYTES_PER_SYNC = 256 << 10;

  private final Cluster cluster;
  private final VirtualTime time;
  private final Random random;
  private final History history;
  private final ApplicationPool pool;
  private final Set<Fault> kinds;
  private final List<Fault> sudden = new ArrayList<>();
  private final AimedFaults aimed;
  private final Traps traps;
  private final Storm storm;
  private final SimNetwork.Stalls links;

  /** Between two sudden faults. Aimed faults need a cluster that works most of the time. */
  private final int gapSecondsMax;

  private boolean stopped;
  private boolean excuses = true;
  private final FallenSets fallen;
  private long calmUntilNs;
  private final UnreadableCopies unreadable;
  private long stalledUntilNs;
  private int happened;
  private int restartsDue;

  Faults(Cluster cluster, Chance chance, History history, ApplicationPool pool, Set<Fault> kinds) {
    this.cluster = cluster;
    this.fallen = new FallenSets(cluster);
    this.unreadable = new UnreadableCopies(cluster);
    this.time = cluster.time();
    this.random = chance.stream("single faults");
    this.history = history;
    this.pool = pool;
    this.kinds = kinds;
    this.aimed =
        new AimedFaults(cluster, chance.stream("aimed"), this, pool.reaction()::onAimedFault);
    this.traps = new Traps(time, chance.stream("traps"), this, this::kill);
    this.storm = new Storm(cluster, chance.stream("storm"), this, pool);
    this.links =
        kinds.contains(Fault.SLOW_LINKS)
            ? new SlowLinks(chance.stream("links"))
            : SimNetwork.Stalls.NONE;
    this.gapSecondsMax = kinds.contains(Fault.AIMED) ? 8 << random.nextInt(6) : 4;
    Set<Fault> steady =
        EnumSet.of(
            Fault.LOSS,
            Fault.DUPLICATION,
            Fault.BREAKAGE,
            Fault.DELAY,
            Fault.CLOCKS,
            Fault.SLOW_LINKS);
    kinds.stream().filter(kind -> !steady.contains(kind)).forEach(sudden::add);
    sudden.removeAll(EnumSet.of(Fault.AIMED, Fault.TRAPS, Fault.LAST_MEMBER, Fault.STORM));
  }

  /** The number of sudden faults so far, such as kills and cuts. */
  int happened() {
    return happened + aimed.hits() + traps.sprung() + storm.blows();
  }

  boolean isStormy() {
    return storm.isRaging();
  }

  /** After {@link #stop}: whether a process is not over its pause, or has a restart before it. */
  boolean lingers() {
    return restartsDue > 0
        || (time.mayAHostCatchUp() && hosts().stream().anyMatch(SimHost::isCatchingUp));
  }

  void start(List<AimedFaults.Plot> plots) {
    boolean slow = kinds.contains(Fault.DELAY);
    cluster
        .network()
        .weather(
            new Weather(
                kinds.contains(Fault.LOSS) ? 0.002 : 0,
                kinds.contains(Fault.DUPLICATION) ? 0.05 : 0,
                kinds.contains(Fault.BREAKAGE) ? 0.002 : 0,
                slow ? 20_000_000 : 500_000,
                slow ? 3 * SECOND_NS : 0));
    if (kinds.contains(Fault.CLOCKS)) {
      hosts().forEach(host -> host.drift(0.98 + 0.04 * random.nextDouble()));
    }
    cluster.storages().forEach(node -> node.onStop(() -> onStorageStopped(node)));
    lookAtTheSet();
    time.watch(this::afterEvent);
    plan();
    if (kinds.contains(Fault.AIMED)) {
      aimed.start(plots);
    }
    if (kinds.contains(Fault.STORM)) {
      storm.start();
    }
    cluster.network().stalls(this::onSend);
  }

  private Stall onSend(SimHost from, SimHost to, BodyCase kind) {
    Stall stall = aimed.onSend(from, to, kind);
    if (kinds.contains(Fault.TRAPS) && stall.equals(Stall.NONE)) {
      stall = traps.onSend(from, to, kind);
    }
    if (storm.isRaging() && stall.equals(Stall.NONE)) {
      stall = storm.onSend(from, to, kind);
    }
    if (stall.equals(Stall.NONE)) {
      stall = links.onSend(from, to, kind);
    }
    long stallNs = Math.max(stall.requestsNs(), stall.answersNs());
    stalledUntilNs = Math.max(stalledUntilNs, time.nowNs() + stallNs);
    return stall;
  }

  private void noteFallenSets() {
    excuse(fallen.look(), NOBODY_STANDS);
    noteUnreadableCopies();
  }

  private void noteUnreadableCopies() {
    excuse(unreadable.givenUp(), "the last copies in step were unreadable");
  }

  /** A set may fall and reopen between two looks, or over a pause that outlasts the faults. */
  private void afterEvent() {
    if (fallen.isBehind() && (!stopped || lingers())) {
      noteFallenSets();
    } else if (unreadable.isBehind()) {
      // Settling may find a failed sync long after the faults.
      noteUnreadableCopies();
    }
  }

  private void lookAtTheSet() {
    if (cluster.masters().isLeading() && cluster.masters().config() != null) {
      noteFallenSets();
    }
    time.at(
        time.nowNs() + LOOK_NS,
        "look",
        () -> {
          if (!stopped) {
            lookAtTheSet();
          }
        });
  }

  /** From now on, a set without a running member must not lose anything. */
  void excuseNothing() {
    excuses = false;
  }

  /** The files in these sets may lose what is not durable. */
  private void excuse(Set<Long> sets, String why) {
    if (excuses && !sets.isEmpty()) {
      time.note("world", why + " in the sets " + sets);
      time.withdraw("unsynced writes, since " + why);
      history.blackout(new SetBlackout(cluster.masters(), sets), time.nowNs());
    }
  }

  /**
   * Schedules a restart of the daemon. If no member in step is left running, only durable changes
   * are still promised.
   */
  private void onStorageStopped(StorageNode node) {
    if (stopped || !storm.keepsDown(node)) {
      restartLater(node);
    }
    excuse(fallingWith(node), NOBODY_STANDS);
  }

  private void plan() {
    long afterNs = (long) (random.nextDouble() * gapSecondsMax * SECOND_NS);
    time.at(
        time.nowNs() + afterNs,
        "fault",
        () -> {
          if (!stopped) {
            if (kinds.contains(Fault.CLOCKS) && random.nextInt(4) == 0) {
              pick(hosts()).jumpWall((long) ((random.nextDouble() - 0.5) * 600 * SECOND_NS));
            }
            if (!sudden.isEmpty()) {
              happen(sudden.get(random.nextInt(sudden.size())));
            }
            plan();
          }
        });
  }

  private void happen(Fault fault) {
    happened++;
    switch (fault) {
      case CUT -> cut();
      case STORAGE_KILL -> killStorage(false);
      case STORAGE_POWER -> killStorage(true);
      case BLACKOUT -> blackout();
      case PAUSE -> pause(pick(hosts()));
      case MOUNT_KILL -> killMount(pick(cluster.mounts()));
      case MASTER_KILL -> killMaster(pick(cluster.masters().nodes()));
      case ELECTIONS -> disturbLeader();
      case SYNC_FAILURE -> failSync();
      case COMMON_SYNC_FAILURE -> {
        time.note("world", "a sync will fail on each disk");
        cluster.storages().forEach(node -> node.disk().failObjectSyncs(1));
      }
      case MACHINE -> failMachine();
      case SLOW_DISK -> slowDisk();
      case FULL_DISK -> fullDisk();
      case BIT_FLIP -> {
        if (pick(cluster.storages()).disk().flipBit()) {
          time.note("disk", "a bit flips");
        }
      }
      default -> throw new AssertionError(fault);
    }
  }

  private List<SimHost> hosts() {
    List<SimHost> hosts = new ArrayList<>();
    cluster.masters().nodes().forEach(node -> hosts.add(node.host()));
    cluster.storages().forEach(node -> hosts.add(node.host()));
    cluster.mounts().forEach(node -> hosts.add(node.host()));
    return hosts;
  }

  private <T> T pick(List<T> all) {
    return all.size() == 1 ? all.getFirst() : all.get(random.nextInt(all.size()));
  }

  private long uptoNs(double seconds) {
    return (long) (random.nextDouble() * seconds * SECOND_NS);
  }

  @Override
  public void later(long delayNs, Runnable task) {
    time.at(
        time.nowNs() + delayNs,
        "repair",
        () -> {
          if (!stopped) {
            task.run();
          }
        });
  }

  private void cut() {
    String from = pick(hosts()).name();
    String to = pick(hosts()).name();
    if (!from.equals(to)) {
      boolean both = random.nextBoolean();
      time.note("network", "nothing gets from " + from + " to " + to + (both ? " and back" : ""));
      cluster.network().cut(from, to);
      if (both) {
        cluster.network().cut(to, from);
      }
      later(
          uptoNs(random.nextInt(3) == 0 ? 25 : 5),
          () -> {
            time.note("network", from + " and " + to + " are together again");
            cluster.network().mend(from, to);
            cluster.network().mend(to, from);
          });
    }
  }

  /** The sets of this daemon that have no other running member in step. */
  private Set<Long> fallingWith(StorageNode node) {
    return cluster.masters().configs().stream()
        .filter(set -> set.memberOn(node.id()) != null)
        .filter(set -> cluster.inStep(set).stream().allMatch(each -> each == node))
        .map(SetConfig::set)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private boolean isSpared(StorageNode node) {
    return !kinds.contains(Fault.LAST_MEMBER) && !fallingWith(node).isEmpty();
  }

  void kill(SimHost host) {
    cluster.mounts().stream().filter(node -> node.host() == host).forEach(this::killMount);
    cluster.masters().nodes().stream()
        .filter(node -> node.host() == host)
        .forEach(this::killMaster);
    for (StorageNode node : cluster.storages()) {
      if (node.host() == host && host.isUp()) {
        time.note(host.name(), "loses power");
        node.kill(true);
      }
    }
  }

  private void failMachine() {
    List<SimHost> machine =
        List.of(
            pick(cluster.mounts()).host(),
            pick(cluster.masters().nodes()).host(),
            pick(cluster.storages()).host());
    if (random.nextBoolean()) {
      machine.forEach(this::kill);
      return;
    }
    List<SimHost> others = hosts();
    others.removeAll(machine);
    long cutNs = uptoNs(25);
    for (SimHost host : machine) {
      time.note(host.name(), "its machine is cut off for " + cutNs / 1_000_000 + " ms");
      cutOff(host, others);
      later(cutNs, () -> rejoin(host, others));
    }
  }

  private void killStorage(boolean power) {
    StorageNode node = pick(cluster.storages());
    if (!node.host().isUp() || isSpared(node)) {
      return;
    }
    if (power && random.nextBoolean()) {
      time.note(node.host().name(), "will lose power in the middle of a step");
      node.disk().cutAfter(random.nextInt(20));
      return;
    }
    time.note(node.host().name(), power ? "loses power" : "is killed");
    node.kill(power);
  }

  private void restartLater(StorageNode node) {
    time.at(
        time.nowNs() + SECOND_NS / 10 + uptoNs(random.nextInt(3) == 0 ? 30 : 4),
        "restart",
        () -> startStorage(node));
  }

  @Override
  public void startStorage(StorageNode node) {
    if (!node.host().isUp()) {
      time.note(node.host().name(), "starts again");
      node.start();
    }
  }

  private void blackout() {
    time.note("world", "all storage daemons lose power");
    cluster.storages().forEach(node -> node.kill(true));
    if (kinds.contains(Fault.MASTER_KILL) && random.nextBoolean()) {
      cluster.masters().nodes().forEach(this::killMaster);
    }
  }

  private void pause(SimHost host) {
    long durationNs = uptoNs(random.nextInt(3) == 0 ? 20 : 5);
    time.note(host.name(), "stands still for " + durationNs / 1_000_000 + " ms");
    host.pause(durationNs);
  }

  @Override
  public void killMount(MountNode mount) {
    if (!mount.isMounted()) {
      return;
    }
    time.note(mount.host().name(), "is killed");
    history.lost(mount.host().name() + "#" + mount.run(), null, time.nowNs());
    mount.host().crash();
    later(SECOND_NS / 10 + uptoNs(12), () -> startMount(mount));
  }

  private void startMount(MountNode mount) {
    if (!mount.host().isUp()) {
      time.note(mount.host().name(), "starts again");
      mount.start();
      beginWhenMounted(mount);
    }
  }

  void beginWhenMounted(MountNode mount) {
    int run = mount.run();
    time.at(
        time.nowNs() + SECOND_NS / 5,
        "mounted?",
        () -> {
          if (mount.run() == run && mount.host().isUp()) {
            if (mount.isMounted()) {
              pool.begin(mount);
            } else {
              beginWhenMounted(mount);
            }
          }
        });
  }

  private void killMaster(MasterNode master) {
    if (master.host().isUp()) {
      killMaster(master, SECOND_NS / 10 + uptoNs(random.nextInt(4) == 0 ? 20 : 4));
    }
  }

  @Override
  public void killMaster(MasterNode master, long downNs) {
    if (master.host().isUp()) {
      time.note(master.host().name(), "is killed");
      master.host().crash();
      later(downNs, () -> startMaster(master));
    }
  }

  private void startMaster(MasterNode master) {
    if (!master.host().isUp()) {
      time.note(master.host().name(), "starts again");
      master.start();
    }
  }

  private void disturbLeader() {
    MasterNode leader = cluster.masters().leader();
    if (leader == null || time.nowNs() < calmUntilNs) {
      return;
    }
    switch (random.nextInt(11)) {
      case 0, 1 -> killMaster(leader);
      case 2, 3 -> pause(leader.host());
      case 4, 5 -> isolate(leader.host());
      case 6, 7 -> delayAnswers(leader, pick(cluster.mounts()).host());
      case 8 -> sleep(leader.host(), pick(cluster.mounts()).host());
      default -> handOver(leader);
    }
  }

  private void handOver(MasterNode leader) {
    List<MasterNode> others = new ArrayList<>(cluster.masters().nodes());
    others.remove(leader);
    MasterNode next = pick(others);
    if (leader == cluster.masters().leader()) {
      time.note(leader.host().name(), "hands over to " + next.host().name());
      cluster.masters().transfer(leader, next);
    }
  }

  /**
   * A machine on which the leader and a mount run sleeps for so long that others change what the
   * mount has leased. When it wakes, the two talk to each other before they hear of anybody else.
   */
  private void sleep(SimHost leader, SimHost mount) {
    long sleepNs = 12 * SECOND_NS + uptoNs(6);
    // Without a next leader that stays, nothing would change meanwhile.
    calmUntilNs = time.nowNs() + sleepNs;
    time.note(leader.name(), "sleeps with " + mount.name() + " for " + sleepNs / 1_000_000 + " ms");
    List<SimHost> others = new ArrayList<>(hosts());
    others.removeAll(List.of(leader, mount));
    cutOff(leader, others);
    cutOff(mount, others);
    leader.pause(sleepNs);
    mount.pause(sleepNs);
    later(
        sleepNs + uptoNs(2),
        () -> {
          time.note(leader.name(), "and " + mount.name() + " are together with all again");
          rejoin(leader, others);
          rejoin(mount, others);
        });
  }

  private void cutOff(SimHost host, List<SimHost> others) {
    for (SimHost other : others) {
      cluster.network().cut(host.name(), other.name());
      cluster.network().cut(other.name(), host.name());
    }
  }

  private void rejoin(SimHost host, List<SimHost> others) {
    for (SimHost other : others) {
      cluster.network().mend(host.name(), other.name());
      cluster.network().mend(other.name(), host.name());
    }
  }

  /**
   * What the leader answers to a mount arrives when another master has taken over, and the mount
   * has found it. That takes two tries of two seconds at most.
   */
  private void delayAnswers(MasterNode leader, SimHost mount) {
    time.note(leader.host().name(), "its answers to " + mount.name() + " are late");
    cluster.network().cut(leader.host().name(), mount.name());
    later(uptoNs(0.5), () -> handOver(leader));
    later(
        2 * SECOND_NS + uptoNs(3),
        () -> {
          time.note(leader.host().name(), "its answers to " + mount.name() + " arrive");
          cluster.network().mend(leader.host().name(), mount.name());
        });
  }

  /** Cuts a master off from the other masters, or from everybody, perhaps in one direction only. */
  private void isolate(SimHost master) {
    boolean all = random.nextInt(3) == 0;
    boolean sends = random.nextInt(3) == 0;
    boolean hears = !sends && random.nextInt(2) == 0;
    List<SimHost> others = new ArrayList<>(hosts());
    others.removeIf(host -> host == master || (!all && !host.name().startsWith("master")));
    time.note(
        master.name(),
        "is cut off from "
            + (all ? "all" : "the masters")
            + (sends ? ", but still sends" : "")
            + (hears ? ", but still hears" : ""));
    for (SimHost other : others) {
      if (!sends) {
        cluster.network().cut(master.name(), other.name());
      }
      if (!hears) {
        cluster.network().cut(other.name(), master.name());
      }
    }
    later(
        SECOND_NS + uptoNs(random.nextInt(3) == 0 ? 20 : 5),
        () -> {
          time.note(master.name(), "is together with all again");
          rejoin(master, others);
        });
  }

  private void failSync() {
    StorageNode node = pick(cluster.storages());
    if (!isSpared(node)) {
      boolean rows = random.nextInt(3) == 0;
      time.note(node.host().name(), rows ? "a sync of rows will fail" : "a sync will fail");
      if (rows) {
        node.disk().failRows(1);
      } else {
        node.disk().failSyncs(1);
      }
      restartsDue++;
      // The status of the daemon shows the failure. After a while an operator restarts it.
      time.at(
          time.nowNs() + SECOND_NS + uptoNs(20),
          "operator",
          () -> {
            restartsDue--;
            if (node.host().isUp()) {
              time.note(node.host().name(), "is started again by somebody");
              node.kill(false);
            }
          });
    }
  }

  private void slowDisk() {
    StorageNode node = pick(cluster.storages());
    long syncNs = uptoNs(random.nextInt(3) == 0 ? 6 : 0.5);
    time.note(node.host().name(), "its disk takes " + syncNs / 1_000_000 + " ms for a sync");
    node.disk().syncNs(syncNs + 1);
    node.disk().byteNs(syncNs / BYTES_PER_SYNC);
    later(
        SECOND_NS + uptoNs(10),
        () -> {
          node.disk().syncNs(300_000);
          node.disk().byteNs(0);
        });
  }

  /** Equal disks fill up at about the same time. */
  private void fullDisk() {
    boolean inodes = random.nextBoolean();
    for (StorageNode node :
        random.nextInt(3) == 0 ? cluster.storages() : List.of(pick(cluster.storages()))) {
      time.note(node.host().name(), "its disk runs out of " + (inodes ? "inodes" : "bytes"));
      if (inodes) {
        node.disk().fillInodesAfter(random.nextInt(8));
      } else {
        node.disk().fillBytesAfter(random.nextInt(8));
      }
      later(SECOND_NS + uptoNs(10), node.disk()::makeRoom);
    }
  }

  /** Ends all faults, starts every process that is down, and waits for stalled messages. */
  void stop() {
    stopped = true;
    time.note("world", "the faults are over");
    cluster.network().weather(Weather.FINE);
    cluster.network().mendAll();
    hosts().forEach(host -> host.drift(1));
    cluster.masters().nodes().forEach(this::startMaster);
    for (StorageNode node : cluster.storages()) {
      node.disk().heal();
      if (!node.host().isUp()) {
        node.start();
      }
    }
    cluster.mounts().forEach(this::startMount);
    cluster.network().stalls(SimNetwork.Stalls.NONE);
    if (stalledUntilNs > time.nowNs()) {
      time.runUntil(stalledUntilNs);
    }
    // A task pays for all its syncs when it begins, so a slow disk can outlast its mending by
    // minutes.
    long busyUntilNs = hosts().stream().mapToLong(SimHost::busyUntilNs).max().orElseThrow();
    if (busyUntilNs > time.nowNs() + 20 * SECOND_NS) {
      time.runUntil(busyUntilNs);
    }
  }
}
