package io.lockstep.simulation;

import io.lockstep.core.Check;
import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.simulation.check.History;
import io.lockstep.simulation.check.Violation;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.outage.OutageRound;
import io.lockstep.simulation.watched.WatchedFiles;
import io.lockstep.storage.marks.Copy;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs one seed, which determines the cluster, the applications and the faults. After the faults
 * have ended, everything must come to rest. Then the checkers look for violations. Confined to the
 * thread that runs it.
 */
public final class Simulation {
  private static final long SECOND_NS = 1_000_000_000L;
  private static final long SAFETY_NS = 600 * SECOND_NS;

  /** Under some faults hardly any work ends, and a hunt is better off with its next seed. */
  private static final long ROUND_NS = 60 * SECOND_NS;

  private static final long REST_SECONDS = 240;

  private static final int STORY_MAX = 60;
  private static final int REPLICAS = 3;
  private static final int NOTE_WHO_INDEX = 11;

  /**
   * The result of one seed. Immutable.
   *
   * @param problems the violations, in words; empty if there are none
   * @param story the last events
   */
  public record Result(
      long seed,
      Set<Fault> faults,
      List<String> problems,
      List<String> story,
      long traceHash,
      long events,
      int operations,
      int failed,
      int faultsHappened,
      long virtualNs) {
    public boolean isOk() {
      return problems.isEmpty();
    }
  }

  /** How many there are of each. Immutable. */
  record Shape(int masters, int daemons, int mounts, int replicas) {}

  /**
   * What a seed of a hunt adds to the applications and faults. Immutable.
   *
   * @param rounds of work and faults; a calm phase follows each, in which all must heal and be read
   * @param crowd multiplies the applications
   * @param recounts whether the number of replicas changes
   */
  record Agenda(
      int rounds,
      int crowd,
      boolean recounts,
      Set<Operator.Chore> chores,
      Set<Drills.Drill> drills) {
    static final Agenda NONE = new Agenda(1, 1, false, Set.of(), Set.of());
  }

  private final long seed;
  private final int operations;
  private final Random random;
  private final Set<Fault> kinds;
  private final History history = new History();
  private final List<Violation> violations = new ArrayList<>();
  private final InvariantWatch watch;
  private final Cluster cluster;
  private final Variants variants;
  private final DelegationWatch delegations = new DelegationWatch();
  private final MoveWatch moves;
  private Agenda agenda = Agenda.NONE;
  private boolean isHunted;
  private boolean snapshots;
  private boolean modelsSnapshots;
  private boolean trees;
  private boolean images;
  private boolean scans;
  private boolean bursts;
  private boolean watchedFiles;
  private boolean watchesCaches = true;
  private List<AimedFaults.Plot> plots = List.of(AimedFaults.Plot.values());
  private int replicas;
  private Workload workload;
  private @Nullable LargeFiles large;
  private Faults faults;
  private DiskChurn churn;
  private ReplicaChurn recounts;
  private @Nullable DiskRollbacks diskRollbacks;
  private boolean rollsDisksBack;
  private Optional<MasterRollbacks> masterRollbacks = Optional.empty();
  private boolean rollsMastersBack;
  private Optional<ClassChurn> classes = Optional.empty();
  private Operator operator;
  private Optional<OrderlyStops.Mode> stopMode = Optional.empty();
  private Optional<OrderlyStops> orderlyStops = Optional.empty();
  private int formerFaults;
  private int outageRounds;

  /** Runs with some of the possible faults, which the seed chooses. */
  public Simulation(long seed, int operations, Variants variants, Set<Fault> possible) {
    this(seed, operations, variants, possible, Set.of());
  }

  /**
   * @param surely faults that are always turned on, beside some of the possible ones
   */
  public Simulation(
      long seed, int operations, Variants variants, Set<Fault> possible, Set<Fault> surely) {
    this(seed, operations, variants, possible, surely, null);
  }

  /** Runs with exactly these faults. */
  Simulation(long seed, int operations, Variants variants, Set<Fault> faults, Shape shape) {
    this(seed, operations, variants, Set.of(), faults, shape);
  }

