package io.lockstep.lockd.lease;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.RetryPause;
import io.lockstep.core.Shares;
import io.lockstep.wire.message.ChangedEntries;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The directory leases of one lockd as a pure state machine (P14). It decides which session may
 * answer for names and attributes from its own memory, and which changes wait until other sessions
 * have released their leases.
 *
 * <p>The master asks for a lease before it reads the directory, and reports a change after it has
 * executed it. So for each change and each lease, one of two things holds: the lease exists when
 * the change is reported, and is recalled, or the holder has read the directory with the change in
 * it. All leases are shared. Only a change by another session conflicts with them, and a change
 * waits without holding a lease.
 *
 * <p>If a change concerns only a few entries, the recall is a notice that names them. A holder may
 * forget just these, and keep its lease. But a notice costs two messages for each holder and
 * change, and a recall only two for each holder. So in a crowd, whole leases are recalled.
 *
 * <p>Leases end with the term. A mount drops its directory leases before it reports its other
 * leases to a new lockd. Until every session has reported, or the grace period is over, a change
 * waits as if the missing sessions held every directory.
 *
 * <p>Guarded by its owner.
 */
public final class NameLeases {
  /** The session of the master's own changes, which wait for all holders. */
  public static final long MASTER = 0;

  /** How many notices of one directory may be unanswered, for all its holders together. */
  private static final int NOTICES_MAX = 32;

  /** The pause between two trims, in which the holders can answer. */
  private static final long TRIM_NS = 200_000_000;

  /** A directory counts as being read for this long after a holder has kept its lease. */
  private static final long READ_NS = 500_000_000;

  /**
   * A lease on a directory, for {@code lock dump}. Immutable.
   *
   * @param recalled whether it is being recalled
   * @param ageNs time since it was granted
   * @param holders how many sessions hold the directory
   * @param waiters how many changes wait for it
   */
  public record Row(
      long directory,
      long session,
      long lease,
      boolean recalled,
      long ageNs,
      int holders,
      int waiters) {}

  /** With {@code entries} null, anything in the directories may have changed. */
  private record Change(
      long request,
      long session,
      Set<Long> directories,
      @Nullable ChangedEntries entries,
      long deadlineNs) {}

  private final NameLimits limits;

  private final NameHolders holders;
  private final RetryPause trimming = new RetryPause(TRIM_NS, TRIM_NS);
  private final Map<Long, Change> changes = new LinkedHashMap<>();

  /** How many of those changes each session has made. */
  private final Shares<Long> waiting;

  /** The changes that wait for each directory, in order. Meanwhile it is not leased to anybody. */
  private final Map<Long, Map<Long, Change>> changing = new LinkedHashMap<>();

  /** Directories with a lease that was recalled by force and is not released yet. */
  private final Set<Long> clearing = new LinkedHashSet<>();

  /** Until when a recalled directory is not leased again; the oldest is first. */
  private final LinkedHashMap<Long, Long> cooling = new LinkedHashMap<>();

  /** Sessions that may still hold leases of an earlier term. */
  private final Set<Long> untold = new LinkedHashSet<>();

  /** Ended sessions, in order. A late message must not give them a lease. */
  private final Set<Long> ended = new LinkedHashSet<>();

  private List<LeaseEffect> effects = new ArrayList<>();
  private boolean started;
  private long graceEndNs;

  public NameLeases(NameLimits limits) {
    this.limits = limits;
    this.holders = new NameHolders(limits.leasesMax());
    this.waiting = new Shares<>(limits.waitersMax());
  }

  /** The number of granted leases. */
  public int leases() {
    return holders.leases();
  }

  /** Whether the master's heap limits the directories that mounts cache. */
  public boolean isCrowded() {
    return holders.isCrowded();
  }

  /** Whether something may change here when time passes. */
  public boolean isRestless() {
    return !changes.isEmpty()
        || !untold.isEmpty()
        || !cooling.isEmpty()
        || !clearing.isEmpty()
        || holders.needsTrim();
  }

  /**
   * A term begins: all earlier leases are forgotten here.
   *
   * @param sessions those that may still hold leases of an earlier term
   */
  public List<LeaseEffect> onStarted(Collection<Long> sessions, long nowNs) {
    holders.clear();
    cooling.clear();
    clearing.clear();
    untold.clear();
    untold.addAll(sessions);
    untold.removeAll(ended);
    graceEndNs = nowNs + limits.graceNs();
    started = true;
    return finish();
  }

