package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Range;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.kernel.KernelWrites;
import io.lockstep.fs.kernel.Write;
import io.lockstep.fs.kernel.Write.Route;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.losses.LossRecord;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Durability;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** No fsync succeeds while the mount knows of a loss that no fsync has reported (P45). */
class UnreportedLossTest {
  private static final Caller ROOT = Caller.getDefaultInstance();
  private static final OpenMode APPEND = new OpenMode(false, true, false, false, false, true);
  private static final OpenMode EMPTYING = new OpenMode(true, true, false, true, false);
  private static final OpenMode DIRECT = new OpenMode(true, true, false, false, true);
  private static final String CONTENT = "io.lockstep.replication.client.InodeContent";
  private static final String LOCK_OUT = "io.lockstep.fs.vfs.LockOut";

  /** A file whose only write was lost to a power cut, while its first descriptor was open. */
  private static final class Lost implements AutoCloseable {
    final UnsyncedCase c = new UnsyncedCase(1);
    final long inode;

    Lost() {
      long[] found = new long[1];
      c.run(() -> found[0] = c.files().inode(c.handle));
      inode = found[0];
      c.run(() -> c.files().flush(c.handle));
      c.cutPower();
      c.startAll();
    }

    long open(OpenMode mode) {
      long[] handle = new long[1];
      c.run(() -> handle[0] = c.files().open(ROOT, inode, mode));
      return handle[0];
    }

    ErrorCode fsync(long handle) {
      return c.outcome(() -> c.files().fsync(handle, false));
    }

    ErrorCode read(long handle) {
      return c.outcome(() -> c.files().read(handle, 0, ByteBuffer.allocate(10)));
    }

    ErrorCode write(long handle, long offset) {
      return c.outcome(() -> c.files().write(handle, offset, ByteBuffer.allocate(1), false));
    }

    void closeAndForget() {
      c.run(() -> c.files().release(c.handle));
      c.cluster.await("the mount to forget the file", 120, () -> !hasState());
    }

    boolean hasState() {
      return c.mount.client().files().hasState(inode);
    }

    @Override
    public void close() {
      c.close();
    }
  }

  private static final class IdleKernel implements KernelCache.Invalidation {
    @Override
    public void attributes(long node) {}

    @Override
    public void pages(long node, Range pages) {}

    @Override
    public void size(long node, long atLeast) {}
  }

  private static KernelCaches kernelOf(Vfs vfs) {
    return new KernelCaches(vfs, new KernelCache(new IdleKernel()), 0, () -> false, any -> true);
  }

  @Test
  void directWriterMustOpenTheFileAgain() {
    try (Lost f = new Lost()) {
      KernelCaches kernel = kernelOf(f.c.mount.vfs());
      assertThat(f.c.fsync()).isEqualTo(ErrorCode.IO_ERROR);
      long direct = f.open(DIRECT);
      assertThat(f.write(direct, 0)).isEqualTo(ErrorCode.OK);
      f.c.cutPower();
      f.c.startAll();

      for (int tries = 0; tries < 3; tries++) {
        assertThat(f.c.outcome(() -> kernel.fsync(1, direct, false))).isEqualTo(ErrorCode.IO_ERROR);
      }
      long again = f.open(DIRECT);
      f.c.run(() -> kernel.fsync(1, again, false));
    }
  }

  @Test
  void earlyReportsLeaveTheLossToFsync() {
    try (Lost f = new Lost()) {
      assertThat(f.write(f.c.handle, 0)).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(f.write(f.c.handle, 0)).isEqualTo(ErrorCode.OK);
      assertThat(f.fsync(f.open(OpenMode.READ))).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(f.c.fsync()).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(f.c.fsync()).isEqualTo(ErrorCode.OK);
    }
  }

  @Test
  void laterDescriptorHearsOfTheLossOfAForgottenFile() {
    try (Lost f = new Lost()) {
      f.closeAndForget();
      long checkpointer = f.open(OpenMode.READ_WRITE);
      long operator = f.open(OpenMode.READ);
      f.c.run(() -> f.c.files().flush(checkpointer));
      assertThat(f.fsync(operator)).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(f.fsync(checkpointer)).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(f.fsync(checkpointer)).isEqualTo(ErrorCode.OK);
      assertThat(f.fsync(f.open(OpenMode.READ_WRITE))).isEqualTo(ErrorCode.OK);
    }
  }