  private Simulation(
      long seed,
      int operations,
      Variants variants,
      Set<Fault> possible,
      Set<Fault> surely,
      @Nullable Shape given) {
    this.seed = seed;
    this.operations = operations;
    this.variants = variants;
    this.random = new Random(seed);
    this.kinds = Faults.swarm(new Random(random.nextLong()), possible);
    this.kinds.addAll(surely);
    this.watch = new InvariantWatch(history.locks());
    variants
        .withHandlers(watch::watching)
        .withLog(watch::watching)
        .withLeases(watch::watching)
        .withPeers(watch::watching);
    InlineChoice.apply(seed, variants);
    long clusterSeed = random.nextLong();
    Shape shape = given == null ? usualShape() : given;
    this.replicas = shape.replicas();
    this.cluster =
        new Cluster(clusterSeed, shape.masters(), shape.daemons(), shape.mounts(), variants);
    this.moves = new MoveWatch(cluster);
    watch.begin(cluster);
    for (MountNode mount : cluster.mounts()) {
      mount
          .lapses()
          .listen(
              (files, sinceNs) ->
                  history.lapsed(mount.host().name() + "#" + mount.run(), files, sinceNs));
    }
  }

  private Shape usualShape() {
    int masters = kinds.contains(Fault.ELECTIONS) ? 3 : 1;
    return new Shape(masters, daemons(), 2 + random.nextInt(2), REPLICAS);
  }

  private int daemons() {
    if (variants.hasMoves()) {
      return REPLICAS + 2;
    }
    return variants.hasTinySets() ? REPLICAS + random.nextInt(4) : REPLICAS;
  }

  /** How many members have left their sets. */
  public int moved() {
    return moves.moved();
  }

  /** Snapshots are made, too. */
  public Simulation withSnapshots() {
    snapshots = true;
    return this;
  }

  /**
   * The mounts write names behind (P18), and the applications build trees instead of their usual
   * work.
   */
  public Simulation withTrees() {
    trees = true;
    variants
        .withNamesBehind()
        .withPeers((role, peers) -> role.equals("mount") ? delegations.watching(peers) : peers);
    return this;
  }

  /** The applications scatter small writes over large files instead of their usual work. */
  public Simulation withImages() {
    images = true;
    return this;
  }

  /** The applications read a whole tree again and again, and overwrite its files (P20). */
  public Simulation withScans() {
    scans = true;
    return this;
  }

  /**
   * The applications change files in short bursts, and then leave them alone. The seed chooses the
   * number of replicas, and whether the mounts write names behind.
   */
  public Simulation withBursts() {

    replicas = 1 + random.nextInt(REPLICAS);
    if (variants.hasMoves()) {
      // A disk will be lost.
      replicas = REPLICAS;
    }
    if (random.nextInt(3) == 0) {
      variants.withNamesBehind();
    }
    return withBurstWork();
  }

  /** The same work, on the cluster as it is. */
  Simulation withBurstWork() {
    bursts = true;
    return this;
  }

  /** The applications change a few files in every way, and all caches are watched. */
  Simulation withWatchedFiles() {
    watchedFiles = true;
    return this;
  }

  Simulation withOrderlyStops(OrderlyStops.Mode mode) {
    stopMode = Optional.of(mode);
    return this;
  }

  /** The run begins with outages in which each error needs a cause. */
  Simulation withOutages(int rounds) {
    outageRounds = rounds;
    return this;
  }

  /** The disks and the volume have classes, which change. */
  Simulation withClasses() {
    classes = Optional.of(new ClassChurn(cluster, new Random(random.nextLong()), replicas));
    return this;
  }

  Simulation withMasterRollbacks() {
    rollsMastersBack = true;
    return this;
  }

  /** The disks of storage daemons go back to earlier states. */
  Simulation withDiskRollbacks() {
    rollsDisksBack = true;
    variants.with(variants.timing().withStamps());
    return this;
  }

  /** Whether all files of all snapshots are judged. */
  Simulation withSnapshotModel(boolean on) {
    modelsSnapshots = on;
    return this;
  }

