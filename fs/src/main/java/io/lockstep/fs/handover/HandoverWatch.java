package io.lockstep.fs.handover;

import io.lockstep.replication.pages.CacheDropper;
import io.lockstep.replication.session.Waits;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notes which writes have been sent, and ends the process when a successor asks for an upgrade.
 * Runs on a thread of its own.
 */
final class HandoverWatch extends Thread {
  private static final Logger LOG = LoggerFactory.getLogger(HandoverWatch.class);
  private static final long TICK_MS = 50;
  private static final int TICKS_FOR_ALL = 20;
  private static final int FETCHES_MAX = 4;

  /**
   * How long new requests wait for an upgrade to begin, in each try. A request under way may be
   * waiting for the page of a new one, so one long pause would not do.
   */
  private static final List<Integer> PAUSES_S = List.of(1, 2, 4);

  /** With the pauses, this stays below the 20 s for which a successor waits. */
  private static final long SHORTCUTS_NS = TimeUnit.SECONDS.toNanos(4);

  /**
   * A pause lasts so much longer if only post-ops are left. Settling does the rest, but may move
   * the mtime of those files a little.
   */
  private static final long POST_OPS_NS = TimeUnit.SECONDS.toNanos(3);

  private final Word successor;
  private final Requests requests;
  private final Handles handles;
  private final ShortcutNotes shortcuts;
  private final BooleanSupplier unsent;
  private final BooleanSupplier finish;
  private CacheDropper kernel = CacheDropper.NONE;

  /**
   * @param unsent whether any file has writes that not all members have received
   * @param finish hurries the post-ops, and returns whether all are done
   */
  HandoverWatch(
      Word successor,
      Requests requests,
      Handles handles,
      ShortcutNotes shortcuts,
      BooleanSupplier unsent,
      BooleanSupplier finish) {
    super("fuse-handover");
    setDaemon(true);
    this.successor = successor;
    this.requests = requests;
    this.handles = handles;
    this.shortcuts = shortcuts;
    this.unsent = unsent;
    this.finish = finish;
  }

  void start(CacheDropper mounted) {
    kernel = mounted;
    start();
  }

  @Override
  public void run() {
    try {
      for (long tick = 1; ; tick++) {
        Thread.sleep(TICK_MS);
        handles.refreshWritten();
        shortcuts.refresh();
        if (tick % TICKS_FOR_ALL == 0) {
          handles.refreshAll();
        }
        long pid = successor.get();
        if (pid != 0) {
          endShortcuts();
          for (int pauseS : PAUSES_S) {
            maybeGiveWay(pid, TimeUnit.SECONDS.toNanos(pauseS));
            Thread.sleep(TICK_MS);
          }
          LOG.warn(
              "no upgrade: requests or writes did not end in time, or process {} has ended", pid);
          shortcuts.refuse(false);
          successor.set(0);
        }
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }

  /** Programs go on meanwhile, so that their pause is as short as without shortcuts. */
  private void endShortcuts() throws InterruptedException {
    shortcuts.refuse(true);
    long startNs = System.nanoTime();
    while (!shortcuts.isClear() && System.nanoTime() - startNs < SHORTCUTS_NS) {
      Thread.sleep(TICK_MS);
      handles.refreshWritten();
      shortcuts.refresh();
    }
  }

  /**
   * Stores through mappings should arrive before another mount can take their lease (P60). Programs
   * store again until their next call waits. One that makes no call must not prevent the upgrade.
   */
  private boolean tryFetchStores(long timeoutNs) throws InterruptedException {
    long deadlineNs = System.nanoTime() + timeoutNs;
    List<Long> files = handles.storable();
    long fills = -1;
    for (int round = 0;
        round < FETCHES_MAX && !files.isEmpty() && fills != handles.storableFills();
        round++) {
      fills = handles.storableFills();
      CompletableFuture<?>[] all =
          files.stream().map(this::fetch).toArray(CompletableFuture<?>[]::new);
      if (!Waits.PARK.await(CompletableFuture.allOf(all), deadlineNs - System.nanoTime())) {
        return false;
      }
      Thread.sleep(TICK_MS);
    }
    return true;
  }

  private CompletableFuture<Boolean> fetch(long inode) {
    CompletableFuture<Boolean> fetched = new CompletableFuture<>();
    kernel.fetchStores(inode, fetched::complete);
    return fetched;
  }

  private void awaitSent(long deadlineNs) throws InterruptedException {
    while (true) {
      boolean sent = isAllSent();
      boolean finished = finish.getAsBoolean();
      if ((sent && finished) || System.nanoTime() - deadlineNs >= (sent ? POST_OPS_NS : 0)) {
        return;
      }
      Thread.sleep(TICK_MS);
    }
  }

  private boolean isAllSent() {
    shortcuts.refresh();
    return shortcuts.isClear() && !unsent.getAsBoolean();
  }

  /**
   * An upgrade is a crash at a moment at which nothing can be lost. Returns if no such moment
   * comes.
   */
  private void maybeGiveWay(long pid, long pauseNs) throws InterruptedException {
    long startNs = System.nanoTime();
    if (!requests.tryPause(pauseNs, this::tryFetchStores)) {
      return;
    }
    try {
      awaitSent(startNs + pauseNs);
      if (isAllSent() && !Takeover.hasEnded(pid) && !isInterrupted()) {
        handles.refreshAll();
        shortcuts.refreshAll();
        LOG.info("giving way to process {}", pid);
        Runtime.getRuntime().halt(0);
      }
    } finally {
      requests.resume();
    }
  }
}
