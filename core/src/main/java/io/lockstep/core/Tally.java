package io.lockstep.core;

import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.LongAdder;

/**
 * Counts operations of one kind as they end. Counting takes no lock, so it suits the paths of reads
 * and writes. Guarded by its adders.
 */
public final class Tally {
  private final LongAdder[] buckets = new LongAdder[Totals.BUCKETS];
  private final LongAdder totalNs = new LongAdder();
  private final LongAdder failed = new LongAdder();
  private final LongAdder readBytes = new LongAdder();
  private final LongAdder writtenBytes = new LongAdder();

  public Tally() {
    Arrays.setAll(buckets, _ -> new LongAdder());
  }

  public void onEnded(long durationNs, boolean ok) {
    buckets[Totals.bucketOf(durationNs)].increment();
    totalNs.add(durationNs);
    if (!ok) {
      failed.increment();
    }
  }

  public void onRead(long bytes) {
    readBytes.add(bytes);
  }

  public void onWritten(long bytes) {
    writtenBytes.add(bytes);
  }

  /** An operation that ends meanwhile may be in some of the numbers only. */
  public Totals totals() {
    return new Totals(
        Arrays.stream(buckets).map(LongAdder::sum).toList(),
        totalNs.sum(),
        failed.sum(),
        readBytes.sum(),
        writtenBytes.sum());
  }

  /** The totals of each kind that has occurred, by its name in lower case. */
  public static Map<String, Totals> totals(Map<? extends Enum<?>, Tally> tallies) {
    Map<String, Totals> all = new TreeMap<>();
    tallies.forEach((kind, tally) -> {
      if (!tally.isEmpty()) {
        all.put(kind.name().toLowerCase(Locale.ROOT), tally.totals());
      }
    });
    return all;
  }

  private boolean isEmpty() {
    for (LongAdder bucket : buckets) {
      if (bucket.sum() > 0) {
        return false;
      }
    }
    return true;
  }
}
