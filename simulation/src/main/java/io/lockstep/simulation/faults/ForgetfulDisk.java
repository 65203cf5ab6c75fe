package io.lockstep.simulation.faults;

import io.lockstep.core.SetConfig;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.world.VirtualTime;
import java.util.List;
import java.util.Random;

/**
 * Gives one storage daemon a disk that forgets its last seconds in a power cut, though it has
 * confirmed their syncs (P55). That daemon loses power alone, or with all other machines. Nothing
 * that was synced may be lost. Confined to the thread of the simulation.
 */
public final class ForgetfulDisk implements Part {
  private static final long SECOND_NS = 1_000_000_000L;

  /** Long enough for each request that a mount has sent to reach all members. */
  private static final long QUIET_NS = SECOND_NS / 5;

  private final Cluster cluster;
  private final FaultRounds faults;
  private final VirtualTime time;
  private final Random random;
  private final StorageNode node;
  private boolean active;
  private int cuts;

  public ForgetfulDisk(Run run, FaultRounds faults) {
    this.cluster = run.cluster();
    this.faults = faults;
    this.time = cluster.time();
    this.random = run.chance().stream("forgetful disk");
    this.node = cluster.storages().get(random.nextInt(cluster.storages().size()));
  }

  @Override
  public void prepare() {
    plan();
  }

  @Override
  public void disturb() {
    active = true;
  }

  @Override
  public void calm() {
    active = false;
  }

  @Override
  public int faultCount() {
    return cuts;
  }

  private void after(long delayNs, Runnable task) {
    time.at(time.nowNs() + delayNs, "forgetful disk", task);
  }

  private void plan() {
    after(random.nextLong(SECOND_NS), active ? this::beginToForget : this::plan);
  }

  private void beginToForget() {
    SimDisk.Image kept = node.disk().image(/* withUnsynced= */ false);
    boolean withAll = random.nextBoolean();
    after(
        random.nextLong(random.nextBoolean() ? SECOND_NS / 2 : 3 * SECOND_NS),
        () -> {
          if (withAll && mayCutAll()) {
            cluster.mounts().forEach(mount -> mount.host().pause(QUIET_NS));
            after(QUIET_NS - 1, () -> cut(kept, /* withAll= */ true));
          } else {
            cut(kept, /* withAll= */ false);
          }
        });
  }

  private void cut(SimDisk.Image kept, boolean withAll) {
    if (withAll ? mayCutAll() : mayCutOne()) {
      cuts++;
      time.note(node.host().name(), "loses power, and its disk forgets");
      node.rollBack(kept);
      if (withAll) {
        cutOthers();
      }
    }
    plan();
  }

  /** The others keep all that they have got: they must agree, to outvote the forgetful disk. */
  private void cutOthers() {
    time.note("world", "all machines lose power");
    cluster.storages().stream().filter(other -> other != node).forEach(other -> other.kill(false));
    if (random.nextBoolean()) {
      cluster.mounts().forEach(faults.current()::killMount);
      cluster
          .masters()
          .nodes()
          .forEach(master -> faults.current().killMaster(master, random.nextLong(5 * SECOND_NS)));
    }
  }

  /** It may be healing itself. */
  private boolean mayCutOne() {
    return active
        && node.host().isUp()
        && itsSets().stream()
            .allMatch(set -> cluster.inStep(set).stream().anyMatch(other -> other != node));
  }

  private boolean mayCutAll() {
    return active
        && node.host().isUp()
        && itsSets().stream().allMatch(set -> cluster.inStep(set).size() >= 3);
  }

  private List<SetConfig> itsSets() {
    return cluster.masters().configs().stream()
        .filter(set -> set.memberOn(node.id()) != null)
        .toList();
  }
}
