package io.lockstep.fs.behind;

import io.lockstep.wire.message.DelegateReply;
import io.lockstep.wire.message.Delegation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * The delegations of one mount, and the inode numbers that are reserved for it. Decides when to ask
 * for a delegation, and when to give one back unasked. Confined to the lock of its {@link
 * ChangeQueue}.
 */
final class HeldDelegations {
  /** A program that makes fewer changes in a row gains little, so they go to the master at once. */
  private static final int BURST = 8;

  private static final long BURST_GAP_NS = TimeUnit.MILLISECONDS.toNanos(250);
  private static final long IDLE_NS = TimeUnit.SECONDS.toNanos(2);
  private static final long REFUSED_NS = TimeUnit.MILLISECONDS.toNanos(500);
  private static final int HELD_MAX = 4096;

  private record Held(long id, long usedNs) {}

  /** By directory. The one that was not used for the longest time is first. */
  private final Map<Long, Held> held = new LinkedHashMap<>();

  /** When the master refused each directory. */
  private final Map<Long, Long> refused = new HashMap<>();

  private long lastId;

  /** A grant of this id or a lower one may have been recalled before it arrived (P4). */
  private long voidUpTo;

  private long nextInode;
  private long endInode;
  private long firstSet;

  /** The replica set that the master last named for new files; 0 = the first of the volume. */
  private long currentSet;

  private int burst;
  private long changedNs;

  /** The directory of this burst's last queued change that created nothing; 0 = none. */
  private long lastChanged;

  /** A program wants to make a change. */
  void onChange(long nowNs) {
    burst = nowNs - changedNs < BURST_GAP_NS ? Math.min(burst + 1, BURST) : 0;
    changedNs = nowNs;
    lastChanged = burst == 0 ? 0 : lastChanged;
  }

  boolean holds(long directory) {
    return held.containsKey(directory);
  }

  int count() {
    return held.size();
  }

  /** Whether one more inode may be created, and delegated if it is a directory. */
  boolean mayCreate() {
    return nextInode < endInode && held.size() < 2 * HELD_MAX;
  }

  long takeInode() {
    return nextInode++;
  }

  /** The replica set of the next new file. */
  long set() {
    return currentSet == 0 ? firstSet : currentSet;
  }

  long currentSet() {
    return currentSet;
  }

  void onCurrentSet(long set) {
    currentSet = set;
  }

  /** The id with which to ask for a directory; 0 = do not ask now. */
  long tryAsk(long directory, long nowNs) {
    refused.values().removeIf(sinceNs -> nowNs - sinceNs >= REFUSED_NS);
    return burst < BURST || refused.containsKey(directory) ? 0 : ++lastId;
  }

  void onRefused(long directory, long nowNs) {
    refused.put(directory, nowNs);
  }

  /** Takes a grant. Returns false if it is void, and has to be given back. */
  boolean tryTake(Delegation granted, DelegateReply reply, long nowNs, BehindRules rules) {
    if (granted.getId() <= voidUpTo && !rules.takesRecalledGrant()) {
      return false;
    }
    Held before = held.remove(granted.getDirectory());
    held.put(
        granted.getDirectory(),
        new Held(Math.max(granted.getId(), before == null ? 0 : before.id), nowNs));
    if (reply.getEndInode() > endInode) {
      nextInode = reply.getFirstInode();
      endInode = reply.getEndInode();
    }
    firstSet = reply.getSet();
    currentSet = reply.getCurrentSet();
    return true;
  }

  /** A new directory is delegated to its maker. Returns the id. */
  long onMade(long directory, long nowNs) {
    held.put(directory, new Held(++lastId, nowNs));
    return lastId;
  }

  /** The delegation of a directory ends with its name. */
  void onRemoved(long directory) {
    held.remove(directory);
  }

  /** A change in this directory is queued, and creates nothing. */
  void onChangedIn(long directory) {
    lastChanged = directory;
  }

  long lastChanged() {
    return lastChanged;
  }

  void onUsed(long directory, long nowNs) {
    held.put(directory, new Held(held.remove(directory).id, nowNs));
  }

  /** Stops using a delegation, and older ones of its directory. Returns what the master is told. */
  Delegation giveUp(Delegation recalled) {
    long directory = recalled.getDirectory();
    long id = directory == 0 ? lastId : recalled.getId();
    voidUpTo = Math.max(voidUpTo, id);
    if (directory == 0) {
      held.clear();
    } else {
      held.computeIfPresent(directory, (_, mine) -> mine.id <= id ? null : mine);
    }
    return Delegation.newBuilder().setDirectory(directory).setId(id).build();
  }

  /** The delegations that were not used for a while, or are too many. */
  List<Delegation> surplus(long nowNs) {
    return unusedFor(IDLE_NS, nowNs);
  }

  /**
   * They all go back with a recalled one. A mount that has come for one directory of a new tree
   * will come for the others, and each recall would cost an entry of the log.
   */
  List<Delegation> all(long nowNs) {
    return unusedFor(0, nowNs);
  }

  private List<Delegation> unusedFor(long idleNs, long nowNs) {
    List<Delegation> surplus = new ArrayList<>();
    for (Map.Entry<Long, Held> each : held.entrySet()) {
      if (held.size() - surplus.size() <= HELD_MAX && nowNs - each.getValue().usedNs < idleNs) {
        break;
      }
      surplus.add(
          Delegation.newBuilder().setDirectory(each.getKey()).setId(each.getValue().id).build());
    }
    return surplus;
  }

  /** The master's numbers may differ from ours, so the next grant tells them anew. */
  void forgetInodes() {
    nextInode = 0;
    endInode = 0;
  }
}
