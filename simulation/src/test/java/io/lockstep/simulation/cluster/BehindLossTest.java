package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.KernelCacheTimeouts;
import io.lockstep.wire.message.Request.BodyCase;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests what happens to changes written behind when their session ends (P18). */
class BehindLossTest extends BehindCase {
  private void loseAFile(BehindRules rules) {
    // A hard mount would send the file late (P32).
    start(Variants.production().with(rules).withCallTimeouts());
    cluster.network().cut("mount1", "master");
    run(first, () -> write("lost"));
    assertThat(outcome(second, () -> read(second, "lost"))).isEqualTo(ErrorCode.NOT_FOUND);
    cluster.network().mend("mount1", "master");
    pass(5);
  }

  @Test
  void keepingQuietAboutALossIsCaught() {
    loseAFile(
        new BehindRules() {
          @Override
          protected boolean reportsLoss() {
            return false;
          }
        });
    run(first, () -> first.vfs().fsyncDirectory(directory));
    assertThat(outcome(first, () -> read(first, "lost"))).isEqualTo(ErrorCode.NOT_FOUND);
  }

  @Test
  void lossIsReportedOnceByTheNextChangeAndOnceByFsync() {
    loseAFile(BehindRules.PRODUCTION);
    assertThat(outcome(first, () -> write("next"))).isEqualTo(ErrorCode.IO_ERROR);
    run(first, () -> write("next"));
    assertThat(outcome(first, () -> first.vfs().fsyncDirectory(directory)))
        .isEqualTo(ErrorCode.IO_ERROR);
    run(first, () -> first.vfs().fsyncDirectory(directory));
    assertThat(outcome(first, () -> read(first, "lost"))).isEqualTo(ErrorCode.NOT_FOUND);
  }

  @Test
  @Tag("long")
  void holderThatIgnoresARecallLosesItsSession() {
    // The next session of a hard mount inherits the delegation: see ReturnScenes.holdsUpAReader.
    start(Variants.production().withCallTimeouts());
    long session = first.session();
    holding.add(BodyCase.APPLY_CHANGES);
    assertThat(outcome(second, () -> second.vfs().attributes(directory)))
        .isIn(ErrorCode.TIMED_OUT, ErrorCode.LEASE_TIMEOUT);
    pass(35);
    assertThat(first.session()).isNotEqualTo(session);
    run(second, () -> second.vfs().attributes(directory));
  }

  @Test
  void mountThatWasStoppedInTheMiddleOfAChangeDoesNotConfirmIt() {
    assertThat(makeALockFileAndStop(false)).isEqualTo(ErrorCode.IO_ERROR);
  }

  @Test
  void lookingAtTheClockOnlyBeforeTheChangeIsCaught() {
    assertThat(makeALockFileAndStop(true)).isEqualTo(ErrorCode.OK);
  }

  /** The first mount stops just before its answer, and the second makes the same name. */
  private ErrorCode makeALockFileAndStop(boolean looksOnlyBefore) {
    start(BehindRules.PRODUCTION);
    cluster.network().cut("mount1", "master");
    stoppedClockNs = looksOnlyBefore ? first.host().nowNs() : 0;
    KernelCacheTimeouts cacheTimeouts = first.vfs().cacheTimeouts();
    cacheTimeouts.onOutdated(inode -> first.fibers().sleep(20 * SECOND_NS));
    int before = applications.codes().size();
    applications.on(
        first,
        () -> {
          assertThat(cacheTimeouts.lend(first.vfs().attributes(directory))).isPositive();
          first.vfs().makeDirectory(ROOT, directory, name("lock"), 0755);
        });
    run(second, () -> second.vfs().makeDirectory(ROOT, directory, name("lock"), 0755));
    assertThat(applications.codes()).hasSize(before + 1);
    cacheTimeouts.onOutdated(inode -> {});
    pass(12);
    cluster.network().mend("mount1", "master");
    applications.await(before + 2);
    return applications.codes().get(before + 1);
  }
}
