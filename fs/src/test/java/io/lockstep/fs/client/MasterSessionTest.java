package io.lockstep.fs.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.ManualAgent;
import io.lockstep.fs.calls.Threads;
import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.replication.session.Waits;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class MasterSessionTest {
  private static final long SESSION = 7;

  private final List<Long> formerSessions = new ArrayList<>();

  /** Answers as a master that has ended the first session, and has then reverted the volume. */
  private Reply answer(Request request) {
    if (!request.hasOpenSession()) {
      return Replies.failure(ErrorCode.SESSION_ENDED, "cut off");
    }
    formerSessions.add(request.getOpenSession().getFormerSession());
    assertThat(formerSessions).hasSizeLessThan(3);
    return request.getOpenSession().getFormerSession() == SESSION
        ? Replies.failure(ErrorCode.STALE_HANDLE, "reverted")
        : Reply.newBuilder().setSession(SessionReply.newBuilder().setSession(SESSION)).build();
  }

  /** Returns the former session that each request for a session has named. */
  private List<Long> mount(long servedAfterMs) throws Exception {
    ManualAgent agent = new ManualAgent();
    Peer master =
        (request, payload, timeoutNs, then) -> then.onReply(answer(request), Payload.EMPTY);
    Map<String, Runnable> started = new HashMap<>();
    Threads threads = Threads.of(agent.clock(), Waits.PARK, started::put);
    MasterSession session =
        new MasterSession(List.of("m:1"), address -> master, agent, threads, new Random(1));
    SessionReply opened = session.open(OpenSession.getDefaultInstance(), 0, List.of());
    MountClient client =
        new MountClient(session, opened, ReplicationOptions.DEFAULT, null, new MountRules() {});
    if (servedAfterMs > 0) {
      agent.advance(servedAfterMs);
    }
    client.serve(client.options(1, false));
    agent.advance(10_000);
    started.getOrDefault("session", () -> {}).run();
    return formerSessions;
  }

  @Test
  void mountNamesItsFormerSessionAndStopsAskingAfterARevert() throws Exception {
    assertThat(mount(0)).containsExactly(0L, SESSION);
  }

  @Test
  void sessionThatEndsBeforeItIsUsedIsReplacedToo() throws Exception {
    assertThat(mount(10_000)).containsExactly(0L, SESSION);
  }
}
