package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.message.Request.BodyCase;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** One mount runs a file that another one wants to change, or the other way round (P60). */
class RunningProgramsTest extends ReadersCase {
  private static final OpenMode RUN = OpenMode.READ.withProgram(true);

  private long program;

  private void install() {
    start();
    program = write(writer, root, "program", "code");
    on(writer, () -> writer.vfs().setAttributes(ROOT, program, new AttributeChange().mode(0755)));
  }

  private long open(MountNode mount, OpenMode mode) {
    return on(mount, () -> mount.vfs().files().open(ROOT, program, mode));
  }

  private void close(MountNode mount, long handle) {
    applications.on(mount, () -> mount.vfs().files().release(handle));
    pass(0.01);
  }

  private boolean isBusy(MountNode mount, Call<?> call) {
    return on(
        mount,
        () -> {
          try {
            call.run();
            return false;
          } catch (Outcome e) {
            assertThat(e.code()).isEqualTo(ErrorCode.TEXT_BUSY);
            return true;
          }
        });
  }

  private boolean isBusy(MountNode mount, OpenMode mode) {
    return isBusy(mount, () -> mount.vfs().files().open(ROOT, program, mode));
  }

  @Test
  void runningFileCannotBeOpenedToWriteOrTruncatedUntilItEnds() {
    install();
    long running = open(reader, RUN);

    assertThat(isBusy(writer, OpenMode.READ)).isFalse();
    assertThat(isBusy(writer, OpenMode.READ_WRITE)).isTrue();
    assertThat(isBusy(writer, new OpenMode(true, false, false, true, false))).isTrue();
    AttributeChange emptied = new AttributeChange().size(0);
    assertThat(isBusy(writer, () -> writer.vfs().setAttributes(ROOT, program, emptied))).isTrue();

    close(reader, running);
    assertThat(isBusy(writer, OpenMode.READ_WRITE)).isFalse();
  }

  @Test
  void fileThatIsOpenToWriteCannotRunUntilItIsClosed() {
    install();
    long writing = open(writer, OpenMode.READ_WRITE);
    assertThat(isBusy(reader, RUN)).isTrue();

    close(writer, writing);
    assertThat(isBusy(reader, RUN)).isFalse();
  }

  @Test
  void runningAProgramAgainNeedsNoMessage() {
    install();
    open(reader, RUN);
    sent.clear();
    open(reader, RUN);

    assertThat(sent).doesNotContainKey(BodyCase.OPEN_INODE);
  }

  @Test
  void programOfADeadMountEndsWithItsSession() {
    install();
    open(reader, RUN);
    reader.host().crash();
    pass(15);

    assertThat(isBusy(writer, OpenMode.READ_WRITE)).isFalse();
  }

  private boolean isBusyAtANewLeader() {
    install();
    open(reader, RUN);
    MasterNode master = cluster.masters().leader();
    master.host().crash();
    master.start();
    return isBusy(writer, OpenMode.READ_WRITE);
  }

  @Test
  @Tag("long")
  void newLeaderKnowsWhatRuns() throws Exception {
    holdsOnlyWithout(
        Patch.of("io.lockstep.metadata.server.Control", "renewal.hasPrograms()", "false"),
        RunningProgramsTest::new,
        RunningProgramsTest::isBusyAtANewLeader);
  }
}
