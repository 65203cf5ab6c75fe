package io.lockstep.metadata.server;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Gives the repeats of a command's request the answer to its first try. A command has no session,
 * so the log does not do that (P11), and a slow leader gets the request twice. Only the latest
 * answers are kept, and only in memory. Guarded by its own monitor.
 */
final class CommandReplyCache {
  private static final int ANSWERS_MAX = 64;

  @GuardedBy("this")
  private final Map<Long, CompletableFuture<Reply>> answers = new LinkedHashMap<>();

  /** Runs {@code serve} unless an earlier try has succeeded, or is still running. */
  void serveOnce(Request request, Responder responder, Consumer<Responder> serve) {
    long id = request.getOperator().getRequestId();
    CompletableFuture<Reply> own = new CompletableFuture<>();
    CompletableFuture<Reply> earlier = id == 0 ? null : putIfAbsent(id, own);
    CompletableFuture<?> _ = (earlier == null ? own : earlier).thenAccept(responder::reply);
    if (earlier == null) {
      serve.accept(new Shared(responder.peer(), own));
    }
  }

  private synchronized @Nullable CompletableFuture<Reply> putIfAbsent(
      long id, CompletableFuture<Reply> own) {
    answers.values().removeIf(answer -> answer.isDone() && !Replies.isOk(answer.join()));
    if (answers.size() >= ANSWERS_MAX && !answers.containsKey(id)) {
      answers.remove(answers.keySet().iterator().next());
    }
    return answers.putIfAbsent(id, own);
  }

  private record Shared(PeerIdentity peer, CompletableFuture<Reply> answer) implements Responder {
    @Override
    public void reply(Reply reply, Payload payload) {
      payload.release();
      answer.complete(reply);
    }
  }
}
