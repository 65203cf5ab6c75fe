package io.lockstep.simulation.watched;

import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Timestamp;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One of the times of a file. The model reads no clock, so it learns the value from the first
 * answer after a change. All mounts must show that value until the next change, and never after it.
 * Changes may overlap. Confined to the simulation.
 */
final class FileTime extends Fact {
  /** When each earlier value was outdated. */
  private final Map<Timestamp, Long> ends = new HashMap<>();

  private @Nullable Timestamp value;
  private @Nullable Timestamp chosen;
  private int changes;
  private long changedAt;

  /**
   * @param time that the program sets; null = a clock decides
   */
  void begin(@Nullable Timestamp time) {
    changes++;
    chosen = time;
  }

  @Override
  void end(long instant) {
    if (value != null) {
      ends.put(value, instant);
    }
    value = chosen;
    changes--;
    changedAt = instant;
  }

  /** Returns why a call that began at this instant cannot show this time, or null. */
  @Nullable String objection(Timestamp shown, long since) {
    if (shown.equals(value)) {
      return null;
    }
    if (ends.containsKey(shown) && ends.get(shown) <= since) {
      return Convert.nanos(shown) + ", as before a change that has returned";
    }
    if (changes > 0 || since < changedAt) {
      return null;
    }
    if (value != null) {
      return Convert.nanos(shown)
          + ", but it was "
          + Convert.nanos(value)
          + " after the last change";
    }
    value = shown;
    return null;
  }
}
