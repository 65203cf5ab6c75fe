package io.lockstep.simulation.mirror;

import static io.lockstep.simulation.mirror.MirrorStage.MIB;
import static io.lockstep.simulation.mirror.MirrorStage.SECOND_NS;
import static io.lockstep.simulation.work.Application.CALLER;
import static io.lockstep.simulation.work.Application.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangeRow;
import io.lockstep.wire.message.DeleteSnapshot;
import io.lockstep.wire.message.MirrorOrder;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.posix.InodeFlags;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Failures of a round that random seeds meet too rarely, and what the check finds. */
@Tag("long")
class MirrorScenesTest {
  private final MirrorStage stage = new MirrorStage(1, 2, 0);
  private final TwoSites sites = stage.sites;

  @AfterEach
  void close() {
    stage.close();
  }

  private SlowLink copyPartOfAnImage() {
    sites.checkpointNs(SECOND_NS);
    sites.follow(0);
    sites.judge();
    stage.write("image", 0, 12 * MIB);
    SlowLink link = new SlowLink(stage);
    sites.order(MirrorOrder.Kind.ROUND);
    stage.cluster.await("a third of it", 60, () -> stage.position().getOffset() > 4 * MIB);
    return link;
  }

  @Test
  void roundGoesOnWithinALargeFile() {
    SlowLink link = copyPartOfAnImage();
    assertThat(sites.row().getRecord().getReport().getDoneBytes()).isGreaterThan(4L * MIB);
    stage.restartService();
    sites.judge();
    assertThat(link.sizeBytes).isLessThan(14L * MIB);
  }

  @Test
  void positionPassesNoBytesThatAPowerCutLoses() {
    sites.checkpointNs(SECOND_NS);
    stage.write("image", 0, 12 * MIB);
    sites.follow(0);
    sites.judge();
    stage.write("image", 1, 12 * MIB - 1);
    new SlowLink(stage);
    sites.order(MirrorOrder.Kind.ROUND);
    stage.cluster.await("a position", 60, () -> stage.position().getOffset() > MIB);
    sites.service(0).host().crash();
    stage.blackout();
    sites.start(sites.service(0));
    sites.judge();
  }

  @Test
  @Tag("soak")
  void pausedServiceChangesNothingAfterItsSuccessor() {
    copyPartOfAnImage();
    stage.cluster.time().runUntil(stage.cluster.time().nowNs() + SECOND_NS / 2);
    sites.service(0).host().pause(200 * SECOND_NS);
    sites.start(sites.service(1));
    sites.judge();
    stage.write("image", 5 * MIB, 7 * MIB);
    sites.catchUp();
    sites.service(1).host().crash();
    stage.sleep(300);
    assertThat(sites.service(0).failures()).isNotEmpty();
    sites.catchUp();
  }

  @Test
  @Tag("soak")
  void lostTargetOfAnUnfinishedRoundLeadsToAResync() {
    copyPartOfAnImage();
    sites.service(0).host().crash();
    SnapshotRecord target = sites.snapshots(sites.source()).get(1);
    DeleteSnapshot.Builder delete = DeleteSnapshot.newBuilder().setVolume(sites.source());
    sites.command(
        Request.newBuilder().setDeleteSnapshot(delete.setName(target.getName()).setForce(true)));
    sites.run(sites.source(), vfs -> vfs.unlink(CALLER, vfs.options().root(), bytes("image")));
    sites.allowResync();
    sites.start(sites.service(0));
    sites.catchUp();
  }

  @Test
  void unreadableFileIsNamedAndAResyncGetsPastIt() {
    sites.follow(0);
    sites.judge();
    long damaged = stage.write("bad\nname", 0, 5000);
    stage.tap =
        (request, responder) ->
            request.getReadObject().getContext().getInode() == damaged
                ? responder.through((reply, payload) -> responder.fail(ErrorCode.CORRUPT, "bad"))
                : responder;
    sites.order(MirrorOrder.Kind.ROUND);
    assertThat(sites.await(MirrorOrder.Kind.ROUND).getFailure()).startsWith("/bad\\x0aname: ");
    stage.sleep(20);
    assertThat(sites.row().getCause()).contains("/bad\\x0aname: ");
    sites.run(sites.source(), vfs -> vfs.unlink(CALLER, vfs.options().root(), bytes("bad\nname")));
    sites.complete(MirrorOrder.Kind.RESYNC);
    sites.catchUp();
    assertThat(sites.row().getCause()).isEmpty();
    stage.sleep(5);
    assertThat(sites.snapshots(sites.source())).hasSize(1);
  }

  @Test
  @Tag("soak")
  void treeDeeperThanAnyPathIsCopiedMovedAndDeleted() {
    sites.checkpointNs(SECOND_NS / 10);
    ByteString name = bytes("d".repeat(200));
    sites.run(
        sites.source(),
        vfs -> {
          long directory = vfs.options().root();
          for (int depth = 0; depth < 100; depth++) {
            MirrorStage.write(vfs, directory, "z", 0, depth);
            directory = vfs.makeDirectory(CALLER, directory, name, 0755).getInode();
          }
        });
    sites.follow(0);
    stage.cluster.await("depth", 60, () -> stage.position().getLevelsCount() > 40);
    stage.restartService();
    sites.judge();
    sites.run(
        sites.source(),
        vfs -> vfs.rename(CALLER, vfs.options().root(), name, vfs.options().root(), bytes("top")));
    sites.complete(MirrorOrder.Kind.RESYNC);
    sites.catchUp();
    sites.complete(MirrorOrder.Kind.CHECK);
  }

