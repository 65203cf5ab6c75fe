package io.lockstep.storage.heal;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.heal.HealEffect.Begin;
import io.lockstep.storage.heal.HealEffect.ClearPendingAt;
import io.lockstep.storage.heal.HealEffect.Compare;
import io.lockstep.storage.heal.HealEffect.Copy;
import io.lockstep.storage.heal.HealEffect.DeleteLocal;
import io.lockstep.storage.heal.HealEffect.Finish;
import io.lockstep.storage.heal.HealEffect.Share;
import io.lockstep.storage.heal.HealEffect.StatSource;
import io.lockstep.storage.heal.HealEffect.SyncLocal;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.marks.Regions;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Makes the local copy of one object equal to a source. Steps: get the source's state, begin,
 * compare and copy the marked regions, sync, clear the pending marks, finish. One request is
 * outstanding at a time. The caller drops replies to other tasks.
 *
 * <p>Bytes are durable before any mark is cleared (I5). If a source fails, the next one is used. If
 * all have failed, the object stays marked.
 *
 * <p>Confined to the control agent.
 */
final class ObjectRepair {
  /** Blocks in one comparison: 4 MiB. */
  static final int COMPARE_BLOCKS = 1024;

  /** Limit of bytes in one copy. */
  static final int COPY_BYTES_MAX = Limits.PAYLOAD_BYTES_MAX;

  /** Limit of bytes that one step shares. */
  static final int SHARE_BYTES_MAX = 64 << 20;

  private static final int CRC_BYTES = 4;

  enum State {
    /** Asks the source for the object's state. */
    STAT,
    /** Marks the object locally as being healed. */
    BEGIN,
    /** Shares the blocks of one range with a local source. */
    SHARE,
    /** Shares the blocks of one range with local relatives. */
    REUSE,
    /** Compares one range. */
    COMPARE,
    /** Copies the differing parts of the range. */
    COPY,
    /** Makes the copy durable. */
    SYNC,
    /** Removes the pending marks on the RW members that have one. */
    CLEAR_PENDING,
    /** Removes the local marks. */
    FINISH,
    /** Deletes the local object, which is deleted at the source. */
    DELETE,
    /** Marks the local object as missing. */
    GIVE_UP,
    /** The object equals the source, or is marked as missing. */
    DONE,
    /** The repair failed. The object stays marked. */
    FAILED;

    boolean isEnd() {
      return this == DONE || this == FAILED;
    }
  }

  private final long inode;
  private final long task;
  private final List<Integer> sources;
  private final Map<Integer, Long> pendingVersions;
  private final @Nullable DirtyMark ownDirty;
  private @Nullable DirtyMark sourceDirty;

  private State state = State.STAT;
  private int source;
  private long sourceSize;
  private Range range = Range.ALL;

  /** The bytes that may differ, in whole blocks. Those before {@link #offset} are done. */
  private Regions scope = Regions.ALL;

  private long offset;
  private int blocksAsked;
  private boolean whole;
  private boolean sharing;
  private boolean reuses;
  private boolean hasKin;

  /** The blocks before this offset were reused. */
  private long reused;

  /**
   * Those of the last shared range that need no comparison (P40). Bit 0 is block {@link
   * #sharedRangeBlock}.
   */
  private BitSet proven = new BitSet();

  private long sharedRangeBlock;

  /** False if the object is deleted or missing. */
  private boolean endsWhole = true;

  private ErrorCode failure = ErrorCode.OK;
  private final ArrayDeque<Range> differing = new ArrayDeque<>();
  private final ArrayDeque<Map.Entry<Integer, Long>> toClear = new ArrayDeque<>();

  /**
   * @param sources members to copy from, in order of preference
   * @param pendingVersions version of the pending mark about this member, by RW member
   * @param ownDirty the local dirty mark when the heal began, or null
   * @param sourceDirty a dirty mark of a source, or null. It also means that the master may not
   *     know the size yet. So the healed copy gets it too: otherwise it would be lost once every
   *     member had been healed
   */
  ObjectRepair(
      long inode,
      long task,
      List<Integer> sources,
      Map<Integer, Long> pendingVersions,
      @Nullable DirtyMark ownDirty,
      @Nullable DirtyMark sourceDirty) {
    Check.that(!sources.isEmpty(), "object %x has no source", inode);
    this.inode = inode;
    this.task = task;
    this.sources = new ArrayList<>(sources);
    this.pendingVersions = new TreeMap<>(pendingVersions);
    this.ownDirty = ownDirty;
    this.sourceDirty = sourceDirty;
  }

  /**
   * Copies only the bytes in {@code part}, which begins at a block. The size is taken over, too.
   */
  void limitTo(Range part) {
    range = part;
    offset = part.offset();
  }

  /** Compares all bytes, because marks say nothing about a member that was never in step (P9). */
  void compareAll() {
    whole = true;
  }

  boolean comparesAll() {
    return whole;
  }

  /** The bytes that are still to be compared. */
  long leftBytes() {
    return scope.narrowedTo(Regions.of(offset, sourceSize)).bytes();
  }

