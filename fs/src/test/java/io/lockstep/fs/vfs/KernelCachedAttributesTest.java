package io.lockstep.fs.vfs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.ManualAgent;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.names.CachedEntries;
import io.lockstep.fs.names.KernelCachedAttributes;
import io.lockstep.fs.names.NameCache;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.NamesGrant;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.RecallNames;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that the kernel drops the attributes that it keeps, before their lease is released. */
class KernelCachedAttributesTest {
  private static final long TOP = 9;
  private static final long TERM = 1;
  private static final ByteString X = ByteString.copyFromUtf8("x");
  private static final Attributes DIRECTORY = attributes(10, FileType.DIRECTORY);
  private static final Attributes FILE = attributes(20, FileType.REGULAR);
  private static final String RELEASE = "release";

  private final ManualAgent time = new ManualAgent();

  /** What the kernel was told to drop, and the messages to lockd, in order. */
  private final List<Object> told = new ArrayList<>();

  private Names names;

  private static Attributes attributes(long inode, FileType type) {
    return Attributes.newBuilder().setInode(inode).setType(type).setNlink(1).build();
  }

  private void lendBoth(NameCache cache) {
    names = new Names(time, Times.DEFAULT, request -> told.add(RELEASE), null, cache);
    names.onOutdated(told::add);
    names.onRenewed(time.nowNs(), TERM, List.of());
    cache.onWalked(
        names.ask(TOP, true), X, DIRECTORY, NamesGrant.newBuilder().setFound(true).build());
    found(DIRECTORY.getInode(), FILE);
    assertThat(names.lend(DIRECTORY)).isPositive();
    assertThat(names.lend(FILE)).isPositive();
  }

  private void lendBoth() {
    lendBoth(new NameCache(1 << 20));
  }

  private void found(long directory, Attributes file) {
    NamesGrant grant = NamesGrant.newBuilder().setAsked(true).build();
    names.cache().onWalked(names.ask(directory, false), X, file, grant);
    names.release();
  }

  private void recall() {
    RecallNames.Builder recall =
        RecallNames.newBuilder().setDirectory(DIRECTORY.getInode()).setLease(Long.MAX_VALUE);
    names.onPush(Push.newBuilder().setRecallNames(recall).build());
  }

  @Test
  void recallDropsTheDirectoryAndItsFilesFirst() {
    lendBoth();
    recall();
    assertThat(told).containsExactlyInAnyOrder(10L, 20L, RELEASE).endsWith(RELEASE);
    assertThat(names.lend(FILE)).isZero();
  }

  @Test
  void fullCacheDropsThemBeforeItReleasesTheirLease() {
    lendBoth(new NameCache(3 * CachedEntries.EMPTY_BYTES));
    found(11, attributes(21, FileType.REGULAR));
    assertThat(told).containsExactlyInAnyOrder(10L, 20L, RELEASE).endsWith(RELEASE);
  }

  @Test
  void oldestCachedEntryIsTakenBackWhenThereAreTooMany() {
    KernelCachedAttributes lent = new KernelCachedAttributes();
    LongStream.rangeClosed(1, KernelCachedAttributes.LENT_MAX).forEach(lent::lend);
    lent.lend(1);
    assertThat(lent.outdated()).isEmpty();
    lent.lend(KernelCachedAttributes.LENT_MAX + 1);
    assertThat(lent.outdated()).containsOnlyKeys(2L);
  }

  @Test
  void newLockdDropsAll() {
    lendBoth();
    names.onRenewed(time.nowNs(), TERM + 1, List.of());
    assertThat(told).containsExactlyInAnyOrder(10L, 20L);
  }

  @Test
  void endOfTheSessionDropsAll() {
    lendBoth();
    names.onSessionEnded("cut off");
    assertThat(told).containsExactlyInAnyOrder(10L, 20L);
  }

  @Test
  void changeWithUnknownOutcomeDropsItsFile() {
    lendBoth();
    Request.Builder chmod =
        Request.newBuilder().setSetAttributes(SetAttributes.newBuilder().setInode(FILE.getInode()));
    NameChanges.Execution unanswered =
        pending -> {
          throw new Outcome(ErrorCode.TIMED_OUT, "no answer");
        };
    assertThatThrownBy(() -> new NameChanges(null, names, inode -> {}).run(chmod, unanswered))
        .isInstanceOf(Outcome.class);
    assertThat(told).containsExactly(20L);
  }

  /** The recall of its old directory would no longer find the file. */
  @Test
  void fileIsDroppedWhenItIsFoundElsewhereButNotWhenItIsFoundAgain() {
    lendBoth();
    found(DIRECTORY.getInode(), FILE.toBuilder().build());
    assertThat(told).isEmpty();
    found(11, FILE);
    assertThat(told).containsExactly(20L);
  }

  @Test
  void writeTakesThemFromTheKernelAndLeavesThemInTheCache() {
    lendBoth();
    names.takeBack(FILE.getInode());
    names.takeBack(FILE.getInode());
    assertThat(told).containsExactly(20L);
    assertThat(names.attributes(FILE.getInode())).isEqualTo(FILE);
  }

  @Test
  void sizeThatOnlyThisMountKnowsIsNotLent() {
    lendBoth();
    assertThat(names.lend(FILE.toBuilder().setSize(1).build())).isZero();
  }

  @Test
  void nothingIsLentForLongerThanTheLeaseLives() {
    lendBoth();
    long endNs = time.nowNs() + Times.DEFAULT.holderLifeNs();
    while (time.nowNs() < endNs) {
      assertThat(time.nowNs() + names.lend(FILE)).isLessThan(endNs);
      time.advance(TimeUnit.SECONDS.toMillis(1) / 10);
    }
  }

  @Test
  void recallTellsTheKernelWhatAnotherThreadIsAboutToTellIt() {
    assertThat(toldWhenARecallOvertakes()).containsSubsequence(20L, RELEASE);
  }

  @Test
  @Tag("long")
  void mutantThatLeavesThatToTheOtherThreadIsCaught() {
    Patch mutant =
        Patch.of(
            "io.lockstep.fs.names.NameCache",
            "outdated = lent.outdated();",
            "outdated = lent.outdated(); lent.onDropped(outdated);");
    mutant.run(() -> {
      KernelCachedAttributesTest test = new KernelCachedAttributesTest();
      assertThat(test.toldWhenARecallOvertakes()).containsExactly(10L, RELEASE, 20L);
    });
  }

  private List<Object> toldWhenARecallOvertakes() {
    lendBoth(new NameCache(1 << 20));
    AtomicBoolean overtaken = new AtomicBoolean();
    names.onOutdated(inode -> {
      if (!overtaken.getAndSet(true)) {
        recall();
      }
      told.add(inode);
    });
    names.touched(FILE.getInode());
    return told;
  }
}
