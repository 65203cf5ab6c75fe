package io.lockstep.storage.server.disk;

import io.lockstep.storage.marks.Copy;
import io.lockstep.storage.marks.ObjectMarks;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * The objects of a replica that heal has given up on (I14). Guarded by its concurrent collections.
 */
public final class MissingObjects {
  /** Sums of differences: the census may count an object after its repair. */
  private final Map<Long, Integer> counts = new ConcurrentHashMap<>();

  private final Set<Long> leftToSettling = ConcurrentHashMap.newKeySet();

  public void onLeftToSettling(long inode) {
    leftToSettling.add(inode);
  }

  public void onMarks(long inode, ObjectMarks before, ObjectMarks after) {
    if (after.copy() != Copy.LOST) {
      leftToSettling.remove(inode);
    }
    if (before.isMissing() != after.isMissing()) {
      counts.merge(inode, after.isMissing() ? 1 : -1, (a, b) -> a + b == 0 ? null : a + b);
    }
  }

  public List<Long> inodes() {
    Stream<Long> missing =
        counts.entrySet().stream().filter(each -> each.getValue() > 0).map(Map.Entry::getKey);
    return Stream.concat(missing, leftToSettling.stream()).sorted().toList();
  }
}
