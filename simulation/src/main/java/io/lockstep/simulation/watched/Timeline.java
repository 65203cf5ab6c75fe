package io.lockstep.simulation.watched;

import java.util.ArrayList;
import java.util.List;

/**
 * The values of a fact that gets one change at a time. A value may be shown from the start of the
 * call that sets it, until the next such call has returned. Confined to the simulation.
 */
final class Timeline<T> extends Fact {
  private final List<T> values = new ArrayList<>();

  /** When the value of the same index was outdated. */
  private final List<Long> ends = new ArrayList<>();

  Timeline(T first) {
    values.add(first);
  }

  T newest() {
    return values.getLast();
  }

  void begin(T next) {
    values.add(next);
  }

  @Override
  void end(long instant) {
    ends.add(instant);
  }

  /** What a call may show that began at this instant and returns now, oldest first. */
  List<T> since(long instant) {
    int first = ends.size();
    while (first > 0 && ends.get(first - 1) > instant) {
      first--;
    }
    return values.subList(first, values.size());
  }
}
