package io.lockstep.simulation.faults;

import io.lockstep.metadata.catalogue.StampTable;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.simulation.invariants.MarkRows;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.world.VirtualTime;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;

/**
 * Sets the disks of storage daemons back to earlier states, beside the other faults (P30). If the
 * cluster does not take a daemon back, an operator finds its true disk again. So nothing that was
 * synced may be lost. Confined to the thread of the simulation.
 */
public final class DiskRollbacks implements Part {
  private static final long SECOND_NS = 1_000_000_000L;
  private static final int COPIES_MAX = 12;

  /** No daemon had a stamp above this one when the copy was made. */
  private record Copy(StorageNode node, SimDisk.Image image, long stamp) {}

  private final Cluster cluster;
  private final VirtualTime time;
  private final Random random;
  private final List<Copy> copies = new ArrayList<>();
  private boolean active;

  /** The disks that have gone back, until the operator has looked at them. */
  private final Set<StorageNode> undecided = new HashSet<>();

  public DiskRollbacks(Run run) {
    this.cluster = run.cluster();
    this.random = run.chance().stream("disk rollbacks");
    this.time = cluster.time();
  }

  @Override
  public void prepare() {
    cluster.storages().forEach(this::copy);
    plan();
  }

  @Override
  public void disturb() {
    active = true;
  }

  /** Work that has ended early has changed the most since the copies, so one more may follow. */
  @Override
  public void calm() {
    maybeRollBack();
    active = false;
  }

  /** Whether an operator may still swap a disk. */
  @Override
  public boolean lingers() {
    return !undecided.isEmpty();
  }

  private void plan() {
    time.at(
        time.nowNs() + random.nextLong(3 * SECOND_NS),
        "rollback",
        () -> {
          if (active && random.nextInt(4) == 0) {
            maybeRollBack();
          } else if (active) {
            copy(cluster.storages().get(random.nextInt(cluster.storages().size())));
          }
          plan();
        });
  }

  private void copy(StorageNode node) {
    if (copies.size() == COPIES_MAX) {
      copies.remove(random.nextInt(COPIES_MAX));
    }
    long stamp = cluster.masters().read(state -> new StampTable(state).number());
    copies.add(new Copy(node, node.disk().image(random.nextBoolean()), stamp));
  }

  private void maybeRollBack() {
    List<Copy> usable = copies.stream().filter(this::isOutsideWindow).toList();
    if (usable.isEmpty() || mayHaveLastCopies()) {
      return;
    }
    Copy copy = usable.get(random.nextInt(usable.size()));
    StorageNode node = copy.node();
    if (!undecided.add(node)) {
      return;
    }
    time.note(node.host().name(), "its disk goes back to stamp " + copy.stamp());
    SimDisk.Image latest = node.rollBack(copy.image());

    time.at(
        time.nowNs() + random.nextLong(5 * SECOND_NS, 40 * SECOND_NS),
        "operator",
        () -> maybeUndo(node, latest));
  }

  private void maybeUndo(StorageNode node, SimDisk.Image latest) {
    undecided.remove(node);
    if (node.isRolledBack()) {
      time.note(node.host().name(), "gets its true disk back");
      node.rollForward(latest);
    }
  }

  /** Nobody can tell a copy from the directory until the log has a later stamp of that. */
  private boolean isOutsideWindow(Copy copy) {
    return cluster
            .masters()
            .read(state -> new StampTable(state).remembered(copy.node().id()).getStamp())
        > copy.stamp();
  }

  /** While a member in step lacks an object, any other disk may have its only good copy (I14). */
  private boolean mayHaveLastCopies() {
    return cluster.storages().stream()
        .anyMatch(node ->
            MarkRows.objects(node)
                .anyMatch(
                    key -> MarkRows.current(node, key.set(), key.inode()).copy().isUntrusted()));
  }
}
