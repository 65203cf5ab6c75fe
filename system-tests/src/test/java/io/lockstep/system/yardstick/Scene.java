package io.lockstep.system.yardstick;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.system.rig.Filler;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.yardstick.Ledger.Run;
import io.lockstep.system.yardstick.Ledger.Verdict;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.Set;

/**
 * One fault in the middle of some work. Immutable.
 *
 * @param sync the command that follows each successful run of a habit, or an empty string
 * @param seed chooses the sizes of the files, and the moment of the fault
 */
record Scene(Fault fault, String sync, List<Habit> habits, long seed) {
  enum Fault {
    /**
     * The working machine is cut off, and another one creates a name in each of its directories.
     */
    OUTAGE,
    /** Another program fills the filesystem. */
    FULL,
    /** The working machine and all disks lose power. */
    POWER
  }

  /**
   * Fails if the subject has not kept what it owes.
   *
   * @param scratch a local directory
   */
  void play(Subject subject, Path scratch) throws Exception {
    System.out.println(this);
    Path top = Files.createTempDirectory(subject.here(), fault.name());
    Path local = Files.createTempDirectory(scratch, "input");
    Ledger ledger = new Ledger(seed);
    try (Work work = new Work(top, local, habits, sync, ledger)) {
      Stage stage =
          new Stage(subject, top, subject.there().resolve(top.getFileName()), ledger, work);
      work.runOnce();
      int moment = ledger.succeeded().size() + 1 + new Random(seed).nextInt(2 * habits.size());
      work.start();
      Await.until(
          "the moment of the fault",
          () -> {
            assertThat(work.takeFailures()).as("failures before the fault").isEmpty();
            return ledger.succeeded().size() >= moment;
          });
      switch (fault) {
        case OUTAGE -> cutNetwork(stage);
        case FULL -> fill(stage);
        case POWER -> cutPower(stage);
      }
    }
    TestCluster.removeTree(top);
    TestCluster.removeTree(local);
  }

  /** The work, with its directory on the working machine and on the other one. */
  private record Stage(Subject subject, Path here, Path there, Ledger ledger, Work work) {}

  private void cutNetwork(Stage stage) throws Exception {
    stage.subject().cutNetwork();
    try {
      for (Habit habit : habits) {
        Files.writeString(stage.there().resolve(habit.name(), "unrelated"), "other");
      }
    } finally {
      stage.subject().mendNetwork();
    }
    stage.work().finish(1);
    judge(stage, stage.ledger().succeeded());
    assertThat(stage.work().takeFailures()).as("failures in an outage").isEmpty();
    for (Habit habit : habits) {
      assertThat(stage.here().resolve(habit.name(), "unrelated")).hasContent("other");
    }
  }

  private void fill(Stage stage) throws Exception {
    long roomBytes = roomBytes(stage);
    Path filler = (seed % 2 == 0 ? stage.there() : stage.here()).resolve("filler");
    try {
      Filler.fill(filler);
      Await.until("a command meets the full filesystem", stage.work()::hasFailures);
      stage.work().finish(2);
      judge(stage, stage.ledger().succeeded());
      System.out.println(stage.work().takeFailures().size() + " commands have failed");
    } finally {
      TestCluster.removeTree(filler);
      Await.until("the room is back", () -> roomBytes(stage) > roomBytes * 3 / 4);
    }
    Await.untilAsserted(
        "all habits work again",
        () -> {
          stage.work().runOnce();
          assertThat(stage.work().takeFailures()).isEmpty();
        });
    judge(stage, stage.ledger().succeeded());
  }

  private static long roomBytes(Stage stage) {
    return stage.here().toFile().getUsableSpace();
  }

  private void cutPower(Stage stage) throws Exception {
    Set<Run> synced = stage.ledger().synced();
    stage.subject().cutPower();
    stage.work().finish(0);
    stage.subject().restorePower();
    judge(stage, synced);
  }

  private void judge(Stage stage, Set<Run> promised) throws Exception {
    Verdict verdict = stage.ledger().judge(stage.there(), promised);
    System.out.printf(
        "%d runs are promised, %d of %d files are wrong%n",
        promised.size(), verdict.wrong().size(), verdict.judged());
    assertThat(verdict.wrong()).as("wrong files after %s", this).isEmpty();
    assertThat(verdict.judged()).as("INCONCLUSIVE: no file was judged").isPositive();
  }
}