  /** The term is over: waiting changes get NOT_LEADER, and nothing more is granted. */
  public List<LeaseEffect> onStopped() {
    started = false;
    List.copyOf(changes.values()).forEach(change -> answer(change, ErrorCode.NOT_LEADER));
    return take();
  }

  /** The session has reported its leases, so it has dropped those on directories before. */
  public List<LeaseEffect> onTold(long session) {
    untold.remove(session);
    return finish();
  }

  /**
   * Grants the lease if that is possible at once, and says whether it did. It replaces an older
   * lease of the same session. Refusing is always safe.
   */
  public boolean tryGrant(long session, long directory, long lease, long nowNs) {
    if (!started || session == MASTER || ended.contains(session) || lease <= 0) {
      return false;
    }
    NameLease held = holders.of(directory).get(session);
    if (changing.containsKey(directory) || isCooling(directory, nowNs)) {
      return false;
    }
    if (held != null) {
      if (held.cleared) {
        return false;
      }
      held.lease = Math.max(held.lease, lease);
      held.grantedNs = nowNs;
      held.repeat = null;
      return true;
    }
    return holders.tryAdd(session, directory, new NameLease(lease, nowNs));
  }

  private boolean isCooling(long directory, long nowNs) {
    Long untilNs = cooling.get(directory);
    return untilNs != null && nowNs - untilNs < 0;
  }

  /**
   * The session has changed these directories. {@link LeaseEffect.AnswerChange} follows when no
   * other session holds a lease on them. If it is the only effect, no lease had to be recalled.
   *
   * @param request above 0, and above all earlier ones
   * @param entries null = anything may have changed. Otherwise, holders may answer with {@link
   *     #onKept}.
   */
  public List<LeaseEffect> onChange(
      long request,
      long session,
      Collection<Long> changed,
      @Nullable ChangedEntries entries,
      long deadlineNs,
      long nowNs) {
    Change change = new Change(request, session, new TreeSet<>(changed), entries, deadlineNs);
    if (!isBlocked(change, _ -> true)) {
      effects.add(new LeaseEffect.AnswerChange(request, ErrorCode.OK));
      return take();
    }
    if (!waiting.mayGrow(session)) {
      giveUp(change, nowNs);
      effects.add(new LeaseEffect.AnswerChange(request, ErrorCode.BUSY));
      return take();
    }
    for (long directory : change.directories) {
      if (entries == null || isCrowd(directory, session)) {
        recallOthers(directory, session, nowNs);
      } else {
        noticeOthers(directory, change, nowNs);
      }
    }
    changes.put(request, change);
    waiting.take(session, 1);
    for (long directory : change.directories) {
      changing.computeIfAbsent(directory, _ -> new LinkedHashMap<>()).put(request, change);
    }
    return take();
  }

  /**
   * Adds the directories of waiting changes that name one of the same files. Such a change may have
   * unlinked, linked or moved the file, which other sessions still cache under its former
   * directory.
   */
  public Set<Long> withFormerPlaces(Collection<Long> changed, @Nullable ChangedEntries entries) {
    Set<Long> all = new TreeSet<>(changed);
    for (Change earlier : changes.values()) {
      if (entries != null
          && earlier.entries != null
          && !Collections.disjoint(entries.getFilesList(), earlier.entries.getFilesList())) {
        all.addAll(earlier.directories);
      }
    }
    return all;
  }

  /** Whether one more notice to each other holder would be too many. */
  private boolean isCrowd(long directory, long session) {
    int notices = 0;
    for (Map.Entry<Long, NameLease> each : holders.of(directory).entrySet()) {
      notices += each.getValue().notices().size() + (each.getKey() == session ? 0 : 1);
    }
    return notices > NOTICES_MAX;
  }

  private void recallOthers(long directory, long session, long nowNs) {
    holders
        .of(directory)
        .forEach((holder, held) -> {
          if (holder != session) {
            maybeRecall(holder, directory, held, nowNs);
          }
        });
    if (!holders.of(directory).isEmpty()) {
      cool(directory, nowNs);
    }
  }

  /** Recalls the whole lease, unless an earlier change still waits for that. */
  private void maybeRecall(long holder, long directory, NameLease held, long nowNs) {
    if (!held.whole || held.repeat == null || !changing.containsKey(directory)) {
      beginRecall(holder, directory, held, nowNs);
    }
  }

