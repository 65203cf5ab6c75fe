package io.lockstep.simulation;

import io.lockstep.core.Check;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.faults.Fault;
import io.lockstep.simulation.invariants.DelegationWatch;
import io.lockstep.simulation.invariants.MoveWatch;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.work.ApplicationPool;
import io.lockstep.simulation.work.Progress;
import io.lockstep.simulation.work.SnapshotWork;
import io.lockstep.simulation.world.Chance;
import io.lockstep.simulation.world.VirtualTime;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs one seed, which determines the cluster, the applications and the faults. After the faults
 * have ended, everything must come to rest. Then the checkers look for violations. Confined to the
 * thread that runs it.
 */
public final class Simulation {
  private static final int ROUND_SECONDS = 600;
  private static final int REPLICAS = 3;

  /**
   * The result of one seed. Immutable.
   *
   * @param problems the violations, in words; empty if there are none
   * @param story the last events
   * @param withdrawals how often a checker has stopped judging something, by reason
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
      long virtualNs,
      Map<String, Integer> withdrawals) {
    public boolean isOk() {
      return problems.isEmpty();
    }
  }

  private final Variants variants;
  private Recipe recipe;

  /** Built at its first use. From then on, the recipe is fixed. */
  private @Nullable Run built;

  /** Runs with some of the possible faults, which the seed chooses. */
  public Simulation(long seed, int operations, Variants variants, Set<Fault> possible) {
    this(seed, operations, variants, possible, Set.of());
  }

  /**
   * @param surely faults that are always turned on, beside some of the possible ones
   */
  public Simulation(
      long seed, int operations, Variants variants, Set<Fault> possible, Set<Fault> surely) {
    Chance chance = new Chance(seed);
    Set<Fault> faults = EnumSet.noneOf(Fault.class);
    faults.addAll(possible.size() > 1 ? chance.some(possible, 3) : possible);
    faults.addAll(surely);
    int masters = faults.contains(Fault.ELECTIONS) ? 3 : 1;
    int daemons = REPLICAS + spareDaemons(chance, variants);
    Recipe.Shape shape =
        new Recipe.Shape(masters, daemons, chance.between("mounts", 2, 3), REPLICAS);
    ApplicationPool.Load load = new ApplicationPool.Load(operations, 1, ROUND_SECONDS);
    this.recipe = new Recipe(seed, shape, Workload.SHARED_FILES, Set.of(), faults, 1, load);
    this.variants = variants;
  }

  Simulation(Recipe recipe, Variants variants) {
    this.recipe = recipe;
    this.variants = variants;
  }

  private static int spareDaemons(Chance chance, Variants variants) {
    if (variants.hasMoves()) {
      return 2;
    }
    return variants.hasTinySets() ? chance.between("spare daemons", 0, 3) : 0;
  }

  /** Snapshots are made, too. */
  public Simulation withSnapshots() {
    return with(recipe.with(Feature.SNAPSHOTS));
  }

  /**
   * The mounts write names behind (P18), and the applications build trees instead of their usual
   * work.
   */
  public Simulation withTrees() {
    variants.withNamesBehind();
    return with(recipe.with(Workload.TREES));
  }

  /** The applications scatter small writes over large files instead of their usual work. */
  public Simulation withImages() {
    return with(recipe.with(Workload.IMAGES));
  }

  /** The applications read a whole tree again and again, and overwrite its files (P20). */
  public Simulation withScans() {
    return with(recipe.with(Workload.SCANS));
  }

  /**
   * The applications change files in short bursts, and then leave them alone. The seed chooses the
   * number of replicas.
   */
  public Simulation withBursts() {
    // With moves, a disk will be lost.
    int replicas =
        variants.hasMoves() ? REPLICAS : recipe.chance().between("replicas", 1, REPLICAS);
    return with(recipe.with(Workload.BURSTS).with(recipe.shape().withReplicas(replicas)));
  }

  private Simulation with(Recipe changed) {
    Check.that(built == null, "the run is built already");
    recipe = changed;
    return this;
  }

  /** Ends the run at the first broken invariant. A mutant may spin through all the rest. */
  Simulation endingEarly() {
    Run run = built();
    run.cluster()
        .time()
        .watch(() -> Check.that(run.findings().isEmpty(), "an invariant is broken"));
    return this;
  }

  private Run built() {
    if (built == null) {
      built = Assembly.build(recipe, variants);
    }
    return built;
  }

  <T extends Part> Optional<T> part(Class<T> type) {
    return built().parts().stream().filter(type::isInstance).map(type::cast).findFirst();
  }

  Workload workload() {
    return recipe.workload();
  }

  /** How many members have left their sets. */
  public int moved() {
    return part(MoveWatch.class).map(MoveWatch::moved).orElse(0);
  }

  /** How many changes the mounts have answered themselves. */
  public int changesBehind() {
    return part(DelegationWatch.class).orElseThrow().changes();
  }

  /** The number of replica sets at the end. */
  public int sets() {
    return built().cluster().masters().configs().size();
  }

  /** The number of snapshots at the end. */
  public int snapshots() {
    return part(SnapshotWork.Board.class).map(SnapshotWork.Board::seen).orElse(0);
  }

  /**
   * @param trace receives every line of the story
   */
  public Result run(Consumer<String> trace) {
    Run run = built();
    VirtualTime time = run.cluster().time();
    time.tell(trace);
    time.note("world", "seed " + recipe.seed() + ": " + recipe);
    try {
      run.play(recipe.rounds());
    } catch (RuntimeException | Error e) {
      run.findings().add(e);
    } finally {
      run.cluster().close();
    }
    Progress progress = part(ApplicationPool.class).orElseThrow().progress();
    return new Result(
        recipe.seed(),
        recipe.faults(),
        run.findings().problems(),
        run.findings().story(run.history(), time.notes()),
        time.traceHash(),
        time.steps(),
        progress.ended(),
        progress.failed(),
        run.parts().stream().mapToInt(Part::faultCount).sum(),
        time.nowNs(),
        time.withdrawals());
  }
}
