package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.metadata.catalogue.MissingSets;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Request;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The master is restored from a backup while a disk is away, which returns later (P31). */
class RestoreWithAbsentDiskTest {
  private static final int SEGMENT = 4096;

  @Test
  @Tag("long")
  void fileThatIsKnownOnlyFromASegmentDoesNotReadAsEmpty() {
    restoreWithoutTheFirstPiece();
    Patch trustsSize = Patch.of(MissingSets.class, "file.getSize() > 0", "true");
    assertThat(trustsSize.assertCaughtBy(RestoreWithAbsentDiskTest::restoreWithoutTheFirstPiece))
        .contains("opens with 0 bytes");
  }

  private static void restoreWithoutTheFirstPiece() {
    try (SizeCase it =
        new SizeCase(1, 2, 1, Variants.production().withTinySets().withSegments(SEGMENT))) {
      Runnable restore = it.cluster.masters().backUp();
      StorageNode known = diskOf(it, it.cluster.masters().config().set());
      Attributes written = writeLargeFile(it, 0);
      // The first piece must lie in a set that the backup does not know, on the other disk.
      for (int number = 1; diskOf(it, written.getSet()) == known; number++) {
        assertThat(number).as("files written").isLessThan(20);
        written = writeLargeFile(it, number);
      }
      it.first.mount.host().crash();
      StorageNode away = diskOf(it, written.getSet());
      away.kill(false);
      restore.run();
      it.pass(20);
      assertThat(open(it, written.getInode())).isEqualTo("IO_ERROR");

      away.start();
      it.pass(10);
      assertThat(open(it, written.getInode())).isEqualTo("opens with %d bytes", written.getSize());
    }
  }

  private static StorageNode diskOf(SizeCase it, long set) {
    return it.cluster.members(it.cluster.masters().config(set)).get(0);
  }

  private static Attributes writeLargeFile(SizeCase it, int number) {
    for (int piece = 0; piece < 6; piece++) {
      it.first.run(file -> file.append("x".repeat(SEGMENT)).fsync());
      it.pass(1);
    }
    Attributes written = it.first.stat();
    it.first.run(file -> {
      long root = file.mount.vfs().options().root();
      file.close();
      file.mount
          .vfs()
          .rename(
              Caller.getDefaultInstance(),
              root,
              Applications.NAME,
              root,
              ByteString.copyFromUtf8("file" + number));
    });
    return written;
  }

  private static String open(SizeCase it, long inode) {
    MountNode mount = it.second.mount;
    long[] size = new long[1];
    Applications reader = new Applications(it.cluster);
    reader.on(
        mount,
        () -> {
          mount.vfs().files().open(Caller.getDefaultInstance(), inode, OpenMode.READ);
          size[0] = mount.vfs().attributes(inode).getSize();
        });
    reader.await(1);
    ErrorCode code = reader.codes().get(0);
    return code.isOk() ? "opens with " + size[0] + " bytes" : code.name();
  }

  @Test
  @Tag("long")
  void nextRestoreDoesNotWaitForAReplicaThatWasPutAside() {
    restoreTwice();
    Patch leavesNone =
        Patch.of(
            "io.lockstep.metadata.server.sets.NewerReplicas",
            "replace(daemon, replica.getSet());",
            "");
    assertThat(leavesNone.assertCaughtBy(RestoreWithAbsentDiskTest::restoreTwice))
        .contains("the second restore");
  }

  private static void restoreTwice() {
    Delays delays = new Delays();
    try (SizeCase it =
        new SizeCase(
            1, 3, Variants.production().withPeers((role, peers) -> delays.delaying(peers)))) {
      List<StorageNode> disks = it.cluster.storages();
      it.first.run(file -> file.append("old").fsync().close());
      it.pass(12);
      Runnable restore = it.cluster.masters().backUp();
      List<SimDisk.Image> old = disks.stream().map(node -> node.disk().image(true)).toList();
      it.first.run(file -> file.append("new").fsync().close());
      it.pass(20);
      it.cutPower();
      restore.run();
      for (int i = 0; i < 2; i++) {
        disks.get(i).rollBack(old.get(i));
        disks.get(i).start();
      }
      it.pass(20);
      assertThat(it.cluster.masters().config().open()).as("open on the old disks").isTrue();

      // The newer replica goes to quarantine, and the master is lost before it registers that disk.
      Delays.Delay putAside = delays.delay((to, request) -> request.hasDeleteReplica());
      disks.get(2).start();
      it.cluster.await("the quarantine", 10, () -> !putAside.late().isEmpty());
      it.cluster.network().swallow(Request.BodyCase.REGISTER_DAEMON);
      delays.end(putAside, it);
      // With only one current disk left, a restore must hear every member.
      disks.get(1).rollBack(old.get(1));
      restore.run();
      it.cluster.network().deliver(Request.BodyCase.REGISTER_DAEMON);
      disks.get(1).start();
      it.pass(20);

      assertThat(it.cluster.masters().config().open()).as("open after the second restore").isTrue();
      assertThat(it.second.content()).isEqualTo("old");
    }
  }
}
