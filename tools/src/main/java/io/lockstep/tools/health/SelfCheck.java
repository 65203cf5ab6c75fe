package io.lockstep.tools.health;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.DaemonThreads;
import io.lockstep.core.DirectoryLock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Shell;
import io.lockstep.storage.files.StoreFailure;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.DownReason.Kind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Probes the disk of this process, and says why the process is down: in its {@link ExitReason}, and
 * to the masters.
 *
 * <p>A disk that fails ends the process, which frees it for unmounting. A disk that hangs does not,
 * since it may come back, and nobody may be there to start the process again.
 *
 * <p>Guarded by its own lock.
 */
public final class SelfCheck {
  private static final Logger LOG = LoggerFactory.getLogger(SelfCheck.class);
  private static final int LOOKS_PER_PROBE = 5;

  /** By then, other masters on the same storage have noticed that it hangs. */
  private static final int LOOKS_IN_THE_WAY = 8;

  private static final int TEXT_MAX = 1000;
  private static final long STEP_NS = TimeUnit.MILLISECONDS.toNanos(500);

  /** Enough to send a message. */
  private static final long BRIEF_NS = TimeUnit.MILLISECONDS.toNanos(250);

  /** The leader may be stopping, too, and passes the lead on. */
  private static final long TRANSFER_NS = TimeUnit.SECONDS.toNanos(1);

  /** The leader may have been on the same disk, and the next one has to be elected. */
  private static final long ELECTION_NS = TimeUnit.SECONDS.toNanos(10);

  private final Path data;
  private final Optional<ExitReason> lastWords;
  private final DiskVerdict verdict = new DiskVerdict();
  private final CompletableFuture<Boolean> ending = new CompletableFuture<>();
  private final Object lock = new Object();
  private volatile boolean hangs;
  private volatile boolean watched;
  private volatile LongConsumer timed = _ -> {};

  @GuardedBy("lock")
  private @Nullable Reporter reporter;

  @GuardedBy("lock")
  private @Nullable DownReason end;

  /**
   * @param readyFile null = none
   */
  public SelfCheck(Path data, @Nullable Path readyFile) {
    this.data = data.toAbsolutePath();
    this.lastWords = Optional.ofNullable(readyFile).map(ExitReason::beside);
    lastWords.ifPresent(ExitReason::reserve);
  }

  public void reportTo(Reporter next) {
    next.refresh();
    synchronized (lock) {
      reporter = next;
    }
  }

  /** Tells {@code doctor} on this machine why the start waits. Returns that for the masters. */
  public DownReason onWaiting(String text) {
    return onWaiting(Kind.MENDING, text);
  }

  /** The same for any kind of reason. */
  public DownReason onWaiting(Kind kind, String text) {
    DownReason reason = reason(kind, text);
    lastWords.ifPresent(words -> words.write(reason));
    return reason;
  }

  /** The start goes on. */
  public void onWaitOver() {
    lastWords.ifPresent(ExitReason::reserve);
  }

  /** Sets who learns how many nanoseconds each probe has taken, on the thread that probes. */
  public void whenProbed(LongConsumer listener) {
    timed = listener;
  }

  /** Whether the disk hangs, or the process ends. */
  public boolean isDown() {
    return hangs || ending.isDone();
  }

  /**
   * Probes the disk from now on. Call it when the directory is open.
   *
   * @param stop ends the process with this message
   */
  public void watch(Reporter to, Consumer<String> stop) {
    reportTo(to);
    watched = true;
    BlockDevice device = BlockDevice.of(data);
    run("disk-probe", () -> probe(to, stop), stop);
    run("disk-watch", () -> look(device, to, stop), stop);
  }

  /** A probe that has died of a bug would look like a disk that hangs. */
  private void run(String name, Runnable loop, Consumer<String> stop) {
    DaemonThreads.start(
        name,
        () -> {
          try {
            loop.run();
          } catch (RuntimeException | Error e) {
            LOG.error("{} failed", name, e);
            stop.accept(onEnding(Kind.FAILED, name + " failed: " + e).getText());
          }
        });
  }

  private void probe(Reporter to, Consumer<String> stop) {
    try (DiskProbe probe = new DiskProbe(data)) {
      while (!Background.await(ending, LOOKS_PER_PROBE * StallDetector.LOOK_NS, false)) {
        long beganNs = System.nanoTime();
        Optional<String> failure = probe.run();
        timed.accept(System.nanoTime() - beganNs);
        if (verdict.onProbe(failure.isEmpty())) {
          stop.accept(onEnding(Kind.DISK_FAILED, failure.orElseThrow()).getText());
        } else {
          to.refresh();
        }
      }
    }
  }

