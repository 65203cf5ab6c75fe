package io.lockstep.wire;

import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * Collects the results of the parts of a request, which end on any threads. Guarded by its atomics.
 *
 * @param <T> the result of one part
 */
public final class Gather<T> {
  private final AtomicReferenceArray<T> results;
  private final AtomicInteger missing;
  private final Consumer<List<T>> then;

  /**
   * @param then gets all results in the order of their parts; at once if there are no parts
   */
  public Gather(int count, Consumer<List<T>> then) {
    this.results = new AtomicReferenceArray<>(count);
    this.missing = new AtomicInteger(count);
    this.then = then;
    if (count == 0) {
      then.accept(List.of());
    }
  }

  /** Takes the result of this part. Only the first one counts. */
  public Consumer<T> part(int index) {
    return result -> {
      if (results.compareAndSet(index, null, result) && missing.decrementAndGet() == 0) {
        then.accept(IntStream.range(0, results.length()).mapToObj(results::get).toList());
      }
    };
  }
}
