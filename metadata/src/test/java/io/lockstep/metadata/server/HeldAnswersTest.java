package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ManualAgent;
import io.lockstep.metadata.raft.LeaderLease;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A leader without a lease answers only when the others have confirmed the same lead. */
class HeldAnswersTest {
  private final ManualAgent agent = new ManualAgent();
  private final LeaderLease lease = new LeaderLease(1_000_000_000);
  private final HeldAnswers held =
      new HeldAnswers(agent, atNs -> lease.proof(lease.isValid(List.of("b", "c"), atNs), atNs));
  private final List<Boolean> sent = new ArrayList<>();
  private final long electedNs = agent.nowNs();

  @BeforeEach
  void holdOne() {
    lease.begin(electedNs);
    agent.advance(2_000);
    held.hold(sent::add);
    agent.advance(100);
  }

  @Test
  void lateAnswerToANewAppendProvesTheLead() {
    long appendedNs = agent.nowNs();
    lease.onAnswer("b", electedNs);
    agent.advance(2_000);
    assertThat(sent).isEmpty();
    lease.onAnswer("b", appendedNs);
    agent.advance(100);
    assertThat(sent).containsExactly(true);
  }

  @Test
  void laterLeadProvesNothing() {
    lease.end();
    lease.begin(agent.nowNs());
    lease.onAnswer("b", agent.nowNs());
    agent.advance(100);
    assertThat(sent).containsExactly(false);
  }

  @Test
  void numberAndTimeAreBounded() {
    for (int i = 0; i < HeldAnswers.ANSWERS_MAX; i++) {
      held.hold(sent::add);
    }
    agent.settle();
    assertThat(sent).containsExactly(false);
    agent.advance(11_000);
    assertThat(sent).hasSize(HeldAnswers.ANSWERS_MAX + 1).containsOnly(false);
  }
}
