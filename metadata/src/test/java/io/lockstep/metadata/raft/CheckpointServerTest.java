package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.wire.Calls;
import io.lockstep.wire.LocalPeer;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CheckpointFile;
import io.lockstep.wire.message.OpenCheckpoint;
import io.lockstep.wire.message.OpenCheckpointReply;
import io.lockstep.wire.message.ReadCheckpoint;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.statemachine.SnapshotRetentionPolicy;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which checkpoints a master gives away, to whom, and how long it keeps them. */
class CheckpointServerTest {
  private static final SnapshotRetentionPolicy KEEP_ONE =
      new SnapshotRetentionPolicy() {
        @Override
        public int getNumSnapshotsRetained() {
          return 1;
        }
      };

  @TempDir Path directory;

  private TestMaster master;

  @BeforeEach
  void open() throws IOException {
    master = TestMaster.alone(directory);
    master.apply(10);
  }

  @AfterEach
  void close() {
    master.close();
  }

  private Calls.Answer ask(Request request) {
    return Calls.async(
            new LocalPeer(master.server), request, Payload.EMPTY, TimeUnit.SECONDS.toNanos(1))
        .join();
  }

  private Reply openCheckpoint(long minIndex) {
    OpenCheckpoint open = OpenCheckpoint.newBuilder().setMinIndex(minIndex).build();
    return ask(Request.newBuilder().setOpenCheckpoint(open).build()).reply();
  }

  private Calls.Answer read(OpenCheckpointReply checkpoint, String file, int length) {
    ReadCheckpoint read =
        ReadCheckpoint.newBuilder()
            .setTerm(checkpoint.getTerm())
            .setIndex(checkpoint.getIndex())
            .setFile(file)
            .setLength(length)
            .build();
    return ask(Request.newBuilder().setReadCheckpoint(read).build());
  }

  private static ErrorCode code(Calls.Answer answer) {
    return Replies.code(answer.reply());
  }

  @Test
  void newCheckpointIsTakenIfTheNewestOneIsTooOld() {
    assertThat(Replies.code(openCheckpoint(0))).isEqualTo(ErrorCode.NOT_FOUND);
    assertThat(openCheckpoint(5).getOpenCheckpoint().getIndex()).isEqualTo(9);
    master.apply(10);
    assertThat(openCheckpoint(9).getOpenCheckpoint().getIndex()).isEqualTo(9);
    assertThat(openCheckpoint(10).getOpenCheckpoint().getIndex()).isEqualTo(19);
    // The master cannot give what it has not executed.
    assertThat(Replies.code(openCheckpoint(20))).isEqualTo(ErrorCode.BUSY);
  }

  @Test
  void largeCheckpointIsReadInStepsThatANewerOneDoesNotInterrupt() throws IOException {
    master.takeCheckpoint();
    for (String name : List.of("a", "b")) {
      try (RandomAccessFile file =
          new RandomAccessFile(master.checkpoints.newest().path().resolve(name).toFile(), "rw")) {
        file.setLength(CheckpointManifest.STEP_BYTES);
      }
    }
    assertThat(openCheckpoint(5).getMessage())
        .matches("the master has read .* files of its checkpoint");
    master.apply(10);
    master.takeCheckpoint();
    master.agent.advance(10);
    assertThat(openCheckpoint(5).getOpenCheckpoint().getIndex()).isEqualTo(9);
    assertThat(openCheckpoint(5).getOpenCheckpoint().getIndex()).isEqualTo(19);
  }

  @Test
  void backupGetsItsCheckpointWhileTheLogIsKeptForAnotherMaster() {
    master.state.onCatchingUp("m2");
    assertThat(master.state.takeSnapshot()).isEqualTo(-1);
    assertThat(master.checkpoints.newest()).isNull();
    assertThat(master.takeCheckpoint().join()).as("the last entry to delete").isEqualTo(-1L);
    assertThat(master.checkpoints.newest().getIndex()).isEqualTo(9);
    master.agent.advance(11_000);
    assertThat(master.state.takeSnapshot()).as("the other master is silent").isEqualTo(9);
  }

  @Test
  void logIsKeptUntilItIsAsLargeAsTheCheckpoint() {
    LogRetention retention = new LogRetention();
    retention.onCatchingUp("m2", 0);
    retention.onLogged(LogRetention.BYTES_MIN);
    assertThat(retention.keepsLog(0, () -> 2 * LogRetention.BYTES_MIN)).isTrue();
    retention.onLogged(LogRetention.BYTES_MIN);
    assertThat(retention.keepsLog(0, () -> 2 * LogRetention.BYTES_MIN)).isFalse();
  }

  /** The caller would try again for two minutes if it were told that the master is busy. */
  @Test
  void failureToTakeACheckpointIsAnsweredWithItsReason() throws IOException {
    DurableFiles.deleteTree(directory);
    Reply refused = openCheckpoint(5);
    assertThat(Replies.code(refused)).isEqualTo(ErrorCode.IO_ERROR);
    assertThat(refused.getMessage()).contains("cannot take a checkpoint");
  }

  @Test
  void checkpointThatIsReadIsKeptForAMinute() throws IOException {
    master.takeCheckpoint();
    OpenCheckpointReply old = openCheckpoint(0).getOpenCheckpoint();
    CheckpointFile file = old.getFiles(0);
    master.apply(10);
    master.takeCheckpoint();

    master.agent.advance(59_000);
    master.checkpoints.cleanupOldSnapshots(KEEP_ONE);
    Calls.Answer part = read(old, file.getName(), Limits.PAYLOAD_BYTES_MAX);
    assertThat((long) part.payload().sizeBytes()).isEqualTo(file.getSize());

    master.agent.advance(59_000);
    master.checkpoints.cleanupOldSnapshots(KEEP_ONE);
    assertThat(code(read(old, file.getName(), 1))).isEqualTo(ErrorCode.OK);

    master.agent.advance(61_000);
    master.checkpoints.cleanupOldSnapshots(KEEP_ONE);
    assertThat(code(read(old, file.getName(), 1))).isEqualTo(ErrorCode.NOT_FOUND);
    assertThat(openCheckpoint(0).getOpenCheckpoint().getIndex()).isEqualTo(19);
  }

  @Test
  void nothingButTheFilesOfACheckpointIsRead() {
    master.takeCheckpoint();
    OpenCheckpointReply checkpoint = openCheckpoint(0).getOpenCheckpoint();
    assertThat(code(read(checkpoint, "../live/CURRENT", 1))).isEqualTo(ErrorCode.BAD_REQUEST);
    assertThat(code(read(checkpoint, "..", 1))).isEqualTo(ErrorCode.BAD_REQUEST);
    assertThat(code(read(checkpoint, "CURRENT", Limits.PAYLOAD_BYTES_MAX + 1)))
        .isEqualTo(ErrorCode.BAD_REQUEST);
    assertThat(code(read(checkpoint, "missing", 1))).isEqualTo(ErrorCode.IO_ERROR);
  }
}
