package io.lockstep.simulation.faults;

import io.lockstep.core.Limits;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.disk.StoredPage;
import io.lockstep.simulation.invariants.Convergence;
import io.lockstep.simulation.invariants.MarkRows;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.simulation.work.AgedFile;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.wire.message.FindSegments;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;

/**
 * Damages the old blocks of an {@link AgedFile} on one disk, while it is written and other faults
 * strike. A block may keep its damage only if that disk has the last copy in step that is neither
 * lost nor missing, since no other one can vote then (P37). Confined to the thread of the
 * simulation.
 */
public final class RottingDisk implements Part {
  private static final long PAUSE_NS_MAX = TimeUnit.SECONDS.toNanos(4);

  /** One old block. */
  private static final class Block {
    final ObjectKey piece;
    final List<StoredPage> injured = new ArrayList<>();

    /** The disk has been the last voter in this round, so it adds no damage. */
    boolean spared;

    Block(ObjectKey piece) {
      this.piece = piece;
    }
  }

  private final Run run;
  private final Cluster cluster;
  private final AgedFile file;
  private final Random random;
  private final StorageNode victim;

  /** Empty after the last scrub. */
  private final List<Block> blocks = new ArrayList<>();

  private boolean active;
  private long dueNs;
  private int injuries;
  private long appliedIndex;

  public RottingDisk(Run run, AgedFile file) {
    this.run = run;
    this.cluster = run.cluster();
    this.file = file;
    this.random = run.chance().stream("rot");
    this.victim = run.chance().pick("rotting disk", cluster.storages());
  }

  @Override
  public void prepare() {
    for (int index = 0; index < AgedFile.OLD_BLOCKS; index++) {
      blocks.add(new Block(pieceAt(AgedFile.offsetOf(index))));
    }
    cluster.time().watch(this::afterEvent);
    look();
  }

  @Override
  public void disturb() {
    active = true;
    for (int index = 0; index < blocks.size(); index++) {
      blocks.get(index).spared = file.allowsDamage(index);
    }
  }

  @Override
  public void calm() {
    active = false;
  }

  /** One scrub must find all the damage that no read has met. */
  @Override
  public void check() {
    run.awaitCopies();
    Convergence rest = new Convergence(cluster);
    // A request would only join a scrub that is half done.
    rest.awaitScrubs(victim);
    rest.scrub(victim);
    blocks.clear();
  }

  @Override
  public int faultCount() {
    return injuries;
  }

  /** A whole heal may fit between two looks. */
  private void afterEvent() {
    if (cluster.masters().isLeading() && cluster.masters().appliedIndex() != appliedIndex) {
      appliedIndex = cluster.masters().appliedIndex();
      checkVoters();
    }
  }

  private void checkVoters() {
    for (int index = 0; index < blocks.size(); index++) {
      Block block = blocks.get(index);
      if (!block.spared && votesAlone(block.piece)) {
        block.spared = true;
        byte[] right = AgedFile.oldBlock(index);
        List<byte[]> damage =
            block.injured.stream().flatMap(page -> page.damage(right).stream()).toList();
        if (!damage.isEmpty()) {
          cluster.time().note(victim.host().name(), "votes alone on damaged old block " + index);
          file.allowDamage(index, damage);
        }
      }
    }
  }

  private void look() {
    long nowNs = cluster.time().nowNs();
    checkVoters();
    if (active && nowNs >= dueNs) {
      injure();
      dueNs = nowNs + random.nextLong(PAUSE_NS_MAX);
    }
    if (!blocks.isEmpty()) {
      cluster.time().at(nowNs + Faults.LOOK_NS, "rot", this::look);
    }
  }

  private boolean votesAlone(ObjectKey piece) {
    SetConfig set = cluster.masters().config(piece.set());
    List<StorageNode> voters =
        new ArrayList<>(
            cluster.members(set).stream()
                .filter(node -> set.readers().contains(set.memberOn(node.id())))
                .toList());
    return voters.remove(victim)
        && voters.stream()
            .allMatch(
                node -> MarkRows.current(node, piece.set(), piece.inode()).copy().isUntrusted());
  }

  /** The object that has this offset of the file: a segment, or the file's first piece. */
  private ObjectKey pieceAt(long offset) {
    Namespace names = new Namespace();
    FindSegments.Builder find = FindSegments.newBuilder().setInode(file.inode());
    return cluster
        .masters()
        .read(state ->
            names
                .query(state, Request.newBuilder().setFindSegments(find).build())
                .getSegments()
                .getSegmentsList()
                .stream()
                .filter(segment -> segment.getOffset() <= offset)
                .map(segment -> new ObjectKey(segment.getSet(), segment.getInode()))
                .reduce(
                    new ObjectKey(names.attributes(state, file.inode()).getSet(), file.inode()),
                    (_, later) -> later));
  }

  private void injure() {
    int index = random.nextInt(AgedFile.OLD_BLOCKS);
    Block block = blocks.get(index);
    if (block.spared) {
      return;
    }
    for (StoredPage page : victim.disk().pagesToDamage(AgedFile.oldBlock(index))) {
      block.injured.add(page);
      injuries++;
      if (random.nextInt(3) == 0) {
        cluster.time().note(victim.host().name(), "its disk cannot read old block " + index);
        page.breakSector();
      } else if (random.nextBoolean()) {
        cluster.time().note(victim.host().name(), "a bit flips in old block " + index);
        page.flipBit(random.nextInt(Limits.BLOCK_BYTES));
      } else {
        cluster.time().note(victim.host().name(), "its disk zeroes old block " + index);
        page.zero();
      }
    }
  }
}
