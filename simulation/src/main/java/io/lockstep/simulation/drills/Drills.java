package io.lockstep.simulation.drills;

import io.lockstep.core.Check;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Deletions;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.simulation.check.Violation;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNodes;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.disk.Damage;
import io.lockstep.simulation.faults.Operator;
import io.lockstep.simulation.invariants.Convergence;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.work.SnapshotWatch;
import io.lockstep.simulation.work.TreeImage;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.RevertSnapshot;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.UndeleteVolume;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/**
 * Runs operations on the whole volume after the applications have ended, most of them under new
 * faults. No program writes meanwhile, so each result is known exactly. A drill begins and ends
 * with a cluster at rest. Confined to the thread of the simulation.
 */
public final class Drills {
  private static final int DAMAGES_MAX = 12;
  private static final int SNAPSHOTS_READ_MAX = 2;
  private static final long END_SECONDS = 240;

  /** What a drill does, and what must hold then. */
  public enum Drill {
    /** The feature level rises, unless it has risen under load. */
    UPGRADE,
    /** One disk damages files. No program or new replica gets that, and a scrub repairs all. */
    ROT,
    /** Each clone equals its snapshot, also those that were made under load. */
    CLONE,
    /** The volume equals a snapshot, or is unchanged if the revert has failed. */
    REVERT,
    /** The volume is deleted under faults, and comes back with its files and snapshots (P48). */
    UNDELETE,
    /** The same, and then the master may go back to a backup in which the volume is deleted. */
    UNDELETE_AND_RESTORE,
    /** Masters start from old copies of their directories. */
    OLD_LOGS,
    /**
     * The master goes back to a backup, and each file keeps its newest bytes. Its snapshots give
     * their own bytes or an error (P34).
     */
    RESTORE,
    /** As an exception, programs go on: see {@link BusyRestores}. */
    BUSY_RESTORES,
    /** The same with an operator who gives up the sets that are away. */
    LOSSY_RESTORES,
    /** All disks of a set but one may damage files. Then replicas go, and no byte with them. */
    REDUCE;

    boolean makesSnapshots() {
      return this == ROT || this == CLONE || this == REVERT;
    }
  }

  private final Cluster cluster;
  private final MasterNodes masters;
  private final Random random;
  private final Operator operator;
  private final DrillStage stage;
  private final SnapshotWatch watch;
  private final Run run;
  private final List<RestoreCompanion> companions;

  public Drills(
      Run run,
      Operator operator,
      DrillStage stage,
      SnapshotWatch watch,
      List<RestoreCompanion> companions) {
    this.companions = companions;
    this.run = run;
    this.cluster = run.cluster();
    this.masters = cluster.masters();
    this.random = run.chance().stream("drills");
    this.operator = operator;
    this.stage = stage;
    this.watch = watch;
  }

  /** Runs this drill after the last round, unless something is violated by then. */
  public Part part(Drill drill) {
    return new Part() {
      @Override
      public void check() {
        if (run.findings().isEmpty()) {
          run(drill);
        }
      }
    };
  }

  private void run(Drill drill) {
    cluster.time().note("operator", "begins the drill " + drill);
    stage.replicate(run.replicas());
    switch (drill) {
      case UPGRADE -> upgrade();
      case ROT -> rot();
      case CLONE -> cloneSnapshot();
      case REVERT -> revert();
      case UNDELETE, UNDELETE_AND_RESTORE -> undelete(drill == Drill.UNDELETE_AND_RESTORE);
      case REDUCE -> reduce();
      case OLD_LOGS -> new OldLogDrill(cluster, random).run(stage);
      case RESTORE -> restoreSnapshots();
      case BUSY_RESTORES, LOSSY_RESTORES -> restoreUnderLoad(drill == Drill.LOSSY_RESTORES);
    }
    if (drill.makesSnapshots()) {
      watch.check();
      List<Violation> wrong = run.history().violations();
      Check.that(wrong.isEmpty(), "after a drill: %s", wrong);
    }
  }

