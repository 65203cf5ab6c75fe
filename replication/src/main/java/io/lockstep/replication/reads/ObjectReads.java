package io.lockstep.replication.reads;

import io.lockstep.core.Outcome;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.members.Members;
import io.lockstep.replication.members.ReadRunner;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Payload;
import io.lockstep.wire.ReadBundle;
import io.lockstep.wire.message.ReadObject;
import io.lockstep.wire.message.ReadObjects;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SeekObject;
import io.lockstep.wire.message.SeekObjectReply;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongPredicate;

/**
 * Reads objects without a lease, for snapshots, and blocks the threads of callers. The caller finds
 * out whether somebody has written the object meanwhile, and whether the member was still in step.
 * Guarded by its concurrent map.
 */
public final class ObjectReads {
  private final MountSession session;
  private final Members members;

  /** By set, the newest epoch that the master has named. */
  private final Map<Long, Long> named = new ConcurrentHashMap<>();

  public ObjectReads(MountSession session, Members members) {
    this.session = session;
    this.members = members;
  }

  /**
   * Call this before a read, and pass the result the epoch that the master names after it. False
   * means that the member may have been out of step. Later reads then wait for that epoch.
   */
  public LongPredicate watchEpoch(long set) {
    long used = epochMin(set);
    return epoch -> {
      onEpochNamed(set, epoch);
      return epoch <= used;
    };
  }

  /** Later reads wait for this epoch. */
  public void onEpochNamed(long set, long epoch) {
    named.merge(set, epoch, Math::max);
  }

  private long epochMin(long set) {
    return Math.max(named.getOrDefault(set, 0L), members.configs().view(set).config().epoch());
  }

  /**
   * Reads at {@code offset} into the remaining bytes of {@code target}, at most {@link
   * io.lockstep.core.Limits#PAYLOAD_BYTES_MAX}. Returns the number of bytes: fewer than asked only
   * at the end of the object.
   */
  public int read(FileId object, long offset, ByteBuffer target) throws Outcome {
    return repeat(() -> readOnce(object, offset, target));
  }

  private int readOnce(FileId object, long offset, ByteBuffer target) throws Outcome {
    int length = target.remaining();
    CompletableFuture<Payload> answer = new CompletableFuture<>();
    ReadRunner runner =
        new ReadRunner(
            session,
            members,
            object,
            context ->
                Request.newBuilder()
                    .setReadObject(
                        ReadObject.newBuilder()
                            .setContext(context)
                            .setOffset(offset)
                            .setLength(length))
                    .build(),
            epochMin(object.set()),
            (code, reply, payload) -> {
              boolean wanted =
                  code.isOk()
                      ? answer.complete(payload)
                      : answer.completeExceptionally(new Outcome(code, reply.getMessage()));
              if (!wanted || !code.isOk()) {
                payload.release();
              }
            });
    session.run(runner::start);
    Payload bytes = session.await(answer);
    try {
      int before = target.position();
      for (ByteBuffer part : bytes.buffers()) {
        part.limit(Math.min(part.limit(), part.position() + target.remaining()));
        target.put(part);
      }
      return target.position() - before;
    } finally {
      bytes.release();
    }
  }

  /**
   * The first offset of data, or of a hole, from {@code offset} on; {@link Long#MAX_VALUE} = none.
   */
  public long seek(FileId object, long offset, boolean hole) throws Outcome {
    SeekObject.Builder seek = SeekObject.newBuilder().setOffset(offset).setHole(hole);
    SeekObjectReply found =
        ask(object, context -> Request.newBuilder().setSeekObject(seek.setContext(context)).build())
            .getSeekObject();
    return found.hasOffset() ? found.getOffset() : Long.MAX_VALUE;
  }

  /** Asks a question whose answer has no payload. */
  public Reply ask(FileId object, ReadRunner.Question question) throws Outcome {
    return repeat(() -> askOnce(object, question));
  }

  private Reply askOnce(FileId object, ReadRunner.Question question) throws Outcome {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    ReadRunner runner =
        new ReadRunner(
            session,
            members,
            object,
            question,
            epochMin(object.set()),
            (code, reply, payload) -> {
              payload.release();
              if (code.isOk()) {
                answer.complete(reply);
              } else {
                answer.completeExceptionally(new Outcome(code, reply.getMessage()));
              }
            });
    session.run(runner::start);
    return session.await(answer);
  }

  /** Reads whole objects, given with their sizes, in one message. Leaves out those that fail. */
  public Map<Long, byte[]> readAll(long set, Map<Long, Integer> sizes) throws Outcome {
    List<Long> inodes = List.copyOf(sizes.keySet());
    CompletableFuture<Map<Integer, byte[]>> answer = new CompletableFuture<>();
    ReadRunner runner =
        new ReadRunner(
            session,
            members,
            new FileId(inodes.getFirst(), set),
            context -> {
              ReadObjects.Builder bundle = ReadObjects.newBuilder();
              for (long inode : inodes) {
                bundle
                    .addReadsBuilder()
                    .setLength(sizes.get(inode))
                    .setContext(context)
                    .getContextBuilder()
                    .setInode(inode);
              }
              return Request.newBuilder().setReadObjects(bundle).build();
            },
            epochMin(set),
            (_, reply, payload) -> answer.complete(ReadBundle.results(reply, payload)));
    session.run(runner::start);
    Map<Long, byte[]> whole = new HashMap<>();
    session
        .await(answer)
        .forEach((index, bytes) -> {
          if (bytes.length == sizes.get(inodes.get(index))) {
            whole.put(inodes.get(index), bytes);
          }
        });
    return whole;
  }

  private interface Question<T> {
    T ask() throws Outcome;
  }

  private <T> T repeat(Question<T> question) throws Outcome {
    long deadlineNs = session.operationDeadlineNs();
    while (true) {
      try {
        return question.ask();
      } catch (Outcome e) {
        if (!session.tryAwaitRepeat(e.code(), deadlineNs)) {
          throw e;
        }
      }
    }
  }
}
