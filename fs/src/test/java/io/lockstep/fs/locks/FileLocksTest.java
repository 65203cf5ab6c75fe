package io.lockstep.fs.locks;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.message.LockAction;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests how applications lock, wait, are interrupted and close their files. */
class FileLocksTest extends LockCase {
  @Test
  void waiterIsToldWhenTheHolderLetsGo() {
    start();
    Mount a = new Mount(11);
    Mount b = new Mount(12);
    assertThat(a.write(1).codes).containsExactly(ErrorCode.OK);
    assertThat(b.lock(1, LockAction.LOCK_READ, false, 5, 6).codes)
        .containsExactly(ErrorCode.WOULD_BLOCK);
    Asked waiting = b.write(1);
    agent.advance(60_000);
    assertThat(waiting.codes).isEmpty();
    a.unlock(1);
    agent.advance(1);
    assertThat(waiting.codes).containsExactly(ErrorCode.OK);
  }

  @Test
  void lostPushCostsTwoSecondsAtMost() {
    start();
    Mount a = new Mount(11);
    Mount b = new Mount(12);
    a.write(1);
    Asked waiting = b.write(1);
    b.deaf = true;
    a.unlock(1);
    agent.advance(2_100);
    assertThat(waiting.codes).containsExactly(ErrorCode.OK);
  }

  @Test
  void interruptedWaitLeavesNothing() {
    start();
    Mount a = new Mount(11);
    Mount b = new Mount(12);
    a.write(1);
    Asked waiting = b.write(1);
    b.locks.interrupt(waiting.operation);
    agent.advance(1);
    assertThat(waiting.codes).containsExactly(ErrorCode.INTERRUPTED);
    a.unlock(1);
    assertThat(b.locks.mayHold(FILE, false, 1)).isFalse();
    assertThat(a.lock(2, LockAction.LOCK_WRITE, false, 0, END).codes).containsExactly(ErrorCode.OK);
  }

  @Test
  void interruptBehindAGrantThatIsNotKnownYetIsTheGrant() {
    start();
    Mount a = new Mount(11);
    Mount b = new Mount(12);
    a.write(1);
    Asked waiting = b.write(1);
    b.deaf = true;
    a.unlock(1);
    b.locks.interrupt(waiting.operation);
    agent.advance(1);
    assertThat(waiting.codes).containsExactly(ErrorCode.OK);
    assertThat(a.lock(1, LockAction.LOCK_READ, false, 0, END).codes)
        .containsExactly(ErrorCode.WOULD_BLOCK);
  }

  @Test
  void circleOverTwoMountsIsADeadlock() {
    start();
    Mount a = new Mount(11);
    Mount b = new Mount(12);
    a.lock(1, LockAction.LOCK_WRITE, true, 0, 1);
    b.lock(1, LockAction.LOCK_WRITE, true, 1, 2);
    assertThat(a.lock(1, LockAction.LOCK_WRITE, true, 1, 2).codes).isEmpty();
    assertThat(b.lock(1, LockAction.LOCK_WRITE, true, 0, 1).codes)
        .containsExactly(ErrorCode.DEADLOCK);
  }

  @Test
  void closeOfADescriptorTakesTheLocksOfItsOwner() {
    start();
    Mount a = new Mount(11);
    a.write(1);
    assertThat(a.locks.mayHold(FILE, false, 1)).isTrue();
    List<ErrorCode> codes = new ArrayList<>();
    a.locks.drop(FILE, false, 1, codes::add);
    agent.advance(1);
    assertThat(codes).containsExactly(ErrorCode.OK);
    assertThat(a.locks.mayHold(FILE, false, 1)).isFalse();
    assertThat(a.write(2).codes).containsExactly(ErrorCode.OK);
  }

  @Test
  void lastCloseOfAnOpenFileTakesWhatWasLockedThroughItAlone() {
    start();
    Mount a = new Mount(11);
    Mount b = new Mount(12);
    a.lock(1, LockAction.LOCK_WRITE, true, 0, 1);
    a.lock(2, LockAction.LOCK_WRITE, true, 1, 2);
    assertThat(a.locks.isUsed(101)).isTrue();
    List<ErrorCode> codes = new ArrayList<>();
    a.locks.close(101, codes::add);
    agent.advance(1);
    assertThat(codes).containsExactly(ErrorCode.OK);
    assertThat(a.locks.isUsed(101)).isFalse();
    assertThat(b.lock(1, LockAction.LOCK_READ, false, 0, 1).codes).containsExactly(ErrorCode.OK);
    assertThat(b.lock(1, LockAction.LOCK_READ, false, 1, 2).codes)
        .containsExactly(ErrorCode.WOULD_BLOCK);
  }

