package io.lockstep.fs.fuse;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Check;
import io.lockstep.core.Life;
import io.lockstep.core.Range;
import io.lockstep.fs.calls.CallWait;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.kernel.ThreadFate;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.replication.pages.WaitingRequests;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import jnr.ffi.LastError;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One connection to the kernel and the threads that serve it.
 *
 * <p>Each operation keeps its thread until it ends. When no thread is idle, another one is started,
 * up to a limit. The threads end when the mount is unmounted.
 *
 * <p>These threads, and each background call that drops the kernel's pages, are users of one {@link
 * Life} (I9). After {@link #close}, the last of them closes the device and frees libfuse's memory.
 *
 * <p>Guarded by its own lock.
 */
final class FuseSession implements FuseThread.Source, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(FuseSession.class);

  /** The kernel reads ahead only as long as fewer buffered reads than this are under way. */
  private static final String SESSION_OPTIONS =
      "big_writes,atomic_o_trunc,async_read,congestion_threshold=48";

  /** How many threads buffered reads leave to other operations. */
  private static final int THREADS_LEFT = 64;

  /** How long {@link #close} waits for the answers to requests for locks. */
  private static final long LOCKS_NS = TimeUnit.SECONDS.toNanos(2);

  private static final int EINVAL = 22;
  private static final int POLLIN = 1;
  private static final int ESRCH = 3;

  private final FuseLibrary fuse;
  private final Vfs vfs;
  private final MountOptions options;
  private final Journal journal;
  private final Life life;
  private final LibC libC = LibC.load();
  private final KernelCache kernelCache = new KernelCache(new Invalidation());
  private final KernelCaches caches;
  private final WaitingPrograms programs;
  private final FuseOperations operations;
  private final OperationTable table;
  private final AppendOrder appends = new AppendOrder();
  private final MappedWrites mappedWrites;
  private final Standby standby = new Standby(System::nanoTime);
  private final CountDownLatch initialized = new CountDownLatch(1);
  private final CountDownLatch ended = new CountDownLatch(1);
  private final AtomicInteger idle = new AtomicInteger();

  /** Memory that libfuse may read until its session is destroyed. */
  private final List<Pointer> kept = new ArrayList<>();

  private final Object lock = new Object();

  @GuardedBy("lock")
  private int threadsStarted;

  @GuardedBy("lock")
  private int threadsAlive;

  @GuardedBy("lock")
  private boolean noMoreThreads;

  // Set once by open, before the first thread starts.
  private Pointer mountPoint;
  private Pointer channel;
  private Pointer session;
  private Life.Use serving;

  /** Set before FUSE_INIT is answered. */
  private volatile boolean writesBackBeforeBypass;

  FuseSession(FuseLibrary fuse, Vfs vfs, MountOptions options, Journal journal, Life.Maker lives) {
    this.fuse = fuse;
    this.vfs = vfs;
    this.options = options;
    this.journal = journal;
    this.life = lives.make("the mount on " + options.mountPoint(), this::tearDown);
    this.mappedWrites =
        new MappedWrites(
            vfs.clock(),
            this::hasRequests,
            FuseSystem.backgroundMax(readsMax(options.threadsMax())));
    this.caches =
        new KernelCaches(
            vfs,
            kernelCache,
            options.keepSeconds(),
            () -> MountTable.mayHaveMountsBelow(options.mountPoint()),
            this::isKnown);
    vfs.loans().watchThreads(this::exists);
    this.programs =
        new WaitingPrograms(
            vfs.clock(),
            () -> FuseControl.isConnected(device()),
            ThreadFate::of,
            this::exists,
            new MachineShutdown(vfs.clock())::isUnderWay);
    this.operations =
        new FuseOperations(this, vfs, caches, journal, programs, options.mountPoint());
    this.table = new OperationTable(operations);
  }

  /** Mounts and begins to serve. */
  void open() throws MountFailed {
    mountPoint = text(options.mountPoint().toString());
    channel = fuse.fuse_mount(mountPoint, arguments(options.optionText()));
    if (channel == null) {
      throw new MountFailed(
          "libfuse could not mount " + options.mountPoint() + FuseSystem.refusalHint());
    }
    newSession();
    startServing(options.threads());
  }

  /** Begins to serve a connection that an earlier process has mounted. */
  void resume(Journal.Connection connection) throws MountFailed {
    mountPoint = text(options.mountPoint().toString());
    channel = fuse.fuse_kern_chan_new(connection.device());
    Check.that(channel != null, "libfuse has no memory for a channel");
    newSession();
    // libfuse serves nothing before FUSE_INIT. The kernel ignores the second answer to it.
    int sizeBytes = connection.init().size();
    try (FuseRequest init = new FuseRequest(memory(sizeBytes).address(), sizeBytes)) {
      connection.init().copyTo(init.bytes().slice());
      serveInit(init);
    }
    startServing(options.threads() + connection.requests());
  }

  @Override
  public int device() {
    return fuse.fuse_chan_fd(channel);
  }

  private void newSession() throws MountFailed {
    String sessionOptions = SESSION_OPTIONS + ",max_background=" + readsMax(options.threadsMax());
    Pointer noOperations = memory(Long.BYTES);
    session = fuse.fuse_lowlevel_new(arguments(sessionOptions), noOperations, Long.BYTES, null);
    if (session == null) {
      fuse.fuse_unmount(mountPoint, channel);
      throw new MountFailed("libfuse refused its session options: " + sessionOptions);
    }
    fuse.fuse_session_add_chan(session, channel);
  }

  private void startServing(int count) {
    serving = life.tryEnter("the threads that serve the kernel").orElseThrow();
    kernelCache.start();
    addThreads(count);
  }

  /**
   * How many buffered reads the kernel may send before it waits for an answer. A read beyond that
   * limit has already locked its pages, but the mount does not know which, so no drop can spare
   * them. The lease that the earlier reads wait for would then be kept until its time is over.
   */
  static int readsMax(int threadsMax) {
    return Math.max(1, threadsMax - THREADS_LEFT);
  }

  private Pointer arguments(String mountOptions) {
    Pointer[] words = {text("lockstep"), text("-o"), text(mountOptions)};
    Pointer vector = memory((words.length + 1) * Long.BYTES);
    for (int i = 0; i < words.length; i++) {
      vector.putPointer((long) i * Long.BYTES, words[i]);
    }
    // struct fuse_args: argc 4 | pad 4 | argv 8 | allocated 4
    Pointer arguments = memory(3 * Long.BYTES);
    arguments.putInt(0, words.length);
    arguments.putPointer(Long.BYTES, vector);
    return arguments;
  }

  private Pointer text(String text) {
    byte[] bytes = text.getBytes(NativeText.CHARSET);
    Pointer memory = memory(bytes.length + 1);
    memory.put(0, bytes, 0, bytes.length);
    return memory;
  }

  private Pointer memory(int sizeBytes) {
    Pointer memory = Runtime.getSystemRuntime().getMemoryManager().allocateDirect(sizeBytes, true);
    kept.add(memory);
    return memory;
  }

  private void addThreads(int count) {
    synchronized (lock) {
      List<FuseThread> added = new ArrayList<>();
      while (added.size() < count && !noMoreThreads && threadsAlive < options.threadsMax()) {
        threadsStarted++;
        threadsAlive++;
        idle.incrementAndGet();
        added.add(
            new FuseThread(this, vfs.operations(), appends, journal.takeSlot(), threadsStarted));
      }
      // All are known before one runs: they may have inherited the pieces of one append.
      added.forEach(appends::add);
      added.forEach(mappedWrites::add);
      added.forEach(Thread::start);
    }
  }

  // ---- on the threads of this session

  @Override
  public int receive(Pointer channelSlot, FuseRequest into, Journal.Slot in) {
    channelSlot.putPointer(0, channel);
    int size =
        in.takeInherited()
            ? into.length()
            : standby.receive(
                () ->
                    fuse.fuse_chan_recv(
                        channelSlot.address(), into.address(), into.bytes().capacity()));
    if (size > 0 && into.hasCaller()) {
      standby.onRequest(into.pid(), into.mayBeAsynchronous());
    } else {
      standby.onUnawaited();
    }
    if (size > 0 && idle.decrementAndGet() == 0) {
      addThreads(1);
    }
    return size;
  }

  @Override
  public void awaitNeed() {
    standby.awaitNeed();
  }

  private void serveInit(FuseRequest request) {
    writesBackBeforeBypass = InitReply.offersDirectMappings(request);
    InitReply.serve(fuse, session, channel, request, vfs);
    // Only now, because the answer makes the kernel lower its read-ahead, which the mount raises.
    initialized.countDown();
  }

  private void serve(FuseRequest request) {
    switch (request.opcode()) {
      case KernelRequest.INIT -> serveInit(request);
      case KernelRequest.INTERRUPT -> {
        programs.onInterrupt(request.interrupted());
        operations.locks.onInterrupt(request.interrupted());
      }
      case KernelRequest.FORGET, KernelRequest.BATCH_FORGET -> {
        // The mount keeps nothing for a node.
      }
      default -> {
        if (!table.tryServe(request)) {
          // libfuse refuses it, and the kernel does without it.
          fuse.fuse_session_process(session, request.address(), request.length(), channel);
        }
      }
    }
  }

  @Override
  public int send(long vectors, int count) {
    return fuse.fuse_chan_send(channel, vectors, count);
  }

  @Override
  public boolean process(FuseRequest request, Journal.Slot in) {
    in.serve(() -> serve(request));
    if (idle.incrementAndGet() <= options.threadsIdleMax()) {
      return true;
    }
    idle.decrementAndGet();
    return false;
  }

  @Override
  public void onThreadEnd(FuseThread thread, boolean spare) {
    mappedWrites.remove(thread);
    boolean last;
    synchronized (lock) {
      noMoreThreads |= !spare;
      threadsAlive--;
      Check.that(threadsAlive >= 0, "thread %s ended twice", thread.getName());
      last = threadsAlive == 0;
    }
    if (last) {
      try {
        serving.close();
      } finally {
        ended.countDown();
      }
    }
  }

  /**
   * Whether the kernel has the inode. A notice to store no bytes in it changes nothing. Newer
   * kernels refuse it with EINVAL after they have found an inode that is no regular file.
   */
  private boolean isKnown(long node) {
    FuseRequest memory = FuseThread.current().memory();
    StoreNotice.putEmpty(memory.notice(), node);
    long written = libC.write(device(), memory.noticeAddress(), StoreNotice.BYTES);
    return written >= 0 || LastError.getLastError(Runtime.getSystemRuntime()) == EINVAL;
  }

  /** Whether the device has a request that no thread has taken. */
  private boolean hasRequests() {
    // struct pollfd: descriptor 4 | events 2 | returned events 2
    int[] watched = {device(), POLLIN};
    return libC.poll(watched, 1, 0) < 0 || ((watched[1] >> Short.SIZE) & POLLIN) != 0;
  }

  @Override
  public CallWait.Program program(KernelRequest memory) {
    return programs.of(memory);
  }

  /** Signal 0 is not sent. */
  private boolean exists(int thread) {
    return libC.kill(thread, 0) == 0 || LastError.getLastError(Runtime.getSystemRuntime()) != ESRCH;
  }

  /** Runs a call that uses the device. Skips it if the session is closed. */
  private void ifLive(Runnable call) {
    Life.Use use = life.tryEnter(Thread.currentThread().getName()).orElse(null);
    if (use != null) {
      try (use) {
        call.run();
      }
    }
  }

  private final class Invalidation implements KernelCache.Invalidation {
    private static final long NO_PAGES = -1;

    /** As a length: all pages that follow. */
    private static final long TO_THE_END = 0;

    @Override
    public void attributes(long node) {
      ifLive(() -> fuse.fuse_lowlevel_notify_inval_inode(channel, node, NO_PAGES, 0));
    }

    @Override
    public void pages(long node, Range pages) {
      long length = pages.end() == Range.ALL.end() ? TO_THE_END : pages.end() - pages.offset();
      ifLive(() -> fuse.fuse_lowlevel_notify_inval_inode(channel, node, pages.offset(), length));
    }

    /**
     * Sends a notice to store the last byte of the file in the kernel's page. The kernel first
     * raises the size. Then it cannot read the byte at address 0, and leaves the page as it is.
     */
    @Override
    public void size(long node, long atLeast) {
      int bytes = StoreNotice.BYTES + 2 * StoreNotice.VECTOR_BYTES;
      Pointer memory = Runtime.getSystemRuntime().getMemoryManager().allocateDirect(bytes, true);
      StoreNotice.put(memory, node, atLeast - 1);
      ifLive(() -> libC.writev(device(), memory.address() + StoreNotice.BYTES, 2));
    }

    @Override
    public boolean writesBackBeforeBypass() {
      return writesBackBeforeBypass;
    }

    @Override
    public KernelCache.WriteBack awaitWriteBack(long node, long timeoutNs) {
      return mappedWrites.await(node, timeoutNs);
    }
  }

  // ---- for the mount

  /**
   * Drops what the kernel keeps of an inode. {@code dropped} runs when that is done; never if it
   * fails.
   */
  void dropCache(long inode, WaitingRequests waiting, Runnable dropped) {
    kernelCache.drop(caches.node(inode), waiting, dropped);
  }

  void fetchStores(long inode, Consumer<Boolean> fetched) {
    kernelCache.fetchStores(caches.node(inode), fetched);
  }

  void awaitWriteBacks(long inode, Consumer<Boolean> served) {
    kernelCache.awaitWriteBacks(caches.node(inode), served);
  }

  boolean awaitInitialized(long timeoutNs) throws InterruptedException {
    return initialized.await(timeoutNs, TimeUnit.NANOSECONDS);
  }

  boolean awaitEnded(long timeoutNs) throws InterruptedException {
    return ended.await(timeoutNs, TimeUnit.NANOSECONDS);
  }

  /** False once the kernel has ended the connection. Threads may still be busy then. */
  boolean isConnected() {
    synchronized (lock) {
      return !noMoreThreads;
    }
  }

  boolean hasEnded() {
    return ended.getCount() == 0;
  }

  /** Waits a few seconds for background calls. A user who stays longer tears the session down. */
  @Override
  public void close() {
    operations.locks.interruptAll();
    try {
      life.close();
    } finally {
      if (!kernelCache.stop() || !hasEnded()) {
        LOG.warn("the mount on {} is still used by {}", options.mountPoint(), life.users());
      }
    }
  }

  private void tearDown() {
    if (!operations.locks.awaitIdle(LOCKS_NS)) {
      LOG.warn("a request for a lock is not answered yet; the mount's memory is not freed");
      return;
    }
    fuse.fuse_session_remove_chan(channel);
    fuse.fuse_unmount(mountPoint, channel);
    fuse.fuse_session_destroy(session);
    kept.clear();
  }
}
