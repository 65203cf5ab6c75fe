package io.lockstep.simulation.disk;

import io.lockstep.simulation.world.SimHost;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.storage.rows.RowStore;
import java.io.IOException;
import java.util.Random;

/** Keeps the rows of the simulator's model on a simulated disk. Confined to its test. */
class SimMedium implements RowMedium {
  private static final int WRITES = 20;

  final SimDisk disk;

  SimMedium() {
    VirtualTime time = new VirtualTime();
    this.disk = new SimDisk(time, new SimHost(time, "storage", new Random(1)), new Random(2));
  }

  @Override
  public RowStore open() {
    return disk.openRows();
  }

  @Override
  public void kill(RowStore run) {
    disk.onProcessEnded();
  }

  @Override
  public void losePower(RowStore run, Random random) {
    disk.onProcessEnded();
    disk.onPowerLost();
  }

  @Override
  public Failed failWrites(byte[] prefix) throws IOException {
    RowStore rows = open();
    Failed failed = RowMedium.writeUntilFailure(new FailsLater(rows), prefix, 1);
    kill(rows);
    return failed;
  }

  /** Makes one write fail after some have succeeded. Confined to its test. */
  private final class FailsLater extends OtherRows {
    private int writes;

    FailsLater(RowStore rows) {
      super(rows);
    }

    @Override
    public void write(Batch batch, boolean sync) throws IOException {
      if (++writes == WRITES) {
        disk.failRows(1);
      }
      rows.write(batch, sync);
    }
  }
}