  @Test
  void syncsOfTheWholeMountAreNoReport() {
    try (Lost f = new Lost()) {
      f.c.run(() -> assertThat(f.c.mount.vfs().awaitWriteBack(10_000_000_000L)).isTrue());
      assertThat(f.c.syncRoot()).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(f.fsync(f.open(OpenMode.READ))).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(f.c.fsync()).isEqualTo(ErrorCode.IO_ERROR);
    }
  }

  @Test
  void onlyDescriptorsThatReadAndWriteAreLockedOut() {
    try (Lost f = new Lost()) {
      long both = f.open(OpenMode.READ_WRITE);
      assertThat(f.read(f.c.handle)).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(f.read(both)).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(f.c.outcome(() -> f.c.files().seek(both, 0, false))).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(f.read(f.open(OpenMode.READ))).isEqualTo(ErrorCode.OK);
      assertThat(f.write(f.open(APPEND), Files.APPEND)).isEqualTo(ErrorCode.OK);
      assertThat(f.write(both, 0)).isEqualTo(ErrorCode.OK);

      assertThat(f.fsync(both)).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(f.read(both)).isEqualTo(ErrorCode.OK);
    }
  }

  @Test
  void sizeIsRefusedOnlyIfItHasShrunk() {
    try (Lost f = new Lost()) {
      long reader = f.open(OpenMode.READ);
      assertThat(f.c.outcome(() -> f.c.files().lockOut().checkSize(f.c.handle, 4)))
          .isEqualTo(ErrorCode.IO_ERROR);
      f.c.run(() -> f.c.files().lockOut().checkSize(f.c.handle, "first".length()));
      f.c.run(() -> f.c.files().lockOut().checkSize(reader, 4));
    }
  }

  @Test
  void descriptorThatHasWrittenTheWholeFileGetsItsSizeUnlessThatIsWholePages() {
    try (Lost f = new Lost()) {
      f.c.files().lostWrites().add(LossRecord.ofBytes(f.inode, ErrorCode.IO_ERROR, 8192));
      long journal = f.open(OpenMode.READ_WRITE);
      f.c.run(() -> f.c.files().write(journal, 0, ByteBuffer.allocate(520), false));
      f.c.run(() -> f.c.files().lockOut().checkSize(journal, 520));
      assertThat(f.read(journal)).isEqualTo(ErrorCode.IO_ERROR);

      f.c.run(() -> f.c.files().write(journal, 0, ByteBuffer.allocate(4096), false));
      assertThat(f.c.outcome(() -> f.c.files().lockOut().checkSize(journal, 4096)))
          .isEqualTo(ErrorCode.IO_ERROR);
    }
  }

  @Test
  void emptyingEndsTheRecord() {
    try (Lost f = new Lost()) {
      long anew = f.open(EMPTYING);
      assertThat(f.read(anew)).isEqualTo(ErrorCode.OK);
      assertThat(f.fsync(anew)).isEqualTo(ErrorCode.OK);
      assertThat(f.c.fsync()).as("it was open at the loss").isEqualTo(ErrorCode.IO_ERROR);
    }
    try (Lost f = new Lost()) {
      long later = f.open(OpenMode.READ_WRITE);
      f.c.run(
          () -> f.c.mount.vfs().setAttributes(ROOT, f.inode, later, new AttributeChange().size(0)));
      assertThat(f.fsync(later)).isEqualTo(ErrorCode.OK);
    }
  }

  @Test
  void fileIsNamedUntilItIsDeleted() {
    try (Lost f = new Lost()) {
      f.closeAndForget();
      f.c.passMs(2000);
      assertThat(f.c.mount.client().describeLostFiles()).hasSize(1);
      ByteString name = f.c.mount.client().describeLostFiles().get(0).getPath();
      f.c.run(() -> f.c.mount.vfs().unlink(ROOT, f.c.mount.vfs().options().root(), name));
      f.c.passMs(2000);
      assertThat(f.c.mount.client().describeLostFiles()).isEmpty();
      f.c.cluster.await("the record to end", 60, f.c.files().lostWrites()::isEmpty);
    }
  }

