package io.lockstep.simulation.faults;

import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.disk.InlineRow;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.world.VirtualTime;
import io.lockstep.wire.Convert;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.TimeUnit;

/**
 * Lets another program fill the disks, and free them again. It takes all but the daemons' reserve
 * at once, as fallocate(2) does. Some seconds later, it may also take half of the reserve. No write
 * that has succeeded may be lost by that (P45). Confined to the thread of the simulation.
 */
public final class FillingDisks implements Part {
  /** By then, the master has told all mounts that the disks are full. */
  private static final long TOLD_MS = 4000;

  private final Run run;
  private final Random random;

  /** Rises with each start and end of a round, which cancels the steps that were planned. */
  private int phase;

  private int fills;

  public FillingDisks(Run run) {
    this.run = run;
    this.random = run.chance().stream("filling disks");
  }

  @Override
  public void disturb() {
    phase++;
    after(random.nextLong(2000), this::fill);
  }

  private void fill() {
    fills++;
    List<StorageNode> full =
        run.cluster().storages().stream().filter(_ -> random.nextInt(5) > 0).toList();
    leave(full, StorageNode.RESERVE_BYTES + random.nextInt(8 << 10));
    if (random.nextBoolean()) {
      after(TOLD_MS, () -> leave(full, StorageNode.RESERVE_BYTES / 2));
    }
    after(
        TOLD_MS + 1 + random.nextLong(6000),
        () -> {
          makeRoom();
          after(random.nextLong(6000), this::fill);
        });
  }

  private void leave(List<StorageNode> nodes, long bytes) {
    for (StorageNode node : nodes) {
      run.cluster().time().note(node.host().name(), "its disk has " + bytes + " bytes left");
      node.disk().leaveBytes(bytes + promisedBytes(node.disk()));
    }
  }

  /** A daemon counts the future files of its inline objects as taken, beside its reserve (P35). */
  private static long promisedBytes(SimDisk disk) {
    return disk.rowKeys()
        .filter(key -> InlineRow.objectOf(key).isPresent())
        .map(disk::row)
        .filter(Objects::nonNull)
        .mapToLong(row -> Convert.wholeBlocks(InlineRow.bytes(row).length))
        .sum();
  }

  private void makeRoom() {
    run.cluster().time().note("world", "the disks have room");
    run.cluster().storages().forEach(node -> node.disk().makeRoom());
  }

  private void after(long ms, Runnable step) {
    int planned = phase;
    VirtualTime time = run.cluster().time();
    time.at(
        time.nowNs() + TimeUnit.MILLISECONDS.toNanos(ms),
        "another program",
        () -> {
          if (phase == planned) {
            step.run();
          }
        });
  }

  @Override
  public void calm() {
    phase++;
    makeRoom();
  }

  @Override
  public int faultCount() {
    return fills;
  }
}
