package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.replication.pages.CoherenceRules;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the copy of a growing log ends, and that its writer goes on meanwhile (P20). */
class CatchUpTest extends ReadersCase {
  private static final int READS_MAX = 60;

  private boolean copying = true;

  @ParameterizedTest(name = "mutant: {0}")
  @ValueSource(booleans = {false, true})
  void readerReachesTheEndAndNeitherStarves(boolean mutant) {
    start(
        !mutant
            ? CoherenceRules.PRODUCTION
            : new CoherenceRules() {
              @Override
              public boolean letsReaderCatchUp() {
                return false;
              }
            });
    long log = write(writer, root, "log", "first");
    Supplier<Long> longestAppendNs = begin(writer, () -> append(log));
    int reads = on(reader, () -> copy(log));
    copying = false;
    assertThat(reads == READS_MAX).as("still behind after %d reads", reads).isEqualTo(mutant);
    assertThat(longestAppendNs.get()).isLessThan(TimeUnit.MILLISECONDS.toNanos(300));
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
      int count = reader.vfs().files().read(handle, offset, ByteBuffer.allocate(8192));
      if (count == 0) {
        return reads;
      }
      offset += count;
      reader.fibers().sleep(TimeUnit.MILLISECONDS.toNanos(5));
    }
    return READS_MAX;
  }
}
