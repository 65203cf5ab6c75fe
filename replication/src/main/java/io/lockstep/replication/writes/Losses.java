package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.session.Counters;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts how often accepted writes of one file were lost, for its descriptors to report. Guarded by
 * its own atomic reference.
 */
public final class Losses {
  /**
   * The losses so far. Immutable.
   *
   * @param count how many
   * @param code the error of the last one
   */
  public record Loss(long count, ErrorCode code) {}

  private static final Logger LOG = LoggerFactory.getLogger(Losses.class);

  private final Counters counters;
  private final WriteBuffer buffer;
  private final LongConsumer attributesListener;
  private final Consumer<ErrorCode> recorder;
  private final Consumer<ErrorCode> onLoss;
  private final AtomicReference<Loss> loss = new AtomicReference<>(new Loss(0, ErrorCode.IO_ERROR));

  private boolean deleted;
  private volatile boolean earlier;

  /**
   * @param attributesListener is told when the size of the file is no longer known here
   * @param recorder is told of a loss before any descriptor can learn of it
   */
  Losses(
      Counters counters,
      WriteBuffer buffer,
      LongConsumer attributesListener,
      Consumer<ErrorCode> recorder,
      Consumer<ErrorCode> onLoss) {
    this.recorder = recorder;
    this.onLoss = onLoss;
    this.counters = counters;
    this.buffer = buffer;
    this.attributesListener = attributesListener;
  }

  /** On the agent. No program can miss the bytes of a file that is gone, so they are no loss. */
  void onDeleted() {
    deleted = true;
  }

  /** The file had a loss before this object counted. */
  public void onEarlierLoss() {
    earlier = true;
  }

  /** Continues the count of an earlier object of the same file. */
  void resume(Loss before, boolean wasAny) {
    loss.set(before);
    earlier = wasAny;
  }

  public boolean isAny() {
    return earlier || soFar().count() > 0;
  }

  public Loss soFar() {
    return loss.get();
  }

  /** On the agent. Accepted writes are lost. Each descriptor that is open now reports it. */
  void add(ErrorCode code) {
    boolean transport = code == ErrorCode.TIMED_OUT || code == ErrorCode.DISCONNECTED;
    ErrorCode told = transport ? ErrorCode.IO_ERROR : code;
    if (!deleted) {
      recorder.accept(told);
      counters.add(Counters.Phase.LOSSES);
      Loss now = loss.updateAndGet(before -> new Loss(before.count + 1, told));
      // Only the first: on a full disk, a program may lose each of its writes.
      if (now.count == 1) {
        LOG.warn("unsynced writes to inode {} may be lost: {}", buffer.inode(), told);
      }
    }
    buffer.leaveSizeToMembers();
    attributesListener.accept(buffer.inode());
    onLoss.accept(told);
  }
}
