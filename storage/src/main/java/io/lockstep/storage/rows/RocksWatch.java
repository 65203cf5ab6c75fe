package io.lockstep.storage.rows;

import io.lockstep.core.DaemonThreads;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Looks for damage in an open RocksDB (P36). Each file is read twice a day, in a minute that
 * follows from its name, so a restart loses no position. A failed read only brings that forward:
 * one passing error must not cost a disk its replicas.
 *
 * <p>Confined to its thread, but for its atomic and volatile fields. A second thread syncs the
 * {@link SyncedSequence}.
 */
final class RocksWatch implements AutoCloseable {
  static final int ROUND_MINUTES = 12 * 60;

  private static final Logger LOG = LoggerFactory.getLogger(RocksWatch.class);

  /** Stands for the MANIFEST and the logs, which are checked together. */
  private static final String HISTORY = "MANIFEST";

  private final Path directory;
  private final RocksDB db;
  private final Options options;
  private final ScheduledThreadPoolExecutor threads =
      new ScheduledThreadPoolExecutor(
          2,
          task -> DaemonThreads.unstarted("storage-db", task),
          new ThreadPoolExecutor.DiscardPolicy());
  private final AtomicReference<String> suspicion = new AtomicReference<>();
  private volatile String damage = "";
  private long seconds;

  @SuppressWarnings("FutureReturnValueIgnored") // Both tasks end with their threads.
  RocksWatch(Path directory, RocksDB db, Options options, SyncedSequence synced) {
    this.directory = directory;
    this.db = db;
    this.options = options;
    this.seconds = TimeUnit.MILLISECONDS.toSeconds(System.currentTimeMillis());
    threads.scheduleWithFixedDelay(reporting(synced::sync), 1, 1, TimeUnit.SECONDS);
    threads.scheduleAtFixedRate(reporting(this::onSecond), 1, 1, TimeUnit.SECONDS);
  }

  /** After a failure, the executor would silently never run the task again (I11). */
  private static Runnable reporting(Runnable task) {
    return () -> {
      try {
        task.run();
      } catch (RuntimeException | Error e) {
        DaemonThreads.reportUncaught(e);
      }
    };
  }

  /** The first finding; empty = none. */
  String damage() {
    return damage;
  }

  /** Has {@link #confirm} called within a second. */
  void suspect(String error) {
    suspicion.set(error);
  }

  /** Checks the table file that an error names, or else all files. Blocks; any thread. */
  void confirm(String error) {
    check(name -> error.contains(name) || !error.contains(".sst"));
  }

  private void onSecond() {
    String error = suspicion.getAndSet(null);
    if (error != null) {
      confirm(error);
    }
    if (++seconds % 60 == 0) {
      onMinute(seconds / 60);
    }
  }

  void onMinute(long minute) {
    check(name -> Math.floorMod(name.hashCode() - minute, ROUND_MINUTES) == 0);
  }

  private void check(Predicate<String> wanted) {
    if (wanted.test(HISTORY)) {
      check(HISTORY);
    }
    tables().stream().filter(wanted).forEach(this::check);
  }

  private List<String> tables() {
    return db.getLiveFilesMetaData().stream()
        .map(table -> Path.of(table.fileName()).getFileName().toString())
        .toList();
  }

  private void check(String name) {
    if (!damage.isEmpty() || threads.isShutdown()) {
      return;
    }
    try {
      db.disableFileDeletions();
      try {
        if (name.equals(HISTORY)) {
          RocksFiles.uncacheHistory(directory);
          DamagedDatabase.tryTwice(() -> RocksFiles.checkLiveHistory(directory, options));
        } else if (tables().contains(name)) {
          DamagedDatabase.tryTwice(() -> RocksFiles.checkTable(directory.resolve(name)));
        }
      } finally {
        db.enableFileDeletions();
      }
    } catch (DamagedDatabase e) {
      LOG.error("the database is damaged: {}", e.getMessage());
      damage = e.getMessage();
    } catch (IOException | RocksDBException e) {
      LOG.warn("{} in {} was not checked: {}", name, directory, e.toString());
    }
  }

  /** Waits for the file that is being read: a use of the closed database would crash. */
  @Override
  public void close() {
    threads.shutdown();
    boolean interrupted = false;
    while (!threads.isTerminated()) {
      try {
        threads.awaitTermination(1, TimeUnit.MINUTES);
      } catch (InterruptedException _) {
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
