package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Timestamp;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What reads cost, and when each mount sees their access times (P61). */
class RelatimeTest {
  private static final Caller ROOT = Caller.getDefaultInstance();
  private static final Timestamp OLD = Convert.timestamp(42);

  @Test
  void readShowsAtOnceOnItsMountAndRecallsNothing() {
    try (SizeCase it = new SizeCase(1, 1, Variants.production())) {
      readOnTheFirstMount(it);
    }
  }

  @Test
  @Tag("soak")
  void otherMountsShowAReadWithinAnHour() {
    try (SizeCase it = new SizeCase(1, 1, Variants.production())) {
      Timestamp read = readOnTheFirstMount(it);
      it.pass(3300);
      assertThat(atime(it.second)).isEqualTo(read);
    }
  }

  private static Timestamp readOnTheFirstMount(SizeCase it) {
    oldFile(it);
    atime(it.first);
    assertThat(atime(it.second)).isEqualTo(OLD);
    List<Request> sent = noteRequests(it);

    it.first.run(file -> file.mount.vfs().markRead(file.inode()));
    Timestamp read = atime(it.first);
    assertThat(read).isNotEqualTo(OLD);
    it.pass(70);
    assertThat(atime(it.first)).isEqualTo(read);
    it.first.run(file -> file.mount.vfs().markRead(file.inode()));
    it.pass(70);
    atime(it.second);
    assertThat(sent).extracting(Request::getBodyCase).containsExactly(Request.BodyCase.MARK_READ);
    return read;
  }

  @Test
  @Tag("long")
  void slowReadsShareALogEntryByThe512() {
    try (SizeCase it = new SizeCase(1, 1, Variants.production())) {
      List<Long> inodes = new ArrayList<>();
      it.first.run(file -> {
        Vfs vfs = file.mount.vfs();
        for (int i = 0; i < 1024; i++) {
          long root = vfs.options().root();
          inodes.add(vfs.makeNode(ROOT, root, name("f" + i), FileType.REGULAR, 0644, 0).getInode());
        }
      });
      it.pass(15);
      it.second.stat();
      List<Request> sent = noteRequests(it);
      it.second.run(file -> {
        for (long inode : inodes) {
          file.mount.vfs().markRead(inode);
          file.mount.fibers().sleep(10_000_000);
        }
      });
      it.pass(70);
      assertThat(sent)
          .extracting(one -> one.getMarkRead().getReadsCount())
          .containsExactly(512, 512);
    }
  }

  @Test
  void snapshotKeepsNoRowForARead() {
    try (SizeCase it = new SizeCase(1, 1, Variants.production())) {
      oldFile(it);
      CreateSnapshot create =
          CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s").build();
      var _ = it.order(Request.newBuilder().setCreateSnapshot(create));
      it.pass(5);
      it.first.run(file -> file.mount.vfs().markRead(file.inode()));
      it.pass(70);
      it.first.run(file -> {
        Vfs vfs = file.mount.vfs();
        long inode = vfs.options().root();
        for (ByteString name : List.of(name(".snapshots"), name("s"), Applications.NAME)) {
          inode = vfs.lookup(inode, name).getInode();
        }
        assertThat(vfs.attributes(inode).getAtime()).isNotEqualTo(OLD);
      });
    }
  }

  @Test
  @Tag("long")
  void snapshotThatKeepsRowsForReadsIsCaught() {
    Patch.of("io.lockstep.metadata.catalogue.MasterState", "onlyReads ? state", "false ? state")
        .assertCaughtBy(() -> new RelatimeTest().snapshotKeepsNoRowForARead());
  }

  private static Timestamp atime(SizeCase.Program program) {
    Timestamp[] shown = new Timestamp[1];
    Vfs vfs = program.mount.vfs();
    program.run(_ -> shown[0] = vfs.lookup(vfs.options().root(), Applications.NAME).getAtime());
    return shown[0];
  }

  private static void oldFile(SizeCase it) {
    it.first.run(file -> file.set(new AttributeChange().atime(OLD)));
    it.second.content();
    it.pass(15);
  }

  /** All that the mounts send from now on, but for renewals. */
  private static List<Request> noteRequests(SizeCase it) {
    List<Request> sent = new ArrayList<>();
    it.hold(request -> {
      if (!request.hasRenewSession() && !request.hasReleaseLeases()) {
        sent.add(request);
      }
      return false;
    });
    return sent;
  }

  private static ByteString name(String text) {
    return ByteString.copyFromUtf8(text);
  }
}
