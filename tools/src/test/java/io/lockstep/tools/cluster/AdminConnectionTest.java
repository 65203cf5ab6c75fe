package io.lockstep.tools.cluster;

import static io.lockstep.wire.message.Request.BodyCase.CLUSTER_STATUS;
import static io.lockstep.wire.message.Request.BodyCase.DELETE_VOLUME;
import static io.lockstep.wire.message.Request.BodyCase.DESCRIBE_CLIENT;
import static io.lockstep.wire.message.Request.BodyCase.RAISE_LEVEL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.raft.MasterGroup;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.JoinMasters;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.RemoveMaster;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.TransferLead;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class AdminConnectionTest {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(60);
  private static final Request DELETE =
      Request.newBuilder().setDeleteVolume(DeleteVolume.getDefaultInstance()).build();

  private final List<BodyCase> asked = new CopyOnWriteArrayList<>();

  private AdminConnection connect(Function<BodyCase, Reply> answers) {
    Peer master =
        (request, _, _, then) -> {
          asked.add(request.getBodyCase());
          then.onReply(answers.apply(request.getBodyCase()), Payload.EMPTY);
        };
    return new AdminConnection(_ -> master, () -> {}, List.of("master:1"), /* checksLevel= */ true);
  }

  /** The leader of the version whose highest level this is. */
  private static Reply leader(int level, BodyCase kind) {
    Reply.Builder reply = Reply.newBuilder();
    if (kind == CLUSTER_STATUS) {
      reply.getClusterStatusBuilder().setLevel(level);
    } else if (kind == DESCRIBE_CLIENT && level < FeatureLevel.FIFTH) {
      return Replies.failure(ErrorCode.BAD_REQUEST, "unknown");
    } else if (kind == DESCRIBE_CLIENT) {
      reply.getDescribeClientBuilder().setLevel(level);
    }
    return reply.build();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 4, 5})
  void olderLeaderGetsNoChange(int level) {
    try (AdminConnection connection = connect(kind -> leader(level, kind))) {
      for (int tries = 0; tries < 2; tries++) {
        assertThatThrownBy(() -> connection.ask(DELETE, ASK_NS))
            .hasMessageContaining(FeatureLevel.tooLow("the cluster", FeatureLevel.of(level)));
      }
    }
    assertThat(asked).doesNotContain(DELETE_VOLUME);
  }

  @Test
  void servedLevelCostsOneShortQuestion() throws Outcome {
    try (AdminConnection connection = connect(kind -> leader(FeatureLevel.OLDEST_SERVED, kind))) {
      connection.ask(DELETE, ASK_NS);
      connection.ask(DELETE, ASK_NS);
    }
    assertThat(asked).containsExactly(DESCRIBE_CLIENT, DELETE_VOLUME, DELETE_VOLUME);
  }

  @Test
  void withoutALeaderOnlyRequestsAboutMastersAreAnswered() throws Outcome {
    Reply follows = Replies.failure(ErrorCode.NOT_LEADER, "no leader");
    try (AdminConnection connection =
        connect(kind -> MasterGroup.KINDS.contains(kind) ? Replies.OK : follows)) {
      for (Request.Builder request :
          List.of(
              Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()),
              Request.newBuilder().setJoinMasters(JoinMasters.getDefaultInstance()),
              Request.newBuilder().setRemoveMaster(RemoveMaster.getDefaultInstance()),
              Request.newBuilder().setTransferLead(TransferLead.getDefaultInstance()))) {
        connection.ask(request.build(), ASK_NS);
      }
      assertThat(asked).hasSize(4);
      assertThatThrownBy(() -> connection.ask(DELETE, TimeUnit.MILLISECONDS.toNanos(50)))
          .isInstanceOfSatisfying(
              Outcome.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.TIMED_OUT));
    }
    assertThat(asked).doesNotContain(CLUSTER_STATUS, DELETE_VOLUME);
  }

  @Test
  void waitingLeaderIsMigrated() throws Outcome {
    Reply.Builder refusal = Replies.failure(ErrorCode.WRONG_VERSION, "too low").toBuilder();
    refusal.getClusterStatusBuilder().setLevel(FeatureLevel.FIFTH);
    try (AdminConnection connection =
        connect(kind -> kind == RAISE_LEVEL ? Replies.OK : refusal.build())) {
      assertThat(Upgrade.maybeMigrate(connection, false)).hasValue(FeatureLevel.FIFTH);
    }
    assertThat(asked).containsExactly(CLUSTER_STATUS, RAISE_LEVEL);
  }
}
