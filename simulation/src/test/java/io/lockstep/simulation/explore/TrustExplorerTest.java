package io.lockstep.simulation.explore;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.DecisionTable;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.sets.TrustTable;
import io.lockstep.metadata.sets.TrustTable.Verdict;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Restores, rollbacks, damage and moves in every order of events, with the table of production and
 * with wrong rows. {@link TrustWorld} explains the words of a scene.
 */
class TrustExplorerTest {
  private static final int STATES_MAX = 1_000_000;

  @ParameterizedTest
  @ValueSource(
      strings = {
        "3/2 partial_write restore",
        "3/2 write restore rollback accept_old",
        "3/2 partial_write rollback rollback accept_old",
        "2/1 write partial_write rollback rollback accept_old accept_old",
        "2/2 write restore rollback",
        "2/1 write write image rollback rollback accept_old",
        "2/1 partial_write damage rebuild",
        "2/1 partial_write restore damage",
        "1/1 move write restore damage",
        "2/1 write move restore"
      })
  @Tag("long")
  void noOrderBreaksAPromise(String scene) {
    assertThat(violations(scene, null)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "3/2 partial_write partial_write restore give_up",
        "3/2 partial_write restore damage",
        "2/1 partial_write restore restore give_up",
        "2/2 write move move restore",
        "2/1 partial_write move backup restore",
        "2/1 write move rollback damage accept_old",
        "2/1 write write backup restore image rollback accept_old"
      })
  @Tag("soak")
  void noOrderOfMoreEventsBreaksAPromise(String scene) {
    assertThat(violations(scene, null)).isEmpty();
  }

  /** These are known limits. No process that answers remembers the write (docs/rollbacks.md). */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "2/1 last_write rollback",
        "2/1 partial_write restore rollback",
        "2/1 write restore rollback damage accept_old"
      })
  @Tag("long")
  void unnoticedRollbackShowsOldBytesButDestroysNothing(String scene) {
    assertThat(violations(scene, null)).containsExactly("old bytes");
  }

  /** The first eight are past bugs. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          3/2 partial_write restore          | silent searching rw !enough HEAL                          | old bytes
          2/2 write restore rollback         | silent searching rw !enough HEAL                          | old bytes
          2/1 write move restore             | silent searching rw !enough QUARANTINE                    | old bytes
          3/2 write restore rollback         | lagging searching * * SOURCE                              | old bytes
          3/2 partial_write restore rollback | newer * !rw * KEEP                                        | destroyed
          2/1 write rollback                 | old,foreign,absent closed,open rw !none KEEP              | old bytes
          2/1 write partial_write rollback   | old,foreign,absent closed,open marks * KEEP               | old bytes
          2/1 partial_write restore damage   | damaged,failing !closed,open * * QUARANTINE               | abandoned
          3/2 partial_write restore          | current searching !rw * SOURCE                            | old bytes
          2/1 partial_write rollback         | old,foreign,absent !accepted rw none HEAL                 | no source
          2/1 partial_write damage           | damaged,failing closed,open * none,heard,whole QUARANTINE | no source
          2/1 partial_write rebuild          | suspect open * none,heard HEAL                            | no source
          """)
  @Tag("long")
  void wrongRowIsCaught(String scene, String row, String violation) {
    assertThat(explorer(scene, row).exploreUntil(violation).found())
        .extracting(Explorer.Found::kind)
        .contains(violation);
  }

  @Test
  @Tag("long")
  void forgettingThatASetMayHaveMovedToADamagedDaemonIsCaught() {
    Patch.of("io.lockstep.metadata.catalogue.CopyJudge", "(damaged && Restore", "(false && Restore")
        .assertCaughtBy(
            () -> new TrustExplorerTest().noOrderBreaksAPromise("1/1 move write restore damage"));
  }

  /**
   * A trial of what the product lacks. Without versions, each of these scenes has the violation.
   */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          2/1 last_write rollback                    |                                  | old bytes | true
          2/1 write partial_write rollback no_stamps |                                  | old bytes | true
          3/2 write restore rollback                 | lagging searching * * SOURCE     | old bytes | true
          3/2 partial_write restore                  | current searching !rw * SOURCE   | old bytes | true
          3/2 partial_write restore                  | silent searching rw !enough HEAL | old bytes | false
          2/1 partial_write restore rollback         |                                  | old bytes | false
          2/1 write restore rollback no_stamps       |                                  | old bytes | false
          3/2 partial_write restore rollback         | newer * !rw * KEEP               | destroyed | true
          """)
  @Tag("soak")
  void versionsOfObjectsWouldReplaceSomeRules(
      String scene, String row, String violation, boolean mended) {
    assertThat(violations(scene, row)).contains(violation);
    assertThat(violations(scene + " versions", row).contains(violation)).isEqualTo(!mended);
  }

  private static List<String> violations(String scene, String row) {
    Explorer.Result result = explorer(scene, row).explore();
    System.out.println(scene + ": " + result.states() + " states");
    for (Explorer.Found found : result.found()) {
      System.out.println(found.kind() + ": " + found.message());
      found.trace().forEach(step -> System.out.println("  " + step.event() + ": " + step.state()));
    }
    assertThat(result.whole()).as("all states were visited").isTrue();
    return result.found().stream().map(Explorer.Found::kind).toList();
  }

  private static Explorer<TrustWorld> explorer(String scene, String row) {
    DecisionTable<Verdict> table =
        row == null ? TrustTable.PRODUCTION : TrustTable.PRODUCTION.with(row);
    return new Explorer<>(new TrustWorld(table, scene), STATES_MAX, STATES_MAX, states -> {});
  }
}
