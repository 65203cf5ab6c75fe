package io.lockstep.simulation.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Outcome;
import io.lockstep.storage.files.BufferPool;
import io.lockstep.storage.rows.LayerRules;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests objects that share blocks against a model, with crashes (I12). {@code -Dseed=N} begins with
 * that seed, and {@code -Dlayers.seeds=N} runs more.
 */
@Timeout(5_400)
class LayersFuzzTest {
  private static final long FIRST = Long.getLong("seed", 1);
  private static final int SEEDS = Integer.getInteger("layers.seeds", 1);

  /** A seed with one first crash costs much less than one with each. */
  private static final int QUICK_SEEDS = 50 * SEEDS;

  private static final int MUTANT_SEEDS_MAX = 2_000;

  private final BufferPool buffers = new BufferPool();
  private int shares;

  private boolean run(long seed, long crashAfter, LayerRules rules) {
    try {
      LayerCase run = new LayerCase(seed, rules, buffers);
      boolean crashed = run.run(crashAfter);
      shares += run.shares();
      return crashed;
    } catch (IOException | Outcome | AssertionError e) {
      throw new AssertionError("seed " + seed + ", crash after " + crashAfter + ": " + e, e);
    }
  }

  private static LayerRules rules(long seed) {
    return new SimLayerRules((int) (seed % 3));
  }

  @Test
  @Tag("long")
  void crashAfterEachOperationOfTheDiskLosesNothingThatWasSynced() {
    int crashes = 0;
    for (long seed = FIRST; seed < FIRST + SEEDS; seed++) {
      for (int after = 0; run(seed, after, rules(seed)); after++) {
        crashes++;
      }
    }
    System.out.printf("%d seeds: %d points of a crash, %d shared ranges%n", SEEDS, crashes, shares);
    assertThat(crashes).isGreaterThan(100 * SEEDS);
    assertThat(shares).isGreaterThan(crashes);
  }

  @Test
  void memoryAndDiskEqualTheModel() {
    for (long seed = FIRST; seed < FIRST + QUICK_SEEDS; seed++) {
      run(seed, seed % 200, rules(seed));
    }
    assertThat(shares).isGreaterThan(QUICK_SEEDS);
  }

  /**
   * One crash interrupts a shared range to another replica, and a later one the recipient's
   * deletion.
   */
  @Test
  @Tag("long")
  void mapOfARecipientWithoutLinksIsDeleted() {
    for (int after = 55; after < 75; after++) {
      assertThat(run(12, after, rules(12))).isTrue();
    }
  }

  @Test
  @Tag("long")
  void everyMutantIsKilled() {
    for (Mutant mutant : mutants()) {
      assertThatThrownBy(
              () -> {
                // Odd seeds have small objects.
                for (long seed = mutant.firstSeed; seed < MUTANT_SEEDS_MAX; seed += 2) {
                  run(seed, seed % 200, mutant);
                }
              },
              "%s",
              mutant.getClass().getName())
          .isInstanceOf(AssertionError.class)
          .satisfies(killed -> System.out.println("killed by " + killed.getMessage()));
    }
  }

  /** The search for a seed that kills it begins at one that has done so before. */
  private static class Mutant extends SimLayerRules {
    final long firstSeed;

    Mutant(long firstSeed) {
      super(0);
      this.firstSeed = firstSeed;
    }
  }

  private static List<Mutant> mutants() {
    return List.of(
        new Mutant(7) {
          @Override
          public boolean storesSumsBeforeDonating() {
            return false;
          }
        },
        new Mutant(13) {
          @Override
          protected boolean freezesRows() {
            return false;
          }
        },
        new Mutant(43) {
          @Override
          protected boolean sparesRowsOfDependents() {
            return false;
          }
        },
        new Mutant(11) {
          @Override
          public boolean freezesOnlySynced() {
            return false;
          }
        },
        new Mutant(27) {
          @Override
          public boolean syncsMap() {
            return false;
          }
        },
        new Mutant(77) {
          @Override
          public boolean fitsMapToHead() {
            return false;
          }
        },
        new Mutant(5) {
          @Override
          public boolean finishesFreeze() {
            return false;
          }
        },
        new Mutant(1) {
          @Override
          public boolean waitsForSharedRanges() {
            return false;
          }
        },
        new Mutant(149) {
          @Override
          public boolean syncsLinks() {
            return false;
          }
        },
        new Mutant(21) {
          @Override
          public boolean sparesLinked() {
            return false;
          }
        },
        new Mutant(231) {
          @Override
          public boolean syncsBeforeFreeing() {
            return false;
          }
        });
  }
}
