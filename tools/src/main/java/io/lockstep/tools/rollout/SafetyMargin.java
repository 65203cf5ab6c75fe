package io.lockstep.tools.rollout;

import com.google.protobuf.ByteString;
import io.lockstep.core.MemberMode;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The masters and replicas of a cluster at one moment, and whether it can spare a machine. It can
 * if everything on the other machines is well, so that this machine is the only loss. Immutable.
 */
public final class SafetyMargin {
  private final ClusterStatusReply status;
  private final List<MasterRow> masters;
  private final Set<String> wellMasters;
  private final List<Copies> sets = new ArrayList<>();
  private final Set<ByteString> members = new HashSet<>();

  /** One replica set, with the machine of each member that is in step. Immutable. */
  private record Copies(
      VolumeRow volume,
      List<String> machines,
      List<String> inStep,
      Map<ByteString, Boolean> wholeByDaemon) {}

  /**
   * @param masters as the leader lists them; a master has the name of its machine
   * @param wellMasters those that answer, and have caught up
   */
  public SafetyMargin(ClusterStatusReply status, List<MasterRow> masters, Set<String> wellMasters) {
    this.status = status;
    this.masters = List.copyOf(masters);
    this.wellMasters = Set.copyOf(wellMasters);
    Map<ByteString, DaemonRow> daemons = new HashMap<>();
    Map<ByteString, Set<Long>> sound = new HashMap<>();
    for (DaemonRow daemon : status.getDaemonsList()) {
      daemons.put(daemon.getDaemon(), daemon);
      sound.put(
          daemon.getDaemon(),
          daemon.getReplicasList().stream()
              .filter(SafetyMargin::isSound)
              .map(ReplicaRow::getSet)
              .collect(Collectors.toSet()));
    }
    for (VolumeRow volume : status.getVolumesList()) {
      if (Set.of("CREATING", "DELETING").contains(volume.getState())) {
        continue;
      }
      for (SetConfigMessage set : volume.getSetsList()) {
        Copies copies = new Copies(volume, new ArrayList<>(), new ArrayList<>(), new HashMap<>());
        for (MemberMessage member : set.getMembersList()) {
          DaemonRow daemon =
              daemons.getOrDefault(member.getDaemon(), DaemonRow.getDefaultInstance());
          members.add(member.getDaemon());
          copies.machines.add(machineOf(daemon));
          boolean whole =
              set.getOpen()
                  && serves(daemon, member)
                  && sound.get(daemon.getDaemon()).contains(set.getSet());
          copies.wholeByDaemon.put(member.getDaemon(), whole);
          if (whole) {
            copies.inStep.add(machineOf(daemon));
          }
        }
        sets.add(copies);
      }
    }
  }

  /** The log calls the member of a dead or restarted daemon RW until a write fails. */
  private static boolean serves(DaemonRow daemon, MemberMessage member) {
    return member.getMode() == MemberMode.RW.number()
        && daemon.getAlive()
        && !daemon.hasDown()
        && daemon.getUnreachable().isEmpty()
        && daemon.getIncarnation() == member.getIncarnation();
  }

  private static boolean isSound(ReplicaRow replica) {
    return replica.getState().equals("LIVE")
        && !replica.getHealing()
        && replica.getMissingObjects() == 0
        && replica.getScrub().getLostBlocks() + replica.getScrub().getPostponedBlocks() == 0
        && !replica.getScrub().getRebuilt();
  }

  /** A daemon that names no machine is a machine of its own. */
  static String machineOf(DaemonRow daemon) {
    return daemon.getMachine().isEmpty() ? daemon.getName() : daemon.getMachine();
  }

  /** Why the cluster cannot spare these machines, which are one computer, even for a restart. */
  public Optional<String> faultBeside(Set<String> machines) {
    for (String master : masters()) {
      if (!machines.contains(master) && !isWellMaster(master)) {
        return Optional.of("the master on " + master + " does not answer, or has not caught up");
      }
    }
    for (Copies set : sets) {
      int expected =
          set.volume.getReplicas() - (Collections.disjoint(set.machines, machines) ? 0 : 1);
      if (countBeside(set.inStep, machines) < expected) {
        return Optional.of(
            "volume "
                + set.volume.getName()
                + " has only "
                + set.inStep.size()
                + " of "
                + set.volume.getReplicas()
                + " replicas in step");
      }
    }
    return Optional.empty();
  }

