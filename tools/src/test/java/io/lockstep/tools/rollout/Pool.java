package io.lockstep.tools.rollout;

import io.lockstep.core.MemberMode;
import io.lockstep.tools.rollout.PoolNode.Guard;
import io.lockstep.tools.rollout.PoolNode.Pod;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.SetConfigMessage;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * Four healthy nodes for tests to change. Masters and one volume are on a, b and c, and a leads.
 */
final class Pool {
  final Map<String, Host> nodes = new TreeMap<>();
  final Map<String, DaemonRow.Builder> daemons = new TreeMap<>();
  final List<String> masters = new ArrayList<>(List.of("a", "b", "c"));
  final List<String> members = new ArrayList<>(masters);
  final Set<String> illMasters = new HashSet<>();
  final Set<String> healing = new HashSet<>();
  final Set<String> known = new HashSet<>();
  int replicas = 3;

  static final class Host {
    String zone = "";
    boolean cordoned;
    boolean outdated;
    Pod pod = Pod.READY;
    Guard guard = Guard.CLOSED;
  }

  Pool() {
    List.of("a", "b", "c", "d").forEach(this::add);
  }

  void add(String machine) {
    nodes.putIfAbsent(machine.substring(0, 1), new Host());
    known.add(machine);
    daemons.put(
        machine,
        DaemonRow.newBuilder()
            .setDaemon(Convert.message(new UUID(1, machine.hashCode())))
            .setName(machine)
            .setMachine(machine)
            .setAlive(true)
            .addReplicas(ReplicaRow.newBuilder().setSet(1).setState("LIVE")));
  }

  void silence(String machine) {
    daemons.get(machine).setAlive(false);
    illMasters.add(machine);
  }

  Host node(String name) {
    return nodes.get(name);
  }

  void cordon(String... names) {
    Stream.of(names).forEach(name -> node(name).cordoned = true);
  }

  void changeTemplate() {
    nodes.values().forEach(node -> node.outdated = true);
  }

  SafetyMargin cluster() {
    SetConfigMessage.Builder set = SetConfigMessage.newBuilder().setSet(1).setOpen(true);
    members.forEach(each ->
        set.addMembersBuilder()
            .setDaemon(daemons.get(each).getDaemon())
            .setMode((healing.contains(each) ? MemberMode.WO : MemberMode.RW).number()));
    ClusterStatusReply.Builder status = ClusterStatusReply.newBuilder();
    status
        .addVolumesBuilder()
        .setName("v")
        .setState("LIVE")
        .setReplicas(replicas)
        .setMinReplicas(replicas / 2 + 1)
        .addSets(set);
    daemons.values().forEach(status::addDaemons);
    List<MasterRow> rows = new ArrayList<>();
    for (int i = 0; i < masters.size(); i++) {
      rows.add(
          MasterRow.newBuilder()
              .setMaster(masters.get(i))
              .setLeads(i == 0)
              .setVotes(i % 2 == 0 || i < masters.size() - 1)
              .build());
    }
    Set<String> well = new HashSet<>(masters);
    well.removeAll(illMasters);
    return new SafetyMargin(status.build(), rows, well);
  }

  Fleet fleet() {
    List<PoolNode> all = new ArrayList<>();
    nodes.forEach(
        (name, n) -> all.add(new PoolNode(name, n.zone, n.cordoned, n.pod, n.outdated, n.guard)));
    return new Fleet(cluster(), all, known);
  }

  Rollout turn() {
    return Rollout.decide(fleet(), "", false);
  }
}
