package io.lockstep.storage.server.repair;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.Room;
import io.lockstep.storage.files.SparseFile;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.ObjectTask;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.disk.ScrubState.Result;
import io.lockstep.storage.store.DiskSpace;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.PullObject;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Restores a file that is missing or cut. Its own blocks stay if they match their checksums (I14),
 * and the others come from any member in step. The copy is made beside it and takes its place when
 * it is whole, so a crash leaves one of the two. A client that writes meanwhile is refused, and
 * this member is then healed like any other that misses a write.
 *
 * <p>It goes in steps of one payload, and no thread waits for another member. Confined to the
 * control agent, which lends it to an I/O thread for each write.
 */
final class FileRestore {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int STEP_BYTES = Limits.PAYLOAD_BYTES_MAX;

  private interface DiskWork {
    void run() throws IOException, Outcome;
  }

  private final DaemonContext context;
  private final Replica replica;
  private final Replica.View view;
  private final ObjectKey key;
  private final Consumer<Result> then;
  private final Path fresh;

  /** The last one that has delivered comes first. */
  private final ArrayDeque<Integer> sources = new ArrayDeque<>();

  /** Up to here, a source has reported a hole. */
  private long holeEnd;

  private Result failure = Result.POSTPONED;

  /** Whether a source has not said if it has the bytes that are asked for now. */
  private boolean unanswered;

  private ObjectMarks marks = ObjectMarks.NONE;
  private @Nullable SparseFile target;

  /**
   * @param then learns whether the file is whole again
   */
  FileRestore(DaemonContext context, Replica replica, ObjectKey key, Consumer<Result> then) {
    this.context = context;
    this.replica = replica;
    this.view = replica.view();
    this.key = key;
    this.then = then;
    Path file = context.directories().object(key);
    this.fresh = file.resolveSibling(file.getFileName() + ".restored");
  }

  void start() {
    sources.addAll(view.others());
    onObject(
        Range.NONE,
        StoredObject::marks,
        found -> {
          marks = found;
          onIo(this::create, () -> step(0));
        });
  }

  private void create() throws IOException {
    Files.createDirectories(fresh.getParent());
    Files.deleteIfExists(fresh);
    target = new SparseFile(fresh, marks.size());
  }

  private void step(long offset) {
    if (offset >= marks.size()) {
      onIo(target::sync, this::take);
      return;
    }
    long end = Math.min(marks.size(), offset + STEP_BYTES);
    onObject(
        new Range(offset, end),
        object -> object.audit().soundBlocks(offset, end),
        own -> fill(own, offset, end));
  }

  /** Fetches what the pieces lack from {@code offset} on, and then writes all of them. */
  private void fill(NavigableMap<Long, byte[]> pieces, long offset, long end) {
    long at = offset;
    while (pieces.containsKey(at)) {
      at += BLOCK;
    }
    if (at >= end || end <= holeEnd) {
      onIo(() -> write(pieces, end), () -> step(end));
      return;
    }
    Range gap = new Range(at, Objects.requireNonNullElse(pieces.higherKey(at), end));
    pull(
        gap,
        sources.size(),
        "no other member is in step",
        bytes -> {
          pieces.put(gap.offset(), bytes);
          fill(pieces, gap.end(), end);
        });
  }

  /**
   * @param cause why the last source has not delivered
   */
  private void pull(Range gap, int tries, String cause, Consumer<byte[]> onBytes) {
    if (tries == 0) {
      failure = unanswered ? Result.POSTPONED : Result.LOST;
      fail(cause);
      return;
    }
    String address = view.address(sources.getFirst());
    int length = (int) (gap.end() - gap.offset());
    PullObject.Builder pull =
        PullObject.newBuilder()
            .setSet(key.set())
            .setInode(key.inode())
            .setOffset(gap.offset())
            .setLength(length)
            .setTellsHole(true);
    ask(
        context,
        address,
        pull,
        (reply, bytes) -> {
          if (Replies.isOk(reply) && bytes.length == length) {
            holeEnd = reply.getObjectState().getHoleEnd();
            unanswered = false;
            onBytes.accept(bytes);
            return;
          }
          String cut =
              "the copy at " + address + " has " + (gap.offset() + bytes.length) + " bytes";
          unanswered |= !Replies.isOk(reply) && !saysDamaged(reply);
          sources.add(sources.remove());
          pull(gap, tries - 1, Replies.isOk(reply) ? cut : reply.getMessage(), onBytes);
        });
  }

  /** Whether a member has answered that its own copy is damaged there. */
  static boolean saysDamaged(Reply reply) {
    return Replies.code(reply) == ErrorCode.CORRUPT || Replies.code(reply) == ErrorCode.IO_ERROR;
  }

  /** Asks a member for bytes. The answer arrives on the control agent. */
  static void ask(
      DaemonContext context,
      String address,
      PullObject.Builder pull,
      BiConsumer<Reply, byte[]> onAnswer) {
    context
        .peers()
        .peer(address)
        .call(
            Request.newBuilder().setPullObject(pull).build(),
            context.options().callTimeoutNs(),
            (reply, payload) -> {
              byte[] bytes = payload.toByteArray();
              payload.release();
              context.toControl(() -> onAnswer.accept(reply, bytes));
            });
  }

  private void write(NavigableMap<Long, byte[]> pieces, long end) throws IOException, Outcome {
    for (Map.Entry<Long, byte[]> piece : pieces.entrySet()) {
      int length = (int) Math.min(piece.getValue().length, end - piece.getKey());
      long written = target.write(ByteBuffer.wrap(piece.getValue(), 0, length), piece.getKey());
      if (written > 0 && !context.space().tryTake(written, context.nowNs())) {
        throw context.space().refusal(Room.ofBytes(written), DiskSpace.full(), context.nowNs());
      }
    }
  }

  /** Takes the copy, unless the object or the configuration has changed meanwhile. */
  private void take() {
    onObject(
        Range.NONE,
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
        this::end);
  }

  private <T> void onObject(Range reads, ObjectTask.Step<T> step, Consumer<T> next) {
    ObjectTask.run(
        context,
        key,
        reads,
        step,
        (result, code) -> {
          if (result == null) {
            fail("the disk answers " + code);
          } else {
            next.accept(result);
          }
        });
  }

  private void onIo(DiskWork work, Runnable next) {
    Runnable task =
        () -> {
          try {
            work.run();
            context.toControl(next);
          } catch (IOException e) {
            context.toControl(() -> fail(IoReason.withFile(e)));
          } catch (Outcome e) {
            context.toControl(() -> fail(e.getMessage()));
          }
        };
    if (!context.onIo(task)) {
      end(false);
    }
  }

  private void fail(String cause) {
    note(cause);
    end(false);
  }

  private void note(String problem) {
    replica.scrub.onProblem("object " + key + ": " + problem);
  }

  private void end(boolean taken) {
    if (target != null) {
      target.close();
    }
    if (taken || !context.onIo(this::discard)) {
      then.accept(taken ? Result.REPAIRED : failure);
    }
  }

  /** Deletes a copy that was not taken, and reports the failure. Runs on an I/O thread. */
  private void discard() {
    try {
      Files.deleteIfExists(fresh);
    } catch (IOException e) {
      context.toControl(() -> note(IoReason.withFile(e)));
    }
    context.toControl(() -> then.accept(failure));
  }
}
