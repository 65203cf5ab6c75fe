package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.replication.pages.CoherenceRules;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the descriptors and mappings of one file agree under an {@link OldKernel}. */
class OldKernelTest {
  private OldKernel kernel;
  private long direct;
  private long appending;

  @BeforeEach
  void open() throws Outcome {
    openWith(CoherenceRules.PRODUCTION);
  }

  private void openWith(CoherenceRules rules) throws Outcome {
    kernel = new OldKernel(rules);
    direct = kernel.open(OldKernel.DIRECT);
    appending = kernel.open(OldKernel.APPEND);
  }

  @AfterEach
  void close() {
    kernel.close();
  }

  private void cache(String text) throws Outcome {
    kernel.write(direct, 0, text);
    assertThat(kernel.read()).isEqualTo(text);
  }

  @Test
  void appendCanBeReadWhenItIsAnswered() throws Outcome {
    cache("one");
    kernel.atAnswer = () -> assertThat(kernel.read()).isEqualTo("onetwo");
    kernel.write(appending, Files.APPEND, "two");
  }

  @Test
  void sizeOfAnUnansweredAppendShowsNoZeros() throws Outcome {
    cache("one");
    kernel.afterStore =
        () -> {
          kernel.caches.attributes(0, kernel.node, true);
          assertThat(kernel.read()).isEqualTo("onetwo");
        };
    kernel.write(appending, Files.APPEND, "two");
  }

  @Test
  void readThatOvertakesAWriteLeavesNoOldPage() throws Outcome {
    cache("old");
    kernel.writePage(
        OldKernel.READER + 1,
        "new",
        () -> {
          kernel.open(OpenMode.READ_WRITE);
          kernel.read();
        });
    assertThat(kernel.read()).isEqualTo("new");
  }

  @Test
  @Tag("long")
  void keepingAnOvertakenPageIsCaught() throws Outcome {
    CoherenceRules mutant =
        new CoherenceRules() {
          @Override
          public boolean dropsOvertakenPages() {
            return false;
          }
        };
    assertCaught(mutant, this::readThatOvertakesAWriteLeavesNoOldPage);
  }

  @Test
  void threadKeepsThePageThatItReadsAndThenWrites() throws Outcome {
    cache("old");
    kernel.drops.clear();
    kernel.writePage(OldKernel.READER, "new", () -> {});
    assertThat(kernel.drops).isEmpty();
  }

