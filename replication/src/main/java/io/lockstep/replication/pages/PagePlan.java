package io.lockstep.replication.pages;

import io.lockstep.core.Range;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Decides which pages of a file the kernel has to drop while requests for some of them wait. These
 * requests cannot be answered before the drop is done. Ranges consist of whole pages, in order.
 * Immutable, pure.
 *
 * @param certain all pages but those of waiting requests
 * @param doubtful pages of waiting writes. A page that a write covers in part is locked until the
 *     write is answered, unless it could be read already; then it has to be dropped
 */
record PagePlan(List<Range> certain, List<Range> doubtful) {
  static final PagePlan NOTHING = new PagePlan(List.of(), List.of());

  private static final int RANGES_MAX = 64;

  static PagePlan of(WaitingRequests waiting) {
    List<Range> reads = waiting.reads().stream().map(PageSize::pagesOf).toList();
    List<Range> writes = waiting.writes().stream().map(PageSize::pagesOf).distinct().toList();
    List<Range> all = new ArrayList<>(reads);
    all.addAll(writes);
    List<Range> doubtful = new ArrayList<>();
    for (Range write : writes) {
      doubtful.addAll(without(write, reads));
    }
    return new PagePlan(without(Range.ALL, all), doubtful);
  }

  /** This plan and the pages of these bytes. Too many ranges become one, with their gaps. */
  PagePlan with(Range bytes) {
    List<Range> all = new ArrayList<>(certain);
    all.add(PageSize.pagesOf(bytes));
    List<Range> joined = without(Range.ALL, without(Range.ALL, all));
    Range span = new Range(joined.getFirst().offset(), joined.getLast().end());
    return new PagePlan(joined.size() > RANGES_MAX ? List.of(span) : joined, doubtful);
  }

  private static List<Range> without(Range whole, List<Range> parts) {
    List<Range> left = new ArrayList<>();
    long from = whole.offset();
    for (Range part : parts.stream().sorted(Comparator.comparingLong(Range::offset)).toList()) {
      if (part.offset() > from) {
        left.add(new Range(from, Math.min(part.offset(), whole.end())));
      }
      from = Math.max(from, Math.min(part.end(), whole.end()));
      if (from == whole.end()) {
        return left;
      }
    }
    left.add(new Range(from, whole.end()));
    return left;
  }
}
