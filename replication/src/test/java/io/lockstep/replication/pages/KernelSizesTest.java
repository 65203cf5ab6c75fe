package io.lockstep.replication.pages;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ManualAgent;
import io.lockstep.core.Range;
import java.util.Set;
import org.junit.jupiter.api.Test;

class KernelSizesTest {
  private static final long NODE = 7;

  private final ManualAgent time = new ManualAgent();
  private final KernelSizes sizes = new KernelSizes(time, Set::of);

  private boolean mayIgnore(long size) {
    return sizes.mayIgnore(NODE, size, time.nowNs());
  }

  private void passSecond() {
    time.advance(1000);
  }

  @Test
  void sizeThatTheKernelWasToldNeedsNoNotice() {
    sizes.told(NODE, 100);
    assertThat(mayIgnore(100)).isFalse();
  }

  @Test
  void firstAnswerWithALargerSizeMayBeOvertaken() {
    sizes.told(NODE, 0);
    passSecond();
    assertThat(mayIgnore(100)).isTrue();
  }

  @Test
  void answerBesideAWriteMayBeIgnored() {
    sizes.writeBegins(NODE, 0);
    assertThat(mayIgnore(100)).isTrue();
    sizes.raised(NODE, 100);
    assertThat(mayIgnore(100)).isFalse();
    assertThat(mayIgnore(101)).isTrue();
  }

  @Test
  void answerSoonAfterAWriteMayBeIgnored() {
    sizes.told(NODE, 51);
    sizes.writeBegins(NODE, 0);
    sizes.writeEnded(NODE, 50);
    assertThat(mayIgnore(50)).as("the kernel wrote so far itself").isFalse();
    assertThat(mayIgnore(51)).isTrue();
    passSecond();
    assertThat(mayIgnore(51)).isFalse();
  }

  @Test
  void answerThatTookLongMayBeIgnoredForWhatChangedMeanwhile() {
    sizes.told(NODE, 51);
    long askedNs = time.nowNs();
    sizes.writeBegins(NODE, 0);
    sizes.writeEnded(NODE, 50);
    passSecond();
    passSecond();
    assertThat(mayIgnore(51)).isFalse();
    assertThat(sizes.mayIgnore(NODE, 51, askedNs)).isTrue();
  }

  @Test
  void failedWriteLeavesTheSizeUnknown() {
    sizes.writeBegins(NODE, 0);
    sizes.writeEnded(NODE, KernelSizes.FAILED);
    assertThat(mayIgnore(1)).isTrue();
  }

  @Test
  void answerBesideAnotherWithAnotherSizeMayBeIgnored() {
    sizes.told(NODE, 10);
    assertThat(mayIgnore(10)).isFalse();
    sizes.told(NODE, 20);
    assertThat(mayIgnore(20)).isTrue();
  }

  @Test
  void fileThatBecameShorterIsNoLongerKnownToBeLong() {
    sizes.writeBegins(NODE, 0);
    sizes.writeEnded(NODE, 100);
    sizes.told(NODE, 0);
    assertThat(mayIgnore(60)).isTrue();
  }

  private boolean writeDrops(long end) {
    sizes.writeBegins(NODE, end);
    boolean drops = sizes.takeDoubt(NODE);
    sizes.writeEnded(NODE, end);
    return drops;
  }

  @Test
  void fileThatOnlyThisMountWritesIsNeverInDoubt() {
    sizes.told(NODE, 100);
    assertThat(writeDrops(5000)).isFalse();
    sizes.read(NODE, new Range(0, 5000), true);
    sizes.writeBegins(NODE, 9000);
    assertThat(sizes.hasGrownElsewhere(NODE, 9000)).as("a stat beside the write").isFalse();
    sizes.told(NODE, 5000);
    sizes.writeEnded(NODE, 9000);
    assertThat(writeDrops(20_000)).isFalse();
  }

  @Test
  void bytesBehindTheKnownSizeMakeOneWriteDropThePages() {
    sizes.told(NODE, 100);
    sizes.read(NODE, new Range(0, 1024), true);
    assertThat(writeDrops(2048)).isTrue();
    assertThat(writeDrops(3000)).isFalse();
  }

  @Test
  void sizeIsHeldBackUntilTheWriteUnderWayHasDroppedThePages() {
    sizes.told(NODE, 100);
    sizes.read(NODE, new Range(0, 1024), true);
    sizes.writeBegins(NODE, 2048);
    assertThat(sizes.takeDoubt(NODE)).isTrue();
    assertThat(sizes.hasGrownElsewhere(NODE, 2048)).isTrue();
    sizes.settled(NODE, 2048);
    assertThat(sizes.hasGrownElsewhere(NODE, 2048)).isFalse();
  }

  @Test
  void writeAfterANewSizeMayHaveBegunBeforeIt() {
    sizes.told(NODE, 100);
    sizes.told(NODE, 1024);
    assertThat(writeDrops(600)).isTrue();
  }

  @Test
  void failedWriteLeavesThePagesInDoubt() {
    sizes.told(NODE, 100);
    sizes.writeBegins(NODE, 2048);
    sizes.writeEnded(NODE, KernelSizes.FAILED);
    assertThat(writeDrops(2048)).isTrue();
  }

  @Test
  void ownTruncateReadsBehindTheEndAndListingsCostNoPages() {
    sizes.told(NODE, 100);
    assertThat(writeDrops(200)).isFalse();
    sizes.settled(NODE, 9000);
    sizes.read(NODE, new Range(20_000, 20_000), true);
    passSecond();
    for (long node = NODE + 1; node < 10_000; node++) {
      sizes.told(node, 10);
    }
    assertThat(writeDrops(300)).isFalse();
  }

  @Test
  void fileThatWasForgottenIsInDoubt() {
    assertThat(writeDrops(600)).isTrue();
  }

  @Test
  void manyFilesThatWereWrittenLongAgoAreForgotten() {
    for (long node = 1; node < 20_000; node++) {
      sizes.writeBegins(node, 10);
      sizes.writeEnded(node, 10);
      if (node % 1000 == 0) {
        passSecond();
      }
    }
    assertThat(sizes.count()).isLessThan(8192);
  }

  @Test
  void readAheadFailsOnceIfTheFileIsShorterThanTheKernelKnows() {
    Range ahead = new Range(0, 65_536);
    sizes.told(NODE, 65_000);
    assertThat(sizes.refusesReadAhead(NODE, ahead, 65_000)).isFalse();
    assertThat(sizes.refusesReadAhead(NODE, ahead, 100)).isTrue();
    assertThat(sizes.refusesReadAhead(NODE, new Range(0, 16_384), 100))
        .as("the second read")
        .isFalse();
    sizes.told(NODE, 65_000);
    assertThat(sizes.refusesReadAhead(NODE, ahead, 100)).as("shortened again").isTrue();
  }

  @Test
  void readCountsBeforeItsAnswerAndOnlyOnce() {
    assertThat(sizes.takeReads(NODE)).isFalse();
    sizes.readBegins(NODE);
    assertThat(sizes.takeReads(NODE)).isTrue();
    assertThat(sizes.takeReads(NODE)).isFalse();
  }
}
