package io.lockstep.replication.pages;

import io.lockstep.core.Outcome;
import io.lockstep.core.RetryPause;
import io.lockstep.core.Token;
import io.lockstep.replication.session.MountSession;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Judges the stores through mappings that the kernel may still have when a lease ends (P33). A
 * write-back brings a whole page, which was read under that lease. So they are in doubt until the
 * next exclusive lease shows whether another mount has changed the file. If so, all write-backs
 * fail until the kernel has none of those pages left.
 *
 * <p>Confined to the replication agent, but for what says otherwise.
 */
public final class LateStores {
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long PAUSE_MAX_NS = TimeUnit.MINUTES.toNanos(1);
  private static final long ADMISSION_NS = TimeUnit.SECONDS.toNanos(2);

  /** The pages of the file. Each {@code then} runs on the agent, and gets whether all is done. */
  interface Kernel {
    boolean mayHaveStores();

    /** Whether a write-back has reached the mount, and is not answered. */
    boolean isWritingBack();

    void drop(Consumer<Boolean> then);

    void awaitWriteBacks(Consumer<Boolean> then);
  }

  private final MountSession session;
  private final Kernel kernel;

  /** Null = the kernel has no pages of a lease that has run out. */
  private volatile @Nullable Doubt doubt;

  /** Incomplete while write-backs are answered that the buffer does not have yet. */
  private volatile CompletableFuture<Void> placed = CompletableFuture.completedFuture(null);

  LateStores(MountSession session, Kernel kernel) {
    this.session = session;
    this.kernel = kernel;
  }

  /** Other mounts may change the file from now on. The pages have all changes up to this token. */
  public void onExpired(Token basis) {
    if (doubt == null && kernel.mayHaveStores()) {
      doubt = new Doubt(basis, false);
      doubt.look();
    }
  }

  /** By any thread. That token, or null if the kernel has no such pages. */
  public @Nullable Token basis() {
    Doubt now = doubt;
    return now == null ? null : now.basis;
  }

  /** That token, or null unless stores may be waiting for a verdict. */
  public @Nullable Token doubted() {
    return doubt == null || doubt.refused ? null : doubt.basis;
  }

  /** By any thread. */
  public boolean areRefused() {
    Doubt now = doubt;
    return now != null && now.refused;
  }

  boolean isInDoubt() {
    return doubt != null;
  }

  public void admit() {
    if (doubted() != null) {
      doubt = null;
    }
  }

  public void refuse() {
    if (doubted() != null) {
      doubt = new Doubt(doubt.basis, true);
      doubt.look();
    }
  }

  /** A write-back is answered before its verdict, so that the kernel can drop further pages. */
  public void onKept() {
    if (placed.isDone()) {
      placed = new CompletableFuture<>();
    }
  }

  /** All such write-backs are in the buffer, or count as lost. */
  public void onPlaced() {
    placed.complete(null);
  }

  /** By any thread. */
  public boolean areKept() {
    return !placed.isDone();
  }

  /** Blocks the caller's thread while {@link #areKept}. */
  public void awaitPlaced() throws Outcome {
    if (areKept()) {
      session.await(placed.copy());
    }
  }

  /**
   * Blocks the caller's thread while {@link #areRefused}, for a limited time: the kernel may hold
   * write-backs back until it has an answer.
   */
  public void awaitAdmission() {
    Doubt now = doubt;
    if (now != null && now.refused) {
      session.waits().await(now.ended, ADMISSION_NS);
    }
  }

  /** Lasts until the pages are dropped, and their write-backs have ended. */
  private final class Doubt {
    private final Token basis;
    private final boolean refused;
    private final RetryPause pause = new RetryPause(POLL_NS, PAUSE_MAX_NS);
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private boolean dropped;

    Doubt(Token basis, boolean refused) {
      this.basis = basis;
      this.refused = refused;
    }

    void look() {
      if (doubt != this) {
        return;
      }
      if (kernel.isWritingBack() || (dropped && areKept())) {
        session.schedule(POLL_NS, this::look);
      } else if (dropped) {
        kernel.awaitWriteBacks(this::onServed);
      } else {
        kernel.drop(all -> {
          dropped = all;
          session.schedule(all ? 0 : pause.nextNs(), this::look);
        });
      }
    }

    private void onServed(boolean all) {
      if (doubt == this && all && !kernel.isWritingBack() && !areKept()) {
        doubt = null;
        ended.complete(null);
      } else {
        session.schedule(POLL_NS, this::look);
      }
    }
  }
}
