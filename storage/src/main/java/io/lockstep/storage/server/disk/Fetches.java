package io.lockstep.storage.server.disk;

import io.lockstep.core.Clock;
import io.lockstep.core.Range;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.store.Prefetch;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.Predicate;

/**
 * The prefetches of one disk agent that are under way. No two overlap, because the kernel would try
 * a bad sector again for each of them. Confined to its disk agent.
 */
public final class Fetches {
  private final Clock clock;
  private final Prefetcher prefetcher;
  private final Executor agent;
  private final Map<Prefetch, List<Runnable>> waiting = new LinkedHashMap<>();

  Fetches(Clock clock, Prefetcher prefetcher, Executor agent) {
    this.clock = clock;
    this.prefetcher = prefetcher;
    this.agent = agent;
  }

  /** If a prefetch of nearby bytes is under way, returns true, and runs {@code then} after it. */
  boolean tryFollow(Prefetch next, Runnable then) {
    return tryFollow(next::overlaps, then);
  }

  /** The same if a prefetch might try a sector of these bytes. */
  public boolean tryFollow(ObjectKey key, Range bytes, Runnable then) {
    return tryFollow(each -> each.overlaps(key, bytes), then);
  }

  private boolean tryFollow(Predicate<Prefetch> near, Runnable then) {
    for (Map.Entry<Prefetch, List<Runnable>> each : waiting.entrySet()) {
      if (near.test(each.getKey())) {
        each.getValue().add(then);
        return true;
      }
    }
    return false;
  }

  /** False if it would overlap another one, or no thread takes it. */
  public boolean tryStart(Prefetch prefetch, long deadlineNs, Runnable then) {
    if (waiting.keySet().stream().anyMatch(prefetch::overlaps)) {
      return false;
    }
    long beginNs = clock.nowNs();
    Runnable end =
        () -> {
          prefetch.end(beginNs, clock.nowNs());
          List<Runnable> followers = waiting.remove(prefetch);
          then.run();
          followers.forEach(Runnable::run);
        };
    boolean started = prefetcher.tryRun(prefetch, deadlineNs, () -> agent.execute(end));
    if (started) {
      prefetch.begin();
      waiting.put(prefetch, new ArrayList<>());
    }
    return started;
  }
}
