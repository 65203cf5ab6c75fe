package io.lockstep.fs.names;

import io.lockstep.core.Check;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeSet;

/**
 * Records when this mount has changed which inode. Tells whether an answer is older than such a
 * change, and whether two changes of an inode were under way at the same time. Its clock is a
 * counter, which also numbers leases. Confined to the lock of its {@link NameCache}.
 */
final class LocalMutations {
  private static final int KEPT = 64;

  private static final class Mark {
    /** Changes under way. */
    int open;

    /**
     * Those of {@link #open} whose outcome is unknown: the master may still execute them at any
     * time in this session.
     */
    int unknown;

    /** Whether two changes were under way together since there was last none. */
    boolean overlapped;

    /** When the last one ended. */
    long ended;

    /** When the last notice came that another mount has changed entries of this directory. */
    long noticed;
  }

  private final Map<Long, Mark> marks = new HashMap<>();

  /** The moments at which the open questions began. */
  private final TreeSet<Long> questions = new TreeSet<>();

  private int limit = KEPT;
  private long now;

  /** The number of a new moment or lease. */
  long next() {
    return ++now;
  }

  long now() {
    return now;
  }

  /** A question began at this moment. */
  void asked(long moment) {
    questions.add(moment);
  }

  void answered(long moment) {
    questions.remove(moment);
    if (marks.size() >= limit) {
      long oldest = questions.isEmpty() ? Long.MAX_VALUE : questions.first();
      marks
          .values()
          .removeIf(mark -> mark.open == 0 && Math.max(mark.ended, mark.noticed) < oldest);
      limit = 2 * marks.size() + KEPT;
    }
  }

  boolean isAnyAsked() {
    return !questions.isEmpty();
  }

  /** Whether this mount has not changed the inode since that moment. */
  boolean isQuietSince(long inode, long moment) {
    Mark mark = marks.get(inode);
    return mark == null || (mark.open == 0 && mark.ended < moment);
  }

  /** Records that another mount has changed entries of the directory. */
  void notice(long directory) {
    marks.computeIfAbsent(directory, _ -> new Mark()).noticed = next();
  }

  boolean isNoticedSince(long directory, long moment) {
    Mark mark = marks.get(directory);
    return mark != null && mark.noticed > moment;
  }

  void begin(long inode) {
    Mark mark = marks.computeIfAbsent(inode, _ -> new Mark());
    mark.open++;
    mark.overlapped |= mark.open > 1;
  }

  /**
   * The change that began at {@code moment} has ended.
   *
   * @return whether no other change of the inode was under way meanwhile
   */
  boolean end(long inode, long moment) {
    boolean alone = isAlone(inode, moment);
    Mark mark = marks.get(inode);
    mark.open--;
    mark.overlapped &= mark.open > 0;
    mark.ended = next();
    return alone;
  }

  /** Whether no other change of the inode has met the one that began at {@code moment}. */
  boolean isAlone(long inode, long moment) {
    Mark mark = marks.get(inode);
    Check.that(mark != null && mark.open > 0, "inode %d is not being changed", inode);
    return !mark.overlapped && mark.ended < moment;
  }

  /** The outcome of a change is unknown: the master may still execute it. */
  void endUnknown(long inode) {
    marks.get(inode).unknown++;
  }

  /** Records a change that begins and ends now. */
  void touch(long inode) {
    marks.computeIfAbsent(inode, _ -> new Mark()).ended = next();
  }

  /** The session has ended, so the master executes none of its changes any more. */
  void endSession() {
    for (Mark mark : marks.values()) {
      mark.open -= mark.unknown;
      mark.unknown = 0;
      mark.overlapped &= mark.open > 0;
    }
  }
}
