package io.lockstep.storage.server.repair;

import io.lockstep.core.Checksums;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.repair.BlockQuorum;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.RepairIntents;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.ObjectTask;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.disk.ScrubState.Result;
import io.lockstep.storage.store.ScrubbedVersions;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.storage.store.UnverifiedBlocks;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.PullObject;
import io.lockstep.wire.message.Reply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Compares one object with its checksums, and repairs wrong blocks from other members: first from
 * whole copies in step, then from any copy (I14).
 *
 * <p>The checksum decides which copy is right: bytes of another member are written only if they
 * match it. An unreadable block that has no checksum first gets one from a settled copy in step, or
 * else from a {@link BlockQuorum}. So this needs no lease, and writes of clients may go on. {@link
 * FileRestore} handles a missing or cut file. A block in the {@link RepairIntents} counts as wrong,
 * whatever a read shows.
 *
 * <p>Confined to the control agent.
 */
final class ObjectScrub {
  /** Blocks that one step reads: 1 MiB. */
  static final int STEP_BLOCKS = 256;

  static final long STEP_BYTES = (long) STEP_BLOCKS * Limits.BLOCK_BYTES;

  /** A write may be on its way to one of the members. */
  private static final int ROUNDS_MAX = 5;

  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(100);

  /** The CRC32C of every block that ends with its own. It cannot tell an outdated one. */
  private static final long SELF_CHECKED_SUM = 0x48674bc7L;

  private record Source(int member, boolean unchecked) {}

  /** Slows a scrub down. */
  interface Pace {
    /** A whole step has ended at this offset. Calls {@code next} when another one may be read. */
    void after(long offset, Runnable next);
  }

  /**
   * What a step found.
   *
   * @param read the parts that it has not left to older versions
   * @param unsynced blocks that do not read wrong, but whose repair may not be durable
   * @param next the offset of the next step, or -1 at the end of the object
   */
  private record Found(
      Copy copy, List<Range> read, List<Long> wrong, List<Long> unsynced, long next) {
    Found(Copy copy) {
      this(copy, List.of(), List.of(), List.of(), -1);
    }

    List<Long> toRepair() {
      return Stream.concat(wrong.stream(), unsynced.stream()).toList();
    }
  }

  private enum Copy {
    /** Its blocks were compared, if it has any. */
    READ,
    /** Its file is missing or cut. */
    DAMAGED,
    /** It is lost or missing (I14), so settling has to repair it. */
    UNTRUSTED
  }

  private final DaemonContext context;
  private final Replica replica;
  private final ObjectKey key;
  private final RepairIntents intents;
  private final Pace pace;
  private final Consumer<Boolean> then;
  private final ArrayDeque<Long> wrong = new ArrayDeque<>();
  private final ArrayDeque<Long> unsynced = new ArrayDeque<>();
  private long next;
  private boolean restored;
  private boolean oneStep;
  private boolean failed;
  private ScrubbedVersions olderVersions = ScrubbedVersions.NONE;

  // A step sets these on the disk agent.
  private long stepBytes;
  private boolean sound = true;
  private boolean metUnsynced;

  /**
   * @param then called at the end; false = something is wrong and could not be repaired, or a scrub
   *     has left a part out
   */
  ObjectScrub(
      DaemonContext context, Replica replica, long inode, Pace pace, Consumer<Boolean> then) {
    this.context = context;
    this.replica = replica;
    this.key = new ObjectKey(replica.set, inode);
    this.intents = new RepairIntents(context.db());
    this.pace = pace;
    this.then = then;
  }

  /**
   * Reads from this offset to the end, but for the blocks that were read for these older versions.
   */
  void start(long offset, ScrubbedVersions read) {
    olderVersions = read;
    sound = offset == 0;
    look(offset);
  }

  /** How much the last step has read. */
  long stepBytes() {
    return stepBytes;
  }

  /** Whether all blocks so far were compared and right, so that relatives need not read them. */
  boolean isSound() {
    return sound && !failed && !restored;
  }

  /** Handles only the step that begins with this block. */
  void startAt(long block) {
    oneStep = true;
    look(block * Limits.BLOCK_BYTES);
  }

