package io.lockstep.lockd.posix;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.LockedRanges;
import io.lockstep.core.Times;
import io.lockstep.core.patch.Patch;
import io.lockstep.lockd.posix.FileLockEffect.Answer;
import io.lockstep.lockd.posix.FileLockEffect.Tell;
import io.lockstep.lockd.posix.LockRequest.Kind;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests cases of {@link FileLockTable} that random steps do not show by name. */
class FileLockTableTest {
  private static final long S = 1_000_000_000;
  private static final FileLockLimits LIMITS =
      new FileLockLimits(10 * S, 30 * S, S, S / 5, 8, 2, 0);
  private static final long A = 11;
  private static final long B = 12;

  private FileLockTable table = new FileLockTable(LIMITS);
  private long lastOperation;
  private long nowNs = 77;

  private LockRequest request(long session, Kind kind, boolean blocking, long start, long end) {
    return request(session, 1, kind, blocking, start, end);
  }

  private LockRequest request(
      long session, long inode, Kind kind, boolean blocking, long start, long end) {
    lastOperation++;
    return new LockRequest(
        session, lastOperation, 0, inode, false, 5, start, end, kind, blocking, 42, 0);
  }

  private ErrorCode code(LockRequest request) {
    return answer(table.onRequest(request, nowNs)).code();
  }

  private static Answer answer(List<FileLockEffect> effects) {
    return effects.stream()
        .filter(Answer.class::isInstance)
        .map(Answer.class::cast)
        .findFirst()
        .orElseThrow();
  }

  @Test
  void rangesAreCutAndJoined() {
    LockedRanges ranges = new LockedRanges();
    ranges.set(new LockedRanges.Piece(0, 10, false, 1));
    ranges.set(new LockedRanges.Piece(3, 6, true, 1));
    assertThat(ranges.pieces())
        .extracting(piece -> piece.start() + "-" + piece.end() + (piece.write() ? "W" : "r"))
        .containsExactly("0-3r", "3-6W", "6-10r");
    ranges.set(new LockedRanges.Piece(3, 6, false, 1));
    assertThat(ranges.size()).isEqualTo(1);
    ranges.clear(4, 5);
    assertThat(ranges.pieces())
        .extracting(piece -> piece.start() + "-" + piece.end())
        .containsExactly("0-4", "5-10");
  }

  @Test
  void reportThatCrossesAnUpgradeLosesNoLock() {
    table.onStarted(List.of(), nowNs);
    LockRequest shared = request(A, Kind.READ, false, 0, 10);
    table.onRequest(shared, nowNs);
    table.onRequest(request(A, Kind.WRITE, false, 0, 10), nowNs);

    assertThat(table.onReclaim(A, List.of(shared), true, nowNs)).isEmpty();
    assertThat(code(request(B, Kind.READ, false, 0, 10))).isEqualTo(ErrorCode.WOULD_BLOCK);
  }

  @Test
  void waitersAreServedInOrder() {
    table.onStarted(List.of(), nowNs);
    LockRequest held = request(A, Kind.WRITE, false, 0, 10);
    table.onRequest(held, nowNs);
    LockRequest first = request(B, Kind.WRITE, true, 0, 10);
    assertThat(answer(table.onRequest(first, nowNs)).waiting()).isTrue();
    LockRequest second = request(13, Kind.WRITE, true, 5, 10);
    table.onRequest(second, nowNs);
    List<FileLockEffect> effects = table.onRequest(request(A, Kind.UNLOCK, false, 0, 10), nowNs);
    assertThat(effects).contains(new Tell(B, first.operation(), ErrorCode.OK)).hasSize(2);
    assertThat(table.waiters()).isEqualTo(1);
    effects = table.onSessionEnded(B, nowNs);
    assertThat(effects).containsExactly(new Tell(13, second.operation(), ErrorCode.OK));
  }

  @Test
  void circleOverTwoFilesIsADeadlock() {
    table.onStarted(List.of(), nowNs);
    table.onRequest(request(A, 1, Kind.WRITE, false, 0, 1), nowNs);
    table.onRequest(request(B, 2, Kind.WRITE, false, 0, 1), nowNs);
    assertThat(answer(table.onRequest(request(A, 2, Kind.READ, true, 0, 9), nowNs)).waiting())
        .isTrue();
    assertThat(code(request(B, 1, Kind.READ, true, 0, 9))).isEqualTo(ErrorCode.DEADLOCK);
  }