  private void noticeOthers(long directory, Change change, long nowNs) {
    others(change, directory)
        .forEach((holder, held) -> {
          if (held.whole) {
            maybeRecall(holder, directory, held, nowNs);
            return;
          }
          held.addNotice(change.request, change.entries);
          if (held.repeat == null) {
            beginRepeats(held, nowNs);
          }
          effects.add(notice(holder, directory, held, change.request));
        });
  }

  private Map<Long, NameLease> others(Change change, long directory) {
    Map<Long, NameLease> others = new HashMap<>(holders.of(directory));
    others.remove(change.session);
    return others;
  }

  /** The holders may never learn of this change, so their whole leases are recalled. */
  private void giveUp(Change change, long nowNs) {
    for (long directory : change.directories) {
      others(change, directory)
          .forEach((holder, held) -> {
            held.tryRemoveNotice(change.request);
            if (!held.whole) {
              beginRecall(holder, directory, held, nowNs);
            }
          });
    }
  }

  private void cool(long directory, long nowNs) {
    if (limits.coolNs() > 0) {
      cooling.remove(directory);
      cooling.put(directory, nowNs + limits.coolNs());
    }
  }

  private void beginRecall(long holder, long directory, NameLease held, long nowNs) {
    held.whole = true;
    beginRepeats(held, nowNs);
    recall(holder, directory, held);
  }

  private void beginRepeats(NameLease held, long nowNs) {
    held.recalledNs = held.repeat == null ? nowNs : held.recalledNs;
    held.repeat = RetryPause.begun(limits.recallPauseNs(), limits.recallPauseMaxNs(), nowNs);
  }

  private void recall(long holder, long directory, NameLease held) {
    if (held.whole) {
      effects.add(new LeaseEffect.RecallNames(holder, directory, held.lease));
    } else {
      held.notices().keySet().forEach(each -> effects.add(notice(holder, directory, held, each)));
    }
  }

  private static LeaseEffect notice(long holder, long directory, NameLease held, long request) {
    return new LeaseEffect.NoticeNames(
        holder, directory, held.lease, request, held.notices().get(request));
  }

  private boolean waitsFor(Change change, NameLease held) {
    if (change.entries == null || held.whole) {
      return true;
    }
    // The change may build on earlier ones, so it waits for their notices too.
    return held.notices().floorKey(change.request) != null;
  }

  private boolean isBlocked(Change change, Predicate<NameLease> inTheWay) {
    return !started
        || isUntoldBy(change.session)
        || change.directories.stream()
            .anyMatch(directory -> hasOther(change.session, directory, inTheWay));
  }

  private boolean hasOther(long session, long directory, Predicate<NameLease> which) {
    for (Map.Entry<Long, NameLease> each : holders.of(directory).entrySet()) {
      if (each.getKey() != session && which.test(each.getValue())) {
        return true;
      }
    }
    return false;
  }

  /** Whether another session has just kept its lease after a notice. */
  public boolean isReadElsewhere(long session, long directory, long nowNs) {
    return hasOther(
        session, directory, held -> held.keptNs != null && nowNs - held.keptNs < READ_NS);
  }

  /** The session has forgotten the entries of a notice, and keeps its lease. */
  public List<LeaseEffect> onKept(
      long session, long directory, long lease, long notice, long nowNs) {
    NameLease held = holders.of(directory).get(session);
    if (held != null && held.lease == lease && !held.whole && held.tryRemoveNotice(notice)) {
      held.keptNs = nowNs;
      held.recalledNs = nowNs;
      held.repeat = held.notices().isEmpty() ? null : held.repeat;
    }
    return finish(directory);
  }

  private boolean isUntoldBy(long session) {
    return untold.size() > (untold.contains(session) ? 1 : 0);
  }

  /** The session has dropped everything that it kept under this lease and older ones. */
  public List<LeaseEffect> onRelease(long session, long directory, long lease) {
    NameLease held = holders.of(directory).get(session);
    if (held != null && held.lease <= lease) {
      if (!held.notices().isEmpty()) {
        cool(directory, held.recalledNs);
      }
      holders.remove(session, directory);
    }
    return finish(directory);
  }

  public List<LeaseEffect> onSessionEnded(long session) {
    untold.remove(session);
    holders.removeAll(session);
    ended.add(session);
    if (ended.size() > limits.endedMax()) {
      ended.remove(ended.iterator().next());
    }
    return finish();
  }

