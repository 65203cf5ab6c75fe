package io.lockstep.fs.fuse;

import com.kenai.jffi.MemoryIO;
import io.lockstep.fs.calls.CallWait;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.wire.message.Caller;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * Takes requests from the kernel one by one and serves each to the end. An operation finds the
 * memory of its request through the current thread. Confined to its own thread, but for the methods
 * of its interface.
 */
final class FuseThread extends Thread implements MappedWrites.Receiver {

  /** Where the threads of a mount get their requests. Safe for threads. */
  interface Source extends FuseReply.Channel {
    /** The descriptor of /dev/fuse. */
    int device();

    /** The program of whichever request is in this memory. */
    CallWait.Program program(KernelRequest memory);

    /** Waits for a request. Returns its size, 0 at the end of the mount, or a negative errno. */
    int receive(FuseRequest into, Journal.Slot in);

    /** The request that is about to be answered may have changed the volume. */
    void onChanged();

    /** Serves the request. False if too many threads are idle, so that the calling one must end. */
    boolean process(FuseRequest request, Journal.Slot in);

    /** Waits until the calling thread, which holds no request, is needed for the next one. */
    void awaitNeed();

    /**
     * A thread ends.
     *
     * @param spare true if other threads go on; false if the mount is over
     */
    void onThreadEnd(FuseThread thread, boolean spare);
  }

  private record MappedWrite(long node, long number) {}

  private final Source source;
  private final OperationLog operations;
  private final AppendOrder appends;
  private final Journal.Slot requestSlot;
  private final FuseRequest memory;
  private final FuseReply reply;
  private OperationLog.Slot slot;
  private AppendOrder.@Nullable Append append;
  private volatile @Nullable MappedWrite mappedWrite;

  /** True from the start, because the slot may hold a request of an earlier process. */
  private volatile boolean receiving = true;

  /** This thread's directory in /proc; null until it runs. */
  private volatile @Nullable Path proc;

  FuseThread(
      Source source,
      OperationLog operations,
      AppendOrder appends,
      Journal.Slot requestSlot,
      int number) {
    super("fuse-" + number);
    setDaemon(true);
    this.source = source;
    this.operations = operations;
    this.appends = appends;
    this.requestSlot = requestSlot;
    this.memory = new FuseRequest(requestSlot.address(), FuseRequest.BYTES_MAX);
    this.reply = new FuseReply(this::send);
  }

  private int send(long vectors, int count) {
    if (memory.isChange()) {
      source.onChanged();
    }
    return source.send(vectors, count);
  }

  static FuseThread current() {
    return (FuseThread) Thread.currentThread();
  }

  @Override
  public void run() {
    slot = operations.enlist(source.program(memory));
    proc = ownDirectory();
    boolean spare = false;
    try {
      boolean more = true;
      while (more && !spare) {
        receiving = true;
        int size = source.receive(memory, requestSlot);
        if (size > 0) {
          awaitTurn();
          spare = !source.process(memory, requestSlot);
          mappedWrite = null;
          endTurn();
          if (!spare) {
            source.awaitNeed();
          }
        }
        more = size > 0 || size == -ErrorCodes.EINTR() || size == -ErrorCodes.EAGAIN();
      }
    } finally {
      receiving = false;
      endTurn();
      appends.remove(this);
      operations.retire(slot);
      memory.close();
      requestSlot.close();
      source.onThreadEnd(this, spare);
    }
  }

  private static Path ownDirectory() {
    try {
      return Path.of("/proc/thread-self").toRealPath();
    } catch (IOException _) {
      return Path.of("/proc/0");
    }
  }

  private void awaitTurn() {
    if (memory.isAppend()) {
      append = appends.announceAppend(memory.node(), memory.unique());
    } else {
      appends.announce(memory.unique());
    }
    if (memory.isMappedWrite()) {
      mappedWrite = new MappedWrite(memory.node(), memory.unique());
    }
    receiving = false;
    if (append != null) {
      appends.turn(append).join();
    }
  }

  /** If this thread serves an append, lets the next one to that file begin. */
  void endTurn() {
    if (append != null) {
      appends.end(append);
      append = null;
    }
  }

  @Override
  public boolean mayHoldUnannounced() {
    return receiving && (proc == null || !sleepsOnDevice());
  }

  @Override
  public long mappedWriteOf(long node) {
    MappedWrite write = mappedWrite;
    return write != null && write.node == node ? write.number : 0;
  }

  /** Whether this thread waits in the kernel for a request. True if /proc does not say. */
  private boolean sleepsOnDevice() {
    try {
      // The number of the system call is followed by its first argument.
      return Files.readString(proc.resolve("stat")).contains(") S ")
          && Files.readString(proc.resolve("syscall"))
              .matches("(?s)\\d+ 0x%x .*".formatted(source.device()));
    } catch (IOException _) {
      return true;
    }
  }

  FuseRequest memory() {
    return memory;
  }

  Caller caller() {
    return memory.caller();
  }

  /** The thread of the program that waits for the answer. */
  int pid() {
    return memory.pid();
  }

  FuseReply reply() {
    return reply;
  }

  /** Answers with the first bytes of {@link FuseRequest#data}. */
  void replyData(int sizeBytes) {
    reply.data(memory.dataAddress(), sizeBytes);
  }

  /** Answers with the remaining bytes of a direct buffer. */
  void replyData(ByteBuffer bytes) {
    reply.data(
        MemoryIO.getInstance().getDirectBufferAddress(bytes) + bytes.position(), bytes.remaining());
  }

  void begin(OperationLog.Kind kind, long inode, long nowNs) {
    reply.begin(memory.unique());
    slot.begin(kind, inode, memory.pid(), nowNs);
  }

  void keepWholeTime() {
    slot.keepWholeTime();
  }

  void onFailed(long nowNs) {
    slot.onFailed(nowNs);
  }

  void end(boolean ok, long nowNs) {
    slot.end(ok, nowNs);
  }
}
