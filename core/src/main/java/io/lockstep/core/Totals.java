package io.lockstep.core;

import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * How many operations have ended, how long they took, and how many bytes they moved. Immutable.
 *
 * @param buckets element i counts the operations that took at most {@link #boundNs}(i), and longer
 *     than the bound before it
 * @param failed how many of the operations ended with an error
 */
public record Totals(
    List<Long> buckets, long totalNs, long failed, long readBytes, long writtenBytes) {
  /**
   * 10, 20, 50 µs, and so on to 50 s. Processes exchange buckets, so the bounds must not change.
   */
  private static final long[] BOUNDS_NS =
      LongStream.iterate(10_000, ns -> ns * 10)
          .limit(7)
          .flatMap(ns -> LongStream.of(ns, 2 * ns, 5 * ns))
          .toArray();

  /** The last bucket has no bound. */
  public static final int BUCKETS = BOUNDS_NS.length + 1;

  public static final Totals NONE = new Totals(Collections.nCopies(BUCKETS, 0L), 0, 0, 0, 0);

  public Totals {
    Check.that(buckets.size() == BUCKETS, "%d buckets", buckets.size());
    buckets = List.copyOf(buckets);
  }

  /** The longest duration that a bucket counts. */
  public static double boundNs(int bucket) {
    return bucket < BOUNDS_NS.length ? (double) BOUNDS_NS[bucket] : Double.POSITIVE_INFINITY;
  }

  static int bucketOf(long durationNs) {
    int found = Arrays.binarySearch(BOUNDS_NS, durationNs);
    return found < 0 ? -found - 1 : found;
  }

  public static Totals sum(Collection<Totals> all) {
    return all.stream().reduce(NONE, (sum, each) -> sum.plus(1, each));
  }

  public long count() {
    return buckets.stream().mapToLong(Long::longValue).sum();
  }

  /**
   * What was added after {@code earlier}. Empty if a number has fallen: counting has begun anew.
   */
  public Optional<Totals> since(Totals earlier) {
    Totals added = plus(-1, earlier);
    boolean fallen =
        Collections.min(added.buckets) < 0 || added.readBytes < 0 || added.writtenBytes < 0;
    return fallen ? Optional.empty() : Optional.of(added);
  }

  private Totals plus(int sign, Totals other) {
    return new Totals(
        IntStream.range(0, BUCKETS)
            .mapToObj(i -> buckets.get(i) + sign * other.buckets.get(i))
            .toList(),
        totalNs + sign * other.totalNs,
        failed + sign * other.failed,
        readBytes + sign * other.readBytes,
        writtenBytes + sign * other.writtenBytes);
  }

  /**
   * The lowest bound within which so many percent of the operations ended, but at most the highest
   * bound. 0 if there are no operations.
   */
  public long percentileNs(int percent) {
    long left = (count() * percent + 99) / 100;
    long boundNs = 0;
    for (int i = 0; i < BOUNDS_NS.length && left > 0; i++) {
      left -= buckets.get(i);
      boundNs = BOUNDS_NS[i];
    }
    return boundNs;
  }
}
