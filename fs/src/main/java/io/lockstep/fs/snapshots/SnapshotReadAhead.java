package io.lockstep.fs.snapshots;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.wire.message.Attributes;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Reads the small files of a mounted snapshot before a program does: two round trips serve up to
 * 64. As in {@link SnapshotFile}, bytes count only if the master then says that the snapshot still
 * has them in the file itself (P16). Guarded by its own monitor, which it never holds across a
 * message.
 */
final class SnapshotReadAhead {
  private static final long BYTES_MAX = 16 << 20;
  private static final int FILES_MAX = 16_384;

  /** Returns the bytes of some of the files, by inode. */
  interface Fetch {
    Map<Long, byte[]> read(List<Attributes> files) throws Outcome;
  }

  private record Guess(long sizeBytes, CompletableFuture<Map<Long, byte[]>> fetched) {}

  private final Fetch fetch;
  private final MasterCalls master;

  /** By inode; the oldest is first. */
  @GuardedBy("this")
  private final Map<Long, Guess> guesses = new LinkedHashMap<>();

  @GuardedBy("this")
  private long bytes;

  @GuardedBy("this")
  private boolean sweeping;

  SnapshotReadAhead(MasterCalls master, Fetch fetch) {
    this.master = master;
    this.fetch = fetch;
  }

  /** All bytes of a small file of this page, or null if the caller has to read them. */
  byte @Nullable [] read(SnapshotPage page, long inode) throws Outcome {
    CompletableFuture<Map<Long, byte[]>> own = new CompletableFuture<>();
    List<Attributes> wanted = new ArrayList<>();
    Guess guess;
    synchronized (this) {
      boolean hit = guesses.containsKey(inode);
      for (Attributes file : hit ? List.<Attributes>of() : page.guess(inode, sweeping)) {
        if (!guesses.containsKey(file.getInode())) {
          add(file, own);
          wanted.add(file);
        }
      }
      sweeping = hit || (sweeping && !wanted.isEmpty());
      page.onRead(inode);
      guess = guesses.get(inode);
    }
    try {
      if (!wanted.isEmpty()) {
        own.complete(fetch.read(wanted));
      }
    } finally {
      own.complete(Map.of());
    }
    boolean there =
        guess != null
            && (guess.fetched.isDone()
                || master.threads().waits().awaitCluster(guess.fetched, master.leftNs()));
    return there ? guess.fetched.join().get(inode) : null;
  }

  @GuardedBy("this")
  private void add(Attributes file, CompletableFuture<Map<Long, byte[]>> fetched) {
    guesses.put(file.getInode(), new Guess(file.getSize(), fetched));
    bytes += file.getSize();
    while (bytes > BYTES_MAX || guesses.size() > FILES_MAX) {
      bytes -= guesses.remove(guesses.keySet().iterator().next()).sizeBytes;
    }
  }
}
