package io.lockstep.metadata.server.sessions;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests what is kept for the session of a successor (P17). */
class OpenTableTest {
  private static final long KEPT = 10;
  private static final long CLOSED = 11;
  private static final long OTHER = 12;

  private static final int CAPACITY = 2_048;

  private final OpenTable table = new OpenTable(CAPACITY);

  private static Party party(long session) {
    return new Party("client", 1, session);
  }

  /** Opens files until one is refused, and returns those that are open. */
  private List<Long> fill(long session) {
    return LongStream.iterate(session << 32, inode -> inode + 1)
        .takeWhile(inode -> table.open(session, inode) != OpenTable.Opening.NO_ROOM)
        .boxed()
        .toList();
  }

  @Test
  void clientThatFillsItsShareWithManySessionsLeavesRoomForAnother() {
    table.add(party(1));
    List<Long> open = fill(1);
    assertThat(open).hasSizeBetween(CAPACITY * 5 / 8, CAPACITY * 7 / 8);
    assertThat(table.open(1, open.get(0))).isEqualTo(OpenTable.Opening.AGAIN);

    table.add(party(2));
    assertThat(fill(2)).as("another session of the client").isNotEmpty();
    for (long session = 3; session < 50; session++) {
      table.add(new Party("client", session, session));
      fill(session);
    }
    table.add(new Party("other", 1, 50));
    assertThat(fill(50)).hasSizeGreaterThan(CAPACITY / 16);

    table.close(1, open);
    assertThat(table.hasRoom(1)).isTrue();
  }

  @Test
  void successorAndNewLeaderTakeAllThatAFullSessionHad() {
    table.add(party(1));
    List<Long> open = fill(1);
    replace(1, 2);
    table.tell(2, open, true);
    assertThat(table.openCount(2)).isEqualTo(open.size());
    assertThat(table.unknownVolumes()).isEmpty();

    table.begin(List.of(party(2)));
    table.tell(2, open, true);
    assertThat(table.openCount(2)).isEqualTo(open.size());
    assertThat(table.unknownVolumes()).isEmpty();
  }

  @Test
  void reportBeyondTheShareTakesNoMemoryAndProtectsItsWholeVolume() {
    table.inherit(party(1), 0);
    table.tell(1, LongStream.range(0, 10 * CAPACITY).boxed().toList(), true);
    assertThat(table.openCount(1)).isLessThan(CAPACITY);
    assertThat(table.unknownVolumes()).containsExactly(1L);
    assertThat(table.mayBeOpen(1, 9 * CAPACITY)).isTrue();

    table.add(new Party("other", 2, 2));
    assertThat(fill(2)).isNotEmpty();
    table.remove(1);
    assertThat(table.unknownVolumes()).isEmpty();
  }

  private void replace(long former, long next) {
    table.inherit(party(next), former);
    table.remove(former);
  }

  @Test
  void silentSuccessorsKeepOnlyWhatTheirPredecessorHadOpen() {
    table.add(party(1));
    table.open(1, KEPT);
    table.open(1, CLOSED);
    replace(1, 2);
    replace(2, 3);
    assertThat(table.tryCondemn(OTHER)).isTrue();
    assertThat(table.tryCondemn(CLOSED)).isFalse();

    table.tell(3, List.of(KEPT), true);
    assertThat(table.tryCondemn(CLOSED)).isTrue();
    assertThat(table.tryCondemn(KEPT)).isFalse();

    replace(3, 4);
    table.remove(4);
    assertThat(table.tryCondemn(KEPT)).isTrue();
  }

  @Test
  void successorOfNoSessionIsAskedButNotAwaited() {
    table.inherit(party(1), 0);
    assertThat(table.isComplete(1)).isFalse();
    assertThat(table.isComplete()).isTrue();
  }

  @Test
  void newLeaderAwaitsTheSuccessorOfASessionThatHadNotReported() {
    table.begin(List.of(party(1)));
    replace(1, 2);
    replace(1, 2);
    assertThat(table.tryCondemn(OTHER)).isFalse();
    table.tell(2, List.of(), true);
    assertThat(table.tryCondemn(OTHER)).isTrue();
  }

  @Test
  void failedOpenDoesNotUndoItsRepeat() {
    OpenTable opened = new OpenTable(CAPACITY);
    opened.add(party(1));
    opened.open(1, 7);
    opened.open(1, 7);
    opened.open(1, 8);
    opened.onOpenFailed(1, 7);
    opened.onOpenFailed(1, 8);

    assertThat(opened.tryCondemn(7)).isFalse();
    assertThat(opened.tryCondemn(8)).isTrue();
  }

  @Test
  void sessionKeepsWhatTheOthersLeaveAndAtLeastItsShare() {
    LongStream.rangeClosed(1, 10).forEach(id -> table.add(party(id)));
    LongStream.range(0, 480).forEach(inode -> table.open(1, inode));
    assertThat(table.leaseBudget(1, 800)).isEqualTo(500);
    assertThat(table.leaseBudget(2, 800)).isEqualTo(50);
    LongStream.range(1_000, 1_050).forEach(inode -> table.open(2, inode));
    assertThat(table.leaseBudget(1, 800)).isEqualTo(450);
    assertThat(table.leaseBudget(1, 8_000)).isEqualTo(4_950);
  }

  @Test
  void mountsThatKeepTheSameFilesKeepMore() {
    for (long session = 1; session <= 100; session++) {
      table.add(party(session));
      for (long inode = 0; inode < 12; inode++) {
        table.open(session, inode);
      }
    }
    assertThat(table.leaseBudget(1, 800)).isGreaterThan(12);
    assertThat(table.isCrowded(800)).isFalse();
    assertThat(table.isCrowded(600)).isTrue();

    LongStream.rangeClosed(1, 100).forEach(table::remove);
    assertThat(table.isCrowded(600)).isFalse();
  }
}
