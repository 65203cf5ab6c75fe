package io.lockstep.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.BitSet;
import java.util.Random;
import org.junit.jupiter.api.Test;

class RangeSetTest {
  @Test
  void agreesWithASetOfBits() {
    Random random = new Random(1);
    RangeSet set = new RangeSet();
    BitSet model = new BitSet();
    for (int i = 0; i < 2000; i++) {
      int from = random.nextInt(100);
      int to = from + random.nextInt(12);
      Range range = new Range(from, to);
      int inside = model.get(from, to).cardinality();
      assertThat(set.bytesWithin(range)).isEqualTo(inside);
      assertThat(RangeSet.of(set.gaps(range)).bytes()).isEqualTo(range.length() - inside);
      boolean adds = random.nextBoolean();
      model.set(from, to, adds);
      if (adds) {
        set.add(range);
      } else {
        set.remove(range);
      }
      assertThat(set.bytes()).isEqualTo(model.cardinality());
      assertThat(set.end()).isEqualTo(model.length());
      assertThat(set.count()).isEqualTo(model.stream().filter(bit -> !model.get(bit + 1)).count());
    }
  }
}
