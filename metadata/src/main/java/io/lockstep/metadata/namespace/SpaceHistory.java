package io.lockstep.metadata.namespace;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A few earlier sizes of one volume, six hours apart, for a day back. Immutable. */
public final class SpaceHistory {
  public static final SpaceHistory EMPTY = new SpaceHistory(List.of());

  private static final long HOUR_NS = 3_600_000_000_000L;
  private static final long SPACING_NS = 6 * HOUR_NS;
  private static final long DAY_NS = 24 * HOUR_NS;

  /** The sizes at one time. Immutable. */
  record Earlier(long atNs, SpaceReport.Sizes sizes) {}

  /** Oldest first. */
  private final List<Earlier> all;

  private SpaceHistory(List<Earlier> all) {
    this.all = all;
  }

  /** Notes that the report of the whole volume was true at this time. */
  public SpaceHistory with(SpaceReport report, long atNs) {
    if (!all.isEmpty() && atNs - all.getLast().atNs() < SPACING_NS) {
      return this;
    }
    List<Earlier> needed = new ArrayList<>(all.subList(dayBefore(atNs), all.size()));
    needed.add(new Earlier(atNs, report.whole.sizes()));
    return new SpaceHistory(List.copyOf(needed));
  }

  /** The newest sizes that are a day older, or else the oldest; null if none are older. */
  @Nullable Earlier before(long atNs) {
    return all.isEmpty() || atNs - all.getFirst().atNs() <= 0 ? null : all.get(dayBefore(atNs));
  }

  private int dayBefore(long atNs) {
    int index = 0;
    while (index + 1 < all.size() && atNs - all.get(index + 1).atNs() >= DAY_NS) {
      index++;
    }
    return index;
  }

  /** An estimate. */
  public long heapBytes() {
    return all.stream()
        .map(Earlier::sizes)
        .distinct()
        .mapToLong(SpaceReport.Sizes::heapBytes)
        .sum();
  }
}
