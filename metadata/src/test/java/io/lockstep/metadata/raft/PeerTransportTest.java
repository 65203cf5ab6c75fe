package io.lockstep.metadata.raft;

import static io.lockstep.metadata.raft.MasterGroupTest.fixed;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.Await;
import io.lockstep.core.ManualAgent;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.Calls;
import io.lockstep.wire.LocalPeer;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.LogPosition;
import io.lockstep.wire.message.RaftMessage;
import io.lockstep.wire.message.RaftMessage.Kind;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcReplyProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.LifeCycle;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What master m1 lets other masters know, when Ratis agrees to everything. */
class PeerTransportTest {
  private static final RaftRpcRequestProto TO_M2 =
      RaftRpcRequestProto.newBuilder()
          .setReplyId(RaftPeerId.valueOf("m2").toByteString())
          .setRaftGroupId(
              RaftGroupIdProto.newBuilder().setId(RaftGroupId.randomId().toByteString()))
          .build();
  private static final RequestVoteRequestProto VOTE =
      RequestVoteRequestProto.newBuilder().setServerRequest(TO_M2).setCandidateTerm(5).build();

  private final List<String> events = new CopyOnWriteArrayList<>();
  private Runnable onSent = () -> {};
  private final Peer other =
      (request, payload, timeoutNs, onReply) -> {
        if (request.hasRaftMessage()) {
          events.add("sent");
          onSent.run();
        }
        onReply.onReply(Replies.OK, Payload.EMPTY);
      };
  private final PeerTransport transport =
      new PeerTransport(
          "m1",
          address -> other,
          new ManualAgent(),
          1,
          List.of(),
          new DurableVote(() -> events.add("synced")));

  @BeforeEach
  void start() {
    RaftConfiguration group =
        fixed(
            RaftConfiguration.class,
            Map.of("getCurrentPeers", List.of(), "getPreviousPeers", List.of()));
    DivisionInfo info =
        fixed(
            DivisionInfo.class,
            Map.of("getLifeCycleState", LifeCycle.State.RUNNING, "getCurrentTerm", 5L));
    RaftLog log = fixed(RaftLog.class, Map.of("getNextIndex", 0L, "getFlushIndex", 0L));
    transport.setGuard(
        new LogGuard(
            Path.of("m1"),
            new Witnesses(),
            fixed(RaftServer.Division.class, Map.of("getRaftLog", log, "getInfo", info)),
            LogPosition::getDefaultInstance,
            why -> events.add("stopped")));
    RequestVoteReplyProto granted =
        RequestVoteReplyProto.newBuilder()
            .setServerReply(RaftRpcReplyProto.newBuilder().setSuccess(true))
            .build();
    transport.newRaftServerRpc(
        fixed(
            RaftServer.class,
            Map.of(
                "getId",
                RaftPeerId.valueOf("m1"),
                "getDivision",
                fixed(
                    RaftServer.Division.class,
                    Map.of("getRaftConf", group, "getInfo", info, "getRaftLog", log)),
                "requestVote",
                granted,
                "startLeaderElection",
                StartLeaderElectionReplyProto.getDefaultInstance(),
                "appendEntriesAsync",
                CompletableFuture.completedFuture(AppendEntriesReplyProto.getDefaultInstance()))));
    log("old:1");
  }

  @AfterEach
  void stop() {
    transport.close();
  }

  private void log(String address) {
    transport.addRaftPeers(List.of(RaftPeer.newBuilder().setId("m2").setAddress(address).build()));
  }

  private void receive(String to, Kind kind, byte[] message) {
    receive(to, kind, message, 0);
  }

  private void receive(String to, Kind kind, byte[] message, long order) {
    RaftMessage head =
        RaftMessage.newBuilder()
            .setKind(kind)
            .setMaster("m2")
            .setAddress("said:1")
            .setTo(to)
            .setOrder(order)
            .setRest(ByteString.copyFrom(message))
            .build();
    Request request = Request.newBuilder().setRaftMessage(head).build();
    events.add(
        Replies.code(Calls.async(new LocalPeer(transport), request, Await.DEADLINE_NS).join())
            .name());
  }

