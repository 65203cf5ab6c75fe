package io.lockstep.replication.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.replication.segments.Piece;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.QuotaRoom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The master's room may be older than the mount's last report, or newer. */
class QuotaBudgetTest extends ClientCase {
  private static final int BLOCK = 4096;
  private static final String BYTES = "x".repeat(BLOCK);

  private final FakeCluster.Mount mount = cluster.mount();
  private final Opened file = open(mount);

  private void limit(int blocks) {
    cluster.quotaBytes = blocks * (long) BLOCK;
    push(cluster.room());
  }

  private void push(QuotaRoom room) {
    mount.client.onPush(Push.newBuilder().setQuotaRoom(room).build());
    cluster.time.pass(MASTER_TRIP_NS);
  }

  @Test
  void pushFromBeforeAReportGrantsNothingTwice() throws Outcome {
    limit(1);
    QuotaRoom old = cluster.room();
    file.write(0, BYTES);
    cluster.time.pass(3 * SECOND_NS);
    assertThat(cluster.room().getBytes()).isZero();
    push(old);
    assertFails(ErrorCode.QUOTA_EXCEEDED, () -> file.write(BLOCK, BYTES));
  }

  @Test
  void answerFromBeforeAReportGrantsNothingTwice() throws Outcome {
    limit(1);
    file.write(0, BYTES);
    // The post-op reports the file meanwhile.
    cluster.roomDelayNs = 2 * SECOND_NS;
    assertFails(ErrorCode.QUOTA_EXCEEDED, () -> file.write(BLOCK, BYTES));
  }

  @Test
  void reportBesideTheRequestRefusesNothingThatFits() throws Outcome {
    limit(2);
    file.write(0, BYTES + BYTES);
    cluster.quotaBytes = 3 * BLOCK;
    cluster.roomDelayNs = 2 * SECOND_NS;
    file.write(2 * BLOCK, BYTES);
    assertFails(ErrorCode.QUOTA_EXCEEDED, () -> file.write(3 * BLOCK, BYTES));
  }

  @Test
  @Tag("long")
  void raisingTheBudgetByAPushIsCaught() {
    Patch.of(QuotaBudget.class, "Math.min(known, pushed)", "pushed")
        .assertCaughtBy(() -> new QuotaBudgetTest().pushFromBeforeAReportGrantsNothingTwice());
  }

  @Test
  @Tag("long")
  void trustingARoomToIncludeLaterReportsIsCaught() {
    Patch.of(QuotaBudget.class, "reports.sentBytes() - countedBytes", "0")
        .assertCaughtBy(() -> new QuotaBudgetTest().answerFromBeforeAReportGrantsNothingTwice());
  }

  @Test
  void writeWaitsForBytesThatAnotherOneWillNotNeed() throws Outcome {
    limit(1);
    Piece piece = ((OpenContent) file.file()).enter().object();
    Piece.Charge charge = piece.charge(0, BLOCK);
    cluster.time.schedule(12 * SECOND_NS, charge::end);

    file.write(BLOCK, BYTES);

    assertFails(ErrorCode.QUOTA_EXCEEDED, () -> file.write(0, BYTES));
  }

  @Test
  void writeThatIsUnderWayKeepsItsBytes() throws Outcome {
    limit(1);
    Piece piece = ((OpenContent) file.file()).enter().object();
    Piece.Charge charge = piece.charge(0, BLOCK);
    assertFails(ErrorCode.QUOTA_EXCEEDED, () -> file.write(BLOCK, BYTES));
    charge.end();
    file.write(BLOCK, BYTES);
  }
}
