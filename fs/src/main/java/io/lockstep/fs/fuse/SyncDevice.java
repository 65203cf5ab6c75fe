package io.lockstep.fs.fuse;

import static io.lockstep.linux.Constants.O_CLOEXEC;
import static io.lockstep.linux.Constants.O_RDWR;
import static io.lockstep.linux.Constants.POLLIN;
import static io.lockstep.linux.FailedCall.check;
import static io.lockstep.linux.FileCalls.FILES;
import static io.lockstep.linux.MountCalls.MOUNTS;

import com.kenai.jffi.MemoryIO;
import io.lockstep.core.DaemonThreads;
import io.lockstep.core.SystemClock;
import io.lockstep.fs.fuse.SyncRounds.Verdict;
import io.lockstep.replication.session.Waits;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * Makes sync(2) and syncfs(2) wait for a mount (P57). Most kernels pass neither call on to a FUSE
 * server, but all write the dirty blocks of the mount's block device, and wait for them.
 *
 * <pre>
 *   a change --dirties--> a block of a {@link LoopDevice} --WRITE--> {@link SyncFile}, which
 *                         answers when {@link SyncRounds} has synced the mount
 * </pre>
 *
 * <p>When a change is answered, a block is dirty, or the round for its WRITE has not begun.
 *
 * <p>Nothing must wait for a killed process. An ending process releases its descriptors from the
 * highest to the lowest, and mounts that these hold afterwards. So the file's connection has a
 * higher descriptor than the device, whose release writes the block. And the process holds its
 * mount namespace open, whose end would otherwise unmount while the connections still exist.
 *
 * <pre>
 *   notes   descriptor of the device 4, of the connection 4 | those of {@link DirtyBlock} |
 *           the unanswered request
 * </pre>
 *
 * <p>Runs on a thread of its own.
 */
public final class SyncDevice implements AutoCloseable {
  private static final int LOOP = 0;
  private static final int CONNECTION = 4;
  private static final int BLOCK = 8;
  private static final int REQUEST = BLOCK + DirtyBlock.NOTES_BYTES;

  /** The size of the memory in which a successor finds all that it needs (P17). */
  public static final int NOTES_BYTES = REQUEST + SyncFile.REQUEST_BYTES;

  private static final Logger LOG = LoggerFactory.getLogger(SyncDevice.class);
  private static final int F_DUPFD_CLOEXEC = 1030;
  private static final int POLL_MS = 1000;

  /** By then the mount has synced on its own, so that a round asks nothing of the cluster. */
  private static final long IDLE_NS = TimeUnit.SECONDS.toNanos(3);

  private final KernelRequest request;
  private final LoopDevice loop;
  private final DirtyBlock block;
  private final SyncFile file;
  private final SyncRounds rounds;
  private final int mountDevice;
  private final int namespace = FILES.open("/proc/self/ns/mnt", O_CLOEXEC);
  private final int wakeUp = MOUNTS.eventfd(0, O_CLOEXEC);
  private final Thread thread = DaemonThreads.unstarted("sync-device", this::serve);

  private volatile long changedNs = System.nanoTime();

  // Confined to the thread.
  private long cleanedAfterNs;
  private boolean hasFailed;

  private SyncDevice(int mountDevice, ByteBuffer notes) {
    this.mountDevice = mountDevice;
    this.request = new KernelRequest(notes.slice(REQUEST, SyncFile.REQUEST_BYTES));
    this.loop = new LoopDevice(notes.getInt(LOOP));
    this.block = new DirtyBlock(notes.slice(BLOCK, DirtyBlock.NOTES_BYTES), loop::dirty);
    this.file = new SyncFile(new FuseDevice(notes.getInt(CONNECTION)));
    this.rounds = new SyncRounds(SystemClock.INSTANCE::nowNs, Waits.PARK, this::isMounted);
  }

  /** Mounts on a block device, whose node has this path in {@code nodes}. */
  interface MountOn {
    void run(DetachedMount nodes, String path) throws IOException;
  }

  /**
   * Makes a device, and mounts on it. Leaves nothing behind if that fails.
   *
   * @param mountDevice the descriptor of /dev/fuse for the mount itself
   * @param source the name that the mount table shall show
   */
  static SyncDevice create(int mountDevice, ByteBuffer notes, String source, MountOn mount)
      throws IOException {
    LoopDevice loop = LoopDevice.unattached();
    int opened = FILES.open("/dev/fuse", O_RDWR | O_CLOEXEC);
    int connection = MOUNTS.fcntl(opened, F_DUPFD_CLOEXEC, loop.descriptor() + 1);
    FILES.close(opened);
    notes.order(ByteOrder.nativeOrder()).put(0, new byte[NOTES_BYTES]);
    notes.putInt(LOOP, loop.descriptor()).putInt(CONNECTION, connection);
    SyncDevice device = new SyncDevice(mountDevice, notes);
    try (DetachedMount nodes = DetachedMount.of("tmpfs", Map.of())) {
      mount.run(nodes, device.attach(nodes, source));
      return device;
    } catch (IOException e) {
      device.close();
      notes.putInt(CONNECTION, 0);
      throw e;
    }
  }

