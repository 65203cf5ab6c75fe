package io.lockstep.storage.marks;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Token;
import java.util.List;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Counts the flushes that regions cost a writer, and the bytes that they leave to be settled. */
class MarkedRegionsTest {
  private static final long MIB = 1 << 20;
  private static final long GIB = 1 << 30;
  private static final Token LEASE = new Token(4, 1);

  private final MarkRules rules = MarkRules.DEFAULT;
  private final Random random = new Random(1);
  private ObjectMarks marks = ObjectMarks.NONE;
  private Regions durable = Regions.NONE;
  private long sizeBytes;
  private long cycle;

  /** Writes one cycle, in which the clear of the one before arrives. Returns the flushes. */
  private int flushes(LongStream offsets, long length) {
    cycle++;
    int flushes = 0;
    for (long offset : offsets.toArray()) {
      Regions bytes = Regions.of(offset, offset + length);
      Decision.Admit admit =
          (Decision.Admit)
              rules.onWrite(
                  marks, new WriteContext(LEASE, cycle, 0, 1, List.of()), true, bytes, sizeBytes);
      if (admit.persist()) {
        flushes++;
        durable = admit.marks().regions().intent();
      }
      assertThat(durable.covers(bytes)).as("marked before it is written").isTrue();
      marks =
          rules.onInStep(
              ((Decision.Admit) rules.onClearDirty(admit.marks(), LEASE, cycle - 1, List.of()))
                  .marks());
      sizeBytes = Math.max(sizeBytes, offset + length);
    }
    return flushes;
  }

  private int scatter(int writes) {
    return flushes(random.longs(writes, 0, sizeBytes), 1);
  }

  private int stream() {
    return flushes(LongStream.range(0, 1024).map(i -> i * MIB), MIB);
  }

  @Test
  void appendingAGibibyteNeedsOnlyTheFlushOfItsDirtyMark() {
    assertThat(stream()).isEqualTo(1);
  }

  @Test
  void overwritingAGibibyteNeedsFewFlushes() {
    sizeBytes = 500 * GIB;
    assertThat(stream()).isLessThanOrEqualTo(8);
  }

  @Test
  void steadyRandomWritesNeedFlushesOnlyAtFirst() {
    sizeBytes = 10 * GIB;
    assertThat(scatter(2000)).isLessThan(300);
    assertThat(scatter(2000)).isEqualTo(1);
  }

  @Test
  void fewScatteredWritesMarkLittleHoweverLongTheyGoOn() {
    sizeBytes = 500 * GIB;
    for (int i = 0; i < 10; i++) {
      scatter(20);
    }
    assertThat(marks.regions().unsettled().bytes()).isEqualTo(20 * MIB);
    assertThat(marks.regions().intent().bytes()).isEqualTo(40 * MIB);
    assertThat(marks.regions().missed()).isEqualTo(Regions.NONE);
  }

  @Test
  void daemonThatStaysUpKnowsManyScatteredWritesExactly() {
    sizeBytes = 500 * GIB;
    scatter(2000);
    assertThat(marks.regions().unsettled().bytes()).isLessThanOrEqualTo(2000 * MIB);
  }

  @Test
  void smallFileNeedsOnlyTheFlushOfItsDirtyMark() {
    sizeBytes = 16 * MIB;
    assertThat(scatter(100)).isEqualTo(1);
  }

  /** Heal may copy a write of the second cycle into its scope, which this member never gets. */
  @Test
  void scopeOfAHealStaysUnderTheNewestMark() {
    Regions scope = Regions.of(GIB, GIB + MIB);
    flushes(LongStream.of(0), 1);
    marks = ((Decision.Admit) rules.onRepairBegin(marks, LEASE, null, List.of(), 1, scope)).marks();
    flushes(LongStream.of(0), 1);
    marks = ((Decision.Admit) rules.onRepairEnd(marks, null)).marks();
    marks = ((Decision.Admit) rules.onClearDirty(marks, LEASE, 1, List.of())).marks();

    assertThat(marks.regions().unsettled().covers(scope)).isTrue();
  }
}
