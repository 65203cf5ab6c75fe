package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.calls.OperationLog.Kind;
import io.lockstep.fs.kernel.Write.Route;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests what follows a failed append. Usually, /proc shows nothing. */
class FailedWritesTest {
  private static final int THREAD = 100;
  private static final long NODE = 7;
  private static final long HANDLE = 3;

  private Sender seen = Sender.UNKNOWN;
  private final FailedWrites failed = new FailedWrites(thread -> seen);

  private static Write appendAt(long offset) {
    return new Write(THREAD, NODE, HANDLE, new Range(offset, offset + 10), Route.DIRECT, true);
  }

  private boolean isRollback(int thread) {
    failed.onRequest(thread, Kind.SETATTR, NODE);
    return failed.onTruncation(thread, NODE, HANDLE) == Sender.KERNEL;
  }

  @BeforeEach
  void failAnAppend() {
    failed.onFailed(appendAt(0), ErrorCode.NO_SPACE);
  }

  @Test
  void onlyTheNextTruncationOfThatThreadIsARollback() {
    assertThat(isRollback(THREAD + 1)).isFalse();
    assertThat(isRollback(THREAD)).isTrue();
    assertThat(isRollback(THREAD)).isFalse();
  }

  @Test
  void programMayTruncateAfterItsWriteHasFailed() {
    failed.onAnnounced(THREAD, NODE);
    assertThat(failed.onTruncation(THREAD, NODE, HANDLE)).isEqualTo(Sender.PROGRAM);
    assertThat(failed.onTruncation(THREAD, NODE, HANDLE)).isEqualTo(Sender.UNKNOWN);
  }

  @Test
  void announcementOfAWriteCoversNoTruncation() throws Outcome {
    failed.onAnnounced(THREAD, NODE);
    failed.checkPiece(new Write(THREAD, NODE, HANDLE, new Range(0, 1), Route.PAGES, false));
    assertThat(failed.onTruncation(THREAD, NODE, HANDLE)).isEqualTo(Sender.UNKNOWN);
  }

  @Test
  void procDecidesIfItShowsTheSender() {
    seen = Sender.PROGRAM;
    assertThat(isRollback(THREAD)).isFalse();
    seen = Sender.KERNEL;
    assertThat(isRollback(THREAD)).isTrue();
  }

  @Test
  void nextPieceFailsForTheSameReason() {
    assertThatThrownBy(() -> failed.checkPiece(appendAt(10)))
        .isInstanceOfSatisfying(
            Outcome.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.NO_SPACE));
  }

  @Test
  void programMayTryAgainAndGoOn() {
    assertThatCode(() -> failed.checkPiece(appendAt(0))).doesNotThrowAnyException();
    assertThatCode(() -> failed.checkPiece(appendAt(10))).doesNotThrowAnyException();
  }
}
