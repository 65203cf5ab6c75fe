package io.lockstep.wire;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.WriteObject;
import io.lockstep.wire.message.WriteObjects;
import io.lockstep.wire.message.WriteObjectsReply;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Consumer;

/**
 * Packs writes of several objects into one {@link WriteObjects} request, and unpacks it. Each write
 * is executed and answered as if it had come alone, so a bundle is not atomic. Immutable.
 */
public final class WriteBundle {
  /** The most writes in one bundle. */
  public static final int WRITES_MAX = 64;

  /** A write and its bytes. Immutable. */
  public record Part(WriteObject write, Payload payload) {}

  private WriteBundle() {}

  /** The request for these writes. */
  public static Request request(List<Part> parts) {
    WriteObjects.Builder bundle = WriteObjects.newBuilder();
    for (Part part : parts) {
      bundle.addPartsBuilder().setWrite(part.write).setLength(part.payload.sizeBytes());
    }
    return Request.newBuilder().setWriteObjects(bundle).build();
  }

  /** The payload of that request: a copy of all bytes. */
  public static Payload payload(List<Part> parts) {
    ByteBuffer all =
        ByteBuffer.allocate(parts.stream().mapToInt(part -> part.payload.sizeBytes()).sum());
    for (Part part : parts) {
      for (ByteBuffer bytes : part.payload.buffers()) {
        all.put(bytes);
      }
    }
    return Payload.of(all.array());
  }

  /** The reply to one write of a bundle. A failure of the whole is the reply to each. */
  public static Reply replyTo(int index, Reply whole) {
    if (!Replies.isOk(whole)) {
      return whole;
    }
    return index < whole.getWriteObjects().getRepliesCount()
        ? whole.getWriteObjects().getReplies(index)
        : Replies.failure(ErrorCode.IO_ERROR, "the answer to a bundle lacks write " + index);
  }

  /**
   * Gives the writes of a bundle to the handler, in their order, and answers when it has answered
   * all. Refuses a malformed bundle with BAD_REQUEST, before any write.
   *
   * @param payload released here
   */
  public static void unpack(
      Request bundle, Payload payload, Responder responder, RequestHandler handler) {
    List<WriteObjects.Part> parts = bundle.getWriteObjects().getPartsList();
    long bytes = parts.stream().mapToLong(part -> Integer.toUnsignedLong(part.getLength())).sum();
    if (parts.isEmpty() || parts.size() > WRITES_MAX || bytes != payload.sizeBytes()) {
      String found = "a bundle of %d writes and %d bytes; expected 1 to %d writes and %d bytes";
      responder.fail(
          ErrorCode.BAD_REQUEST,
          found.formatted(parts.size(), bytes, WRITES_MAX, payload.sizeBytes()));
      payload.release();
      return;
    }
    Gather<Reply> replies = new Gather<>(parts.size(), all -> answer(responder, all));
    int offset = 0;
    for (int i = 0; i < parts.size(); i++) {
      WriteObjects.Part part = parts.get(i);
      Request write = bundle.toBuilder().setWriteObject(part.getWrite()).build();
      Payload slice = new PayloadSlice(payload.retain(), offset, part.getLength());
      handler.onRequest(write, slice, partResponder(responder, replies.part(i)));
      offset += part.getLength();
    }
    payload.release();
  }

  private static Responder partResponder(Responder whole, Consumer<Reply> then) {
    return whole.through((reply, payload) -> {
      payload.release();
      then.accept(reply);
    });
  }

  private static void answer(Responder whole, List<Reply> replies) {
    WriteObjectsReply.Builder all = WriteObjectsReply.newBuilder().addAllReplies(replies);
    whole.reply(Reply.newBuilder().setWriteObjects(all).build());
  }
}
