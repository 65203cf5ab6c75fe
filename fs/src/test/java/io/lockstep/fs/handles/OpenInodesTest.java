package io.lockstep.fs.handles;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Threads;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class OpenInodesTest {
  private static final long INODE = 5;

  private final OpenInodes inodes = new OpenInodes(Threads.REAL);

  private static long in(long ms) {
    return System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(ms);
  }

  @Test
  void onlyTheFirstTellsTheMaster() throws Outcome {
    assertThat(inodes.enter(INODE, in(Await.DEADLINE.toMillis()))).isTrue();
    inodes.registered(INODE);
    assertThat(inodes.enter(INODE, in(Await.DEADLINE.toMillis()))).isFalse();
  }

  @Test
  void comingBackBeforeTheMasterHearsOfTheEndCostsNothing() throws Exception {
    inodes.enter(INODE, in(Await.DEADLINE.toMillis()));
    inodes.registered(INODE);
    inodes.leave(INODE);
    assertThat(inodes.enter(INODE, in(Await.DEADLINE.toMillis()))).isFalse();
    assertThat(inodes.takeDue(10)).isEmpty();
    assertThat(inodes.all()).containsExactly(INODE);
  }

  @Test
  void whoComesWhileTheMasterIsToldWaitsAndRegistersAnew() throws Exception {
    inodes.enter(INODE, in(Await.DEADLINE.toMillis()));
    inodes.registered(INODE);
    inodes.leave(INODE);
    List<Long> due = inodes.takeDue(10);
    assertThat(due).containsExactly(INODE);
    Outcome late = catchThrowableOfType(Outcome.class, () -> inodes.enter(INODE, in(20)));
    assertThat(late.code()).isEqualTo(ErrorCode.TIMED_OUT);
    CompletableFuture<Boolean> waiter =
        CompletableFuture.supplyAsync(() -> {
          try {
            return inodes.enter(INODE, in(Await.DEADLINE.toMillis()));
          } catch (Outcome e) {
            throw new IllegalStateException(e);
          }
        });
    inodes.closed(due);
    assertThat(Await.result(waiter)).isTrue();
  }

  @Test
  void aFailedRegistrationLeavesNothingBehind() throws Outcome {
    inodes.enter(INODE, in(Await.DEADLINE.toMillis()));
    inodes.abandon(INODE, false);
    assertThat(inodes.all()).isEmpty();
    assertThat(inodes.enter(INODE, in(Await.DEADLINE.toMillis()))).isTrue();
  }

  /** The master would count the file as open until the mount ends. */
  @Test
  void anUnansweredRegistrationIsClosed() throws Outcome {
    inodes.enter(INODE, in(Await.DEADLINE.toMillis()));
    inodes.abandon(INODE, true);
    assertThat(inodes.takeDue(10)).containsExactly(INODE);
  }

  /** The master would delete the file with its last name, although it is open. */
  @Test
  void anUnansweredRegistrationDoesNotCountForTheNextOpen() throws Outcome {
    inodes.enter(INODE, in(Await.DEADLINE.toMillis()));
    inodes.abandon(INODE, true);
    assertThat(inodes.enter(INODE, in(Await.DEADLINE.toMillis()))).isTrue();
    assertThat(inodes.takeDue(10)).isEmpty();
    inodes.abandon(INODE, false);
    assertThat(inodes.takeDue(10)).containsExactly(INODE);
  }

  @Test
  void whoFindsAFileBeforeItsMakerHearsOfItIsCountedBeside() throws Exception {
    assertThat(inodes.enter(INODE, in(Await.DEADLINE.toMillis()))).isTrue();
    assertThat(inodes.enterCreated(INODE, inodes.reports())).isTrue();
    inodes.leave(INODE);
    assertThat(inodes.takeDue(10)).isEmpty();
    inodes.registered(INODE);
    inodes.leave(INODE);
    assertThat(inodes.takeDue(10)).containsExactly(INODE);
  }

  @Test
  void whatItsMakerHasOpenStaysWhenAnotherIsRefused() throws Exception {
    assertThat(inodes.enter(INODE, in(Await.DEADLINE.toMillis()))).isTrue();
    assertThat(inodes.enterCreated(INODE, inodes.reports())).isTrue();
    inodes.abandon(INODE, false);
    assertThat(inodes.all()).containsExactly(INODE);
    inodes.leave(INODE);
    assertThat(inodes.takeDue(10)).containsExactly(INODE);
  }

  @Test
  void whatWasFoundAndClosedBeforeItsMakerHearsOfItIsRegisteredAnew() throws Exception {
    inodes.enter(INODE, in(Await.DEADLINE.toMillis()));
    inodes.registered(INODE);
    inodes.leave(INODE);
    List<Long> due = inodes.takeDue(10);
    assertThat(inodes.enterCreated(INODE, inodes.reports())).isFalse();
    inodes.closed(due);
    assertThat(inodes.enter(INODE, in(Await.DEADLINE.toMillis()))).isTrue();
  }

  @Test
  void closeThatHasEndedBeforeTheMakerHearsOfItsFileCountsToo() throws Exception {
    long before = inodes.reports();
    inodes.enter(INODE, in(Await.DEADLINE.toMillis()));
    inodes.registered(INODE);
    inodes.leave(INODE);
    inodes.closed(inodes.takeDue(10));

    assertThat(inodes.enterCreated(INODE, before)).isFalse();
    assertThat(inodes.enterCreated(INODE + 1, before)).isTrue();
  }
}
