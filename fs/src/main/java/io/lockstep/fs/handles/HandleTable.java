package io.lockstep.fs.handles;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.VfsOptions;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Gives numbers to open files and directories, up to a limit. A number is never used twice, so a
 * released handle is never taken for an open one. Guarded by its concurrent map and its counters.
 */
public final class HandleTable<T> {
  /** The bits above these say which process of the mount gave the number. */
  private static final int PROCESS_SHIFT = 44;

  private final ConcurrentHashMap<Long, T> open = new ConcurrentHashMap<>();
  private final AtomicLong last;
  private final Semaphore free;

  public HandleTable(VfsOptions options) {
    this.last = new AtomicLong(options.process() << PROCESS_SHIFT);
    this.free = new Semaphore(options.handlesMax());
  }

  /** Adds a handle that an earlier process of the mount gave. */
  public void inherit(long handle, T opened) throws Outcome {
    reserve();
    open.put(handle, opened);
  }

  /** Takes a place, to be filled by {@link #add} or given back by {@link #cancel}. */
  public void reserve() throws Outcome {
    if (!free.tryAcquire()) {
      throw new Outcome(ErrorCode.TOO_MANY_OPEN_FILES, "too many files are open on this mount");
    }
  }

  public void cancel() {
    free.release();
  }

  /** Fills a reserved place; the handle is above 0. */
  public long add(T opened) {
    long handle = last.incrementAndGet();
    T other = open.put(handle, opened);
    Check.that(other == null, "handle %d is in use", handle);
    return handle;
  }

  /** No handle so far is above this number, and all later ones will be. */
  public long newest() {
    return last.get();
  }

  public T get(long handle) throws Outcome {
    T opened = open.get(handle);
    if (opened == null) {
      throw new Outcome(ErrorCode.BAD_HANDLE, "handle " + handle + " is not open");
    }
    return opened;
  }

  /** Null if it is not open. */
  public T find(long handle) {
    return open.get(handle);
  }

  public T remove(long handle) throws Outcome {
    T opened = open.remove(handle);
    if (opened == null) {
      throw new Outcome(ErrorCode.BAD_HANDLE, "handle " + handle + " is not open");
    }
    free.release();
    return opened;
  }

  public Collection<T> all() {
    return open.values();
  }

  public List<T> removeAll() {
    List<T> removed = new ArrayList<>();
    for (Long handle : open.keySet()) {
      T opened = open.remove(handle);
      if (opened != null) {
        free.release();
        removed.add(opened);
      }
    }
    return removed;
  }
}
