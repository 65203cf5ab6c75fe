package io.lockstep.fs.fuse;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.kenai.jffi.PageManager;
import io.lockstep.core.Check;
import io.lockstep.core.Life;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.pages.CacheDropper;
import io.lockstep.replication.pages.WaitingRequests;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One mount of a volume. {@link #mount} returns when the mount answers. {@link #unmount} ends in
 * time, whatever applications or the kernel do (I9):
 *
 * <pre>
 *   LIVE --- unmount, or somebody else unmounted it ---> CLOSING ---> CLOSED
 * </pre>
 *
 * <p>The vfs is not closed here: it outlives the mount, so that it can write back what is left.
 *
 * <p>Guarded by its own lock.
 */
public final class Mount implements CacheDropper, AutoCloseable {
  private enum State {
    /** It answers. */
    LIVE,
    /** It is being unmounted. */
    CLOSING,
    /** It is unmounted. Only blocked threads may be left. */
    CLOSED
  }

  private static final Logger LOG = LoggerFactory.getLogger(Mount.class);
  private static final long UNMOUNT_NS = TimeUnit.SECONDS.toNanos(15);
  private static final long COMMAND_NS = TimeUnit.SECONDS.toNanos(5);

  /** How long applications that still use the mount may take to finish. */
  private static final long IN_USE_NS = TimeUnit.SECONDS.toNanos(3);

  private static final long ABORT_NS = TimeUnit.SECONDS.toNanos(2);

  private final MountOptions options;
  private final Vfs vfs;
  private final FuseSession session;
  private final long connection;
  private final AbortHandle abortHandle;

  /** Null if the connection shall outlive this process. */
  private final @Nullable DeathWatch deathWatch;

  private final Object lock = new Object();

  @GuardedBy("lock")
  private State state = State.LIVE;

  private Mount(
      MountOptions options,
      Vfs vfs,
      FuseSession session,
      long connection,
      @Nullable DeathWatch deathWatch) {
    this.options = options;
    this.vfs = vfs;
    this.session = session;
    this.connection = connection;
    this.deathWatch = deathWatch;
    this.abortHandle = new AbortHandle(connection, options.mountPoint(), session::isConnected);
    session.holdNodes(connection);
  }

  /**
   * Mounts, and returns when the kernel has sent its first request and the mount table shows the
   * mount.
   *
   * @throws MountFailed with one line for the user; nothing is mounted then
   */
  public static Mount mount(MountOptions options, Vfs vfs) throws MountFailed {
    return mount(options, vfs, DeathWatch.COMMAND);
  }

  /** With another life of the connection, for tests and reproductions. */
  public static Mount mount(MountOptions options, Vfs vfs, Life.Maker lives) throws MountFailed {
    return mount(options, vfs, Journal.NONE, DeathWatch.COMMAND, lives);
  }

  /** With another command for {@link DeathWatch}, for tests. */
  static Mount mount(MountOptions options, Vfs vfs, List<String> deathWatchCommand)
      throws MountFailed {
    return mount(options, vfs, Journal.NONE, deathWatchCommand, Life::new);
  }

  /**
   * Mounts so that another process can {@link #resume}. The caller has to keep {@link #device} open
   * for it.
   */
  public static Mount mount(MountOptions options, Vfs vfs, Journal journal) throws MountFailed {
    return mount(options, vfs, journal, List.of(), Life::new);
  }

  private static Mount mount(
      MountOptions options,
      Vfs vfs,
      Journal journal,
      List<String> deathWatchCommand,
      Life.Maker lives)
      throws MountFailed {
    prepare(options);
    FuseSession session = new FuseSession(vfs, options, journal, lives);
    session.open();
    try {
      boolean ready = session.awaitInitialized(options.readyNs());
      MountTable.Row row = MountTable.read().on(options.mountPoint()).orElse(null);
      if (row == null || !row.isLockstep()) {
        // Unmounting would now take away what was mounted there before.
        throw new MountFailed("the mount at " + options.mountPoint() + " was gone at once");
      }
      if (ready) {
        FuseSystem.readAhead(row);
        DeathWatch watch =
            deathWatchCommand.isEmpty() ? null : DeathWatch.start(row.device(), deathWatchCommand);
        Mount mount = new Mount(options, vfs, session, row.device(), watch);
        session.refuseSyncRequests();
        return mount;
      }
    } catch (IOException e) {
      LOG.warn("the mount table cannot be read: {}", e.toString());
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
    Mounter.unmount(options.mountPoint(), true, COMMAND_NS);
    throw new MountFailed(
        "the mount at " + options.mountPoint() + " did not answer in time and was taken back");
  }

  /** Goes on with a mount whose process has ended (P17). */
  public static Mount resume(
      MountOptions options, Vfs vfs, Journal journal, Journal.Connection connection)
      throws MountFailed {
    FuseSession session = new FuseSession(vfs, options, journal, Life::new);
    session.resume(connection);
    return new Mount(options, vfs, session, connection.number(), null);
  }

  /**
   * Checks the machine and the directory as {@link #mount} does, before anything is started.
   * Unmounts a dead mount on that directory.
   */
  public static void prepare(MountOptions options) throws MountFailed {
    checkMachine(options.allowOther());
    MountPreparation.prepare(options.mountPoint(), options.nonEmpty());
  }

  /** Checks that this machine has what a mount needs. The message names the command that helps. */
  public static void checkMachine(boolean allowOther) throws MountFailed {
    FuseSystem.check(allowOther);
  }

  /** Checks fusermount. A mount tries it anyway, since file capabilities also do. */
  public static void checkFusermount() throws MountFailed {
    Optional<String> unfit = FuseSystem.unfitFusermount();
    if (unfit.isPresent()) {
      throw new MountFailed(unfit.get());
    }
  }

  /** The size of the kernel's pages. */
  public static long pageBytes() {
    return PageManager.getInstance().pageSize();
  }

  public Path mountPoint() {
    return options.mountPoint();
  }

  /** The descriptor of /dev/fuse. */
  public int device() {
    return session.device();
  }

  /** The kernel's number of the connection. */
  public long connection() {
    return connection;
  }

  /** False once it is unmounted, by this class or by anybody else. */
  public boolean isLive() {
    return !session.hasEnded();
  }

  /** Waits until it is unmounted; false if it is still mounted after the timeout. */
  public boolean awaitEnd(long timeoutNs) throws InterruptedException {
    return session.awaitEnded(timeoutNs);
  }

  /** Drops what the kernel keeps of an inode, from any thread, without waiting. */
  @Override
  public void drop(long inode, WaitingRequests waiting, Runnable dropped) {
    if (session.hasEnded()) {
      dropped.run();
    } else {
      session.dropCache(inode, waiting, dropped);
    }
  }

  @Override
  public void fetchStores(long inode, Consumer<Boolean> fetched) {
    session.fetchStores(inode, fetched);
  }

  @Override
  public void awaitWriteBacks(long inode, Consumer<Boolean> served) {
    session.awaitWriteBacks(inode, served);
  }

  @Override
  public void close() {
    unmount(UNMOUNT_NS);
  }

  /**
   * Writes back what open files hold, then unmounts: normally, else lazily, else by aborting the
   * connection. After an abort, applications that still use the mount get errors. Further calls do
   * nothing.
   *
   * @param timeoutNs for all steps; unmounting itself may take a few seconds more
   */
  public void unmount(long timeoutNs) {
    Check.that(!(Thread.currentThread() instanceof FuseThread), "a mount cannot unmount itself");
    if (!become(State.LIVE, State.CLOSING)) {
      return;
    }
    long deadlineNs = vfs.clock().nowNs() + timeoutNs;
    try {
      if (isLive()) {
        if (!vfs.awaitWriteBack(Math.max(0, timeoutNs - IN_USE_NS - ABORT_NS))) {
          LOG.warn("{} is unmounted before everything is written back", mountPoint());
        }
        takeAway(deadlineNs);
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
    if (deathWatch != null) {
      deathWatch.close();
    }
    session.close();
    abortHandle.close();
    become(State.CLOSING, State.CLOSED);
  }

  private void takeAway(long deadlineNs) throws InterruptedException {
    Path path = options.mountPoint();
    if (isOnMountPoint() && !Mounter.unmount(path, false, COMMAND_NS) && isOnMountPoint()) {
      LOG.warn("{} is in use: unmounting it lazily", path);
      Mounter.unmount(path, true, COMMAND_NS);
    }
    long leftNs = Math.max(0, deadlineNs - vfs.clock().nowNs());
    if (!session.awaitEnded(Math.min(leftNs, IN_USE_NS)) && session.isConnected()) {
      LOG.warn("{} is still in use: aborting connection {}", path, connection);
      FuseControl.abort(connection, session::isConnected);
      session.awaitEnded(ABORT_NS);
    }
  }

  /**
   * After a lazy unmount this mount may still be live, while the next one has its directory. When
   * the connection has ended, the next one may have its number, too.
   */
  private boolean isOnMountPoint() {
    try {
      return MountTable.read()
              .on(mountPoint())
              .filter(row -> row.device() == connection)
              .isPresent()
          && session.isConnected();
    } catch (IOException e) {
      LOG.warn("the mount table cannot be read: {}", e.toString());
      return session.isConnected();
    }
  }

  private boolean become(State from, State to) {
    synchronized (lock) {
      if (state != from) {
        return false;
      }
      state = to;
      return true;
    }
  }
}
