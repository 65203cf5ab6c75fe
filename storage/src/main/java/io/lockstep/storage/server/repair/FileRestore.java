package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.ObjectTask;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.store.ObjectKey;
import io.lockstep.storage.store.SparseFile;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.PullObject;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Restores a file that is missing or cut. Its own blocks stay if they match their checksums (I14),
 * and the others come from any member in step. The copy is made beside it and takes its place when
 * it is whole, so a crash leaves one of the two. A client that writes meanwhile is refused, and
 * this member is then healed like any other that misses a write.
 *
 * <p>Confined to the control agent, but for the copying.
 */
final class FileRestore {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int STEP_BYTES = Limits.PAYLOAD_BYTES_MAX;

  private final DaemonContext context;
  private final Replica replica;
  private final ObjectKey key;
  private final Consumer<Boolean> then;
  private final Path fresh;

  /** The last one that has delivered comes first. */
  private final ArrayDeque<Integer> sources = new ArrayDeque<>();

  /** Up to here, a source has reported a hole. */
  private long holeEnd;

  /**
   * @param then learns whether the file is whole again
   */
  FileRestore(DaemonContext context, Replica replica, ObjectKey key, Consumer<Boolean> then) {
    this.context = context;
    this.replica = replica;
    this.key = key;
    this.then = then;
    Path file = context.directories().object(key);
    this.fresh = file.resolveSibling(file.getFileName() + ".restored");
  }

  void start() {
    Replica.View view = replica.view();
    sources.addAll(view.others());
    ObjectTask.run(
        context,
        key,
        object -> object.marks(),
        (marks, code) -> {
          boolean accepted =
              marks != null && context.onIo(() -> onCopied(view, marks, copy(view, marks.size())));
          if (!accepted) {
            then.accept(false);
          }
        });
  }

  /** Runs on an I/O thread. */
  private boolean copy(Replica.View view, long size) {
    try {
      Files.createDirectories(fresh.getParent());
      Files.deleteIfExists(fresh);
      try (SparseFile target = new SparseFile(fresh, size)) {
        for (long at = 0; at < size; at += STEP_BYTES) {
          copyStep(view, target, at, Math.min(size, at + STEP_BYTES));
        }
        target.sync();
      }
      return true;
    } catch (IOException e) {
      context.toControl(
          () -> replica.scrub.onProblem("object " + key + ": " + IoReason.withFile(e)));
    } catch (Outcome e) {
      context.toControl(() -> replica.scrub.onProblem("object " + key + ": " + e.getMessage()));
    }
    return false;
  }

  private void copyStep(Replica.View view, SparseFile target, long offset, long end)
      throws IOException, Outcome {
    NavigableMap<Long, byte[]> own = soundBlocks(offset, end);
    long at = offset;
    while (at < end) {
      byte[] bytes = own.get(at);
      long to =
          bytes != null
              ? Math.min(end, at + BLOCK)
              : Objects.requireNonNullElse(own.higherKey(at), end);
      if (bytes == null && to > holeEnd) {
        bytes = pull(view, at, (int) (to - at));
      }
      if (bytes != null) {
        long written =
            target.write(ByteBuffer.wrap(bytes, 0, (int) Math.min(bytes.length, to - at)), at);
        if (written > 0 && !context.space().tryTake(written, context.nowNs())) {
          throw new Outcome(ErrorCode.NO_SPACE, "the disk of this member is full");
        }
      }
      at = to;
    }
  }

  private NavigableMap<Long, byte[]> soundBlocks(long offset, long end) throws Outcome {
    CompletableFuture<NavigableMap<Long, byte[]>> found = new CompletableFuture<>();
    ObjectTask.run(
        context,
        key,
        object -> object.audit().soundBlocks(offset, end),
        (blocks, code) -> found.complete(blocks));
    NavigableMap<Long, byte[]> blocks =
        found
            .completeOnTimeout(null, context.options().callTimeoutNs(), TimeUnit.NANOSECONDS)
            .join();
    if (blocks == null) {
      throw new Outcome(ErrorCode.BUSY, "the disk is too busy to restore it");
    }
    return blocks;
  }

  private byte[] pull(Replica.View view, long offset, int length) throws Outcome {
    Outcome failure = new Outcome(ErrorCode.CORRUPT, "no other member is in step");
    for (int tries = sources.size(); tries > 0; tries--) {
      try {
        return pull(view.address(sources.getFirst()), offset, length);
      } catch (Outcome e) {
        failure = e;
        sources.add(sources.remove());
      }
    }
    throw failure;
  }

  private byte[] pull(String address, long offset, int length) throws Outcome {
    PullObject pull =
        PullObject.newBuilder()
            .setSet(key.set())
            .setInode(key.inode())
            .setOffset(offset)
            .setLength(length)
            .setTellsHole(true)
            .build();
    Calls.Answer answer =
        Calls.await(
            context.peers().peer(address),
            Request.newBuilder().setPullObject(pull).build(),
            Payload.EMPTY,
            context.options().callTimeoutNs());
    byte[] bytes = answer.payload().toByteArray();
    answer.payload().release();
    if (bytes.length < length) {
      throw new Outcome(
          ErrorCode.CORRUPT,
          "the copy at " + address + " has " + (offset + bytes.length) + " bytes");
    }
    holeEnd = answer.reply().getObjectState().getHoleEnd();
    return bytes;
  }

  /** Takes the copy, unless the object or the configuration has changed meanwhile. */
  private void onCopied(Replica.View view, ObjectMarks marks, boolean whole) {
    if (!whole) {
      discard();
      return;
    }
    ObjectTask.run(
        context,
        key,
        object -> {
          boolean same =
              object.isDamaged()
                  && object.marks().equals(marks)
                  && replica.view().epoch() == view.epoch();
          if (same) {
            object.replaceFile(fresh);
          }
          return same;
        },
        (done, code) -> {
          if (done != null && done) {
            then.accept(true);
          } else if (!context.onIo(this::discard)) {
            then.accept(false);
          }
        });
  }

  /** Deletes a copy that was not taken, and reports the failure. Runs on an I/O thread. */
  private void discard() {
    try {
      Files.deleteIfExists(fresh);
    } catch (IOException e) {
      context.toControl(
          () -> replica.scrub.onProblem("object " + key + ": " + IoReason.withFile(e)));
    }
    context.toControl(() -> then.accept(false));
  }
}
