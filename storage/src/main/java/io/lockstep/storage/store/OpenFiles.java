package io.lockstep.storage.store;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Closes the least recently used files of one table, but none before it is synced. The kernel notes
 * a failed write-back in the inode, and may drop the inode of a closed file. A later sync would
 * then succeed.
 *
 * <p>Confined to one disk agent.
 */
public final class OpenFiles {
  private static final int UNSYNCED_MAX = 32_768;
  private static final int USUAL_PROCESS_LIMIT = 4096;
  private static final int SYNCS_MAX = 256;
  private static final Pattern PROCESS_LIMIT = Pattern.compile("Max open files +([0-9]{1,18})");

  private final int recentMax;
  private final LinkedHashSet<ObjectBacking> recent = new LinkedHashSet<>();

  /** Open only because they await a sync. */
  private final LinkedHashSet<ObjectBacking> unsynced = new LinkedHashSet<>();

  private int unsyncedMax = UNSYNCED_MAX;

  OpenFiles(int recentMax) {
    this.recentMax = recentMax;
  }

  /** How many unsynced files this process can afford to keep open. */
  public static int affordable() {
    try {
      Matcher limit = PROCESS_LIMIT.matcher(Files.readString(Path.of("/proc/self/limits")));
      return (int)
          Math.min(
              UNSYNCED_MAX,
              (limit.find() ? Long.parseLong(limit.group(1)) : USUAL_PROCESS_LIMIT) / 4);
    } catch (IOException _) {
      return USUAL_PROCESS_LIMIT / 4;
    }
  }

  /** Called before the first file is opened. */
  public void limitUnsynced(int max) {
    unsyncedMax = max;
  }

  /** Whether changes of further objects must wait for syncs. */
  public boolean isFull() {
    return unsynced.size() >= unsyncedMax;
  }

  /** The objects to sync now, so that the limit is not reached. Post-ops usually come first. */
  List<ObjectBacking> dueForSync() {
    return unsynced.size() <= unsyncedMax / 2
        ? List.of()
        : unsynced.stream().limit(SYNCS_MAX).toList();
  }

  void onOpened(ObjectBacking object) {
    recent.add(object);
    while (recent.size() > recentMax) {
      ObjectBacking oldest = recent.getFirst();
      recent.remove(oldest);
      unsynced.add(oldest);
      maybeClose(oldest);
    }
  }

  void onUsed(ObjectBacking object) {
    if (recent.remove(object)) {
      recent.add(object);
    }
  }

  /** Closes a file that has no reason left to be open. */
  void maybeClose(ObjectBacking object) {
    if ((!object.unsynced().isUnsynced() || object.failure() != null)
        && unsynced.contains(object)) {
      object.closeFile();
    }
  }

  void onClosed(ObjectBacking object) {
    recent.remove(object);
    unsynced.remove(object);
  }

  void closeAll() {
    List.copyOf(recent).forEach(ObjectBacking::closeFile);
    List.copyOf(unsynced).forEach(ObjectBacking::closeFile);
  }
}