  /** Faults are aimed at the steps that change the layouts of files. */
  Simulation withLargeFiles() {
    // A new segment may wait for a new set.
    boolean healthy = kinds.isEmpty() && !variants.hasTinySets();
    large =
        new LargeFiles(
            cluster,
            new Random(random.nextLong()),
            history,
            healthy,
            kinds.contains(Fault.SLOW_LINKS));
    variants.withPeers((role, peers) -> large.watching(peers));
    return this;
  }

  /** Only the calls of the applications are judged. */
  Simulation withoutCacheWatch() {
    watchesCaches = false;
    return this;
  }

  Simulation with(Agenda planned) {
    agenda = planned;
    isHunted = true;
    return this;
  }

  /** All aimed faults follow this plot. */
  Simulation withPlot(AimedFaults.Plot plot) {
    plots = List.of(plot);
    return this;
  }

  /** How many changes the mounts have answered themselves. */
  public int changesBehind() {
    return delegations.changes();
  }

  /** The number of replica sets at the end. */
  public int sets() {
    return cluster.masters().configs().size();
  }

  /** The number of snapshots at the end. */
  public int snapshots() {
    return workload == null ? 0 : workload.snapshots();
  }

  /**
   * @param trace receives every line of the story
   */
  public Result run(Consumer<String> trace) {
    cluster.time().tell(trace);
    Set<String> problems = new LinkedHashSet<>();
    try {
      prepare();
      for (int round = 1; round <= outageRounds; round++) {
        formerFaults += new OutageRound(cluster, random, round, variants.hasNamesBehind()).run();
        cluster.await("all members to be in step", REST_SECONDS, this::isReplicated);
      }
      for (int round = 0; round < agenda.rounds(); round++) {
        safety();
        liveness();
      }
      workload.checkSnapshots(cluster);
      violations.addAll(watch.violations());
      violations.addAll(history.violations());
      violations.addAll(delegations.violations());
      violations.addAll(workload.violations());
      violations.forEach(violation -> problems.add(violation.toString()));
      Convergence rest = new Convergence(cluster);
      problems.addAll(rest.problems());
      if (!kinds.contains(Fault.BIT_FLIP)) {
        problems.addAll(rest.wrongChecksums());
      }
      if (problems.isEmpty() && !agenda.drills().isEmpty()) {
        drill();
      }
      if (problems.isEmpty() && large != null && cluster.masters().nodes().size() == 1) {
        large.restore(workload, new Stage());
        history.violations().forEach(violation -> problems.add("after a restore: " + violation));
      }
      watch.violations().forEach(violation -> problems.add(violation.toString()));
    } catch (RuntimeException | Error e) {
      watch.violations().forEach(violation -> problems.add(violation.toString()));
      problems.add(describe(e));
    } finally {
      cluster.close();
    }
    return new Result(
        seed,
        kinds,
        List.copyOf(problems),
        story(),
        cluster.time().traceHash(),
        cluster.time().steps(),
        workload == null ? 0 : workload.progress().ended(),
        workload == null ? 0 : workload.progress().failed(),
        faultsHappened()
            + (large == null ? 0 : large.strikes())
            + orderlyStops.map(OrderlyStops::stops).orElse(0),
        cluster.time().nowNs());
  }

  /** Ends the run at the first broken invariant. A mutant may spin through all the rest. */
  Simulation endingEarly() {
    cluster.time().watch(() -> Check.that(!watch.isViolated(), "an invariant is broken"));
    return this;
  }

  private int faultsHappened() {
    return formerFaults + (faults == null ? 0 : faults.happened());
  }

