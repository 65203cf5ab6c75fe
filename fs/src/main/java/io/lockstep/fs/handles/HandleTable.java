package io.lockstep.fs.handles;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Pool;
import io.lockstep.core.Shares;
import io.lockstep.wire.posix.Rights;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives numbers to open files or directories. Each uid gets a share of the places. A number is
 * never used twice, so a released handle is never taken for an open one. Guarded by its concurrent
 * map, and its shares by their monitor.
 */
public final class HandleTable<T> {
  private static final Logger LOG = LoggerFactory.getLogger(HandleTable.class);

  /** The bits above these say which process of the mount gave the number. */
  private static final int PROCESS_SHIFT = 44;

  private record Entry<T>(T opened, int user) {}

  private final ConcurrentHashMap<Long, Entry<T>> open = new ConcurrentHashMap<>();
  private final AtomicLong last;
  private final String kind;
  private final AtomicBoolean warned = new AtomicBoolean();

  @GuardedBy("places")
  private final Shares<Integer> places;

  /**
   * Creates an empty table.
   *
   * @param process counts the processes of a mount that outlives them, from 1; 0 = any other mount
   * @param handlesMax how many handles one uid may have, if the heap bears that
   */
  public HandleTable(long process, int handlesMax, Pool pool) {
    this.kind = pool == Pool.OPEN_FILES ? "files" : "directories";
    this.last = new AtomicLong(process << PROCESS_SHIFT);
    this.places = Shares.forLoneParty(Math.min(handlesMax, Shares.ofLoneParty(pool.capacity())));
  }

  /** Adds a handle that an earlier process of the mount gave, whatever the limit. */
  public void inherit(long handle, T opened, int user) {
    synchronized (places) {
      places.take(user, 1);
    }
    open.put(handle, new Entry<>(opened, user));
  }

  /** Takes a place, to be filled by {@link #add} or given back by {@link #cancel}. */
  public void reserve(int user) throws Outcome {
    long held;
    synchronized (places) {
      if (places.tryTake(user, 1)) {
        return;
      }
      held = places.held(user);
    }
    String reason =
        "user %s has %d open %s, which is its share of this mount: close some, or raise the heap"
            .formatted(Integer.toUnsignedString(user), held, kind);
    if (warned.compareAndSet(false, true)) {
      LOG.warn("{} (said once)", reason);
    }
    throw new Outcome(ErrorCode.TOO_MANY_OPEN_FILES, reason);
  }

  public void cancel(int user) {
    synchronized (places) {
      places.giveBack(user, 1);
    }
  }

  /** Fills a reserved place; the handle is above 0. */
  public long add(T opened, int user) {
    long handle = last.incrementAndGet();
    Entry<T> other = open.put(handle, new Entry<>(opened, user));
    Check.that(other == null, "handle %d is in use", handle);
    return handle;
  }

  /** No handle so far is above this number, and all later ones will be. */
  public long newest() {
    return last.get();
  }

  public T get(long handle) throws Outcome {
    return checked(handle, open.get(handle)).opened;
  }

  /** Null if it is not open. */
  public @Nullable T find(long handle) {
    Entry<T> entry = open.get(handle);
    return entry == null ? null : entry.opened;
  }

  /** The uid that has opened it; that of nobody if it is not open. */
  public int user(long handle) {
    Entry<T> entry = open.get(handle);
    return entry == null ? Rights.NOBODY.getUid() : entry.user;
  }

  public T remove(long handle) throws Outcome {
    Entry<T> entry = checked(handle, open.remove(handle));
    cancel(entry.user);
    return entry.opened;
  }

  private Entry<T> checked(long handle, @Nullable Entry<T> entry) throws Outcome {
    if (entry == null) {
      throw new Outcome(ErrorCode.BAD_HANDLE, "handle " + handle + " is not open");
    }
    return entry;
  }

  /** Not for a single request: there may be very many. */
  public List<T> all() {
    return open.values().stream().map(Entry::opened).toList();
  }

  public List<T> removeAll() {
    List<T> removed = new ArrayList<>();
    for (Long handle : open.keySet()) {
      Entry<T> entry = open.remove(handle);
      if (entry != null) {
        cancel(entry.user);
        removed.add(entry.opened);
      }
    }
    return removed;
  }
}
