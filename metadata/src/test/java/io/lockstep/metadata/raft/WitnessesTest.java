package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.Lineage;
import io.lockstep.metadata.catalogue.MasterState;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.raft.Witnesses.Verdict;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.LogPosition;
import io.lockstep.wire.message.LogStamp;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.StartLockd;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Logs of one history always accept each other, and those of two never do (P30). */
class WitnessesTest {
  private final Witnesses witnesses = new Witnesses();

  /** A state that executes entries. */
  private static final class Log {
    private final MemoryKvStore store = new MemoryKvStore();
    private long index = 1;

    Log() {
      apply(
          LogOperation.newBuilder()
              .setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.FOURTH)));
    }

    Log lead(long timeNs, int entries) {
      apply(
          LogOperation.newBuilder()
              .setStartLockd(StartLockd.getDefaultInstance())
              .setWallTimeNs(timeNs));
      index += entries;
      return this;
    }

    private void apply(LogOperation.Builder operation) {
      try (KvStore.Batch batch = store.begin()) {
        new MasterState(new Namespace())
            .apply(batch, LogEntry.newBuilder().addOperations(operation).build(), ++index);
        batch.commit();
      }
    }

    Log restore() {
      Restoring restoring = new Restoring(0, TimeUnit.DAYS.toNanos(1));
      try (KvStore.Batch batch = store.begin()) {
        restoring.apply(batch, new Namespace());
        batch.commit();
      }
      index = restoring.raised(index);
      return this;
    }

    LogPosition position() {
      try (KvStore.Snapshot state = store.snapshot()) {
        return Lineage.position(state, index).toBuilder().setLast(index).build();
      }
    }

    LogStamp stamp() {
      try (KvStore.Snapshot state = store.snapshot()) {
        return LogStamp.newBuilder().setIndex(index).setLineage(Lineage.at(state, index)).build();
      }
    }
  }

  @Test
  void noTwoStatesOfOneLogHaveForkedThoughItForgetsLeaders() {
    Log log = new Log();
    List<LogPosition> earlier = new ArrayList<>(List.of(LogPosition.getDefaultInstance()));
    for (int lead = 0; lead < 80; lead++) {
      LogPosition now = log.lead(lead % 5, lead % 3).position();
      for (LogPosition then : earlier) {
        assertThat(witnesses.judge(then, now)).isEqualTo(Verdict.ACCEPT);
        assertThat(witnesses.judge(now, then)).isEqualTo(Verdict.ACCEPT);
      }
      earlier.add(now);
    }
    assertThat(log.position().getLineage().getIndexesCount()).isEqualTo(64);
  }

  @Test
  void candidateMustHaveTheSeenEntryButNeedNotHaveExecutedIt() {
    LogPosition behind = new Log().lead(1, 5).position();
    LogStamp seen = new Log().lead(1, 5).lead(2, 5).stamp();
    witnesses.onSeen(seen);
    witnesses.onSeen(new Log().stamp());
    assertThat(witnesses.judge(behind, behind)).isEqualTo(Verdict.REFUSE);
    assertThat(witnesses.judge(behind, behind.toBuilder().setLast(seen.getIndex()).build()))
        .isEqualTo(Verdict.ACCEPT);
  }

  @Test
  void oldCopyStaysOldWhenItOvertakesTheTrueLog() {
    Log real = new Log().lead(1, 5).lead(2, 5);
    LogPosition old = new Log().lead(1, 5).lead(3, 500).position();
    witnesses.onSeen(real.stamp());
    assertThat(witnesses.isOld(old)).isTrue();
    assertThat(witnesses.judge(real.position(), old)).isEqualTo(Verdict.FORKED);
  }

  @Test
  void restoredLogOutranksTheFormerOne() {
    Log former = new Log().lead(1, 5).lead(2, 5);
    LogPosition restored = new Log().lead(1, 2).restore().lead(3, 1).position();
    witnesses.onSeen(former.stamp());
    assertThat(witnesses.judge(LogPosition.getDefaultInstance(), restored))
        .isEqualTo(Verdict.ACCEPT);
    assertThat(witnesses.judge(former.position(), restored)).isEqualTo(Verdict.REPLACED);
    assertThat(witnesses.judge(restored, former.position())).isEqualTo(Verdict.REFUSE);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '#',
      value = {
        "raft.Witnesses#log.getLast()#log.getApplied()",
        "raft.Witnesses#isOld(sender)#false",
        "raft.Witnesses#Lineage.haveForked(log, seen)#false",
        "raft.Witnesses#Lineage.haveForked(own, sender)#false",
        "catalogue.Restoring#Lineage.onRestore(state, nowNs);#;"
      })
  @Tag("long")
  void mutantIsCaught(String type, String piece, String replacement) {
    Patch.of("io.lockstep.metadata." + type, piece, replacement)
        .assertCaughtBy(() -> {
          new WitnessesTest().candidateMustHaveTheSeenEntryButNeedNotHaveExecutedIt();
          new WitnessesTest().oldCopyStaysOldWhenItOvertakesTheTrueLog();
          new WitnessesTest().restoredLogOutranksTheFormerOne();
        });
  }
}
