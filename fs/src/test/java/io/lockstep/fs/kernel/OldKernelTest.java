package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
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
    kernel = new OldKernel();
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
  void directReadSeesAStore() throws Outcome {
    cache("old.");
    kernel.storeThroughMapping(3, '!');
    assertThat(kernel.readDirectly(direct)).isEqualTo("old!");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void storeThatIsOnItsWayIsData(boolean crowded) throws Outcome {
    kernel.crowded = crowded;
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
    assertThat(kernel.drops).isZero();
  }

  /** The kernel has locked the page for a read, which it sends only after an answer. */
  @Test
  void writesDoNotAllWaitForAReadThatIsQueuedBehindThem() throws Exception {
    kernel.writesBackItself = true;
    cache("old");
    Semaphore answers = new Semaphore(0);
    kernel.atAnswer = answers::release;
    kernel.pageLock.acquire();
    for (int i = 0; i <= BypassedPages.PATIENT_MAX; i++) {
      new Thread(() -> OldKernel.run(() -> kernel.write(direct, 0, "new"))).start();
    }
    answers.acquire();
    assertThat(answers.availablePermits()).isZero();
    kernel.pageLock.release();
    assertThat(answers.tryAcquire(BypassedPages.PATIENT_MAX, 1, TimeUnit.MINUTES)).isTrue();
    assertThat(kernel.drops).as("all but the first share a drop").isEqualTo(2);
  }
}
