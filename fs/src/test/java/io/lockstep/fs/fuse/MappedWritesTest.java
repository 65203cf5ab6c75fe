package io.lockstep.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Clock;
import io.lockstep.replication.pages.KernelCache.WriteBack;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;

/** Follows one write-back on its way. Each look at the clock takes a nanosecond. */
class MappedWritesTest implements Clock, MappedWrites.Receiver {
  private static final long FILE = 7;
  private static final long TAKEN_NS = 3;
  private static final long ANNOUNCED_NS = 6;
  private static final long SERVED_NS = 9;

  private long nowNs;

  private WriteBack await(long node, long timeoutNs, int backgroundMax) {
    MappedWrites writes = new MappedWrites(this, () -> nowNs < TAKEN_NS, backgroundMax);
    writes.add(this);
    return writes.await(node, timeoutNs);
  }

  @Test
  void waitEndsWhenTheWriteIsServedThoughAnotherFollows() {
    assertThat(await(FILE, 100, 448)).isEqualTo(WriteBack.DONE);
    assertThat(nowNs).isEqualTo(SERVED_NS);
  }

  @Test
  void writeOfAnotherFileIsNotAwaited() {
    assertThat(await(FILE + 1, 100, 448)).isEqualTo(WriteBack.DONE);
    assertThat(nowNs).isEqualTo(ANNOUNCED_NS);
  }

  @Test
  void waitHasADeadline() {
    assertThat(await(FILE, ANNOUNCED_NS, 448)).isEqualTo(WriteBack.LATE);
  }

  @Test
  void kernelAtItsLimitMayHoldWritesBack() {
    assertThat(await(FILE, 100, 1)).isEqualTo(WriteBack.UNSURE);
  }

  @Test
  void threadThatEndsDuringTheLookStillCounts() {
    MappedWrites[] writes = new MappedWrites[1];
    BooleanSupplier look =
        () -> {
          writes[0].remove(this);
          return false;
        };
    writes[0] = new MappedWrites(this, look, 1);
    writes[0].add(this);
    assertThat(writes[0].await(FILE, 100)).isEqualTo(WriteBack.UNSURE);
  }

  @Test
  void kernelJustBelowItsLimitHoldsNothingBack() {
    assertThat(await(FILE, 100, 2)).isEqualTo(WriteBack.DONE);
  }

  @Override
  public boolean mayHoldUnannounced() {
    return nowNs >= TAKEN_NS && nowNs < ANNOUNCED_NS;
  }

  @Override
  public long mappedWriteOf(long node) {
    if (node != FILE || nowNs < ANNOUNCED_NS) {
      return 0;
    }
    return nowNs < SERVED_NS ? 2 : 4;
  }

  @Override
  public long nowNs() {
    return ++nowNs;
  }

  @Override
  public long wallTimeNs() {
    return nowNs;
  }
}
