package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.ReturnStage.begin;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** How long a silent member holds up the files of a dead mount (P1, P5). Its timeout is 4 s. */
class SettlingBesideSilenceTest {
  private static final String SETTLER = "io.lockstep.metadata.server.sets.MasterSettler";
  private static final String WAIT = "the wait after the session's end";

  @Test
  @Tag("long")
  void queuedFilesWaitForASilentMemberOnlyOnce() {
    settleManyFiles();
    for (Patch bug :
        List.of(
            Patch.of(SETTLER, "&& board.epoch(set) <= config.epoch()", ""),
            Patch.of(SETTLER, "ports.after(RETRY_NS, this::maybeLeave);", "maybeLeave();"))) {
      assertThat(bug.assertCaughtBy(SettlingBesideSilenceTest::settleManyFiles)).contains(WAIT);
    }
  }

  private static void settleManyFiles() {
    try (ReturnStage it = new ReturnStage(3, Variants.production()) {}) {
      // The master settles 16 files at once.
      List<Long> files = dieWriting(it, 20);
      // The member falls silent so late that only settling can notice it.
      awaitTheEnd(it);
      silenceAMember(it);

      assertThat(waitToRead(it, files))
          .as(WAIT)
          .isBetween(Duration.ofSeconds(3), Duration.ofSeconds(6));
    }
  }

  @Test
  @Tag("long")
  void sweepDoesNotWaitForAMemberThatIsKnownToBeSilent() {
    loseTheLeaderToo();
    Patch bug = Patch.of("io.lockstep.metadata.server.sets.DirtyFiles", "silent == null", "true");
    assertThat(bug.assertCaughtBy(SettlingBesideSilenceTest::loseTheLeaderToo)).contains(WAIT);
  }

  private static void loseTheLeaderToo() {
    try (ReturnStage it = new ReturnStage(3, Variants.production()) {}) {
      List<Long> files = dieWriting(it, 1);
      silenceAMember(it);
      it.restartMaster(0);
      it.pass(2);
      awaitTheEnd(it);

      assertThat(waitToRead(it, files)).as(WAIT).isLessThan(Duration.ofSeconds(2));
    }
  }

  /** Returns the other mount's handles of the files. */
  private static List<Long> dieWriting(ReturnStage it, int count) {
    List<String> names = IntStream.range(0, count).mapToObj(i -> "file" + i).toList();
    List<Long> theirs = names.stream().map(file -> it.open(it.other, file)).toList();
    for (long handle : names.stream().map(file -> it.open(it.away, file)).toList()) {
      it.run(it.away, () -> Applications.write(it.away, handle, "dirty"));
    }
    it.away.host().crash();
    return theirs;
  }

  private static void silenceAMember(ReturnStage it) {
    it.cluster.storages().get(2).host().pause(Duration.ofMinutes(1).toNanos());
  }

  private static void awaitTheEnd(ReturnStage it) {
    it.cluster.await("the end of the session", 15, () -> !it.isOpen(it.away.session()));
  }

  private static Duration waitToRead(ReturnStage it, List<Long> handles) {
    long endedNs = it.cluster.time().nowNs();
    for (long handle : handles) {
      assertThat(it.end(begin(it.other, () -> Applications.read(it.other, handle))))
          .isEqualTo("dirty");
    }
    return Duration.ofNanos(it.cluster.time().nowNs() - endedNs);
  }
}
