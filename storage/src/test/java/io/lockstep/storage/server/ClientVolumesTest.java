package io.lockstep.storage.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.storage.server.relay.Relay;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.WriteBundle;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.ReadObject;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StageBytes;
import io.lockstep.wire.message.TruncateObject;
import io.lockstep.wire.message.WriteObject;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The replica set of these tests belongs to volume 1. */
class ClientVolumesTest {
  private static final ObjectContext OBJECT =
      ObjectContext.newBuilder().setSet(TestCluster.SET).setInode(5).setEpoch(1).build();
  private static final Request READ =
      Request.newBuilder()
          .setReadObject(ReadObject.newBuilder().setContext(OBJECT).setLength(1))
          .build();
  private static final Request CHANGE =
      Request.newBuilder()
          .setTruncateObject(TruncateObject.newBuilder().setContext(OBJECT).setSize(1))
          .build();
  private static final Request BUNDLE =
      WriteBundle.request(
          List.of(
              new WriteBundle.Part(
                  WriteObject.newBuilder().setContext(OBJECT).build(), Payload.EMPTY)));

  private static final Request STAGE =
      Request.newBuilder().setStageBytes(StageBytes.newBuilder().setSet(TestCluster.SET)).build();

  @TempDir private Path directory;

  private static ErrorCode ask(StorageDaemon daemon, Request request, Grant grant)
      throws Exception {
    PeerIdentity client =
        new PeerIdentity(
            Role.CLIENT,
            new Holder("laptop", List.of(grant)),
            "test",
            0,
            0,
            null,
            0,
            push -> false);
    return ask(daemon, request, client);
  }

  private static ErrorCode ask(StorageDaemon daemon, Request request, PeerIdentity client)
      throws Exception {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    daemon.onRequest(
        request,
        Payload.EMPTY,
        new Responder() {
          @Override
          public void reply(Reply reply, Payload payload) {
            payload.release();
            answer.complete(reply);
          }

          @Override
          public PeerIdentity peer() {
            return client;
          }
        });
    Reply reply = Await.result(answer);
    return Replies.code(request.hasWriteObjects() ? WriteBundle.replyTo(0, reply) : reply);
  }

  @Test
  void clientGetsTheVolumesOfItsCertificateOnly() throws Exception {
    try (TestCluster cluster = new TestCluster(directory, 1).start()) {
      StorageDaemon daemon = cluster.daemon(1);
      Grant own = new Grant(Role.CLIENT, "1", false);
      Grant reader = new Grant(Role.CLIENT, "1", true);
      Grant other = new Grant(Role.CLIENT, "2", false);
      assertThat(ask(daemon, READ, other)).isEqualTo(ErrorCode.ACCESS_DENIED);
      assertThat(ask(daemon, CHANGE, other)).isEqualTo(ErrorCode.ACCESS_DENIED);
      assertThat(ask(daemon, CHANGE, reader)).isEqualTo(ErrorCode.ACCESS_DENIED);
      assertThat(ask(daemon, BUNDLE, other)).isEqualTo(ErrorCode.ACCESS_DENIED);
      assertThat(ask(daemon, BUNDLE, reader)).isEqualTo(ErrorCode.ACCESS_DENIED);
      assertThat(ask(daemon, READ, reader)).isNotEqualTo(ErrorCode.ACCESS_DENIED);
      assertThat(ask(daemon, CHANGE, own)).isNotEqualTo(ErrorCode.ACCESS_DENIED);
    }
  }

  private static PeerIdentity daemonCalled(UUID id) {
    return new PeerIdentity(Role.STORAGE, Holder.OF_SECRET, "test", 0, 0, id, 1, push -> false);
  }

  private static void assertOnlyWritersAndMembersStage(Path directory) throws Exception {
    try (TestCluster cluster = new TestCluster(directory, 2).start()) {
      StorageDaemon daemon = cluster.daemon(1);
      assertThat(ask(daemon, STAGE, new Grant(Role.CLIENT, "2", false)))
          .isEqualTo(ErrorCode.ACCESS_DENIED);
      assertThat(ask(daemon, STAGE, new Grant(Role.CLIENT, "1", true)))
          .isEqualTo(ErrorCode.ACCESS_DENIED);
      assertThat(ask(daemon, STAGE, daemonCalled(new UUID(7, 7))))
          .isEqualTo(ErrorCode.ACCESS_DENIED);
      Request.Builder circle = STAGE.toBuilder();
      circle.getStageBytesBuilder().addAllOnward(List.of(2, 1, 2));
      assertThat(ask(daemon, circle.build(), new Grant(Role.CLIENT, "1", false)))
          .isEqualTo(ErrorCode.BAD_REQUEST);
      assertThat(daemon.counters()).containsEntry("staged_writes", 0L);
      assertThat(ask(daemon, STAGE, new Grant(Role.CLIENT, "1", false))).isEqualTo(ErrorCode.OK);
      assertThat(ask(daemon, STAGE, daemonCalled(cluster.daemon(2).daemon())))
          .isEqualTo(ErrorCode.OK);
    }
  }

  @Test
  void onlyWritersAndMembersMayStageBytes() throws Exception {
    assertOnlyWritersAndMembersStage(directory);
  }

  private static void assertRefusedWriteLeavesStagedBytes(Path directory) throws Exception {
    try (TestCluster cluster = new TestCluster(directory, 1).start()) {
      StorageDaemon daemon = cluster.daemon(1);
      assertThat(ask(daemon, STAGE, new Grant(Role.CLIENT, "1", false))).isEqualTo(ErrorCode.OK);
      Request.Builder write = Request.newBuilder();
      write.getWriteStagedBuilder().getWriteBuilder().setContext(OBJECT);

      assertThat(ask(daemon, write.build(), new Grant(Role.CLIENT, "2", true)))
          .isEqualTo(ErrorCode.ACCESS_DENIED);

      assertThat(daemon.counters()).containsEntry("staged_writes", 1L);
    }
  }

  @Test
  void refusedWriteLeavesTheStagedBytesOfAnotherMount() throws Exception {
    assertRefusedWriteLeavesStagedBytes(directory);
  }

  @Test
  @Tag("long")
  void takingStagedBytesBeforeTheRightsAreCheckedIsCaught() {
    String path = directory.toString();
    Patch.of(StorageDaemon.class, "admission.mayWrite(responder.peer(), set)", "true")
        .assertCaughtBy(() -> assertRefusedWriteLeavesStagedBytes(Path.of(path)));
  }

  @Test
  @Tag("long")
  void takingBytesFromAnyDaemonIsCaught() {
    String path = directory.toString();
    Patch.of(Relay.class, "relayed && config", "false && config")
        .assertCaughtBy(() -> assertOnlyWritersAndMembersStage(Path.of(path)));
  }
}
