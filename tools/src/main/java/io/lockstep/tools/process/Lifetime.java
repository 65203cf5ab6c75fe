package io.lockstep.tools.process;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.DaemonThreads;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a daemon until SIGTERM, SIGINT or the end of stdin. Then it closes what was opened, newest
 * first, and exits with 0. Resources that do not close in time are abandoned, which loses nothing
 * durable; the exit code is then 1. Guarded by its own lock.
 */
public final class Lifetime {
  private static final Logger LOG = LoggerFactory.getLogger(Lifetime.class);
  private static final long CLOSE_TIMEOUT_S = 20;

  /** A parent writes this to the stdin of a daemon that shall outlive it. */
  public static final byte STAY = '\n';

  private static final AtomicBoolean STOPPING = new AtomicBoolean();

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Deque<AutoCloseable> opened = new ArrayDeque<>();

  /** Null if this is the lifetime of the whole process. */
  private final @Nullable Runnable onPartEnded;

  private final AtomicBoolean ending = new AtomicBoolean();

  /** Set before the shutdown begins. */
  private volatile int exitCode;

  /** The start of a daemon. */
  public interface Start {
    /** Returns when the daemon is ready. It registers what it opens with {@code lifetime}. */
    void run(Lifetime lifetime) throws IOException, UserError, Outcome, InterruptedException;
  }

  private Lifetime(@Nullable Runnable onPartEnded) {
    this.onPartEnded = onPartEnded;
  }

  /**
   * The lifetime of one of several daemons in this process, for reproductions and tests. {@link
   * #end} closes what the daemon has opened, and the process goes on.
   *
   * @param onEnded runs when everything is closed
   */
  public static Lifetime ofPart(Runnable onEnded) {
    return new Lifetime(onEnded);
  }

  /**
   * Runs a daemon. Never returns, but throws what {@code start} throws.
   *
   * @param stopWithStdin stop when stdin ends before it has brought {@link #STAY}; so no process
   *     outlives a parent that dies
   */
  public static void run(boolean stopWithStdin, Start start)
      throws IOException, UserError, Outcome, InterruptedException {
    ProcessLog.detach();
    Lifetime lifetime = new Lifetime(null);
    Runtime.getRuntime().addShutdownHook(new Thread(lifetime::onShutdown, "stop"));
    if (stopWithStdin) {
      DaemonThreads.start("stdin", Lifetime::awaitStdin);
    }
    boolean started = false;
    try {
      start.run(lifetime);
      started = true;
    } catch (UserError e) {
      lifetime.exitCode = e.exitCode();
      throw e;
    } finally {
      if (!started && lifetime.exitCode == 0) {
        lifetime.exitCode = 1;
      }
      ProcessLog.flush();
    }
    // The shutdown hook ends the process.
    new CountDownLatch(1).await();
  }

  /** Closes {@code resource} at shutdown, before all resources that were added earlier. */
  public <T extends AutoCloseable> T closes(T resource) {
    synchronized (lock) {
      opened.push(resource);
    }
    return resource;
  }

  /** Ends the process from within, with exit code {@code code}. */
  public void end(int code) {
    exitCode = code;
    // Not on the caller's thread: exit waits for the hook, which may wait for the caller's agent.
    new Thread(onPartEnded == null ? () -> System.exit(code) : this::endPart, "end").start();
  }

  private void endPart() {
    if (ending.compareAndSet(false, true)) {
      closeAll();
      onPartEnded.run();
    }
  }

  private static void awaitStdin() {
    try {
      for (int read = System.in.read(); read >= 0; read = System.in.read()) {
        if (read == STAY) {
          return;
        }
      }
    } catch (IOException e) {
      LOG.info("stdin is broken: {}", e.getMessage());
    }
    LOG.info("stdin has ended: stopping");
    System.exit(0);
  }

  /** Whether this process was told to stop. */
  static boolean isStopping() {
    return STOPPING.get();
  }

  private void onShutdown() {
    STOPPING.set(true);
    Thread closer = DaemonThreads.start("close", this::closeAll);
    try {
      closer.join(TimeUnit.SECONDS.toMillis(CLOSE_TIMEOUT_S));
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
    boolean clean = !closer.isAlive();
    LOG.info(clean ? "stopped" : "stopped with something still closing");
    ProcessLog.flush();
    // Halt instead of returning: after SIGTERM the JVM would exit with 143 despite a clean stop.
    Runtime.getRuntime().halt(clean ? exitCode : 1);
  }

  private AutoCloseable next() {
    synchronized (lock) {
      return opened.poll();
    }
  }

  private void closeAll() {
    for (AutoCloseable resource = next(); resource != null; resource = next()) {
      try {
        resource.close();
      } catch (Exception e) {
        LOG.warn("closing {} failed", resource.getClass().getSimpleName(), e);
      }
    }
  }
}