  /**
   * A waits for B on file 2. Returns the wait of B for A on file 1, which allows a circle of 5 s.
   */
  private LockRequest waitInACircle() {
    circleOverTwoFilesIsADeadlock();
    lastOperation++;
    LockRequest patient =
        new LockRequest(B, lastOperation, 0, 1, false, 5, 0, 9, Kind.READ, true, 42, 5 * S);
    assertThat(answer(table.onRequest(patient, nowNs)).waiting()).isTrue();
    return patient;
  }

  @Test
  void patientWaitFailsOnceItsCircleHasLasted() {
    LockRequest patient = waitInACircle();
    assertThat(answer(table.onRequest(patient, nowNs + 4 * S)).waiting()).isTrue();
    nowNs += 5 * S;
    assertThat(code(patient)).isEqualTo(ErrorCode.DEADLOCK);
    assertThat(table.waiters()).isEqualTo(1);
  }

  @Test
  void patientWaitOutlastsACircleThatAnotherThreadEnds() {
    LockRequest patient = waitInACircle();
    table.onRequest(request(B, 2, Kind.UNLOCK, false, 0, 1), nowNs);
    nowNs += 6 * S;
    assertThat(answer(table.onRequest(patient, nowNs)).waiting()).isTrue();
    assertThat(table.onRequest(request(A, 1, Kind.UNLOCK, false, 0, 1), nowNs))
        .contains(new Tell(B, patient.operation(), ErrorCode.OK));
  }

  @Test
  @Tag("long")
  void refusingEveryCircleIsCaught() {
    Patch.of(FileLockTable.class, "&& request.circleNs() == 0", "")
        .assertCaughtBy(
            () -> new FileLockTableTest().patientWaitOutlastsACircleThatAnotherThreadEnds());
  }

  @Test
  void interruptedWaitLeavesNothing() {
    table.onStarted(List.of(), nowNs);
    table.onRequest(request(A, Kind.WRITE, false, 0, 10), nowNs);
    LockRequest wait = request(B, Kind.WRITE, true, 0, 10);
    table.onRequest(wait, nowNs);
    assertThat(answer(table.onCancel(B, wait.operation(), 0, nowNs)).code())
        .isEqualTo(ErrorCode.INTERRUPTED);
    table.onRequest(request(A, Kind.UNLOCK, false, 0, 10), nowNs);
    // The request arrives once more, late.
    assertThat(code(wait)).isEqualTo(ErrorCode.INTERRUPTED);
    assertThat(table.locks()).isZero();
  }

  @Test
  void cancelOfWhatWasGrantedSaysSo() {
    table.onStarted(List.of(), nowNs);
    LockRequest lock = request(A, Kind.WRITE, true, 0, 10);
    table.onRequest(lock, nowNs);
    assertThat(answer(table.onCancel(A, lock.operation(), 0, nowNs)).code())
        .isEqualTo(ErrorCode.OK);
    assertThat(table.locks()).isEqualTo(1);
  }

  @Test
  void nothingNewIsGrantedBeforeAllHaveTold() {
    table.onStarted(List.of(A, B), nowNs);
    LockRequest held = request(A, Kind.WRITE, false, 0, 10);
    assertThat(code(held)).isEqualTo(ErrorCode.IN_GRACE);
    assertThat(table.onReclaim(A, List.of(held), true, nowNs)).isEmpty();
    // B may have held the lock: A's unlock is executed, but no new lock is granted.
    assertThat(code(request(A, Kind.UNLOCK, false, 5, 10))).isEqualTo(ErrorCode.OK);
    assertThat(code(request(A, Kind.READ, false, 20, 30))).isEqualTo(ErrorCode.IN_GRACE);
    LockRequest stolen = request(B, Kind.READ, false, 0, 3);
    LockRequest free = request(B, Kind.READ, false, 5, 7);
    assertThat(table.onReclaim(B, List.of(stolen, free), true, nowNs)).containsExactly(stolen);
    table.onTick(nowNs);
    assertThat(code(request(A, Kind.READ, false, 20, 30))).isEqualTo(ErrorCode.OK);
  }

  @Test
  void whoTellsAfterGraceHasLostHisLocks() {
    table.onStarted(List.of(A), nowNs);
    nowNs += 10 * S;
    table.onTick(nowNs);
    LockRequest held = request(A, Kind.WRITE, false, 0, 10);
    assertThat(table.onReclaim(A, List.of(held), true, nowNs)).containsExactly(held);
  }

  @Test
  @Tag("long")
  void mutantThatGrantsInGraceIsSeen() {
    Patch.of(
            FileLockTable.class,
            "owesReport(request.session()) || (!granting && request.isLock())",
            "false")
        .run(() -> new FileLockTableTest().loseALockInGrace());
  }

