package io.lockstep.storage.heal;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.RetryPause;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.marks.Regions;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Heals one WO replica at one epoch, from the barrier of P9 until the master makes it RW. A newer
 * epoch ends this healer and starts another.
 *
 * <p>It sweeps over the objects by inode. The first sweep repairs objects that are dirty, here or
 * on an RW member, or have a pending mark about this member (P2). If the replica was never whole,
 * it repairs all objects. Later sweeps repair only what has failed, or still has a pending mark.
 * Failed objects and renewed marks cause another sweep. A sweep that finds nothing ends with a
 * report. Each window of a sweep is one page from every RW member and the local replica, up to the
 * lowest inode at which a page ends.
 *
 * <p>A comparison of all objects goes on where the last one was interrupted. What this member has
 * missed of the earlier objects since then is marked, as with a replica that was whole.
 *
 * <p>The objects of a family are repaired one after another, so that each can borrow the blocks
 * that it shares with those before it.
 *
 * <p>If only a few objects are left, and a bad copy has failed each of them again and again, the
 * next sweep gives up on them (I14).
 *
 * <p>Confined to the control agent.
 */
public final class Healer {
  /** Limit of objects that are repaired at the same time. */
  public static final int PARALLEL_MAX = 4;

  /** Above every inode: all objects were compared. */
  public static final long ALL = -1;

  /** After so many failures the member itself is at fault, so the sweep ends early. */
  private static final int FAILURES_IN_A_ROW_MAX = 64;

  private static final int FAILED_MAX = 4096;

  /** With more bad objects than this, a disk is at fault, and the member stays out of step. */
  public static final int MISSING_MAX = 32;

  /** With the pauses between them, about 3 s. */
  private static final int STRIKES_MAX = 5;

  private static final long PAUSE_MIN_NS = 100_000_000L;
  private static final long PAUSE_MAX_NS = 5_000_000_000L;

  /** The state of the heal. */
  public enum State {
    /** Waits for the pages of a window. */
    LISTING,
    /** Repairs the objects of a window. */
    REPAIRING,
    /** Waits before the next try. */
    PAUSED,
    /** Waits for the master's answer to the report. */
    REPORTING,
    /** The master has confirmed the report. Its next configuration makes the replica RW. */
    DONE
  }

  /** The marks of one object in the window. */
  private static final class Item {
    final Map<Integer, Long> pendingVersions = new TreeMap<>();
    @Nullable DirtyMark ownDirty;
    @Nullable DirtyMark sourceDirty;
    final Set<Integer> missedBy = new TreeSet<>();
    final Set<Integer> missingSources = new TreeSet<>();

    /** The lowest inode of its family, and a source that says so; 0 = none. */
    long eldest;

    int sharingSource;
  }

  /**
   * The last repair of an object, which has failed. Immutable.
   *
   * @param strikes how many repairs in a row have failed because of a bad copy
   */
  private record Failure(boolean comparesAll, int strikes) {
    static final Failure NONE = new Failure(false, 0);
  }

  private final List<Integer> sources;
  private final BooleanSupplier mayGiveUp;

  /** All objects up to this inode were compared once. Behind it, unmarked ones are repaired too. */
  private long compared;

  private State state = State.PAUSED;
  private long sweep;
  private long cursor;
  private boolean firstSweep = true;
  private boolean foundInSweep;
  private boolean failedInSweep;
  private int failuresInARow;
  private boolean abandoned;
  private boolean givingUp;
  private boolean listsAll;
  private int pagesAwaited;
  private boolean pageFailed;
  private boolean moreToList;
  private long windowEnd;
  private long nextTask = 1;
  private final RetryPause pauses = new RetryPause(PAUSE_MIN_NS, PAUSE_MAX_NS);
  private long objectsDone;
  private long objectsFound;

  private final TreeMap<Long, Item> window = new TreeMap<>();
  private final ArrayDeque<Map.Entry<Long, Item>> waiting = new ArrayDeque<>();
  private final Map<Long, ObjectRepair> repairs = new HashMap<>();

  /** The {@link Item#eldest} of each running task that has one. */
  private final Map<Long, Long> families = new HashMap<>();

  private final Map<Long, Failure> failed = new HashMap<>();

  /** A healer that gives up on no object. */
  public Healer(List<Integer> sources, long compared) {
    this(sources, compared, () -> false);
  }

  /**
   * @param sources ids of the RW members
   * @param compared the last {@link HealEffect.Compared} of this replica; 0 = there was none, ALL =
   *     the replica was whole
   */
  public Healer(List<Integer> sources, long compared, BooleanSupplier mayGiveUp) {
    Check.that(!sources.isEmpty(), "nothing to heal from");
    this.sources = List.copyOf(sources);
    this.compared = compared;
    this.mayGiveUp = mayGiveUp;
  }

  public State state() {
    return state;
  }

  /** Objects repaired so far. */
  public long objectsDone() {
    return objectsDone;
  }

