package io.lockstep.storage.heal;

import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.storage.marks.DirtyMark;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A request of a {@link Healer} or {@link Settler} to the code that runs it. Effects of one list
 * are independent. Each is answered once, through the method that its comment names if it names
 * one, with an error code if it failed. Immutable.
 */
public sealed interface HealEffect {
  /** Lists a page of an RW member's marked objects, or of all its objects: {@code onListed}. */
  record ListSource(long sweep, int member, long cursor, boolean all) implements HealEffect {}

  /** Lists a page of the local objects that are not settled, or of all: {@code onOwnListed}. */
  record ListOwn(long sweep, long cursor, boolean all) implements HealEffect {}

  /** Asks for the state of the object at the source: {@code onStat}. */
  record StatSource(long inode, long task, int member) implements HealEffect {}

  /**
   * Begins the local repair: durably marks the object as being healed, and takes over the source's
   * token and its pending marks about members out of step. Then sets the source's size, as far as
   * the rules allow: {@code onBegun}.
   *
   * @param sourceDirty a dirty mark of a source. This copy gets it too, unless it was cleared
   *     already
   * @param continues whether an earlier repair has copied the ranges before this one
   * @param missedNothing whether this member has received every write, so that its copy may be kept
   */
  record Begin(
      long inode,
      long task,
      SourceState source,
      @Nullable DirtyMark sourceDirty,
      boolean continues,
      boolean missedNothing)
      implements HealEffect {}

  /**
   * Durably marks the local object as missing, or leaves it to settling (I14): {@code onDone},
   * CONFLICT = the heal must go on trying.
   *
   * @param missedBy members that a source has a pending mark about
   * @param holders the sources that do not miss the object
   * @param missedNothing whether this member has received every write of it
   */
  record GiveUp(
      long inode,
      long task,
      @Nullable DirtyMark sourceDirty,
      Set<Integer> missedBy,
      List<Integer> holders,
      boolean missedNothing)
      implements HealEffect {}

  /** Deletes the local object with this token, as the source has done: {@code onDone}. */
  record DeleteLocal(long inode, long task, Token token) implements HealEffect {}

  /** Puts aside a local object of which the source has no record: {@code onDone}. */
  record Discard(long inode, long task) implements HealEffect {}

  /** Gets the checksums of a range on both sides: {@code onCompared}. */
  record Compare(long inode, long task, int member, long offset, int blocks)
      implements HealEffect {}

  /** Shares the blocks of a range with the source, another local object: {@code onShared}. */
  record Share(long inode, long task, Range range) implements HealEffect {}

  /**
   * Shares blocks with local relatives, as the object does at the source: {@code onReused}.
   *
   * @param hasKin whether it has relatives in other replicas
   */
  record Reuse(long inode, long task, int member, long firstBlock, int blocks, boolean hasKin)
      implements HealEffect {
    /** 64 MiB. */
    public static final int BLOCKS_MAX = 16_384;
  }

  /** Copies the range from the source, except where the rules forbid it: {@code onDone}. */
  record Copy(long inode, long task, int member, long offset, int length) implements HealEffect {}

  /** Makes the local bytes durable: {@code onDone}. */
  record SyncLocal(long inode, long task) implements HealEffect {}

  /** Removes that member's pending mark about this one: {@code onDone}, CONFLICT = renewed. */
  record ClearPendingAt(long inode, long task, int member, long version) implements HealEffect {}

  /**
   * Declares the local object whole: {@code onDone}.
   *
   * @param ownDirty removed too, unless a client changed the object
   * @param keepsDirty whether a source has a dirty mark: then one that may still be cleared stays
   */
  record Finish(long inode, long task, @Nullable DirtyMark ownDirty, boolean keepsDirty)
      implements HealEffect {}

  /**
   * All objects up to this inode were compared, or all there are ({@link Healer#ALL}). The next
   * heal of this replica begins behind them, so it should be stored. Not answered.
   */
  record Compared(long inode) implements HealEffect {}

  /** Tells the master that everything is healed as of the epoch: {@code onReported}. */
  record Report() implements HealEffect {}

  /** Calls {@code onPauseOver} after this time. */
  record Pause(long sweep, long delayNs) implements HealEffect {}
}
