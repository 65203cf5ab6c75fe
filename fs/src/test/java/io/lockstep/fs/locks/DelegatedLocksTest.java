package io.lockstep.fs.locks;

import static io.lockstep.core.ErrorCode.DEADLOCK;
import static io.lockstep.core.ErrorCode.IO_ERROR;
import static io.lockstep.core.ErrorCode.OK;
import static io.lockstep.core.ErrorCode.WOULD_BLOCK;
import static io.lockstep.wire.message.LockAction.LOCK_READ;
import static io.lockstep.wire.message.LockAction.LOCK_WRITE;
import static io.lockstep.wire.message.LockAction.UNLOCK;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Tests P21 with the production classes of mount and lockd. */
class DelegatedLocksTest extends LockCase {
  private Mount a;
  private Mount b;

  /** The next operation of {@link #a} asks for the delegation. */
  private void prepare() {
    start();
    a = new Mount(11);
    b = new Mount(12);
    agent.advance(1);
    unlockOften(rules.operationsToAsk() - 1);
  }

  private void unlockOften(int times) {
    for (int i = 0; i < times; i++) {
      a.unlock(9);
    }
  }

  /** Owner 1 of {@link #a} holds byte 0, which lockd does not know. */
  private void lockUnderDelegation() {
    prepare();
    unlockOften(1);
    a.dropped.add(BodyCase.SET_LOCK);
    assertThat(a.lock(1, LOCK_WRITE, false, 0, 1).codes).containsExactly(OK);
    a.dropped.clear();
  }

  private List<ErrorCode> tryAndWait(Mount mount, long owner) {
    List<ErrorCode> codes = tryLock(mount, owner);
    agent.advance(500);
    return codes;
  }

  private long executedAlone() {
    long[] count = {-1};
    a.locks.counters(all -> count[0] = all.get("file_lock_operations_delegated"));
    agent.settle();
    return count[0];
  }

  @Test
  void anotherMountMeetsTheLockAndTheFileIsNotDelegatedAgainSoon() {
    lockUnderDelegation();
    assertThat(tryAndWait(b, 1)).containsExactly(WOULD_BLOCK);
    unlockOften(100);
    assertThat(executedAlone()).isEqualTo(1);
  }

  @Test
  void lockFromBeforeTheDelegationCanBeReleasedUnderIt() {
    prepare();
    a.write(1);
    a.unlock(1);
    assertThat(executedAlone()).isEqualTo(1);
    assertThat(tryAndWait(b, 1)).containsExactly(OK);
  }

  @Test
  void questionIsAnsweredOnlyAfterTheRecall() {
    lockUnderDelegation();
    List<String> answers = new ArrayList<>();
    for (int i = 0; i < 2; i++) {
      b.locks.test(
          new LockSpec(FILE, false, 1, 0, END, 1),
          LOCK_READ,
          (code, row) -> answers.add(row == null ? code.name() : "up to " + row.getEnd()));
      agent.advance(1);
    }
    assertThat(answers).containsExactly("IN_GRACE", "up to 1");
  }

  @Test
  void ownerFindsOnlyItsOwnLockByAskingWithUnlock() {
    lockUnderDelegation();
    List<Boolean> found = new ArrayList<>();
    for (long owner = 1; owner <= 2; owner++) {
      a.locks.test(
          new LockSpec(FILE, false, owner, 0, END, 1),
          UNLOCK,
          (code, row) -> found.add(row != null));
      agent.advance(1);
    }
    assertThat(found).containsExactly(true, false);
  }

  @Test
  void ownersOfOneMountWaitAndFindTheirDeadlock() {
    lockUnderDelegation();
    a.lock(2, LOCK_WRITE, false, 1, 2);
    assertThat(a.write(1).codes).isEmpty();
    assertThat(a.write(2).codes).containsExactly(DEADLOCK);
  }

  @Test
  void fileIsNotDelegatedWhileAnotherMountHoldsALock() {
    prepare();
    b.lock(1, LOCK_READ, false, 5, 6);
    unlockOften(1);
    assertThat(tryAndWait(a, 1)).containsExactly(WOULD_BLOCK);
  }

  @Test
  void fileIsNotDelegatedBeforeAllMountsHaveReported() {
    prepare();
    b.write(1);
    b.cutOff = true;
    restart(11L, 12L);
    agent.advance(1_500);
    unlockOften(1);
    assertThat(tryAndWait(a, 1)).isEmpty();
  }

