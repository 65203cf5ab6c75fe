package io.lockstep.replication.client;

import io.lockstep.replication.leases.FileLease;
import io.lockstep.replication.leases.IdleLease;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.FileWrites;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * What a mount does to its files as time passes, and at its end: it sends buffers before the leases
 * run out (P13), runs post-ops, and forgets idle files. Confined to the replication agent, but for
 * what says otherwise.
 */
final class Housekeeping {
  private static final long TICK_NS = TimeUnit.MILLISECONDS.toNanos(100);

  /** How often all files are checked. Those with operations are checked at each tick. */
  private static final long SWEEP_NS = TimeUnit.SECONDS.toNanos(1);

  private static final long CLOSE_STEP_NS = TimeUnit.MILLISECONDS.toNanos(20);
  private static final long CLOSE_NS = TimeUnit.SECONDS.toNanos(12);

  private final MountSession session;
  private final Engine engine;
  private final FileTable table;
  private final OpenContents opened;

  /** When all files were last checked. */
  private long sweptNs;

  private boolean makingRoom;

  private volatile boolean closed;

  Housekeeping(Engine engine, FileTable table, OpenContents opened) {
    this.opened = opened;
    this.session = engine.session;
    this.engine = engine;
    this.table = table;
  }

  void tick() {
    if (closed) {
      return;
    }
    session.schedule(TICK_NS, this::tick);
    long nowNs = session.nowNs();
    long leftNs = session.leaseLeftNs();
    boolean stale = leftNs <= session.times().holderLifeNs() / 2;
    if (stale || nowNs - sweptNs >= SWEEP_NS) {
      sweptNs = nowNs;
      table.forEach((file, open) -> sweep(file, open, leftNs));
      sweepKeptLeases();
    }
    for (FileWrites file : List.copyOf(engine.busy)) {
      if (file.isBusy()) {
        file.onTick(nowNs);
      } else {
        engine.busy.remove(file);
      }
    }
    engine.writes.postOps().onTick(false);
    if (!makingRoom && table.size() > opened.activeWanted()) {
      makingRoom = true;
      // Behind all tasks of calls that the last round has seen ended.
      session.run(this::makeRoom);
    }
  }

  private void makeRoom() {
    makingRoom = false;
    long leftNs = session.leaseLeftNs();
    table.forEach((file, open) -> {
      if (!file.isIdle()) {
        return;
      }
      if (!open) {
        sweep(file, false, leftNs);
      } else if (file.unsyncedEpoch() != 0) {
        engine.writtenSoFar.maybeSyncIdle(file);
      } else if (opened.tryRest(file.buffer().inode())) {
        engine.writtenSoFar.onForgotten(file);
      }
    });
    IdleLease.endBeyond(heldLeases(), opened.activeWanted());
  }

  private void sweep(FileWrites file, boolean open, long leftNs) {
    if (leftNs <= 0) {
      file.onExpired();
    } else if (leftNs <= session.times().holderLifeNs() / 2) {
      file.writeBack().flushAll();
    }
    if (open || !file.isIdle()) {
      return;
    }
    if (file.unsyncedEpoch() != 0) {
      engine.writtenSoFar.maybeSyncIdle(file);
    }
    table.forget(file.lease());
    if (table.find(file.buffer().inode()) != file) {
      engine.writtenSoFar.onForgotten(file);
    }
  }

  void sweepKeptLeases() {
    IdleLease.sweep(heldLeases(), session.leaseBudget());
  }

  private List<IdleLease> heldLeases() {
    return table.leases().stream()
        .filter(lease -> lease.readable() != null)
        .map(FileLease::idle)
        .toList();
  }

  /** By a caller's thread. Hurries all post-ops and held times. Returns whether none is left. */
  boolean tryFinishCycles() {
    CompletableFuture<Boolean> idle = new CompletableFuture<>();
    session.run(() -> {
      engine.writes.postOps().onTick(true);
      if (engine.writes.postOps().isIdle()) {
        // A time that was set without a write has no post-op.
        table.files().stream()
            .filter(file -> file.buffer().timesNeedMaster() && !file.firstLease().isAwaited())
            .forEach(file -> file.syncs().syncTimes(_ -> {}));
      }
      idle.complete(
          engine.writes.postOps().isIdle()
              && table.files().stream().noneMatch(file -> file.lease().hasOperations()));
    });
    return session.waits().await(idle, 10 * CLOSE_STEP_NS) && idle.join();
  }

  /** By a caller's thread. Returns false if it has had to leave writes unsynced. */
  boolean close() {
    CompletableFuture<Void> done = new CompletableFuture<>();
    session.run(() -> closeStep(done));
    boolean finished = session.waits().await(done, CLOSE_NS);
    closed = true;
    done.complete(null);
    session.run(() -> table.files().forEach(file -> file.writeBack().drop()));
    return finished || table.files().stream().allMatch(file -> file.unsyncedEpoch() == 0);
  }

  private void closeStep(CompletableFuture<Void> done) {
    if (done.isDone()) {
      return;
    }
    if (session.hasEnded()
        || (engine.writes.postOps().isIdle()
            && table.files().stream().allMatch(FileWrites::isIdle))) {
      done.complete(null);
      return;
    }
    table.leases().forEach(FileLease::letGo);
    engine.writes.postOps().onTick(true);
    session.schedule(CLOSE_STEP_NS, () -> closeStep(done));
  }
}
