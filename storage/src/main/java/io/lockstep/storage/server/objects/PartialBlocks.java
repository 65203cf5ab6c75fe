package io.lockstep.storage.server.objects;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.server.disk.DiskAgent;
import io.lockstep.storage.server.disk.DiskOperation;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.BlockState;
import io.lockstep.storage.store.StoredObject;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/**
 * Provides the blocks of which one change keeps a part. They are fetched off the disk agent, and a
 * damaged one comes from another member in step (I16).
 *
 * <p>That member may have executed the change already, so the checksum of this copy cannot judge
 * its block. The block is therefore written only together with the change, under its mark.
 *
 * <p>Confined to one disk agent, but for the map of answers.
 */
public final class PartialBlocks {
  private static final int BLOCK = Limits.BLOCK_BYTES;

  private final Replica replica;
  private final DiskOperation change;
  private final Predicate<Range> replaceable;

  /** By block. Empty if no member has delivered it. */
  private final Map<Long, Optional<byte[]>> answers = new ConcurrentHashMap<>();

  private final Map<Long, BlockState> damaged = new TreeMap<>();
  private final List<Long> sound = new ArrayList<>(0);

  /**
   * @param replaceable false for bytes in which this copy may have a write that the others lack
   */
  public PartialBlocks(Replica replica, DiskOperation change, Predicate<Range> replaceable) {
    this.replica = replica;
    this.change = change;
    this.replaceable = replaceable;
  }

  /**
   * Returns true if the change must wait. It is then resumed, and asks again.
   *
   * @param cuts the offsets at which kept bytes meet changed ones
   * @param keptSize the block of another member must not end before this offset
   */
  public boolean holds(DiskAgent agent, StoredObject object, List<Long> cuts, long keptSize) {
    object.audit().maybeForgetBadBlocks(agent.nowNs());
    damaged.clear();
    List<Long> open = new ArrayList<>(0);
    // Each look makes the kernel fetch its block, so the disk gets all of them at once.
    for (long cut : cuts) {
      long block = cut / BLOCK;
      if (cut % BLOCK != 0 && !sound.contains(block) && !open.contains(block)) {
        (object.blockState(block, /* waits= */ false) == BlockState.SOUND ? sound : open)
            .add(block);
      }
    }
    for (long block : open) {
      if (awaits(agent, object, block, keptSize)) {
        return true;
      }
    }
    return false;
  }

  /**
   * The same for a write that replaces the last block without filling it. The kernel reads that
   * block first, unless it is known to be bad, and so is freed.
   */
  boolean holdsForLastBlock(DiskAgent agent, StoredObject object, Regions written) {
    long block = object.sizeBytes() / BLOCK;
    return object.sizeBytes() % BLOCK != 0
        && written.covers(block * BLOCK, object.sizeBytes())
        && !written.covers(block * BLOCK, (block + 1) * BLOCK)
        && object.blockState(block, /* waits= */ false) == BlockState.NOT_CACHED
        && change.awaitsBytes(agent, object, block * BLOCK, BLOCK);
  }

  private boolean awaits(DiskAgent agent, StoredObject object, long block, long keptSize) {
    if (change.awaitsBytes(agent, object, block * BLOCK, BLOCK)) {
      return true;
    }
    BlockState state = object.blockState(block, /* waits= */ true);
    if (state == BlockState.SOUND) {
      sound.add(block);
      return false;
    }
    damaged.put(block, state);
    if (object.hasAdmitted()) {
      // An earlier change of this batch may mend it.
      agent.resume(change);
      return true;
    }
    if (!replaceable.test(bytes(block))) {
      answers.put(block, Optional.empty());
    }
    if (answers.containsKey(block)) {
      return false;
    }
    agent
        .otherCopies()
        .pullBlock(
            replica,
            object.key(),
            bytes(block).narrowedTo(0, keptSize),
            answer -> {
              answers.put(block, answer);
              agent.resume(change);
            });
    return true;
  }

  /** Adds the bytes that {@link #mend} may write. */
  Regions addTo(Regions changed) {
    Regions all = changed;
    for (long block : damaged.keySet()) {
      all = all.union(Regions.of(List.of(bytes(block))));
    }
    return all;
  }

  /** Refuses a change that would fail half done, and so stop the whole object. */
  void checkReadable(StoredObject object) throws Outcome {
    for (Map.Entry<Long, BlockState> each : damaged.entrySet()) {
      if (each.getValue() == BlockState.UNREADABLE && answers.get(each.getKey()).isEmpty()) {
        throw new Outcome(
            ErrorCode.IO_ERROR,
            "object " + object.key() + " cannot be read at offset " + each.getKey() * BLOCK);
      }
    }
  }

  /**
   * Cuts the object to a shorter size, if that lies in a block that can be mended. {@link #mend}
   * alone would leave zeros behind that size until the truncation, which may never come.
   */
  public void maybeMendAsLast(DiskAgent agent, StoredObject object, long size) throws Outcome {
    long block = size / BLOCK;
    if (size < object.sizeBytes() && damaged.containsKey(block) && answers.get(block).isPresent()) {
      byte[] kept = Arrays.copyOf(answers.get(block).get(), (int) (size % BLOCK));
      damaged.remove(block);
      object.truncate(block * BLOCK);
      object.write(block * BLOCK, new ByteBuffer[] {ByteBuffer.wrap(kept)});
      agent.otherCopies().onMended(replica, object.key(), block);
    }
  }

  /** Comes right before the change is executed. */
  public void mend(DiskAgent agent, StoredObject object) throws Outcome {
    for (long block : damaged.keySet()) {
      Optional<byte[]> answer = answers.get(block);
      if (answer.isPresent() && object.blockState(block, /* waits= */ true) != BlockState.SOUND) {
        int length = (int) bytes(block).narrowedTo(0, object.sizeBytes()).length();
        ByteBuffer whole = ByteBuffer.wrap(Arrays.copyOf(answer.get(), length));
        object.write(block * BLOCK, new ByteBuffer[] {whole});
        agent.otherCopies().onMended(replica, object.key(), block);
      }
    }
  }

  private static Range bytes(long block) {
    return new Range(block * BLOCK, (block + 1) * BLOCK);
  }
}
