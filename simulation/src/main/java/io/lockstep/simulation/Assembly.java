package io.lockstep.simulation;

import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.drills.DeletedNeighbour;
import io.lockstep.simulation.drills.DrillStage;
import io.lockstep.simulation.drills.Drills;
import io.lockstep.simulation.drills.Drills.Drill;
import io.lockstep.simulation.drills.LimitedOwners;
import io.lockstep.simulation.drills.RestoreCompanion;
import io.lockstep.simulation.faults.ClassChurn;
import io.lockstep.simulation.faults.DiskChurn;
import io.lockstep.simulation.faults.DiskRollbacks;
import io.lockstep.simulation.faults.Fault;
import io.lockstep.simulation.faults.FaultRounds;
import io.lockstep.simulation.faults.FillingDisks;
import io.lockstep.simulation.faults.ForgetfulDisk;
import io.lockstep.simulation.faults.Handovers;
import io.lockstep.simulation.faults.MasterRollbacks;
import io.lockstep.simulation.faults.Operator;
import io.lockstep.simulation.faults.Operator.Chore;
import io.lockstep.simulation.faults.OrderlyStops;
import io.lockstep.simulation.faults.RelayFaults;
import io.lockstep.simulation.faults.ReplicaChurn;
import io.lockstep.simulation.faults.RottingDisk;
import io.lockstep.simulation.faults.SlowHeals;
import io.lockstep.simulation.invariants.CallCheck;
import io.lockstep.simulation.invariants.DelegationWatch;
import io.lockstep.simulation.invariants.InvariantWatch;
import io.lockstep.simulation.invariants.MoveWatch;
import io.lockstep.simulation.invariants.ReplicaCheck;
import io.lockstep.simulation.large.LargeFiles;
import io.lockstep.simulation.mirror.MirrorDrill;
import io.lockstep.simulation.outage.OutageRounds;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.sick.SickMachine;
import io.lockstep.simulation.work.AgedFile;
import io.lockstep.simulation.work.ApplicationPool;
import io.lockstep.simulation.work.BurstWork;
import io.lockstep.simulation.work.DescriptorWork;
import io.lockstep.simulation.work.EchoWork;
import io.lockstep.simulation.work.ImageWork;
import io.lockstep.simulation.work.NewFileWork;
import io.lockstep.simulation.work.ReplaceWork;
import io.lockstep.simulation.work.ScanWork;
import io.lockstep.simulation.work.SharedFiles;
import io.lockstep.simulation.work.SnapshotWatch;
import io.lockstep.simulation.work.SnapshotWork;
import io.lockstep.simulation.work.StreamWork;
import io.lockstep.simulation.work.TreeWork;
import io.lockstep.simulation.work.WatchedWork;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * Builds the parts that a recipe asks for. A new workload, fault or checker needs one line here. In
 * each phase, the parts act in the order of their lines. Confined to the call that builds.
 */
final class Assembly {
  private final Recipe recipe;
  private final Run run;
  private final ApplicationPool pool;
  private final SnapshotWatch snapshots;
  private final FaultRounds faults;
  private final Operator operator;
  private final AgedFile aged;
  private final DelegationWatch delegations;

  private Assembly(Recipe recipe, Run run) {
    this.recipe = recipe;
    this.run = run;
    this.pool = new ApplicationPool(run, recipe.load());
    this.snapshots = new SnapshotWatch(run, pool);
    this.faults = new FaultRounds(run, pool, recipe.faults());
    this.aged = new AgedFile(run, pool);
    this.operator = new Operator(run);
    this.delegations = new DelegationWatch(run);
  }

