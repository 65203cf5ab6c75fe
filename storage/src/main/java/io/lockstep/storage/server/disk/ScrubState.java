package io.lockstep.storage.server.disk;

import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ScrubPosition;
import io.lockstep.wire.message.ScrubRow;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * How far the scrub of one replica is, and what scrubs and reads have found. Confined to the
 * control agent.
 */
public final class ScrubState {
  private static final Logger LOG = LoggerFactory.getLogger(ScrubState.class);

  /** Stands for the time of the last scrub if the replica was rebuilt or found damaged since. */
  public static final long UNVERIFIED = -1;

  /** Limit of each set of blocks. */
  private static final int LOST_MAX = 10_000;

  /** How a repair has ended. */
  public enum Result {
    /** The block is right again. */
    REPAIRED,
    /** Another member may have it right, so the repair is tried again. */
    POSTPONED,
    /** Each other member in step has answered that it lacks the block, too. */
    LOST
  }

  /** One block of an object. Immutable. */
  public record Block(ObjectKey object, long index) {}

  /** Found wrong, and not repaired since. Several repairs may meet a block, but it counts once. */
  private final Set<Block> wrong = new HashSet<>();

  private final Set<Block> postponed = new LinkedHashSet<>();
  private final Set<Block> lost = new HashSet<>();
  private final ScrubRow.Builder row;

  /** The blocks that were lost when the scrub began. They count until it has read everything. */
  private int lostBefore;

  private long inodeLostBefore;

  private int restores;

  /** Repairs have asked the members that were in step at this epoch, or later. */
  private long triedEpoch;

  ScrubState(long set) {
    this.row = ScrubRow.newBuilder().setSet(set);
  }

  public ScrubRow row() {
    return row.setLostBlocks(Math.max(lostBefore, lost.size()))
        .setLostInode(lostInode())
        .setPostponedBlocks(postponed.size())
        .build();
  }

  private long lostInode() {
    return lost.isEmpty() ? inodeLostBefore : lost.iterator().next().object().inode();
  }

  public boolean isDamaged() {
    return hasLost() || !postponed.isEmpty();
  }

  private boolean hasLost() {
    return lostBefore > 0 || !lost.isEmpty();
  }

  /** The blocks whose repair is to be tried again. */
  public List<Block> postponed() {
    return List.copyOf(postponed);
  }

  /** When the last complete scrub has ended, in ms since 1970; 0 = none since it was built. */
  public long finishedMs() {
    return row.getFinishedMs();
  }

  /**
   * @param finishedMs as stored; or {@link #UNVERIFIED}
   */
  public void onOpened(long finishedMs) {
    row.setRebuilt(finishedMs == UNVERIFIED).setFinishedMs(Math.max(0, finishedMs));
  }

  /** An earlier run has begun to repair this block, and may not have synced it. */
  public void onInterrupted(ObjectKey key, long index) {
    onWrong(key, List.of(index));
    onTried(key, index, Result.POSTPONED);
  }

  /** All blocks that are lost, or will be found so, get a repair at this epoch or a later one. */
  public void onTrying(long epoch) {
    triedEpoch = epoch;
  }

  /** Whether a member that no repair has asked may have a lost block. */
  public boolean mayRepairMore(long epoch) {
    return hasLost() && epoch > triedEpoch;
  }

  public void onQueued() {
    row.setRunning(true).setObjectsDone(0).setBytesDone(0);
  }

  public void onBegun(ScrubPosition from) {
    lostBefore = Math.max(lostBefore, lost.size());
    inodeLostBefore = lostInode();
    wrong.removeAll(lost);
    lost.clear();
    row.setRunning(true)
        .setObjectsDone(from.objectsDone())
        .setBytesDone(from.bytesDone())
        .setProblem("");
  }

  /** The size of the replica now. It changes during a scrub. */
  public void onTotals(long objects, long bytes) {
    row.setObjectsTotal(Math.max(row.getObjectsDone(), objects))
        .setBytesTotal(Math.max(row.getBytesDone(), bytes));
  }

  public ScrubPosition position(long inode, long offset) {
    return new ScrubPosition(inode, offset, row.getObjectsDone(), row.getBytesDone());
  }

  /** Whether a {@code FileRestore} has a temporary file among the objects. */
  public boolean isRestoring() {
    return restores > 0;
  }

  public void countRestores(int more) {
    restores += more;
  }

  public void onObject() {
    row.setObjectsDone(row.getObjectsDone() + 1);
  }

  public void onBytes(long bytes) {
    row.setBytesDone(row.getBytesDone() + bytes);
  }

  /**
   * @param nowMs 0 if it did not get to the end
   */
  public void onEnded(long nowMs) {
    row.setRunning(false).setFinished(row.getFinished() + 1);
    if (nowMs != 0) {
      lostBefore = 0;
      inodeLostBefore = 0;
      row.setFinishedMs(nowMs).setRebuilt(false);
    }
  }

  public void onWrong(ObjectKey key, List<Long> found) {
    // Each read of a lost block finds it again.
    List<Long> blocks =
        found.stream().filter(block -> !wrong.contains(new Block(key, block))).toList();
    blocks.stream()
        .limit(LOST_MAX - wrong.size())
        .forEach(block -> wrong.add(new Block(key, block)));
    if (!blocks.isEmpty()) {
      LOG.warn(
          "object {}: {} blocks are wrong, the first is {}", key, blocks.size(), blocks.getFirst());
      row.setWrongBlocks(row.getWrongBlocks() + blocks.size());
    }
  }

  /**
   * Of the blocks in these parts, just these are wrong now. A heal or a program may have replaced
   * others.
   */
  public void onRead(ObjectKey key, List<Range> parts, List<Long> found) {
    for (Block block : List.copyOf(wrong)) {
      Range first =
          new Range(block.index() * Limits.BLOCK_BYTES, block.index() * Limits.BLOCK_BYTES + 1);
      boolean read = block.object().equals(key) && parts.stream().anyMatch(first::overlaps);
      if (read && !found.contains(block.index())) {
        onTried(key, block.index(), Result.REPAIRED);
      }
    }
    onWrong(key, found);
  }

  public void onTried(ObjectKey key, long index, Result result) {
    Block block = new Block(key, index);
    if (!wrong.contains(block) && wrong.size() < LOST_MAX) {
      // Another repair was faster.
      return;
    }
    String name = "object " + key + ", block " + index;
    if (result == Result.REPAIRED) {
      LOG.info("object {}: block {} is repaired", key, index);
      row.setRepairedBlocks(row.getRepairedBlocks() + 1);
      List.of(wrong, postponed, lost).forEach(blocks -> blocks.remove(block));
    } else if (result == Result.POSTPONED) {
      lost.remove(block);
      row.setProblem(name + " is not repaired yet; the daemon tries again by itself");
      if (wrong.contains(block) && postponed.add(block)) {
        onProblem(row.getProblem());
      }
    } else {
      postponed.remove(block);
      if (lost.size() < LOST_MAX && lost.add(block)) {
        onProblem(name + ": no other member in step has the right bytes");
      }
    }
  }

  public void onProblem(String problem) {
    LOG.warn("{}", problem);
    row.setProblem(problem);
  }
}
