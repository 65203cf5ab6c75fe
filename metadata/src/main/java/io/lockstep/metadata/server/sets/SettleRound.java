package io.lockstep.metadata.server.sets;

import io.lockstep.metadata.server.context.MasterContext;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * Settles many objects for a caller that must not wait for the slowest. After a while, and when
 * only failed objects are left, it asks lockd to withhold the rest. Confined to the master agent.
 */
final class SettleRound {
  /** Work that tells once whether it has succeeded. */
  interface Step<T> {
    void run(T subject, Consumer<Boolean> done);
  }

  private final MasterContext ports;
  private final long waitNs;
  private final Step<List<Long>> holdBack;
  private final Consumer<Boolean> then;
  private final Set<Long> unsettled = new TreeSet<>();
  private int running;
  private boolean ended;

  /**
   * @param holdBack may answer on any thread
   * @param then gets true if each object is settled or withheld
   */
  SettleRound(MasterContext ports, long waitNs, Step<List<Long>> holdBack, Consumer<Boolean> then) {
    this.ports = ports;
    this.waitNs = waitNs;
    this.holdBack = holdBack;
    this.then = then;
  }

  void start(Set<Long> inodes, Step<Long> settle) {
    if (inodes.isEmpty()) {
      end(true);
      return;
    }
    unsettled.addAll(inodes);
    running = inodes.size();
    ports.after(waitNs, this::maybeHoldBack);
    inodes.forEach(inode -> settle.run(inode, settled -> onTried(inode, settled)));
  }

  private void onTried(long inode, boolean settled) {
    running--;
    if (settled) {
      unsettled.remove(inode);
    }
    if (unsettled.isEmpty()) {
      end(true);
    } else if (running == 0) {
      maybeHoldBack();
    }
  }

  private void maybeHoldBack() {
    if (!ended) {
      holdBack.run(List.copyOf(unsettled), held -> ports.enter(() -> onAnswer(held)));
    }
  }

  private void onAnswer(boolean held) {
    if (held || running == 0) {
      end(held);
    } else {
      ports.after(waitNs, this::maybeHoldBack);
    }
  }

  private void end(boolean complete) {
    if (!ended) {
      ended = true;
      then.accept(complete);
    }
  }
}