  private void loseALockInGrace() {
    table.onStarted(List.of(B), nowNs);
    LockRequest thief = request(A, Kind.WRITE, false, 0, 10);
    table.onRequest(thief, nowNs);
    LockRequest held = request(B, Kind.WRITE, false, 0, 10);
    assertThat(table.onReclaim(B, List.of(held), true, nowNs)).containsExactly(held);
  }

  @Test
  void waitThatNobodyRepeatsIsForgotten() {
    table.onStarted(List.of(), nowNs);
    table.onRequest(request(A, Kind.WRITE, false, 0, 10), nowNs);
    LockRequest wait = request(B, Kind.WRITE, true, 0, 10);
    table.onRequest(wait, nowNs);
    nowNs += 20 * S;
    table.onRequest(wait, nowNs);
    nowNs += 20 * S;
    table.onTick(nowNs);
    assertThat(table.waiters()).isEqualTo(1);
    nowNs += 10 * S;
    table.onTick(nowNs);
    assertThat(table.waiters()).isZero();
  }

  @Test
  void numbersOfLocksAndWaitersAreBounded() {
    table.onStarted(List.of(), nowNs);
    for (long i = 0; i < 8; i++) {
      assertThat(code(request(A, Kind.READ, false, 2 * i, 2 * i + 1))).isEqualTo(ErrorCode.OK);
    }
    assertThat(code(request(A, Kind.READ, false, 40, 41))).isEqualTo(ErrorCode.NO_LOCKS);
    assertThat(code(request(A, Kind.UNLOCK, false, 0, 100))).isEqualTo(ErrorCode.OK);
    assertThat(table.locks()).isZero();
    table.onRequest(request(A, Kind.WRITE, false, 0, 1), nowNs);
    for (long session = 12; session < 14; session++) {
      assertThat(code(request(session, Kind.READ, true, 0, 1))).isEqualTo(ErrorCode.OK);
    }
    assertThat(code(request(14, Kind.READ, true, 0, 1))).isEqualTo(ErrorCode.NO_LOCKS);
  }

  private int fill(long session, boolean files) {
    int count = 0;
    while (true) {
      lastOperation++;
      long start = files ? 0 : 2L * count;
      long inode = files ? count + 100 : session;
      LockRequest lock =
          new LockRequest(
              session,
              lastOperation,
              lastOperation,
              inode,
              false,
              5,
              start,
              start + 1,
              Kind.READ,
              false,
              42,
              0);
      if (code(lock) != ErrorCode.OK) {
        return count;
      }
      count++;
    }
  }

  @Test
  @Tag("soak")
  void thirdSessionGetsALockBesideTwoThatTakeAllTheyCan() {
    table = new FileLockTable(FileLockLimits.of(Times.DEFAULT));
    table.onStarted(List.of(), nowNs);
    assertThat(fill(A, false)).isGreaterThan(400_000);
    assertThat(fill(B, false)).isPositive();
    assertThat(code(request(13, Kind.WRITE, false, 0, 1))).isEqualTo(ErrorCode.OK);

    table.onSessionEnded(A, nowNs);
    table.onSessionEnded(B, nowNs);
    assertThat(fill(14, true)).as("locked files take more memory").isBetween(50_000, 70_000);
  }

  @Test
  void sessionWithAllItsWaitersLeavesSome() {
    table = new FileLockTable(new FileLockLimits(10 * S, 30 * S, S, S / 5, 100, 14, 0));
    table.onStarted(List.of(), nowNs);
    code(request(A, Kind.WRITE, false, 0, 1));
    for (int i = 0; i < 14; i++) {
      assertThat(code(request(B, Kind.READ, true, 0, 1))).isEqualTo(ErrorCode.OK);
    }
    assertThat(code(request(B, Kind.READ, true, 0, 1))).isEqualTo(ErrorCode.NO_LOCKS);
    assertThat(code(request(13, Kind.READ, true, 0, 1))).isEqualTo(ErrorCode.OK);
  }

  @Test
  void reclaimMayExceedTheShare() {
    table.onStarted(List.of(A), nowNs);
    List<LockRequest> held =
        LongStream.range(0, 12)
            .mapToObj(i -> request(A, Kind.READ, false, 2 * i, 2 * i + 1))
            .toList();
    assertThat(table.onReclaim(A, held, true, nowNs)).isEmpty();
    assertThat(table.locks()).isEqualTo(12);
  }

