package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.ManualAgent;
import io.lockstep.core.Token;
import io.lockstep.metadata.server.context.MasterAgents;
import io.lockstep.metadata.sets.ControllerRules;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.RegisterDaemon;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the end of a lead does to the work that was under way. */
class LeadershipTest {
  private static final Request CREATE =
      Request.newBuilder()
          .setCreateVolume(CreateVolume.newBuilder().setName("home").setReplicas(1).setRequestId(7))
          .build();

  private final ManualAgent agent = new ManualAgent();
  private final FakeLockd lockd = new FakeLockd();

  /** The requests for a replica, which the daemon answers only when a test says so. */
  private final List<Consumer<Reply>> ensures = new ArrayList<>();

  private InstantLog log;
  private MetadataServer master;

  @BeforeEach
  void leadWithOneDaemon() throws IOException {
    Peer daemon =
        (request, payload, timeoutNs, onReply) -> {
          if (request.hasEnsureReplica()) {
            ensures.add(reply -> onReply.onReply(reply, Payload.EMPTY));
          } else {
            onReply.onReply(Replies.OK, Payload.EMPTY);
          }
        };
    master =
        new MetadataServer(
            MetadataServerOptions.single(Path.of("unused"), 1, "0.3.0"),
            address -> daemon,
            lockd,
            new MasterAgents(agent, agent, (session, task) -> task.run(), () -> {}, () -> {}),
            events -> log = new InstantLog(events),
            ControllerRules.PRODUCTION,
            (what, failure) -> {
              throw new AssertionError(what, failure);
            });
    master.start();
    agent.settle();
    RegisterDaemon.Builder register =
        RegisterDaemon.newBuilder()
            .setDaemon(Convert.message(new UUID(1, 1)))
            .setIncarnation(1)
            .setAddress("daemon")
            .setVersion(Build.current("0.3.0").text())
            .setCapacityBytes(1L << 40)
            .setFreeBytes(1L << 40);
    assertThat(call(Request.newBuilder().setRegisterDaemon(register).build()))
        .containsExactly(ErrorCode.OK);
  }

  /** The answers, also those that come later. */
  private List<ErrorCode> call(Request request) {
    List<ErrorCode> answers = new ArrayList<>();
    master.onRequest(
        request,
        Payload.EMPTY,
        new Responder() {
          @Override
          public void reply(Reply reply, Payload payload) {
            answers.add(Replies.code(reply));
          }

          @Override
          public PeerIdentity peer() {
            return new PeerIdentity(
                Role.ADMIN, Holder.OF_SECRET, "test", 0, 0, null, 0, push -> true);
          }
        });
    agent.settle();
    return answers;
  }

  @Test
  void waitingCallerGetsNotLeaderAndALateAnswerLogsNothing() {
    List<ErrorCode> answers = call(CREATE);
    assertThat(answers).isEmpty();
    log.events.onFollowing();
    agent.settle();
    assertThat(answers).containsExactly(ErrorCode.NOT_LEADER);

    int logged = log.entries.size();
    ensures.get(0).accept(Replies.OK);
    agent.advance(60_000);
    assertThat(log.entries).hasSize(logged);
    assertThat(answers).hasSize(1);
  }

  @Test
  void timerOfAFormerLeadDoesNotRun() {
    call(CREATE);
    ensures.remove(0).accept(Replies.failure(ErrorCode.BUSY, "try again"));
    agent.settle();
    log.events.onFollowing();
    agent.advance(60_000);
    assertThat(ensures).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void lateFailureDoesNotDeleteTheVolumeThatTheNextLeadMakes(boolean followsBetween) {
    call(CREATE);
    if (followsBetween) {
      log.events.onFollowing();
    }
    log.events.onLeading();
    agent.settle();
    List<ErrorCode> repeated = call(CREATE);
    ensures.get(0).accept(Replies.failure(ErrorCode.TIMED_OUT, "silent"));
    agent.settle();
    ensures.get(1).accept(Replies.OK);
    agent.settle();
    assertThat(repeated).containsExactly(ErrorCode.OK);
  }

  @Test
  void formerLeadDoesNotTellLockdThatAFileIsSettled() throws InterruptedException {
    List<ErrorCode> answers = new ArrayList<>();
    log.events.onFollowing();
    lockd.firstTerm.getNow(null).master().settle(5, 1, new Token(1, 1), answers::add);
    agent.settle();
    assertThat(answers).containsExactly(ErrorCode.NOT_LEADER);
  }
}
