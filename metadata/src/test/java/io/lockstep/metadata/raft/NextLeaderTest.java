package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.LocalPeer;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** The leader has executed 1,000 entries. */
class NextLeaderTest {
  private static Peer answering(Reply reply) {
    return new LocalPeer((request, payload, responder) -> responder.reply(reply));
  }

  private static Peer at(String name, long applied) {
    return answering(
        Reply.newBuilder()
            .setListMasters(ListMastersReply.newBuilder().setSelf(name).setApplied(applied))
            .build());
  }

  private static List<Optional<String>> find(Peer second, Peer third) {
    List<Optional<String>> answers = new ArrayList<>();
    NextLeader.find(new TreeMap<>(Map.of("m2", second, "m3", third)), 1000, answers::add);
    return answers;
  }

  @Test
  void onlyTheFirstMasterThatHasCaughtUpIsChosen() {
    assertThat(find(at("m2", 500), at("m3", 999))).containsExactly(Optional.of("m3"));
    assertThat(find(at("m2", 999), at("m3", 999))).containsExactly(Optional.of("m2"));
  }

  @Test
  void noneIsChosenIfAllAreBehindOrSilent() {
    assertThat(find(at("m2", 500), answering(Replies.failure(ErrorCode.TIMED_OUT, ""))))
        .containsExactly(Optional.empty());
  }
}