  /** The kernel names an owner by the address of its open file, and uses that again at once. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void lateCloseLeavesTheLockOfTheNextOpenFile(boolean closeFirst) {
    start();
    Mount a = new Mount(11);
    Mount b = new Mount(12);
    List<ErrorCode> codes = new ArrayList<>();
    LockSpec spec = new LockSpec(FILE, true, 1, 0, END, 1);
    a.locks.set(spec, LockAction.LOCK_WRITE, true, 101, code -> {});
    agent.advance(1);
    Runnable close = () -> a.locks.close(101, code -> {});
    Runnable lock = () -> a.locks.set(spec, LockAction.LOCK_WRITE, true, 102, codes::add);
    (closeFirst ? List.of(close, lock) : List.of(lock, close)).forEach(Runnable::run);
    agent.advance(1);
    b.locks.set(spec, LockAction.LOCK_WRITE, true, 101, codes::add);
    agent.advance(1_000);
    assertThat(codes).containsExactly(ErrorCode.OK);

    a.locks.close(102, code -> {});
    agent.advance(1);
    assertThat(codes).containsExactly(ErrorCode.OK, ErrorCode.OK);
  }

  @Test
  void lockIsFreeForWhoAsksBehindTheLastClose() {
    start();
    Mount a = new Mount(11);
    Mount b = new Mount(12);
    a.write(1);
    closeDescriptor(a, 1);
    List<ErrorCode> next = tryLock(b, 1);
    agent.advance(150);
    assertThat(next).isEmpty();
    a.locks.close(101, code -> {});
    agent.advance(1);
    assertThat(next).containsExactly(ErrorCode.OK);
  }

  @Test
  void lockThatOutlivesACloseIsRefusedWithinAQuarterOfASecond() {
    start();
    Mount a = new Mount(11);
    Mount b = new Mount(12);
    a.write(1);
    closeDescriptor(a, 1);
    b.deaf = true;
    List<ErrorCode> refused = tryLock(b, 1);
    agent.advance(450);
    assertThat(refused).as("though the push was lost").containsExactly(ErrorCode.WOULD_BLOCK);
    closeDescriptor(a, 1);
    b.deaf = false;
    refused = tryLock(b, 1);
    agent.advance(250);
    assertThat(refused).containsExactly(ErrorCode.WOULD_BLOCK);
    agent.advance(1_000);
    assertThat(tryLock(b, 1)).as("at once").containsExactly(ErrorCode.WOULD_BLOCK);
  }

  @Test
  void lockOfAClosedFileIsNotNamed() {
    start();
    Mount a = new Mount(11);
    Mount b = new Mount(12);
    a.write(1);
    closeDescriptor(a, 1);
    List<Boolean> named = new ArrayList<>();
    LockSpec all = new LockSpec(FILE, false, 1, 0, END, 1);
    b.locks.test(all, LockAction.LOCK_WRITE, (code, row) -> named.add(row != null));
    agent.advance(100);
    assertThat(named).isEmpty();
    a.locks.close(101, code -> {});
    agent.advance(20);
    assertThat(named).containsExactly(false);
    a.write(1);
    closeDescriptor(a, 1);
    b.locks.test(all, LockAction.LOCK_WRITE, (code, row) -> named.add(row != null));
    agent.advance(300);
    assertThat(named).as("it was not the last descriptor").containsExactly(false, true);
  }

  @Test
  void flockThatWasInterruptedWhileItWantedMoreHoldsNothing() {
    start();
    Mount a = new Mount(11);
    Mount b = new Mount(12);
    List<ErrorCode> codes = new ArrayList<>();
    LockSpec mine = new LockSpec(FILE, true, 1, 0, END, 1);
    a.locks.set(mine, LockAction.LOCK_READ, true, 101, codes::add);
    b.locks.set(mine, LockAction.LOCK_READ, true, 101, codes::add);
    agent.advance(1);
    LockOperation more = a.locks.set(mine, LockAction.LOCK_WRITE, true, 101, codes::add);
    agent.advance(1);
    a.locks.interrupt(more);
    agent.advance(1);
    assertThat(codes).containsExactly(ErrorCode.OK, ErrorCode.OK, ErrorCode.INTERRUPTED);
    b.locks.set(mine, LockAction.LOCK_WRITE, false, 101, codes::add);
    agent.advance(1);
    assertThat(codes).last().isEqualTo(ErrorCode.OK);
  }
}
