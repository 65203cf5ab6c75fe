package io.lockstep.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.fuse.SyncRounds.Verdict;
import io.lockstep.replication.session.Waits;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Time passes only while a round waits for the cluster. */
class SyncRoundsTest {
  private final AtomicLong nowNs = new AtomicLong();
  private final AtomicInteger syncs = new AtomicInteger();

  /** Ends with the outage, and holds the outcome of the next sync. */
  private final CompletableFuture<ErrorCode> outage = new CompletableFuture<>();

  private boolean mounted = true;
  private final Waits waits =
      (future, timeoutNs) -> {
        if (outage.isDone()) {
          future.join();
        } else {
          nowNs.addAndGet(timeoutNs);
        }
        return future.isDone();
      };
  private final SyncRounds rounds = new SyncRounds(nowNs::get, waits, () -> mounted);

  private void sync() throws Outcome {
    ErrorCode code = outage.join();
    if (syncs.incrementAndGet() == 1 && !code.isOk()) {
      throw new Outcome(code, "planned");
    }
  }

  @Test
  void syncsOfOneOutageShareItsMinute() {
    rounds.onServing(this::sync);
    assertThat(rounds.run()).isEqualTo(Verdict.LATE);
    assertThat(rounds.run()).isEqualTo(Verdict.LATE);
    assertThat(nowNs).hasValue(SyncRounds.PATIENCE_NS + SyncRounds.WAIT_MIN_NS);
    outage.complete(ErrorCode.OK);
  }

  /** The round that has waited does not cover what was written meanwhile. */
  @Test
  void firstSyncAfterAnOutageHasARoundOfItsOwn() {
    rounds.onServing(this::sync);
    assertThat(rounds.run()).isEqualTo(Verdict.LATE);
    outage.complete(ErrorCode.OK);
    assertThat(rounds.run()).isEqualTo(Verdict.DURABLE);
    assertThat(syncs).hasValue(2);
  }

  @Test
  void lossThatNoSyncHasWaitedForFailsTheNextOne() {
    rounds.onServing(this::sync);
    assertThat(rounds.run()).isEqualTo(Verdict.LATE);
    outage.complete(ErrorCode.IO_ERROR);
    assertThat(rounds.run()).isEqualTo(Verdict.FAILED);
    assertThat(rounds.run()).isEqualTo(Verdict.DURABLE);
  }

  @Test
  void syncGoesOnAfterALoss() {
    rounds.onServing(this::sync);
    outage.complete(ErrorCode.IO_ERROR);
    assertThat(rounds.run()).isEqualTo(Verdict.FAILED);
    assertThat(syncs).hasValue(2);
  }

  @Test
  void successorWithoutAMasterHoldsAnUnmountOnlyBriefly() {
    mounted = false;
    assertThat(rounds.run()).isEqualTo(Verdict.LATE);
    assertThat(nowNs).hasValue(SyncRounds.UNMOUNTED_NS);
    rounds.close();
  }

  @Test
  @Tag("long")
  void answeringWithAnEarlierRoundIsCaught() {
    Patch.of(
            "io.lockstep.fs.fuse.SyncRounds",
            "if (round != null) { await(); }",
            "if (round != null) { return await(); }")
        .assertCaughtBy(() -> new SyncRoundsTest().firstSyncAfterAnOutageHasARoundOfItsOwn());
  }

  @Test
  @Tag("long")
  void forgettingTheLossOfAnEarlierRoundIsCaught() {
    Patch.of("io.lockstep.fs.fuse.SyncRounds", "owesFailure |= verdict", "owesFailure = verdict")
        .assertCaughtBy(() -> new SyncRoundsTest().lossThatNoSyncHasWaitedForFailsTheNextOne());
  }
}
