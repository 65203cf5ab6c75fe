package io.lockstep.fs.handover;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.core.Outcome;
import io.lockstep.fs.fuse.Journal;
import io.lockstep.fs.fuse.KernelRequest;
import io.lockstep.fs.vfs.OpenFile;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.KeptEntry;
import io.lockstep.wire.message.KeptHold;
import io.lockstep.wire.message.LockHolder;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Gives each FUSE thread a slot in the state memory, first those with a request of an earlier
 * process, and notes what each request does. Guarded by its concurrent collections.
 */
final class Requests implements Journal {
  private static final ThreadLocal<Turn> CURRENT = new ThreadLocal<>();
  private static final long WRITES_NS = TimeUnit.SECONDS.toNanos(5);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(1);

  private final StateMemory memory;
  private final EntryLog log;
  private final Handles handles;
  private final ConcurrentSkipListSet<Integer> free = new ConcurrentSkipListSet<>();
  private final Queue<Turn> untaken = new ConcurrentLinkedQueue<>();
  private final Queue<ByteString> deferred;

  /** The unanswered requests of which an earlier process has sent a change. */
  private final Set<Turn> inheritedChanges = ConcurrentHashMap.newKeySet();

  /** The unanswered writes of earlier processes to the kernel's pages, with their nodes. */
  private final Map<Turn, Long> inheritedWrites = new ConcurrentHashMap<>();

  private final RequestGate gate = new RequestGate(StateMemory.SLOTS);

  Requests(
      StateMemory memory, EntryLog log, Handles handles, Takeover.Left left, MasterClient master) {
    this.memory = memory;
    this.log = log;
    this.handles = handles;
    this.deferred = new ConcurrentLinkedQueue<>(left.deferred());
    IntStream.range(0, StateMemory.SLOTS).forEach(free::add);
    for (RequestSlot slot : left.slots()) {
      Turn turn = new Turn(slot, true);
      turn.once.inherit(master);
      free.remove(slot.index);
      untaken.add(turn);
      if (slot.sequence.get() != 0) {
        inheritedChanges.add(turn);
      }
      if (slot.request.opcode() == KernelRequest.WRITE && slot.request.usesPages()) {
        inheritedWrites.put(turn, slot.request.node());
      }
    }
  }

  boolean isRepeatingChanges() {
    return !inheritedChanges.isEmpty();
  }

  /**
   * Leaves new requests in their slots until {@link #resume}, and waits for the others. False if
   * they do not end in time: nothing is paused then.
   */
  boolean tryPause(long timeoutNs, RequestGate.Flush flush) throws InterruptedException {
    return gate.tryClose(timeoutNs, flush);
  }

  void resume() {
    gate.open();
  }

  /** See {@link ExactlyOnce#number}. Does nothing on a thread without a slot. */
  static Request number(MasterClient master, Request change) throws Outcome {
    Turn turn = CURRENT.get();
    return turn == null ? change : turn.once.number(master, change);
  }

  /** Runs a task when the calling thread's request is answered, or at once if it has none. */
  static void afterAnswer(Runnable task) {
    Turn turn = CURRENT.get();
    if (turn == null) {
      task.run();
    } else {
      turn.afterAnswer.add(task);
    }
  }

  @Override
  public Slot takeSlot() {
    Turn inherited = untaken.poll();
    if (inherited != null) {
      return inherited;
    }
    Integer index = free.pollFirst();
    Check.that(index != null, "a mount has more than %d threads", StateMemory.SLOTS);
    RequestSlot slot = memory.slot(index);
    slot.prepare();
    return new Turn(slot, false);
  }

  @Override
  public ByteBuffer syncNotes() {
    return memory.syncNotes();
  }

  @Override
  public Runnable onDeferred() {
    KeptEntry entry = KeptEntry.newBuilder().setRequest(CURRENT.get().slot.request.copy()).build();
    log.put(entry);
    return () -> log.remove(entry);
  }

  @Override
  public void onOpened(long handle) throws Outcome {
    handles.onOpened(handle, CURRENT.get().slot.request.unique());
  }

  @Override
  public void onLockHolder(long handle, LockHolder holder) {
    handles.onLockHolder(handle, holder);
  }

