package io.lockstep.storage.heal;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.RetryPause;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.marks.Regions;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.IntSupplier;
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
 * <p>The first sweep ends at the highest inode that any of these replicas had when it began. This
 * member receives all changes of later objects, or gets a pending mark (P9). So a heal ends however
 * fast programs create files.
 *
 * <p>A comparison of all objects goes on where the last one was interrupted. What this member has
 * missed of the earlier objects since then is marked, as with a replica that was whole.
 *
 * <p>The objects of a family are repaired one after another, so that each can reuse the blocks that
 * it shares with those before it. In a comparison of all objects, the same holds for an image and
 * its clones, which other healers of the daemon repair.
 *
 * <p>If only a few objects are left, and a bad copy has failed each of them again and again, the
 * next sweep gives up on them (I14).
 *
 * <p>Confined to the control agent.
 */
public final class Healer {
  /** Limit of objects that are repaired at the same time, beside one {@link RepairBatch}. */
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

    /** As {@link Found#kin}. */
    long kin;

    int sharingSource;

    /** The longest copy of a source. */
    long sizeBytes;

    /** A source that was rebuilt by an older release shares less than the others. */
    void onSharing(Found found, int member) {
      if (kin == 0 || (found.kin() != 0 && Long.compareUnsigned(found.kin(), kin) <= 0)) {
        eldest = found.eldest();
        kin = found.kin();
        sharingSource = member;
      }
    }

    boolean isSmall() {
      return eldest == 0 && sizeBytes <= RepairBatch.OBJECT_BYTES_MAX;
    }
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
  private final IntSupplier waveSize;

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
  private boolean reported;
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
  private final RepairBatch wave = new RepairBatch();
  private final Map<Long, ObjectRepair> repairs = new HashMap<>();

  /** The {@link Item#eldest} of each running task that has one. */
  private final Map<Long, Long> families = new HashMap<>();

  /** The {@link Item#kin} that healers of the daemon are repairing. */
  private final Set<Long> busyKin;

  /** Those of this healer, by task. */
  private final Map<Long, Long> ownKin = new HashMap<>();

  /** The highest inode whose repair the first sweep has begun outside a wave. */
  private long begun;

  private final Map<Long, Failure> failed = new HashMap<>();

  /** By member: the first answer to {@link #onHighest}. */
  private final Map<Integer, Long> highest = new HashMap<>();