  /** The source is another object of this member, so its blocks are shared where possible. */
  void preferSharing() {
    sharing = offset >= 0 && offset % Limits.BLOCK_BYTES == 0;
  }

  /** The object shares blocks at the source, with relatives that were healed before. */
  void reuseFirst() {
    reuses = true;
  }

  /** The same, also with those of other replicas. */
  void reuseFromKin() {
    reuses = true;
    hasKin = true;
  }

  long inode() {
    return inode;
  }

  long task() {
    return task;
  }

  State state() {
    return state;
  }

  /** The reason for FAILED. */
  ErrorCode failure() {
    return failure;
  }

  HealEffect start() {
    return new StatSource(inode, task, member());
  }

  /**
   * In place of {@link #start}. The local mark then stands for the pending marks of the sources.
   */
  HealEffect giveUp(Set<Integer> missedBy, Set<Integer> missingSources) {
    RareBranch.HEAL_GIVES_UP.reach();
    state = State.GIVE_UP;
    endsWhole = false;

    List<Integer> holders = sources.stream().filter(id -> !missingSources.contains(id)).toList();
    return new HealEffect.GiveUp(inode, task, sourceDirty, missedBy, holders, missedNothing());
  }

  /** A missed write leaves a pending mark on every source (P2). */
  private boolean missedNothing() {
    return !whole && pendingVersions.size() < sources.size();
  }

  @Nullable HealEffect onStat(ErrorCode code, SourceState found) {
    Check.that(state == State.STAT, "state of object %x arrived in %s", inode, state);
    if (!code.isOk()) {
      return nextSource(code);
    }
    if (whole && isUnknownToSources(found)) {
      state = State.DELETE;
      endsWhole = false;
      return new HealEffect.Discard(inode, task);
    }
    if (found.tombstone()) {
      RareBranch.HEAL_DELETES_OBJECT.reach();
      state = State.DELETE;
      endsWhole = false;
      return new DeleteLocal(inode, task, found.newest());
    }
    boolean behind = sourceDirty != null && found.newest().isOlderThan(sourceDirty.token());
    if (behind && sources.size() > 1 && sources.indexOf(member()) == source) {
      // It is the last choice: with the mark, this copy gets a token whose first change this source
      // may have refused, and would then take that change unchecked (I15).
      sources.add(member());
      return nextSource(ErrorCode.CONFLICT);
    }
    sourceSize = found.sizeBytes();
    sourceDirty = DirtyMark.newer(sourceDirty, found.dirty());
    state = State.BEGIN;
    return new Begin(
        inode,
        task,
        whole ? found.withoutRegions() : found,
        sourceDirty,
        range.offset() > 0,
        missedNothing());
  }

  private boolean isUnknownToSources(SourceState found) {
    return !found.exists()
        && found.newest().equals(Token.NONE)
        && sourceDirty == null
        && pendingVersions.isEmpty();
  }

  @Nullable HealEffect onCompared(ErrorCode code, byte[] source, byte[] local) {
    Check.that(state == State.COMPARE, "checksums of object %x arrived in %s", inode, state);
    if (!code.isOk()) {
      return nextSource(code);
    }
    int blocks = Math.min(blocksAsked, source.length / CRC_BYTES);
    long from = -1;
    for (int i = 0; i <= blocks; i++) {
      boolean differs = i < blocks && !sameBlock(source, local, i);
      if (differs && from < 0) {
        from = i;
      } else if (!differs && from >= 0) {
        addDiffering(from, i);
        from = -1;
      }
    }
    long answeredEnd = offset + (long) blocks * Limits.BLOCK_BYTES;
    if (blocks < blocksAsked) {
      // Copying the next block fails the try if only the source was truncated meanwhile.
      addDiffering(blocks, blocks + 1L);
    }
    offset = blocks < blocksAsked ? Math.max(answeredEnd, sourceSize) : answeredEnd;
    return copyOrCompare();
  }

  /** {@code rest} must still be copied. Null = nothing was shared, so comparing takes over. */
  @Nullable HealEffect onShared(ErrorCode code, @Nullable List<Range> rest) {
    Check.that(state == State.SHARE, "blocks of object %x were shared in %s", inode, state);
    if (!code.isOk()) {
      return fail(code);
    }
    if (rest == null) {
      sharing = false;
    } else {
      rest.forEach(this::addDiffering);
      offset += SHARE_BYTES_MAX;
    }
    return copyOrCompare();
  }

  /** {@code equal} are the blocks that are known to equal the source now, from the first on. */
  @Nullable HealEffect onReused(ErrorCode code, BitSet equal) {
    Check.that(state == State.REUSE, "blocks of object %x were borrowed in %s", inode, state);
    proven = equal;
    return onDone(code);
  }

  /** Takes the answer to every other request. */
  @Nullable HealEffect onDone(ErrorCode code) {
    return switch (state) {
      case BEGIN -> onBegun(code, Regions.ALL);
      case REUSE, COPY -> code.isOk() ? copyOrCompare() : nextSource(code);
      case SYNC, DELETE, GIVE_UP -> code.isOk() ? beginClearing() : fail(code);
      case CLEAR_PENDING -> code.isOk() ? clearNext() : fail(code);
      case FINISH -> code.isOk() ? end() : fail(code);
      case STAT, SHARE, COMPARE, DONE, FAILED ->
          throw Check.unreachable("answer %s for object %x in %s", code, inode, state);
    };
  }

