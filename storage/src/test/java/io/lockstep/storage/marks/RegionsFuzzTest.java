package io.lockstep.storage.marks;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class RegionsFuzzTest {
  private final Random random = new Random(1);

  private Regions some(BitSet model) {
    List<Range> ranges = new ArrayList<>();
    for (int i = random.nextInt(8); i > 0; i--) {
      int from = random.nextInt(100);
      int to = from + random.nextInt(20);
      ranges.add(new Range(from, to));
      model.set(from, to);
    }
    return Regions.of(ranges);
  }

  private static Regions of(BitSet model) {
    return Regions.of(model.stream().mapToObj(at -> new Range(at, at + 1L)).toList());
  }

  @Test
  void operationsAgreeWithABitSet() {
    for (int round = 0; round < 1000; round++) {
      BitSet both = new BitSet();
      BitSet second = new BitSet();
      Regions one = some(both);
      Regions other = some(second);
      BitSet either = (BitSet) both.clone();
      either.or(second);
      both.and(second);
      assertThat(one.union(other)).isEqualTo(of(either));
      assertThat(one.union(other).bytes()).isEqualTo(either.cardinality());
      assertThat(one.narrowedTo(other)).isEqualTo(of(both));
      assertThat(one.covers(other)).isEqualTo(both.equals(second));
      assertThat(one.alignedTo(8).covers(one)).isTrue();
    }
  }

  @Test
  void tooManyRangesAreMergedAndNoneIsLost() throws Outcome {
    List<Range> ranges =
        random
            .longs(3L * Regions.RANGES_MAX, 0, Limits.FILE_BYTES_MAX)
            .mapToObj(at -> new Range(at, at + 1))
            .toList();
    Regions all = Regions.decode(ByteBuffer.wrap(Regions.of(ranges).encode()));
    assertThat(all.count()).isLessThanOrEqualTo(Regions.RANGES_MAX);
    assertThat(all.bytes()).isLessThan(Limits.FILE_BYTES_MAX / 2);
    assertThat(ranges).allMatch(range -> all.covers(range.offset(), range.end()));
  }
}
