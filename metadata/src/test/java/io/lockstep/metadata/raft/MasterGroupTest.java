package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SystemClock;
import io.lockstep.wire.LocalPeer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.JoinMasters;
import io.lockstep.wire.message.Request;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.junit.jupiter.api.Test;

/** Asks one of several masters to let another one leave or join, in states that Ratis passes. */
class MasterGroupTest {
  private static final List<RaftPeer> TWO = List.of(peer("m1"), peer("m2"));
  private static final List<RaftPeer> THREE = List.of(peer("m1"), peer("m2"), peer("m3"));

  private static RaftPeer peer(String name) {
    return RaftPeer.newBuilder().setId(name).setAddress(name + ":1").build();
  }

  /** Answers each method with the value of its name, and a call for listeners with none. */
  static <T> T fixed(Class<T> type, Map<String, Object> values) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (self, method, arguments) -> {
              if (arguments != null && String.valueOf(arguments[0]).equals("LISTENER")) {
                return List.of();
              }
              Object value = values.get(method.getName());
              if (value == null) {
                throw new AssertionError("unexpected call of " + method);
              }
              return value;
            }));
  }

  /** What m1 answers to m3. */
  private static ErrorCode ask(
      boolean leads, List<RaftPeer> before, List<RaftPeer> now, JoinMasters.Builder joins) {
    return ask(
        leads,
        before,
        now,
        Request.newBuilder().setJoinMasters(joins.setMaster("m3").setAddress("m3:1")).build());
  }

  private static ErrorCode ask(
      boolean leads, List<RaftPeer> before, List<RaftPeer> now, Request request) {
    RaftPeerId self = RaftPeerId.valueOf("m1");
    RaftConfiguration group =
        fixed(RaftConfiguration.class, Map.of("getCurrentPeers", now, "getPreviousPeers", before));
    DivisionInfo info =
        fixed(DivisionInfo.class, Map.of("isLeaderReady", leads, "getLeaderId", self));
    MasterGroup masters =
        new MasterGroup(
            fixed(RaftServer.class, Map.of("getId", self)),
            fixed(RaftServer.Division.class, Map.of("getRaftConf", group, "getInfo", info)),
            new PeerTransport("m1", address -> null, SystemClock.INSTANCE, 1, List.of(), null),
            null,
            null,
            7);
    masters.onStarted();
    List<ErrorCode> codes = new ArrayList<>();
    new LocalPeer(masters).call(request, 1, (reply, payload) -> codes.add(Replies.code(reply)));
    return codes.get(0);
  }

  /** Else it takes part with an empty log, while the former group still counts on it. */
  @Test
  void masterHasLeftOnlyWhenThatIsInTheLog() {
    JoinMasters.Builder leaves = JoinMasters.newBuilder().setFresh(true);
    assertThat(ask(true, THREE, TWO, leaves)).isEqualTo(ErrorCode.BUSY);
    assertThat(ask(true, List.of(), TWO, leaves)).isEqualTo(ErrorCode.OK);
  }

  @Test
  void onlyTheLeaderKnowsWhetherThereIsRoom() {
    JoinMasters.Builder joins = JoinMasters.newBuilder().setMastersMax(2);
    assertThat(ask(false, List.of(), TWO, joins)).isEqualTo(ErrorCode.NOT_LEADER);
    assertThat(ask(true, List.of(), TWO, joins)).isEqualTo(ErrorCode.NOT_PERMITTED);
  }

  @Test
  void repeatedTransferLeavesTheLeadWithTheNewLeader() {
    Request.Builder request = Request.newBuilder();
    request.getTransferLeadBuilder().setFrom("m2");
    assertThat(ask(true, List.of(), THREE, request.build())).isEqualTo(ErrorCode.OK);
    request.getTransferLeadBuilder().setFrom("m1");
    assertThat(ask(true, List.of(), List.of(peer("m1")), request.build()))
        .as("the named leader looks for a successor")
        .isEqualTo(ErrorCode.NOT_FOUND);
  }
}
