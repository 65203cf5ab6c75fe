package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests when the write buffer alone answers a read of a new file (P18). */
class NewFileReadsTest extends BehindCase {
  private long handle;

  @Test
  void holeIsReadBeforeTheLogHasTheFile() {
    create();
    holding.add(BodyCase.APPLY_CHANGES);
    write(3, "code");
    run(first, () -> assertThat(Applications.read(first, handle)).isEqualTo("\0\0\0code"));
  }

  @Test
  @Tag("long")
  void bytesThatHaveLeftTheBufferAreNoHole() {
    play(NewFileReadsTest::readBesideSentBytes);
    Patch.of(WriteBuffer.class, "open && receivedSize == 0", "open")
        .assertCaughtBy(() -> play(NewFileReadsTest::readBesideSentBytes));
  }

  private void readBesideSentBytes() {
    create();
    write(0, "top");
    pass(0.5);
    write(3, "code");
    List<String> seen = new ArrayList<>();
    run(first, () -> seen.add(Applications.read(first, handle)));
    assertThat(seen).containsExactly("topcode");
  }

  @Test
  @Tag("long")
  void fileThatAnotherMountMayHaveWrittenIsReadUnderItsLease() {
    play(NewFileReadsTest::readAfterAnOutage);
    Patch.of(FileWrites.class, "isAwaited() && !exposed", "isAwaited()")
        .assertCaughtBy(() -> play(NewFileReadsTest::readAfterAnOutage));
  }

  /**
   * The log has the file, but its mount hears that only after the end of its session. Another mount
   * has written it by then, so the buffer is outdated (P33).
   */
  private void readAfterAnOutage() {
    create();
    write(3, "code");
    tamperReply =
        reply -> reply.hasApplyChanges() ? Replies.failure(ErrorCode.DISCONNECTED, "lost") : reply;
    pass(0.3);
    cluster.network().cut("mount1", "master");
    pass(15);
    run(
        second,
        () -> {
          long inode = second.vfs().lookup(directory, name("new")).getInode();
          long other = second.vfs().files().open(ROOT, inode, OpenMode.READ_WRITE);
          Applications.write(second, other, "top");
          second.vfs().files().release(other);
        });
    cluster.network().mend("mount1", "master");
    pass(5);
    List<String> seen = new ArrayList<>();
    applications.on(first, () -> seen.add(Applications.read(first, handle)));
    pass(1);
    tamperReply = reply -> reply;
    pass(10);
    assertThat(seen).isEmpty();
    assertThat(applications.codes()).last().isEqualTo(ErrorCode.IO_ERROR);
  }

  private void create() {
    start(BehindRules.PRODUCTION);
    run(
        first,
        () ->
            handle =
                first
                    .vfs()
                    .files()
                    .create(ROOT, directory, name("new"), 0644, OpenMode.READ_WRITE)
                    .handle());
  }

  private void write(long offset, String text) {
    run(
        first,
        () -> first.vfs().files().write(handle, offset, name(text).asReadOnlyByteBuffer(), false));
  }

  private static void play(Consumer<NewFileReadsTest> scene) {
    NewFileReadsTest test = new NewFileReadsTest();
    try {
      scene.accept(test);
    } finally {
      test.close();
    }
  }
}
