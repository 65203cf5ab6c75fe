package io.lockstep.replication.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.replication.writes.FileWrites;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A mount with more open files than may be active. */
class RestingFilesTest extends ClientCase {
  private static final int ACTIVE_MAX = 8;

  private final FakeCluster.Mount mount =
      cluster.mount(
          ReplicationOptions.DEFAULT,
          new EagerLockHooks() {
            @Override
            public long activeFilesMax() {
              return ACTIVE_MAX;
            }
          });
  private final List<Opened> crowd = new ArrayList<>();

  private void writeCrowd(int count) throws Outcome {
    for (int i = 0; i < count; i++) {
      mount.client.awaitRoom();
      FileContent file = mount.open(INODE + 1 + crowd.size());
      file.onOpenedToWrite();
      Opened opened = new Opened(file, file.newDescriptor(false));
      opened.write(0, "of " + file.inode());
      crowd.add(opened);
    }
  }

  private long active() {
    return crowd.stream().filter(it -> mount.client.isActive(it.file().inode())).count();
  }

  private void crowdOut() throws Outcome {
    cluster.time.pass(20 * SECOND_NS);
    writeCrowd(2 * ACTIVE_MAX);
    cluster.time.pass(SECOND_NS);
    assertThat(mount.client.isActive(INODE)).isFalse();
  }

  @Test
  void fewFilesStayActiveAndAllKeepTheirBytes() throws Outcome {
    for (int i = 0; i < 10 * ACTIVE_MAX; i++) {
      writeCrowd(1);
      assertThat(active()).isLessThanOrEqualTo(ACTIVE_MAX + 1);
    }
    for (Opened each : crowd) {
      assertThat(each.read(0, 20)).isEqualTo("of " + each.file().inode());
      each.fsync();
      assertThat(active()).isLessThanOrEqualTo(ACTIVE_MAX + 1);
    }
  }

  @Test
  void restingFileIsStillOpenAndSeesTheWritesOfOthers() throws Outcome {
    Opened file = openWith(mount, "old");
    file.file().onOpenedToWrite();
    crowdOut();
    assertThat(mount.client.isOpen(INODE)).isTrue();
    assertThat(mount.client.isOpenToWrite(INODE)).isTrue();

    openWith(cluster.mount(), "newer");
    assertThat(file.read(0, 20)).isEqualTo("newer");
    assertThat(((OpenContent) file.file()).enter().file().pages().kept().isWritable()).isTrue();
  }

  @Test
  void closeOfARestingFileLeavesNothing() throws Outcome {
    Opened file = openWith(mount, "old");
    crowdOut();
    file.flush();
    assertThat(mount.client.isActive(INODE)).isFalse();
    file.file().close(file.descriptor());
    assertThat(mount.client.hasState(INODE)).isFalse();
  }

  @Test
  void lossIsReportedAfterARest() throws Outcome {
    Opened file = openWith(mount, "old");
    OpenContent content = (OpenContent) file.file();
    FileWrites writes = content.enter().file();
    cluster.time.execute(() -> writes.onSegmentLoss(ErrorCode.IO_ERROR));
    content.leave();
    crowdOut();
    assertThat(mount.client.hasHadLoss(INODE)).isTrue();
    assertFails(ErrorCode.IO_ERROR, file::flush);
    assertFails(ErrorCode.IO_ERROR, file::fsync);
    file.fsync();
  }

  @Test
  @Tag("long")
  void forgottenLossIsCaught() {
    Patch.of("io.lockstep.replication.client.OpenContent", "content.file().resume(remains);", "")
        .assertCaughtBy(() -> new RestingFilesTest().lossIsReportedAfterARest());
  }
}
