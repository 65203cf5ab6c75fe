package io.lockstep.metadata.raft;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Limits;
import io.lockstep.wire.Payload;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.ReadCheckpoint;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;

/**
 * Lets other masters and backups copy the newest checkpoint of this master.
 *
 * <p>Each request pins the checkpoint for a minute, so a reader that goes on keeps it, and one that
 * disappears does not. Confined to its agent.
 */
public final class CheckpointServer implements RequestHandler {
  /** The requests that it serves. */
  public static final Set<BodyCase> KINDS =
      Set.of(BodyCase.OPEN_CHECKPOINT, BodyCase.READ_CHECKPOINT);

  static final long PIN_NS = TimeUnit.MINUTES.toNanos(1);
  private static final long STEP_PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(1);

  private final Checkpoints checkpoints;
  private final Supplier<CompletableFuture<?>> takeCheckpoint;
  private final Agent agent;
  private final Map<TermIndex, Agent.Timer> pins = new HashMap<>();

  /** Of the checkpoint that was asked for last. */
  private @Nullable CheckpointManifest manifest;

  /**
   * Whether a reader was told to ask again for that one. A newer checkpoint does not replace it.
   */
  private boolean awaited;

  /**
   * Whether a reader has begun to copy. The next one gets a new manifest: the files may have rotted
   * since.
   */
  private boolean wasRead;

  /**
   * @param takeCheckpoint starts taking a checkpoint; its future completes when there is one
   */
  CheckpointServer(
      Checkpoints checkpoints, Supplier<CompletableFuture<?>> takeCheckpoint, Agent agent) {
    this.checkpoints = checkpoints;
    this.takeCheckpoint = takeCheckpoint;
    this.agent = agent;
  }

  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    payload.release();
    boolean accepted =
        agent.execute(() -> {
          if (request.hasOpenCheckpoint()) {
            open(request.getOpenCheckpoint().getMinIndex(), responder);
          } else {
            read(request.getReadCheckpoint(), responder);
          }
        });
    if (!accepted) {
      responder.fail(ErrorCode.BUSY, "this master has too many requests for checkpoints");
    }
  }

  private void open(long minIndex, Responder responder) {
    if (awaited
        && has(manifest.checkpoint(), minIndex)
        && pins.containsKey(manifest.checkpoint().termIndex())) {
      describe(manifest.checkpoint(), responder);
      return;
    }
    Checkpoint newest = checkpoints.newest();
    if (minIndex == 0 || has(newest, minIndex)) {
      describe(newest, responder);
      return;
    }
    takeCheckpoint
        .get()
        .whenComplete((_, _) -> agent.schedule(0, () -> openTaken(minIndex, responder)));
  }

  private void openTaken(long minIndex, Responder responder) {
    Checkpoint newest = checkpoints.newest();
    IOException failure = checkpoints.failure();
    if (has(newest, minIndex)) {
      describe(newest, responder);
    } else if (failure != null) {
      responder.fail(
          ErrorCode.IO_ERROR,
          "this master cannot take a checkpoint: " + IoReason.withFile(failure));
    } else {
      responder.fail(
          ErrorCode.BUSY,
          "this master has no checkpoint with entry "
              + minIndex
              + (newest == null ? "" : ", only one up to " + newest.getIndex()));
    }
  }

  private static boolean has(Checkpoint checkpoint, long index) {
    return checkpoint != null && checkpoint.getIndex() >= index;
  }

  private void describe(Checkpoint newest, Responder responder) {
    if (newest == null || pin(newest.termIndex()) == null) {
      responder.fail(ErrorCode.NOT_FOUND, "this master has no checkpoint");
      return;
    }
    try {
      if (manifest == null || !manifest.checkpoint().equals(newest) || wasRead) {
        wasRead = false;
        manifest = new CheckpointManifest(newest);
        readOn(manifest);
      }
      manifest.step();
      awaited = !manifest.isWhole();
      responder.reply(manifest.reply());
    } catch (IOException e) {
      awaited = false;
      checkpoints.health().onFailure(e);
      responder.fail(ErrorCode.IO_ERROR, "cannot read a checkpoint: " + IoReason.withFile(e));
    }
  }

  /** Does the steps in the background. Other requests are served between them. */
  private void readOn(CheckpointManifest begun) {
    agent.schedule(
        STEP_PAUSE_NS,
        () -> {
          try {
            if (manifest == begun && !begun.isWhole()) {
              begun.step();
              readOn(begun);
            }
          } catch (IOException _) {
            // The next request repeats the step, and gets the reason.
          }
        });
  }

  private void read(ReadCheckpoint request, Responder responder) {
    TermIndex at = TermIndex.valueOf(request.getTerm(), request.getIndex());
    int length = request.getLength();
    if (!CheckpointFiles.isPlain(request.getFile())
        || request.getOffset() < 0
        || length <= 0
        || length > Limits.PAYLOAD_BYTES_MAX) {
      responder.fail(ErrorCode.BAD_REQUEST, "no such part of a checkpoint");
      return;
    }
    Path checkpoint = pin(at);
    if (checkpoint == null) {
      responder.fail(ErrorCode.NOT_FOUND, "this master no longer has the checkpoint " + at);
      return;
    }
    wasRead = !awaited;
    Path file = checkpoint.resolve(request.getFile());
    try {
      responder.reply(Reply.getDefaultInstance(), part(file, request.getOffset(), length));
    } catch (IOException e) {
      responder.fail(ErrorCode.IO_ERROR, "cannot read a checkpoint: " + IoReason.withFile(e));
    }
  }

  /** The bytes of one part; fewer at the end of the file. */
  private static Payload part(Path file, long offset, int length) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(length);
    try (FileChannel in = FileChannel.open(file, StandardOpenOption.READ)) {
      while (bytes.hasRemaining() && in.read(bytes, offset + bytes.position()) >= 0) {
        // A read may return less than was asked for.
      }
    }
    return Payload.of(bytes.flip());
  }

  /** Keeps the checkpoint for a minute from now. Returns its directory, or null if it is gone. */
  private Path pin(TermIndex at) {
    Checkpoint found = checkpoints.pin(at);
    if (found == null) {
      return null;
    }
    Agent.Timer former = pins.put(at, agent.schedule(PIN_NS, () -> unpin(at)));
    if (former != null) {
      former.cancel();
    }
    return found.path();
  }

  private void unpin(TermIndex at) {
    pins.remove(at);
    checkpoints.unpin(at);
  }
}
