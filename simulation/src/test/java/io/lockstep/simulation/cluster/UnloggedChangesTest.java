package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.RevertSnapshot;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Handovers, snapshots and reverts meet changes that the log does not have yet (I15, P18). */
class UnloggedChangesTest extends BehindCase {
  private static final ByteString XATTR = name("user.a");
  private static final String SNAPSHOT = "s";

  private Attributes file;

  @Test
  void successorAndOtherMountShowATruncation() {
    start(Variants.production().withHandover());
    truncateWithoutAnEntry();

    assertThat(first.tryHandOver()).isTrue();
    cluster.await("the successor", 10, first::isMounted);

    for (MountNode mount : cluster.mounts()) {
      run(
          mount,
          () -> {
            Attributes shown = mount.vfs().lookup(directory, name("file"));
            assertThat(shown.getSize()).isEqualTo(2);
            assertThat(Convert.nanos(shown.getMtime()))
                .isGreaterThan(Convert.nanos(file.getMtime()));
            assertThat(read(mount, "file")).isEqualTo("fi");
          });
    }
  }

  @Test
  void snapshotHasTheTruncationBeforeItAndNotTheOneAfter() {
    start(BehindRules.PRODUCTION);
    truncateWithoutAnEntry();
    snapshot();
    run(first, () -> truncate(1));
    run(second, () -> assertThat(read(second, "file")).isEqualTo("f"));

    revert();

    run(first, () -> assertThat(read(first, "file")).isEqualTo("fi"));
    run(
        second,
        () -> assertThat(second.vfs().lookup(directory, name("file")).getSize()).isEqualTo(2));
  }

  @Test
  void revertedFileHasItsNamesAndQueuedExtendedAttributeAndIsCoveredAgain() {
    start(BehindRules.PRODUCTION);
    long root = first.vfs().options().root();
    run(first, () -> file = write("file"));
    run(first, () -> first.vfs().link(ROOT, file.getInode(), root, name("other")));
    pass(15);
    run(first, () -> setOften("kept"));
    snapshot();
    run(
        first,
        () -> {
          setOften("a later value");
          first.vfs().unlink(ROOT, root, name("other"));
          // The revert then gives the names to a new inode.
          truncate(1);
        });
    pass(3);

    revert();

    run(second, () -> file = second.vfs().lookup(root, name("other")));
    assertThat(file.getParentsList()).containsExactlyInAnyOrder(root, directory);
    assertThat(file.getXattrBytes()).isEqualTo(XATTR.size() + 1 + "kept".length());
    run(
        second,
        () -> assertThat(second.vfs().getXattr(file.getInode(), XATTR)).isEqualTo(name("kept")));
    run(first, () -> first.vfs().unlink(ROOT, directory, name("file")));
    run(second, () -> assertThat(second.vfs().lookup(root, name("other")).getNlink()).isOne());
  }

  private void truncateWithoutAnEntry() {
    run(first, () -> write("file"));
    pass(15);
    run(first, () -> file = first.vfs().lookup(directory, name("file")));
    sent.clear();
    run(first, () -> truncate(2));
    assertThat(sent).doesNotContainKeys(BodyCase.SET_ATTRIBUTES, BodyCase.REFRESH_INODES);
  }

  private void truncate(long size) throws Outcome {
    first.vfs().setAttributes(ROOT, file.getInode(), new AttributeChange().size(size));
  }

  /** The last of these changes is written behind. */
  private void setOften(String value) throws Outcome {
    Vfs vfs = first.vfs();
    for (int i = 0; i < 12; i++) {
      sent.clear();
      vfs.lookup(directory, name("file"));
      vfs.setXattr(ROOT, file.getInode(), XATTR, name(i < 11 ? "draft" : value), false, false);
    }
    assertThat(sent).doesNotContainKey(BodyCase.SET_XATTR);
  }

  private void snapshot() {
    order(
        Request.newBuilder()
            .setCreateSnapshot(
                CreateSnapshot.newBuilder()
                    .setVolume(Cluster.VOLUME)
                    .setName(SNAPSHOT)
                    .setRequestId(1)));
  }

  private void revert() {
    cluster.mounts().forEach(mount -> mount.host().crash());
    pass(15);
    order(
        Request.newBuilder()
            .setRevertSnapshot(
                RevertSnapshot.newBuilder()
                    .setVolume(Cluster.VOLUME)
                    .setName(SNAPSHOT)
                    .setRequestId(2)));
    pass(5);
    cluster.mounts().forEach(MountNode::start);
    pass(2);
  }

  private void order(Request.Builder request) {
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    cluster.ask(
        cluster.masters().leaderAddress(),
        request.build(),
        (Reply answer) -> reply.complete(answer));
    cluster.await("the answer", 30, reply::isDone);
    assertThat(Replies.isOk(reply.join())).as(reply.join().getMessage()).isTrue();
  }
}
