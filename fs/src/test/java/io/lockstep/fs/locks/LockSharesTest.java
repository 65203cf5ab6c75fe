package io.lockstep.fs.locks;

import static io.lockstep.wire.message.LockAction.LOCK_READ;
import static io.lockstep.wire.message.LockAction.LOCK_WRITE;
import static io.lockstep.wire.message.LockAction.UNLOCK;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Pool;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.message.LockAction;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** One user of a mount takes all the locks that it can get, and another one still works. */
class LockSharesTest extends LockCase {
  private static final int GREEDY = 1000;
  private static final int OTHER = 1001;

  private final Mount mount;

  LockSharesTest() {
    start(1L);
    mount = new Mount(1);
    mount.locks.findUsersBy(handle -> (int) handle);
    agent.advance(1_000);
  }

  private List<ErrorCode> ask(int user, LockSpec spec, LockAction action) {
    List<ErrorCode> codes = new ArrayList<>();
    mount.locks.set(spec, action, action != UNLOCK, user, codes::add);
    agent.advance(1);
    return codes;
  }

  private static LockSpec whole(long inode, long owner) {
    return new LockSpec(inode, false, owner, 0, END, 1);
  }

  @Test
  @Tag("soak")
  void userWithAllItsLocksLeavesSomeAndCanUnlock() {
    long files = 0;
    while (ask(GREEDY, whole(++files, 1), LOCK_WRITE).equals(List.of(ErrorCode.OK))) {
      assertThat(files).isLessThan(Pool.MOUNT_LOCKS.capacity());
    }
    assertThat(files).isGreaterThan(Pool.MOUNT_LOCKS.capacity() / 9);

    long holes = 0;
    while (ask(GREEDY, new LockSpec(1, false, 1, 2 * holes + 1, 2 * holes + 2, 1), UNLOCK)
        .equals(List.of(ErrorCode.OK))) {
      assertThat(++holes).isLessThan(Pool.MOUNT_LOCKS.capacity());
    }
    assertThat(holes).isGreaterThan(Pool.MOUNT_LOCKS.capacity() / 40);

    assertThat(ask(GREEDY, whole(files, 1), LOCK_WRITE)).containsExactly(ErrorCode.NO_LOCKS);
    assertThat(ask(OTHER, whole(files, 2), LOCK_WRITE)).containsExactly(ErrorCode.OK);
    assertThat(ask(GREEDY, whole(2, 1), UNLOCK)).containsExactly(ErrorCode.OK);
    assertThat(ask(OTHER, whole(2, 2), LOCK_WRITE)).containsExactly(ErrorCode.OK);
  }

  @Test
  @Tag("long")
  void userWithAllItsWaitersLeavesSomeAndCanUnlock() {
    ask(GREEDY, whole(FILE, 1), LOCK_WRITE);
    long owner = 1;
    List<ErrorCode> last;
    do {
      last = ask(GREEDY, whole(FILE, ++owner), LOCK_WRITE);
    } while (last.isEmpty());
    assertThat(last).containsExactly(ErrorCode.NO_LOCKS);
    assertThat(owner).isGreaterThan(Math.min(8_192, Pool.MOUNT_LOCK_WAITS.capacity() / 2));

    assertThat(ask(OTHER, whole(FILE + 1, 1), LOCK_WRITE)).containsExactly(ErrorCode.OK);
    assertThat(ask(OTHER, whole(FILE, 0), LOCK_READ)).as("waits").isEmpty();
    assertThat(ask(GREEDY, whole(FILE, 1), UNLOCK)).containsExactly(ErrorCode.OK);
  }

  @Test
  @Tag("long")
  void longWaitHoldsUpNoOtherLock() {
    ask(GREEDY, whole(FILE, 1), LOCK_WRITE);
    List<ErrorCode> waiting = ask(GREEDY, whole(FILE, 2), LOCK_WRITE);
    LockSpec flock = new LockSpec(FILE + 1, true, 3, 0, END, 1);
    for (int i = 0; i < 10_000; i++) {
      assertThat(ask(OTHER, flock, LOCK_WRITE)).containsExactly(ErrorCode.OK);
      assertThat(ask(OTHER, flock, UNLOCK)).containsExactly(ErrorCode.OK);
    }
    ask(GREEDY, whole(FILE, 1), UNLOCK);
    assertThat(waiting).containsExactly(ErrorCode.OK);
  }

  @Test
  @Tag("long")
  void unconfirmedAnswersAreCaught() {
    Patch.of("io.lockstep.fs.locks.LockRequests", "previous == null ? 0 : previous + 1", "0")
        .assertCaughtBy(() -> new LockSharesTest().longWaitHoldsUpNoOtherLock());
  }
}
