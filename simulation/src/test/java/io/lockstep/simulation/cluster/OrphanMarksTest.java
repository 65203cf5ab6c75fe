package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.SetConfig;
import io.lockstep.metadata.server.sets.OrphanMarks;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ListMarks;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class OrphanMarksTest {
  private static final double ROUND_SECONDS = OrphanMarks.PAUSE_NS / 1e9 + 1;

  @Test
  @Tag("long")
  void markThatTwoRoundsFindIsSettled() {
    Variants variants =
        Variants.production()
            .withPeers((role, peers) -> role.equals("mount") ? forgettingClears(peers) : peers);
    try (SizeCase run = new SizeCase(1, 2, variants)) {
      run.first.run(program -> program.append("old").fsync());

      run.pass(ROUND_SECONDS);
      assertThat(marks(run)).hasSize(2);

      run.pass(ROUND_SECONDS);
      assertThat(marks(run)).isEmpty();

      run.first.run(program -> program.append("new").fsync());
      assertThat(run.second.content()).isEqualTo("oldnew");
    }
  }

  private static PeerDirectory forgettingClears(PeerDirectory peers) {
    return address ->
        (request, payload, timeoutNs, onReply) -> {
          if (request.hasClearDirty()) {
            onReply.onReply(Replies.OK, Payload.EMPTY);
          } else {
            peers.peer(address).call(request, payload, timeoutNs, onReply);
          }
        };
  }

  private static List<ObjectState> marks(SizeCase run) {
    SetConfig set = run.cluster.masters().config();
    ListMarks.Builder list =
        ListMarks.newBuilder().setSet(set.set()).setEpoch(set.epoch()).setEntriesMax(10);
    List<ObjectState> marks = new ArrayList<>();
    for (StorageNode node : run.cluster.storages()) {
      run.cluster.ask(
          node.address(),
          Request.newBuilder().setListMarks(list).build(),
          reply -> {
            assertThat(Replies.isOk(reply)).isTrue();
            marks.addAll(reply.getListMarks().getObjectsList());
          });
    }
    run.pass(0.1);
    return marks;
  }
}
