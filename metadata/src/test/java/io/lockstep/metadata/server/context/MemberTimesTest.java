package io.lockstep.metadata.server.context;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Reply;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class MemberTimesTest {
  /** The leader has asked at 1,000, and has the answer at 1,010. */
  private static long converted(long mtimeNs, long daemonNs) {
    Reply.Builder reply = Reply.newBuilder().setWallTimeNs(daemonNs);
    reply.getListMarksBuilder().addObjectsBuilder().setMtime(Convert.timestamp(mtimeNs));
    return Convert.nanos(
        MemberTimes.convert(reply.build(), 1_000, 1_010).getListMarks().getObjects(0).getMtime());
  }

  @Test
  void writeKeepsItsAgeWhateverTheDaemonsClockShows() {
    assertThat(converted(4_900, 5_000)).isEqualTo(910);
    assertThat(converted(100, 200)).isEqualTo(910);
    assertThat(converted(900, 1_005)).as("a clock that may be right").isEqualTo(900);
  }

  @Test
  void answerWithoutATimeIsBelievedUpToNow() {
    assertThat(converted(900, 0)).isEqualTo(900);
    assertThat(converted(4_900, 0)).isEqualTo(1_010);
  }

  @Test
  @Tag("long")
  void believingTheDaemonsClockIsCaught() {
    Patch.of(MemberTimes.class, "mtimeNs - aheadNs", "mtimeNs")
        .assertCaughtBy(() -> new MemberTimesTest().writeKeepsItsAgeWhateverTheDaemonsClockShows());
  }
}