  @Override
  public Map<Long, Boolean> inheritedHolds() {
    return log.entries(KeptEntry.BodyCase.HOLD).stream()
        .map(KeptEntry::getHold)
        .collect(Collectors.toMap(KeptHold::getInode, KeptHold::getFifo));
  }

  @Override
  public void onHeld(long inode, boolean fifo) {
    log.put(
        KeptEntry.newBuilder()
            .setHold(KeptHold.newBuilder().setInode(inode).setFifo(fifo))
            .build());
  }

  @Override
  public void onUnheld(long inode) {
    log.remove(KeptEntry.newBuilder().setHold(KeptHold.newBuilder().setInode(inode)).build());
  }

  @Override
  public void onDirectoryOpened(long handle, long inode) {
    handles.onDirectoryOpened(handle, inode, CURRENT.get().slot.request.unique());
  }

  @Override
  public boolean wasAppended(ByteBuffer bytes, boolean sync) throws Outcome {
    Turn turn = CURRENT.get();
    if (turn.entered == null || !turn.once.wasAppended(turn.entered.file, bytes)) {
      return false;
    }
    if (sync) {
      OpenFile file = turn.entered.file;
      file.content().fsync(file.descriptor(), true);
    }
    return true;
  }

  @Override
  public void onWritten() {
    Turn turn = CURRENT.get();
    turn.leaveFile();
    // Before the answer: the write may yet drop pages, and wait for those that a read has locked.
    inheritedWrites.remove(turn);
  }

  @Override
  public void onChanged(long inode) {
    handles.refreshFile(inode);
  }

  /** A slot while a thread has it. Confined to that thread. */
  private final class Turn implements Slot {
    private final RequestSlot slot;
    private final ExactlyOnce once;
    private final List<Runnable> afterAnswer = new ArrayList<>();
    private boolean inherited;

    /** The file of the current request, if that may report a loss. */
    private @Nullable OpenFileNotes entered;

    Turn(RequestSlot slot, boolean inherited) {
      this.slot = slot;
      this.once = new ExactlyOnce(slot);
      this.inherited = inherited;
    }

    @Override
    public long address() {
      return slot.address();
    }

    @Override
    public boolean takeInherited() {
      if (inherited) {
        return true;
      }
      ByteString next = deferred.poll();
      if (next != null) {
        next.copyTo(slot.request.bytes().duplicate());
      }
      return next != null;
    }

    @Override
    public void serve(Runnable code) {
      Runnable leave = gate.enter(slot.request.usesPages());
      CURRENT.set(this);
      try {
        begin(slot.request);
        code.run();
      } finally {
        end();
        leave.run();
      }
    }

    private void begin(KernelRequest request) {
      slot.tries.set(slot.tries.get() + 1);
      switch (request.opcode()) {
        case KernelRequest.INIT ->
            log.put(KeptEntry.newBuilder().setRequest(request.copy()).build());
        case KernelRequest.READ -> awaitInheritedWrites(request.node());
        case KernelRequest.RELEASE -> handles.onReleased(request.handle());
        case KernelRequest.RELEASEDIR -> handles.onDirectoryReleased(request.handle());
        case KernelRequest.WRITE,
            KernelRequest.FLUSH,
            KernelRequest.FSYNC,
            KernelRequest.SETLK,
            KernelRequest.SETLKW ->
            entered = handles.enter(request.handle());
        default -> {}
      }
    }

    /**
     * The pages of such a write were dropped. A read that overtook it would bring back the old
     * bytes for good.
     */
    private void awaitInheritedWrites(long node) {
      long startNs = System.nanoTime();
      while (inheritedWrites.containsValue(node) && System.nanoTime() - startNs < WRITES_NS) {
        LockSupport.parkNanos(POLL_NS);
      }
    }

    private void leaveFile() {
      if (entered != null) {
        handles.leave(entered);
        entered = null;
      }
    }

    private void end() {
      leaveFile();
      if (slot.request.opcode() == KernelRequest.READ) {
        handles.onFilled(slot.request.handle());
      }
      slot.clear();
      once.close();
      afterAnswer.forEach(Runnable::run);
      afterAnswer.clear();
      if (inherited) {
        inherited = false;
        inheritedChanges.remove(this);
        inheritedWrites.remove(this);
        slot.prepare();
      }
    }

    @Override
    public void close() {
      slot.retire();
      free.add(slot.index);
    }
  }
}
