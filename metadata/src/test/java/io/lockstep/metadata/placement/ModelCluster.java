package io.lockstep.metadata.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.sets.PlacementRules;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * Disks and sets without bytes, on which the production {@link Planner} runs. After each step it
 * checks that no disk overflows, and that members leave only behind enough copies (P23).
 */
final class ModelCluster {
  static final long GIB = 1L << 30;
  static final int REPAIR_AFTER_TICKS = 10;
  private static final long TICK_SECONDS = 60;

  /** At the default heal rate. */
  private static final long BYTES_PER_TICK = TICK_SECONDS * (64L << 20);

  static final class Node {
    final UUID id;
    final String machine;
    final long size;
    final Map<Long, Long> replicas = new HashMap<>();
    String zone = "";
    String diskClass = "";
    boolean heard = true;
    boolean lost;
    boolean suspect;
    boolean failed;
    boolean incomplete;
    boolean damaged;

    /** The sets that it has scrubbed for members that want to leave. */
    final Set<Long> proven = new HashSet<>();

    PlacementRules.Retired retired;

    Node(int number, String machine, long size) {
      this.id = new UUID(0, number);
      this.machine = machine;
      this.size = size;
    }

    Disk.Scrubbed scrubbed(long set) {
      return damaged
          ? Disk.Scrubbed.DAMAGED
          : proven.contains(set) ? Disk.Scrubbed.WHOLE : Disk.Scrubbed.UNKNOWN;
    }

    long used() {
      return replicas.values().stream().mapToLong(Long::longValue).sum();
    }
  }

  final List<Node> nodes = new ArrayList<>();
  final Map<Long, List<Member>> sets = new TreeMap<>();

  /** The sets that got a member, in that order. */
  final List<Long> joins = new ArrayList<>();

  /** Replicas of each set. */
  int wanted = 3;

  String wantedClass = "";
  boolean paused;
  boolean pinned;

  /** What each set has in common with all others, as clones of one image do. */
  long commonBytes;

  long copiedBytes;
  int scrubs;
  int ticks;
  Plan plan;

  private final Map<Long, Long> bytes = new HashMap<>();
  private final PlacementRules rules;
  private Planner planner;
  private int lastMember;

  ModelCluster(PlacementRules rules) {
    this.rules = rules;
    elect();
  }

  /** A new leader knows only the log. */
  void elect() {
    planner = new Planner(rules, nowNs(ticks));
  }

  private static long nowNs(int ticks) {
    return TimeUnit.SECONDS.toNanos(ticks * TICK_SECONDS);
  }

  Node add(String machine, long gib) {
    nodes.add(new Node(nodes.size(), machine, gib * GIB));
    return nodes.get(nodes.size() - 1);
  }

  void addMachines(int count, long gib) {
    IntStream.range(0, count).forEach(i -> add("m" + nodes.size(), gib));
  }

  /** On the daemons that production chooses. */
  void addSets(int count, long gib) {
    for (int i = 0; i < count; i++) {
      List<PlacementRules.Place> places = new MemberChoice(layout(), daemon -> true).choose(wanted);
      addSet(gib, places.stream().mapToInt(place -> number(place.daemon())).toArray());
    }
  }

  long addSet(long gib, int... numbers) {
    long set = sets.size() + 1L;
    bytes.put(set, gib * GIB);
    sets.put(set, new ArrayList<>());
    for (int number : numbers) {
      nodes.get(number).replicas.put(set, gib * GIB);
      sets.get(set).add(new Member(++lastMember, nodes.get(number).id, MemberMode.RW, 1));
    }
    return set;
  }

  private static int number(UUID daemon) {
    return (int) daemon.getLeastSignificantBits();
  }

  private Node node(Member member) {
    return nodes.get(number(member.daemon()));
  }

  List<Integer> holders(long set) {
    return sets.get(set).stream().map(member -> number(member.daemon())).sorted().toList();
  }

  void mode(long set, int number, MemberMode mode) {
    sets.get(set).replaceAll(each -> number(each.daemon()) == number ? each.with(mode, 1) : each);
  }

  /** The machines that have a complete copy, and answer. */
  long copies(long set) {
    return sets.get(set).stream()
        .filter(member -> member.mode() == MemberMode.RW)
        .map(this::node)
        .filter(node -> node.heard && !node.lost && !node.incomplete)
        .map(node -> node.machine)
        .distinct()
        .count();
  }

