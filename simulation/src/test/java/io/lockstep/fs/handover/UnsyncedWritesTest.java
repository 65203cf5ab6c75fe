package io.lockstep.fs.handover;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.KeptEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests what a successor reports of writes that the members had received, but not synced (P17).
 * Each test begins after such a write, with two descriptors of the file.
 */
class UnsyncedWritesTest {
  private interface Task {
    void run() throws Outcome;
  }

  private final Cluster cluster =
      new Cluster(1, 2, 1, Variants.production().withSegments(Limits.BLOCK_BYTES));
  private final MountNode mount = cluster.mounts().get(0);
  private final ByteBuffer memory = ByteBuffer.allocateDirect(1 << 20);
  private Handles handles;
  private long writer;
  private long beside;

  @BeforeEach
  void writeWithoutSync() throws IOException {
    cluster.start();
    handles = new Handles(mount.vfs(), new EntryLog(memory));
    succeed(handles::inherit);
    succeed(() -> writer = open());
    succeed(() -> beside = open());
    succeed(() -> files().write(writer, offset(), ByteBuffer.allocate(1), true));
    succeed(
        request(writer, () -> files().write(writer, offset(), ByteBuffer.allocate(100), false)));
    succeed(request(writer, () -> files().flush(writer)));
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  /** Where the write goes. */
  long offset() {
    return 0;
  }

  private Files files() {
    return mount.vfs().files();
  }

  private long open() throws Outcome {
    long root = mount.vfs().options().root();
    ByteString name = ByteString.copyFromUtf8("file");
    long handle =
        files().create(Caller.getDefaultInstance(), root, name, 0644, OpenMode.READ_WRITE).handle();
    handles.onOpened(handle, handle);
    return handle;
  }

  private Task request(long handle, Task task) {
    return () -> {
      OpenFileNotes kept = handles.enter(handle);
      try {
        task.run();
      } finally {
        handles.leave(kept);
      }
    };
  }

  private ErrorCode run(Task task) {
    ErrorCode[] code = new ErrorCode[1];
    mount
        .fibers()
        .start(
            mount.host(),
            "program",
            () -> {
              try {
                task.run();
                code[0] = ErrorCode.OK;
              } catch (Outcome e) {
                code[0] = e.code();
              }
            });
    cluster.await("the program", 60, () -> code[0] != null);
    return code[0];
  }

  private void succeed(Task task) {
    assertThat(run(task)).isEqualTo(ErrorCode.OK);
  }

  private ErrorCode fsync(long handle) {
    return run(request(handle, () -> files().fsync(handle, true)));
  }

  private void startSuccessor() throws IOException {
    mount.start();
    cluster.await("the successor", 20, mount::isMounted);
    handles = new Handles(mount.vfs(), new EntryLog(memory));
    succeed(handles::inherit);
  }

  private void handOver() throws IOException {
    mount.host().crash();
    startSuccessor();
  }

  private void cutPower() {
    cluster.storages().forEach(node -> node.kill(true));
  }

  private void restorePower() {
    cluster.storages().forEach(StorageNode::start);
    cluster.await("the set", 60, () -> cluster.inStep(cluster.masters().config()).size() == 2);
    passASecond();
  }

  private void passASecond() {
    cluster.time().runUntil(cluster.time().nowNs() + 1_000_000_000L);
  }

  private void assertEachReports(ErrorCode code) {
    assertThat(fsync(writer)).isEqualTo(code);
    assertThat(fsync(beside)).isEqualTo(code);
  }

  @Test
  void powerCutBetweenTwoProcessesIsReportedOnce() throws IOException {
    mount.host().crash();
    cutPower();
    restorePower();
    startSuccessor();

    assertEachReports(ErrorCode.IO_ERROR);
    handOver();
    assertEachReports(ErrorCode.OK);
  }

  @Test
  void powerCutThatOutlastsTwoHandoversIsReported() throws IOException {
    cutPower();
    handOver();
    handOver();
    restorePower();

    assertEachReports(ErrorCode.IO_ERROR);
  }

  @Test
  void notesWithoutTheEpochAreCaught() throws IOException {
    EntryLog log = new EntryLog(memory);
    for (KeptEntry entry : log.entries(KeptEntry.BodyCase.HANDLE)) {
      log.put(OpenFileNotes.entry(entry.getHandle().toBuilder().clearUnsyncedEpoch().build()));
    }
    cutPower();
    handOver();
    restorePower();

    assertEachReports(ErrorCode.OK);
  }

  @Test
  void lossThatOneDescriptorHasReportedIsStillOwedByTheOther() throws IOException {
    cutPower();
    restorePower();
    assertThat(fsync(writer)).isEqualTo(ErrorCode.IO_ERROR);
    handOver();

    assertThat(fsync(writer)).isEqualTo(ErrorCode.OK);
    assertThat(fsync(beside)).isEqualTo(ErrorCode.IO_ERROR);
  }

  private void closeBoth() {
    for (long handle : new long[] {writer, beside}) {
      handles.onReleased(handle);
      succeed(() -> files().release(handle));
    }
  }

  private void assertLaterDescriptorIsLockedOutUntilItsFsync() {
    succeed(() -> writer = open());
    Task read = () -> files().read(writer, 0, ByteBuffer.allocate(1));
    assertThat(run(read)).isEqualTo(ErrorCode.IO_ERROR);
    assertThat(fsync(writer)).isEqualTo(ErrorCode.IO_ERROR);
    assertThat(fsync(writer)).isEqualTo(ErrorCode.OK);
    succeed(read);
  }

  @Test
  void earlyReportLeavesTheLossToTheFsyncAfterAHandover() throws IOException {
    cutPower();
    restorePower();
    Task flush = request(writer, () -> files().flush(writer));
    assertThat(run(flush)).isEqualTo(ErrorCode.IO_ERROR);
    assertThat(fsync(beside)).isEqualTo(ErrorCode.IO_ERROR);
    handOver();

    succeed(flush);
    assertThat(fsync(writer)).isEqualTo(ErrorCode.IO_ERROR);
  }

  @Test
  void recoveryOfADirectWriterIsNotLockedOutAfterAHandover() throws IOException {
    succeed(request(writer, () -> files().get(writer).content().setSparesLaterOpens(true)));
    closeBoth();
    cutPower();
    handOver();
    restorePower();

    succeed(() -> writer = open());
    succeed(() -> files().read(writer, 0, ByteBuffer.allocate(1)));
    assertThat(fsync(writer)).isEqualTo(ErrorCode.IO_ERROR);
  }

  @Test
  @Tag("long")
  void lockingOutTheRecoveryOfADirectWriterIsCaught() {
    Patch.of(
            "io.lockstep.replication.writes.FileWrites",
            "sparesLaterOpens ? record",
            "false ? record")
        .assertCaughtBy(
            () -> play(UnsyncedWritesTest::recoveryOfADirectWriterIsNotLockedOutAfterAHandover));
  }

  @Test
  void directWriterStaysRefusedAfterAHandover() throws IOException {
    long[] direct = new long[1];
    succeed(() -> {
      OpenMode mode = new OpenMode(true, true, false, false, true);
      direct[0] = files().open(Caller.getDefaultInstance(), files().inode(writer), mode);
      handles.onOpened(direct[0], direct[0]);
    });
    cutPower();
    restorePower();
    assertThat(fsync(direct[0])).isEqualTo(ErrorCode.IO_ERROR);
    handOver();

    succeed(() -> assertThat(files().get(direct[0]).hasLostDirectWrites()).isTrue());
    assertThat(files().lostWrites().isEmpty()).isTrue();
  }

  @Test
  void lossOfAClosedFileOutlastsTwoHandovers() throws IOException {
    closeBoth();
    cutPower();
    restorePower();
    handles.refreshAll();
    handOver();
    handOver();

    assertLaterDescriptorIsLockedOutUntilItsFsync();
    handOver();
    assertThat(files().lostWrites().isEmpty()).isTrue();
  }

  @Test
  void powerCutAfterACloseAndACrashIsReported() throws IOException {
    closeBoth();
    cutPower();
    handOver();
    handOver();
    restorePower();

    assertLaterDescriptorIsLockedOutUntilItsFsync();
  }

  @Test
  @Tag("long")
  void unsentWritesOfAKilledProcessLockLaterDescriptorsOut() throws IOException {
    cutPower();
    succeed(request(writer, () -> files().write(writer, offset(), ByteBuffer.allocate(9), false)));
    handOver();
    closeBoth();
    restorePower();

    assertLaterDescriptorIsLockedOutUntilItsFsync();
  }

  @Test
  void successorSyncsAClosedFileAndDropsItsNote() throws IOException {
    closeBoth();
    handOver();
    passASecond();
    handles.refreshAll();
    cutPower();
    handOver();
    restorePower();

    assertThat(files().lostWrites().isEmpty()).isTrue();
    assertThat(new EntryLog(memory).entries(KeptEntry.BodyCase.CLOSED)).isEmpty();
  }

  private interface Scene {
    void play(UnsyncedWritesTest test) throws IOException;
  }

  private static void play(Scene scene) throws IOException {
    UnsyncedWritesTest test = new UnsyncedWritesTest();
    try {
      test.writeWithoutSync();
      scene.play(test);
    } finally {
      test.close();
    }
  }

  @Test
  @Tag("long")
  void notesWithoutClosedFilesAreCaught() {
    Patch.of(Handles.class, "closed.note(kept.file.content(), kept.file.set());", "")
        .assertCaughtBy(() -> play(UnsyncedWritesTest::powerCutAfterACloseAndACrashIsReported));
  }

  @Test
  @Tag("long")
  void notesWithoutRecordsAreCaught() {
    Patch.of(LossNotes.class, "log.put(entry(record));", "")
        .assertCaughtBy(() -> play(UnsyncedWritesTest::lossOfAClosedFileOutlastsTwoHandovers));
  }

  @Test
  void syncThroughAnyDescriptorLeavesNothingToReport() throws IOException {
    assertThat(fsync(beside)).isEqualTo(ErrorCode.OK);
    cutPower();
    handOver();
    restorePower();

    assertEachReports(ErrorCode.OK);
  }

  @Test
  void successorSyncsTheWritesSoThatALaterPowerCutTakesNothing() throws IOException {
    handOver();
    passASecond();
    cutPower();
    restorePower();

    assertEachReports(ErrorCode.OK);
  }
}
