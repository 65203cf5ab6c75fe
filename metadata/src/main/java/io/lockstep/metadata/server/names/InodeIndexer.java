package io.lockstep.metadata.server.names;

import io.lockstep.metadata.namespace.VolumeInodes;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.message.IndexInodes;
import io.lockstep.wire.message.LogOperation;
import java.util.concurrent.TimeUnit;

/**
 * Has the log add the inodes of earlier releases to the index of {@link VolumeInodes}. The store
 * keeps the position. Confined to the master agent.
 */
public final class InodeIndexer {
  /** The steps double from this size on, so that the simulator's few files take several, too. */
  private static final int ROWS_FIRST = 2;

  private static final int ROWS_MAX = 1024;
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(20);

  private final MasterContext context;
  private boolean begun;

  public InodeIndexer(MasterContext context) {
    this.context = context;
  }

  public void tick() {
    if (!begun) {
      begun = true;
      step(ROWS_FIRST);
    }
  }

  private void step(int rowsMax) {
    if (Boolean.FALSE.equals(context.read(VolumeInodes::isComplete))) {
      context.log(
          LogOperation.newBuilder().setIndexInodes(IndexInodes.newBuilder().setRowsMax(rowsMax)),
          _ -> context.after(PAUSE_NS, () -> step(Math.min(ROWS_MAX, 2 * rowsMax))));
    }
  }
}
