package io.lockstep.fs.kernel;

import io.lockstep.wire.message.Owner;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the owner that the kernel was told for each node. The kernel may know millions of
 * nodes, so neighbours share a page, and a node takes two bytes. Guarded by the monitor of its
 * pages.
 */
final class ReportedOwners {
  static final int PAGE_NODES = 128;
  private static final int EVICTION_TRIES = 4;

  // What a page has for a node. Higher values number the owners.
  private static final char UNTOLD = 0;
  private static final char UNSURE = 1;
  private static final char FIRST_OWNER = 2;

  private final Map<Long, char[]> pages = new LinkedHashMap<>(16, 0.75f, true);
  private final List<Owner> owners = new ArrayList<>();
  private final Map<Owner, Character> numbers = new HashMap<>();
  private final int pagesMax;
  private final LongPredicate known;
  private final LongPredicate open;

  /** Whether all that the kernel was ever told is on record. */
  private boolean complete;

  /**
   * @param complete false if an earlier process has served this kernel
   * @param known whether the kernel has a node
   * @param open whether a node may be open, so that it should not be evicted
   */
  ReportedOwners(int pagesMax, boolean complete, LongPredicate known, LongPredicate open) {
    this.pagesMax = pagesMax;
    this.complete = complete;
    this.known = known;
    this.open = open;
  }

  /** Null if the kernel may have been told several. */
  @Nullable Owner of(long node) {
    synchronized (pages) {
      char told = get(node);
      return told < FIRST_OWNER ? null : owners.get(told - FIRST_OWNER);
    }
  }

  /** An answer is about to be sent, which the kernel may ignore. True if it has no other owner. */
  boolean onTold(long node, Owner owner) {
    boolean forgotten;
    synchronized (pages) {
      char told = get(node);
      if (told >= FIRST_OWNER && owners.get(told - FIRST_OWNER).equals(owner)) {
        return true;
      }
      forgotten = told == UNTOLD && !complete;
    }
    boolean sure = !forgotten || !known.test(node);
    synchronized (pages) {
      char number = number(owner);
      sure = get(node) == number || (sure && get(node) == UNTOLD);
      put(node, sure ? number : UNSURE);
      sure &= number != UNSURE;
    }
    evict();
    return sure;
  }

  /** The same for an answer that the kernel takes before it checks another change. */
  void onSettled(long node, Owner owner) {
    synchronized (pages) {
      put(node, number(owner));
    }
    evict();
  }

  private char number(Owner owner) {
    if (!numbers.containsKey(owner) && FIRST_OWNER + owners.size() < Character.MAX_VALUE) {
      numbers.put(owner, (char) (FIRST_OWNER + owners.size()));
      owners.add(owner);
    }
    return numbers.getOrDefault(owner, UNSURE);
  }

  private char get(long node) {
    char[] page = pages.get(Math.floorDiv(node, PAGE_NODES));
    return page == null ? UNTOLD : page[Math.floorMod(node, PAGE_NODES)];
  }

  private void put(long node, char told) {
    char[] page = pages.computeIfAbsent(Math.floorDiv(node, PAGE_NODES), _ -> new char[PAGE_NODES]);
    page[Math.floorMod(node, PAGE_NODES)] = told;
  }

  private void evict() {
    for (int tries = 1; tries <= EVICTION_TRIES; tries++) {
      long oldest;
      synchronized (pages) {
        if (pages.size() <= pagesMax) {
          return;
        }
        oldest = pages.keySet().iterator().next();
        pages.put(oldest, pages.remove(oldest));
      }
      if (tries == EVICTION_TRIES
          || LongStream.range(oldest * PAGE_NODES, (oldest + 1) * PAGE_NODES).noneMatch(open)) {
        synchronized (pages) {
          pages.remove(oldest);
          complete = false;
        }
      }
    }
  }
}
