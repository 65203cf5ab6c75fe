package io.lockstep.tools.undelete;

import io.lockstep.linux.FailedCall;
import java.io.IOException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * Syncs and closes files on other threads, so that many small files share the waits for the disks.
 * One syncfs(2) would not do: it does not reach every mount. Guarded by its semaphore.
 */
final class BackgroundSyncs implements AutoCloseable {
  private static final int UNDER_WAY_MAX = 8;

  private final ExecutorService threads = Executors.newFixedThreadPool(UNDER_WAY_MAX);
  private final Semaphore room = new Semaphore(UNDER_WAY_MAX);
  private volatile @Nullable FailedCall failure;

  /** Takes over the file. Reports the failure of an earlier sync. */
  void syncAndClose(HeldFile file) throws FailedCall {
    room.acquireUninterruptibly();
    threads.execute(() -> {
      try (file) {
        file.sync();
      } catch (FailedCall e) {
        failure = e;
      } finally {
        room.release();
      }
    });
    maybeFail();
  }

  /** Waits for all syncs, and fails if one has. */
  @Override
  public void close() throws IOException {
    room.acquireUninterruptibly(UNDER_WAY_MAX);
    threads.shutdown();
    maybeFail();
  }

  private void maybeFail() throws FailedCall {
    if (failure != null) {
      throw new FailedCall(failure.errno(), failure.getMessage());
    }
  }
}