  @Test
  void lateCopyOfAConfirmedOperationIsNotExecuted() {
    table.onStarted(List.of(), nowNs);
    code(request(A, 2, Kind.READ, false, 0, 1));
    LockRequest lock = request(A, Kind.WRITE, false, 0, 1);
    code(lock);
    code(request(A, Kind.UNLOCK, false, 0, 1));
    table.onAnswersReceived(A, lock.operation(), lastOperation + 1);
    assertThat(code(lock)).isEqualTo(ErrorCode.ANSWERED_BEFORE);
    assertThat(code(request(B, Kind.WRITE, false, 0, 1))).isEqualTo(ErrorCode.OK);
  }

  @Test
  void flockThatWantsMoreLetsGoFirst() {
    table.onStarted(List.of(), nowNs);
    LockRequest mine = flock(A, Kind.READ, false);
    table.onRequest(mine, nowNs);
    LockRequest theirs = flock(B, Kind.READ, false);
    table.onRequest(theirs, nowNs);
    LockRequest more = flock(A, Kind.WRITE, true);
    assertThat(answer(table.onRequest(more, nowNs)).waiting()).isTrue();
    List<FileLockEffect> effects = table.onRequest(flock(B, Kind.WRITE, true), nowNs);
    assertThat(effects).contains(new Tell(A, more.operation(), ErrorCode.OK));
    assertThat(answer(effects).waiting()).isTrue();
  }

  private LockRequest flock(long session, Kind kind, boolean blocking) {
    lastOperation++;
    return new LockRequest(
        session, lastOperation, 0, 1, true, 5, 0, Long.MAX_VALUE, kind, blocking, 42, 0);
  }

  @Test
  void requestThatWouldNotWaitWaitsForAHolderThatMayBeClosing() {
    table.onStarted(List.of(), nowNs);
    table.onRequest(flock(A, Kind.WRITE, false), nowNs);
    assertThat(code(flock(B, Kind.WRITE, false))).isEqualTo(ErrorCode.WOULD_BLOCK);
    table.onDescriptorClosed(A, 1, true, 5, nowNs);
    LockRequest next = flock(B, Kind.WRITE, false);
    assertThat(table.isMaybeFree(next)).isTrue();
    assertThat(answer(table.onRequest(next, nowNs)).waiting()).isTrue();
    assertThat(table.onRequest(flock(A, Kind.DROP, false), nowNs))
        .contains(new Tell(B, next.operation(), ErrorCode.OK));
  }

  @Test
  void holderThatWasNotClosingIsWaitedForNoLongerThanAClose() {
    table.onStarted(List.of(), nowNs);
    table.onRequest(flock(A, Kind.WRITE, false), nowNs);
    table.onDescriptorClosed(A, 1, true, 5, nowNs);
    nowNs += S / 10;
    LockRequest refused = flock(B, Kind.WRITE, false);
    assertThat(answer(table.onRequest(refused, nowNs)).waiting()).isTrue();
    nowNs += S / 20;
    assertThat(table.onTick(nowNs)).isEmpty();
    // A repeated request changes nothing, and neither does another close.
    assertThat(answer(table.onRequest(refused, nowNs)).waiting()).isTrue();
    table.onDescriptorClosed(A, 1, true, 5, nowNs);
    nowNs += 3 * S / 20;
    assertThat(table.onTick(nowNs))
        .containsExactly(new Tell(B, refused.operation(), ErrorCode.WOULD_BLOCK));
    assertThat(table.waiters()).isZero();
    nowNs += S;
    table.onTick(nowNs);
    assertThat(code(flock(B, Kind.WRITE, false))).isEqualTo(ErrorCode.WOULD_BLOCK);
  }

  @Test
  void holderThatLocksAgainIsNotClosing() {
    table.onStarted(List.of(), nowNs);
    table.onRequest(flock(A, Kind.WRITE, false), nowNs);
    table.onDescriptorClosed(A, 1, true, 5, nowNs);
    LockRequest waiting = flock(B, Kind.WRITE, false);
    table.onRequest(waiting, nowNs);
    assertThat(table.onRequest(flock(A, Kind.WRITE, false), nowNs))
        .contains(new Tell(B, waiting.operation(), ErrorCode.WOULD_BLOCK));
    assertThat(code(flock(B, Kind.WRITE, false))).isEqualTo(ErrorCode.WOULD_BLOCK);
  }

  @Test
  void newLockdTakesEveryLockForOneThatMayBeClosing() {
    table.onStarted(List.of(A), nowNs);
    table.onReclaim(A, List.of(flock(A, Kind.WRITE, false)), true, nowNs);
    table.onTick(nowNs);
    LockRequest next = flock(B, Kind.WRITE, false);
    assertThat(answer(table.onRequest(next, nowNs)).waiting()).isTrue();
    assertThat(table.onRequest(flock(A, Kind.DROP, false), nowNs))
        .contains(new Tell(B, next.operation(), ErrorCode.OK));
  }

