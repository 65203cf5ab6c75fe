package io.lockstep.simulation.large;

import io.lockstep.core.Outcome;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.simulation.check.FileModel;
import io.lockstep.simulation.check.History;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNodes;
import io.lockstep.simulation.drills.DrillStage;
import io.lockstep.simulation.faults.Fault;
import io.lockstep.simulation.faults.FaultRounds;
import io.lockstep.simulation.faults.Operator;
import io.lockstep.simulation.run.Findings;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.work.Application;
import io.lockstep.simulation.work.ApplicationPool;
import io.lockstep.simulation.work.ModelledFile;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.wire.PeerDirectory;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The files of a seed that aims its faults at the steps which change layouts (P26). Each {@link
 * LayoutRound} has new files. With one master, the seed ends with a metadata restore, which must
 * put all of them together again, also those whose last call was broken off. Confined to the thread
 * of the simulation and its fibers.
 */
public final class LargeFiles implements Part {

  private final Cluster cluster;
  private final Random random;
  private final History history;
  private final boolean makesSnapshots;
  private final List<FileModel> unread = new ArrayList<>();
  private final Map<Long, FileModel> byInode = new TreeMap<>();
  private final Findings findings;
  private final ApplicationPool pool;
  private final FaultRounds faults;
  private final Operator operator;
  private final DrillStage stage;

  /** Whether the next round has no faults. */
  private boolean healthy;

  private int strikes;
  private long firstIndex;
  private @Nullable LayoutRound round;

  public LargeFiles(
      Run run, ApplicationPool pool, FaultRounds faults, Operator operator, DrillStage stage) {
    this.cluster = run.cluster();
    this.random = run.chance().stream("large files");
    this.history = run.history();
    this.findings = run.findings();
    this.pool = pool;
    this.faults = faults;
    this.operator = operator;
    this.stage = stage;
    // A new segment may wait for a new set.
    this.healthy = faults.kinds().isEmpty() && !run.variants().hasTinySets();
    this.makesSnapshots = random.nextBoolean();
    run.variants().withPeers((_, peers) -> watching(peers));
  }

  @Override
  public int faultCount() {
    return strikes;
  }

  /** Shows each request of a process to the round, which may delay it. */
  private PeerDirectory watching(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          SimHost from = cluster.time().runningHost();
          long delayNs = round == null || from == null ? 0 : round.onSend(from, request);
          Runnable send = () -> peers.peer(address).call(request, payload, timeoutNs, onReply);
          if (delayNs == 0) {
            send.run();
          } else {
            cluster
                .time()
                .note(
                    from.name(),
                    "its " + request.getBodyCase() + " is " + delayNs / 1_000_000 + " ms late");
            from.after(delayNs, "late", send);
          }
        };
  }

  @Override
  public void disturb() {
    if (byInode.isEmpty()) {
      firstIndex = cluster.masters().appliedIndex();
    }
    for (int i = 0; i < LayoutRound.FILES; i++) {
      String name = String.format(Locale.ROOT, "large%03d", byInode.size() + i);
      unread.add(history.newFile(name).withPieces(LayoutWork.PIECE_BYTES));
    }
    round =
        new LayoutRound(
            cluster,
            random,
            pool,
            new LayoutStrike(
                cluster,
                random,
                faults.current(),
                operator,
                faults.kinds().contains(Fault.SLOW_LINKS)),
            nextTarget());
    round.run(unread, healthy || (makesSnapshots && random.nextBoolean()));
    strikes += round.isStruck() ? 1 : 0;
    round = null;
    healthy = false;
  }

  private LayoutTarget nextTarget() {
    if (healthy) {
      return LayoutTarget.NONE;
    }
    return switch (random.nextInt(10)) {
      case 0 -> LayoutTarget.OPEN_FILES;
      case 1, 2, 3 -> LayoutTarget.CHANGE_OF_HANDS;
      default -> LayoutTarget.STEP;
    };
  }

  @Override
  public void inspect() {
    pool.readAll(this::readNew);
  }

  /** Reads the files of the last round. */
  private void readNew(Application app) {
    for (FileModel model : unread) {
      ModelledFile file = new ModelledFile(app, model);
      try {
        file.whileOpen(() -> readAndGrow(file));
      } catch (Outcome e) {
        throw unreadable(model, e);
      }
      byInode.put(file.inode(), model);
    }
    unread.clear();
  }

  /** Some files then grow by a hole, in which hidden or cut bytes must never show. */
  private void readAndGrow(ModelledFile file) throws Outcome {
    file.reportEarlierLoss();
    file.sync();
    file.read();
    if (random.nextInt(4) == 0) {
      if (random.nextBoolean()) {
        file.truncate(random.nextInt(file.size() + 1));
      }
      file.truncate(file.size() + LayoutWork.SIZE_MAX);
      file.sync();
      file.read();
    }
  }

  @Override
  public void check() {
    if (findings.isEmpty() && cluster.masters().nodes().size() == 1) {
      restore();
      history.violations().forEach(violation -> findings.add("after a restore: " + violation));
    }
  }

  /** Begins and ends with a cluster at rest. */
  private void restore() {

    MasterNodes masters = cluster.masters();
    List<Long> sets = masters.volume().getSetsList();
    long backup =
        random.nextBoolean() ? firstIndex : random.nextLong(firstIndex, masters.appliedIndex());
    cluster.time().note("operator", "restores the backup of entry " + backup);
    masters.restore(backup, new Restoring(0, cluster.time().nowNs()));
    cluster.await(
        "all sets to be found",
        240,
        () -> masters.isLeading() && masters.volume().getSetsList().containsAll(sets));
    stage.rest();
    pool.runToEnd(
        "the restored files to be read",
        app -> byInode.forEach((inode, model) -> readRestored(app, inode, model)));
  }

  private void readRestored(Application app, long inode, FileModel model) {
    model.onRestored();
    if (cluster.masters().read(state -> new Namespace().attributes(state, inode)) == null) {
      model.onRead(new byte[0]);
      return;
    }
    try {
      new ModelledFile(app, model).readInode(inode);
    } catch (Outcome e) {
      throw unreadable(model, e);
    }
  }

  private static AssertionError unreadable(FileModel model, Outcome cause) {
    return new AssertionError(
        model.name() + " cannot be read, though nothing is wrong any more", cause);
  }
}