  private void prepare() {
    cluster.time().note("world", "seed " + seed + " with " + kinds);
    cluster.start(replicas);
    workload = new Workload(new Random(random.nextLong()), history, operations);
    if (modelsSnapshots) {
      workload.modelSnapshots(cluster);
    }
    if (snapshots) {
      workload.makeSnapshots(cluster);
    }
    if (trees) {
      workload.buildTrees();
    }
    if (scans) {
      workload.scanTree();
    }
    if (bursts) {
      cluster
          .time()
          .note(
              "world",
              replicas + " replicas, names " + (variants.hasNamesBehind() ? "behind" : "sync"));
      workload.writeBursts(cluster, variants.hasNamesBehind());
    }
    if (watchedFiles) {
      WatchedFiles files = new WatchedFiles(cluster, variants, history, kinds.isEmpty());
      workload.editFiles(files);
      if (watchesCaches) {
        files.watchCaches();
      }
    }
    if (large != null) {
      workload.reshape(large::readNew);
    }
    if (images) {
      workload.writeImages();
    }
    if (variants.hasTinySets()) {
      workload.spreadFiles();
    }
    workload.crowd(agenda.crowd());
    workload.prepare(cluster);
    classes.ifPresent(ClassChurn::start);
    if (variants.hasMoves()) {
      churn = new DiskChurn(cluster, new Random(random.nextLong()), REPLICAS);
      churn.start(moves);
    } else if (agenda.recounts() || agenda.chores().contains(Operator.Chore.DRAIN)) {
      moves.start();
    }
    if (agenda.recounts()) {
      recounts = new ReplicaChurn(cluster, random, replicas);
      recounts.start();
    }
    if (rollsMastersBack) {
      masterRollbacks = Optional.of(new MasterRollbacks(cluster, new Random(random.nextLong())));
    }
    if (rollsDisksBack) {
      diskRollbacks = new DiskRollbacks(cluster, new Random(random.nextLong()));
    }
    orderlyStops =
        stopMode.map(
            mode -> new OrderlyStops(cluster, new Random(random.nextLong()), mode, workload));
    operator = new Operator(cluster, random);
  }

  private void newFaults(Set<Fault> chosen) {
    formerFaults = faultsHappened();
    faults = new Faults(cluster, new Random(random.nextLong()), history, workload, chosen);
  }

  private void safety() {
    newFaults(kinds);
    if (diskRollbacks != null) {
      diskRollbacks.resume();
    }
    masterRollbacks.ifPresent(each -> each.setActive(true));
    workload.progress().resume();
    cluster.mounts().forEach(workload::begin);
    faults.start(plots);
    orderlyStops.ifPresent(each -> each.start(faults));
    agenda.chores().forEach(operator::repeat);
    if (large != null) {
      large.runRound(workload, faults, operator);
    }
    long endNs = cluster.time().nowNs() + (isHunted ? ROUND_NS : SAFETY_NS);
    while ((faults.isStormy() || (!workload.progress().isDone() && cluster.time().nowNs() < endNs))
        && cluster.time().step()) {}
  }

  private void liveness() {
    if (diskRollbacks != null) {
      diskRollbacks.pause();
    }
    masterRollbacks.ifPresent(each -> each.setActive(false));
    operator.stop();
    classes.ifPresent(ClassChurn::stop);
    faults.stop();
    workload.progress().stop();
    if (churn != null) {
      churn.stop();
    }
    if (recounts != null) {
      recounts.stop();
    }
    cluster.await("every operation to end", REST_SECONDS, () -> workload.running() == 0);
    classes.ifPresent(each -> each.check(2 * REST_SECONDS));
    cluster.await(
        "all members to be in step",
        REST_SECONDS,
        () ->
            isWhole()
                && (!isHunted
                    || cluster.masters().configs().stream().noneMatch(this::fetchesCopies)));
    workload.readAll(cluster, cluster.mounts().get(0));
    orderlyStops.ifPresent(OrderlyStops::check);
  }

  private void drill() {
    moves.stop();
    if (churn != null) {
      churn.end();
    }
    Stage stage = new Stage();
    stage.replicate(replicas);
    Drills drills = new Drills(cluster, random, operator, stage);
    for (Drills.Drill drill : agenda.drills()) {
      drills.run(drill);
      if (modelsSnapshots && drill.makesSnapshots()) {
        workload.checkSnapshots(cluster);
        List<Violation> wrong = history.violations();
        Check.that(wrong.isEmpty(), "after a drill: %s", wrong);
      }
    }
  }

