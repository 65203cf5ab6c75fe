package io.lockstep.fs.vfs;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests that right guesses widen the window, and that wrong ones cost little. */
class AheadWindowTest {
  /** The sizes of all batches, if a program uses 1,000 inodes that are this far apart. */
  private static List<Integer> batches(int stride) {
    AheadWindow window = AheadWindow.ofFiles(0);
    Set<Long> cached = new HashSet<>();
    List<Integer> sizes = new ArrayList<>();
    for (long inode = 0; inode < 1000L * stride; inode += stride) {
      window.onUse(inode, cached.contains(inode), 0);
      if (!cached.contains(inode) && window.size(0) > 0) {
        List<Long> guesses = LongStream.range(inode, inode + window.size(0)).boxed().toList();
        window.onFetched(guesses);
        cached.addAll(guesses);
        sizes.add(guesses.size());
      }
    }
    return sizes;
  }

  @Test
  void rightGuessesWidenTheWindowToItsLimit() {
    assertThat(batches(1)).startsWith(8, 14, 26, 50, 64, 64).endsWith(64);
  }

  @Test
  void wrongGuessesAddAQuarter() {
    assertThat(batches(100)).containsOnly(8).hasSize(32);
  }
}
