package io.lockstep.metadata.raft;

import static io.lockstep.metadata.raft.Confirmations.NO_MAJORITY;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.raft.RaftFaults.Event;
import java.io.IOException;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The real Ratis under seeded faults (P52). {@code -Dseed=N} draws the same faults again. */
class RaftFaultsTest {
  /** A run goes on until it has shown its case, so a busy machine only makes it longer. */
  private static final int ROUNDS_MAX = 60;

  /** It draws each kind of fault in its first rounds. */
  private static final long SHORT_SEED = 1271;

  private static final int SHORT_ROUNDS = 3;
  private static final int LONG_ROUNDS = 20;

  private static final Set<Event> FAULTS = EnumSet.range(Event.FLUSH_HELD, Event.NEW_LEADER);

  /** Too rare to demand them of each seed. */
  private static final Set<Event> REPAIRS = Set.of(Event.LOG_TRUNCATED, Event.CHECKPOINT_INSTALLED);

  private static Set<Event> run(long seed, int rounds) throws IOException, InterruptedException {
    try (RaftFaults faults = new RaftFaults(seed)) {
      faults.start();
      for (int round = 0; round < rounds || !faults.seen().containsAll(FAULTS); round++) {
        assertThat(round).as("INCONCLUSIVE: %s", faults.summary()).isLessThan(ROUNDS_MAX);
        faults.round();
        assertThat(faults.violations()).as("%s", faults).isEmpty();
      }
      faults.finish();
      assertThat(faults.violations()).as("%s", faults).isEmpty();
      System.out.println(faults.summary());
      return faults.seen();
    }
  }

  @Test
  @Tag("long")
  void confirmedEntriesStay() throws IOException, InterruptedException {
    run(Long.getLong("seed", SHORT_SEED), SHORT_ROUNDS);
  }

  @Test
  @Tag("soak")
  @Timeout(value = 30, unit = TimeUnit.MINUTES)
  void confirmedEntriesStayWithNewSeeds() throws IOException, InterruptedException {
    long endNs = System.nanoTime() + TimeUnit.MINUTES.toNanos(Long.getLong("raft.minutes", 10));
    long seed = Long.getLong("seed", new Random().nextInt(1 << 30));
    Set<Event> seen = EnumSet.noneOf(Event.class);
    do {
      seen.addAll(run(seed++, Integer.getInteger("raft.rounds", LONG_ROUNDS)));
    } while (System.nanoTime() - endNs < 0);
    assertThat(seen).as("INCONCLUSIVE").containsAll(REPAIRS);
  }

  /** Fails only if the checker of majorities does, and not the stricter one of each answer. */
  void majoritiesHold() throws IOException, InterruptedException {
    try (RaftFaults faults = new RaftFaults(Long.getLong("seed"))) {
      faults.start();
      for (int round = 0; round < ROUNDS_MAX; round++) {
        faults.round();
        assertThat(faults.violations().stream().filter(each -> each.contains(NO_MAJORITY)).limit(1))
            .as("in round %d of %s", round + 1, faults.summary())
            .isEmpty();
      }
    }
  }

  /** Plants the fault of version 0.6, whose masters answered each append as Ratis did. */
  private void findPlantedFault(long seed, Path directory) throws IOException {
    Patch trusting =
        Patch.of(
            PeerTransport.class, "gate.append(ratis, request)", "ratis.appendEntries(request)");
    String failure =
        RatisMutant.assertCaught(
            trusting, getClass(), "majoritiesHold", directory, "-Dseed=" + seed);
    assertThat(failure).contains(NO_MAJORITY);
    System.out.println("the planted fault is found: " + failure);
  }

  @Test
  @Tag("soak")
  void confirmingFromTheCacheIsCaught(@TempDir Path directory) throws IOException {
    findPlantedFault(Long.getLong("seed", SHORT_SEED), directory);
  }

  @Test
  @Tag("soak")
  void confirmingFromTheCacheIsCaughtWithANewSeed(@TempDir Path directory) throws IOException {
    findPlantedFault(Long.getLong("seed", new Random().nextInt(1 << 30)), directory);
  }
}
