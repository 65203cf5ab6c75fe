package io.lockstep.simulation.explore;

import io.lockstep.core.Limits;
import io.lockstep.core.Token;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.marks.MarkedRegions;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.marks.Pending;
import io.lockstep.storage.marks.Regions;
import java.util.List;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The key of a {@link RepairWorld}, without the numbers that only rise. Confined to its caller.
 *
 * @param order the members by their state, so that worlds are equal if only their ids differ
 */
record RepairKey(StringBuilder text, long epoch, List<Integer> order) {
  void addMembers(IntPredicate which) {
    order.forEach(member -> text.append(which.test(member) ? 'y' : 'n'));
  }

  void addPending(ObjectMarks marks) {
    for (int member : order) {
      Pending mark = marks.pending().get(member);
      text.append(mark == null ? '-' : mark.epoch() == epoch ? 'y' : 'n');
    }
  }

  @SuppressWarnings("EnumOrdinal") // Keys are not stored.
  void add(@Nullable Object... parts) {
    for (Object part : parts) {
      switch (part) {
        case Boolean flag -> text.append(flag ? 'y' : 'n');
        case Enum<?> value -> text.append((char) value.ordinal());
        case Token token -> text.append((char) token.sequence());
        case DirtyMark mark ->
            text.append((char) mark.token().sequence()).append((char) mark.cycle());
        case Regions regions ->
            add(regions.covers(0, 1), regions.covers(Limits.BLOCK_BYTES, Limits.BLOCK_BYTES + 1));
        case ObjectMarks marks -> {
          MarkedRegions regions = marks.regions();
          add(marks.newest(), marks.dirty(), marks.copy(), regions.unsettled(), regions.missed());
        }
        case null, default -> text.append(part == null ? "-" : part).append(',');
      }
    }
  }
}
