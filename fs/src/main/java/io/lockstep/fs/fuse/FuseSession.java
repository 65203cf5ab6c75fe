package io.lockstep.fs.fuse;

import static io.lockstep.linux.Constants.POLLIN;
import static io.lockstep.linux.MountCalls.MOUNTS;
import static io.lockstep.linux.ProcessCalls.PROCESSES;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Check;
import io.lockstep.core.DaemonThreads;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Life;
import io.lockstep.core.Range;
import io.lockstep.fs.calls.CallWait;
import io.lockstep.fs.kernel.HeldNodes;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.kernel.ThreadExitState;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.linux.Errno;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.replication.pages.WaitingRequests;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * One connection to the kernel and the threads that serve it.
 *
 * <p>Each operation keeps its thread until it ends. When no thread is idle, another one is started,
 * up to a limit. The threads end when the mount is unmounted.
 *
 * <p>These threads, and each background call that drops the kernel's pages, are users of one {@link
 * Life} (I9). After {@link #close}, the last of them closes the device.
 *
 * <p>Guarded by its own lock.
 */
final class FuseSession implements FuseThread.Source, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(FuseSession.class);

  /** How many threads buffered reads leave to other operations. */
  private static final int THREADS_LEFT = 64;

  /** How long {@link #close} waits for the answers to requests for locks. */
  private static final long LOCKS_NS = TimeUnit.SECONDS.toNanos(2);

  private static final long UNMOUNT_NS = TimeUnit.SECONDS.toNanos(5);

  private final Vfs vfs;
  private final MountOptions options;
  private final Journal journal;
  private final Life life;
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

  private final Object lock = new Object();

  @GuardedBy("lock")
  private int threadsStarted;

  @GuardedBy("lock")
  private int threadsAlive;

  @GuardedBy("lock")
  private boolean noMoreThreads;

  // Set once by open, before the first thread starts.
  private FuseDevice device;
  private Optional<SyncDevice> syncDevice = Optional.empty();
  private Life.Use serving;

  /** Set before FUSE_INIT is answered. */
  private volatile boolean writesBackBeforeBypass;

  FuseSession(Vfs vfs, MountOptions options, Journal journal, Life.Maker lives) {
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
    vfs.cacheTimeouts().watchThreads(this::exists);
    this.programs =
        new WaitingPrograms(
            vfs.clock(),
            () -> FuseControl.isConnected(device()),
            ThreadExitState::of,
            this::exists,
            new MachineShutdown(vfs.clock())::isUnderWay);
    this.operations =
        new FuseOperations(this, vfs, caches, journal, programs, options.mountPoint());
    this.table = new OperationTable(operations);
  }

  /** Mounts and begins to serve. */
  void open() throws MountFailed {
    // Commands and successors of version 0.6 do not know the type of a mount with a device.
    boolean mayHaveDevice = vfs.level() >= FeatureLevel.SEVENTH;
    Mounter.Mounted mounted =
        Mounter.mount(options, mayHaveDevice ? Optional.of(journal.syncNotes()) : Optional.empty());
    device = mounted.device();
    syncDevice = mounted.syncDevice();
    startServing(options.threads());
  }

  /**
   * Begins to serve a connection that an earlier process has mounted, and whose INIT it answered.
   */
  void resume(Journal.Connection connection) {
    device = new FuseDevice(connection.device());
    syncDevice = connection.syncDevice();
    writesBackBeforeBypass = InitReply.offersDirectMappings(KernelRequest.of(connection.init()));
    startServing(options.threads() + connection.requests());
  }

  @Override
  public int device() {
    return device.descriptor();
  }

  private void startServing(int count) {
    serving = life.tryEnter("the threads that serve the kernel").orElseThrow();
    syncDevice.ifPresent(it -> it.onServing(vfs::syncForKernel));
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
  public int receive(FuseRequest into, Journal.Slot in) {
    int size =
        in.takeInherited()
            ? into.length()
            : standby.receive(() -> device.receive(into.address(), into.bytes().capacity()));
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
    int readsMax = readsMax(options.threadsMax());
    device.answer(request.unique(), InitReply.to(request, vfs.options(), readsMax));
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
      case KernelRequest.FORGET, KernelRequest.BATCH_FORGET -> operations.forget(request);
      default -> {
        boolean needless = request.opcode() == KernelRequest.SYNCFS && syncDevice.isPresent();
        if (needless || !table.tryServe(request)) {
          // The kernel does without it. Older ones would pass an ioctl's ENOSYS on to the program.
          boolean ioctl = request.opcode() == KernelRequest.IOCTL;
          device.refuse(request.unique(), ioctl ? ErrorCodes.ENOTTY() : ErrorCodes.ENOSYS());
        }
      }
    }
  }

  @Override
  public int send(long vectors, int count) {
    return device.send(vectors, count);
  }

  @Override
  public void onChanged() {
    syncDevice.ifPresent(SyncDevice::onChanged);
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
    long written = MOUNTS.write(device(), memory.noticeAddress(), StoreNotice.BYTES);
    return written >= 0 || Errno.last() == ErrorCodes.EINVAL();
  }

  /** Whether the device has a request that no thread has taken. */
  private boolean hasRequests() {
    // struct pollfd: descriptor 4 | events 2 | returned events 2
    int[] watched = {device(), POLLIN};
    return MOUNTS.poll(watched, 1, 0) < 0 || ((watched[1] >> Short.SIZE) & POLLIN) != 0;
  }

  @Override
  public CallWait.Program program(KernelRequest memory) {
    return programs.of(memory);
  }

  /** Signal 0 is not sent. */
  private boolean exists(int thread) {
    return PROCESSES.kill(thread, 0) == 0 || Errno.last() != ErrorCodes.ESRCH();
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
    @Override
    public void attributes(long node) {
      ifLive(() -> device.invalidate(node));
    }

    @Override
    public void pages(long node, Range pages) {
      ifLive(() -> device.invalidate(node, pages));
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
      ifLive(() -> MOUNTS.writev(device(), memory.address() + StoreNotice.BYTES, 2));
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
   * From Linux 6.18 on, each sync(2) would ask a mount on a block device, and wait for it even if
   * it has nothing to sync. The kernel stops that at the first refusal, which this brings about.
   */
  void refuseSyncRequests() {
    try {
      if (syncDevice.isPresent()) {
        Mounter.remount(options.mountPoint());
      }
    } catch (IOException e) {
      LOG.info("the next sync(2) may wait for this process: {}", e.getMessage());
    }
  }

  /** Looks after the inodes that the kernel uses without opening them, until the session ends. */
  void holdNodes(long connection) {
    BindRoots roots = new BindRoots((int) connection);
    DaemonThreads.start(
        "fuse-held",
        () -> {
          try {
            while (!awaitEnded(HeldNodes.TICK_NS)) {
              operations.held.onTick(roots::find);
            }
          } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
          }
        });
  }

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
    syncDevice.ifPresent(SyncDevice::close);
    if (!operations.locks.awaitIdle(LOCKS_NS)) {
      LOG.warn("a request for a lock is not answered yet; the mount's device stays open");
      return;
    }
    // The connection outlives its threads only if they have failed.
    boolean mounted = FuseControl.isConnected(device());
    device.close();
    if (mounted) {
      Mounter.unmount(options.mountPoint(), true, UNMOUNT_NS);
    }
  }
}
