package io.lockstep.tools.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.ManualAgent;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.SessionEvents;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetEpoch;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class MasterSessionTest {
  private static final long SESSION = 7;

  /** The thread that has asked for a session in place of {@link #SESSION}. */
  private final CompletableFuture<Thread> opener = new CompletableFuture<>();

  /** Answers as a master that has ended the first session, and has then reverted the volume. */
  private Reply answer(Request request) {
    if (!request.hasOpenSession()) {
      return Replies.failure(ErrorCode.SESSION_ENDED, "cut off");
    }
    if (request.getOpenSession().getFormerSession() == SESSION) {
      opener.complete(Thread.currentThread());
      return Replies.failure(ErrorCode.STALE_HANDLE, "reverted");
    }
    return Reply.newBuilder().setSession(SessionReply.newBuilder().setSession(SESSION)).build();
  }

  @Test
  void mountNamesItsFormerSessionAndStopsAskingAfterARevert() throws Exception {
    ManualAgent agent = new ManualAgent();
    Peer master =
        (request, payload, timeoutNs, then) -> then.onReply(answer(request), Payload.EMPTY);
    OpenSession open = OpenSession.getDefaultInstance();
    try (MasterSession session = new MasterSession(List.of("m:1"), address -> master, agent)) {
      session.open(open, 0, List.of());
      session.serve(new NoUsers(), reopened -> {}, List::of);
      agent.advance(10_000);
      Thread thread = opener.get(60, TimeUnit.SECONDS);
      thread.join(60_000);
      assertThat(thread.isAlive()).isFalse();
    }
  }

  private static final class NoUsers implements SessionEvents {
    @Override
    public void onRenewed(long sentNs, long lockdTerm, List<SetEpoch> epochs) {}

    @Override
    public void onPush(Push push) {}

    @Override
    public void onSessionEnded(String reason) {}
  }
}