  /**
   * @param sources ids of the RW members
   * @param compared the last {@link HealEffect.Compared} of this replica; 0 = there was none, ALL =
   *     the replica was whole
   * @param waveSize how many small objects may begin together now
   * @param busyKin the same for all healers of the daemon, and empty at first
   */
  public Healer(List<Integer> sources, long compared, IntSupplier waveSize, Set<Long> busyKin) {
    Check.that(!sources.isEmpty(), "nothing to heal from");
    this.sources = List.copyOf(sources);
    this.compared = compared;
    this.waveSize = waveSize;
    this.busyKin = busyKin;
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

  /** The last input. Other healers need not wait for this one any more. */
  public void onStopped() {
    busyKin.removeAll(ownKin.values());
    ownKin.clear();
  }

  /** The large objects up to this inode were compared, unless their repair runs or has failed. */
  public long inodeMax() {
    return firstSweep ? maxUnsigned(compared, begun) : ALL;
  }

  /** Whether the object differs from its sources only where marks say so (I13). */
  public boolean trustsMarksOf(long inode) {
    return Long.compareUnsigned(inode, compared) <= 0 || hasHealed(inode);
  }

  /** Whether only a new pending mark would bring this heal to the object. */
  public boolean hasHealed(long inode) {
    return (!firstSweep
            || Long.compareUnsigned(inode, maxUnsigned(cursor, begun)) <= 0
            || Long.compareUnsigned(inode, sweepEnd()) > 0)
        && !failed.containsKey(inode)
        && waiting.stream().noneMatch(next -> next.getKey() == inode)
        && repairs.values().stream().noneMatch(repair -> repair.inode() == inode);
  }

  /** Even a report without an answer may still make the member RW. */
  public boolean hasReported() {
    return reported;
  }

  /** Lets another sweep precede the report. Returns false if it is too late for that. */
  public boolean tryLookAgain() {
    foundInSweep = true;
    return !reported;
  }

  /** Whether a listing should also ask that member, a source or this one, for its highest inode. */
  public boolean lacksHighest(int member) {
    return firstSweep && !highest.containsKey(member);
  }

  /** Precedes the member's page. */
  public void onHighest(int member, long inode) {
    highest.putIfAbsent(member, inode);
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
          Item item = window.computeIfAbsent(found.inode(), _ -> new Item());
          item.sourceDirty = DirtyMark.newer(item.sourceDirty, found.dirty());
          if (found.eldest() != 0) {
            item.onSharing(found, member);
          }
          item.sizeBytes = Math.max(item.sizeBytes, found.sizeBytes());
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
        Item item = window.computeIfAbsent(found.inode(), _ -> new Item());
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

  /**
   * {@code equal} are the blocks of the shared range that need no comparison, from its first one
   * on.
   */
  public List<HealEffect> onReused(long task, ErrorCode code, BitSet equal) {
    ObjectRepair repair = repairs.get(task);
    return repair == null ? List.of() : onStep(repair, repair.onReused(code, equal));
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
    if (state == State.REPAIRING && ofSweep == sweep) {
      return fill(new ArrayList<>());
    }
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
        failed.size() <= MISSING_MAX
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
      long last = page.getLast().inode();
      windowEnd = moreToList ? minUnsigned(windowEnd, last) : last;
      moreToList = true;
    }
    if (pagesAwaited > 0) {
      return List.of();
    }
    if (pageFailed) {
      return pause();
    }
    long sweepEnd = sweepEnd();
    moreToList &= Long.compareUnsigned(windowEnd, sweepEnd) < 0;
    for (Map.Entry<Long, Item> entry : window.entrySet()) {
      if (Long.compareUnsigned(entry.getKey(), moreToList ? windowEnd : sweepEnd) <= 0) {
        waiting.add(Map.entry(entry.getKey(), entry.getValue()));
      }
    }
    // What lies behind the end of this sweep may have a pending mark, so it causes another one.
    foundInSweep |= !window.isEmpty();
    window.clear();
    objectsFound += waiting.size();
    state = State.REPAIRING;
    return fill(new ArrayList<>());
  }

  private long sweepEnd() {
    return firstSweep && highest.size() > sources.size()
        ? Collections.max(highest.values(), Long::compareUnsigned)
        : ALL;
  }

  /** Whether a page ends after the cursor, as every correct page does. */
  private boolean advances(List<Found> page) {
    return !page.isEmpty() && Long.compareUnsigned(page.getLast().inode(), cursor) > 0;
  }

  private static long minUnsigned(long a, long b) {
    return Long.compareUnsigned(a, b) <= 0 ? a : b;
  }

  private static long maxUnsigned(long a, long b) {
    return Long.compareUnsigned(a, b) >= 0 ? a : b;
  }

  private List<HealEffect> fill(List<HealEffect> effects) {
    if (wave.size() == 0) {
      Iterator<Map.Entry<Long, Item>> all = waiting.iterator();
      for (int size = waveSize.getAsInt(); wave.size() < size && all.hasNext(); ) {
        Map.Entry<Long, Item> next = all.next();
        if (next.getValue().isSmall()) {
          all.remove();
          wave.join(nextTask);
          effects.add(begin(next.getKey(), next.getValue()));
        }
      }
    }
    Iterator<Map.Entry<Long, Item>> rest = waiting.iterator();
    while (repairs.size() - wave.size() < PARALLEL_MAX && rest.hasNext()) {
      Map.Entry<Long, Item> next = rest.next();
      if (families.containsValue(next.getValue().eldest)
          || (listsAll && busyKin.contains(next.getValue().kin))) {
        break;
      }
      if (wave.size() == 0 || !next.getValue().isSmall()) {
        rest.remove();
        begun = maxUnsigned(begun, next.getKey());
        effects.add(begin(next.getKey(), next.getValue()));
      }
    }
    if (repairs.isEmpty() && !waiting.isEmpty()) {
      RareBranch.HEAL_WAITS_FOR_OTHER_SET.reach();
      return List.of(new HealEffect.Pause(sweep, PAUSE_MIN_NS));
    }
    return repairs.isEmpty() ? onWindowDone() : effects;
  }

  private HealEffect begin(long inode, Item item) {
    long task = nextTask++;
    ObjectRepair repair =
        new ObjectRepair(
            inode,
            task,
            inOrder(inode, item),
            item.pendingVersions,
            item.ownDirty,
            item.sourceDirty);
    Failure last = failed.getOrDefault(inode, Failure.NONE);
    if (item.eldest != 0) {
      families.put(task, item.eldest);
      // The bad copy may be that of a relative.
      if (item.eldest != inode && last.strikes() == 0) {
        repair.reuseFirst();
      }
    }
    if (listsAll || last.comparesAll()) {
      repair.compareAll();
      if (item.kin != 0 && last.strikes() == 0) {
        repair.reuseFromKin();
      }
    }
    if (listsAll && item.kin != 0) {
      busyKin.add(item.kin);
      ownKin.put(task, item.kin);
    }
    repairs.put(task, repair);
    return givingUp && failed.containsKey(inode)
        ? repair.giveUp(item.missedBy, item.missingSources)
        : repair.start();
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
      return wave.onNext(repair.task(), next);
    }
    repairs.remove(repair.task());
    families.remove(repair.task());
    if (ownKin.containsKey(repair.task())) {
      busyKin.remove(ownKin.remove(repair.task()));
    }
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
        begun = 0;
      }
    }
    return fill(wave.onEnded(repair.task()));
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
        reported = true;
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
