package io.lockstep.fs.handover;

import io.lockstep.core.ErrorCode;
import io.lockstep.replication.losses.LossRecord;
import io.lockstep.replication.losses.LostWrites;
import io.lockstep.wire.message.KeptEntry;
import io.lockstep.wire.message.KeptHandle;
import io.lockstep.wire.message.KeptLoss;
import java.util.List;

/**
 * Keeps the records of {@link LostWrites} in the log, so that a successor reports them (P45). Their
 * error is then EIO, whatever it was. Immutable.
 */
final class LossNotes implements LostWrites.Listener {
  private final EntryLog log;

  LossNotes(EntryLog log) {
    this.log = log;
  }

  List<LossRecord> noted() {
    return log.entries(KeptEntry.BodyCase.LOSS).stream()
        .map(KeptEntry::getLoss)
        .map(kept ->
            new LossRecord(
                kept.getFirst(),
                kept.getLast(),
                ErrorCode.IO_ERROR,
                kept.getSize(),
                kept.getLocksOut()))
        .toList();
  }

  /** The record of a file that has lost writes with the process that has left this note. */
  static LossRecord recordOf(KeptHandle kept) {
    LossRecord record =
        LossRecord.ofBytes(kept.getInode(), ErrorCode.IO_ERROR, LossRecord.UNKNOWN_SIZE);
    return kept.getSparesLaterOpens() ? record.withoutLockOut() : record;
  }

  @Override
  public void onPut(LossRecord record) {
    log.put(entry(record));
  }

  @Override
  public void onRemoved(LossRecord record) {
    log.remove(entry(record));
  }

  private static KeptEntry entry(LossRecord record) {
    KeptLoss.Builder loss =
        KeptLoss.newBuilder()
            .setFirst(record.first())
            .setLast(record.last())
            .setSize(record.sizeBytes())
            .setLocksOut(record.locksOut());
    return KeptEntry.newBuilder().setLoss(loss).build();
  }
}
