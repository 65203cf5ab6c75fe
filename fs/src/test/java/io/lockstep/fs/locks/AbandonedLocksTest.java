package io.lockstep.fs.locks;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.message.Request.BodyCase;
import org.junit.jupiter.api.Test;

class AbandonedLocksTest extends LockCase {
  @Test
  void lateReleaseOfALostLockDoesNotTakeItsOwnersNextLock() {
    start();
    Mount mount = new Mount(11);
    Mount rival = new Mount(12);
    mount.write(1);
    mount.cutOff = true;
    agent.advance(11_000);
    assertThat(mount.lost).isNotEmpty();
    mount.cutOff = false;
    mount.dropped.add(BodyCase.SET_LOCK);
    agent.advance(2_000);
    mount.dropped.clear();

    Asked again = mount.write(1);
    agent.advance(5_000);

    assertThat(again.codes).containsExactly(ErrorCode.OK);
    assertThat(tryLock(rival, 2)).containsExactly(ErrorCode.WOULD_BLOCK);
  }
}