  private void upgrade() {
    order(
        Request.newBuilder().setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.HIGHEST)));
    int level = masters.catalogue(Catalogue::level);
    Check.that(level == FeatureLevel.HIGHEST, "the level is %d after an upgrade", level);
  }

  /**
   * No other fault happens: a crash leaves dirty regions without checksums, which is a known limit.
   */
  private void rot() {
    TreeImage before = readVolume();
    StorageNode node = damageDisk();
    int replicas = masters.volume().getReplicas();
    if (random.nextInt(4) == 0) {
      requireClone(before, "rotten");
    } else if (hasSpareDaemon() && snapshots().getClonesCount() == 0) {
      stage.replicate(replicas + 1);
    }
    if (random.nextBoolean()) {
      readVolume().requireSameAs(before, "with damaged files");
    }
    scrub(node);
    stage.rest();
    stage.replicate(replicas);
    readVolume().requireSameAs(before, "after a scrub");
  }

  /** Its daemon restarts, so that it has no lost file open. */
  private StorageNode damageDisk() {
    StorageNode node = pick(cluster.members(masters.config()));
    node.kill(false);
    for (int left = 1 + random.nextInt(DAMAGES_MAX); left > 0; left--) {
      Damage kind = pick(List.of(Damage.values()));
      if (node.disk().damage(kind)) {
        cluster.time().note(node.host().name(), "its disk has a " + kind);
      }
    }
    node.start();
    stage.replicate(masters.volume().getReplicas());
    return node;
  }

  private void scrub(StorageNode node) {
    new Convergence(cluster).scrub(node);
  }

  /** The first scrubs restore the checksums that the crashes of earlier drills have voided. */
  private void reduce() {
    TreeImage before = readVolume();
    cluster.storages().stream().filter(node -> node.host().isUp()).forEach(this::scrub);
    int replicas = masters.volume().getReplicas();
    for (int whole = replicas; whole > 1; whole--) {
      damageDisk();
    }
    int fewer = random.nextBoolean() ? 1 : replicas - 1;
    for (VolumeRecord volume : masters.catalogue(Catalogue::volumes)) {
      if (!volume.getName().equals(Cluster.VOLUME)) {
        order(
            Request.newBuilder()
                .setChangeVolume(
                    ChangeVolume.newBuilder().setName(volume.getName()).setReplicas(fewer)));
      }
    }
    stage.replicate(fewer);
    readVolume().requireSameAs(before, "P23 with fewer replicas");
    stage.rest();
  }

  private boolean hasSpareDaemon() {
    long usable =
        cluster.storages().stream()
            .filter(node ->
                node.host().isUp()
                    && !masters.catalogue(all -> all.daemon(node.id())).hasRetirement())
            .count();
    return masters.volume().getReplicas() < usable;
  }

  private void cloneSnapshot() {
    orderClone(anySnapshot(), "clone");
    stage.shake();
    run.awaitCopies();
    stage.rest();
    if (snapshots().getClonesList().stream()
        .noneMatch(clone -> clone.getPhase() == CloneRecord.Phase.DONE)) {
      // Faults may fail a clone, but not its repetition after them.
      requireClone(readVolume(), "repeated");
    }
    for (CloneRecord clone : snapshots().getClonesList()) {
      if (clone.getPhase() == CloneRecord.Phase.DONE) {
        TreeImage.read(cluster, clone.getNewName())
            .requireSameAs(readSnapshot(clone.getName()), "P16 the clone of " + clone.getName());
      }
    }
  }

  private void requireClone(TreeImage expected, String volume) {
    orderClone(newSnapshot(), volume);
    run.awaitCopies();
    TreeImage.read(cluster, volume).requireSameAs(expected, "P16 the clone '" + volume + "'");
  }

  private void orderClone(String snapshot, String volume) {
    order(
        Request.newBuilder()
            .setCloneSnapshot(
                CloneSnapshot.newBuilder()
                    .setVolume(Cluster.VOLUME)
                    .setName(snapshot)
                    .setNewVolume(volume)
                    .setRequestId(operator.nextRequestId())));
  }

  private void revert() {
    String name = anySnapshot();
    TreeImage goal = readSnapshot(name);
    TreeImage before = readVolume();
    String undo = newSnapshot(name);
    orderRevert(name);
    stage.shake();
    run.awaitCopies();
    stage.rest();
    if (snapshots().getRevert().getPhase() == RevertRecord.Phase.FAILED) {
      readVolume().requireSameAs(before, "P16 after a failed revert");
      orderRevert(name);
      run.awaitCopies();
    }
    readVolume().requireSameAs(goal, "P16 after a revert");
    readSnapshot(name).requireSameAs(goal, "P16 the snapshot of a revert");
    readSnapshot(undo).requireSameAs(before, "P16 the last snapshot before a revert");
    if (run.chance().oneIn("a revert is undone", 2)) {
      orderRevert(undo);
      run.awaitCopies();
      readVolume().requireSameAs(before, "P48 after a revert was undone");
    }
  }

  private void undelete(boolean restores) {
    upgrade();
    newSnapshot();
    Map<String, TreeImage> images = new TreeMap<>();
    readableSnapshots().stream()
        .limit(SNAPSHOTS_READ_MAX)
        .forEach(each -> images.put(each.getName(), readSnapshot(each.getName())));
    TreeImage before = readVolume();
    awaitUnmounted();
    order(
        Request.newBuilder()
            .setDeleteVolume(DeleteVolume.newBuilder().setName(Cluster.VOLUME).setForce(true)));
    long backup = masters.appliedIndex();
    stage.shakeDeleted();
    Check.that(
        masters.catalogue(all -> all.volume(Cluster.VOLUME)) == null,
        "P48 a deleted volume has its name");
    orderUndelete();
    stage.shake();
    stage.rest();
    readVolume().requireSameAs(before, "P48 after an undelete");
    images.forEach(
        (name, image) -> readSnapshot(name).requireSameAs(image, "P48 the snapshot " + name));
    if (restores && random.nextInt(3) != 0) {
      restore(() -> backup);
    }
  }

  private void orderUndelete() {
    VolumeRecord volume = masters.volume();

    order(
        Request.newBuilder()
            .setUndeleteVolume(
                UndeleteVolume.newBuilder().setVolume(volume.getVolume()).setName(Cluster.VOLUME)));
  }

  private void awaitUnmounted() {
    cluster.await(
        "all sessions to end", END_SECONDS, () -> masters.catalogue(Catalogue::sessions).isEmpty());
  }

  private void orderRevert(String name) {
    awaitUnmounted();
    order(
        Request.newBuilder()
            .setRevertSnapshot(
                RevertSnapshot.newBuilder()
                    .setVolume(Cluster.VOLUME)
                    .setName(name)
                    .setRequestId(operator.nextRequestId())));
  }

  private void restoreSnapshots() {
    Map<Long, TreeImage> images = new HashMap<>();
    readableSnapshots()
        .forEach(each -> images.put(each.getSnapshot(), readSnapshot(each.getName())));
    long backup = random.nextLong(operator.backup(), masters.appliedIndex() + 1);
    if (backup % 3 == 0) {
      // With the whole log, nothing may be lost. The cut logs a token before the next stamp does.
      List<SnapshotRecord> all = readableSnapshots();
      upgrade();
      order(
          Request.newBuilder()
              .setCreateSnapshot(
                  CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("last")));
      restore(masters::appliedIndex);
      all.forEach(each ->
          readSnapshot(each.getName())
              .requireSameAs(
                  images.get(each.getSnapshot()), "P34 after a restore of the whole log"));
      return;
    }
    restore(() -> backup);
    for (SnapshotRecord each : readableSnapshots()) {
      if (images.containsKey(each.getSnapshot())) {
        images.get(each.getSnapshot()).requireRestOf(cluster, each.getName());
      }
    }
  }

  /** A schedule may delete its snapshots at any time. */
  private List<SnapshotRecord> readableSnapshots() {
    return snapshots().getSnapshotsList().stream()
        .filter(each -> each.getState() == SnapshotRecord.State.READY && !each.getRestored())
        .filter(each -> each.getEverySeconds() == 0)
        .toList();
  }

  private void restore(LongSupplier backup) {
    TreeImage before = TreeImage.readCompleted(cluster);
    List<Long> sets = masters.volume().getSetsList();
    int replicas = masters.volume().getReplicas();
    Optional<StorageNode> damaged =
        replicas > 1 && random.nextBoolean() ? Optional.of(damageDisk()) : Optional.empty();
    LostFileCheck names = new LostFileCheck(cluster);
    masters.restore(backup.getAsLong(), new Restoring(0, cluster.time().nowNs()));
    cluster.await("the restored master", END_SECONDS, masters::isLeading);
    names.onRestored();
    List<Attributes> deleted = AccountRecount.deletedFiles(masters);
    deleteUnfinishedClones();
    if (masters.volume().hasDeletion()) {
      Check.that(
          !Deletions.yields(masters.volume()),
          "P48 a restored master may end a volume that was undeleted");
      stage.shakeDeleted();
      orderUndelete();
    }
    stage.shake();
    cluster.await(
        "all sets to be found",
        END_SECONDS,
        () -> masters.volume().getSetsList().containsAll(sets));
    stage.replicate(replicas);
    damaged.ifPresent(this::scrub);
    stage.rest();
    if (damaged.isEmpty()) {
      // The restore may have taken the count of a copy that the scrub has replaced since.
      new AccountRecount(cluster, deleted).check();
    }
    readVolume().requireFilesOf(before, "after a restore");
    names.verify();
  }

  /** A restore leaves that to the operator. */
  private void deleteUnfinishedClones() {
    for (VolumeRecord volume : masters.catalogue(Catalogue::volumes)) {
      if (volume.getState() == VolumeRecord.State.CLONING) {
        order(
            Request.newBuilder()
                .setDeleteVolume(
                    DeleteVolume.newBuilder().setName(volume.getName()).setForce(true)));
      }
    }
  }

  private void restoreUnderLoad(boolean acceptsLosses) {
    int least = 1 + random.nextInt(masters.volume().getMinReplicas());
    order(
        Request.newBuilder()
            .setChangeVolume(
                ChangeVolume.newBuilder().setName(Cluster.VOLUME).setMinReplicas(least)));
    new BusyRestores(cluster, random, acceptsLosses, companions).run(stage);
  }

  private VolumeSnapshotsRecord snapshots() {
    return masters.catalogue(catalogue -> catalogue.snapshots(masters.volume().getVolume()));
  }

  private String anySnapshot() {
    List<SnapshotRecord> ready =
        snapshots().getSnapshotsList().stream()
            .filter(each -> each.getState() == SnapshotRecord.State.READY)
            .toList();
    return ready.isEmpty() ? newSnapshot() : pick(ready).getName();
  }

  private String newSnapshot() {
    return newSnapshot("");
  }

  private String newSnapshot(String beforeRevertTo) {
    long id = operator.nextRequestId();
    String name = "drill" + id;
    order(
        Request.newBuilder()
            .setCreateSnapshot(
                CreateSnapshot.newBuilder()
                    .setVolume(Cluster.VOLUME)
                    .setName(name)
                    .setBeforeRevertTo(beforeRevertTo)
                    .setRequestId(id)));
    return name;
  }

  private TreeImage readVolume() {
    return TreeImage.read(cluster, Cluster.VOLUME);
  }

  private TreeImage readSnapshot(String name) {
    return TreeImage.read(cluster, Cluster.VOLUME, ".snapshots", name);
  }

  private void order(Request.Builder request) {
    Orders.give(cluster, request);
  }

  private <T> T pick(List<T> all) {
    return all.get(random.nextInt(all.size()));
  }
}