  /** Objects found so far that need repair. */
  public long objectsFound() {
    return objectsFound;
  }

  public List<HealEffect> onStart() {
    return beginSweep();
  }

  /** Takes a page of a source's objects after the cursor. */
  public List<HealEffect> onListed(
      long ofSweep, int member, ErrorCode code, List<Found> page, boolean end) {
    if (!isAwaited(ofSweep)) {
      return List.of();
    }
    if (code.isOk()) {
      for (Found found : page) {
        // A source lists what it misses itself, too.
        boolean suspect = firstSweep && (listsAll || !found.missing() || found.dirty() != null);
        boolean wanted =
            found.pendingVersion() != 0 || suspect || failed.containsKey(found.inode());
        if (wanted) {
          Item item = window.computeIfAbsent(found.inode(), i -> new Item());
          item.sourceDirty = DirtyMark.newer(item.sourceDirty, found.dirty());
          if (found.eldest() != 0) {
            item.eldest = found.eldest();
            item.sharingSource = member;
          }
          item.missedBy.addAll(found.missedBy());
          if (found.missing()) {
            RareBranch.HEAL_SOURCE_MISSES_OBJECT.reach();
            item.missingSources.add(member);
          }
          if (found.pendingVersion() != 0) {
            item.pendingVersions.put(member, found.pendingVersion());
          }
        }
      }
    }
    return onPage(code, page, end);
  }

  /** Takes a page of the local replica. */
  public List<HealEffect> onOwnListed(long ofSweep, ErrorCode code, List<Found> page, boolean end) {
    if (!isAwaited(ofSweep)) {
      return List.of();
    }
    for (Found found : page) {
      if (firstSweep || failed.containsKey(found.inode())) {
        Item item = window.computeIfAbsent(found.inode(), i -> new Item());
        item.ownDirty = found.dirty();
      }
    }
    return onPage(code, page, end);
  }

  public List<HealEffect> onStat(long task, ErrorCode code, SourceState found) {
    ObjectRepair repair = repairs.get(task);
    return repair == null ? List.of() : onStep(repair, repair.onStat(code, found));
  }

  /** {@code scope} are the bytes to compare, in whole blocks. */
  public List<HealEffect> onBegun(long task, ErrorCode code, Regions scope) {
    ObjectRepair repair = repairs.get(task);
    return repair == null ? List.of() : onStep(repair, repair.onBegun(code, scope));
  }

  public List<HealEffect> onCompared(long task, ErrorCode code, byte[] source, byte[] local) {
    ObjectRepair repair = repairs.get(task);
    return repair == null ? List.of() : onStep(repair, repair.onCompared(code, source, local));
  }

  public List<HealEffect> onDone(long task, ErrorCode code) {
    ObjectRepair repair = repairs.get(task);
    return repair == null ? List.of() : onStep(repair, repair.onDone(code));
  }

  public List<HealEffect> onReported(ErrorCode code) {
    if (state != State.REPORTING) {
      return List.of();
    }
    if (code.isOk()) {
      state = State.DONE;
      return List.of();
    }
    return pause();
  }

  public List<HealEffect> onPauseOver(long ofSweep) {
    return state == State.PAUSED && ofSweep == sweep ? beginSweep() : List.of();
  }

  private boolean isAwaited(long ofSweep) {
    return state == State.LISTING && ofSweep == sweep;
  }

  private List<HealEffect> beginSweep() {
    cursor = 0;
    foundInSweep = false;
    failedInSweep = false;
    failuresInARow = 0;
    abandoned = false;
    givingUp =
        mayGiveUp.getAsBoolean()
            && failed.size() <= MISSING_MAX
            && failed.values().stream().allMatch(failure -> failure.strikes() >= STRIKES_MAX);
    return listWindow();
  }

  private List<HealEffect> listWindow() {
    state = State.LISTING;
    sweep++;
    window.clear();
    for (long inode : failed.keySet()) {
      if (Long.compareUnsigned(inode, cursor) > 0) {
        window.put(inode, new Item());
      }
    }
    windowEnd = 0;
    moreToList = false;
    pageFailed = false;
    pagesAwaited = sources.size() + 1;
    listsAll = firstSweep && Long.compareUnsigned(cursor, compared) >= 0;
    if (firstSweep && !listsAll && compared != ALL) {
      // Behind this inode, the sources have to list their unmarked objects, too.
      windowEnd = compared;
      moreToList = true;
    }
    List<HealEffect> effects = new ArrayList<>();
    for (int member : sources) {
      effects.add(new HealEffect.ListSource(sweep, member, cursor, listsAll));
    }
    effects.add(new HealEffect.ListOwn(sweep, cursor, listsAll));
    return effects;
  }

