package io.lockstep.tools.cluster;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.wire.Payload;
import io.lockstep.wire.RequestFilter;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.ReplyPart;
import io.lockstep.wire.message.Request;
import java.security.SecureRandom;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Lets a master answer commands with more than a frame holds, such as the status of thousands of
 * replica sets. The master encodes such an answer once and keeps it, and the command fetches it in
 * parts. So all parts show the same moment. Guarded by its own lock.
 */
public final class LongReplies implements RequestFilter {
  private static final int PART_BYTES = Limits.HEADER_BYTES_MAX / 2;

  /** Beyond this, the oldest answers are dropped: their commands have probably ended. */
  private static final long KEPT_BYTES_MAX = 32 << 20;

  /** Sends one request to the leading master. */
  interface Asker {
    Reply ask(Request request) throws Outcome;
  }

  private final RequestHandler master;
  private final SecureRandom ids = new SecureRandom();
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Long, ByteString> kept = new LinkedHashMap<>();

  public LongReplies(RequestHandler master) {
    this.master = master;
  }

  /**
   * The side of the command. It begins again if the master has changed, or has dropped the answer.
   */
  static Reply fetch(Request request, Asker asker) throws Outcome {
    ByteString whole = ByteString.EMPTY;
    ReplyPart.Builder wanted = ReplyPart.newBuilder();
    ReplyPart part;
    do {
      Reply reply = asker.ask(request.toBuilder().setPart(wanted).build());
      if (!reply.hasPart()) {
        return reply;
      }
      part = reply.getPart();
      whole = part.getOffset() == 0 ? part.getContent() : whole.concat(part.getContent());
      wanted.setId(part.getId()).setOffset(whole.size());
    } while (!part.getLast());
    try {
      return Reply.parseFrom(whole);
    } catch (InvalidProtocolBufferException e) {
      throw new Outcome(ErrorCode.CORRUPT, "the master's answer cannot be read: " + e.getMessage());
    }
  }

  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    if (!request.hasPart()) {
      master.onRequest(request, payload, responder);
      return;
    }
    Reply next = part(request.getPart().getId(), request.getPart().getOffset());
    if (next == null) {
      master.onRequest(request.toBuilder().clearPart().build(), payload, splitting(responder));
    } else {
      payload.release();
      responder.reply(next);
    }
  }

  private Responder splitting(Responder responder) {
    return responder.through((reply, payload) ->
        responder.reply(
            reply.getSerializedSize() > PART_BYTES ? keep(reply.toByteString()) : reply, payload));
  }

  /** Returns the first part. Its id cannot be guessed, so only the asker gets the others. */
  private Reply keep(ByteString whole) {
    long id = ids.nextLong() | 1;
    synchronized (lock) {
      while (kept.values().stream().mapToLong(ByteString::size).sum() > KEPT_BYTES_MAX) {
        kept.remove(kept.keySet().iterator().next());
      }
      kept.put(id, whole);
      return part(id, 0);
    }
  }

  /** Null if there is no such part. */
  private Reply part(long id, int offset) {
    synchronized (lock) {
      ByteString whole = kept.get(id);
      if (whole == null || offset < 0 || offset >= whole.size()) {
        return null;
      }
      int end = Math.min(whole.size(), offset + PART_BYTES);
      boolean last = end == whole.size();
      if (last) {
        kept.remove(id);
      }
      return Reply.newBuilder()
          .setPart(
              ReplyPart.newBuilder()
                  .setId(id)
                  .setOffset(offset)
                  .setContent(whole.substring(offset, end))
                  .setLast(last))
          .build();
    }
  }

  @Override
  public RequestHandler next() {
    return master;
  }
}
