package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** The lease of a leader, and the votes that it rests on. */
class LeaderLeaseTest {
  private static final long ELECTION_NS = 1_000;
  private static final List<String> OTHERS = List.of("b", "c");

  private final LeaderLease lease = new LeaderLease(ELECTION_NS);
  private final Votes votes = new Votes(ELECTION_NS);

  @Test
  void holdsWhileAMajorityIsBound() {
    lease.begin(0);
    assertThat(lease.isValid(OTHERS, 10)).isFalse();
    lease.onAnswer("b", 20);
    assertThat(lease.isValid(OTHERS, 900)).isTrue();
    assertThat(lease.isValid(OTHERS, 920)).isFalse();
    assertThat(lease.isValid(List.of("b", "c", "d", "e"), 900)).isFalse();
  }

  @Test
  void countsOnlyAppendsOfThisLead() {
    lease.begin(0);
    lease.onAnswer("b", 20);
    lease.end();
    assertThat(lease.isValid(OTHERS, 30)).isFalse();
    lease.begin(100);
    lease.onAnswer("b", 90);
    assertThat(lease.isValid(OTHERS, 110)).isFalse();
  }

  @Test
  void aBoundMasterDoesNotVote() {
    assertThat(votes.beginVote(0)).isTrue();
    votes.endVote();
    assertThat(votes.binds(votes.beginAppend("a", 1, 10))).isTrue();
    assertThat(votes.beginVote(1_009)).isFalse();
    assertThat(votes.isBound(1_010)).isFalse();
    assertThat(votes.beginVote(1_010)).isTrue();
  }

  @Test
  void anAppendThatAVoteOverlapsDoesNotBind() {
    assertThat(votes.beginVote(0)).isTrue();
    long during = votes.beginAppend("a", 1, 10);
    votes.endVote();
    assertThat(votes.binds(during)).isFalse();
    long before = votes.beginAppend("a", 2, 20);
    assertThat(votes.beginVote(5_000)).isTrue();
    assertThat(votes.binds(before)).isFalse();
  }

  @Test
  void onlyTheLeaderReleases() {
    votes.beginAppend("a", 5, 10);
    votes.release("b", 6);
    votes.release("a", 4);
    assertThat(votes.beginVote(20)).isFalse();
    votes.release("a", 6);
    assertThat(votes.beginVote(20)).isTrue();
  }

  @Test
  void aRestartedMasterMayBeBound() {
    votes.onRestart(0);
    assertThat(votes.beginVote(999)).isFalse();
    assertThat(votes.beginVote(1_000)).isTrue();
  }

  /**
   * A leader, two others and a candidate, with messages that take any time: while the lease is
   * valid, the candidate has no majority.
   */
  @Test
  void noTwoLeadersAtOnce() {
    int elected = 0;
    int valid = 0;
    for (int seed = 0; seed < 3_000; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      LeaderLease own = new LeaderLease(ELECTION_NS);
      own.begin(0);
      Votes[] others = {new Votes(ELECTION_NS), new Votes(ELECTION_NS)};
      boolean[] voted = new boolean[2];
      long nowNs = 1;
      for (int step = 0; step < 40; step++) {
        int who = random.nextInt(2);
        if (random.nextInt(4) == 0) {
          if (others[who].beginVote(nowNs)) {
            others[who].endVote();
            voted[who] = true;
          }
        } else if (!voted[who]) {
          long sentNs = nowNs;
          nowNs += random.nextLong(600);
          long append = others[who].beginAppend("a", step, nowNs);
          nowNs += random.nextLong(600);
          if (others[who].binds(append)) {
            own.onAnswer(who == 0 ? "b" : "c", sentNs);
          }
        }
        nowNs += random.nextLong(700);
        // One of the two is the candidate, which needs the other one's vote beside its own.
        boolean majority = voted[0] && voted[1];
        elected += majority ? 1 : 0;
        valid += own.isValid(OTHERS, nowNs) ? 1 : 0;
        assertThat(majority && own.isValid(OTHERS, nowNs)).as("seed %d", seed).isFalse();
      }
    }
    assertThat(elected).isPositive();
    assertThat(valid).isPositive();
  }
}