  /** The kernel calls the page clean, and keeps the error only as long as it keeps the inode. */
  @Test
  void failedWriteBackOfAMappingIsALoss() {
    try (Lost f = new Lost()) {
      assertThat(f.fsync(f.open(OpenMode.READ))).isEqualTo(ErrorCode.IO_ERROR);
      KernelCaches caches = kernelOf(f.c.mount.vfs());
      KernelWrites writes = new KernelWrites(f.c.mount.vfs(), caches, new KernelWrites.Notes() {});
      Write page =
          new Write(0, caches.node(f.inode), f.c.handle, new Range(0, 1), Route.MAPPING, false);

      ErrorCode earlyReport =
          f.c.outcome(() ->
              writes.write(page, ByteBuffer.allocate(1), Durability.RECEIVED, null, () -> {}));

      assertThat(earlyReport).isEqualTo(ErrorCode.IO_ERROR);
      assertThat(f.fsync(f.open(OpenMode.READ))).isEqualTo(ErrorCode.IO_ERROR);
    }
  }

  /** Settling has synced these writes, which the mount does not hear. */
  @Test
  void writesUnderALostLeaseAreNotLostToALaterPowerCut() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      c.run(() -> c.files().flush(c.handle));
      c.run(() -> c.files().release(c.handle));
      c.mount.host().pause(12_000_000_000L);
      c.passMs(45_000);
      c.cutPower();
      c.startAll();
      assertThat(c.files().lostWrites().isEmpty()).isTrue();
      c.assertReads("first");
    }
  }

  @Test
  @Tag("long")
  void earlyReportThatCountsForFsyncIsCaught() {
    Patch.of(CONTENT, "descriptor.takeLossAtFsync(", "descriptor.takeLoss(")
        .assertCaughtBy(() -> new UnreportedLossTest().earlyReportsLeaveTheLossToFsync());
  }

  @Test
  @Tag("long")
  void descriptorThatOwesNoEarlierLossIsCaught() {
    Patch.of(CONTENT, "descriptor.oweEarlierLoss();", "")
        .assertCaughtBy(
            () -> new UnreportedLossTest().laterDescriptorHearsOfTheLossOfAForgottenFile());
  }

  @Test
  @Tag("long")
  void ownSyncThatReportsIsCaught() {
    Patch.of(CONTENT, "descriptor.owesLoss(", "descriptor.takeLossAtFsync(")
        .assertCaughtBy(() -> new UnreportedLossTest().syncsOfTheWholeMountAreNoReport());
  }

  @Test
  @Tag("long")
  void forgettingLostStoresIsCaught() {
    Patch.of(KernelCaches.class, "vfs.files().get(write.handle()).content().onStoresLost();", "")
        .assertCaughtBy(() -> new UnreportedLossTest().failedWriteBackOfAMappingIsALoss());
  }

  @Test
  @Tag("long")
  void repeatedSyncOfADirectWriterThatSucceedsIsCaught() {
    Patch.of(KernelCaches.class, "vfs.files().get(handle).hasLostDirectWrites()", "false")
        .assertCaughtBy(() -> new UnreportedLossTest().directWriterMustOpenTheFileAgain());
  }

  @Test
  @Tag("long")
  void servingOldBytesIsCaught() {
    Patch.of(LOCK_OUT, "if (isLockedOut(file)) {", "if (false) {")
        .assertCaughtBy(
            () -> new UnreportedLossTest().onlyDescriptorsThatReadAndWriteAreLockedOut());
  }

  @Test
  @Tag("long")
  void trustingRewrittenPagesIsCaught() {
    Patch.of(LOCK_OUT, "sizeBytes % SECTOR_BYTES != 0", "true")
        .assertCaughtBy(() ->
            new UnreportedLossTest()
                .descriptorThatHasWrittenTheWholeFileGetsItsSizeUnlessThatIsWholePages());
  }

  @Test
  @Tag("long")
  void servingTheOldSizeIsCaught() {
    Patch.of(LOCK_OUT, "sizeBytes < record.sizeBytes()", "false")
        .assertCaughtBy(() -> new UnreportedLossTest().sizeIsRefusedOnlyIfItHasShrunk());
  }
}
