package io.lockstep.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.calls.OperationLog.Kind;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.wire.message.LockAction;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class LockFencesTest {
  private static final long HANDLE = 5;
  private static final long INODE = 1L << 60;
  private static final int HOLDER = (int) ProcessHandle.current().pid();
  private static final int OTHER = Integer.MAX_VALUE;
  private static final LockSpec LOCK = new LockSpec(INODE, false, HOLDER, 0, 1, HOLDER);

  private final LockFences fences = new LockFences(Journal.NONE, Path.of("/"), () -> 0);

  LockFencesTest() {
    fences.beforeLock(HANDLE, LOCK, LockAction.LOCK_WRITE, () -> true);
    fences.onLost(HANDLE);
  }

  private boolean passes(Kind kind, int thread) {
    KernelRequest request = new KernelRequest(ByteBuffer.allocate(80));
    request.bytes().putInt(32, thread).putLong(40, HANDLE).putLong(56, thread);
    try {
      fences.beforeRequest(kind, 8, request);
      return true;
    } catch (Outcome e) {
      return false;
    }
  }

  @Test
  void holderChangesNothingBetweenTheReportAndItsUnlock() {
    fences.beforeLock(HANDLE, LOCK, LockAction.LOCK_WRITE, () -> false).run();
    assertThat(passes(Kind.UNLINK, HOLDER)).isFalse();
    assertThat(passes(Kind.WRITE, HOLDER)).isFalse();
    assertThat(passes(Kind.READ, HOLDER)).isTrue();
    assertThat(passes(Kind.UNLINK, OTHER)).isTrue();

    fences.beforeLock(HANDLE, LOCK, LockAction.UNLOCK, () -> false);
    assertThat(passes(Kind.UNLINK, HOLDER)).isTrue();
  }

  @Test
  void newLockFreesTheHolderOnlyWhenItIsGranted() {
    Runnable grant = fences.beforeLock(HANDLE, LOCK, LockAction.LOCK_WRITE, () -> true);
    assertThat(passes(Kind.UNLINK, HOLDER)).isFalse();
    grant.run();
    assertThat(passes(Kind.UNLINK, HOLDER)).isTrue();
  }

  /** The process that has opened and locked the file is gone. */
  @Test
  void inheritedDescriptorIsFencedButAWaiterIsNot() throws Exception {
    Path file = Files.createTempFile("lock", "");
    long inode = (Long) Files.getAttribute(file, "unix:ino");
    ProcessBuilder withFile = new ProcessBuilder("cat").redirectOutput(file.toFile());
    Process daemon = withFile.start();
    Process waiter = withFile.start();
    try {
      fences.onReleased(HANDLE);
      fences.onOpened(HANDLE, inode, OTHER);
      fences.beforeLock(
          HANDLE, new LockSpec(inode, true, 1, 0, 1, OTHER), LockAction.LOCK_WRITE, () -> true);
      fences.onOpened(HANDLE + 1, inode, (int) waiter.pid());
      fences.onLost(HANDLE);
      assertThat(passes(Kind.UNLINK, (int) daemon.pid())).isFalse();
      assertThat(passes(Kind.UNLINK, (int) waiter.pid())).isTrue();
      assertThat(passes(Kind.UNLINK, HOLDER)).isTrue();

      fences.onOpened(HANDLE + 2, inode, (int) daemon.pid());
      assertThat(passes(Kind.UNLINK, (int) daemon.pid()))
          .as("after a look into the file")
          .isFalse();
    } finally {
      daemon.destroy();
      waiter.destroy();
      Files.delete(file);
    }
  }

  @Test
  @Tag("long")
  void fenceThatSparesSharersIsCaught() {
    Patch.of(LockFences.class, "sharers.shares(thread, holder.getInode())", "false")
        .assertCaughtBy(() -> new LockFencesTest().inheritedDescriptorIsFencedButAWaiterIsNot());
  }

  @Test
  void onlyItsOwnCloseFreesTheHolder() {
    passes(Kind.FLUSH, OTHER);
    assertThat(passes(Kind.UNLINK, HOLDER)).isFalse();
    passes(Kind.FLUSH, HOLDER);
    assertThat(passes(Kind.UNLINK, HOLDER)).isTrue();
  }

  @Test
  void childThatAsksInVainAndEndsFreesNobody() {
    LockSpec child = new LockSpec(INODE, false, OTHER, 0, 1, OTHER);
    fences.beforeLock(HANDLE, child, LockAction.LOCK_WRITE, () -> false);
    passes(Kind.FLUSH, OTHER);
    assertThat(passes(Kind.UNLINK, HOLDER)).isFalse();
  }

  @Test
  @Tag("long")
  void fenceThatEndsWithAnyOwnerIsCaught() {
    Patch.of(LockFences.class, "&& asking.isEmpty()", "")
        .assertCaughtBy(() -> new LockFencesTest().childThatAsksInVainAndEndsFreesNobody());
  }

  /** As in {@code exec 9>lock; flock 9; rm file}. */
  @Test
  void childOfTheShellThatOpenedTheLockChangesNothing() throws Exception {
    fences.onReleased(HANDLE);
    fences.onOpened(HANDLE, INODE, HOLDER);
    fences.beforeLock(
        HANDLE, new LockSpec(INODE, true, 1, 0, 1, OTHER), LockAction.LOCK_WRITE, () -> true);
    passes(Kind.FLUSH, OTHER);
    fences.onLost(HANDLE);
    Process child = new ProcessBuilder("cat").start();
    try {
      passes(Kind.FLUSH, (int) child.pid());
      assertThat(passes(Kind.UNLINK, (int) child.pid())).isFalse();
    } finally {
      child.destroy();
    }
  }

  @Test
  void mappedPagesBelongToWhoeverOpenedTheFile() {
    KernelRequest writeBack = new KernelRequest(ByteBuffer.allocate(80));
    writeBack.bytes().putInt(4, KernelRequest.WRITE).putLong(40, HANDLE + 1).putInt(60, 1);
    fences.onOpened(HANDLE + 1, 8, HOLDER);
    assertThatThrownBy(() -> fences.beforeRequest(Kind.WRITE, 8, writeBack))
        .isInstanceOf(Outcome.class);
  }

  @Test
  @Tag("long")
  void fenceThatSparesMappingsIsCaught() {
    Patch.of(LockFences.class, "request.isMappedWrite()", "false")
        .assertCaughtBy(() -> new LockFencesTest().mappedPagesBelongToWhoeverOpenedTheFile());
  }

  @Test
  @Tag("long")
  void fenceThatSparesChildrenIsCaught() {
    Patch.of(LockFences.class, "ProcessTree.lineage(thread)", "List.of(thread)")
        .assertCaughtBy(
            () -> new LockFencesTest().childOfTheShellThatOpenedTheLockChangesNothing());
  }

  @Test
  @Tag("long")
  void fenceThatEndsWithTheReportIsCaught() {
    Patch.of(LockFences.class, "reported.getAsBoolean()", "true")
        .assertCaughtBy(
            () -> new LockFencesTest().holderChangesNothingBetweenTheReportAndItsUnlock());
  }
}
