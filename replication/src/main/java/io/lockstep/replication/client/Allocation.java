package io.lockstep.replication.client;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.replication.leases.LockOp;
import io.lockstep.replication.writes.Allocate;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.wire.message.AllocateObject;
import java.util.List;

/**
 * One call of fallocate(2): takes its blocks from the quota, and has the members execute it in
 * steps. As on a local disk, a failure may leave a part done. Confined to the caller's thread.
 */
final class Allocation implements ZeroSteps.Target {
  /** The file, with calls that block until they are done. */
  interface Content {
    FileWrites file();

    long vacantBytes(long offset, long length) throws Outcome;

    long seek(long offset, boolean hole) throws Outcome;

    <T> T perform(LockOp<T> op) throws Outcome;
  }

  private final Content content;
  private final QuotaBudgets quota;
  private final AllocateObject what;
  private final Descriptor.Begun begun;
  private QuotaClaim claim;

  Allocation(Content content, QuotaBudgets quota, AllocateObject what, Descriptor.Begun begun) {
    this.content = content;
    this.quota = quota;
    this.what = what;
    this.begun = begun;
  }

  void run() throws Outcome {
    Range range = new Range(what.getOffset(), what.getOffset() + what.getLength());
    List<QuotaBudget> budgets = quota.of(content.file());
    boolean claims = !budgets.isEmpty() && !what.getPunchHole();
    claim =
        QuotaClaim.reserve(
            budgets, claims ? content.vacantBytes(range.offset(), range.length()) : 0);
    try {
      if (what.getPunchHole() || what.getZeroRange()) {
        ZeroSteps.run(range, this);
      }
      // Zeroing reserves, too, but skips the holes of a long range.
      if (!what.getPunchHole() && (!what.getZeroRange() || range.length() > ZeroSteps.STEP_BYTES)) {
        reserve(range);
      }
    } finally {
      claim.end();
    }
    if (!quota.of(content.file()).isEmpty()) {
      quota.volume().report(List.of(content.file()));
    }
  }

  private void reserve(Range range) throws Outcome {
    AllocateObject.Builder plain = what.toBuilder().setZeroRange(false);
    for (long at = range.offset(); at < range.end(); at += Limits.RESERVED_AT_ONCE_BYTES_MAX) {
      Range step = range.narrowedTo(at, at + Limits.RESERVED_AT_ONCE_BYTES_MAX);
      execute(plain.setReserveEnd(at == range.offset() ? range.end() : step.end()), step);
    }
  }

  @Override
  public long nextData(long offset) throws Outcome {
    return content.seek(offset, false);
  }

  @Override
  public void zero(Range step) throws Outcome {
    execute(what.toBuilder().setReserveEnd(what.getPunchHole() ? 0 : step.end()), step);
  }

  private void execute(AllocateObject.Builder request, Range step) throws Outcome {
    Allocate allocate =
        new Allocate(
            content.file(),
            request.setOffset(step.offset()).setLength(step.length()).build(),
            begun);
    content.perform(allocate);
    claim.onCounted(allocate.reservedBytes());
    content.file().shared().session().onProgress();
  }
}
