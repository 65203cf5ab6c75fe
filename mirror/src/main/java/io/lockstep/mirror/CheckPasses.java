package io.lockstep.mirror;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.AdvanceMirror;
import io.lockstep.wire.message.MirrorCheck;
import io.lockstep.wire.message.MirrorOrder;
import io.lockstep.wire.message.MirrorPosition;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.PairRow;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Decides when the newest pair is checked, and how far. A pass does a thirtieth of the volume each
 * day, or all of it if a command has ordered that. It gives way to rounds, and goes on in the next
 * pair. Confined to the walking thread.
 */
final class CheckPasses {
  private static final long DAY_MS = TimeUnit.DAYS.toMillis(1);
  private static final int DAYS = 30;

  /** So a small volume is checked as a whole each day. */
  private static final long DAILY_BYTES_MIN = 1L << 30;

  /** What a file counts for, beside its bytes. */
  private static final long FILE_BYTES = 64 << 10;

  private final Sites sites;
  private final MirrorMasters masters;
  private final BooleanSupplier isRoundDue;

  CheckPasses(Sites sites, BooleanSupplier isRoundDue) {
    this.sites = sites;
    this.masters = sites.masters();
    this.isRoundDue = isRoundDue;
  }

  boolean isDue() {
    MirrorRecord record = masters.record();
    if (record.hasRound() || masters.base() == 0) {
      return false;
    }
    MirrorPosition position = MirrorMasters.position(record.getCheck().getPosition());
    if (!masters.orders(MirrorOrder.Kind.CHECK).isEmpty()) {
      return true;
    }
    if (position == null) {
      return nowMs() - Math.max(record.getSinceMs(), record.getCheck().getEndedMs()) >= DAY_MS;
    }
    return isBehind(position, nowMs());
  }

  /** Whether a pass has done less than its share of the days since it began. */
  static boolean isBehind(MirrorPosition position, long nowMs) {
    long total = position.getTotalBytes() + position.getTotalFiles() * FILE_BYTES;
    long days = Math.abs(nowMs - position.getBegunMs()) / DAY_MS + 1;
    return days >= DAYS
        || position.getDoneBytes() + position.getDoneFiles() * FILE_BYTES
            < days * Math.max(DAILY_BYTES_MIN, total / DAYS);
  }

  private long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(sites.mirror().vfs().clock().wallTimeNs());
  }

  /** Checks until the pass ends, or until the first checkpoint at which it should pause. */
  void run() throws Outcome {
    List<Long> orders = Rounds.ids(masters.orders(MirrorOrder.Kind.CHECK));
    PairRow pair = MirrorMasters.find(masters.pairs(), masters.base());
    if (pair == null) {
      throw new Outcome(
          ErrorCode.STALE_HANDLE, "the source has lost the snapshot of the newest copy");
    }
    MirrorPosition start = MirrorMasters.position(masters.record().getCheck().getPosition());
    if (start == null || !start.getOrdersList().containsAll(orders)) {
      MirrorPosition.Builder first = MirrorMasters.newPosition().setBegunMs(nowMs());
      start = masters.withTotals(first.addAllOrders(orders)).build();
    }
    log(start);
    TaskGroup tasks = sites.newTaskGroup();
    WalkCheckpoints checkpoints = sites.checkpoints(tasks, start, this::logOrPause);
    VolumeTree mirror = sites.mirror().in(masters.row().getNewest().getSlot());
    String difference = "";
    try {
      new PairCheck(sites.source().in(pair.getSlot()), mirror, tasks, sites.link(), checkpoints)
          .run();
    } catch (Outcome e) {
      tasks.awaitIdle();
      if (e.code() == ErrorCode.INTERRUPTED) {
        masters.reportIdle();
        return;
      }
      if (e.code() != ErrorCode.CORRUPT && e.code() != ErrorCode.IO_ERROR) {
        throw e;
      }
      difference = e.getMessage();
    }
    MirrorCheck.Builder ended = MirrorCheck.newBuilder().setEndedMs(nowMs());
    masters.log(AdvanceMirror.newBuilder().setCheck(ended.setDifference(difference)));
    masters.reportIdle();
    masters.end(orders, difference, difference.isEmpty() ? "the mirror equals its source" : "");
  }

  private void logOrPause(MirrorPosition position) throws Outcome {
    log(position);
    if (isRoundDue.getAsBoolean()
        || !isDue()
        || !position
            .getOrdersList()
            .containsAll(Rounds.ids(masters.orders(MirrorOrder.Kind.CHECK)))) {
      throw new Outcome(ErrorCode.INTERRUPTED, "the check pauses");
    }
  }

  private void log(MirrorPosition position) throws Outcome {
    MirrorCheck.Builder check = masters.record().getCheck().toBuilder();
    check.setPosition(position.toByteString()).setAdvancedMs(nowMs());
    masters.report(AdvanceMirror.newBuilder().setCheck(check), "checking", position);
  }
}