  /**
   * @param variants those of production, or with a planted bug; the run takes them over
   */
  static Run build(Recipe recipe, Variants variants) {
    recipe.scale(variants);
    recipe.configure(variants);
    Recipe.Shape shape = recipe.shape();
    Cluster cluster =
        new Cluster(recipe.seed(), shape.masters(), shape.daemons(), shape.mounts(), variants);
    Run run = new Run(cluster, variants, recipe.chance(), shape.replicas());
    Assembly assembly = new Assembly(recipe, run);
    assembly.addWorkloads();
    assembly.addCommands();
    assembly.addFaults();
    assembly.addCheckers();
    assembly.addDrills();
    return run;
  }

  private void addWorkloads() {
    add(pool);
    addIf(run.variants().hasTinySets(), () -> new NewFileWork.Board(pool));
    addIf(has(Workload.BURSTS), () -> new BurstWork.Board(run, pool));
    addIf(has(Workload.SHARED_FILES), () -> new SharedFiles(run, pool));
    addIf(
        has(Feature.RELAYS) && (has(Workload.BURSTS) || has(Workload.SHARED_FILES)),
        () -> new StreamWork.Board(run, pool));
    addIf(has(Workload.TREES), () -> new TreeWork.Board(run, pool, delegations::wasMadeBehind));
    addIf(has(Workload.SCANS), () -> new ScanWork.Board(run, pool));
    addIf(has(Workload.IMAGES), () -> new ImageWork.Board(pool));
    addIf(
        has(Workload.WATCHED_FILES), () -> new WatchedWork.Board(run, pool, has(Feature.HEALTHY)));
    addIf(has(Workload.DESCRIPTORS), () -> new DescriptorWork.Board(run, pool));
    addIf(has(Workload.HABITS), () -> new ReplaceWork.Board(pool));
    addIf(has(Feature.FULL_VOLUME), () -> new EchoWork.Board(pool));
    addIf(has(Workload.AGED_FILE), () -> aged);
    addIf(has(Workload.OUTAGES), () -> new OutageRounds(run));
    addIf(has(Workload.SICK_MACHINE), () -> new SickMachine(run));
    addIf(has(Feature.SNAPSHOTS), () -> new SnapshotWork.Board(run, pool, snapshots));
  }

  private void addCommands() {
    addIf(has(Feature.UPGRADE), () -> operator.repeating(Chore.UPGRADE));
    addIf(has(Feature.SCRUBS), () -> operator.repeating(Chore.SCRUB));
    addIf(has(Feature.QUOTAS), () -> operator.repeating(Chore.QUOTA));
    addIf(has(Feature.QUOTAS), () -> operator.repeating(Chore.ACCOUNT_LIMIT));
    addIf(
        has(Feature.CLONES) || has(Feature.REVERT) || has(Feature.UNDELETE),
        () -> operator.repeating(Chore.SNAPSHOT));
    addIf(has(Feature.CLONES), () -> operator.repeating(Chore.CLONE));
    addIf(has(Feature.DRAINS), () -> operator.repeating(Chore.DRAIN));
    addIf(has(Feature.CLEARED_LEASES), () -> operator.repeating(Chore.CLEAR_LEASES));
    addIf(has(Feature.RESTORE), () -> operator.repeating(Chore.BACKUP));
    addIf(has(Feature.SEGMENT_SIZES), () -> operator.repeating(Chore.SEGMENT_SIZE));
  }

  private void addFaults() {
    // It calms first, because others then wait for heals.
    addIf(
        has(Feature.SNAPSHOTS) && run.chance().oneIn("heals are slow", 2),
        () -> new SlowHeals(run));
    addIf(has(Feature.DISK_ROLLBACKS), () -> new DiskRollbacks(run));
    addIf(has(Feature.FORGETFUL_DISK), () -> new ForgetfulDisk(run, faults));
    addIf(has(Feature.MASTER_ROLLBACKS), () -> new MasterRollbacks(run));
    addIf(changesReplicas(), () -> new ReplicaChurn(run));
    addIf(has(Feature.FULL_VOLUME), () -> new FillingDisks(run));
    // When this part calms, it starts all processes that those above have left down.
    add(faults);
    addIf(
        has(Feature.ONLY_ORDERLY_STOPS),
        () -> new OrderlyStops(run, pool, faults, OrderlyStops.Mode.ALONE));
    addIf(
        has(Feature.ORDERLY_STOPS),
        () -> new OrderlyStops(run, pool, faults, OrderlyStops.Mode.AMONG_FAULTS));
    addIf(has(Feature.HANDOVERS), () -> new Handovers(run, faults));
    addIf(has(Feature.RELAYS), () -> new RelayFaults(run, faults, has(Workload.LARGE_FILES)));
    addIf(run.variants().hasMoves(), () -> new DiskChurn(run));
    addIf(has(Workload.AGED_FILE), () -> new RottingDisk(run, aged));
    addIf(has(Feature.CLASSES), () -> new ClassChurn(run));
  }