  @Test
  @Tag("soak")
  void resyncOfALargeDirectoryGoesOnAfterCrashesAndSendsOnlyWhatDiffers() {
    sites.checkpointNs(0);
    stage.fill("tree", 1200, 0);
    stage.write("z", 0, 6 * MIB);
    sites.follow(0);
    sites.judge();
    stage.write("z", 3 * MIB, 1);
    sites.run(
        sites.source(),
        vfs -> {
          long tree = vfs.lookup(vfs.options().root(), bytes("tree")).getInode();
          for (int i = 0; i < 1200; i += 100) {
            vfs.unlink(CALLER, tree, bytes("file-" + i));
          }
        });
    sites.checkpointNs(SECOND_NS / 10);
    stage.restartService();
    SlowLink link = new SlowLink(stage);
    sites.order(MirrorOrder.Kind.RESYNC);
    stage.cluster.await(
        "a sweep", 60, () -> stage.position().hasSweep() && stage.position().getLevelsCount() == 2);
    stage.restartService();
    sites.judge();
    assertThat(link.sizeBytes).isLessThan(3L * MIB);
  }

  /** A wrong answer of the source, and what the check says of the copy that follows from it. */
  enum Lie {
    MODE("another mode", row -> edit(row, inode -> inode.setMode(0600))),
    OWNER("another owner", row -> edit(row, inode -> inode.setUid(7))),
    TIME("another modification time", row -> edit(row, Attributes.Builder::clearMtime)),
    FLAGS("another set of flags", row -> edit(row, inode -> inode.setFlags(InodeFlags.IMMUTABLE))),
    SIZE("another size", row -> edit(row, inode -> inode.setSize(10))),
    LINKS("another number of links", row -> edit(row, inode -> inode.setNlink(1))),
    XATTRS("another set of extended", row -> row.getTargetBuilder().clearHasXattrs()),
    ABSENCE("the mirror lacks it", ChangeRow.Builder::clearTarget),
    NAME("only the mirror has it", row -> row.setName(row.getName().concat(bytes("2")))),
    BYTES("other bytes in the MiB at 0", row -> {});

    final String verdict;
    final Consumer<ChangeRow.Builder> change;

    Lie(String verdict, Consumer<ChangeRow.Builder> change) {
      this.verdict = verdict;
      this.change = change;
    }

    private static void edit(ChangeRow.Builder row, Consumer<Attributes.Builder> change) {
      change.accept(row.getTargetBuilder().getAttributesBuilder());
    }
  }

  private void copyWith(Lie lie) {
    long inode = stage.write("a", 0, 5000);
    sites.run(
        sites.source(),
        vfs -> {
          vfs.link(CALLER, inode, vfs.options().root(), bytes("b"));
          vfs.setXattr(CALLER, inode, bytes("user.a"), bytes("b"), false, false);
        });
    stage.tap =
        (request, responder) ->
            !request.hasListChanges() && !(request.hasReadObject() && lie == Lie.BYTES)
                ? responder
                : responder.through((reply, payload) -> {
                  Reply.Builder told = reply.toBuilder();
                  if (reply.hasListChanges()) {
                    told.getListChangesBuilder().getRowsBuilderList().forEach(lie.change);
                  }
                  responder.reply(told.build(), Payload.of(new byte[payload.sizeBytes()]));
                });
    sites.follow(0);
    stage.cluster.await("a pair", 60, () -> sites.row().hasNewest());
    stage.tap = MirrorStage.NONE;
  }

  @ParameterizedTest
  @EnumSource
  @Tag("soak")
  void checkFindsAWrongCopyAndResyncMendsIt(Lie lie) {
    copyWith(lie);
    sites.order(MirrorOrder.Kind.CHECK);
    assertThat(sites.await(MirrorOrder.Kind.CHECK).getFailure())
        .startsWith("/")
        .contains(lie.verdict);
    sites.complete(MirrorOrder.Kind.RESYNC);
    sites.judge();
    sites.complete(MirrorOrder.Kind.CHECK);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void checkTakesNoOutageForADifference(boolean crash) {
    stage.write("a", 0, 5000);
    sites.follow(0);
    sites.judge();
    for (StorageNode node : stage.cluster.storages()) {
      if (crash) {
        node.killLosingUnsynced();
      } else {
        node.host().pause(100 * SECOND_NS);
      }
    }
    stage.sleep(10);
    sites.order(MirrorOrder.Kind.CHECK);
    assertThat(sites.await(MirrorOrder.Kind.CHECK).getFailure()).isNotEmpty();
    assertThat(sites.row().getRecord().getCheck().getDifference()).isEmpty();
  }

  @Test
  void serviceChecksByItselfAfterADay() {
    copyWith(Lie.BYTES);
    stage.sleep(60);
    assertThat(sites.row().getRecord().getCheck().getEndedMs()).isZero();
    stage.cluster.masters().leader().host().jumpWall(TimeUnit.HOURS.toNanos(25));
    stage.restartService();
    stage.sleep(60);
    assertThat(sites.row().getRecord().getCheck().getDifference()).startsWith("/a: ");
  }
}