  @Test
  void appendKeepsAnEarlierStore() throws Outcome {
    cache("one");
    kernel.storeThroughMapping(0, 'O');
    kernel.write(appending, Files.APPEND, "two");
    kernel.msync();
    assertThat(kernel.readDirectly(direct)).isEqualTo("Onetwo");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void laterStoreDoesNotUndoADirectWrite(boolean writesBackItself) throws Outcome {
    kernel.writesBackItself = writesBackItself;
    cache("old.");
    kernel.write(direct, 0, "new");
    assertThat(kernel.read()).isEqualTo("new.");
    kernel.storeThroughMapping(3, '!');
    kernel.msync();
    assertThat(kernel.readDirectly(direct)).isEqualTo("new!");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void earlierStoreDoesNotUndoADirectWrite(boolean onItsWay) throws Outcome {
    cache("old.");
    kernel.storeThroughMapping(3, '!');
    if (onItsWay) {
      kernel.beginWriteBack();
    }
    kernel.write(direct, 0, "new");
    kernel.msync();
    assertThat(kernel.readDirectly(direct)).isEqualTo("new!");
  }

  @Test
  void queuedWriteBackDoesNotUndoADirectWrite() throws Outcome {
    queueWriteBack();
    kernel.write(direct, 0, "new");
    kernel.msync();
    assertThat(kernel.readDirectly(direct)).isEqualTo("new!");
  }

  @Test
  void directReadSeesAQueuedWriteBack() throws Outcome {
    queueWriteBack();
    assertThat(kernel.readDirectly(direct)).isEqualTo("old!");
  }

  @Test
  void writeOfAnUnusedPageDoesNotWaitForTheQueue() throws Outcome {
    queueWriteBack();
    kernel.write(direct, OldKernel.PAGE, "new");
    assertThat(kernel.crowdedLooks).isEqualTo(2);
  }

  private void queueWriteBack() throws Outcome {
    cache("old.");
    kernel.storeThroughMapping(3, '!');
    kernel.beginWriteBack();
    kernel.crowdedLooks = 2;
  }

  @Test
  void directReadSeesAStore() throws Outcome {
    cache("old.");
    kernel.storeThroughMapping(3, '!');
    assertThat(kernel.readDirectly(direct)).isEqualTo("old!");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void storeThatIsOnItsWayIsData(boolean crowded) throws Outcome {
    kernel.crowdedLooks = crowded ? 1 : 0;
    kernel.grow(OldKernel.PAGE);
    kernel.storeThroughMapping(0, 'x');
    kernel.beginWriteBack();
    assertThat(kernel.caches.seek(kernel.node, kernel.plain, 0, false)).isZero();
    assertThat(kernel.caches.seek(kernel.node, kernel.plain, 0, true)).isEqualTo(OldKernel.PAGE);
  }

  @Test
  void fileWithoutPagesCostsNoDrop() throws Outcome {
    cache("old");
    kernel.write(kernel.open(OldKernel.APPEND), Files.APPEND, "er");
    kernel.write(kernel.open(OldKernel.DIRECT), 0, "new");
    assertThat(kernel.drops).isEmpty();
  }

  /** The kernel has locked the first page for a read, which it sends only after an answer. */
  private CompletableFuture<Void> writeBesideLockedPage(long handle, long offset) throws Exception {
    kernel.pageLock.acquire();
    return beginWrite(handle, offset);
  }

  private CompletableFuture<Void> beginWrite(long handle, long offset) {
    String text = "n".repeat(OldKernel.PAGE + 1);
    return CompletableFuture.runAsync(
        () -> OldKernel.run(() -> kernel.write(handle, offset, text)),
        run -> new Thread(run).start());
  }

  @Test
  void writeDropsItsOtherPagesAndDoesNotWaitForAReadBehindIt() throws Exception {
    kernel.writesBackItself = true;
    cache("old");
    kernel.atAnswer =
        () -> assertThat(kernel.drops).contains(new Range(OldKernel.PAGE, 2 * OldKernel.PAGE));
    writeBesideLockedPage(direct, 0).get();
  }

  @Test
  void writeWaitsForAReadThatMayBringOldBytes() throws Exception {
    waitsForEarlierRead(600);
  }

  private void waitsForEarlierRead(long watchedMs) throws Exception {
    kernel.writesBackItself = true;
    Runnable ended =
        kernel.caches.beforeRead(0, kernel.node, kernel.plain, new Range(0, OldKernel.PAGE), false);
    CompletableFuture<Void> write = writeBesideLockedPage(direct, 0);
    assertWaits(write, watchedMs);
    ended.run();
    write.get();
  }

  @Test
  void appendWaitsForAPageThatIsBeingWrittenBack() throws Exception {
    waitsForWriteBack(600);
  }

  @Test
  void overwriteWaitsForALockedPageThatMayBeMapped() throws Exception {
    cache("old");
    kernel.afterStore = kernel.pageLock::acquireUninterruptibly;
    CompletableFuture<Void> write = beginWrite(direct, 0);
    assertWaits(write, 600);
    kernel.pageLock.release();
    write.get();
  }

  private void waitsForWriteBack(long watchedMs) throws Exception {
    cache("old");
    kernel.storeThroughMapping(0, 'O');
    CompletableFuture<Void> write = writeBesideLockedPage(appending, Files.APPEND);
    assertWaits(write, watchedMs);
    kernel.pageLock.release();
    write.get();
  }

  private static void assertWaits(CompletableFuture<Void> write, long watchedMs) {
    assertThatThrownBy(() -> write.get(watchedMs, TimeUnit.MILLISECONDS))
        .isInstanceOf(TimeoutException.class);
  }

  private void assertCaught(CoherenceRules mutant, ThrowingCallable test) throws Outcome {
    close();
    openWith(mutant);
    assertThatThrownBy(test).isInstanceOf(AssertionError.class);
  }

  @Test
  @Tag("long")
  void keepingBypassedPagesIsCaught() throws Outcome {
    CoherenceRules mutant =
        new CoherenceRules() {
          @Override
          public boolean dropsBypassedPages() {
            return false;
          }
        };
    assertCaught(mutant, this::appendCanBeReadWhenItIsAnswered);
    assertCaught(mutant, () -> laterStoreDoesNotUndoADirectWrite(true));
  }

  @Test
  @Tag("long")
  void overtakingAQueuedWriteBackIsCaught() throws Outcome {
    CoherenceRules mutant =
        new CoherenceRules() {
          @Override
          public boolean awaitsQueuedWriteBacks() {
            return false;
          }
        };
    assertCaught(mutant, this::queuedWriteBackDoesNotUndoADirectWrite);
    assertCaught(mutant, this::directReadSeesAQueuedWriteBack);
  }

  @Test
  @Tag("long")
  void keepingTheOldEndIsCaught() throws Outcome {
    CoherenceRules mutant =
        new CoherenceRules() {
          @Override
          public boolean dropsOldEnd() {
            return false;
          }
        };
    assertCaught(mutant, this::sizeOfAnUnansweredAppendShowsNoZeros);
  }

  @Test
  @Tag("long")
  void sparingEveryLockedPageIsCaught() throws Outcome {
    CoherenceRules mutant =
        new CoherenceRules() {
          @Override
          public boolean sparesLockedPages(boolean earlierRead, boolean mayBeDirty) {
            return true;
          }
        };
    assertCaught(mutant, () -> waitsForEarlierRead(20_000));
    assertCaught(mutant, () -> waitsForWriteBack(20_000));
  }

  @Test
  void leavingTheWriteBackToAnOldKernelIsCaught() {
    kernel.writesBackItself = true;
    assertThatThrownBy(this::directReadSeesAStore).isInstanceOf(AssertionError.class);
  }

  @Test
  void overtakingAWriteBackIsCaught() {
    kernel.awaitsCopies = false;
    assertThatThrownBy(() -> storeThatIsOnItsWayIsData(false)).isInstanceOf(Outcome.class);
  }
}
