package io.lockstep.fs.locks;

import io.lockstep.core.LockedRanges.Piece;
import io.lockstep.wire.message.LockMoment;
import io.lockstep.wire.message.ReclaimLocks;
import io.lockstep.wire.message.SetLock;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the locks that this mount has released lately. Work that a program did under one of
 * them may still be unsent. It must not arrive after another mount has had that lock, and has read
 * without it (P32). Confined to the agent of its {@link FileLocks}.
 */
final class ReleasedLocks {
  private static final int RELEASES_MAX = 4_096;
  private static final int SESSIONS_MAX = 16;

  /**
   * @param after a position at which the lock was still held
   */
  private record Release(long inode, boolean flock, Piece piece, LockdPosition after) {
    SetLock message() {
      return HeldLocks.message(new LockSpec.Whose(inode, flock, 0), piece);
    }
  }

  private record Expiry(long session, long atNs) {}

  /** When each was last made. The oldest is first. */
  private final Map<Release, Long> releases =
      new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);

  private final ArrayDeque<Expiry> expiries = new ArrayDeque<>();

  /** The time of the newest release that had to make room; null = none. */
  private @Nullable Long forgottenNs;

  /** An owner that holds these pieces is about to release or weaken those within {@code range}. */
  void add(LockSpec range, Collection<Piece> held, LockdPosition after, long nowNs) {
    for (Piece piece : held) {
      if (piece.overlaps(range.start(), range.end())) {
        releases.put(new Release(range.inode(), range.flock(), piece, after), nowNs);
      }
    }
    while (releases.size() > RELEASES_MAX) {
      forgottenNs = latest(releases.remove(releases.keySet().iterator().next()));
    }
  }

  void onExpired(long session, long nowNs) {
    expiries.add(new Expiry(session, nowNs));
    if (expiries.size() > SESSIONS_MAX) {
      forgottenNs = latest(expiries.remove().atNs);
    }
  }

  private long latest(long timeNs) {
    return forgottenNs != null && forgottenNs - timeNs > 0 ? forgottenNs : timeNs;
  }

  List<Long> formerSessions() {
    return expiries.stream().map(Expiry::session).toList();
  }

  /**
   * The question whether others have used the locks released since then. Null if some are unknown.
   *
   * @param endedInTerm the term from which on others could miss the work; 0 = only since an expiry
   */
  ReclaimLocks.@Nullable Builder question(long sinceNs, long endedInTerm, LongPredicate files) {
    if (forgottenNs != null && forgottenNs - sinceNs >= 0) {
      return null;
    }
    List<Release> later =
        releases.entrySet().stream()
            .filter(release -> release.getValue() - sinceNs >= 0)
            .map(Map.Entry::getKey)
            .filter(release -> files.test(release.inode))
            .toList();
    LockdPosition first = later.isEmpty() ? LockdPosition.FIRST : later.getFirst().after;
    long holder =
        expiries.stream()
            .filter(expiry -> endedInTerm == 0 && expiry.atNs - sinceNs >= 0)
            .mapToLong(Expiry::session)
            .findFirst()
            .orElse(0);
    return ReclaimLocks.newBuilder()
        .addAllLocks(later.stream().map(Release::message).distinct().toList())
        .addAllFormerSessions(formerSessions())
        .setReleasedSince(
            LockMoment.newBuilder()
                .setLockdTerm(Math.max(first.term(), endedInTerm))
                .setPosition(first.term() < endedInTerm ? 0 : first.position())
                .setSession(holder));
  }
}