  private List<HealEffect> onPage(ErrorCode code, List<Found> page, boolean end) {
    pagesAwaited--;
    if (!code.isOk() || (!end && !advances(page))) {
      pageFailed = true;
    } else if (!end) {
      // That member may have more objects beyond this page, so the window ends here.
      long last = page.get(page.size() - 1).inode();
      windowEnd = moreToList ? minUnsigned(windowEnd, last) : last;
      moreToList = true;
    }
    if (pagesAwaited > 0) {
      return List.of();
    }
    if (pageFailed) {
      return pause();
    }
    for (Map.Entry<Long, Item> entry : window.entrySet()) {
      boolean inWindow = !moreToList || Long.compareUnsigned(entry.getKey(), windowEnd) <= 0;
      if (inWindow) {
        waiting.add(Map.entry(entry.getKey(), entry.getValue()));
      }
    }
    window.clear();
    foundInSweep |= !waiting.isEmpty();
    objectsFound += waiting.size();
    state = State.REPAIRING;
    return fill(new ArrayList<>());
  }

  /** Whether a page ends after the cursor, as every correct page does. */
  private boolean advances(List<Found> page) {
    return !page.isEmpty() && Long.compareUnsigned(page.get(page.size() - 1).inode(), cursor) > 0;
  }

  private static long minUnsigned(long a, long b) {
    return Long.compareUnsigned(a, b) <= 0 ? a : b;
  }

  private List<HealEffect> fill(List<HealEffect> effects) {
    while (repairs.size() < PARALLEL_MAX
        && !waiting.isEmpty()
        && !families.containsValue(waiting.peek().getValue().eldest)) {
      Map.Entry<Long, Item> next = waiting.poll();
      Item item = next.getValue();
      long task = nextTask++;
      ObjectRepair repair =
          new ObjectRepair(
              next.getKey(),
              task,
              inOrder(next.getKey(), item),
              item.pendingVersions,
              item.ownDirty,
              item.sourceDirty);
      Failure last = failed.getOrDefault(repair.inode(), Failure.NONE);
      if (item.eldest != 0) {
        families.put(task, item.eldest);
        // The bad copy may be that of a relative.
        if (item.eldest != repair.inode() && last.strikes() == 0) {
          repair.borrowFirst();
        }
      }
      if (listsAll || last.comparesAll()) {
        repair.compareAll();
      }
      repairs.put(task, repair);
      effects.add(
          givingUp && failed.containsKey(repair.inode())
              ? repair.giveUp(item.missedBy, item.missingSources)
              : repair.start());
    }
    return repairs.isEmpty() ? onWindowDone() : effects;
  }

  /** The sources, starting with a different one for each inode, so that they share the work. */
  private List<Integer> inOrder(long inode, Item item) {
    List<Integer> order = new ArrayList<>(sources.size());
    int first =
        item.eldest != 0
            ? sources.indexOf(item.sharingSource)
            : Math.floorMod(Long.hashCode(inode), sources.size());
    for (int i = 0; i < sources.size(); i++) {
      order.add(sources.get((first + i) % sources.size()));
    }
    return order;
  }

  private List<HealEffect> onStep(ObjectRepair repair, @Nullable HealEffect next) {
    if (next != null) {
      return List.of(next);
    }
    repairs.remove(repair.task());
    families.remove(repair.task());
    if (repair.state() == ObjectRepair.State.DONE) {
      objectsDone++;
      failuresInARow = 0;
      failed.remove(repair.inode());
      pauses.onDone();
    } else {
      failedInSweep = true;
      failuresInARow++;
      boolean badCopy =
          repair.failure() == ErrorCode.IO_ERROR || repair.failure() == ErrorCode.CORRUPT;
      int strikes = badCopy ? failed.getOrDefault(repair.inode(), Failure.NONE).strikes() + 1 : 0;
      failed.put(repair.inode(), new Failure(repair.comparesAll(), strikes));
      if (failuresInARow >= FAILURES_IN_A_ROW_MAX || failed.size() >= FAILED_MAX) {
        abandoned = true;
        waiting.clear();
      }
    }
    return fill(new ArrayList<>());
  }

  private List<HealEffect> onWindowDone() {
    if (abandoned) {
      return pause();
    }
    List<HealEffect> effects = new ArrayList<>();
    if (firstSweep && !failedInSweep) {
      onCompared(moreToList ? windowEnd : ALL, effects);
    }
    if (moreToList) {
      cursor = windowEnd;
      effects.addAll(listWindow());
    } else if (failedInSweep) {
      firstSweep = false;
      effects.addAll(pause());
    } else {
      firstSweep = false;
      if (foundInSweep) {
        effects.addAll(beginSweep());
      } else {
        state = State.REPORTING;
        effects.add(new HealEffect.Report());
      }
    }
    return effects;
  }

  private void onCompared(long inode, List<HealEffect> effects) {
    if (Long.compareUnsigned(inode, compared) > 0) {
      compared = inode;
      effects.add(new HealEffect.Compared(inode));
    }
  }

  private List<HealEffect> pause() {
    state = State.PAUSED;
    sweep++;
    return List.of(new HealEffect.Pause(sweep, pauses.nextNs()));
  }
}
