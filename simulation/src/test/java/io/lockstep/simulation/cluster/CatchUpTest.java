package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the copy of a growing log ends, and that its writer goes on meanwhile (P42). */
@Tag("long")
class CatchUpTest extends SharingCase {
  private static final int READS_MAX = 16;

  private boolean copying = true;

  @ParameterizedTest(name = "round trip of {0} µs")
  @ValueSource(longs = {300, 20_000, 200_000})
  void readerReachesTheEndAndNeitherStarves(long roundTripUs) {
    long roundTripNs = TimeUnit.MICROSECONDS.toNanos(roundTripUs);
    start(2, roundTripNs);
    Supplier<Long> longestAppendNs = begin(writer, () -> append(inode));

    int reads = on(reader, () -> copy(inode));
    copying = false;

    assertThat(reads).isLessThan(READS_MAX);
    assertThat(longestAppendNs.get()).isLessThan(150 * MS + 10 * roundTripNs);
  }

  @Test
  void countingTheFirstReadAsHoldingTimeIsCaught() {
    assertCaught(
        Patch.of(HOLDING_TIME, "waitedNs + firstNs +", "waitedNs +"),
        CatchUpTest::new,
        test -> test.readerReachesTheEndAndNeitherStarves(200_000));
  }

  private long append(long log) throws Outcome {
    long handle = writer.vfs().files().open(ROOT, log, OpenMode.READ_WRITE);
    long longestNs = 0;
    while (copying) {
      long startNs = cluster.time().nowNs();
      writer.vfs().files().write(handle, Files.APPEND, ByteBuffer.allocate(10), false);
      longestNs = Math.max(longestNs, cluster.time().nowNs() - startNs);
      writer.fibers().sleep(TimeUnit.MICROSECONDS.toNanos(500));
    }
    return longestNs;
  }

  /** Returns how many reads have found bytes. */
  private int copy(long log) throws Outcome {
    long handle = open(log, OpenMode.READ);
    long offset = 0;
    for (int reads = 0; reads < READS_MAX; reads++) {
      int count = reader.vfs().files().read(handle, offset, ByteBuffer.allocate(128 << 10));
      if (count == 0) {
        return reads;
      }
      offset += count;
      reader.fibers().sleep(TimeUnit.MILLISECONDS.toNanos(5));
    }
    return READS_MAX;
  }
}