  /** To be called every few tens of milliseconds while {@link #isRestless}. */
  public List<LeaseEffect> onTick(long nowNs) {
    if (started && nowNs - graceEndNs >= 0) {
      untold.clear();
    }
    Iterator<Long> oldest = cooling.values().iterator();
    while (oldest.hasNext() && nowNs - oldest.next() >= 0) {
      oldest.remove();
    }
    changing.keySet().forEach(directory -> recallAgain(directory, nowNs));
    if (holders.needsTrim() && trimming.tryRepeat(nowNs)) {
      effects.addAll(holders.trim());
    }
    clearing.removeIf(directory -> !isClearing(directory));
    clearing.forEach(directory -> recallAgain(directory, nowNs));
    for (Change change : List.copyOf(changes.values())) {
      if (nowNs - change.deadlineNs >= 0) {
        giveUp(change, nowNs);
        answer(change, ErrorCode.LEASE_TIMEOUT);
      }
    }
    return finish();
  }

  private void recallAgain(long directory, long nowNs) {
    holders
        .of(directory)
        .forEach((holder, held) -> {
          if (held.repeat != null && held.repeat.tryRepeat(nowNs)) {
            // A slow holder gets one message again, however many it has yet to answer.
            held.whole |= held.notices().size() > 1;
            recall(holder, directory, held);
            if (nowNs - held.recalledNs >= limits.recallLimitNs()) {
              effects.add(
                  new LeaseEffect.AskEndSession(
                      holder, "directory " + directory + " was recalled in vain"));
            }
          }
        });
  }

  private boolean isClearing(long directory) {
    return holders.of(directory).values().stream().anyMatch(h -> h.cleared);
  }

  // ---- for people

  /** Up to {@code max} leases. Those of directories for which a change waits come first. */
  public List<Row> rows(int max, long nowNs) {
    List<Row> rows = new ArrayList<>();
    addRows(changing.keySet(), true, max, nowNs, rows);
    addRows(holders.directories(), false, max, nowNs, rows);
    return rows;
  }

  private void addRows(
      Collection<Long> which, boolean awaited, int max, long nowNs, List<Row> rows) {
    for (long directory : which) {
      if (changing.containsKey(directory) != awaited) {
        continue;
      }
      for (Map.Entry<Long, NameLease> each : holders.of(directory).entrySet()) {
        if (rows.size() == max) {
          return;
        }
        rows.add(row(directory, each.getKey(), each.getValue(), nowNs));
      }
    }
  }

  private Row row(long directory, long session, NameLease held, long nowNs) {
    return new Row(
        directory,
        session,
        held.lease,
        held.repeat != null,
        nowNs - held.grantedNs,
        holders.of(directory).size(),
        changing.getOrDefault(directory, Map.of()).size());
  }

  /**
   * Recalls the leases of this session (0 = of all) that were granted at least {@code ageNs} ago.
   * No data is lost by it. A holder that does not release its lease within the life of a lease
   * loses its session, as after any recall.
   *
   * @param cleared receives the rows of the recalled leases, as they were before
   */
  public List<LeaseEffect> onClear(long session, long ageNs, List<Row> cleared, long nowNs) {
    holders
        .directories()
        .forEach(directory ->
            holders
                .of(directory)
                .forEach((holder, held) -> {
                  boolean meant = session == 0 || holder == session;
                  if (meant && nowNs - held.grantedNs >= ageNs) {
                    cleared.add(row(directory, holder, held, nowNs));
                    held.cleared = true;
                    clearing.add(directory);
                    beginRecall(holder, directory, held, nowNs);
                  }
                }));
    return take();
  }

  private List<LeaseEffect> finish() {
    return finish(changes.values());
  }

  private List<LeaseEffect> finish(long directory) {
    return finish(changing.getOrDefault(directory, Map.of()).values());
  }

  /** Answers those of these changes that no lease blocks any more. */
  private List<LeaseEffect> finish(Collection<Change> candidates) {
    for (Change change : List.copyOf(candidates)) {
      if (!isBlocked(change, held -> waitsFor(change, held))) {
        answer(change, ErrorCode.OK);
      }
    }
    return take();
  }

  private void answer(Change change, ErrorCode code) {
    changes.remove(change.request);
    waiting.giveBack(change.session, 1);
    for (long directory : change.directories) {
      Map<Long, Change> there = changing.get(directory);
      there.remove(change.request);
      if (there.isEmpty()) {
        changing.remove(directory);
      }
    }
    effects.add(new LeaseEffect.AnswerChange(change.request, code));
  }

  private List<LeaseEffect> take() {
    if (effects.isEmpty()) {
      return List.of();
    }
    List<LeaseEffect> taken = effects;
    effects = new ArrayList<>();
    return taken;
  }
}
