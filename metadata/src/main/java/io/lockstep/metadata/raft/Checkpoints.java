package io.lockstep.metadata.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.DurableFiles;
import io.lockstep.metadata.store.RocksKvStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.SnapshotRetentionPolicy;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.jspecify.annotations.Nullable;

/**
 * Manages the directory {@code state/} of a master: the live store and its checkpoints, which Ratis
 * calls snapshots.
 *
 * <pre>
 * live/ or live-[number]/              the store that is read and written: see {@link LiveStores}
 * checkpoint-[term]-[index]/           complete copies (hard links), 16 hex digits each
 * tmp-install/                         what an install has copied so far: the next start keeps it
 * tmp-.../                             unfinished or no longer needed: removed at the next start
 * scrubbed, outvoted                   see {@link StateScrub} and {@link StateRepair}
 * </pre>
 *
 * <p>A checkpoint that somebody reads is pinned, and not deleted. Guarded by its own lock.
 */
final class Checkpoints implements StateMachineStorage {
  private static final Pattern NAME = Pattern.compile("checkpoint-([0-9a-f]{16})-([0-9a-f]{16})");

  private final Path directory;
  private final LiveStores stores;
  private final StateHealth health = new StateHealth();
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final TreeMap<TermIndex, Checkpoint> all = new TreeMap<>();

  @GuardedBy("lock")
  private final Set<TermIndex> pinned = new HashSet<>();

  /** Why the last checkpoint could not be taken; null if it was. */
  private volatile @Nullable IOException failure;

  Checkpoints(Path directory) throws IOException {
    this.directory = directory;
    this.stores = new LiveStores(directory);
    Files.createDirectories(directory);
    for (Path entry : DurableFiles.list(directory)) {
      String name = String.valueOf(entry.getFileName());
      Matcher checkpoint = NAME.matcher(name);
      if (name.startsWith("tmp-") && !entry.equals(partial())) {
        DurableFiles.deleteTree(entry);
      } else if (checkpoint.matches()) {
        long term = Long.parseLong(checkpoint.group(1), 16);
        long index = Long.parseLong(checkpoint.group(2), 16);
        TermIndex at = TermIndex.valueOf(term, index);
        all.put(at, new Checkpoint(entry, at));
      }
    }
  }

  LiveStores stores() {
    return stores;
  }

  StateHealth health() {
    return health;
  }

  /** All checkpoints, the newest first. */
  List<Checkpoint> list() {
    synchronized (lock) {
      return List.copyOf(all.descendingMap().values());
    }
  }

  /** A directory for unfinished work, which is deleted at the next start. */
  Path temporary(String name) {
    return directory.resolve("tmp-" + name);
  }

  /** The copy of another master's checkpoint. It stays after a failure, for the next attempt. */
  Path partial() {
    return temporary("install");
  }

  /** Takes a checkpoint of {@code store}, whose last executed entry is {@code applied}. */
  void take(RocksKvStore store, TermIndex applied) throws IOException {
    Path temporary = temporary(name(applied));
    DurableFiles.deleteTree(temporary);
    try {
      store.checkpoint(temporary);
      // It has a copy of the MANIFEST on the disk, and the log before it is about to be deleted.
      new Checkpoint(temporary, applied).checkStructure();
    } catch (IOException e) {
      DurableFiles.deleteTree(temporary);
      throw e;
    }
    place(temporary, applied);
    failure = null;
  }

  void onFailed(IOException reason) {
    failure = reason;
    health.onFailure(reason);
  }

  /** Why the last checkpoint could not be taken; null if it was. */
  @Nullable IOException failure() {
    return failure;
  }

  /** Makes the complete and synced directory {@code complete} the checkpoint of {@code at}. */
  void place(Path complete, TermIndex at) throws IOException {
    Path target = pathOf(at);
    if (Files.exists(target)) {
      // Both are the state after the same entry of the log.
      DurableFiles.deleteTree(complete);
    } else {
      DurableFiles.move(complete, target);
    }
    synchronized (lock) {
      all.put(at, new Checkpoint(target, at));
    }
  }

  Path pathOf(TermIndex at) {
    return directory.resolve(name(at));
  }

  /** The newest checkpoint, or null. */
  Checkpoint newest() {
    synchronized (lock) {
      Map.Entry<TermIndex, Checkpoint> last = all.lastEntry();
      return last == null ? null : last.getValue();
    }
  }

  /** The size of the newest checkpoint; 0 if there is none, or it cannot be read. */
  long newestBytes() {
    Checkpoint newest = newest();
    try {
      return newest == null
          ? 0
          : DurableFiles.list(newest.path()).stream()
              .mapToLong(file -> file.toFile().length())
              .sum();
    } catch (IOException _) {
      return 0;
    }
  }

  /** Keeps a checkpoint until {@link #unpin}. Returns null if it does not exist. */
  Checkpoint pin(TermIndex at) {
    synchronized (lock) {
      Checkpoint found = all.get(at);
      if (found != null) {
        pinned.add(at);
      }
      return found;
    }
  }

  void unpin(TermIndex at) {
    synchronized (lock) {
      pinned.remove(at);
    }
  }

  @Override
  public void init(RaftStorage raftStorage) {
    // The directory is ready since construction.
  }

  @Override
  public void format() {
    // A new master's directory is empty.
  }

  @Override
  public SnapshotInfo getLatestSnapshot() {
    return newest();
  }

  @Override
  public void cleanupOldSnapshots(SnapshotRetentionPolicy policy) throws IOException {
    for (Checkpoint each : removeOld(Math.max(1, policy.getNumSnapshotsRetained()))) {
      // After a crash in the middle, no half of it is taken for a checkpoint.
      Path temporary = temporary("old-" + name(each.termIndex()));
      Files.move(each.path(), temporary);
      DurableFiles.deleteTree(temporary);
    }
  }

  private List<Checkpoint> removeOld(int keep) {
    List<Checkpoint> old = new ArrayList<>();
    synchronized (lock) {
      List<Checkpoint> oldestFirst = List.copyOf(all.values());
      for (Checkpoint each : oldestFirst.subList(0, Math.max(0, oldestFirst.size() - keep))) {
        if (!pinned.contains(each.termIndex())) {
          all.remove(each.termIndex());
          old.add(each);
        }
      }
    }
    return old;
  }

  private static String name(TermIndex at) {
    return String.format(Locale.ROOT, "checkpoint-%016x-%016x", at.getTerm(), at.getIndex());
  }
}
