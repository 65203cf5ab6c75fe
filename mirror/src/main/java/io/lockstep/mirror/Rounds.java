package io.lockstep.mirror;

import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.AdvanceMirror;
import io.lockstep.wire.message.MirrorCheck;
import io.lockstep.wire.message.MirrorOrder;
import io.lockstep.wire.message.MirrorPosition;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.PairRow;
import io.lockstep.wire.message.SourceReply;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when a round is due, toward which target and from which base, and commits it (P51).
 * Confined to the walking thread.
 */
final class Rounds {
  /** These show that a snapshot is gone, or that the live tree is not as the base says. */
  private static final Set<ErrorCode> DIVERGED =
      EnumSet.of(
          ErrorCode.NOT_FOUND,
          ErrorCode.STALE_HANDLE,
          ErrorCode.EXISTS,
          ErrorCode.NOT_EMPTY,
          ErrorCode.NOT_DIRECTORY,
          ErrorCode.IS_DIRECTORY,
          ErrorCode.NOT_PERMITTED,
          ErrorCode.PROTECTED);

  private static final Logger LOG = LoggerFactory.getLogger(Rounds.class);

  private final Sites sites;
  private final MirrorMasters masters;
  private final Clock clock;
  private final RandomGenerator random;

  /** When the last target was made. Of an earlier worker's, only the lag tells. */
  private long targetNs;

  /** The source allows the next snapshot then. */
  private long allowedNs;

  Rounds(Sites sites, RandomGenerator random) {
    this.random = random;
    this.sites = sites;
    this.masters = sites.masters();
    this.clock = sites.threads().clock();
    this.allowedNs = clock.nowNs();
    this.targetNs = allowedNs - TimeUnit.MILLISECONDS.toNanos(masters.row().getLagMs());
  }

  boolean isDue() {
    long everyNs = TimeUnit.SECONDS.toNanos(masters.record().getSettings().getEverySeconds());
    return clock.nowNs() - allowedNs >= 0
        && (masters.record().hasRound()
            || masters.base() == 0
            || !masters.orders(MirrorOrder.Kind.ROUND, MirrorOrder.Kind.RESYNC).isEmpty()
            || clock.nowNs() - targetNs >= everyNs);
  }

  /** Completes the open round, or a new one. Does nothing if the source allows no snapshot yet. */
  void run() throws Outcome {
    SourceReply source = masters.pairs();
    MirrorRecord record = masters.record();
    PairRow base = record.getNeedsResync() ? null : MirrorMasters.find(source, masters.base());
    PairRow target = MirrorMasters.find(source, record.getRound().getTarget().getId());
    MirrorPosition position = MirrorMasters.position(record.getRound().getPosition());
    List<Long> resyncs = ids(masters.orders(MirrorOrder.Kind.RESYNC));
    if (target != null
        && position != null
        && position.getOrdersList().containsAll(resyncs)
        && (base != null || record.getRound().getResync())) {
      run(target, record.getRound().getResync() ? null : base, position);
    } else if (source.getWaitMs() > 0) {
      allowedNs = clock.nowNs() + TimeUnit.MILLISECONDS.toNanos(source.getWaitMs());
    } else {
      // An unfinished round has left a tree that only a comparison can mend.
      boolean resync = record.hasRound() || !resyncs.isEmpty() || base == null;
      List<Long> orders = ids(masters.orders(MirrorOrder.Kind.ROUND, MirrorOrder.Kind.RESYNC));
      targetNs = clock.nowNs();
      target = masters.makeTarget(random.nextLong() | 1);
      run(target, resync ? null : base, start(resync, orders));
    }
  }

  static List<Long> ids(List<MirrorOrder> orders) {
    return orders.stream().map(MirrorOrder::getId).toList();
  }

  private MirrorPosition start(boolean resync, List<Long> orders) throws Outcome {
    MirrorPosition.Builder start =
        MirrorMasters.newPosition().setStaging(random.nextLong()).addAllOrders(orders);
    return (resync ? masters.withTotals(start) : start).build();
  }

  private void run(PairRow target, @Nullable PairRow base, MirrorPosition start) throws Outcome {
    boolean resync = base == null;
    // The cause of a failure stays until the round has moved on.
    log(target, resync, start, masters.record().getReport().getError());
    TaskGroup tasks = sites.newTaskGroup();
    WalkCheckpoints checkpoints =
        sites.checkpoints(
            tasks,
            start,
            position -> {
              // A loss of writes fails the sync, so the next try begins before them.
              sites.mirror().vfs().syncFilesystem();
              log(target, resync, position, "");
            });
    VolumeTree live = sites.mirror();
    Round.Base from =
        resync
            ? null
            : new Round.Base(
                sites.source().in(base.getSlot()), live.in(masters.row().getNewest().getSlot()));
    try {
      new Round(sites.source().in(target.getSlot()), from, live, tasks, sites.link(), checkpoints)
          .run();
    } catch (Outcome e) {
      tasks.awaitIdle();
      if (!resync && DIVERGED.contains(e.code())) {
        // An ended session at the source fails with some of these codes, too.
        masters.pairs();
        LOG.warn("the round cannot build on its base, so a resync follows: {}", e.getMessage());
        log(target, true, start(true, start.getOrdersList()), e.getMessage());
      }
      throw e;
    }
    commit(target, base, checkpoints.last());
  }

  private void log(PairRow target, boolean resync, MirrorPosition position, String error)
      throws Outcome {
    AdvanceMirror.Builder change = AdvanceMirror.newBuilder();
    change
        .getRoundBuilder()
        .setTarget(target.getPair())
        .setResync(resync)
        .setPosition(position.toByteString());
    change.getReportBuilder().setError(error);
    String whole = masters.row().hasNewest() ? "resyncing" : "first copy";
    masters.report(change, resync ? whole : "copying", position);
  }

  private void commit(PairRow target, @Nullable PairRow base, MirrorPosition end) throws Outcome {
    // The slot of a deleted snapshot may have served another one meanwhile. An id never returns.
    SourceReply source = masters.pairs();
    if (!source.getPairsList().contains(target)
        || (base != null && !source.getPairsList().contains(base))) {
      throw new Outcome(ErrorCode.STALE_HANDLE, "the source has lost a snapshot of this round");
    }
    masters.commit(target.getPair().getId());
    if (base == null && !masters.record().getCheck().getDifference().isEmpty()) {
      MirrorCheck.Builder mended = masters.record().getCheck().toBuilder().clearDifference();
      masters.log(AdvanceMirror.newBuilder().setCheck(mended));
    }
    masters.reportIdle();
    String result =
        (base == null
                ? "the last round has compared %d files, and copied what differed"
                : "the last round has copied or updated %d files")
            .formatted(end.getDoneFiles());
    masters.end(end.getOrdersList(), "", result);
  }
}
