package io.lockstep.simulation.drills;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNode;
import io.lockstep.simulation.cluster.MasterNodes;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.faults.Faults;
import io.lockstep.simulation.work.Application;
import io.lockstep.simulation.work.TreeImage;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;

/**
 * Rolls back any of the masters while another one may lag, and starts all processes in a random
 * order (P30). No old log may serve while a daemon can object, and a current directory keeps its
 * entries. An operator restores only if the cluster may need that. Confined to the thread of the
 * simulation.
 */
final class OldLogDrill {
  private static final long SECOND_NS = 1_000_000_000L;
  private static final long END_SECONDS = 240;

  /** By then, the daemons have stored a stamp that is later than the last change. */
  private static final long WINDOW_NS = 5 * SECOND_NS;

  private final Cluster cluster;
  private final MasterNodes masters;
  private final Random random;
  private int files;

  OldLogDrill(Cluster cluster, Random random) {
    this.cluster = cluster;
    this.masters = cluster.masters();
    this.random = random;
  }

  void run(DrillStage stage) {
    for (int left = random.nextInt(1, 3); left > 0; left--) {
      round(stage);
    }
  }

  private void round(DrillStage stage) {
    List<MasterNode> current = shuffled(masters.nodes());
    Map<MasterNode, MasterNode.Image> images = new LinkedHashMap<>();
    do {
      MasterNode node = current.removeFirst();
      images.put(node, node.image());
      write();
    } while (!current.isEmpty() && random.nextInt(3) == 0);
    if (!current.isEmpty() && random.nextBoolean()) {
      current.removeFirst().host().crash();
    }
    if (random.nextBoolean()) {
      restartLeader();
    }
    write();
    TreeImage before = TreeImage.read(cluster, Cluster.VOLUME);
    cluster.time().runUntil(cluster.time().nowNs() + WINDOW_NS);
    cluster.await(
        "the masters to agree",
        END_SECONDS,
        () ->
            masters.isLeading()
                && current.stream().allMatch(node -> node.covers(masters.leader().image())));
    MasterNode.Image truth = masters.leader().image();

    boolean witnessed = random.nextBoolean();
    boolean mayNeedOperator = !witnessed || current.isEmpty();
    masters.nodes().forEach(node -> node.allowStop(mayNeedOperator));
    masters.nodes().forEach(node -> node.host().crash());
    images.forEach(MasterNode::rollBack);
    shuffled(cluster.storages()).stream()
        .skip(witnessed ? random.nextInt(1, 4) : 0)
        .forEach(node -> node.kill(true));
    startAll(truth, witnessed);
    Check.that(
        current.stream().allMatch(node -> node.covers(truth)),
        "P30 a master has discarded committed entries");

    if (mayNeedOperator
        && !(masters.isLeading()
            && masters.nodes().stream()
                .allMatch(node -> node.covers(truth) && node.host().isUp()))) {
      MasterNode source = (current.isEmpty() ? shuffled(masters.nodes()) : current).getFirst();
      cluster.time().note("operator", "restores from " + source.host().name());
      masters.restoreFrom(source);
    }
    masters.nodes().forEach(node -> node.allowStop(false));
    cluster.await("a leader", END_SECONDS, masters::isLeading);
    stage.rest();
    TreeImage after = TreeImage.read(cluster, Cluster.VOLUME);
    after.requireFilesOf(before, "P30 after a rollback of masters");
    if (!current.isEmpty()) {
      after.requireSameAs(before, "P30 though one master was current");
    }
  }

  private void startAll(MasterNode.Image truth, boolean witnessed) {
    for (MasterNode node : shuffled(masters.nodes())) {
      cluster.time().note(node.host().name(), "starts");
      node.start();
      pass(random.nextLong(10 * SECOND_NS), () -> !witnessed || isCurrent(truth));
    }
    cluster.time().note("world", "all daemons start");
    cluster.storages().stream().filter(node -> !node.host().isUp()).forEach(StorageNode::start);
    pass(4 * WINDOW_NS, () -> !witnessed || isCurrent(truth));
    // As systemd would.
    masters.nodes().stream().filter(node -> !node.host().isUp()).forEach(MasterNode::start);
    pass(WINDOW_NS, () -> isCurrent(truth));
  }

  private boolean isCurrent(MasterNode.Image truth) {
    return !masters.isLeading() || masters.leader().covers(truth);
  }

  private void pass(long durationNs, Cluster.Condition safe) {
    for (long leftNs = durationNs; leftNs > 0; leftNs -= Faults.LOOK_NS) {
      cluster.time().runUntil(cluster.time().nowNs() + Faults.LOOK_NS);
      Check.that(safe.holds(), "P30 an old log of %d masters serves", masters.nodes().size());
    }
  }

  /** The true log then has a term that an old copy gives out again. */
  private void restartLeader() {
    cluster.await("a leader", END_SECONDS, masters::isLeading);
    MasterNode leader = masters.leader();
    leader.host().crash();
    leader.start();
  }

  private void write() {
    cluster.await("a leader", END_SECONDS, masters::isLeading);
    MountNode mount = cluster.mounts().getFirst();
    mount.start();
    cluster.await("a mount", END_SECONDS, mount::isMounted);
    mount
        .fibers()
        .start(
            mount.host(),
            "program",
            () -> {
              for (int left = random.nextInt(1, 4); left > 0; left--) {
                create(mount.vfs(), Application.bytes("kept" + files++));
              }
              mount.unmount();
            });
    cluster.await("files to be written", END_SECONDS, () -> !mount.host().isUp());
  }

  private static void create(Vfs vfs, ByteString name) {
    try {
      long handle =
          vfs.files()
              .create(Application.CALLER, vfs.options().root(), name, 0600, OpenMode.READ_WRITE)
              .handle();
      vfs.files().write(handle, 0, ByteBuffer.wrap(name.toByteArray()), false);
      vfs.files().fsync(handle, true);
      vfs.files().release(handle);
    } catch (Outcome e) {
      throw new AssertionError("a file cannot be written, though nothing is wrong", e);
    }
  }

  private <T> List<T> shuffled(List<T> all) {
    List<T> copy = new ArrayList<>(all);
    Collections.shuffle(copy, random);
    return copy;
  }
}
