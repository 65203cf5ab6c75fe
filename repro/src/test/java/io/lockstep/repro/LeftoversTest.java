package io.lockstep.repro;

import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import jnr.ffi.Memory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A thread that serves the whole process may start late. Every other new thread is a leak. */
class LeftoversTest {
  private static final Leftovers NO_THREADS = new Leftovers(Set.of(), 0);

  /** The real threads, so that this test fails if a library renames its own. */
  @Test
  void threadsThatLibrariesStartOnFirstUseAreNoLeak() {
    Memory.allocateDirect(jnr.ffi.Runtime.getSystemRuntime(), Long.BYTES);
    new CompletableFuture<>().completeOnTimeout(null, 1, TimeUnit.MILLISECONDS).join();
    Set<Thread> started =
        Thread.getAllStackTraces().keySet().stream()
            .filter(thread -> thread.getName().matches("jnr.*|.*commonPool-delay.*"))
            .collect(toSet());

    assertThat(started).hasSize(2);
    assertThat(NO_THREADS.leakedOf(started)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "log-1-1, log-12-1, log-N-N",
    "jnr.ffi.util.ref.internal.Finalizer, jnr.ffi.util.ref.internal.Finalizer, jnr.ffi.util.ref.internal.Finalizer"
  })
  void secondThreadOfSuchAKindIsALeak(String firstName, String secondName, String kind) {
    Thread first = named(firstName);
    Set<Thread> both = Set.of(first, named(secondName));

    assertThat(NO_THREADS.leakedOf(Set.of(first))).isEmpty();
    assertThat(NO_THREADS.leakedOf(both)).containsExactly(entry(kind, 2L));
    assertThat(new Leftovers(Set.of(first), 0).leakedOf(both)).containsExactly(entry(kind, 1L));
  }

  @Test
  void singleThreadOfAMountIsALeak() {
    Set<Thread> running = Stream.of("log-1-1", "fuse-3").map(LeftoversTest::named).collect(toSet());
    assertThat(NO_THREADS.leakedOf(running)).containsExactly(entry("fuse-N", 1L));
  }

  @Test
  void runningThreadIsFound() throws InterruptedException {
    Leftovers before = Leftovers.fromNow();
    CompletableFuture<Void> end = new CompletableFuture<>();
    Thread leaked = Thread.ofPlatform().name("forgotten-7").start(end::join);
    try {
      assertThat(before.find()).anyMatch(words -> words.contains("forgotten-N=1"));
    } finally {
      end.complete(null);
      leaked.join();
    }
    assertThat(before.find()).noneMatch(words -> words.contains("forgotten"));
  }

  private static Thread named(String name) {
    return Thread.ofPlatform().name(name).unstarted(() -> {});
  }
}
