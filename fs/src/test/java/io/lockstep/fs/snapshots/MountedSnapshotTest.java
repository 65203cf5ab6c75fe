package io.lockstep.fs.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.vfs.MemoryContents;
import io.lockstep.fs.vfs.MemoryMaster;
import io.lockstep.fs.vfs.VfsOptions;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.message.TokenMessage;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the mount of one snapshot: its messages, and what it shows while the volume is written. */
class MountedSnapshotTest {
  private static final int FILES = 100;

  private final MemoryMaster master = new MemoryMaster();
  private final MemoryContents contents = new MemoryContents(master);
  private final List<Attributes> files = new ArrayList<>();
  private SnapshotTree tree;
  private long root;

  @BeforeEach
  void fill() throws Outcome {
    for (int i = 0; i < FILES; i++) {
      CreateInode.Builder create =
          CreateInode.newBuilder()
              .setParent(master.root())
              .setName(name(i))
              .setType(FileType.REGULAR);
      files.add(
          master
              .mutate(Request.newBuilder().setCreateInode(create), 0)
              .getCreateInode()
              .getAttributes());
      write(i, i);
    }
    mountNewSnapshot();
  }

  private void mountNewSnapshot() throws Outcome {
    root = VfsOptions.rootInSnapshot(master.cut(), master.root());
    tree =
        new SnapshotTree(
            new MasterCalls(master, Threads.REAL, Times.DEFAULT.operationNs(), null),
            contents,
            root);
    tree.list(root, 0, FILES);
  }

  private static ByteString name(int file) {
    return ByteString.copyFromUtf8("f" + (1000 + file));
  }

  private void write(int file, int value) throws Outcome {
    contents
        .open(files.get(file))
        .write(0, ByteBuffer.wrap(new byte[] {(byte) value}), Durability.RECEIVED, null);
  }

  private int read(int file) throws Outcome {
    ByteBuffer bytes = ByteBuffer.allocate(1);
    tree.open(tree.lookup(root, name(file)).getInode()).read(0, bytes);
    return bytes.get(0);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void sweepByNameOrByListingNeedsFewMessages(boolean byName) throws Outcome {
    for (int i = 0; i < FILES; i++) {
      int file = byName ? i : FILES - 1 - i;
      assertThat(read(file)).isEqualTo(file);
    }
    assertThat(
            master.asked(BodyCase.WALK)
                + master.asked(BodyCase.GET_ATTRIBUTES)
                + master.asked(BodyCase.LOCATE_OBJECTS))
        .isEqualTo(5);
  }

  @Test
  void scatteredReadsFetchNothingElse() throws Outcome {
    for (int file = 0; file < FILES; file += 3) {
      assertThat(read(file)).isEqualTo(file);
    }
    assertThat(master.asked(BodyCase.LOCATE_OBJECTS)).isZero();
  }

  @Test
  void bytesOfALaterWriterAreNotReadAhead() throws Outcome {
    write(99, 5);
    master.keep(files.get(5).getInode(), files.get(99).getInode());
    write(5, -1);
    for (int file = 0; file < 10; file++) {
      assertThat(read(file)).isEqualTo(file);
    }
    assertThat(master.asked(BodyCase.LOCATE_OBJECTS)).isPositive();
  }

  @Test
  @Tag("long")
  void bytesFromAnOldEpochAreNotKeptAhead() throws Outcome {
    readAheadAtAnOldEpoch();
    Patch.of("io.lockstep.fs.snapshots.SnapshotTree", "!wasCurrent.test(now.getEpoch())", "false")
        .assertCaughtBy(() -> {
          MountedSnapshotTest test = new MountedSnapshotTest();
          test.fill();
          test.readAheadAtAnOldEpoch();
        });
  }

  private void readAheadAtAnOldEpoch() throws Outcome {
    write(9, -1);
    for (int file = 0; master.asked(BodyCase.LOCATE_OBJECTS) == 0; file++) {
      contents.outdateNextRead();
      read(file);
    }
    write(9, 9);
    assertThat(read(9)).isEqualTo(9);
  }

  /** The mutant is the view of .snapshots, which shows the stored ctime. */
  @Test
  void writeUnderAClockThatIsBehindChangesTheCtime() throws Outcome {
    Attributes written = tree.lookup(root, name(0));
    Attributes untouched = tree.lookup(root, name(1));
    RefreshInodes.Builder refresh = RefreshInodes.newBuilder();
    refresh
        .addUpdatesBuilder()
        .setInode(files.get(0).getInode())
        .setSize(1)
        .setCtime(Timestamp.newBuilder().setSeconds(1))
        .setToken(TokenMessage.newBuilder().setTerm(9).setSequence(9));
    master.mutate(Request.newBuilder().setRefreshInodes(refresh), 0);
    mountNewSnapshot();
    Attributes after = tree.lookup(root, name(0));
    assertThat(after.getCtime()).isNotEqualTo(written.getCtime());
    assertThat(tree.lookup(root, name(1)).getCtime()).isEqualTo(untouched.getCtime());
    SnapshotTree mutant =
        new SnapshotTree(
            new MasterCalls(master, Threads.REAL, Times.DEFAULT.operationNs(), null),
            contents,
            master.root());
    assertThat(mutant.attributes(after.getInode()).getCtime())
        .isEqualTo(mutant.attributes(written.getInode()).getCtime());
  }

  @Test
  void cacheDropsTheListingThatWasNotUsed() throws Outcome {
    ReadDirectoryReply page = tree.list(root, 0, FILES);
    SnapshotCache cache = new SnapshotCache(2 * FILES * 900);
    cache.add(1, 0, page);
    cache.add(2, 0, page);
    assertThat(cache.find(1, name(0))).isNotNull();
    cache.add(3, 0, page);
    assertThat(cache.find(1, name(0))).isNotNull();
    assertThat(cache.find(2, name(0))).isNull();
  }
}