  /**
   * An object that is deleted here stays deleted, whether the sources know it or have forgotten it.
   * So no member misses anything, and the pending marks are cleared.
   */
  @Nullable HealEffect onBegun(ErrorCode code, Regions toCompare) {
    Check.that(state == State.BEGIN, "object %x was begun in %s", inode, state);
    scope = toCompare;
    if (code == ErrorCode.OBJECT_DELETED) {
      RareBranch.HEAL_OF_DELETED_OBJECT.reach();
      endsWhole = false;
      return beginClearing();
    }
    return code.isOk() ? copyOrCompare() : fail(code);
  }

  private void addDiffering(long fromBlock, long toBlock) {
    long from = offset + fromBlock * Limits.BLOCK_BYTES;
    long to = Math.min(offset + toBlock * Limits.BLOCK_BYTES, sourceSize);
    addDiffering(new Range(from, Math.max(from, to)));
  }

  private void addDiffering(Range part) {
    for (long at = part.offset(); at < part.end(); at += COPY_BYTES_MAX) {
      differing.add(new Range(at, Math.min(part.end(), at + COPY_BYTES_MAX)));
    }
  }

  private static boolean sameBlock(byte[] source, byte[] local, int block) {
    int at = block * CRC_BYTES;
    return at + CRC_BYTES <= local.length
        && Arrays.equals(source, at, at + CRC_BYTES, local, at, at + CRC_BYTES);
  }

  private HealEffect copyOrCompare() {
    Range next = differing.poll();
    if (next != null) {
      state = State.COPY;
      return new Copy(inode, task, member(), next.offset(), (int) next.length());
    }
    long end = Math.min(sourceSize, range.end());
    if (offset < end && sharing) {
      state = State.SHARE;
      return new Share(inode, task, new Range(offset, Math.min(end, offset + SHARE_BYTES_MAX)));
    }
    if (offset < reused && proven.get(indexInSharedRange())) {
      RareBranch.HEAL_SKIPS_REUSED_BLOCKS.reach();
      offset = (sharedRangeBlock + proven.nextClearBit(indexInSharedRange())) * Limits.BLOCK_BYTES;
    }
    Range region = scope.next(offset);
    offset = Math.max(offset, region == null ? end : region.offset());
    if (offset < end) {
      return reuseOrCompare((region.end() - offset) / Limits.BLOCK_BYTES);
    }
    state = State.SYNC;
    return new SyncLocal(inode, task);
  }

  private HealEffect reuseOrCompare(long blocksInRegion) {
    // Reused blocks may be wrong until they are compared, and such a copy may be kept as it is.
    if (reuses && !missedNothing() && offset >= reused) {
      RareBranch.HEAL_REUSES_BLOCKS.reach();
      state = State.REUSE;
      int blocks = (int) Math.min(HealEffect.Reuse.BLOCKS_MAX, blocksInRegion);
      reused = offset + (long) blocks * Limits.BLOCK_BYTES;
      sharedRangeBlock = offset / Limits.BLOCK_BYTES;
      proven = new BitSet();
      return new HealEffect.Reuse(inode, task, member(), sharedRangeBlock, blocks, hasKin);
    }
    state = State.COMPARE;
    blocksAsked = (int) Math.min(COMPARE_BLOCKS, blocksInRegion);
    if (offset < reused) {
      int next = proven.nextSetBit(indexInSharedRange());
      long end = next < 0 ? reused : (sharedRangeBlock + next) * Limits.BLOCK_BYTES;
      blocksAsked = (int) Math.min(blocksAsked, (end - offset) / Limits.BLOCK_BYTES);
    }
    return new Compare(inode, task, member(), offset, blocksAsked);
  }

  private int indexInSharedRange() {
    return (int) (offset / Limits.BLOCK_BYTES - sharedRangeBlock);
  }

  private @Nullable HealEffect beginClearing() {
    toClear.addAll(pendingVersions.entrySet());
    return clearNext();
  }

  private @Nullable HealEffect clearNext() {
    Map.Entry<Integer, Long> next = toClear.poll();
    if (next != null) {
      state = State.CLEAR_PENDING;
      return new ClearPendingAt(inode, task, next.getKey(), next.getValue());
    }
    if (!endsWhole) {
      return end();
    }
    state = State.FINISH;
    return new Finish(inode, task, ownDirty, sourceDirty != null);
  }

  private @Nullable HealEffect nextSource(ErrorCode code) {
    source++;
    if (source >= sources.size()) {
      return fail(code);
    }
    differing.clear();
    reused = 0;
    offset = range.offset();
    state = State.STAT;
    return start();
  }

  private @Nullable HealEffect fail(ErrorCode code) {
    failure = code;
    state = State.FAILED;
    return null;
  }

  private @Nullable HealEffect end() {
    state = State.DONE;
    return null;
  }

  private int member() {
    return sources.get(source);
  }
}
