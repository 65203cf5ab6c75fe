package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Request.BodyCase;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Holds the messages and log entries of programs that go through one file after another. */
class EverydayStepsTest extends BehindCase {
  private static final int FILES = 100;
  private static final ByteString XATTR = name("user.a");

  private interface Step {
    void run(ByteString name, long inode) throws Outcome;
  }

  private ReplicatedLog masterLog;
  private Vfs vfs;

  @BeforeEach
  void makeFiles() {
    log = opened -> masterLog = opened;
    start(BehindRules.PRODUCTION);
    vfs = first.vfs();
    run(
        first,
        () -> {
          for (int i = 0; i < FILES; i++) {
            write("file" + i);
          }
        });
    pass(15);
  }

  @Test
  void questionsWhoseAnswersHaveNotChangedNeedNoMessage() {
    entriesForEach((_, _) -> {});
    entriesForEach((_, inode) -> {
      assertThat(vfs.listXattr(ROOT, inode)).isEmpty();
      assertThat(vfs.readLink(vfs.lookup(directory, name("link0")).getInode()))
          .isEqualTo(name("target"));
      assertThatThrownBy(() -> vfs.getXattr(inode, XATTR)).hasMessageContaining("no such");
    });
    assertThat(sent).isEmpty();
  }

  @Test
  void copyWithAttributesNeedsFewEntries() {
    long copies = makeDirectory("copies");
    assertThat(
            entriesForEach((name, inode) -> {
              long copy =
                  vfs.files().create(ROOT, copies, name, 0600, OpenMode.READ_WRITE).handle();
              long source = vfs.files().open(ROOT, inode, OpenMode.READ);
              Applications.write(first, copy, Applications.read(first, source));
              assertThat(vfs.listXattr(ROOT, inode)).isEmpty();
              vfs.files().release(source);
              vfs.files().release(copy);
            }))
        .isLessThan(0.3);
  }

  /** Forty files a second, so that their post-ops fall due in many ticks. */
  @Test
  void slowOverwritesShareTheirEntries() {
    OpenMode truncating = new OpenMode(false, true, false, true, false);
    long before = masterLog.appliedIndex();
    entriesForEach((_, inode) -> {
      long handle = vfs.files().open(ROOT, inode, truncating);
      Applications.write(first, handle, "new");
      vfs.files().release(handle);
      first.fibers().sleep(SECOND_NS / 40);
    });
    pass(2);
    assertThat(masterLog.appliedIndex() - before).isLessThan(FILES / 10);
  }

  /** An assembler leaves room for a header, and reads the block again when it seeks back. */
  @Test
  void newFilesWithHolesAreReadAndClosedWithoutTheLog() {
    long objects = makeDirectory("objects");
    assertThat(
            entriesForEach((name, _) -> {
              long made =
                  vfs.files().create(ROOT, objects, name, 0600, OpenMode.READ_WRITE).handle();
              vfs.files().write(made, 3, name("code").asReadOnlyByteBuffer(), false);
              assertThat(Applications.read(first, made)).isEqualTo("\0\0\0code");
              Applications.write(first, made, "h");
              vfs.files().release(made);
            }))
        .isLessThan(0.3);
  }

  @Test
  void changesOfTimesAndExtendedAttributesNeedFewEntries() {
    AttributeChange times = new AttributeChange().mtime(Convert.timestamp(7));
    assertThat(entriesForEach((_, inode) -> vfs.setAttributes(ROOT, inode, times)))
        .as("utimens")
        .isLessThan(0.3);
    assertThat(entriesForEach((_, inode) -> vfs.setXattr(ROOT, inode, XATTR, XATTR, false, false)))
        .as("setxattr")
        .isLessThan(0.3);
    assertThat(entriesForEach((_, inode) -> vfs.removeXattr(ROOT, inode, XATTR)))
        .as("removexattr")
        .isLessThan(0.3);
    assertThat(
            entriesForEach((_, inode) -> {
              long handle = vfs.files().open(ROOT, inode, OpenMode.READ_WRITE);
              vfs.setAttributes(ROOT, inode, new AttributeChange().atimeNow().mtimeNow());
              vfs.files().flush(handle);
              vfs.files().release(handle);
            }))
        .as("touch")
        .isLessThan(0.3);
  }

  @Test
  void filesWithTwoNamesAreCachedAndRemovedBehind() {
    long links = makeDirectory("links");
    entriesForEach((name, inode) -> vfs.link(ROOT, inode, links, name));
    pass(15);
    entriesForEach(links, (_, _) -> {});
    entriesForEach(links, (_, inode) -> assertThat(vfs.attributes(inode).getNlink()).isEqualTo(2));
    assertThat(sent).isEmpty();
    assertThat(entriesForEach(links, (name, _) -> vfs.unlink(ROOT, links, name))).isLessThan(0.3);
  }

  @Test
  void removalThatIsWrittenBehindShowsUnderTheOtherName() {
    long links = makeDirectory("links");
    entriesForEach((name, inode) -> vfs.link(ROOT, inode, links, name));
    pass(15);
    run(second, () -> second.vfs().lookup(directory, name("file" + (FILES - 1))));
    run(
        first,
        () -> {
          for (int i = 0; i < FILES; i++) {
            vfs.lookup(links, name("file" + i));
            vfs.unlink(ROOT, links, name("file" + i));
            if (i == FILES / 2) {
              assertThat(vfs.lookup(directory, name("file" + i)).getNlink()).isOne();
            }
          }
        });
    run(
        second,
        () ->
            assertThat(second.vfs().lookup(directory, name("file" + (FILES - 1))).getNlink())
                .isOne());
  }

  private long makeDirectory(String called) {
    long[] made = {0};
    run(
        first,
        () ->
            made[0] = vfs.makeDirectory(ROOT, vfs.options().root(), name(called), 0755).getInode());
    return made[0];
  }

  /** Also leaves the requests of these steps in {@link #sent}. */
  private double entriesForEach(Step step) {
    return entriesForEach(directory, step);
  }

  private double entriesForEach(long parent, Step step) {
    long before = masterLog.appliedIndex();
    sent.clear();
    run(
        first,
        () -> {
          for (int i = 0; i < FILES; i++) {
            ByteString name = name("file" + i);
            step.run(name, vfs.lookup(parent, name).getInode());
          }
        });
    pass(0.2);
    sent.remove(BodyCase.RENEW_SESSION);
    return (masterLog.appliedIndex() - before) / (double) FILES;
  }
}
