package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A file is changed while another call takes it from under the lease of its directory (P14). */
class UncoveredFilesTest extends ReadersCase {
  private static final Caller ROOT = Caller.getDefaultInstance();
  private static final ByteString FILE = BehindCase.name("file");
  private static final ByteString OTHER = BehindCase.name("other");

  enum Move {
    UNLINK(BodyCase.REMOVE_ENTRY),
    LINK(BodyCase.LINK_INODE),
    RENAME(BodyCase.RENAME_ENTRY),
    REPLACE(BodyCase.RENAME_ENTRY);

    final BodyCase request;

    Move(BodyCase request) {
      this.request = request;
    }
  }

  private long file;
  private long elsewhere;

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void mountThatAwaitsItsOwnAnswerShowsTheChange(Move move) {
    cacheFile();
    holding = move.request;
    var _ = begin(reader, () -> run(move, reader.vfs()));
    pass(0.1);
    assertThat(held).isNotEmpty();
    assertChmodIsSeen();
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void mountThatHasYetToGetTheNoticeShowsTheChange(Move move) {
    cacheFile();
    long deafUntilNs = cluster.time().nowNs() + TimeUnit.SECONDS.toNanos(1);
    arrives =
        push ->
            push.getRecallNames().getDirectory() != root || cluster.time().nowNs() > deafUntilNs;
    var _ = begin(writer, () -> run(move, writer.vfs()));
    pass(0.1);
    assertChmodIsSeen();
  }

  @Test
  @Tag("long")
  void mountThatKeepsTheFileIsCaught() {
    Patch.of("io.lockstep.fs.vfs.NameChanges", "uncover(request);", "")
        .assertCaughtBy(
            () -> alone(test -> test.mountThatAwaitsItsOwnAnswerShowsTheChange(Move.RENAME)));
  }

  @Test
  @Tag("long")
  void changeThatOvertakesTheNoticeIsCaught() {
    Patch.of("io.lockstep.lockd.lease.NameLeases", "all.addAll(earlier.directories);", "")
        .assertCaughtBy(
            () -> alone(test -> test.mountThatHasYetToGetTheNoticeShowsTheChange(Move.RENAME)));
  }

  private static void alone(Consumer<UncoveredFilesTest> scene) {
    UncoveredFilesTest test = new UncoveredFilesTest();
    try {
      scene.accept(test);
    } finally {
      test.close();
    }
  }

  private void cacheFile() {
    start();
    elsewhere = on(writer, () -> writer.vfs().makeDirectory(ROOT, root, OTHER, 0755)).getInode();
    write(writer, elsewhere, "other", "");
    file = write(writer, root, "file", "");
    pass(8);
    on(reader, () -> reader.vfs().lookup(root, FILE));
    assertThat(reader.vfs().peek(root, FILE)).isNotNull();
  }

  private Move run(Move move, Vfs vfs) throws Outcome {
    switch (move) {
      case UNLINK -> vfs.unlink(ROOT, root, FILE);
      case LINK -> vfs.link(ROOT, file, elsewhere, FILE);
      case RENAME -> vfs.rename(ROOT, root, FILE, elsewhere, FILE);
      case REPLACE -> vfs.rename(ROOT, elsewhere, OTHER, root, FILE);
    }
    return move;
  }

  private void assertChmodIsSeen() {
    // This answer must not bring the file back into the cache.
    on(reader, () -> reader.vfs().attributes(file));
    on(writer, () -> writer.vfs().setAttributes(ROOT, file, new AttributeChange().mode(0600)));
    assertThat(on(reader, () -> reader.vfs().attributes(file)).getMode()).isEqualTo(0600);
  }
}
