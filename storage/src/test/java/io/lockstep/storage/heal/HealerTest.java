package io.lockstep.storage.heal;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Token;
import io.lockstep.storage.heal.HealEffect.Begin;
import io.lockstep.storage.heal.HealEffect.ClearPendingAt;
import io.lockstep.storage.heal.HealEffect.Compare;
import io.lockstep.storage.heal.HealEffect.Compared;
import io.lockstep.storage.heal.HealEffect.Copy;
import io.lockstep.storage.heal.HealEffect.DeleteLocal;
import io.lockstep.storage.heal.HealEffect.Finish;
import io.lockstep.storage.heal.HealEffect.ListOwn;
import io.lockstep.storage.heal.HealEffect.ListSource;
import io.lockstep.storage.heal.HealEffect.Pause;
import io.lockstep.storage.heal.HealEffect.Report;
import io.lockstep.storage.heal.HealEffect.StatSource;
import io.lockstep.storage.heal.HealEffect.SyncLocal;
import io.lockstep.storage.marks.DirtyMark;
import io.lockstep.storage.marks.Regions;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class HealerTest {
  private static SourceState found(boolean exists, boolean tombstone, long size, Token newest) {
    return new SourceState(exists, tombstone, size, newest, Set.of());
  }

  private static final Token TOKEN = new Token(4, 1);
  private static final DirtyMark OWN = new DirtyMark(new Token(3, 1), 2, 0);

  private static Found pending(long inode, long version) {
    return new Found(inode, version, null);
  }

  /** Repairs each object by itself. */
  private static Healer healer(List<Integer> sources, long compared) {
    return new Healer(sources, compared, () -> 0, new HashSet<>());
  }

  @Test
  void dirtyMarkOfASourceStandsHereTooUntilItIsCleared() {
    DirtyMark theirs = new DirtyMark(TOKEN, 7, 0);
    Healer healer = healer(List.of(1, 2), Healer.ALL);
    List<HealEffect> lists = healer.onStart();
    listed(
        healer,
        lists,
        List.of(new Found(10, 0, theirs)),
        List.of(new Found(10, 0, OWN)),
        List.of(new Found(10, 0, OWN)));
    List<HealEffect> effects = healer.onStat(1, ErrorCode.OK, found(true, false, 0, TOKEN));
    assertThat(effects)
        .containsExactly(new Begin(10, 1, found(true, false, 0, TOKEN), theirs, false, true));
    healer.onDone(1, ErrorCode.OK);
    effects = healer.onDone(1, ErrorCode.OK);
    assertThat(effects).containsExactly(new Finish(10, 1, OWN, true));
  }

  /** Answers one window of the listing: sources 1 and 2, then the local objects. */
  private static List<HealEffect> listed(
      Healer healer, List<HealEffect> lists, List<Found> one, List<Found> two, List<Found> own) {
    ListSource first = (ListSource) lists.get(0);
    ListSource second = (ListSource) lists.get(1);
    ListOwn local = (ListOwn) lists.get(2);
    assertThat(healer.onListed(first.sweep(), 1, ErrorCode.OK, one, true)).isEmpty();
    assertThat(healer.onListed(second.sweep(), 2, ErrorCode.OK, two, true)).isEmpty();
    return healer.onOwnListed(local.sweep(), ErrorCode.OK, own, true);
  }

  @Test
  void traceOfOneObjectFromListingToReport() {
    Healer healer = healer(List.of(1, 2), Healer.ALL);
    List<HealEffect> lists = healer.onStart();
    assertThat(lists)
        .containsExactly(
            new ListSource(1, 1, 0, false),
            new ListSource(1, 2, 0, false),
            new ListOwn(1, 0, false));
    List<HealEffect> effects =
        listed(
            healer,
            lists,
            List.of(pending(10, 5)),
            List.of(pending(10, 6)),
            List.of(new Found(10, 0, OWN)));
    assertThat(effects).containsExactly(new StatSource(10, 1, 1));
    long size = 3 * Limits.BLOCK_BYTES + 100;
    effects = healer.onStat(1, ErrorCode.OK, found(true, false, size, TOKEN));
    assertThat(effects)
        .containsExactly(new Begin(10, 1, found(true, false, size, TOKEN), null, false, false));
    effects = healer.onDone(1, ErrorCode.OK);
    assertThat(effects).containsExactly(new Compare(10, 1, 1, 0, ObjectRepair.COMPARE_BLOCKS));
    byte[] source = {0, 0, 0, 1, 0, 0, 0, 2, 0, 0, 0, 3, 0, 0, 0, 4};
    byte[] local = {0, 0, 0, 1, 0, 0, 0, 9, 0, 0, 0, 3};
    effects = healer.onCompared(1, ErrorCode.OK, source, local);
    assertThat(effects).containsExactly(new Copy(10, 1, 1, Limits.BLOCK_BYTES, Limits.BLOCK_BYTES));
    effects = healer.onDone(1, ErrorCode.OK);
    assertThat(effects).containsExactly(new Copy(10, 1, 1, 3 * Limits.BLOCK_BYTES, 100));
    effects = healer.onDone(1, ErrorCode.OK);
    assertThat(effects).containsExactly(new SyncLocal(10, 1));
    effects = healer.onDone(1, ErrorCode.OK);
    assertThat(effects).containsExactly(new ClearPendingAt(10, 1, 1, 5));
    effects = healer.onDone(1, ErrorCode.OK);
    assertThat(effects).containsExactly(new ClearPendingAt(10, 1, 2, 6));
    effects = healer.onDone(1, ErrorCode.OK);
    assertThat(effects).containsExactly(new Finish(10, 1, OWN, false));
    effects = healer.onDone(1, ErrorCode.OK);
    // A second sweep makes sure that nothing is left. The dirty mark of a writer needs no heal.
    effects = listed(healer, effects, List.of(new Found(12, 0, null)), List.of(), List.of());
    assertThat(effects).containsExactly(new Report());
    assertThat(healer.onReported(ErrorCode.OK)).isEmpty();
    assertThat(healer.state()).isEqualTo(Healer.State.DONE);
    assertThat(healer.objectsDone()).isEqualTo(1);
  }

  @Test
  void nothingIsReportedWhileAMarkStands() {
    Healer healer = healer(List.of(1, 2), Healer.ALL);
    List<HealEffect> effects =
        listed(healer, healer.onStart(), List.of(pending(10, 5)), List.of(), List.of());
    effects = finishAll(healer, effects);
    effects = listed(healer, effects, List.of(), List.of(pending(10, 7)), List.of());
    assertThat(effects).first().isInstanceOf(StatSource.class);
    effects = finishAll(healer, effects);
    effects = listed(healer, effects, List.of(), List.of(), List.of());
    assertThat(effects).containsExactly(new Report());
    effects = healer.onReported(ErrorCode.CONFLICT);
    assertThat(effects).first().isInstanceOf(Pause.class);
    effects = healer.onPauseOver(((Pause) effects.get(0)).sweep());
    assertThat(effects).first().isInstanceOf(ListSource.class);
  }

  @Test
  void dirtyMarksOfOthersAreHealedInTheFirstSweepOnly() {
    Healer healer = healer(List.of(1, 2), Healer.ALL);
    List<HealEffect> effects =
        listed(healer, healer.onStart(), List.of(new Found(11, 0, null)), List.of(), List.of());
    assertThat(effects).containsExactly(new StatSource(11, 1, inOrder(11)));
    effects = finishAll(healer, effects);
    effects = listed(healer, effects, List.of(new Found(11, 0, null)), List.of(), List.of());
    assertThat(effects).containsExactly(new Report());
  }

  @Test
  void failedSourceIsReplacedByTheOtherFromTheStart() {
    Healer healer = healer(List.of(1, 2), Healer.ALL);
    List<HealEffect> effects =
        listed(healer, healer.onStart(), List.of(pending(10, 5)), List.of(), List.of());
    assertThat(effects).containsExactly(new StatSource(10, 1, 1));
    healer.onStat(1, ErrorCode.OK, found(true, false, 100, TOKEN));
    healer.onDone(1, ErrorCode.OK);
    effects = healer.onCompared(1, ErrorCode.TIMED_OUT, new byte[0], new byte[0]);
    assertThat(effects).containsExactly(new StatSource(10, 1, 2));
    effects = healer.onStat(1, ErrorCode.CORRUPT, found(false, false, 0, Token.NONE));
    assertThat(effects).hasSize(1).first().isInstanceOf(Pause.class);
    // The next sweep begins like the first one: nothing of the list was dropped.
    effects = healer.onPauseOver(((Pause) effects.get(0)).sweep());
    effects = listed(healer, effects, List.of(new Found(10, 0, null)), List.of(), List.of());
    assertThat(effects).first().isInstanceOf(StatSource.class);
  }

  @Test
  void smallObjectsTakeEachStepThatFlushesTogether() {
    Healer healer = new Healer(List.of(1, 2), Healer.ALL, () -> 3, new HashSet<>());
    List<Found> page = LongStream.range(10, 14).mapToObj(inode -> pending(inode, 5)).toList();
    assertThat(listed(healer, healer.onStart(), page, List.of(), List.of())).hasSize(3);

    SourceState empty = found(true, false, 0, TOKEN);
    SourceState grown = found(true, false, RepairBatch.OBJECT_BYTES_MAX + 1, TOKEN);
    assertThat(healer.onStat(1, ErrorCode.OK, empty)).isEmpty();
    assertThat(healer.onStat(2, ErrorCode.OK, grown)).hasSize(1);
    assertThat(healer.onStat(3, ErrorCode.OK, empty)).hasOnlyElementsOfType(Begin.class).hasSize(2);

    assertThat(healer.onDone(1, ErrorCode.OK)).isEmpty();
    assertThat(healer.onDone(3, ErrorCode.NO_SPACE))
        .as("a failed repair holds up no other")
        .containsExactly(new SyncLocal(10, 1));
    healer.onDone(1, ErrorCode.OK);
    healer.onDone(1, ErrorCode.OK);
    assertThat(healer.onDone(1, ErrorCode.OK)).containsExactly(new StatSource(13, 4, inOrder(13)));
  }

  /** An old copy may have objects above all those of its sources (P30). */
  @Test
  void firstSweepEndsAtTheHighestInodeOfAllReplicas() {
    Healer healer = healer(List.of(1, 2), 0);
    List<HealEffect> lists = healer.onStart();
    healer.onHighest(1, 10);
    healer.onHighest(2, 10);
    healer.onHighest(3, 11);
    List<Found> sources = List.of(pending(10, 0), pending(12, 0));

    assertThat(listed(healer, lists, sources, sources, List.of(pending(11, 0), pending(12, 0))))
        .containsExactly(new StatSource(10, 1, inOrder(10)), new StatSource(11, 2, inOrder(11)));
  }

  @Test
  void firstSweepHasNoEndIfASourceTellsNone() {
    Healer healer = healer(List.of(1, 2), 0);
    List<HealEffect> lists = healer.onStart();
    healer.onHighest(1, 10);
    healer.onHighest(3, 10);

    assertThat(listed(healer, lists, List.of(), List.of(pending(12, 0)), List.of()))
        .containsExactly(new StatSource(12, 1, inOrder(12)));
  }

  @Test
  void pendingMarkAboveTheHighestInodeIsHealedByTheNextSweep() {
    Healer healer = healer(List.of(1, 2), Healer.ALL);
    List<HealEffect> effects = healer.onStart();
    List.of(1, 2, 3).forEach(member -> healer.onHighest(member, 10));
    for (int sweep = 0; sweep < 2; sweep++) {
      effects = listed(healer, effects, List.of(pending(12, 5)), List.of(), List.of());
    }

    assertThat(effects).containsExactly(new StatSource(12, 1, inOrder(12)));
  }

  @Test
  void memberThatDoesNotListStopsTheSweep() {
    Healer healer = healer(List.of(1, 2), Healer.ALL);
    List<HealEffect> lists = healer.onStart();
    long sweep = ((ListSource) lists.get(0)).sweep();
    healer.onListed(sweep, 1, ErrorCode.OK, List.of(), true);
    healer.onListed(sweep, 2, ErrorCode.DISCONNECTED, List.of(), false);
    assertThat(healer.onOwnListed(sweep, ErrorCode.OK, List.of(), true))
        .hasSize(1)
        .first()
        .isInstanceOf(Pause.class);
    assertThat(healer.onListed(sweep, 2, ErrorCode.OK, List.of(), true)).isEmpty();
  }

  @Test
  void pageThatLeadsNowhereIsAFailure() {
    Healer healer = healer(List.of(1), Healer.ALL);
    long sweep = ((ListSource) healer.onStart().get(0)).sweep();
    healer.onListed(sweep, 1, ErrorCode.OK, List.of(), false);
    assertThat(healer.onOwnListed(sweep, ErrorCode.OK, List.of(), true))
        .first()
        .isInstanceOf(Pause.class);
  }

  @Test
  void renewedMarkIsHealedAgain() {
    Healer healer = healer(List.of(1, 2), Healer.ALL);
    listed(healer, healer.onStart(), List.of(pending(10, 5)), List.of(), List.of());
    healer.onStat(1, ErrorCode.OK, found(false, false, 0, TOKEN));
    List<HealEffect> effects = healer.onDone(1, ErrorCode.OK);
    assertThat(effects).containsExactly(new SyncLocal(10, 1));
    effects = healer.onDone(1, ErrorCode.OK);
    assertThat(effects).containsExactly(new ClearPendingAt(10, 1, 1, 5));
    effects = healer.onDone(1, ErrorCode.CONFLICT);
    effects = healer.onPauseOver(((Pause) effects.get(0)).sweep());
    effects = listed(healer, effects, List.of(pending(10, 6)), List.of(), List.of());
    assertThat(effects).containsExactly(new StatSource(10, 2, 1));
  }

  @Test
  void deadObjectIsDeletedHere() {
    Healer healer = healer(List.of(1, 2), Healer.ALL);
    listed(healer, healer.onStart(), List.of(pending(10, 5)), List.of(), List.of());
    List<HealEffect> effects = healer.onStat(1, ErrorCode.OK, found(false, true, 0, TOKEN));
    assertThat(effects).containsExactly(new DeleteLocal(10, 1, TOKEN));
    effects = healer.onDone(1, ErrorCode.OK);
    assertThat(effects).containsExactly(new ClearPendingAt(10, 1, 1, 5));
    assertThat(healer.onDone(1, ErrorCode.OK)).first().isInstanceOf(ListSource.class);
  }

  /** A source that has forgotten the deleted object may still have a mark that was set late. */
  @Test
  void objectThatIsDeadHereIsMissedByNobody() {
    Healer healer = healer(List.of(1, 2), Healer.ALL);
    listed(healer, healer.onStart(), List.of(pending(10, 5)), List.of(), List.of());
    healer.onStat(1, ErrorCode.OK, found(false, false, 0, TOKEN));
    List<HealEffect> effects = healer.onDone(1, ErrorCode.OBJECT_DELETED);
    assertThat(effects).containsExactly(new ClearPendingAt(10, 1, 1, 5));
    assertThat(healer.onDone(1, ErrorCode.OK)).first().isInstanceOf(ListSource.class);
  }

  @Test
  void atMostFourObjectsAreRepairedAtOnceInOrderOfPages() {
    Healer healer = healer(List.of(1), Healer.ALL);
    List<HealEffect> lists = healer.onStart();
    long sweep = ((ListSource) lists.get(0)).sweep();
    List<Found> page = LongStream.rangeClosed(1, 6).mapToObj(i -> pending(i, 1)).toList();
    healer.onListed(sweep, 1, ErrorCode.OK, page, false);
    // The local page ends later than the window; objects after the window have to wait.
    List<HealEffect> effects =
        healer.onOwnListed(sweep, ErrorCode.OK, List.of(new Found(9, 0, OWN)), true);
    assertThat(effects).hasSize(Healer.PARALLEL_MAX);
    effects = finishAll(healer, effects);
    assertThat(effects)
        .containsExactly(new ListSource(sweep + 1, 1, 6, false), new ListOwn(sweep + 1, 6, false));
  }

  @Test
  void replicaThatWasNeverWholeComparesEverything() {
    Healer healer = healer(List.of(1), 0);
    List<HealEffect> lists = healer.onStart();
    assertThat(lists).first().isEqualTo(new ListSource(1, 1, 0, true));
    healer.onListed(1, 1, ErrorCode.OK, List.of(new Found(4, 0, null)), true);
    List<HealEffect> effects = healer.onOwnListed(1, ErrorCode.OK, List.of(), true);
    effects = finishAll(healer, effects);
    assertThat(effects)
        .containsExactly(
            new Compared(Healer.ALL), new ListSource(2, 1, 0, false), new ListOwn(2, 0, false));
  }

  @Test
  void comparisonGoesOnWhereItWasInterrupted() {
    Healer healer = healer(List.of(1), 0);
    healer.onStart();
    healer.onListed(1, 1, ErrorCode.OK, List.of(new Found(4, 0, null)), false);
    List<HealEffect> effects = healer.onOwnListed(1, ErrorCode.OK, List.of(), true);
    effects = finishAll(healer, effects);
    assertThat(effects)
        .containsExactly(new Compared(4), new ListSource(2, 1, 4, true), new ListOwn(2, 4, true));
    // The next epoch, or the next run: up to there, only what is marked.
    Healer next = healer(List.of(1), 4);
    assertThat(next.onStart())
        .containsExactly(new ListSource(1, 1, 0, false), new ListOwn(1, 0, false));
    next.onListed(1, 1, ErrorCode.OK, List.of(pending(2, 1), pending(9, 1)), true);
    effects = next.onOwnListed(1, ErrorCode.OK, List.of(), true);
    assertThat(effects).containsExactly(new StatSource(2, 1, 1));
    effects = finishAll(next, effects);
    assertThat(effects).containsExactly(new ListSource(2, 1, 4, true), new ListOwn(2, 4, true));
  }

  @Test
  void objectThatCouldNotBeComparedIsComparedByTheNextHeal() {
    Healer healer = healer(List.of(1), 0);
    healer.onStart();
    healer.onListed(1, 1, ErrorCode.OK, List.of(new Found(4, 0, null)), false);
    healer.onOwnListed(1, ErrorCode.OK, List.of(), true);
    assertThat(healer.onStat(1, ErrorCode.CORRUPT, found(false, false, 0, Token.NONE)))
        .containsExactly(new ListSource(2, 1, 4, true), new ListOwn(2, 4, true));
  }

  @Test
  void objectThatFailsIsRepeatedAloneAndAsAWhole() {
    Healer healer = healer(List.of(1), 0);
    healer.onStart();
    healer.onListed(
        1, 1, ErrorCode.OK, List.of(new Found(4, 0, null), new Found(5, 0, null)), true);
    List<HealEffect> effects = healer.onOwnListed(1, ErrorCode.OK, List.of(), true);
    healer.onStat(1, ErrorCode.CORRUPT, SourceState.NONE);
    Pause pause = (Pause) finishAll(healer, effects.subList(1, 2)).get(0);
    ListSource list = (ListSource) healer.onPauseOver(pause.sweep()).get(0);
    assertThat(list.all()).isFalse();
    healer.onListed(list.sweep(), 1, ErrorCode.OK, List.of(), true);
    assertThat(healer.onOwnListed(list.sweep(), ErrorCode.OK, List.of(), true))
        .containsExactly(new StatSource(4, 3, 1));
    SourceState unmarked =
        new SourceState(true, false, 9, TOKEN, Set.of(), Regions.NONE, Regions.NONE, 1, null);
    Begin begin = (Begin) healer.onStat(3, ErrorCode.OK, unmarked).get(0);
    assertThat(begin.source().missed()).isEqualTo(Regions.ALL);
  }

  @Test
  void sweepInWhichEverythingFailsEndsEarly() {
    Healer healer = healer(List.of(1), Healer.ALL);
    healer.onStart();
    healer.onListed(
        1,
        1,
        ErrorCode.OK,
        LongStream.rangeClosed(1, 200).mapToObj(i -> pending(i, 1)).toList(),
        false);
    List<HealEffect> effects =
        new ArrayList<>(healer.onOwnListed(1, ErrorCode.OK, List.of(), true));
    int tried = 0;
    while (effects.get(tried) instanceof StatSource stat) {
      effects.addAll(healer.onStat(stat.task(), ErrorCode.IO_ERROR, SourceState.NONE));
      tried++;
    }
    assertThat(tried).isLessThan(100);
    assertThat(effects.get(tried)).isInstanceOf(Pause.class);
  }

  @Test
  void longDifferenceIsCopiedInBoundedPieces() {
    ObjectRepair repair = new ObjectRepair(1, 1, List.of(1), java.util.Map.of(), null, null);
    repair.start();
    long size = 5L << 20;
    repair.onStat(ErrorCode.OK, found(true, false, size, TOKEN));
    assertThat(repair.onDone(ErrorCode.OK)).isInstanceOf(Compare.class);
    byte[] sums = new byte[4 * ObjectRepair.COMPARE_BLOCKS];
    HealEffect effect = repair.onCompared(ErrorCode.OK, sums, new byte[0]);
    List<Copy> copies = new ArrayList<>();
    while (effect instanceof Copy copy) {
      copies.add(copy);
      effect = repair.onDone(ErrorCode.OK);
    }
    assertThat(copies).hasSize(4).allSatisfy(c -> assertThat(c.length()).isEqualTo(1 << 20));
    assertThat(effect).isEqualTo(new Compare(1, 1, 1, 4L << 20, ObjectRepair.COMPARE_BLOCKS));
  }

  private static int inOrder(long inode) {
    return 1 + Math.floorMod(Long.hashCode(inode), 2);
  }

  /** Answers for every object that its source has no bytes of it, until other effects come. */
  private static List<HealEffect> finishAll(Healer healer, List<HealEffect> effects) {
    List<HealEffect> todo = new ArrayList<>(effects);
    List<HealEffect> rest = new ArrayList<>();
    while (!todo.isEmpty()) {
      HealEffect effect = todo.remove(0);
      switch (effect) {
        case StatSource stat ->
            todo.addAll(healer.onStat(stat.task(), ErrorCode.OK, found(false, false, 0, TOKEN)));
        case Begin begin -> todo.addAll(healer.onDone(begin.task(), ErrorCode.OK));
        case SyncLocal sync -> todo.addAll(healer.onDone(sync.task(), ErrorCode.OK));
        case ClearPendingAt clear -> todo.addAll(healer.onDone(clear.task(), ErrorCode.OK));
        case Finish finish -> todo.addAll(healer.onDone(finish.task(), ErrorCode.OK));
        default -> rest.add(effect);
      }
    }
    return rest;
  }
}