  @Test
  void voteIsDurableBeforeAnotherMasterLearnsOfIt() throws IOException {
    transport.requestVote(VOTE);
    receive("m1", Kind.REQUEST_VOTE, VOTE.toByteArray());
    assertThat(events).containsExactly("synced", "sent", "synced", "OK");
  }

  @Test
  void onlyTheFirstAppendOfATermCostsASync() {
    for (long term : List.of(5L, 5L, 6L)) {
      receive(
          "m1",
          Kind.APPEND_ENTRIES,
          AppendEntriesRequestProto.newBuilder()
              .setServerRequest(TO_M2)
              .setLeaderTerm(term)
              .build()
              .toByteArray());
    }
    assertThat(events).containsExactly("synced", "OK", "OK", "synced", "OK");
  }

  @Test
  void masterDoesNotAnswerForTheOneWhoseAddressItHasNow() {
    receive("m3", Kind.REQUEST_VOTE, VOTE.toByteArray());
    assertThat(events).containsExactly("NOT_FOUND");
  }

  @Test
  void addressThatAMasterSaysHoldsUntilTheLogHasANewOne() {
    receive("", Kind.RELEASE, new byte[0]);
    log("old:1");
    assertThat(transport.addressOf("m2")).isEqualTo("said:1");
    log("new:1");
    assertThat(transport.addressOf("m2")).isEqualTo("new:1");
  }

  private void receiveAppend(long term, long order) {
    AppendEntriesRequestProto append =
        AppendEntriesRequestProto.newBuilder().setServerRequest(TO_M2).setLeaderTerm(term).build();
    receive("m1", Kind.APPEND_ENTRIES, append.toByteArray(), order);
  }

  private boolean takesOver(long order) {
    receive("m1", Kind.START_ELECTION, new byte[0], order);
    return events.get(events.size() - 1).equals("OK");
  }

  @Test
  void requestToTakeOverIsRefusedAfterANewerAppend() {
    receiveAppend(5, 10);
    assertThat(takesOver(9)).isFalse();
    assertThat(takesOver(11)).isTrue();
  }

  @Test
  void leaderThatHasRestartedCanPassOnItsLead() {
    receiveAppend(5, 1000);
    receiveAppend(6, 10);
    assertThat(takesOver(11)).isTrue();
  }

  @Test
  void leaderThatKeepsItsLeadAsksNobodyToTakeOver() {
    LeaderLease lease = transport.lease();
    lease.begin(0);
    lease.onTransferBegun();
    onSent =
        () -> {
          assertThat(lease.isValid(List.of(), 0)).as("the lease at the release").isFalse();
          lease.onTransferEnded();
          transport.keepLead();
        };
    StartLeaderElectionRequestProto request =
        StartLeaderElectionRequestProto.newBuilder().setServerRequest(TO_M2).build();

    // The transfer ends in the midst of the first call, and before the second one.
    for (int call = 0; call < 2; call++) {
      assertThatThrownBy(() -> transport.startLeaderElection(request))
          .hasMessageContaining("no longer passes on its lead");
    }

    assertThat(events).containsExactly("sent");
    assertThat(lease.isValid(List.of(), 0)).isTrue();
  }

  private static void run(Consumer<PeerTransportTest> scene) {
    PeerTransportTest test = new PeerTransportTest();
    test.start();
    try {
      scene.accept(test);
    } finally {
      test.stop();
    }
  }

  @Test
  @Tag("long")
  void obeyingALateRequestIsCaught() {
    Patch.of(
            PeerTransport.class,
            "throw new IOException(\"this master has heard its leader since that request\");",
            "")
        .assertCaughtBy(() -> run(PeerTransportTest::requestToTakeOverIsRefusedAfterANewerAppend));
  }

  @Test
  @Tag("long")
  void askingAfterTheTransferIsCaught() {
    Patch.of(LeaderLease.class, "transfers == 0", "false")
        .assertCaughtBy(() -> run(PeerTransportTest::leaderThatKeepsItsLeadAsksNobodyToTakeOver));
  }

  @Test
  @Tag("long")
  void keepingTheNumbersOfAnEarlierTermIsCaught() {
    Patch.of(Votes.class, "ofAppend > term", "false")
        .assertCaughtBy(() -> run(PeerTransportTest::leaderThatHasRestartedCanPassOnItsLead));
  }
}
