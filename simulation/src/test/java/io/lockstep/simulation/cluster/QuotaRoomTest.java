package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeOptions;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests what a quota grants to two mounts. One file fits, and two do not. */
class QuotaRoomTest extends ReadersCase {
  private static final int FILE_BYTES = 5 << 18;

  private interface Change {
    void run(Files files, long handle) throws Outcome;
  }

  private void startLimited() {
    start();
    limit();
    pass(2);
  }

  private void limit() {
    ConfigureVolume.Builder limit =
        ConfigureVolume.newBuilder()
            .setName("volume")
            .setOptions(VolumeOptions.newBuilder().setQuotaBytes(2 << 20));
    cluster.ask(
        cluster.masters().leaderAddress(),
        Request.newBuilder().setConfigureVolume(limit).build(),
        TimeUnit.MINUTES.toNanos(1),
        reply -> {});
  }

  private boolean isGranted(MountNode mount, String name, Change change) {
    Files files = mount.vfs().files();
    return on(
        mount,
        () -> {
          long handle =
              files.create(ROOT, root, BehindCase.name(name), 0644, OpenMode.READ_WRITE).handle();
          try {
            change.run(files, handle);
            files.flush(handle);
            return true;
          } catch (Outcome e) {
            assertThat(e.code()).isEqualTo(ErrorCode.QUOTA_EXCEEDED);
            return false;
          } finally {
            files.release(handle);
          }
        });
  }

  private boolean fits(MountNode mount, String name) {
    ByteBuffer bytes = StandardCharsets.US_ASCII.encode("x".repeat(FILE_BYTES));
    return isGranted(mount, name, (files, handle) -> files.write(handle, 0, bytes, false));
  }

  private boolean fitsAfterRemoval(MountNode remover, MountNode next) {
    assertThat(fits(writer, "old")).isTrue();
    remove(remover, "old");
    return fits(next, "new");
  }

  private void remove(MountNode mount, String name) {
    on(
        mount,
        () -> {
          mount.vfs().lookup(root, BehindCase.name(name));
          mount.vfs().unlink(ROOT, root, BehindCase.name(name));
          return name;
        });
  }

  @Test
  void eachMountCanUseWhatEitherHasFreed() {
    startLimited();
    for (MountNode remover : cluster.mounts()) {
      for (MountNode next : cluster.mounts()) {
        assertThat(fitsAfterRemoval(remover, next)).isTrue();
        pass(3);
        assertThat(fits(writer, "second")).isFalse();
        remove(remover, "new");
      }
    }
  }

  @Test
  void fileThatWasRemovedJustBeforeTheQuotaLeavesItsRoom() {
    start();
    assertThat(fits(writer, "old")).isTrue();
    remove(writer, "old");
    limit();
    pass(0.2);
    assertThat(fits(writer, "new")).isTrue();
    assertThat(fits(writer, "second")).isFalse();
  }

  @Test
  @Tag("long")
  void refusingBeforeTheMasterHasAllSizesIsCaught() {
    assertBreaks(
        Patch.of(
            "io.lockstep.replication.client.QuotaBudget",
            "room = exactRoom();",
            "room = askRoom();"),
        QuotaRoomTest::new,
        QuotaRoomTest::reusesItsOwnRoom);
  }

  @Test
  @Tag("long")
  void keepingQuietAboutClosedFilesIsCaught() {
    assertBreaks(
        Patch.of(
            "io.lockstep.replication.client.QuotaBudget", "closed.onClosed(file.inode());", ""),
        QuotaRoomTest::new,
        QuotaRoomTest::reusesItsOwnRoom);
  }

  @Test
  void deletedFileThatStaysOpenCountsOnlyWhatIsAddedLater() {
    assertThat(fitsBesideADeletedOpenFile(false)).isTrue();
  }

  @Test
  void whatIsAddedToADeletedFileCounts() {
    assertThat(fitsBesideADeletedOpenFile(true)).isFalse();
  }

  @Test
  @Tag("long")
  void keepingQuietAboutDeletedOpenFilesIsCaught() {
    assertBreaks(
        Patch.of("io.lockstep.fs.vfs.NameChanges", "onUnlinked.accept(removed.getInode());", ""),
        QuotaRoomTest::new,
        test -> test.fitsBesideADeletedOpenFile(false));
  }

  private boolean fitsBesideADeletedOpenFile(boolean writtenLater) {
    startLimited();
    Files files = writer.vfs().files();
    ByteBuffer bytes = StandardCharsets.US_ASCII.encode("x".repeat(FILE_BYTES));
    on(
        writer,
        () -> {
          long handle =
              files.create(ROOT, root, BehindCase.name("old"), 0644, OpenMode.READ_WRITE).handle();
          files.write(handle, 0, writtenLater ? ByteBuffer.allocate(1) : bytes, false);
          files.fsync(handle, false);
          writer.vfs().unlink(ROOT, root, BehindCase.name("old"));
          return writtenLater ? files.write(handle, 1, bytes, false) : 0;
        });
    return fits(writer, "new");
  }

  private boolean reusesItsOwnRoom() {
    startLimited();
    return fitsAfterRemoval(writer, writer);
  }

  @Test
  @Tag("long")
  void fallocateKeepsItsRoomFromOthers() throws Exception {
    holdsOnlyWithout(
        Patch.of(
            "io.lockstep.replication.client.Allocation",
            "request.setOffset(",
            "request.clearReserveEnd().setOffset("),
        QuotaRoomTest::new,
        QuotaRoomTest::refusesAnotherFile);
  }

  private boolean refusesAnotherFile() {
    startLimited();
    reserve();
    return !fits(reader, "other");
  }

  @Test
  @Tag("long")
  void writingCountedBlocksAddsNothing() throws Exception {
    holdsOnlyWithout(
        Patch.of(
            "io.lockstep.replication.client.ObjectContent",
            "long vacant = vacantBytes(offset, length);",
            "long vacant = length;"),
        QuotaRoomTest::new,
        QuotaRoomTest::fillsTheReservedFile);
  }

  private boolean fillsTheReservedFile() {
    startLimited();
    reserve();
    return fits(reader, "reserved");
  }

  private void reserve() {
    Change behindTheEnd =
        (files, handle) -> files.allocate(handle, 0, FILE_BYTES, true, false, false);
    assertThat(isGranted(writer, "reserved", behindTheEnd)).isTrue();
    pass(3);
  }
}
