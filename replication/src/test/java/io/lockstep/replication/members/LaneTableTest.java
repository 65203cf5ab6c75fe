package io.lockstep.replication.members;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.replication.members.LaneTable.Ticket;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class LaneTableTest {
  private final LaneTable table = new LaneTable();

  private Ticket small(long inode) {
    return table.enter(inode, false, lane -> true);
  }

  private Ticket large(long inode) {
    return table.enter(inode, true, lane -> true);
  }

  @Test
  void streamsAloneOrSmallCallsAloneUseOneLane() {
    assertThat(small(1).lane()).isZero();
    assertThat(small(2).lane()).isZero();
    assertThat(large(3).lane()).isZero();
    assertThat(large(4).lane()).isZero();
  }

  @Test
  void smallCallDoesNotWaitForANewConnection() {
    large(1);
    assertThat(table.enter(2, false, lane -> false).lane()).isZero();
  }

  @Test
  void smallCallsAvoidAStreamThatBeganInTheirLane() {
    large(1);
    assertThat(small(2).lane()).isEqualTo(1);
    assertThat(large(2).lane()).isEqualTo(1);
    assertThat(small(3).lane()).isEqualTo(2);
  }

  @Test
  void failedChangeKeepsItsLaneUntilALaterCallThereSucceeds() {
    Ticket stream = large(1);
    Ticket earlier = small(LaneTable.UNORDERED);
    table.onEnded(small(2), ErrorCode.TIMED_OUT);
    table.onEnded(small(2), ErrorCode.DISCONNECTED);
    table.onEnded(earlier, ErrorCode.OK);
    table.onEnded(stream, ErrorCode.OK);
    table.onEnded(small(3), ErrorCode.OK);

    Ticket repeat = small(2);
    assertThat(repeat.lane()).isEqualTo(1);
    table.onEnded(repeat, ErrorCode.OK);
    assertThat(table.isIdle()).isTrue();
  }

  @Test
  @Tag("long")
  void forgettingAFailedChangeIsCaught() {
    Patch.of(LaneTable.class.getName(), "!code.isOk()", "false")
        .assertCaughtBy(
            () -> new LaneTableTest().failedChangeKeepsItsLaneUntilALaterCallThereSucceeds());
  }
}
