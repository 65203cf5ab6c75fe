package io.lockstep.fs.calls;

import io.lockstep.core.Tally;
import io.lockstep.core.Totals;
import io.lockstep.wire.master.FileCounts;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Records the operations under way, and counts those that have ended. Each thread that serves
 * operations has one slot. Only that thread writes the slot, and any thread may read it.
 */
public final class OperationLog {
  /** The kinds of operations. */
  public enum Kind {
    LOOKUP,
    GETATTR,
    SETATTR,
    READLINK,
    MKNOD,
    MKDIR,
    UNLINK,
    RMDIR,
    SYMLINK,
    RENAME,
    LINK,
    OPEN,
    CREATE,
    READ,
    WRITE,
    FLUSH,
    RELEASE,
    FSYNC,
    OPENDIR,
    READDIR,
    RELEASEDIR,
    FSYNCDIR,
    STATFS,
    SETXATTR,
    GETXATTR,
    LISTXATTR,
    REMOVEXATTR,
    ACCESS,
    FALLOCATE,
    LSEEK,
    GETLK,
    SETLK,
    FLOCK
  }

  /**
   * One operation that has not ended.
   *
   * @param thread that serves it
   * @param pid the thread of the program that waits for it
   * @param phase what it is doing: {@code vfs}, {@code master}, {@code content}, {@code locks}
   */
  public record InFlight(
      Thread thread, int pid, Kind kind, long inode, long startNs, String phase) {}

  /** The current operation of one thread, which alone writes it. */
  public final class Slot {
    private final Thread thread;
    private volatile Kind kind;
    private volatile int pid;
    private volatile long inode;
    private volatile long startNs;
    private volatile String phase = "";

    /** It has used up its time in the kernel already. Only its own thread reads this. */
    private boolean late;

    /** From when its time counts. Only its own thread reads this. */
    private long stepNs;

    /** Null if the thread cannot look at its programs. Its operations then have deadlines. */
    private final @Nullable CallWait callWait;

    private Slot(Thread thread, @Nullable CallWait callWait) {
      this.callWait = callWait;
      this.thread = thread;
    }

    public void begin(Kind begun, long ofInode, int forPid, long nowNs) {
      pid = forPid;
      inode = ofInode;
      startNs = nowNs;
      stepNs = nowNs;
      phase = "vfs";
      late = QUEUED.contains(begun) && queues(begun).isLate(ofInode, nowNs);
      if (callWait != null) {
        callWait.begin(nowNs);
      }
      kind = begun;
    }

    /** No program waits for this operation, and none could repeat it: it must not count as late. */
    public void keepWholeTime() {
      late = false;
    }

    /** The operation has failed, and the kernel does not know that yet. */
    public void onFailed(long nowNs) {
      queues(kind).onFailed(inode, late, startNs, nowNs);
    }

    public void end(boolean ok, long nowNs) {
      Tally tally = tallies.get(kind);
      kind = null;
      tally.onEnded(nowNs - startNs, ok);
      byFile.add(inode, 1, 0, 0);
    }
  }

  /** These may have waited for a lock in the kernel ({@link KernelQueues}). */
  private static final Set<Kind> QUEUED =
      EnumSet.of(
          Kind.LOOKUP,
          Kind.READDIR,
          Kind.CREATE,
          Kind.MKNOD,
          Kind.MKDIR,
          Kind.SYMLINK,
          Kind.LINK,
          Kind.RENAME,
          Kind.UNLINK,
          Kind.RMDIR,
          Kind.READ,
          Kind.WRITE,
          Kind.FLUSH,
          Kind.FSYNC,
          Kind.SETATTR,
          Kind.FALLOCATE);

  private static final ThreadLocal<Slot> CURRENT = new ThreadLocal<>();

  private final List<Slot> slots = new CopyOnWriteArrayList<>();

  private final KernelQueues pageQueues = new KernelQueues();
  private final KernelQueues inodeQueues = new KernelQueues();