  private void look(long offset) {
    long first = offset / Limits.BLOCK_BYTES;
    if (replica.isLost() || replica.view().mode() != MemberMode.RW) {
      leave(first);
      return;
    }
    Range step = new Range(offset, offset + STEP_BYTES);
    ObjectTask.read(
        context,
        key,
        object -> olderVersions.unread(object, step),
        (object, unread) -> compare(object, step, unread),
        (found, code) -> {
          if (found == null) {
            failed = true;
            replica.scrub.onProblem("object " + key + " cannot be read: " + code);
            next = -1;
            if (code == ErrorCode.IO_ERROR || code == ErrorCode.CORRUPT) {
              replica.scrub.onWrong(key, List.of(first));
              new BlockRepair(first, /* writes= */ false).start();
            } else {
              then.accept(false);
            }
          } else if (found.copy() == Copy.UNTRUSTED) {
            leave(first);
          } else if (found.copy() == Copy.DAMAGED) {
            restoreFile();
          } else {
            replica.scrub.onRead(key, found.read(), found.toRepair());
            unsynced.addAll(found.unsynced());
            wrong.addAll(found.wrong());
            next = found.next();
            long skipped = Math.max(0, next - offset - STEP_BYTES);
            replica.scrub.onBytes(skipped);
            repair();
          }
        });
  }

  /** Runs on the disk agent. */
  private Found compare(StoredObject object, Range step, List<Range> unread)
      throws IOException, Outcome {
    if (!object.marks().tombstone() && object.isLost()) {
      return new Found(Copy.UNTRUSTED);
    }
    sound &= !object.marks().healing() && new UnverifiedBlocks(object).within(step).isEmpty();
    metUnsynced |= object.isUnsynced() && !object.marks().tombstone();
    // If a heal has made the file under a dirty mark, the record names it only after the clear.
    boolean hasBytes =
        object.marks().present() || (object.marks().dirty() != null && object.exists());
    if (object.marks().tombstone() || !hasBytes) {
      return new Found(Copy.READ, List.of(step), List.of(), intents.within(key, step), -1);
    }
    object.refresh();
    List<Long> blocks = new ArrayList<>();
    stepBytes = 0;
    for (Range part : unread) {
      if (!object.isDamaged()) {
        blocks.addAll(object.scrub(part.offset(), (int) (part.length() / Limits.BLOCK_BYTES)));
        stepBytes += part.narrowedTo(0, object.sizeBytes()).length();
      }
    }
    // A lost layer shows only when it is read.
    if (object.isDamaged()) {
      return new Found(Copy.DAMAGED);
    }
    boolean goesOn = !oneStep && step.end() < object.sizeBytes();
    List<Long> begun = new ArrayList<>(intents.within(key, step));
    begun.removeAll(blocks);
    sound &= blocks.isEmpty() && begun.isEmpty();
    long from = goesOn ? object.audit().nextToScrub(step.end()) : -1;
    return new Found(Copy.READ, unread, blocks, begun, from);
  }

  /**
   * A heal or a settling comes first. It compares only marked regions, so it may miss the block.
   */
  private void leave(long block) {
    sound = false;
    if (oneStep) {
      replica.scrub.onWrong(key, List.of(block));
      replica.scrub.onTried(key, block, Result.POSTPONED);
    }
    then.accept(oneStep && !failed);
  }

  private void restoreFile() {
    if (restored) {
      // It was damaged again meanwhile; the next scrub tries again.
      failed = true;
      then.accept(!failed);
      return;
    }
    restored = true;
    replica.scrub.onWrong(key, List.of(0L));
    replica.scrub.countRestores(1);
    new FileRestore(
            context,
            replica,
            key,
            result -> {
              replica.scrub.countRestores(-1);
              replica.scrub.onTried(key, 0, result);
              if (result == Result.REPAIRED) {
                look(0);
              } else {
                failed = true;
                then.accept(!failed);
              }
            })
        .start();
  }

  /** Repairs the next wrong block, or looks further. */
  private void repair() {
    Long block = wrong.poll();
    if (block != null) {
      new BlockRepair(block, /* writes= */ true).start();
    } else if (!unsynced.isEmpty()) {
      new BlockRepair(unsynced.remove(), /* writes= */ true).startWithOwnBytes();
    } else if (next < 0 && metUnsynced && !oneStep) {
      // Relatives go by the stored map, which must not be older than the one that was read.
      ObjectTask.sync(
          context,
          key,
          code -> {
            sound &= code.isOk();
            then.accept(!failed);
          });
    } else if (next < 0) {
      then.accept(!failed);
    } else {
      long from = next;
      pace.after(from, () -> look(from));
    }
  }

  private static boolean isSelfChecked(byte[] block) {
    return Integer.toUnsignedLong(Checksums.crc32c(block)) == SELF_CHECKED_SUM;
  }

