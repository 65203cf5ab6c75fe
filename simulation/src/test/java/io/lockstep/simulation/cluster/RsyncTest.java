package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Request.BodyCase;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The calls of rsync, which with --inplace truncates each file to the size that it has (P18). */
class RsyncTest extends ReadersCase {
  private static final int FILES = 300;
  private static final String CONTENT = "io.lockstep.replication.client.InodeContent";

  private long directory;
  private Vfs vfs;

  private void startDelegated() {
    start();
    vfs = reader.vfs();
    directory = on(reader, () -> BehindCase.makeDelegated(reader, "d"));
  }

  private Files.Created create(String name, int mode) throws Outcome {
    Files.Created file =
        vfs.files()
            .create(BehindCase.USER, directory, BehindCase.name(name), mode, OpenMode.READ_WRITE);
    vfs.files().write(file.handle(), 0, ByteBuffer.allocate(100), false);
    return file;
  }

  private Attributes truncate(Files.Created file, long size) throws Outcome {
    return vfs.setAttributes(
        BehindCase.USER,
        file.attributes().getInode(),
        file.handle(),
        new AttributeChange().size(size));
  }

  private long copy(String name, boolean inPlace) throws Outcome {
    Files.Created file = create(inPlace ? name : "." + name, 0600);
    long inode = file.attributes().getInode();
    if (inPlace) {
      truncate(file, 100);
    }
    vfs.files().flush(file.handle());
    vfs.files().release(file.handle());
    vfs.setAttributes(ROOT, inode, new AttributeChange().mtime(Convert.timestamp(42)));
    long reopened = open(inode, OpenMode.READ);
    vfs.setAttributes(ROOT, inode, new AttributeChange().mode(0644));
    vfs.files().flush(reopened);
    vfs.files().release(reopened);
    if (!inPlace) {
      vfs.rename(
          ROOT,
          directory,
          BehindCase.name("." + name),
          directory,
          BehindCase.name(name),
          RenameMode.PLAIN);
    }
    return inode;
  }

  private double entriesPerFile(boolean inPlace) {
    startDelegated();
    long before = cluster.masters().appliedIndex();
    List<Long> inodes = new ArrayList<>();
    for (int i = 0; i < FILES; i++) {
      String name = "f" + i;
      inodes.add(on(reader, () -> copy(name, inPlace)));
      pass(0.002);
    }
    pass(8);
    long entries = cluster.masters().appliedIndex() - before;
    for (long inode : inodes) {
      assertThat(on(writer, () -> writer.vfs().attributes(inode)))
          .extracting(Attributes::getSize, Attributes::getMtime, Attributes::getMode)
          .containsExactly(100L, Convert.timestamp(42), 0644);
    }
    return entries / (double) FILES;
  }

  @Test
  void filesWrittenInPlaceShareLogEntries() {
    assertThat(entriesPerFile(true)).isLessThan(0.3);
  }

  @Test
  @Tag("long")
  void renamedFileNeedsTwoLogEntries() {
    assertThat(entriesPerFile(false)).isLessThan(2.3);
  }

  @Test
  void truncationToTheSameSizeSetsTheTimesForAllMounts() {
    startDelegated();
    Attributes cut =
        on(
            reader,
            () -> {
              Files.Created file = create("f", 0600);
              vfs.setAttributes(
                  ROOT,
                  file.attributes().getInode(),
                  new AttributeChange().mtime(Convert.timestamp(42)));
              return truncate(file, 100);
            });
    assertThat(sent).doesNotContainKey(BodyCase.TRUNCATE_OBJECT);
    assertThat(on(writer, () -> writer.vfs().lookup(directory, BehindCase.name("f"))).getMtime())
        .isEqualTo(cut.getMtime())
        .isEqualTo(cut.getCtime());
  }

  private Attributes truncatedNewFile(int mode, long size) {
    startDelegated();
    return on(reader, () -> truncate(create("f", mode), size));
  }

  @Test
  @Tag("long")
  void truncationToAnotherSizeIsExecuted() throws Exception {
    holdsOnlyWithout(
        Patch.of("io.lockstep.replication.buffer.WriteBuffer", "set.getSize() != size", "false"),
        RsyncTest::new,
        test -> test.truncatedNewFile(0600, 99).getSize() == 99);
  }

  @Test
  @Tag("long")
  void truncationRemovesSetuid() throws Exception {
    holdsOnlyWithout(
        Patch.of(
            CONTENT, "file.isTrimmedTo(size)) && !file.mayHaveSetuid()", "file.isTrimmedTo(size))"),
        RsyncTest::new,
        test -> test.truncatedNewFile(04700, 100).getMode() == 0700);
  }

  private boolean freesReservedSpace() {
    startDelegated();
    Attributes cut =
        on(
            reader,
            () -> {
              Files.Created file = create("f", 0600);
              vfs.files().allocate(file.handle(), 0, 64 << 10, true, false, false);
              vfs.files().write(file.handle(), 0, ByteBuffer.allocate(100), false);
              return truncate(file, 100);
            });
    return cut.getAllocated() == 4096;
  }

  @Test
  @Tag("long")
  void truncationFreesTheSpaceBehindTheEnd() throws Exception {
    holdsOnlyWithout(
        Patch.of(CONTENT, "file.firstLease().isAwaited() || file.isTrimmedTo(size)", "true"),
        RsyncTest::new,
        RsyncTest::freesReservedSpace);
  }
}
