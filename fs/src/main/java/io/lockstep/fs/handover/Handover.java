package io.lockstep.fs.handover;

import io.lockstep.core.Outcome;
import io.lockstep.fs.fuse.FuseControl;
import io.lockstep.fs.fuse.FuseDevice;
import io.lockstep.fs.fuse.Journal;
import io.lockstep.fs.fuse.Mount;
import io.lockstep.fs.fuse.MountFailed;
import io.lockstep.fs.fuse.MountOptions;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.fs.fuse.SyncDevice;
import io.lockstep.fs.locks.FileLocks;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.fs.vfs.VfsOptions;
import io.lockstep.replication.pages.WaitingRequests;
import io.lockstep.replication.session.Waits;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The part of one process in a mount that outlives it (P17). The first process and each successor
 * take the same steps:
 *
 * <ol>
 *   <li>{@link #first}, or {@link #inherit}, which returns when the predecessor and its cached
 *       entries have ended.
 *   <li>Open a session with {@link #naming}. It replaces that of the predecessor.
 *   <li>Make a vfs with {@link #options}, and {@link #restore} handles and locks in it.
 *   <li>Pass on the events of the session, and {@link #mount}.
 * </ol>
 *
 * <p>Confined to the main thread until it has mounted. Any thread may call it afterwards.
 */
public final class Handover implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Handover.class);

  /** The descriptors that a keeper passes on: /dev/fuse and the state memory. Immutable. */
  public record Descriptors(int device, int memory) {}

  /** Asks the cluster something that a successor will need. */
  public interface Probe {
    void run() throws Outcome;
  }

  private final StateMemory memory;
  private final EntryLog log;
  private final Takeover.Left left;
  private final ShortcutNotes shortcuts;

  /** What a successor has taken over from the kernel. */
  private record Inherited(Device device, Takeover takeover, Optional<SyncDevice> syncDevice) {}

  /** Null in the first process. */
  private final @Nullable Inherited inherited;

  /** The keeper that has started this process; null in the first one. */
  private final @Nullable Keeper parent;

  // Set once, by restore and mount.
  private Requests requests;
  private HandoverWatch watch;
  private CompletableFuture<Void> locksReported;
  private List<Runnable> whenMounted;
  private KeeperWatch keepers;

  private Handover(
      StateMemory memory,
      EntryLog log,
      Takeover.Left left,
      @Nullable Inherited inherited,
      @Nullable Keeper parent) {
    this.memory = memory;
    this.log = log;
    this.left = left;
    this.shortcuts = shortcutsIn(memory);
    this.inherited = inherited;
    this.parent = parent;
  }

  /** The process's usual clock has an offset of its own, and runs on during a suspend. */
  private static ShortcutNotes shortcutsIn(StateMemory memory) {
    return new ShortcutNotes(memory.shortcuts(), System::nanoTime, Requests::afterAnswer);
  }

  public static Handover first() throws IOException {
    StateMemory memory = StateMemory.create();
    memory.mount().set(new SecureRandom().nextLong() | 1);
    memory.server().set(ProcessHandle.current().pid());
    return new Handover(memory, new EntryLog(memory.log()), Takeover.Left.NOTHING, null, null);
  }

  /**
   * @param beforeUpgrade runs if the predecessor lives, which goes on if this fails
   */
  public static Handover inherit(Descriptors descriptors, Probe beforeUpgrade)
      throws IOException, Outcome {
    Keeper keeper = Keeper.parent();
    StateMemory memory = StateMemory.inherit(descriptors.memory);
    if (!Takeover.hasEnded(memory.server().get())) {
      beforeUpgrade.run();
    }
    Takeover.awaitTurn(memory);
    ShortcutNotes taken = shortcutsIn(memory);
    if (taken.isHolding()) {
      throw new HeldWorkLost(keeper);
    }
    EntryLog log = new EntryLog(memory.log());
    Device device = new Device(new FuseDevice(descriptors.device));
    // At once, so that sync(2) does not wait for ever if this process finds no master.
    Optional<SyncDevice> syncDevice = SyncDevice.resume(descriptors.device, memory.syncNotes());
    try {
      Takeover takeover = new Takeover(memory, log, device);
      Takeover.Left left = takeover.run();
      taken.awaitCacheTimeouts(LockSupport::parkNanos);
      return new Handover(memory, log, left, new Inherited(device, takeover, syncDevice), keeper);
    } catch (Device.Unmounted e) {
      keeper.process().destroy();
      throw e;
    }
  }

  /** The request for a session, with what tells the master which one it replaces. */
  public OpenSession naming(OpenSession request) {
    return request.toBuilder()
        .setMount(memory.mount().get())
        .setPredecessors(memory.predecessors().get())
        .setFormerSession(memory.origin().get())
        .build();
  }

  /**
   * The open inodes that the master has to know of, until the vfs has them. Those in snapshots are
   * negative.
   */
  public List<Long> openInodes() {
    return log.openInodes().stream().filter(inode -> inode > 0).toList();
  }

  /** Has the keeper wait longer, because this successor finds no master. Fails after an unmount. */
  public void onWaiting() throws IOException {
    long connection = memory.connection().get();
    try {
      // Not earlier, since a program cannot be killed once its request is received.
      if (!FuseControl.isConnected(inherited.device.descriptor())
          || MountTable.read().rows().stream().noneMatch(row -> row.device() == connection)) {
        inherited.takeover.receiveQueued();
      }
    } catch (Device.Unmounted e) {
      parent.process().destroy();
      throw e;
    }
    parent.onWaiting();
  }

  /** The inode of the mounted directory; 0 = nothing is mounted yet. */
  public long root() {
    return memory.root().get();
  }

  public ShortcutNotes shortcuts() {
    return shortcuts;
  }

  public VfsOptions options(VfsOptions usual) {
    return usual.withProcess(memory.predecessors().get() + 1);
  }

  /**
   * Opens the handles of the predecessor, and takes its locks and the numbers of its changes.
   *
   * @param unsent whether any file has writes that not all members have received
   * @param finish hurries the post-ops before an upgrade, and returns whether all are done
   */
  public void restore(
      Vfs vfs, FileLocks locks, MasterClient master, BooleanSupplier unsent, BooleanSupplier finish)
      throws IOException {
    if (master.origin() == 0) {
      throw new IOException("the master is too old for -o handover: upgrade the masters first");
    }
    if (inherited != null && memory.volume().get() != vfs.options().volume()) {
      throw new IOException("the mounted volume was deleted, and another one has its name");
    }
    memory.volume().set(vfs.options().volume());
    memory.root().set(vfs.options().root());
    boolean cutOff = inherited != null && memory.origin().get() != master.origin();
    if (cutOff) {
      LOG.warn("the session ended before this process took over: its file locks are lost");
    }
    Handles handles = new Handles(vfs, log);
    try {
      handles.inherit();
    } catch (Outcome e) {
      throw new IOException("the open files cannot be taken over: " + e.getMessage(), e);
    }
    vfs.locks().onLost(handles::refreshFile);
    locksReported = locks.inherit(handles.inheritLocks(cutOff), handles::onLocksChanged);
    onSessionOpened(master.origin());
    whenMounted =
        handles.storable().stream()
            .filter(left::mayHaveStores)
            .map(handles::inheritStores)
            .toList();
    requests = new Requests(memory, log, handles, left, master);
    watch = new HandoverWatch(memory.successor(), requests, handles, shortcuts, unsent, finish);
  }

  /** Locks belong to a session of this origin from now on. */
  public void onSessionOpened(long origin) {
    memory.origin().set(origin);
  }

  /**
   * Whether changes of the predecessor are being repeated. Their answers may be old, so no names
   * may be cached.
   */
  public boolean isRepeatingChanges() {
    return requests.isRepeatingChanges();
  }

  /**
   * Gives a change of the calling thread a number that a successor finds. In other mounts, returns
   * the change as it is.
   */
  public static Request number(MasterClient master, Request change) throws Outcome {
    return Requests.number(master, change);
  }

  /**
   * Mounts and starts the keeper, or goes on with the mount of the predecessor.
   *
   * @param program the words for env(1) that start a successor
   * @param arguments those of a successor, the mount point last
   */
  public Mount mount(
      MountOptions options,
      Vfs vfs,
      List<String> program,
      Function<Descriptors, List<String>> arguments)
      throws IOException, MountFailed {
    Mount mount = inherited == null ? Mount.mount(options, vfs, requests) : resume(options, vfs);
    Descriptors kept = new Descriptors(mount.device(), memory.descriptor());
    KeeperWatch.Start start =
        () -> Keeper.start(kept.device, memory, program, arguments.apply(kept));
    if (parent != null) {
      keepers = new KeeperWatch(parent, start);
    } else {
      memory.connection().set(mount.connection());
      try {
        keepers = new KeeperWatch(start.run(), start);
      } catch (IOException e) {
        mount.close();
        throw e;
      }
    }
    watch.start(mount);
    return mount;
  }

  private Mount resume(MountOptions options, Vfs vfs) throws IOException, MountFailed {
    // No program may go on under a lock that lockd is about to refuse.
    if (!Waits.PARK.await(locksReported, vfs.options().operationNs())) {
      throw new IOException("lockd does not say which file locks the mount still holds");
    }
    Journal.Connection connection =
        new Journal.Connection(
            inherited.device.descriptor(),
            memory.connection().get(),
            left.init(),
            left.slots().size(),
            inherited.syncDevice);
    Mount mount = Mount.resume(options, vfs, requests, connection);
    parent.onServing();
    whenMounted.forEach(Runnable::run);
    for (long inode : left.undropped()) {
      LOG.warn("the kernel still keeps pages of inode {} that others may write now", inode);
      mount.drop(inode, WaitingRequests.NONE, () -> {});
    }
    return mount;
  }

  public Keeper keeper() {
    return keepers.keeper();
  }

  /** From now on, a keeper that is killed is replaced. */
  public void replaceKeepers(KeeperListener listener) {
    keepers.start(listener);
  }

  /** Has the keeper end with this process, which is about to unmount. */
  @Override
  public void close() {
    watch.interrupt();
    keepers.close();
  }
}
