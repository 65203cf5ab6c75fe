package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Limits;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.wire.Peer;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Glimpse;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that a {@code stat} by name gets the size of a live file from its writer (P43). */
class GlimpseTest extends SharingCase {
  private static final String SIZES = "io.lockstep.metadata.server.names.UnloggedSizes";
  private static final int LOGS = 100;

  private long handle;

  /** Makes a held answer look like one to an earlier lockd. */
  private int termsBack;

  @Test
  void listingLiveLogsNeedsNeitherTheLogNorTheMembers() {
    start(2, 2 * MS);
    List<Long> handles = new ArrayList<>();
    for (int i = 0; i < LOGS; i++) {
      long log = write(writer, root, "log" + i, "1");
      handles.add(on(writer, () -> writer.vfs().files().open(ROOT, log, OpenMode.READ_WRITE)));
    }
    pass(3);
    cluster.network().swallow(BodyCase.WRITE_OBJECT);
    handles.forEach(this::append);
    on(reader, () -> BehindCase.list(reader, root));
    long entries = entries();
    long flushes = flushes();

    for (int i = 0; i < LOGS; i++) {
      ByteString name = BehindCase.name("log" + i);
      long startNs = nowNs();
      long log = on(reader, () -> reader.vfs().lookup(root, name)).getInode();
      Attributes shown = on(reader, () -> reader.vfs().attributes(log));
      assertThat((nowNs() - startNs) / (2 * MS)).as("round trips").isEqualTo(4);
      assertThat(shown.getSize()).isEqualTo(1 + LINE_BYTES);
    }

    assertThat(entries() - entries).as("at most a stamp").isLessThan(2);
    assertThat(flushes() - flushes).as("at most a stamp").isLessThan(4);
  }

  @Test
  void eachStatShowsWhatTheWriterShows() {
    startWriting();
    for (int i = 0; i < 3; i++) {
      append(handle);
      assertThat(stat().get()).isEqualTo(on(writer, () -> writer.vfs().attributes(inode)));
    }
  }

  @Test
  void writeIntoAHoleIsCountedFirst() {
    startWriting();
    on(writer, () -> writer.vfs().setAttributes(ROOT, inode, new AttributeChange().size(1 << 20)));
    // Under its next lease, the writer does not know where the holes are.
    on(mount(2), () -> appendLine(mount(2)));
    on(writer, () -> writer.vfs().files().write(handle, 2 << 20, ByteBuffer.allocate(1), false));

    long shown = stat().get().getAllocated();

    assertThat(shown).isEqualTo(3L * Limits.BLOCK_BYTES);
  }

  @Test
  @Tag("long")
  void glimpseOfUncountedBlocksIsCaught() {
    assertCaught(
        Patch.of(
            "io.lockstep.replication.client.LeasePushes",
            "doubtfulBytes() == 0",
            "doubtfulBytes() >= 0"),
        GlimpseTest::new,
        GlimpseTest::writeIntoAHoleIsCountedFirst);
  }

  @Test
  void sizeOfAnOpenFileOutlivesItsWriter() {
    startWriting();
    on(reader, () -> open(inode, OpenMode.READ_WRITE));
    append(handle);
    assertShownSizeOutlivesWriter();
  }

  private void assertShownSizeOutlivesWriter() {
    long shown = stat().get().getSize();
    writer.host().crash();
    assertThat(stat().get().getSize()).isEqualTo(shown);
  }

  @Test
  void openFileGetsItsSizeBesideAGlimpse() {
    startWriting();
    MountNode third = mount(2);
    on(third, () -> openByName(third));
    append(handle);
    Supplier<Attributes> first = statWithHeldAnswer();
    Supplier<Attributes> ofOpen = begin(third, () -> third.vfs().attributes(inode));
    pass(0.002);
    Supplier<Attributes> last = stat();
    pass(0.002);
    letGo();

    assertThat(ofOpen.get().getSize())
        .isEqualTo(first.get().getSize())
        .isEqualTo(last.get().getSize());
  }

  @Test
  void changeAtTheMasterOutdatesTheAnswer() {
    startWriting();
    Supplier<Attributes> shown = statWithHeldAnswer();
    Attributes cut =
        on(
            writer,
            () -> writer.vfs().setAttributes(ROOT, inode, new AttributeChange().size(1).uid(7)));
    letGo();

    assertThat(shown.get()).isEqualTo(cut);
  }

  @Test
  @Tag("long")
  void glimpseOfAnOpenFileIsCaught() {
    assertCaught(
        Patch.of(SIZES, "openTable.mayBeOpen(session, file.getInode())", "false"),
        GlimpseTest::new,
        GlimpseTest::sizeOfAnOpenFileOutlivesItsWriter);
  }

  @Test
  @Tag("long")
  void glimpseForAllWhoWaitIsCaught() {
    assertCaught(
        Patch.of(
            "io.lockstep.lockd.server.UnloggedSizeQueries",
            "all.contains(Optional.empty())",
            "false"),
        GlimpseTest::new,
        GlimpseTest::openFileGetsItsSizeBesideAGlimpse);
  }

  @Test
  @Tag("long")
  void outdatedGlimpseIsCaught() {
    assertCaught(
        Patch.of(SIZES, "!file.equals(glimpse.getStored())", "false"),
        GlimpseTest::new,
        GlimpseTest::changeAtTheMasterOutdatesTheAnswer);
  }

  @Test
  void answerToAnotherLockdDoesNotCount() {
    startWriting();
    termsBack = 1;
    Supplier<Attributes> shown = statWithHeldAnswer();
    termsBack = 0;
    append(handle);
    letGo();

    assertThat(shown.get()).isEqualTo(on(writer, () -> writer.vfs().attributes(inode)));
  }

  @Test
  @Tag("long")
  void answerOfAnyTermIsCaught() {
    assertCaught(
        Patch.of(
            "io.lockstep.lockd.server.LeaseEffects",
            "it.getGlimpse().getLockdTerm() == term",
            "true"),
        GlimpseTest::new,
        GlimpseTest::answerToAnotherLockdDoesNotCount);
  }

  private void startWriting() {
    variants = variants.withPeers((role, peers) -> address -> holdingAnswers(peers.peer(address)));
    start(3, MS);
    handle = on(writer, () -> openByName(writer));
    append(handle);
  }

  private Peer holdingAnswers(Peer peer) {
    return (request, payload, timeoutNs, onReply) -> {
      if (holding != BodyCase.ANSWER_QUERY || !request.getAnswerQuery().hasGlimpse()) {
        peer.call(request, payload, timeoutNs, onReply);
        return;
      }
      Glimpse.Builder glimpse = request.getAnswerQuery().getGlimpse().toBuilder();
      glimpse.setLockdTerm(glimpse.getLockdTerm() - termsBack);
      Request late =
          request.toBuilder()
              .setAnswerQuery(request.getAnswerQuery().toBuilder().setGlimpse(glimpse))
              .build();
      held.add(() -> peer.call(late, payload, timeoutNs, onReply));
    };
  }

  private Supplier<Attributes> statWithHeldAnswer() {
    holding = BodyCase.ANSWER_QUERY;
    Supplier<Attributes> shown = stat();
    cluster.await("the writer's answer", 1, () -> !held.isEmpty());
    return shown;
  }

  private Supplier<Attributes> stat() {
    return begin(reader, () -> reader.vfs().lookup(root, NAME));
  }

  private void append(long file) {
    ByteBuffer line = ByteBuffer.allocate(LINE_BYTES);
    on(writer, () -> writer.vfs().files().write(file, Files.APPEND, line, false));
  }
}