  private void look(BlockDevice device, Reporter to, Consumer<String> stop) {
    long hungLooks = 0;
    for (long look = 0; !Background.await(ending, StallDetector.LOOK_NS, false); look++) {
      boolean before = hangs;
      hangs = verdict.onLook(device.writes());
      hungLooks = hangs ? hungLooks + 1 : 0;
      if (hangs != before) {
        String line = hangs ? hangText() : "the disk of " + data + " works again";
        // The log may be on that disk.
        DaemonThreads.start("disk-log", () -> LOG.warn("{}", line));
      }
      if (hungLooks > LOOKS_IN_THE_WAY && to.isInTheWay()) {
        stop.accept(onEnding(Kind.DISK_HANGS, hangText()).getText());
      } else if (hangs || before || look % LOOKS_PER_PROBE == 0) {
        report();
      }
    }
  }

  private String hangText() {
    return "the disk of "
        + data
        + " hangs: it has completed no write for "
        + StallDetector.LOOKS_MAX
        + " s";
  }

  /** Tells the masters of a change that cannot wait for the next regular report. */
  public void reportNow() {
    CompletableFuture<Boolean> _ = report();
  }

  /** Only queues the message. The lock keeps an earlier state from overtaking the last one. */
  private CompletableFuture<Boolean> report() {
    synchronized (lock) {
      return reporter == null
          ? CompletableFuture.completedFuture(true)
          : reporter.report(end == null && hangs ? reason(Kind.DISK_HANGS, hangText()) : end);
    }
  }

  /** Like {@link #onEnding}, for a failure whose cause may be the disk. Returns within a second. */
  public DownReason onFailure(String text) {
    return onFailure(byText(text));
  }

  /** The same for a file that is known to be damaged. */
  public void onDamage(String text) {
    onFailure(reason(Kind.DAMAGED, text));
  }

  private DownReason onFailure(DownReason plain) {
    DownReason found =
        Background.await(
            Background.supply("last-probe", () -> byDisk().orElse(plain)), STEP_NS, plain);
    return onEnding(found.getKind(), found.getText());
  }

  /** RocksDB and Ratis tell their errors apart only by text. */
  private DownReason byText(String text) {
    if (StoreFailure.code(new IOException(text)) == ErrorCode.NO_SPACE) {
      return reason(Kind.DISK_FULL, "the disk of " + data + " is full: " + text);
    }
    if (text.contains(DirectoryLock.GONE)) {
      return reason(Kind.DISK_FAILED, text);
    }
    return reason(text.contains("Corruption") ? Kind.DAMAGED : Kind.FAILED, text);
  }

  private Optional<DownReason> byDisk() {
    // A start that was refused must not write into a directory of somebody else.
    if (watched ? Files.notExists(data) : !Files.exists(data.resolve("identity"))) {
      return Optional.empty();
    }
    try (DiskProbe probe = new DiskProbe(data)) {
      return probe.run().map(failure -> reason(Kind.DISK_FAILED, failure));
    }
  }

  /** Stops the probes, and leaves the last words. The first reason counts, and is returned. */
  public DownReason onEnding(Kind kind, String text) {
    DownReason first;
    ending.complete(true);
    synchronized (lock) {
      if (end == null) {
        end = reason(kind, text);
      }
      first = end;
    }
    Supplier<Boolean> write =
        () -> {
          lastWords.ifPresent(words -> words.write(first));
          return true;
        };
    Background.await(Background.supply("last-words", write), STEP_NS, false);
    return first;
  }

  /** Tells the masters why the process ends; without another reason, because it was told to. */
  public void sayFarewell() {
    Kind kind =
        onEnding(Kind.STOPPED, "it was told to stop, by a command, SIGTERM or Ctrl-C").getKind();
    long patienceNs =
        switch (kind) {
          case FAILED -> BRIEF_NS;
          case STOPPED -> TRANSFER_NS;
          default -> ELECTION_NS;
        };
    long deadlineNs = System.nanoTime() + patienceNs;
    while (!Background.await(report(), deadlineNs - System.nanoTime(), false)
        && watched
        && deadlineNs - System.nanoTime() > BRIEF_NS) {
      LockSupport.parkNanos(BRIEF_NS);
    }
  }

  private DownReason reason(Kind kind, String text) {
    String line = Shell.oneLine(text);
    return DownReason.newBuilder()
        .setKind(kind)
        .setText(line.substring(0, Math.min(TEXT_MAX, line.length())))
        .setDirectory(data.toString())
        .build();
  }
}
