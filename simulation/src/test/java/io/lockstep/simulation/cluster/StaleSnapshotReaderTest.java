package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.world.SimNetwork;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A mount and a member have both missed that this member is out of step (P16). */
class StaleSnapshotReaderTest {
  @Test
  void snapshotShowsNoBytesOfAMemberOutOfStep() {
    readBesideAStaleMember();
  }

  @Test
  @Tag("long")
  void readerThatIgnoresTheEpochIsCaught() {
    assertThatThrownBy(() ->
            Patch.of("io.lockstep.fs.snapshots.SnapshotFile", "wasCurrent.test(now.epoch) &&", "")
                .run(StaleSnapshotReaderTest::readBesideAStaleMember))
        .hasMessageContaining("\"old\"");
  }

  private static void readBesideAStaleMember() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      SimNetwork network = it.cluster.network();
      it.first.run(file -> file.append("old").fsync());

      network.cut("master", "storage1");
      network.cut("storage1", "master");

      network.cut("mount1", "storage1");
      network.cut("mount2", "storage2");
      network.cut("mount2", "storage3");
      network.swallowPushes(true);
      it.hold(Request::hasGetSetConfigs);

      it.first.run(file -> file.write(0, "new").fsync());
      network.swallowPushes(false);

      CreateSnapshot.Builder cut =
          CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s");
      CompletableFuture<Reply> snapshot = it.order(Request.newBuilder().setCreateSnapshot(cut));
      it.pass(3);
      assertThat(snapshot).isCompletedWithValueMatching(Replies::isOk);

      ByteBuffer found = ByteBuffer.allocate(3);
      it.second.start(file -> readSnapshot(file.mount.vfs(), found));
      it.pass(5);
      network.mendAll();
      it.holdNoMore();
      it.deliver();

      assertThat(it.second.await()).isEqualTo(ErrorCode.OK);
      assertThat(new String(found.array(), UTF_8)).isEqualTo("new");
    }
  }

  private static void readSnapshot(Vfs vfs, ByteBuffer target) throws Outcome {
    long all = vfs.lookup(vfs.options().root(), ByteString.copyFromUtf8(".snapshots")).getInode();
    long top = vfs.lookup(all, ByteString.copyFromUtf8("s")).getInode();
    long file = vfs.lookup(top, Applications.NAME).getInode();
    vfs.files().read(vfs.files().open(Caller.getDefaultInstance(), file, OpenMode.READ), 0, target);
  }
}
