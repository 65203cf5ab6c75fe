package io.lockstep.fs.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.fs.calls.OperationLog.Kind;
import org.junit.jupiter.api.Test;

class VanishedNodesTest {
  private final VanishedNodes nodes = new VanishedNodes();

  private ErrorCode missing(int thread, Kind kind, long node) {
    return nodes.onFailed(thread, kind, node, ErrorCode.NOT_FOUND);
  }

  @Test
  void eachThreadLooksItsPathUpOnceMore() {
    assertThat(missing(1, Kind.SETXATTR, 7)).isEqualTo(ErrorCode.STALE_HANDLE);
    assertThat(missing(2, Kind.OPEN, 7)).isEqualTo(ErrorCode.STALE_HANDLE);
    assertThat(missing(1, Kind.GETATTR, 7)).isEqualTo(ErrorCode.NOT_FOUND);
    assertThat(missing(1, Kind.GETATTR, 8)).isEqualTo(ErrorCode.STALE_HANDLE);
  }

  @Test
  void missingNamesAndOtherErrorsStay() {
    assertThat(missing(1, Kind.UNLINK, 7)).isEqualTo(ErrorCode.NOT_FOUND);
    assertThat(nodes.onFailed(1, Kind.OPEN, 7, ErrorCode.IO_ERROR)).isEqualTo(ErrorCode.IO_ERROR);
  }
}