  private String attach(DetachedMount nodes, String source) throws IOException {
    try (DetachedMount backing = DetachedMount.of("fuse", file.mountOptions())) {
      thread.start();
      // Older kernels give the device the size that they have cached for the file.
      Files.size(backing.root());
      int opened = check(FILES.open(backing.root().toString(), O_RDWR | O_CLOEXEC), "its file");
      try {
        return loop.attach(opened, nodes, source);
      } finally {
        FILES.close(opened);
      }
    }
  }

  /** Goes on with the device of an earlier process, if that had one. */
  public static Optional<SyncDevice> resume(int mountDevice, ByteBuffer notes) {
    if (descriptors(notes).isEmpty()) {
      return Optional.empty();
    }
    SyncDevice device = new SyncDevice(mountDevice, notes);
    device.thread.start();
    return Optional.of(device);
  }

  /** The descriptors that a successor has to inherit, with the same numbers. */
  public static List<Integer> descriptors(ByteBuffer notes) {
    int connection = notes.order(ByteOrder.nativeOrder()).getInt(CONNECTION);
    return connection == 0 ? List.of() : List.of(notes.getInt(LOOP), connection);
  }

  void onServing(SyncRounds.Sync mount) {
    rounds.onServing(mount);
  }

  /** By any thread, after the mount has accepted a change, and before it answers. */
  void onChanged() {
    changedNs = System.nanoTime();
    block.dirty();
  }

  private boolean isMounted() {
    return !block.isClosed() && FuseControl.isConnected(mountDevice);
  }

  private void serve() {
    long address = MemoryIO.getInstance().getDirectBufferAddress(request.bytes());
    while (true) {
      if (request.length() != 0) {
        answer();
        request.bytes().putInt(0, 0);
      }
      boolean ending = block.isClosed();
      boolean last = ending && !block.isDirty();
      maybeClean(ending);
      // struct pollfd: descriptor 4 | events 2 | returned events 2
      int[] watched = {file.kernel().descriptor(), POLLIN, wakeUp, POLLIN};
      MOUNTS.poll(watched, ending ? 1 : 2, last ? 0 : POLL_MS);
      if (watched[1] >> Short.SIZE != 0) {
        if (file.kernel().receive(address, SyncFile.REQUEST_BYTES) == 0) {
          return;
        }
      } else if (last) {
        return;
      }
    }
  }

  /** With a clean block, sync(2) does not wait for this process, even if that is stopped. */
  private void maybeClean(boolean atOnce) {
    long lastNs = changedNs;
    if (atOnce || (lastNs != cleanedAfterNs && System.nanoTime() - lastNs >= IDLE_NS)) {
      cleanedAfterNs = lastNs;
      loop.startWriteBack();
    }
  }

  private void answer() {
    if (request.opcode() != KernelRequest.WRITE || trySync()) {
      file.answer(request);
    } else {
      file.kernel().refuse(request.unique(), ErrorCodes.EIO());
    }
  }

  private boolean trySync() {
    block.onWrite(request.range().offset());
    Verdict verdict = rounds.run();
    hasFailed |= verdict == Verdict.FAILED;
    if (verdict != Verdict.DURABLE) {
      // The next sync must not find a clean block.
      block.dirtyBeforeAnswer();
    } else if (!hasFailed) {
      // An outage that is over is no error, but a loss is one until a program has heard of it.
      loop.takeError();
    }
    return verdict == Verdict.DURABLE;
  }

  /** Answers for the last dirty block, which takes a few seconds at most. To be called once. */
  @Override
  public void close() {
    block.close();
    MOUNTS.eventfd_write(wakeUp, 1);
    try {
      if (thread.isAlive() && !thread.join(Duration.ofNanos(2 * SyncRounds.UNMOUNTED_NS))) {
        LOG.warn("the kernel does not write the last block; the loop device stays open");
        return;
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      return;
    } finally {
      rounds.close();
    }
    file.kernel().close();
    FILES.close(loop.descriptor());
    FILES.close(wakeUp);
    FILES.close(namespace);
  }
}
