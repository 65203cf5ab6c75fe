package io.lockstep.repro;

import io.lockstep.storage.registry.ReplicaRecord;
import io.lockstep.storage.registry.ReplicaRegistry;
import io.lockstep.storage.registry.Verify;
import io.lockstep.storage.server.ReplicaRules;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/**
 * Runs the replica check on a slow disk, and counts how often it met a replica that was being
 * created. Longhorn's check decides on the lists that it made, whatever has happened since. Guarded
 * by its atomics.
 */
final class WatchedCheck extends ReplicaRules {
  /** Longhorn asks another process for the list, which took up to seconds. */
  private static final long DISK_MAX_NS = TimeUnit.MILLISECONDS.toNanos(20);

  private final boolean historic;
  private final Path report;
  private final AtomicLong checks = new AtomicLong();
  private final AtomicLong overlapped = new AtomicLong();

  WatchedCheck(ReplicaVariant variant, Path report) {
    this.historic = variant == ReplicaVariant.LONGHORN_BEFORE;
    this.report = report;
  }

  @Override
  protected Verify verify() {
    return historic ? new BelievesItsLists() : new Watched();
  }

  @Override
  protected void onDiskListed() {
    try {
      new CheckReport(checks.get(), overlapped.get()).write(report);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    LockSupport.parkNanos(ThreadLocalRandom.current().nextLong(DISK_MAX_NS));
  }

  /** Production's check, which only counts. */
  private class Watched extends Verify {
    @Override
    public void onRegistryListed(Collection<ReplicaRecord> records, long lastEpoch) {
      checks.incrementAndGet();
      if (records.stream().anyMatch(record -> !record.state().isSettled())) {
        overlapped.incrementAndGet();
      }
      super.onRegistryListed(records, lastEpoch);
    }
  }

  /** Longhorn's decision: what is in one list and not in the other is garbage. */
  private final class BelievesItsLists extends Watched {
    @Override
    protected boolean judges(ReplicaRecord record) {
      return true;
    }

    @Override
    protected boolean looksTwice() {
      return false;
    }

    @Override
    protected boolean holds(ReplicaRegistry registry, Suspicion suspicion) {
      return true;
    }
  }
}