  @Test
  void recallVoidsTheGrantThatItOvertakes() {
    prepare();
    a.answerDelaysMs.add(400L);
    unlockOften(1);
    assertThat(tryAndWait(b, 1)).containsExactly(OK);
    assertThat(tryAndWait(a, 1)).containsExactly(WOULD_BLOCK);
  }

  @Test
  void grantIsNotUsedBesideAnUnansweredLock() {
    prepare();
    a.requestDelaysMs.add(10L);
    unlockOften(1);
    a.answerDelaysMs.add(400L);
    Asked first = a.write(1);
    agent.advance(20);
    assertThat(tryAndWait(a, 2)).containsExactly(WOULD_BLOCK);
    assertThat(first.codes).containsExactly(OK);
  }

  @Test
  void lateReportDoesNotEndALaterDelegation() {
    lockUnderDelegation();
    a.requestDelaysMs.add(6_000L);
    agent.advance(7_000);
    unlockOften(rules.operationsToAsk());
    a.lock(1, UNLOCK, false, 0, 1);
    assertThat(executedAlone()).isEqualTo(2);
    agent.advance(1_500);
    assertThat(tryAndWait(b, 1)).containsExactly(OK);
  }

  @Test
  void newLockdLearnsTheLocksAndEndsTheDelegation() {
    lockUnderDelegation();
    restart(11L, 12L);
    agent.advance(3_000);
    assertThat(tryAndWait(b, 1)).containsExactly(WOULD_BLOCK);
    assertThat(b.lock(1, LOCK_WRITE, false, 5, 6).codes).containsExactly(OK);
    assertThat(tryAndWait(a, 1)).containsExactly(WOULD_BLOCK);
  }

  @Test
  void mountThatIsCutOffStopsGrantingBeforeItsSessionEnds() {
    lockUnderDelegation();
    a.cutOff = true;
    Asked waiting = b.write(1);
    agent.advance(9_900);
    assertThat(waiting.codes).isEmpty();
    Asked late = a.write(1);
    endSession(11);
    agent.advance(300);
    assertThat(waiting.codes).containsExactly(OK);
    agent.advance(30_000);
    assertThat(late.codes).containsExactly(IO_ERROR);
  }

  @Test
  void clearingTakesDelegatedLocks() {
    lockUnderDelegation();
    clear(11);
    assertThat(tryAndWait(b, 1)).containsExactly(OK);
    assertThat(a.lost).containsExactly(101L);
  }

  @Test
  void tryWaitsForADelegatedLockWhoseFileIsBeingClosed() {
    lockUnderDelegation();
    closeDescriptor(a, 1);
    List<ErrorCode> codes = tryLock(a, 2);
    a.locks.close(101, code -> {});
    agent.advance(1);
    assertThat(codes).containsExactly(OK);
  }

  @Test
  void mountWithHandoverTellsLockdEverything() {
    prepare();
    var _ = a.locks.inherit(List.of(), kept -> {});
    unlockOften(100);
    assertThat(executedAlone()).isZero();
  }

  @Test
  void everyMutantIsKilled() {
    assertKills(
        DelegatedLocksTest::ownersOfOneMountWaitAndFindTheirDeadlock,
        new LockDelegationRules() {
          @Override
          protected boolean checksConflicts() {
            return false;
          }
        });
    assertKills(
        DelegatedLocksTest::recallVoidsTheGrantThatItOvertakes,
        new LockDelegationRules() {
          @Override
          protected boolean recallVoidsGrant() {
            return false;
          }
        });
    assertKills(
        DelegatedLocksTest::grantIsNotUsedBesideAnUnansweredLock,
        new LockDelegationRules() {
          @Override
          protected boolean asksAlone() {
            return false;
          }
        });
    assertKills(
        DelegatedLocksTest::newLockdLearnsTheLocksAndEndsTheDelegation,
        new LockDelegationRules() {
          @Override
          protected boolean endsWithTerm() {
            return false;
          }
        });
  }

  private static void assertKills(Consumer<DelegatedLocksTest> test, LockDelegationRules mutant) {
    DelegatedLocksTest world = new DelegatedLocksTest();
    world.rules = mutant;
    assertThatThrownBy(() -> test.accept(world)).isInstanceOf(AssertionError.class);
  }
}