  /** Between the fullest and the emptiest disk, in points. */
  double spread() {
    DoubleSummaryStatistics fills =
        nodes.stream()
            .filter(node -> node.heard)
            .mapToDouble(node -> 100.0 * node.used() / node.size)
            .summaryStatistics();
    return fills.getMax() - fills.getMin();
  }

  /** Runs until nothing is left to do, and returns after how many ticks. */
  int settle() {
    int began = ticks;
    do {
      pass(1);
      assertThat(ticks - began).as("ticks without rest").isLessThan(3000);
    } while (!plan.changes().isEmpty());
    return ticks - began;
  }

  void pass(int count) {
    for (int i = 0; i < count; i++) {
      Planner.Policy policy = new Planner.Policy(true, nowNs(REPAIR_AFTER_TICKS), paused);
      plan = planner.onTick(layout(), policy, Map.of(), nowNs(++ticks));
      plan.changes().forEach(change -> take(change.set().id(), change.step()));
      heal();
    }
  }

  private void take(long set, PlacementRules.Step step) {
    if (step instanceof PlacementRules.Step.Join join) {
      Member member = new Member(++lastMember, join.place().daemon(), MemberMode.WO, 1);
      sets.get(set).add(member);
      node(member).replicas.put(set, 0L);
      joins.add(set);
    } else if (step instanceof PlacementRules.Step.Scrub) {
      scrubs++;
      sets.get(set).forEach(member -> node(member).proven.add(set));
    } else if (step instanceof PlacementRules.Step.Leave leave) {
      nodes.forEach(node -> node.proven.remove(set));
      sets.get(set).removeAll(leave.members());
      leave.members().forEach(member -> node(member).replicas.remove(set));
      assertThat(copies(set)).as("copies of set %d", set).isGreaterThanOrEqualTo(wanted);
    }
  }

  private void heal() {
    Map<Node, List<Long>> healing = new LinkedHashMap<>();
    for (long set : sets.keySet()) {
      for (Member member : sets.get(set)) {
        if (member.mode() == MemberMode.WO && node(member).heard) {
          healing.computeIfAbsent(node(member), node -> new ArrayList<>()).add(set);
        }
      }
    }
    healing.forEach(
        (node, its) -> its.forEach(set -> copy(node, set, BYTES_PER_TICK / its.size())));
  }

  private void copy(Node node, long set, long bytesMax) {
    long missing = bytes.get(set) - node.replicas.get(set);
    copiedBytes += Math.min(missing, bytesMax);
    node.replicas.merge(set, Math.min(missing, bytesMax), Long::sum);
    assertThat(used(node)).isLessThanOrEqualTo(node.size);
    if (missing <= bytesMax) {
      mode(set, number(node.id), MemberMode.RW);
    }
  }

  List<PlacedSet> placed() {
    List<PlacedSet> placed = new ArrayList<>();
    sets.forEach((set, members) ->
        placed.add(
            new PlacedSet(new SetConfig(set, 1, 2, true, members), wanted, pinned, wantedClass)));
    return placed;
  }

  Layout layout() {
    return new Layout(disks(), placed());
  }

  List<Disk> disks() {
    return nodes.stream().map(this::disk).toList();
  }

  /** Common bytes count once. */
  long used(Node node) {
    long[] common =
        node.replicas.values().stream().mapToLong(size -> Math.min(size, commonBytes)).toArray();
    return node.used() - LongStream.of(common).sum() + LongStream.of(common).max().orElse(0);
  }

  private Disk disk(Node node) {
    Map<Long, Disk.Replica> replicas = new HashMap<>();
    node.replicas.forEach((set, size) ->
        replicas.put(
            set,
            new Disk.Replica(
                1,
                size,
                node.lost,
                false,
                node.incomplete,
                node.scrubbed(set),
                1,
                Math.min(size, commonBytes))));
    long used = used(node);
    PlacementRules.Place place =
        new PlacementRules.Place(
            node.id,
            node.machine,
            1,
            node.heard,
            node.size - used,
            node.machine,
            node.zone,
            node.retired,
            node.diskClass);
    return new Disk(place, used, node.suspect, replicas, node.failed);
  }
}
