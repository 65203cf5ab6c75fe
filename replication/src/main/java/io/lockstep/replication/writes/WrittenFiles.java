package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.session.UncancelledWork;
import io.lockstep.wire.Gather;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * The files and segments that this mount may have changed, for a sync of the whole mount. That sync
 * visits each of them once, so it ends although programs keep writing.
 *
 * <p>Confined to the replication agent, but for what says otherwise.
 */
public final class WrittenFiles {
  private static final int SYNCS_AT_ONCE = 64;

  private final MountSession session;
  private final UncancelledWork syncs;
  private final Set<FileWrites> files = ConcurrentHashMap.newKeySet();

  /** The idle files that {@link #maybeSyncIdle} is syncing. */
  private final Set<FileWrites> syncingIdle = new HashSet<>();

  /** For each file whose replicas have failed a sync: how many writes that has concerned. */
  private final Map<FileWrites, Long> failed = new HashMap<>();

  public WrittenFiles(MountSession session) {
    this.session = session;
    this.syncs = new UncancelledWork(session);
  }

  /** By any thread, before the file's first change. */
  public void add(FileWrites file) {
    files.add(file);
  }

  /** The mount has no other use for this file, whose writes are all durable or lost. */
  public void onForgotten(FileWrites file) {
    files.remove(file);
    failed.remove(file);
  }

  /**
   * Syncs the writes of a closed file that were left to settling, because the mount does not hear
   * when that ends. Called again and again until the file can be forgotten.
   */
  public void maybeSyncIdle(FileWrites file) {
    if (syncingIdle.size() < SYNCS_AT_ONCE && !session.hasEnded() && syncingIdle.add(file)) {
      long writes = file.cycles().durable().done();
      file.syncs()
          .sync(
              file.buffer().lastWrite(),
              /* times= */ false,
              code -> {
                syncingIdle.remove(file);
                if (isDamage(code) && writes == file.cycles().durable().done()) {
                  file.giveUpUnsynced();
                }
              });
    }
  }

  private static boolean isDamage(ErrorCode code) {
    return code == ErrorCode.IO_ERROR || code == ErrorCode.CORRUPT;
  }

  /**
   * By a caller's thread. Blocks until all earlier writes are durable or lost. Sends nothing if
   * they are already.
   *
   * @return a number that rises with each loss
   */
  public long syncAll() throws Outcome {
    List<FileWrites> due =
        files.stream()
            .filter(WrittenFiles::isDue)
            .sorted(Comparator.comparingLong((FileWrites file) -> file.buffer().inode()))
            .toList();
    for (int from = 0; from < due.size(); from += SYNCS_AT_ONCE) {
      syncTogether(due.subList(from, Math.min(due.size(), from + SYNCS_AT_ONCE)));
      session.onProgress();
    }
    return losses();
  }

  /** By any thread. A number that rises with each loss. */
  public long losses() {
    return session.counters().count(Counters.Phase.LOSSES) + session.lostWrites().inherited();
  }

  /** The buffer first: bytes leave it only when they count as unsynced or lost. */
  private static boolean isDue(FileWrites file) {
    return hasUnsent(file) || file.unsyncedEpoch() != 0;
  }

  private static boolean hasUnsent(FileWrites file) {
    return file.pages().lateStores().areKept()
        || !file.buffer().isEmpty()
        || file.buffer().timesNeedMaster();
  }

  private void syncTogether(List<FileWrites> some) throws Outcome {
    for (FileWrites file : some) {
      file.firstLease().await();
      file.pages().lateStores().awaitPlaced();
    }
    List<ErrorCode> codes =
        syncs.await(synced -> {
          Gather<ErrorCode> all = new Gather<>(some.size(), synced::complete);
          for (int i = 0; i < some.size(); i++) {
            sync(some.get(i), all.part(i));
          }
        });
    for (ErrorCode code : codes) {
      if (!code.isOk()) {
        throw new Outcome(code, "a file of this mount is not synced");
      }
    }
  }

  private void sync(FileWrites file, Consumer<ErrorCode> then) {
    if (!isDue(file)) {
      then.accept(ErrorCode.OK);
      return;
    }
    file.syncs()
        .sync(
            file.buffer().lastWrite(),
            /* times= */ true,
            code -> {
              // Damage counts as one loss. Otherwise one bad file would fail every later sync.
              boolean damaged = isDamage(code);
              if (damaged && tryNoteFailure(file)) {
                session.counters().add(Counters.Phase.LOSSES);
              }
              then.accept(damaged ? ErrorCode.OK : code);
            });
  }

  /** False if a sync of the same writes has failed before. */
  private boolean tryNoteFailure(FileWrites file) {
    Long writes = file.cycles().durable().done();
    return !files.contains(file) || !writes.equals(failed.put(file, writes));
  }
}
