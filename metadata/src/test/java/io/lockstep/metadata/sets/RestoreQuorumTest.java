package io.lockstep.metadata.sets;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.sets.TrustTable.Verdict;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RestoreQuorumTest {
  @Test
  @Tag("long")
  void openingOnAnyMembersIsCaught() {
    Patch.of(RestoreQuorum.class, "unknown < newest.minReplicas()", "true")
        .assertCaughtBy(() -> new RestoreQuorumTest().decides(1, "RW:9 RW:silent", "waits for 2"));
  }

  @Test
  @Tag("long")
  void trustInALaggingMemberIsCaught() {
    Patch.of(RestoreQuorum.class, "latestStamp() - stamp(member) <= LAG_MAX", "true")
        .assertCaughtBy(
            () -> new RestoreQuorumTest().decides(2, "RW:3 RW:9 RW:silent", "waits for 3"));
  }

  @Test
  @Tag("long")
  void trustInMembersThatMayAllBeOldIsCaught() {
    Patch.of(RestoreQuorum.class, "&& witnesses >= newest.minReplicas()", "")
        .assertCaughtBy(() -> new RestoreQuorumTest().decides(2, "RW:9 RW:silent", "waits for 2"));
    Patch.of(RestoreQuorum.class, "&& clusterStamp - latestStamp() <= LAG_MAX", "")
        .assertCaughtBy(
            () -> new RestoreQuorumTest().decides(2, "RW:3 RW:3 RW:silent", "waits for 3"));
  }

  /** Each member is its mode, and then its stamp, "silent" or "gone". The cluster has reached 9. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          1 | RW:9 RW:silent           | waits for 2
          1 | RW:9 RW:gone             | 1=RW
          1 | RW:9 ERR:silent          | 1=RW 8=ERR
          1 | ERR:9 RW:silent          | waits for 2
          2 | RW:9 RW:8 RW:silent      | 1=RW 2=RW 8=ERR
          2 | RW:9 RW:silent ERR:silent | waits for 2 3
          2 | RW:9 RW:gone RW:silent   | waits for 3
          2 | RW:9 RW:gone RW:gone     | 1=RW
          2 | RW:9 RW:silent           | waits for 2
                2 | RW:3 RW:3 RW:silent      | waits for 3
                2 | RW:3 RW:3 RW:3           | 1=RW 2=RW 3=RW
                1 | RW:3 ERR:silent          | waits for 2
                2 | RW:3 RW:9 RW:9           | 2=RW 3=RW 8=ERR
          2 | RW:3 RW:9 RW:silent      | waits for 3
          """)
  void decides(int minReplicas, String states, String expected) {
    List<Member> members = new ArrayList<>();
    Map<UUID, Long> answered = new HashMap<>();
    Set<UUID> gone = new HashSet<>();
    for (String state : states.split(" ", -1)) {
      String[] parts = state.split(":", 2);
      UUID daemon = new UUID(0, members.size() + 1L);
      members.add(new Member(members.size() + 1, daemon, MemberMode.valueOf(parts[0]), 1));
      if (parts[1].equals("gone")) {
        gone.add(daemon);
      } else if (!parts[1].equals("silent")) {
        answered.put(daemon, Long.valueOf(parts[1]));
      }
    }
    RestoreQuorum quorum =
        new RestoreQuorum(
            TrustTable.PRODUCTION,
            new SetConfig(1, 5, minReplicas, true, members),
            answered,
            gone,
            9,
            false);

    String decision =
        quorum.daemons(Verdict.WAIT).isEmpty()
            ? quorum.members(7).stream()
                .map(member -> member.id() + "=" + member.mode())
                .collect(Collectors.joining(" "))
            : quorum.daemons(Verdict.WAIT).stream()
                .map(id -> " " + id.getLeastSignificantBits())
                .collect(Collectors.joining("", "waits for", ""));
    assertThat(decision).isEqualTo(expected);
  }
}