  /**
   * What would stop without these machines even if all others were well, such as a volume with one
   * replica. Waiting does not change that.
   */
  public Optional<String> dependenceOn(Set<String> machines) {
    List<String> voters =
        masters.stream().filter(MasterRow::getVotes).map(MasterRow::getMaster).toList();
    if (2 * countBeside(voters, machines) <= voters.size()) {
      return Optional.of("the other masters would have no majority");
    }
    for (Copies set : sets) {
      long left = countBeside(set.machines, machines);
      int needed = Math.max(1, set.volume.getMinReplicas());
      // A copy that is still being made does not count.
      if (left < set.machines.size()
          && set.volume.getReplicas() <= needed
          && countBeside(set.inStep, machines) < needed) {
        return Optional.of(
            "volume " + set.volume.getName() + " cannot do without its replica there");
      }
    }
    return Optional.empty();
  }

  /**
   * Why the cluster would not go on safely if these machines, which are one computer, were lost.
   */
  public Optional<String> objectionToLosing(Set<String> machines) {
    return faultBeside(machines).or(() -> dependenceOn(machines));
  }

  /**
   * Whether each set on this daemon has {@code min-replicas} whole copies beside the stopped ones.
   */
  public boolean staysWritable(ByteString daemon, Set<ByteString> stopped) {
    return sets.stream()
        .filter(set -> set.wholeByDaemon.containsKey(daemon))
        .allMatch(set ->
            set.wholeByDaemon.entrySet().stream()
                    .filter(copy -> copy.getValue() && !stopped.contains(copy.getKey()))
                    .count()
                >= Math.max(1, set.volume.getMinReplicas()));
  }

  private static long countBeside(List<String> all, Set<String> machines) {
    return all.stream().filter(each -> !machines.contains(each)).count();
  }

  /** Whether the machine runs, and its master and replicas have caught up. */
  public boolean isInStep(String machine) {
    return isAlive(machine)
        && (!masters().contains(machine) || isWellMaster(machine))
        && sets.stream()
            .allMatch(set -> !set.machines.contains(machine) || set.inStep.contains(machine));
  }

  /** The names of all machines that have a master or a storage daemon, sorted. */
  public Set<String> machines() {
    Set<String> all = new TreeSet<>(masters());
    daemons().forEach(daemon -> all.add(machineOf(daemon)));
    return all;
  }

  public List<String> masters() {
    return masters.stream().map(MasterRow::getMaster).toList();
  }

  public boolean leads(String machine) {
    return masters.stream().anyMatch(row -> row.getLeads() && row.getMaster().equals(machine));
  }

  boolean votes(String machine) {
    return masters.stream().anyMatch(row -> row.getVotes() && row.getMaster().equals(machine));
  }

  boolean isWellMaster(String machine) {
    return wellMasters.contains(machine);
  }

  List<DaemonRow> daemons() {
    return status.getDaemonsList();
  }

  Stream<DaemonRow> daemonsOf(String machine) {
    return daemons().stream().filter(daemon -> machineOf(daemon).equals(machine));
  }

  boolean isAlive(String machine) {
    return daemonsOf(machine).anyMatch(DaemonRow::getAlive);
  }

  boolean hasReplicas(DaemonRow daemon) {
    return members.contains(daemon.getDaemon());
  }

  /** Whether the machine holds nothing, and gets no new replicas. */
  boolean isRetired(String machine) {
    return !masters().contains(machine)
        && daemonsOf(machine).allMatch(daemon -> daemon.getRetiring() && !hasReplicas(daemon));
  }

  /** How many machines all masters and all replicas need. */
  int machinesNeeded() {
    int voters = (int) masters.stream().filter(MasterRow::getVotes).count();
    return sets.stream().mapToInt(set -> set.volume.getReplicas()).reduce(voters, Math::max);
  }
}