  private void addCheckers() {
    add(new InvariantWatch(run));
    add(delegations);
    add(snapshots);
    add(new CallCheck(run, pool));
    add(new ReplicaCheck(run, recipe.faults().contains(Fault.BIT_FLIP) || has(Workload.AGED_FILE)));
    addIf(
        run.variants().hasMoves() || changesReplicas() || has(Feature.DRAINS),
        () -> new MoveWatch(run));
  }

  /** These begin when the checkers have brought the cluster to rest. */
  private void addDrills() {
    DrillStage stage = new DrillStage(run, faults);
    Drills drills = new Drills(run, operator, stage, snapshots, companions());
    addIf(has(Feature.UPGRADE), () -> drills.part(Drill.UPGRADE));
    addIf(has(Feature.ROT), () -> drills.part(Drill.ROT));
    addIf(has(Feature.CLONES), () -> drills.part(Drill.CLONE));
    addIf(has(Feature.REVERT), () -> drills.part(Drill.REVERT));
    boolean mayRestore =
        !has(Feature.RESTORE)
            && recipe.features().stream()
                .allMatch(other -> Exclusions.allow(other, Feature.RESTORE));
    addIf(
        has(Feature.UNDELETE),
        () -> drills.part(mayRestore ? Drill.UNDELETE_AND_RESTORE : Drill.UNDELETE));
    addIf(has(Feature.RESTORE), () -> drills.part(Drill.RESTORE));
    addIf(has(Feature.ROT), () -> drills.part(Drill.REDUCE));
    addIf(has(Workload.MIRRORS), () -> new MirrorDrill(run, faults, has(Feature.RESTORED_SOURCES)));
    addIf(has(Workload.OLD_LOGS), () -> drills.part(Drill.OLD_LOGS));
    addIf(
        has(Workload.RESTORES),
        () ->
            drills.part(has(Feature.ACCEPTED_LOSSES) ? Drill.LOSSY_RESTORES : Drill.BUSY_RESTORES));
    // This workload also has rounds, but it ends with a drill.
    addIf(has(Workload.LARGE_FILES), () -> new LargeFiles(run, pool, faults, operator, stage));
  }

  private List<RestoreCompanion> companions() {
    List<RestoreCompanion> all = new ArrayList<>();
    if (has(Feature.RESTORED_QUOTAS)) {
      all.add(new LimitedOwners(run.cluster(), run.chance().stream("limited owners")));
    }
    if (has(Feature.RESTORED_DELETIONS)) {
      all.add(new DeletedNeighbour(run.cluster(), run.chance().stream("deleted neighbour")));
    }
    return all;
  }

  private boolean changesReplicas() {
    return has(Feature.REPLICA_COUNTS)
        || (run.variants().hasMoves() && !run.chance().oneIn("moves keep the replicas", 3));
  }

  private boolean has(Workload workload) {
    return recipe.workload() == workload;
  }

  private boolean has(Feature feature) {
    return recipe.has(feature);
  }

  private void add(Part part) {
    run.parts().add(part);
  }

  private void addIf(boolean wanted, Supplier<Part> part) {
    if (wanted) {
      add(part.get());
    }
  }
}
