package io.lockstep.lockd.posix;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class LockUsesTest {
  private static LockRequest lock(long session, long inode, long start) {
    return new LockRequest(
        session, 1, 0, inode, false, 1, start, start + 1, LockRequest.Kind.WRITE, false, 1, 0);
  }

  @Test
  void overflowCostsOnlyTheClaimsOnTheBusyFile() {
    LockUses uses = new LockUses();
    uses.onEnded(1, 0);
    for (int record = 0; record <= LockUses.USES_MAX; record++) {
      uses.onUsed(lock(2, 7, record), record);
    }

    assertThat(uses.contested(List.of(lock(3, 7, 0), lock(3, 8, 0)), uses.endOf(1), Set.of(1L, 3L)))
        .containsExactly(lock(3, 7, 0));
  }

  @Test
  @Tag("long")
  void forgottenOverflowIsCaught() {
    Patch.of(LockUses.class, "from < completeFrom[groupOf(lock.place())]", "false")
        .assertCaughtBy(() -> new LockUsesTest().overflowCostsOnlyTheClaimsOnTheBusyFile());
  }
}
