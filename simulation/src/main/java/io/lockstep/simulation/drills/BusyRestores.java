package io.lockstep.simulation.drills;

import io.lockstep.core.Check;
import io.lockstep.core.Times;
import io.lockstep.metadata.catalogue.SetOperations;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNode;
import io.lockstep.simulation.cluster.MasterNodes;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.work.TreeImage;
import io.lockstep.wire.message.GiveUpSets;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * Takes backups, stops and starts daemons, and restores any of the backups, in a random order and
 * under {@link RestoreWork}. No disk is lost, so every synced byte must survive, unless the
 * operator accepts its loss. Confined to the thread of the simulation.
 */
final class BusyRestores {
  private static final long SECOND_NS = 1_000_000_000L;
  private static final long END_SECONDS = 240;

  private final Cluster cluster;
  private final MasterNodes masters;
  private final Random random;
  private final boolean acceptsLosses;
  private final List<RestoreCompanion> companions;
  private final List<Runnable> backups = new ArrayList<>();
  private final Set<Long> sets = new TreeSet<>();

  BusyRestores(
      Cluster cluster, Random random, boolean acceptsLosses, List<RestoreCompanion> companions) {
    this.companions = companions;
    this.cluster = cluster;
    this.masters = cluster.masters();
    this.random = random;
    this.acceptsLosses = acceptsLosses;
  }

  void run(DrillStage stage) {
    int replicas = masters.volume().getReplicas();
    RestoreWork work = new RestoreWork(cluster, random);
    companions.forEach(RestoreCompanion::prepare);
    // Otherwise a stopped daemon starts again within seconds.
    cluster.storages().forEach(node -> node.onStop(() -> {}));
    mount();
    backUp();
    work.start();
    companions.forEach(RestoreCompanion::start);
    for (int left = random.nextInt(1, 5); left > 0; left--) {
      disturb();
      restore();
      if (acceptsLosses && random.nextInt(3) > 0) {
        acceptLoss(work);
      }
    }
    disturb();
    cluster.storages().stream().filter(node -> !node.host().isUp()).forEach(StorageNode::start);
    work.stop();
    cluster.await("the programs to end", END_SECONDS, work::isIdle);
    cluster.await(
        "all sets to be found",
        END_SECONDS,
        () -> masters.isLeading() && masters.volume().getSetsList().containsAll(sets));
    companions.forEach(RestoreCompanion::stop);
    stage.replicate(replicas);
    stage.rest();
    new AccountRecount(cluster).check();
    companions.forEach(RestoreCompanion::check);

    List<Long> nameless = new ArrayList<>(work.written());
    nameless.removeAll(TreeImage.read(cluster, Cluster.VOLUME).byInode().keySet());
    Check.that(nameless.isEmpty(), "a restore has lost the inodes %s", nameless);
    LostFileCheck.requireWhole(masters, work.written());
    mount();
    work.useAll(cluster.mounts().getFirst());
    cluster.await("all files to be read", END_SECONDS, work::isIdle);
    stage.rest();
  }

  private void mount() {
    cluster.mounts().forEach(MountNode::start);
    cluster.await(
        "the mounts", END_SECONDS, () -> cluster.mounts().stream().allMatch(MountNode::isMounted));
  }

  private void disturb() {
    for (int left = random.nextInt(6); left > 0; left--) {
      pass(10);
      companions.forEach(RestoreCompanion::disturb);
      switch (random.nextInt(6)) {
        case 0, 1 -> backUp();
        case 2 -> restartLeader();
        case 3 ->
            cluster.storages().stream().filter(node -> !node.host().isUp()).forEach(this::toggle);
        default -> toggle(cluster.storages().get(random.nextInt(cluster.storages().size())));
      }
    }
    pass(25);
  }

  private void backUp() {
    awaitLeader();
    cluster.time().note("operator", "takes backup " + backups.size());
    backups.add(masters.backUp());
  }

  private void restartLeader() {
    awaitLeader();
    MasterNode leader = masters.leader();
    cluster.time().note(leader.host().name(), "restarts");
    leader.host().crash();
    leader.start();
  }

  private void restore() {
    awaitLeader();
    // No daemon may know yet that the newest set was published, but then it is empty.
    masters.configs().stream()
        .filter(set -> masters.volume().getSetsList().contains(set.set()))
        .filter(set -> set.epoch() > SetOperations.PUBLISHED_EPOCH)
        .forEach(set -> sets.add(set.set()));
    cluster.time().note("world", "all masters are lost");
    masters.nodes().forEach(node -> node.host().crash());
    for (StorageNode node : cluster.storages()) {
      if (random.nextInt(3) < (node.host().isUp() ? 1 : 2)) {
        toggle(node);
      }
    }
    // The command takes so long that no mount relies on its former session.
    cluster.time().runUntil(cluster.time().nowNs() + Times.DEFAULT.graceNs());
    pass(5);
    int chosen = random.nextInt(backups.size());
    cluster.time().note("operator", "restores backup " + chosen);
    backups.get(chosen).run();
    for (RestoreCompanion companion : companions) {
      awaitLeader();
      companion.onRestored();
    }
  }

  /** As the command advises, the operator then goes on with a new backup. */
  private void acceptLoss(RestoreWork work) {
    pass(10);
    awaitLeader();
    Request order =
        Request.newBuilder().setGiveUpSets(GiveUpSets.newBuilder().setName(Cluster.VOLUME)).build();
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    cluster.ask(masters.leaderAddress(), order, END_SECONDS * SECOND_NS, answer::complete);
    // Programs may see the loss before the operator has the answer.
    cluster.await(
        "a loss, or an answer",
        END_SECONDS,
        () -> answer.isDone() || masters.volume().getLostSetsCount() > 0);
    List<Long> lost = masters.volume().getLostSetsList();
    cluster.time().note("operator", "gives up the sets " + lost);
    if (lost.isEmpty()) {
      return;
    }
    work.onLossAccepted();
    cluster.await("an answer", END_SECONDS, answer::isDone);
    backups.clear();
    backUp();
    for (StorageNode node : cluster.storages()) {
      if (!node.host().isUp() && random.nextBoolean()) {
        toggle(node);
        pass(25);
      }
    }
  }

  private void toggle(StorageNode node) {
    cluster.time().note(node.host().name(), node.host().isUp() ? "stops" : "starts");
    if (node.host().isUp()) {
      node.kill(random.nextBoolean());
    } else {
      node.start();
    }
  }

  private void awaitLeader() {
    cluster.await("a leader", END_SECONDS, masters::isLeading);
  }

  private void pass(long secondsMax) {
    cluster.time().runUntil(cluster.time().nowNs() + random.nextLong(secondsMax * SECOND_NS));
  }
}
