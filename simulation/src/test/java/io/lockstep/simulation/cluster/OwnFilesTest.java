package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Request.BodyCase;
import org.junit.jupiter.api.Test;

/** A small new file stays open at the master for as long as its lease (P20). */
class OwnFilesTest extends BehindCase {
  private void writeAFile(Variants variants) {
    start(variants);
    run(first, () -> write("file"));
  }

  @Test
  void readingNeedsNoMessage() {
    writeAFile(Variants.production());
    pass(4);
    sent.clear();
    run(first, () -> assertThat(read(first, "file")).isEqualTo("file"));
    assertThat(sent.keySet()).isSubsetOf(BodyCase.RENEW_SESSION);
  }

  @Test
  void fileIsClosedWhenItsLeaseIsIdle() {
    writeAFile(Variants.production());
    pass(7);
    assertClosed();
  }

  @Test
  void fileIsClosedAtARecall() {
    writeAFile(Variants.production());
    run(second, () -> assertThat(read(second, "file")).isEqualTo("file"));
    pass(0.5);
    assertClosed();
  }

  @Test
  void fileIsClosedIfItNeverGetsALease() {
    // A hard mount would go on waiting for that lease.
    writeAFile(Variants.production().withCallTimeouts());
    forge =
        request -> request.hasApplyChanges() ? Replies.failure(ErrorCode.SESSION_ENDED, "") : null;
    pass(40);
    assertThat(first.vfs().files().keptInodes()).isZero();
  }

  private void assertClosed() {
    assertThat(sent).containsKey(BodyCase.CLOSE_INODES);
    assertThat(first.vfs().files().keptInodes()).isZero();
  }
}