  private final FileCounts byFile = new FileCounts();

  /** Filled once, then only read. */
  private final Map<Kind, Tally> tallies = new EnumMap<>(Kind.class);

  public OperationLog() {
    for (Kind kind : Kind.values()) {
      tallies.put(kind, new Tally());
    }
  }

  /** A read waits for the lock of its pages, and holds up no write by failing. */
  private KernelQueues queues(Kind kind) {
    return kind == Kind.READ ? pageQueues : inodeQueues;
  }

  /** Adds a slot for the calling thread. {@link #phase} finds it from now on. */
  public Slot enlist() {
    return add(new Slot(Thread.currentThread(), null));
  }

  /** The same for a thread whose waits end when its program has left. */
  public Slot enlist(CallWait.Program program) {
    return add(new Slot(Thread.currentThread(), new CallWait(program)));
  }

  private Slot add(Slot slot) {
    slots.add(slot);
    CURRENT.set(slot);
    return slot;
  }

  /** Removes the slot of the calling thread, which serves no more operations. */
  public void retire(Slot slot) {
    slots.remove(slot);
    CURRENT.remove();
  }

  /** Records what the operation of the calling thread is doing, if the thread has a slot. */
  public static void phase(String phase) {
    Slot slot = CURRENT.get();
    if (slot != null) {
      slot.phase = phase;
    }
  }

  public static void onProgress(long nowNs) {
    Slot slot = CURRENT.get();
    if (slot != null) {
      slot.stepNs = nowNs;
      slot.late = false;
    }
  }

  /** When the operation of the calling thread has begun, or last made progress. */
  public static long progressNs() {
    return CURRENT.get().stepNs;
  }

  /** How much of this time the operation of the calling thread has left; all if there is none. */
  public static long leftNs(long operationNs, long nowNs) {
    Slot slot = CURRENT.get();
    if (slot == null || slot.kind == null) {
      return operationNs;
    }
    return slot.late ? 0 : operationNs - (nowNs - slot.stepNs);
  }

  /** Null unless the calling thread serves a program. */
  public static @Nullable CallWait callWait() {
    Slot slot = CURRENT.get();
    return slot == null || slot.kind == null ? null : slot.callWait;
  }

  /** Whether the calling thread serves an operation of one of these kinds. */
  public static boolean serves(Set<Kind> kinds) {
    Slot slot = CURRENT.get();
    return slot != null && slot.kind != null && kinds.contains(slot.kind);
  }

  /** The inode of the calling thread's operation; 0 = none. */
  public static long servedInode() {
    Slot slot = CURRENT.get();
    return slot == null ? 0 : slot.inode;
  }

  /** The operations that wait for the cluster. */
  public List<InFlight> waiting(long nowNs) {
    return inFlight(slot -> slot.callWait != null && slot.callWait.isWaiting(nowNs));
  }

  public List<InFlight> inFlight() {
    return inFlight(_ -> true);
  }

  private List<InFlight> inFlight(Predicate<Slot> wanted) {
    List<InFlight> all = new ArrayList<>();
    for (Slot slot : slots) {
      Kind kind = slot.kind;
      if (kind != null && wanted.test(slot)) {
        all.add(new InFlight(slot.thread, slot.pid, kind, slot.inode, slot.startNs, slot.phase));
      }
    }
    return all;
  }

  public void onRead(long bytes) {
    tallies.get(Kind.READ).onRead(bytes);
    byFile.add(servedInode(), 0, bytes, 0);
  }

  public void onWritten(long bytes) {
    tallies.get(Kind.WRITE).onWritten(bytes);
    byFile.add(servedInode(), 0, 0, bytes);
  }

  public FileCounts byFile() {
    return byFile;
  }

  /** The operations that have ended, by the name of their kind, like {@code getattr}. */
  public Map<String, Totals> totals() {
    return Tally.totals(tallies);
  }
}
