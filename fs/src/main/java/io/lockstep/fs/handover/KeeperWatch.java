package io.lockstep.fs.handover;

import io.lockstep.core.DaemonThreads;
import java.io.IOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts another keeper when that of this mount has ended. A keeper that is told to stop ends after
 * the mount's process, so one that ends before was killed. Runs on a thread of its own.
 */
final class KeeperWatch implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(KeeperWatch.class);

  /** A keeper may be the parent of this process, for whose end Java cannot wait. */
  private static final long LOOK_S = 1;

  private static final long RETRY_S = 10;

  /** Starts a keeper, and returns when it is ready. */
  interface Start {
    Keeper run() throws IOException;
  }

  private final Start start;
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile Keeper keeper;

  KeeperWatch(Keeper first, Start start) {
    this.keeper = first;
    this.start = start;
  }

  Keeper keeper() {
    return keeper;
  }

  void start(KeeperListener listener) {
    DaemonThreads.start("fuse-keeper-watch", () -> watch(listener));
  }

  private void watch(KeeperListener listener) {
    try {
      long pauseS = LOOK_S;
      while (!closed.await(pauseS, TimeUnit.SECONDS)) {
        pauseS = !keeper.hasEnded() || tryReplace(listener) ? LOOK_S : RETRY_S;
      }
      // It may have been started while close() stopped the one before.
      keeper.process().destroy();
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  private boolean tryReplace(KeeperListener listener) {
    long former = keeper.process().pid();
    try {
      keeper = start.run();
      LOG.warn("keeper {} was killed: {} takes its place", former, keeper.process().pid());
      listener.onReplaced();
      return true;
    } catch (IOException e) {
      LOG.error("keeper {} was killed, and replacing it failed: {}", former, e.toString());
      return false;
    }
  }

  /** Has the keeper end with this process. */
  @Override
  public void close() {
    closed.countDown();
    keeper.process().destroy();
  }
}
