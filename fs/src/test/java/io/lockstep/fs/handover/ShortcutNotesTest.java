package io.lockstep.fs.handover;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ManualAgent;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.behind.ChangeQueue;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests what a successor finds of the shortcuts of its predecessor (P17). */
class ShortcutNotesTest {
  private final ByteBuffer memory = ByteBuffer.allocateDirect(ShortcutNotes.BYTES);
  private final ManualAgent time = new ManualAgent();
  private final List<Runnable> unanswered = new ArrayList<>();
  private BooleanSupplier holdsAny = () -> false;
  private final ShortcutNotes notes = startProcess(newQueue());

  private ChangeQueue newQueue() {
    return new ChangeQueue(
        (request, payload, timeoutNs, onReply) -> {}, time, BehindRules.PRODUCTION);
  }

  private ShortcutNotes startProcess(ChangeQueue queue) {
    ShortcutNotes started = new ShortcutNotes(memory, time::nowNs, unanswered::add);
    started.serve(queue, () -> holdsAny.getAsBoolean());
    return started;
  }

  private void holdAndAnswer() {
    notes.tryHold(() -> true);
    unanswered.remove(0).run();
  }

  @Test
  void noteLastsFromBeforeTheChangeUntilItsAnswer() {
    assertThat(notes.tryHold(notes::isHolding)).isTrue();
    notes.refresh();
    assertThat(notes.isHolding()).isTrue();
    unanswered.remove(0).run();
    notes.refresh();
    assertThat(notes.isHolding()).isFalse();
  }

  @Test
  void stepThatLeavesNothingLeavesNoNote() {
    notes.tryHold(() -> false);
    assertThat(notes.isHolding()).isFalse();
  }

  @Test
  void changeDuringARefreshStaysNoted() {
    holdAndAnswer();
    holdsAny =
        () -> {
          holdAndAnswer();
          return false;
        };
    notes.refresh();
    assertThat(notes.isHolding()).isTrue();
  }

  @Test
  void cacheTimeoutsEndBeforeAnUpgradeAndReturnIfItFails() {
    assertThat(notes.tryLend()).isTrue();
    notes.refuse(true);
    time.advance(3000);
    assertThat(notes.tryLend()).isFalse();
    assertThat(notes.isClear()).isFalse();
    time.advance(50);
    assertThat(notes.isClear()).isTrue();
    notes.refuse(false);
    assertThat(notes.tryLend()).isTrue();
  }

  @Test
  void lastSyncedInodesOutliveSeveralProcesses() {
    for (long inode = 2; inode <= 300; inode++) {
      notes.onSynced(1);
      notes.onSynced(inode);
    }
    startProcess(newQueue()).onSynced(301);
    ChangeQueue queue = newQueue();
    startProcess(queue);
    for (int i = 0; i < 8; i++) {
      assertThat(queue.tryBegin(0)).isFalse();
    }
    assertThat(List.of(1L, 46L, 47L, 301L)).filteredOn(queue::tryBegin).containsExactly(46L);
  }

  @Test
  @Tag("long")
  void mutantsAreCaught() {
    Patch.of(ShortcutNotes.class, "afterAnswer.execute(() -> count(-1, 1));", "count(-1, 1);")
        .assertCaughtBy(() -> new ShortcutNotesTest().noteLastsFromBeforeTheChangeUntilItsAnswer());
    Patch.of(ShortcutNotes.class, "-earlier", "-holds")
        .assertCaughtBy(() -> new ShortcutNotesTest().changeDuringARefreshStaysNoted());
    Patch.of(ShortcutNotes.class, "return !refusing;", "return true;")
        .assertCaughtBy(
            () -> new ShortcutNotesTest().cacheTimeoutsEndBeforeAnUpgradeAndReturnIfItFails());
  }
}
