package io.lockstep.fs.handover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.Range;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.fuse.KernelRequest;
import io.lockstep.wire.message.KeptEntry;
import io.lockstep.wire.message.KeptHandle;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests steps 1 to 3 of P17 on real state memory, with a model of the kernel. */
class TakeoverTest {
  private static final long INODE = 12;
  private static final int PAGE = 4096;

  private final StateMemory memory = StateMemory.create();
  private final EntryLog log = new EntryLog(memory.log());
  private final ModelKernel kernel = new ModelKernel();

  TakeoverTest() throws IOException {}

  /** Waits for the requests that a test names, and notes what it is told. */
  private static final class ModelKernel implements KernelLink {
    final Set<Long> awaited = new HashSet<>();
    final List<Long> refused = new ArrayList<>();
    final List<Range> dropped = new CopyOnWriteArrayList<>();

    boolean hasDropped(long offset) {
      return dropped.stream().anyMatch(pages -> pages.offset() <= offset && offset < pages.end());
    }

    @Override
    public boolean isAwaited(KernelRequest request) {
      return awaited.contains(request.unique());
    }

    @Override
    public void refuse(KernelRequest request) {
      refused.add(request.unique());
    }

    @Override
    public boolean tryReceive(RequestSlot into) {
      return false;
    }

    @Override
    public void block() {}

    @Override
    public void attributes(long node) {}

    @Override
    public void pages(long node, Range pages) {
      dropped.add(pages);
    }

    @Override
    public void size(long node, long atLeast) {}
  }

  /** The predecessor has received a read of the second page. */
  private RequestSlot read(int slotIndex, long unique) {
    RequestSlot slot = memory.slot(slotIndex);
    slot.request.bytes().putInt(4, KernelRequest.READ).putLong(8, unique).putLong(16, INODE);
    slot.request.bytes().putLong(48, PAGE).putInt(56, PAGE);
    return slot;
  }

  private Takeover.Left takeOver() throws IOException {
    return new Takeover(memory, log, kernel).run();
  }

  @Test
  void turnComesWhenThePredecessorHasEnded() throws Exception {
    Process predecessor = new ProcessBuilder("cat").start();
    try {
      memory.server().set(predecessor.pid());
      FutureTask<Void> turn =
          new FutureTask<>(() -> {
            Takeover.awaitTurn(memory);
            return null;
          });
      new Thread(turn).start();
      Await.until("the successor asks", () -> turn.isDone() || memory.successor().get() != 0);
      // The predecessor refuses, as one does whose requests do not end.
      memory.successor().set(0);
      assertThatThrownBy(() -> Await.result(turn)).hasMessageContaining("goes on serving");
      assertThat(memory.server().get()).isEqualTo(predecessor.pid());
    } finally {
      predecessor.destroyForcibly().waitFor();
    }
    Takeover.awaitTurn(memory);
    assertThat(memory.server().get()).isEqualTo(ProcessHandle.current().pid());
  }

  @Test
  void onlyAwaitedRequestsAreServedAgain() throws IOException {
    read(0, 100);
    read(1, 102);
    read(2, 104).tries.set(3);
    kernel.awaited.addAll(List.of(102L, 104L));
    assertThat(takeOver().slots()).extracting(slot -> slot.request.unique()).containsExactly(102L);
    assertThat(kernel.refused).as("three processes have died over it").containsExactly(104L);
  }

  @Test
  void pagesOfOpenFilesAreDroppedExceptThoseOfWaitingRequests() throws IOException {
    log.put(
        KeptEntry.newBuilder()
            .setHandle(KeptHandle.newBuilder().setHandle(1).setInode(INODE))
            .build());
    read(0, 100);
    kernel.awaited.add(100L);
    assertThat(takeOver().undropped()).isEmpty();
    assertThat(List.of(kernel.hasDropped(0), kernel.hasDropped(PAGE), kernel.hasDropped(2 * PAGE)))
        .containsExactly(true, false, true);
  }

  @Test
  @Tag("long")
  void mutantThatDoesNotWaitForItsPredecessorIsCaught() {
    Patch.of(Takeover.class, "!hasEnded(server);", "false && !hasEnded(server);")
        .assertCaughtBy(() -> new TakeoverTest().turnComesWhenThePredecessorHasEnded());
  }

  @ParameterizedTest
  @ValueSource(strings = {"false", "true"})
  @Tag("long")
  void mutantThatDoesNotAskTheKernelIsCaught(String always) {
    Patch.of(Takeover.class, "!device.isAwaited(slot.request)", always)
        .assertCaughtBy(() -> new TakeoverTest().onlyAwaitedRequestsAreServedAgain());
  }

  @Test
  @Tag("long")
  void mutantThatKeepsPagesIsCaught() {
    Patch.of(Takeover.class, "= dropPages();", "= Set.of();")
        .assertCaughtBy(
            () -> new TakeoverTest().pagesOfOpenFilesAreDroppedExceptThoseOfWaitingRequests());
  }

  @Test
  @Tag("long")
  void mutantThatDropsLockedPagesIsCaught() {
    Patch.of(Takeover.class, "request.opcode() == opcode && request.usesPages()", "false")
        .assertCaughtBy(
            () -> new TakeoverTest().pagesOfOpenFilesAreDroppedExceptThoseOfWaitingRequests());
  }
}
