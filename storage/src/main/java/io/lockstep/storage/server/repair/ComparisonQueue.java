package io.lockstep.storage.server.repair;

import io.lockstep.core.Limits;
import java.util.ArrayDeque;

/**
 * Lets few large comparisons of settling run at once, because each must end within the time of one
 * call. Small ones do not queue, so small files overtake large ones. Confined to the control agent.
 */
final class ComparisonQueue {
  private static final int SMALL_BLOCKS_MAX = 256;
  private static final int RUNNING_MAX = 2;

  /** At most one of each repair. */
  private final ArrayDeque<Runnable> waiting = new ArrayDeque<>();

  private int running;

  static boolean needsTurn(int blocks, long leftBytes) {
    return Math.min(blocks, leftBytes / Limits.BLOCK_BYTES) > SMALL_BLOCKS_MAX;
  }

  void inTurn(Runnable comparison) {
    waiting.add(comparison);
    maybeRun();
  }

  void onTurnEnded() {
    running--;
    maybeRun();
  }

  private void maybeRun() {
    if (running < RUNNING_MAX && !waiting.isEmpty()) {
      running++;
      waiting.remove().run();
    }
  }
}
