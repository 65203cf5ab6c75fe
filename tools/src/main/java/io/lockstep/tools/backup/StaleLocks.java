package io.lockstep.tools.backup;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Decides which locks of a repository may be removed (P24): those of our own restics that have
 * ended, and those that it has seen for 30 minutes. A running restic replaces its lock every 5
 * minutes by one with another id.
 *
 * <p>{@code restic unlock} is never used. It trusts host names, pids and the clocks of others, and
 * sends SIGHUP to any process that has the pid of a lock.
 *
 * <p>Confined to the thread of its job.
 */
final class StaleLocks {
  static final long UNRENEWED_NS = TimeUnit.MINUTES.toNanos(30);

  /** Reads a lock. Empty if it is gone or damaged. */
  interface Reader {
    Optional<OwnRestics.Writer> read(String id) throws IOException;
  }

  private record Seen(long sinceNs, Optional<OwnRestics.Writer> writer) {}

  private final OwnRestics own;
  private final Reader reader;
  private final Map<String, Seen> seen = new HashMap<>();

  StaleLocks(OwnRestics own, Reader reader) {
    this.own = own;
    this.reader = reader;
  }

  /**
   * @param ids of all locks that the repository has now
   */
  List<String> among(List<String> ids, long nowNs) throws IOException {
    seen.keySet().retainAll(ids);
    for (String id : ids) {
      if (!seen.containsKey(id)) {
        seen.put(id, new Seen(nowNs, reader.read(id)));
      }
    }
    List<String> stale = new ArrayList<>();
    for (String id : ids) {
      Seen lock = seen.get(id);
      if (nowNs - lock.sinceNs >= UNRENEWED_NS
          || (lock.writer.isPresent() && isOurs(lock.writer.get()))) {
        stale.add(id);
      }
    }
    return stale;
  }

  /** Of two locks with the same host and pid, one may be that of a twin container. */
  private boolean isOurs(OwnRestics.Writer writer) throws IOException {
    return seen.values().stream()
                .flatMap(lock -> lock.writer.stream())
                .filter(writer::hasSameName)
                .count()
            == 1
        && own.hasEnded(writer);
  }
}
