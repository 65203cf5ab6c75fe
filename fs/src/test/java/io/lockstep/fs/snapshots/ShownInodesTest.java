package io.lockstep.fs.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Set;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests the inode numbers that programs see in snapshots. */
class ShownInodesTest {
  private final ShownInodes shown = new ShownInodes();

  @Test
  void numbersStayExactAndDistinctAfterRestores() {
    List<Long> inodes =
        Stream.of(1L, 2L, (1L << 24) + 1, (1L << 37) + 1, (1L << 45) + 1, (1L << 48) - 1)
            .flatMap(inode ->
                Stream.concat(
                    Stream.of(inode),
                    Stream.of(0, 1, 32_766).map(slot -> SnapshotTree.number(slot, inode))))
            .toList();
    List<Long> numbers = inodes.stream().map(shown::of).toList();
    assertThat(numbers).doesNotHaveDuplicates().allMatch(number -> number > 0 && number < 1L << 53);
    assertThat(inodes.stream().map(shown::of)).isEqualTo(numbers);
  }

  @Test
  void successorShowsTheSameNumbersInAnyOrder() {
    long restored = SnapshotTree.number(3, (30L * 86_400) << 20);
    shown.of(SnapshotTree.number(3, 5));
    assertThat(shown.of(restored)).isEqualTo(new ShownInodes().of(restored));
  }

  @Test
  void numbersStayDistinctWhenTheTableIsFull() {
    List<Long> numbers =
        LongStream.range(0, 8200)
            .mapToObj(region -> shown.of(SnapshotTree.number(1, region << 24)))
            .toList();
    assertThat(Set.copyOf(numbers)).hasSameSizeAs(numbers);
  }
}
