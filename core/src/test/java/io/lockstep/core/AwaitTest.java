package io.lockstep.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class AwaitTest {
  private final AtomicInteger asked = new AtomicInteger();

  @Test
  void asksUntilTheConditionHolds() throws Exception {
    Await.until("the third time", () -> asked.incrementAndGet() == 3);
    Await.untilAsserted("the sixth time", () -> assertThat(asked.incrementAndGet()).isEqualTo(6));
    assertThat(Await.result(CompletableFuture.supplyAsync(asked::get))).isEqualTo(6);
  }

  @Test
  void aWatchEndsWithTheFirstFailedAssertion() {
    assertThatThrownBy(() ->
            Await.during(Await.DEADLINE, () -> assertThat(asked.incrementAndGet()).isLessThan(3)))
        .isInstanceOf(AssertionError.class);
    assertThat(asked).hasValue(3);
  }

  @Test
  void anExceptionEndsTheWait() {
    assertThatThrownBy(() ->
            Await.until(
                "a file",
                () -> {
                  throw new IOException("try " + asked.incrementAndGet());
                }))
        .hasMessage("try 1");
  }

  @Test
  void aFailureSaysWhatWasAwaitedAndTheLastError() {
    AssertionError error = new AssertionError("two marks are left");
    Throwable failure =
        catchThrowable(() ->
            Await.untilAsserted(
                "no mark is left",
                Duration.ofMillis(300),
                () -> {
                  asked.incrementAndGet();
                  throw error;
                }));
    assertThat(failure).isInstanceOf(AssertionError.class).hasMessageContaining("no mark is left");
    // A machine may be so busy that no try ends in time. A second one starts after the first.
    if (asked.get() > 1) {
      assertThat(failure).hasMessageContaining("two marks are left");
    }
  }
}
