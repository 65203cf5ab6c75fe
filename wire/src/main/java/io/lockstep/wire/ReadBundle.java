package io.lockstep.wire;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.wire.message.ReadObject;
import io.lockstep.wire.message.ReadObjectsReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Unpacks a bundle of reads, and its answer. Each read is executed as if it had come alone, and
 * fails alone. Immutable.
 */
public final class ReadBundle {
  private static final int FAILED = -1;

  private ReadBundle() {}

  /**
   * Gives the reads of a bundle to the handler, and answers when it has answered all. Refuses a
   * malformed bundle with BAD_REQUEST.
   *
   * @param payload released here
   */
  public static void unpack(
      Request bundle, Payload payload, Responder responder, RequestHandler handler) {
    payload.release();
    List<ReadObject> reads = bundle.getReadObjects().getReadsList();
    long bytes = reads.stream().mapToLong(read -> Integer.toUnsignedLong(read.getLength())).sum();
    if (reads.isEmpty() || reads.size() > Limits.AHEAD_MAX || bytes > Limits.PAYLOAD_BYTES_MAX) {
      String found = "a bundle of %d reads and %d bytes; expected 1 to %d reads and up to %d bytes";
      responder.fail(
          ErrorCode.BAD_REQUEST,
          found.formatted(reads.size(), bytes, Limits.AHEAD_MAX, Limits.PAYLOAD_BYTES_MAX));
      return;
    }
    Gather<Optional<byte[]>> results = new Gather<>(reads.size(), all -> answer(responder, all));
    for (int i = 0; i < reads.size(); i++) {
      Request read = bundle.toBuilder().setReadObject(reads.get(i)).build();
      handler.onRequest(read, Payload.EMPTY, new Part(responder.peer(), results.part(i)));
    }
  }

  private record Part(PeerIdentity peer, Consumer<Optional<byte[]>> then) implements Responder {
    @Override
    public void reply(Reply reply, Payload payload) {
      byte[] bytes = payload.toByteArray();
      payload.release();
      then.accept(Replies.isOk(reply) ? Optional.of(bytes) : Optional.empty());
    }
  }

  private static void answer(Responder responder, List<Optional<byte[]>> results) {
    ReadObjectsReply.Builder reply = ReadObjectsReply.newBuilder();
    results.forEach(result -> reply.addLengths(result.map(bytes -> bytes.length).orElse(FAILED)));
    ByteBuffer all =
        ByteBuffer.allocate(reply.getLengthsList().stream().mapToInt(n -> Math.max(0, n)).sum());
    results.forEach(result -> result.ifPresent(all::put));
    responder.reply(Reply.newBuilder().setReadObjects(reply).build(), Payload.of(all.array()));
  }

  /**
   * The bytes of the reads that have succeeded, by their index in the bundle.
   *
   * @param payload released here
   */
  public static Map<Integer, byte[]> results(Reply reply, Payload payload) {
    ByteBuffer all = ByteBuffer.wrap(payload.toByteArray());
    payload.release();
    Map<Integer, byte[]> results = new HashMap<>();
    List<Integer> lengths = reply.getReadObjects().getLengthsList();
    for (int i = 0; i < lengths.size() && lengths.get(i) <= all.remaining(); i++) {
      if (lengths.get(i) >= 0) {
        byte[] bytes = new byte[lengths.get(i)];
        all.get(bytes);
        results.put(i, bytes);
      }
    }
    return results;
  }
}
