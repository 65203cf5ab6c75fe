package io.lockstep.wire;

import io.lockstep.wire.message.StallRow;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Tells repetition from progress in healing and settling. An object is stalled if its step has
 * failed several times in a row, for a while, however well other objects fare. Inode 0 stands for a
 * step of the whole set. Confined to its owner.
 */
public final class Stalls {
  private static final int FAILURES_MIN = 3;

  /** A change of members or of the leader makes steps fail for a few seconds. */
  private static final long AGE_MIN_NS = TimeUnit.SECONDS.toNanos(15);

  /** A step that was not tried for so long is no longer needed. */
  private static final long FORGET_NS = TimeUnit.SECONDS.toNanos(90);

  /** Further objects are ignored: the oldest are examples enough. */
  private static final int OBJECTS_MAX = 256;

  private record Key(long set, long inode) {}

  private record Failures(long count, long firstNs, long lastNs, String cause) {}

  /** The oldest first. */
  private final Map<Key, Failures> failing = new LinkedHashMap<>();

  /** Notes a failed try. {@code cause} is shown to people. */
  public void onFailed(long set, long inode, String cause, long nowNs) {
    forgetOld(nowNs);
    Key key = new Key(set, inode);
    Failures before = failing.get(key);
    if (before != null) {
      failing.put(key, new Failures(before.count + 1, before.firstNs, nowNs, cause));
    } else if (failing.size() < OBJECTS_MAX) {
      failing.put(key, new Failures(1, nowNs, nowNs, cause));
    }
  }

  /** The object is done, or has got further than in earlier tries. */
  public void onAdvanced(long set, long inode) {
    failing.remove(new Key(set, inode));
  }

  /** The oldest stall of each set. */
  public List<StallRow> rows(long nowNs) {
    forgetOld(nowNs);
    Map<Long, StallRow> oldest = new LinkedHashMap<>();
    failing.forEach((key, failures) -> {
      if (failures.count >= FAILURES_MIN && failures.lastNs - failures.firstNs >= AGE_MIN_NS) {
        oldest.computeIfAbsent(key.set, _ -> row(key, failures, nowNs));
      }
    });
    return List.copyOf(oldest.values());
  }

  private static StallRow row(Key key, Failures failures, long nowNs) {
    return StallRow.newBuilder()
        .setSet(key.set)
        .setInode(key.inode)
        .setCause(failures.cause)
        .setFailures(failures.count)
        .setAgeMs(TimeUnit.NANOSECONDS.toMillis(nowNs - failures.firstNs))
        .build();
  }

  private void forgetOld(long nowNs) {
    failing.values().removeIf(failures -> nowNs - failures.lastNs > FORGET_NS);
  }
}
