package io.lockstep.replication.pages;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ManualAgent;
import io.lockstep.core.Range;
import io.lockstep.core.Times;
import io.lockstep.core.patch.Patch;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.session.ReplicationOptions;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** When what waits for the kernel's pages goes on, a recall before all. */
class KernelPagesTest {
  private static final long INODE = 7;

  private final ManualAgent time = new ManualAgent();

  /** What the kernel was told to drop and has not. */
  private final Deque<Runnable> told = new ArrayDeque<>();

  private final MountSession session =
      new MountSession(
          (request, payload, timeoutNs, onReply) -> {},
          time,
          Times.DEFAULT,
          ReplicationOptions.DEFAULT,
          time::await);

  private final KernelPages pages = pages(CoherenceRules.PRODUCTION);
  private final List<String> wentOn = new ArrayList<>();

  private KernelPages pages(CoherenceRules rules) {
    return new KernelPages(session, rules, INODE, (inode, waiting, dropped) -> told.add(dropped));
  }

  private void dropFirst(String who) {
    pages.dropFirst(() -> wentOn.add(who));
    time.pass(0);
  }

  private void dropLast(String who) {
    pages.drop(() -> wentOn.add(who));
    time.pass(0);
  }

  private void kernelHasDropped() {
    told.remove().run();
    time.pass(0);
  }

  /** How long a read waits after a recall, if the lease then drains for so long. */
  private long readWaitsMs(long drainsMs) {
    pages.dropFirst(() -> pages.onDraining(true));
    kernelHasDropped();
    long beganNs = session.nowNs();
    session.schedule(drainsMs * 1_000_000, () -> pages.onDraining(false));
    session.schedule(1, () -> wentOn.add("spares " + pages.waiters().snapshot().reads().size()));
    pages.gate().pass(0, 4096);
    pages.gate().leave();
    return (session.nowNs() - beganNs) / 1_000_000;
  }

  @Test
  void fileThatMayBeMappedToWriteGetsNoPagesBetweenTheFirstDropAndTheRelease() {
    pages.kept().onOpenedToWrite();

    assertThat(readWaitsMs(300)).isEqualTo(300);
    assertThat(wentOn).containsExactly("spares 1");
    assertThat(readWaitsMs(60_000)).as("the members are away").isEqualTo(2_000);
  }

  @Test
  void firstDropWaitsForAReadThatHasPassedButNotForEver() {
    pages.kept().onOpenedToWrite();
    pages.gate().pass(0, 4096);
    dropFirst("recall");
    assertThat(told).isEmpty();

    pages.gate().leave();
    time.pass(0);
    kernelHasDropped();
    assertThat(wentOn).containsExactly("recall");

    pages.gate().pass(0, 4096);
    dropFirst("recall");
    time.advance(100);
    assertThat(told).hasSize(1);
  }

  @Test
  void readersOfOtherFilesGoOnUntilTheRelease() {
    assertThat(readWaitsMs(300)).isZero();
  }

  @Test
  @Tag("long")
  void fetchingPagesAgainBeforeTheReleaseIsCaught() {
    Patch.of(KernelPages.class, "gate.close(this::beginFirst);", "beginFirst();")
        .assertCaughtBy(() ->
            new KernelPagesTest()
                .fileThatMayBeMappedToWriteGetsNoPagesBetweenTheFirstDropAndTheRelease());
  }

  @Test
  void recallsThatComeTogetherWaitForOneDrop() {
    dropFirst("recall");
    dropFirst("the same recall");
    assertThat(told).hasSize(1);
    assertThat(wentOn).isEmpty();
    kernelHasDropped();
    assertThat(wentOn).containsExactly("recall", "the same recall");
  }

  @Test
  void recallGoesOnAtOnceWhileTheReleaseItselfWaits() {
    dropLast("release");
    dropFirst("recall");
    assertThat(wentOn).containsExactly("recall");
    assertThat(told).as("only the release tells the kernel").hasSize(1);
    kernelHasDropped();
    assertThat(wentOn).containsExactly("recall", "release");
  }

  @Test
  void recallWaitsAgainWhenTheReleaseIsOver() {
    dropLast("release");
    kernelHasDropped();
    dropFirst("recall");
    assertThat(wentOn).containsExactly("release");
    kernelHasDropped();
    assertThat(wentOn).containsExactly("release", "recall");
  }

  @Test
  void eachOfTwoLastDropsIsWaitedFor() {
    dropLast("lease that was lost");
    dropLast("release");
    kernelHasDropped();
    dropFirst("recall");
    assertThat(wentOn).containsExactly("lease that was lost", "recall");
    kernelHasDropped();
    assertThat(wentOn).endsWith("release");
  }

  @Test
  void recallGoesOnAfterASecondThoughTheKernelKeepsItsPages() {
    pages.countUse();
    dropFirst("recall");
    time.pass(TimeUnit.MILLISECONDS.toNanos(999));
    assertThat(wentOn).isEmpty();
    time.pass(TimeUnit.MILLISECONDS.toNanos(1));
    assertThat(wentOn).containsExactly("recall");
    assertThat(pages.mayBeThere()).as("they go with the release").isTrue();
  }

  /** How many calls are in the kernel after a new read has arrived every ms for a while. */
  private int callsWhileReadsArrive(KernelPages of) {
    told.clear();
    of.drop(() -> {});
    for (long page = 0; page < 60; page++) {
      of.waiters().addRead(new Object(), new Range(page * 4096, (page + 1) * 4096));
      time.pass(TimeUnit.MILLISECONDS.toNanos(1));
    }
    time.pass(TimeUnit.MILLISECONDS.toNanos(40));
    return told.size();
  }

  @Test
  void kernelIsToldAgainWhenNoMoreReadsArrive() {
    assertThat(callsWhileReadsArrive(pages)).isEqualTo(2);
  }

  @Test
  void mutantThatTellsItForEachNewReadKeepsMoreThreadsThere() {
    CoherenceRules hasty =
        new CoherenceRules() {
          @Override
          public boolean mustTellAgain(boolean others, boolean settled, boolean again) {
            return others || again;
          }
        };
    assertThat(callsWhileReadsArrive(pages(hasty))).isGreaterThan(3);
  }
}
