package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.leases.FileLease;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.session.Counters;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SyncObjects;
import java.util.List;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Makes what this mount has written to one object durable: the bytes on the members, and size and
 * times at the master.
 *
 * <p>Confined to the replication agent.
 */
public final class FileSyncs {
  private final SharedWrites shared;
  private final FileLease lease;
  private final WriteBuffer buffer;
  private final WriteCycles cycles;
  private final WriteBack writeBack;
  private final FirstLease firstLease;

  /** Calls that wait in {@link #syncTimes}. */
  private int timeSyncs;

  FileSyncs(
      SharedWrites shared,
      FileLease lease,
      WriteCycles cycles,
      WriteBack writeBack,
      FirstLease firstLease) {
    this.shared = shared;
    this.lease = lease;
    this.buffer = cycles.buffer();
    this.cycles = cycles;
    this.writeBack = writeBack;
    this.firstLease = firstLease;
  }

  /** Whether a call waits in {@link #syncTimes}, and would fail if the lease were lost (P33). */
  boolean awaitsMaster() {
    return timeSyncs > 0;
  }

  /**
   * Calls {@code then} with OK when all writes up to {@code write} are durable with their size and,
   * if {@code times}, with their times. As a rule, this needs no entry in the master's log. The
   * members keep size and times beside the dirty mark until the master has them, and settling takes
   * them from there. For the exception, see {@link WriteBuffer#timesNeedMaster}.
   */
  public void sync(long write, boolean times, Consumer<ErrorCode> then) {
    Runnable members = () -> writeBack.flushDurably(write, times, () -> syncMembers(times, then));
    if (!times || !buffer.timesNeedMaster()) {
      members.run();
      return;
    }
    syncTimes(code -> {
      if (code.isOk()) {
        members.run();
      } else {
        then.accept(code);
      }
    });
  }

  /** Calls {@code then} with OK when the master has the times. */
  public void syncTimes(Consumer<ErrorCode> then) {
    timeSyncs++;
    tellOwn(told -> {
      timeSyncs--;
      then.accept(told ? ErrorCode.OK : shared.session().doubt());
    });
  }

  private void syncMembers(boolean times, Consumer<ErrorCode> then) {
    DurableWrites durable = cycles.durable();

    // Without a lease, another mount may have written since the last sync.
    if (durable.isSynced(times) && lease.readable() != null) {
      then.accept(ErrorCode.OK);
      return;
    }
    long upTo = durable.done();
    FileId file = lease.file();
    FileLease.ReadGrant begun = lease.readable();
    shared.session().counters().add(Counters.Phase.SYNCS);
    shared
        .transactions()
        .run(
            file.set(),
            (epoch, _) ->
                Request.newBuilder()
                    .setSyncObjects(
                        SyncObjects.newBuilder()
                            .setSet(file.set())
                            .setEpoch(epoch)
                            .addInodes(file.inode())
                            .setAwaited(durable.hasUnsynced())
                            .setTimes(times))
                    .build(),
            Payload.EMPTY,
            done -> {
              if (done.code().isOk()) {
                if (lease.coherence().syncCoversOthers(Objects.equals(begun, lease.readable()))) {
                  durable.onSynced(upTo, times);
                } else {
                  durable.onOwnSynced(upTo);
                }
              }
              then.accept(done.code());
            });
  }

  /**
   * Tells the master size and times, without those of segments. {@code then} hears whether it took
   * them.
   */
  void tellOwn(Consumer<Boolean> then) {
    Runnable report = () -> report(then);
    if (firstLease.isAwaited()) {
      firstLease.after(() -> tellOwn(then));
    } else if (cycles.rules().reportedSize(buffer.receivedSize(), buffer.size()) < buffer.size()
        || buffer.doubtfulBytes() > 0) {
      writeBack.flush(buffer.lastWrite(), report);
    } else {
      report.run();
    }
  }

  private void report(Consumer<Boolean> then) {
    BooleanSupplier paused = lease.suspension().watch();
    shared
        .refresher()
        .refresh(
            List.of(cycles),
            told -> {
              if (paused.getAsBoolean()) {
                lease.suspension().afterPause(() -> tellOwn(then));
              } else {
                then.accept(told);
              }
            });
  }
}
