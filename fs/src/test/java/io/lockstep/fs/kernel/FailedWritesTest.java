package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.kernel.Write.Route;
import io.lockstep.fs.vfs.OperationLog.Kind;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests what follows a failed append. As on a mount without root, the stack is usually unknown. */
class FailedWritesTest {
  private static final int THREAD = 100;
  private static final long NODE = 7;
  private static final long HANDLE = 3;

  private String stack = "";
  private final FailedWrites failed = new FailedWrites(thread -> stack);

  private static Write appendAt(long offset) {
    return new Write(THREAD, NODE, HANDLE, new Range(offset, offset + 10), Route.DIRECT, true);
  }

  private boolean isRollback(int thread) {
    failed.onRequest(thread, Kind.SETATTR, NODE);
    return failed.takeRollback(thread, NODE, HANDLE);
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
    failed.onRequest(THREAD, Kind.GETXATTR, NODE);
    assertThat(isRollback(THREAD)).isFalse();
  }

  @Test
  void stackDecidesIfItIsKnown() {
    stack = "fuse_do_setattr fuse_setattr notify_change";
    assertThat(isRollback(THREAD)).isFalse();
    stack = "fuse_do_setattr fuse_direct_IO";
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
