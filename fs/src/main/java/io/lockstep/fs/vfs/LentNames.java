package io.lockstep.fs.vfs;

import java.util.List;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import org.jspecify.annotations.Nullable;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import java.util.concurrent.TimeUnit;
import java.util.HashSet;
import java.util.Set;
import java.util.HashMap;
import com.google.protobuf.ByteString;
/**
 * Records which names of directories the kernel may keep (P14). Without them, each part of each
 * path costs a request.
 *
 * <p>A name cannot be taken back, so it is lent only for a moment. The attributes of its parent
 * guard it: the kernel needs them before it uses any name in that parent, and they can be taken
 * back. So the mount shows them only when each name that the kernel may have there is right.
 *
 * <p>The kernel counts the moment from when the asking thread runs again. The next question of that
 * thread proves that it has.
 *
 * <p>Guarded by its own lock.
 */
final class LentNames {
  static final long LENT_NS = TimeUnit.MILLISECONDS.toNanos(100);

  /** The kernel counts in ticks of up to 10 ms, and rounds up. */
  private static final long TICKS_NS = TimeUnit.MILLISECONDS.toNanos(50);

  /** A thread that has its answer and asks nothing more has run again after this. */
  private static final long WAKING_NS = TimeUnit.SECONDS.toNanos(2);

  private static final int DIRECTORIES_MAX = 4096;
  private static final int LOANS_PER_DIRECTORY_MAX = 64;

  /** The entry of a directory in its parent. */
  record Name(long parent, ByteString name, long inode) {}

  private static final class Loan {
    Name name;
    long endNs;

    Loan(Name name, long endNs) {
      this.name = name;
      this.endNs = endNs;
    }
  }

  private final NameCacheRules rules;
  private final ReentrantLock lock = new ReentrantLock();

  @GuardedBy("lock")
  private final Map<Long, List<Loan>> byParent = new HashMap<>();

  /** By thread: its loan, if it has asked nothing since. */
  @GuardedBy("lock")
  private final Map<Integer, Loan> waking = new HashMap<>();

  /** The directories that were looked up since {@link #sweptNs}. */
  @GuardedBy("lock")
  private final Set<Long> recent = new HashSet<>();

  @GuardedBy("lock")
  private long sweptNs;

  LentNames(NameCacheRules rules, long nowNs) {
    this.rules = rules;
    this.sweptNs = nowNs;
  }

  /** Notes that the kernel gets this name to keep. False unless it was just looked up before. */
  boolean tryLend(int thread, Name name, long nowNs) {
    lock.lock();
    try {
      maybeSweep(nowNs);
      if (recent.size() == DIRECTORIES_MAX
          || recent.add(name.inode)
          || byParent.getOrDefault(name.parent, List.of()).size() >= LOANS_PER_DIRECTORY_MAX) {
        return false;
      }
      long wakingNs = rules.countsFromNextQuestion() ? WAKING_NS : 0;
      Loan loan = new Loan(name, nowNs + wakingNs + LENT_NS + TICKS_NS);
      add(loan);
      waking.put(thread, loan);
      return true;
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private void add(Loan loan) {
    byParent.computeIfAbsent(loan.name.parent, parent -> new ArrayList<>()).add(loan);
  }

  @GuardedBy("lock")
  private void maybeSweep(long nowNs) {
    if (nowNs - sweptNs >= LENT_NS) {
      sweptNs = nowNs;
      recent.clear();
      byParent.values().forEach(loans -> loans.removeIf(loan -> loan.endNs - nowNs <= 0));
      byParent.values().removeIf(List::isEmpty);
      waking.values().removeIf(loan -> loan.endNs - nowNs <= 0);
    }
  }

  /** A thread asks a question, so it has taken all its earlier answers. */
  void onQuestion(int thread, long nowNs) {
    lock.lock();
    try {
      Loan loan = waking.remove(thread);
      if (loan != null) {
        loan.endNs = nowNs + LENT_NS + TICKS_NS;
      }
    } finally {
      lock.unlock();
    }
  }

  /** The names that the kernel may have in a directory. */
  Set<Name> in(long parent, long nowNs) {
    lock.lock();
    try {
      Set<Name> names = new LinkedHashSet<>();
      for (Loan loan : byParent.getOrDefault(parent, List.of())) {
        if (loan.endNs - nowNs > 0) {
          names.add(loan.name);
        }
      }
      return names;
    } finally {
      lock.unlock();
    }
  }

  /**
   * This mount has changed a name, and the kernel does the same with its copy.
   *
   * @param to null if the name is gone
   */
  void onMoved(Name from, @Nullable Name to) {
    lock.lock();
    try {
      List<Loan> loans = byParent.get(from.parent);
      List<Loan> moved =
          loans == null ? List.of() : loans.stream().filter(l -> l.name.equals(from)).toList();
      for (Loan loan : moved) {
        loans.remove(loan);
        if (to != null && rules.loanMovesWithItsName()) {
          loan.name = to;
          add(loan);
        }
      }
    } finally {
      lock.unlock();
    }
  }
}