  private final class Stage implements DrillStage {
    @Override
    public void shake() {
      Set<Fault> chosen = EnumSet.of(Fault.TRAPS, Fault.STORM);
      chosen.addAll(kinds);
      newFaults(chosen);
      faults.start(plots);

      while (faults.isStormy() && cluster.time().step()) {}
      faults.stop();
      cluster.await("all members to be in step", REST_SECONDS, Simulation.this::isWhole);
    }

    @Override
    public void replicate(int count) {
      replicas = count;
      if (recounts != null) {
        recounts.end();
      }
      recounts = new ReplicaChurn(cluster, random, count);
      recounts.stop();
      recounts.start();
      cluster.await("all members to be in step", REST_SECONDS, Simulation.this::isReplicated);
    }

    @Override
    public void rest() {
      cluster.await("all members to be in step", REST_SECONDS, Simulation.this::isReplicated);

      List<String> problems = new Convergence(cluster).problems();
      Check.that(problems.isEmpty(), "after a drill: %s", problems);
    }
  }

  /** A daemon that is still being drained must lose all its replicas. */
  private boolean isDraining(Member member) {
    return cluster.masters().catalogue(all -> all.daemon(member.daemon())).hasRetirement();
  }

  private boolean isWhole() {
    return (!isHunted || !faults.lingers())
        && (diskRollbacks == null || !diskRollbacks.lingers())
        && cluster.mounts().stream().allMatch(mount -> mount.isMounted() && mount.isLeaseValid())
        && isReplicated();
  }

  /**
   * Whether a member in step misses an object that another one has, or all wait for settling (I14).
   */
  private boolean fetchesCopies(SetConfig set) {
    List<StorageNode> members = cluster.inStep(set);
    return MarkRows.objects(members.get(0))
        .filter(key -> key.set() == set.set())
        .map(
            key ->
                members.stream()
                    .map(node -> MarkRows.current(node, key.set(), key.inode()).copy())
                    .collect(Collectors.toSet()))
        .anyMatch(
            copies ->
                copies.contains(Copy.MISSING)
                    ? copies.size() > 1
                    : copies.equals(Set.of(Copy.LOST)));
  }

  private boolean isReplicated() {
    return cluster.masters().isLeading()
        && cluster.masters().volume().getReplicas() == replicas
        && cluster.masters().configs().stream()
            .allMatch(
                set ->
                    set.open()
                        && cluster.inStep(set).size() == replicas
                        && set.members().size() == replicas
                        && set.members().stream().noneMatch(this::isDraining));
  }

  private static String describe(Throwable e) {
    StringBuilder text = new StringBuilder(String.valueOf(e));
    for (int i = 0; i < Math.min(12, e.getStackTrace().length); i++) {
      text.append("\n    at ").append(e.getStackTrace()[i]);
    }
    return e.getCause() == null ? text.toString() : text + "\n  by " + describe(e.getCause());
  }

  /**
   * Lists what applications did to the object of the first violation, then the last events that may
   * matter: those of its file, and the faults.
   */
  private List<String> story() {
    List<String> story = new ArrayList<>();
    Violation first = violations.isEmpty() ? null : violations.get(0);
    if (first != null) {
      List<String> about = history.story(first.object());
      if (!about.isEmpty()) {
        story.add("what happened to " + first.object() + ":");
        story.addAll(about.subList(Math.max(0, about.size() - STORY_MAX), about.size()));
      }
    }
    List<String> notes =
        cluster.time().notes().stream()
            .filter(note -> first == null || isAbout(note, first.object()))
            .toList();
    story.add("the last events" + (first == null ? ":" : " about it, and what went wrong:"));
    story.addAll(notes.subList(Math.max(0, notes.size() - STORY_MAX), notes.size()));
    return story;
  }

  /**
   * Whether to keep a note: notes of applications, whose names contain a dot, only if they are
   * about the object, and all other notes.
   */
  private static boolean isAbout(String note, String object) {
    String who = note.substring(NOTE_WHO_INDEX).split(" ", 2)[0];
    return !who.contains(".") || note.contains(object.split(" ", 2)[0]);
  }
}