  /** Repairs one block. Confined to the control agent. */
  private final class BlockRepair {
    private final long block;
    private final ArrayDeque<Source> sources = new ArrayDeque<>();
    private final List<ByteBuffer> unchecked = new ArrayList<>();
    private final boolean writes;
    private int rounds;
    private long epoch;

    /** What holds if this round repairs nothing. */
    private Result failure = Result.LOST;

    /**
     * @param writes false only finds out whether the block is lost
     */
    BlockRepair(long block, boolean writes) {
      this.writes = writes;
      this.block = block;
    }

    void start() {
      replica.view().others().forEach(member -> sources.add(new Source(member, false)));
      if (context.disk(key.inode()).healRules().takesBlocksFromAnyCopy()) {
        replica.view().reachable().forEach(member -> sources.add(new Source(member, true)));
      }
      rounds++;
      unchecked.clear();
      epoch = replica.view().epoch();
      failure = Result.LOST;
      tryNext();
    }

    /** Asks the other members only if the block has become wrong. */
    void startWithOwnBytes() {
      ObjectTask.run(
          context,
          key,
          new Range(block * Limits.BLOCK_BYTES, (block + 1) * Limits.BLOCK_BYTES),
          object -> object.audit().rewriteBlock(block),
          (done, _) -> {
            if (Boolean.TRUE.equals(done)) {
              onWritten(true);
            } else {
              start();
            }
          });
    }

    private void tryNext() {
      Source source = sources.poll();
      if (source != null) {
        pull(source);
      } else if (rounds < ROUNDS_MAX && !replica.view().others().isEmpty()) {
        context.control().schedule(PAUSE_NS, this::start);
      } else {
        failed = true;
        replica.scrub.onTried(key, block, failure);
        repair();
      }
    }

    private void pull(Source source) {
      PullObject.Builder pull =
          PullObject.newBuilder()
              .setSet(key.set())
              .setInode(key.inode())
              .setOffset(block * Limits.BLOCK_BYTES)
              .setLength(Limits.BLOCK_BYTES)
              .setUnchecked(source.unchecked());
      String address = replica.view().address(source.member());
      FileRestore.ask(context, address, pull, (reply, bytes) -> onPulled(source, reply, bytes));
    }

    private void onPulled(Source source, Reply reply, byte[] bytes) {
      if (!source.unchecked() && !FileRestore.saysDamaged(reply)) {
        failure = Result.POSTPONED;
      }
      boolean usable =
          Replies.isOk(reply)
              && bytes.length <= Limits.BLOCK_BYTES
              && !(source.unchecked() && isSelfChecked(bytes));
      if (!usable || !writes) {
        tryNext();
        return;
      }
      boolean settledThere = !source.unchecked() && !reply.getObjectState().getDirty();
      if (source.unchecked()) {
        unchecked.add(ByteBuffer.wrap(bytes));
      }
      boolean hasQuorum =
          failure == Result.LOST
              && BlockQuorum.isReached(replica.view().config(), unchecked, ByteBuffer.wrap(bytes));
      ObjectTask.run(
          context,
          key,
          object -> {
            Replica.View view = replica.view();
            boolean current = hasQuorum || (settledThere && object.marks().isSettled());
            if (current && view.isReader() && view.epoch() == epoch) {
              object.audit().learnIfUnreadable(block, ByteBuffer.wrap(bytes));
              // Under a mark, that would remove the void checksums that a vote may need.
              if (object.marks().isSettled()) {
                object.storeSums();
              }
            }
            intents.begin(key, block);
            return object.audit().restoreBlockSafely(block, ByteBuffer.wrap(bytes));
          },
          (done, _) -> onWritten(Boolean.TRUE.equals(done)));
    }

    private void onWritten(boolean done) {
      if (!done) {
        tryNext();
        return;
      }
      RareBranch.SCRUB_REPAIRS_BLOCK.reach();
      ObjectTask.sync(
          context,
          key,
          synced ->
              ObjectTask.run(
                  context,
                  key,
                  object -> synced.isOk() && tryEndIntent(object),
                  (ended, _) -> onEnded(Boolean.TRUE.equals(ended))));
    }

    /** Runs on the disk agent. Another repair of this block may have failed since the sync. */
    private boolean tryEndIntent(StoredObject object) throws IOException {
      if (object.isLost()) {
        return false;
      }
      intents.end(key, block);
      return true;
    }

    private void onEnded(boolean durable) {
      failed |= !durable;
      replica.scrub.onTried(key, block, durable ? Result.REPAIRED : Result.POSTPONED);
      repair();
    }
  }
}
