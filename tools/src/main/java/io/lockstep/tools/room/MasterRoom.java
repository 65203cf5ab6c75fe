package io.lockstep.tools.room;

import io.lockstep.core.DaemonThreads;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.metadata.room.Footprint;
import io.lockstep.storage.files.StoreFailure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches the room on the disk of a master, and applies the {@link RoomRule} (P47). If the disk
 * fills all the same, the process starts again, and that start waits here. Any thread may call it.
 */
public final class MasterRoom implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MasterRoom.class);

  /** A start writes the rows of the write-ahead log into a table, and begins a segment. */
  private static final long START_BYTES = 16L << 20;

  /** With less, the disk may be the cause of a failure that names none. */
  private static final long FULL_BYTES = 1L << 20;

  /** The next look comes before a fast disk can have filled what is free. */
  private static final long FILLED_BYTES_PER_MS = 2L << 20;

  private static final long PAUSE_MS_MIN = 20;
  private static final long PAUSE_MS_MAX = 1000;

  /** A checkpoint needs a new entry in the log. */
  private static final long RECLAIM_STEP_MS = 5000;

  /** So compactions take at most a fifth of the time. */
  private static final int RECLAIM_REST_FACTOR = 4;

  private record Running(Footprint footprint, Runnable onChange) {}

  private final Path data;
  private final CountDownLatch closed = new CountDownLatch(1);
  private volatile @Nullable Ballast ballast;
  private volatile @Nullable Running running;
  private volatile boolean isShort;

  public MasterRoom(Path data) {
    this.data = data.toAbsolutePath();
  }

  /**
   * Returns when the disk has room for a start. A new master has nothing to wait for.
   *
   * @param waiting is told once why the start waits, if it does
   */
  public void awaitRoom(Consumer<String> waiting) throws IOException, InterruptedException {
    if (!Files.exists(data.resolve("identity"))) {
      return;
    }
    Ballast own = watch();
    if (own.freeBytes() + own.sizeBytes() < START_BYTES) {
      waiting.accept(
          "the disk of "
              + data
              + " is full (No space left on device); this master goes on by itself when "
              + (START_BYTES >> 20)
              + " MiB are free");
    }
    while (own.freeBytes() < START_BYTES && own.freeBytes() + own.sizeBytes() < START_BYTES) {
      Thread.sleep(PAUSE_MS_MAX);
    }
  }

  /**
   * The master has locked its directory and opened its store, so the ballast may grow.
   *
   * @param onChange runs when a shortage has begun or ended
   */
  public void onStarted(Footprint footprint, Runnable onChange) throws IOException {
    running = new Running(footprint, onChange);
    Ballast own = ballast == null ? watch() : ballast;
    start("master-reclaim", () -> reclaim(own, new Reclaim(footprint)));
  }

  public boolean isShort() {
    return isShort;
  }

  /** The part of the ballast that a warning of little room should not count as used. */
  public long spareBytes() {
    Ballast own = ballast;
    return own == null ? 0 : Math.min(own.fileBytes(), RoomRule.BALLAST_BYTES_MIN);
  }

  /**
   * Whether a lack of room on this disk may have caused the failure. It then counts as no damage,
   * and a new start gets over it.
   */
  public boolean explains(Throwable failure) {
    Ballast own = ballast;
    try {
      return own != null && explains(failure, own.writableBytes(), isShort);
    } catch (IOException _) {
      return false;
    }
  }

  /** ENOSPC beside much room is about another disk, inodes or a quota: a wait would not end it. */
  static boolean explains(Throwable failure, long freeBytes, boolean isShort) {
    boolean noSpace =
        Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
            .map(cause -> StoreFailure.code(new IOException(cause.getMessage())))
            .anyMatch(ErrorCode.NO_SPACE::equals);
    return noSpace ? isShort || freeBytes < RoomRule.LEFT_BYTES : freeBytes < FULL_BYTES;
  }

  @Override
  public void close() {
    closed.countDown();
  }

  private Ballast watch() throws IOException {
    Ballast own = new Ballast(data);
    RoomRule rule = new RoomRule();
    ballast = own;
    start("master-room", () -> look(own, rule));
    return own;
  }

  /** Returns the pause until the next look. */
  private long look(Ballast own, RoomRule rule) throws IOException, InterruptedException {
    Running master = running;
    long freeBytes = own.freeBytes();
    long sizeBytes = own.sizeBytes();
    long wantedBytes =
        master == null
            ? Long.MAX_VALUE
            : RoomRule.BALLAST_BYTES_MIN + master.footprint.storeBytes();
    long nextBytes = rule.onLook(freeBytes, sizeBytes, wantedBytes);
    if (isShort != rule.isShort()) {
      isShort = rule.isShort();
      if (master != null) {
        master.onChange.run();
        LOG.warn("the disk of {} {}", data, isShort ? "is short of room" : "has room again");
      }
    }
    if (nextBytes < sizeBytes) {
      own.shrinkTo(nextBytes);
    } else if (nextBytes > sizeBytes && master != null) {
      own.growTo(nextBytes);
    }
    return Math.clamp(freeBytes / FILLED_BYTES_PER_MS, PAUSE_MS_MIN, PAUSE_MS_MAX);
  }

  /** Returns the pause until the next step. */
  private long reclaim(Ballast own, Reclaim reclaim) throws IOException {
    long beganNs = System.nanoTime();
    if (!reclaim.tryStep(isShort, own.freeBytes() + own.sizeBytes())) {
      return PAUSE_MS_MAX;
    }
    long tookMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - beganNs);
    return Math.max(RECLAIM_STEP_MS, RECLAIM_REST_FACTOR * tookMs);
  }

  private interface Job {
    /** Returns the milliseconds until the next run. */
    long run() throws IOException, InterruptedException;
  }

  private void start(String name, Job job) {
    DaemonThreads.start(
        name,
        () -> {
          try {
            long pauseMs = 0;
            while (!closed.await(pauseMs, TimeUnit.MILLISECONDS)) {
              pauseMs = runOnce(name, job);
            }
          } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
          }
        });
  }

  /** The probe judges the disk, and the scrub the store. */
  private static long runOnce(String name, Job job) throws InterruptedException {
    try {
      return job.run();
    } catch (IOException e) {
      LOG.debug("{}: {}", name, IoReason.withFile(e));
      return PAUSE_MS_MAX;
    }
  }
}
