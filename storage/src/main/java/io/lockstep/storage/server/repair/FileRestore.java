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
import io.lockstep.wire.Calls;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.PullObject;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.function.Consumer;

/**
 * Copies a file that is missing or cut from another member in step. The copy is made beside it and
 * takes its place when it is whole, so a crash leaves one of the two. A client that writes
 * meanwhile is refused, and this member is then healed like any other that misses a write.
 *
 * <p>Confined to the control agent, but for the copying.
 */
final class FileRestore {
  private final DaemonContext context;
  private final Replica replica;
  private final ObjectKey key;
  private final Consumer<Boolean> then;
  private final Path fresh;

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

  /** Copies from the first member that has the whole object. Runs on an I/O thread. */
  private boolean copy(Replica.View view, long size) {
    for (int source : view.others()) {
      try {
        copy(view.address(source), size);
        return true;
      } catch (IOException e) {
        context.toControl(
            () -> replica.scrub.onProblem("object " + key + ": " + IoReason.withFile(e)));
      } catch (Outcome e) {
        context.toControl(() -> replica.scrub.onProblem("object " + key + ": " + e.getMessage()));
      }
    }
    return false;
  }

  private void copy(String address, long size) throws IOException, Outcome {
    Files.createDirectories(fresh.getParent());
    try (FileChannel target =
        FileChannel.open(
            fresh,
            StandardOpenOption.CREATE,
            StandardOpenOption.TRUNCATE_EXISTING,
            StandardOpenOption.WRITE)) {
      for (long at = 0; at < size; at += Limits.PAYLOAD_BYTES_MAX) {
        int length = (int) Math.min(Limits.PAYLOAD_BYTES_MAX, size - at);
        byte[] bytes = pull(address, at, length);
        if (bytes.length < length) {
          throw new IOException(
              "the copy at " + address + " has " + (at + bytes.length) + " bytes");
        }
        if (!isZero(bytes) || at + length == size) {
          if (!context.space().tryTake(length, context.nowNs())) {
            throw new Outcome(ErrorCode.NO_SPACE, "the disk of this member is full");
          }
          target.write(ByteBuffer.wrap(bytes), at);
        }
      }
      target.force(true);
    }
  }

  private byte[] pull(String address, long offset, int length) throws Outcome {
    PullObject pull =
        PullObject.newBuilder()
            .setSet(key.set())
            .setInode(key.inode())
            .setOffset(offset)
            .setLength(length)
            .build();
    Calls.Answer answer =
        Calls.await(
            context.peers().peer(address),
            Request.newBuilder().setPullObject(pull).build(),
            Payload.EMPTY,
            context.options().callTimeoutNs());
    byte[] bytes = answer.payload().toByteArray();
    answer.payload().release();
    return bytes;
  }

  private static boolean isZero(byte[] bytes) {
    for (byte each : bytes) {
      if (each != 0) {
        return false;
      }
    }
    return true;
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