  @Test
  void shortWaitForAClosingHolderIsNoPartOfACircle() {
    table.onStarted(List.of(), nowNs);
    table.onRequest(request(A, 1, Kind.WRITE, false, 0, 1), nowNs);
    table.onRequest(request(B, 2, Kind.WRITE, false, 0, 1), nowNs);
    table.onDescriptorClosed(B, 2, false, 5, nowNs);
    assertThat(answer(table.onRequest(request(A, 2, Kind.READ, false, 0, 9), nowNs)).waiting())
        .isTrue();
    assertThat(answer(table.onRequest(request(B, 1, Kind.READ, true, 0, 9), nowNs)).waiting())
        .isTrue();
  }

  @Test
  void testNamesTheLockInTheWay() {
    table.onStarted(List.of(), nowNs);
    table.onRequest(request(A, Kind.READ, false, 5, 10), nowNs);
    assertThat(table.test(request(B, Kind.READ, false, 0, 100))).isNull();
    assertThat(table.test(request(A, Kind.WRITE, false, 0, 100))).isNull();
    FileLockTable.Row row = table.test(request(B, Kind.WRITE, false, 0, 100));
    assertThat(row.start()).isEqualTo(5);
    assertThat(row.end()).isEqualTo(10);
    assertThat(row.pid()).isEqualTo(42);
  }

  @Test
  void clearedLocksAreToldAndGone() {
    table.onStarted(List.of(), nowNs);
    table.onRequest(request(A, Kind.WRITE, false, 5, 10), nowNs);
    assertThat(table.onClear(A, nowNs))
        .containsExactly(new FileLockEffect.TellLost(A, 1, false, 5, 2));
    assertThat(table.locks()).isZero();
  }

  @Test
  void locksOfAReplacedSessionWaitForItsSuccessorWhichKeepsWhatItReports() {
    table.onStarted(List.of(), nowNs);
    code(request(A, Kind.WRITE, false, 0, 20));
    table.onSessionReplaced(A, 21, nowNs);
    table.onSessionReplaced(21, 22, nowNs);
    assertThat(code(request(B, Kind.READ, false, 10, 20))).isEqualTo(ErrorCode.WOULD_BLOCK);
    assertThat(code(request(22, Kind.READ, false, 10, 20))).isEqualTo(ErrorCode.IN_GRACE);

    LockRequest neverHeld = request(22, Kind.READ, false, 30, 40);
    assertThat(
            table.onReclaim(
                22, List.of(request(22, Kind.READ, false, 0, 10), neverHeld), true, nowNs))
        .containsExactly(neverHeld);
    table.onSessionReplaced(21, 22, nowNs);

    assertThat(table.isInGrace(22)).isFalse();
    nowNs += S;
    table.onTick(nowNs);
    assertThat(code(request(B, Kind.WRITE, false, 0, 10))).isEqualTo(ErrorCode.WOULD_BLOCK);
    assertThat(code(request(B, Kind.WRITE, false, 10, 20))).isEqualTo(ErrorCode.OK);
  }

  @Test
  @Tag("long")
  void mutantsOfTheHandoverAreCaught() {
    List<Patch> mutants =
        List.of(
            Patch.of(
                FileLockTable.class,
                "boolean holdsLocks =",
                "takeAway(session, false); boolean holdsLocks ="),
            Patch.of(
                FileLockTable.class,
                ".forEach(former -> takeAway(former, false)); } return refused;",
                "; } return refused;"));
    for (Patch mutant : mutants) {
      mutant.assertCaughtBy(() ->
          new FileLockTableTest()
              .locksOfAReplacedSessionWaitForItsSuccessorWhichKeepsWhatItReports());
    }
  }

  @Test
  void locksOfAReplacedSessionEndWithASuccessorThatNeverReports() {
    table.onStarted(List.of(), nowNs);
    code(request(A, Kind.WRITE, false, 0, 20));
    table.onSessionReplaced(A, 21, nowNs);
    table.onSessionEnded(21, nowNs);
    assertThat(table.locks()).isZero();
  }

  @Test
  void newLockdWaitsForTheSuccessorOfASessionThatHasNotReported() {
    table.onStarted(List.of(A), nowNs);
    table.onSessionReplaced(A, 21, nowNs);
    assertThat(code(request(B, Kind.WRITE, false, 0, 10))).isEqualTo(ErrorCode.IN_GRACE);
    assertThat(table.onReclaim(21, List.of(request(21, Kind.WRITE, false, 0, 10)), true, nowNs))
        .isEmpty();
  }
}
