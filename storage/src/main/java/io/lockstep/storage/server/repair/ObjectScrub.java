package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.MemberMode;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.ObjectTask;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.ObjectKey;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.PullObject;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.zip.CRC32C;

/**
 * Compares one object with its checksums, and repairs wrong blocks from other members: first from
 * whole copies in step, then from any copy (I14).
 *
 * <p>The checksum decides which copy is right: bytes of another member are written only if they
 * match it. So this needs no lease, and writes of clients may go on. {@link FileRestore} handles a
 * missing or cut file.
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

  /** What a step found; the offset of the next step, or -1 at the end of the object. */
  private record Found(Copy copy, List<Long> wrong, long next) {}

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
  private final Pace pace;
  private final Consumer<Boolean> then;
  private final ArrayDeque<Long> wrong = new ArrayDeque<>();
  private long next;
  private boolean restored;
  private boolean oneStep;
  private boolean failed;

  /**
   * @param then called at the end; false = something is wrong and could not be repaired, or a scrub
   *     has left a part out
   */
  ObjectScrub(
      DaemonContext context, Replica replica, long inode, Pace pace, Consumer<Boolean> then) {
    this.context = context;
    this.replica = replica;
    this.key = new ObjectKey(replica.set, inode);
    this.pace = pace;
    this.then = then;
  }

  /** Reads from this offset to the end. */
  void start(long offset) {
    look(offset);
  }

  /** Handles only the step that begins with this block. */
  void startAt(long block) {
    oneStep = true;
    look(block * Limits.BLOCK_BYTES);
  }

  private void look(long offset) {
    // A member that is being healed gets everything from the others anyway.
    if (replica.isLost() || replica.view().mode() != MemberMode.RW) {
      then.accept(oneStep && !failed);
      return;
    }
    ObjectTask.run(
        context,
        key,
        object -> {
          if (!object.marks().tombstone() && object.isLost()) {
            return new Found(Copy.UNTRUSTED, List.of(), -1);
          }
          if (object.marks().tombstone() || !object.marks().present()) {
            return new Found(Copy.READ, List.of(), -1);
          }
          object.refresh();
          List<Long> blocks = object.isDamaged() ? List.of() : object.scrub(offset, STEP_BLOCKS);
          // A lost layer shows only when it is read.
          if (object.isDamaged()) {
            return new Found(Copy.DAMAGED, List.of(), -1);
          }
          long end = offset + STEP_BYTES;
          return new Found(
              Copy.READ,
              blocks,
              !oneStep && end < object.sizeBytes() ? object.audit().nextToScrub(end) : -1);
        },
        (found, code) -> {
          if (found == null) {
            failed = true;
            if (code == ErrorCode.IO_ERROR || code == ErrorCode.CORRUPT) {
              replica.scrub.onRepaired(key, offset / Limits.BLOCK_BYTES, false);
            }
            replica.scrub.onProblem("object " + key + " cannot be read: " + code);
            then.accept(!failed);
          } else if (found.copy() == Copy.UNTRUSTED) {
            then.accept(oneStep && !failed);
          } else if (found.copy() == Copy.DAMAGED) {
            restoreFile();
          } else {
            replica.scrub.onWrong(key, found.wrong());
            wrong.addAll(found.wrong());
            next = found.next();
            long skipped = Math.max(0, next - offset - STEP_BYTES);
            replica.scrub.onBytes(skipped);
            repair();
          }
        });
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
            done -> {
              replica.scrub.countRestores(-1);
              replica.scrub.onRepaired(key, 0, done);
              if (done) {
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
      new BlockRepair(block).start();
    } else if (next < 0) {
      then.accept(!failed);
    } else {
      long from = next;
      pace.after(from, () -> look(from));
    }
  }

  private static boolean isSelfChecked(byte[] block) {
    CRC32C crc = new CRC32C();
    crc.update(block);
    return crc.getValue() == SELF_CHECKED_SUM;
  }

  /** Repairs one block. Confined to the control agent. */
  private final class BlockRepair {
    private final long block;
    private final ArrayDeque<Source> sources = new ArrayDeque<>();
    private int rounds;

    BlockRepair(long block) {
      this.block = block;
    }

    void start() {
      replica.view().others().forEach(member -> sources.add(new Source(member, false)));
      if (context.disk(key.inode()).healRules().takesBlocksFromAnyCopy()) {
        replica.view().reachable().forEach(member -> sources.add(new Source(member, true)));
      }
      rounds++;
      tryNext();
    }

    private void tryNext() {
      Source source = sources.poll();
      if (source != null) {
        pull(source);
      } else if (rounds < ROUNDS_MAX && !replica.view().others().isEmpty()) {
        context.control().schedule(PAUSE_NS, this::start);
      } else {
        failed = true;
        replica.scrub.onRepaired(key, block, false);
        repair();
      }
    }

    private void pull(Source source) {
      PullObject pull =
          PullObject.newBuilder()
              .setSet(key.set())
              .setInode(key.inode())
              .setOffset(block * Limits.BLOCK_BYTES)
              .setLength(Limits.BLOCK_BYTES)
              .setUnchecked(source.unchecked())
              .build();
      context
          .peers()
          .peer(replica.view().address(source.member()))
          .call(
              Request.newBuilder().setPullObject(pull).build(),
              context.options().callTimeoutNs(),
              (reply, payload) -> {
                byte[] bytes = payload.toByteArray();
                payload.release();
                boolean usable =
                    Replies.isOk(reply)
                        && bytes.length <= Limits.BLOCK_BYTES
                        && !(source.unchecked() && isSelfChecked(bytes));
                context.toControl(() -> onPulled(usable, bytes));
              });
    }

    private void onPulled(boolean usable, byte[] bytes) {
      if (!usable) {
        tryNext();
        return;
      }
      ObjectTask.run(
          context,
          key,
          object -> object.audit().restoreBlock(block, ByteBuffer.wrap(bytes)),
          (done, code) -> {
            if (done != null && done) {
              RareBranch.SCRUB_REPAIRS_BLOCK.reach();
              ObjectTask.sync(
                  context,
                  key,
                  synced -> {
                    failed |= !synced.isOk();
                    replica.scrub.onRepaired(key, block, synced.isOk());
                    repair();
                  });
            } else {
              tryNext();
            }
          });
    }
  }
}
