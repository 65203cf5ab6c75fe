package io.lockstep.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ChildJvm;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.faults.Fault;
import io.lockstep.wire.message.Request.BodyCase;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Runs whole clusters of production classes in the simulator, one seed after another. {@code
 * -Dseed=N} runs one seed.
 */
@Timeout(5_400)
class SimulationTest {
  private static final int OPERATIONS = 300;
  private static final int LONG_OPERATIONS = 1_000;
  private static final int SEEDS = Integer.getInteger("seeds", 1);

  private static final int SHORTENED_OPERATIONS = SEEDS > 1 ? OPERATIONS : OPERATIONS / 3;

  /** How long new seeds are run; 0 = the fixed seeds. */
  private static final int MINUTES = Integer.getInteger("simulation.minutes", 0);

  private static Simulation.Result run(long seed) {
    return run(seed, SHORTENED_OPERATIONS);
  }

  private static Simulation.Result run(long seed, int operations) {
    return new Simulation(seed, operations, Variants.production(), Fault.usual()).run(note -> {});
  }

  @Test
  @Tag("soak")
  void nothingIsViolatedUnderFaults() {
    long first = Long.getLong("seed", 1);
    int faults = 0;
    int operations = 0;
    for (int i = 0; i < (Long.getLong("seed") == null ? SEEDS : 1); i++) {
      Simulation.Result result = run(first + i, LONG_OPERATIONS);
      assertThat(result.problems())
          .as(
              "seed %d with %s:%n%s",
              result.seed(), result.faults(), String.join("\n", result.story()))
          .isEmpty();
      faults += result.faultsHappened();
      operations += result.operations();
    }
    // Faults must have happened while applications worked, or the run shows nothing.
    assertThat(faults).isGreaterThan(SEEDS);
    assertThat(operations).isGreaterThan(SEEDS * LONG_OPERATIONS / 2);
  }

  @Test
  void snapshotsAndSharedBlocksSurviveLossesOfPower() {
    Set<Fault> faults = EnumSet.of(Fault.STORAGE_POWER, Fault.BLACKOUT);
    Simulation simulation =
        new Simulation(1, OPERATIONS, Variants.production(), Set.of(), faults).withSnapshots();
    assertThat(simulation.run(note -> {}).problems()).isEmpty();
    assertThat(simulation.snapshots()).isPositive();
  }

  @Test
  @Tag("soak")
  void tinySetsSurviveFaults() {
    int faults = 0;
    for (long seed = 1; seed <= Math.max(1, SEEDS / 6); seed++) {
      Simulation simulation =
          new Simulation(seed, OPERATIONS, Variants.production().withTinySets(), Fault.usual())
              .withSnapshots();
      Simulation.Result result =
          (seed % 2 == 0 ? simulation.withTrees() : simulation).run(note -> {});
      assertThat(result.problems()).as("seed %d with %s", seed, result.faults()).isEmpty();
      assertThat(simulation.sets()).isGreaterThan(3);
      faults += result.faultsHappened();
    }
    assertThat(faults).isPositive();
  }

  @Test
  @Tag("soak")
  void scatteredWritesEndEqualOnSlowDisks() {
    Set<Fault> faults =
        EnumSet.of(
            Fault.STORAGE_POWER,
            Fault.BLACKOUT,
            Fault.MOUNT_KILL,
            Fault.MASTER_KILL,
            Fault.SLOW_DISK);
    for (long seed = 1; seed <= Math.max(1, SEEDS / 4); seed++) {
      Simulation.Result result =
          new Simulation(seed, SHORTENED_OPERATIONS, Variants.production(), Set.of(), faults)
              .withImages()
              .run(note -> {});
      assertThat(result.problems()).as("seed %d", seed).isEmpty();
      assertThat(result.faultsHappened()).isPositive();
    }
  }

  @Test
  @Tag("long")
  void scansSeeEveryWriteUnderFaults() {
    Set<BodyCase> sent = EnumSet.noneOf(BodyCase.class);
    Variants watched =
        Tamper.sends(
            "mount",
            request -> {
              sent.add(request.getBodyCase());
              return request;
            });
    Simulation.Result result =
        scan(1, watched, Fault.DELAY, Fault.BREAKAGE, Fault.MOUNT_KILL, Fault.MASTER_KILL);
    assertThat(result.problems()).isEmpty();
    assertThat(result.faultsHappened()).isPositive();
    assertThat(sent)
        .contains(BodyCase.READ_DIRECTORIES, BodyCase.OPEN_AHEAD, BodyCase.READ_OBJECTS);
  }

  @Test
  @Tag("soak")
  void scansNoticeAListingThatLends() {
    Patch mutant =
        Patch.of(
            "io.lockstep.fs.kernel.KernelCaches",
            "timeouts.ofListing()",
            "timeouts.ofStat(node(inode), found)");
    long seed =
        LongStream.rangeClosed(2, 20)
            .filter(each ->
                mutant.call(() -> scan(each, Variants.production()).problems()).stream()
                    .anyMatch(problem -> problem.startsWith("pipe")))
            .findFirst()
            .orElseThrow();
    System.out.println("a listing that lends: seed " + seed);
    assertThat(scan(seed, Variants.production()).problems()).isEmpty();
  }

  private static Simulation.Result scan(long seed, Variants variants, Fault... faults) {
    return new Simulation(seed, OPERATIONS / 3, variants, Set.of(), Set.of(faults))
        .withScans()
        .run(note -> {});
  }

  @Test
  void theSameSeedGivesTheSameTrace() {
    Simulation.Result once = run(300);
    Simulation.Result again = run(300);
    assertThat(again.traceHash()).isEqualTo(once.traceHash());
    assertThat(again.events()).isEqualTo(once.events());
    assertThat(run(301).traceHash()).isNotEqualTo(once.traceHash());
  }

  /** Another JVM has other identity hashes, another order in hash sets, and other threads. */
  @Test
  @Tag("long")
  void theSameSeedGivesTheSameTraceInAnotherJvm() throws Exception {
    String draws = "-Dsimulation.draws=" + Integer.getInteger("simulation.draws", 0);
    List<String> command = ChildJvm.command(Simulate.class, "-Xmx400m", draws);
    command.addAll(
        List.of(
            "--seed", "310", "--seeds", "1", "--operations", String.valueOf(SHORTENED_OPERATIONS)));
    Process other = new ProcessBuilder(command).redirectErrorStream(true).start();
    String told = new String(other.getInputStream().readAllBytes(), UTF_8);
    assertThat(other.waitFor()).as(told).isZero();
    assertThat(told).contains(String.format("trace %016x", run(310).traceHash()));
  }

  /** Runs seeds that nobody has run before. It prints the first seed and each one that fails. */
  @Test
  @Tag("soak")
  void newSeedsForALongTime() {
    long endNs = System.nanoTime() + TimeUnit.MINUTES.toNanos(MINUTES);
    long first = 1_000 * LocalDate.now(ZoneOffset.UTC).toEpochDay();
    List<String> violated = new ArrayList<>();
    long seed = first;
    for (; System.nanoTime() - endNs < 0; seed++) {
      Simulation.Result result = run(seed, LONG_OPERATIONS);
      if (!result.isOk()) {
        violated.add("seed " + seed + " with " + result.faults() + ": " + result.problems());
      }
    }
    System.out.printf(
        "%d new seeds of %d operations from %d%n", seed - first, LONG_OPERATIONS, first);
    assertThat(violated).isEmpty();
  }
}
