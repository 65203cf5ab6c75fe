package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.patch.Patch;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.simulation.disk.Damage;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.CopyObjects;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.RevertSnapshot;
import io.lockstep.wire.message.SettleObject;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Members copy small objects in one call, for a snapshot, a clone or a revert (P16). */
class SmallCopiesTest {
  private static final String BEGIN = "io.lockstep.storage.server.repair.SmallCopyBegin";
  private static final String MASTER = "io.lockstep.metadata.server.snapshots.SmallCopies";
  private static final int FILES = 60;

  /** The counts end before the rows are written out: the simulator has no sync of a whole disk. */
  @Test
  @Tag("long")
  void smallFilesCostFewFlushes() {
    try (Scene scene = new Scene(Variants.production())) {
      scene.saveAll();
      scene.it.pass(12);
      long usual = scene.flushesOf(scene::saveAll);
      scene.snapshot();
      long first = scene.flushesOf(scene::saveAll);
      scene.it.pass(12);
      long clone = scene.flushesOf(scene::makeClone);
      scene.it.cluster.mounts().forEach(mount -> mount.host().crash());
      scene.it.pass(15);
      long revert = scene.flushesOf(scene::revert);
      System.out.printf("usual %d, first %d, clone %d, revert %d%n", usual, first, clone, revert);

      assertThat(first).as("flushes of the first overwrites").isLessThan(2 * usual);
      assertThat(revert).as("flushes of the revert").isLessThan(FILES * 3 / 10);
      assertThat(clone).as("flushes of the clone").isLessThan(FILES * 3 / 10);
      assertThat(scene.sent).noneMatch(call -> call.hasSettleObject() || call.hasCloneObject());
    }
  }

  @ParameterizedTest
  @EnumSource
  void lateRepeatCopiesNothing(SmallFiles kind) {
    try (Scene scene = new Scene(kind.variants())) {
      scene.saveOld();
      scene.overwrite();
      assertThat(scene.repeats).hasSize(3);
      scene.it.cluster.people().after(0, "repeats", () -> scene.repeats.forEach(Runnable::run));
      scene.assertKept();
    }
  }

  @Test
  @Tag("long")
  void copyingIntoAnObjectWithARecordIsCaught() {
    Patch.of(BEGIN, "object().marks().equals(ObjectMarks.NONE)", "true")
        .assertCaughtBy(() -> new SmallCopiesTest().lateRepeatCopiesNothing(SmallFiles.IN_ROWS));
  }

  @ParameterizedTest
  @EnumSource
  void copyOutlivesAPowerCutBehindItsAnswer(SmallFiles kind) {
    try (Scene scene = new Scene(kind.variants())) {
      scene.saveOld();
      Delays.Delay answers = scene.delays.delayAnswers((to, call) -> call.hasCopyObjects());
      scene.startOverwrite();
      scene.it.cluster.await("all answers", 5, () -> answers.late().size() == 3);
      scene.it.cluster.storages().forEach(StorageNode::killLosingUnsynced);
      scene.delays.end(answers, scene.it);
      scene.it.restorePower();
      scene.it.first.await();
      assertThat(scene.sent).noneMatch(call -> call.getSettleObject().getFromInode() != 0);
      scene.assertKept();
    }
  }

  @Test
  @Tag("long")
  void answeringBeforeTheDatabaseIsSyncedIsCaught() {
    Patch.of("io.lockstep.storage.server.repair.SmallCopyRunner", "context.db().sync();", "")
        .assertCaughtBy(
            () -> new SmallCopiesTest().copyOutlivesAPowerCutBehindItsAnswer(SmallFiles.IN_ROWS));
  }

  @Test
  void absentMemberGetsTheCopyWhenItHeals() {
    try (Scene scene = new Scene(Variants.production())) {
      scene.saveOldWithoutLastMember();
      scene.overwrite();
      assertThat(scene.sent).noneMatch(Request::hasSettleObject);
      scene.last().start();
      scene.assertKept();
    }
  }

  @Test
  @Tag("long")
  void leavingNoPendingMarkIsCaught() {
    Patch.of(BEGIN, "null, absent,", "null, Set.of(),")
        .assertCaughtBy(() -> new SmallCopiesTest().absentMemberGetsTheCopyWhenItHeals());
  }

  @Test
  void healingMemberDoesNotCopyItsOwnOldBytes() {
    try (Scene scene = new Scene(Variants.production())) {
      scene.saveOldWithoutLastMember();
      Delays.Delay heal = scene.delays.delay((to, call) -> call.hasListMarks());
      scene.last().start();
      scene.awaitLastMember(MemberMode.WO);
      scene.overwrite();
      scene.delays.end(heal, scene.it);
      scene.assertKept();
    }
  }

  @Test
  void memberWithADamagedSourceCopiesFromAnother() {
    try (Scene scene = new Scene(Variants.production())) {
      scene.saveOld();
      assertThat(scene.last().disk().damageRow(scene.it.object(), Damage.FLIPPED_BIT)).isTrue();
      scene.overwrite();
      scene.assertKept();
    }
  }

  @Test
  @Tag("long")
  void overlookingAFailedCopyIsCaught() {
    Patch.of(MASTER, "failed.add(failure.getInode());", "")
        .assertCaughtBy(() -> new SmallCopiesTest().memberWithADamagedSourceCopiesFromAnother());
  }

  /** The request arrives when the source has its new bytes. */
  @Test
  void stepsReplaceACallThatIsLate() {
    try (Scene scene = new Scene(Variants.production())) {
      scene.saveOld();
      scene.deaf = scene.last().address();
      scene.overwrite();
      scene.it.cluster.people().after(0, "late", () -> scene.repeats.forEach(Runnable::run));
      scene.assertKept();
    }
  }

  @Test
  @Tag("long")
  void overlookingAFailedCallIsCaught() {
    Patch.of(MASTER, "!Replies.isOk(reply) || !reply.hasSyncObjects()", "false")
        .assertCaughtBy(() -> new SmallCopiesTest().stepsReplaceACallThatIsLate());
  }

  @Test
  void nextLeaderCopiesAgain() {
    try (Scene scene = new Scene(Variants.production())) {
      scene.saveOld();
      Delays.Delay answers = scene.delays.delayAnswers((to, call) -> call.hasCopyObjects());
      scene.startOverwrite();
      scene.it.cluster.await("all answers", 5, () -> answers.late().size() == 3);
      scene.delays.drop(answers);
      scene.it.loseMaster(1);
      assertThat(scene.it.first.await()).isEqualTo(ErrorCode.OK);
      scene.assertKept();
    }
  }

  /** The source still has its dirty mark, so the restart has voided its checksums (P37). */
  @Test
  void cloneWaitsUntilItsSourceIsSettled() {
    try (Scene scene = new Scene(SmallFiles.IN_FILES.variants())) {
      scene.it.first.run(file -> file.write(0, "old").fsync());
      scene.snapshot();
      scene.last().disk().pagesToDamage("old".getBytes(UTF_8)).get(0).flipBit(1);
      scene.it.first.mount.host().crash();
      scene.it.cluster.storages().forEach(node -> node.kill(false));
      long source = scene.it.object().inode();
      Delays.Delay settling =
          scene.delays.delay((to, call) -> call.getSealObject().getInode() == source);
      scene.it.restorePower();
      scene.it.cluster.await(
          "the reopening",
          30,
          () -> scene.it.cluster.inStep(scene.it.cluster.masters().config()).size() == 3);
      scene.it.pass(1);
      scene.beginClone();
      scene.it.pass(2);
      scene.delays.end(settling, scene.it);
      scene.it.cluster.await("the clone", 60, scene::isCloned);
      scene.assertKept();
    }
  }

  @Test
  @Tag("long")
  void cloningDoubtedBlocksIsCaught() {
    for (Patch bug :
        List.of(
            Patch.of(
                "io.lockstep.storage.server.repair.SmallCopyRunner",
                "!new UnverifiedBlocks(source).within(Range.ALL).isEmpty()",
                "false"),
            Patch.of(
                "io.lockstep.storage.server.repair.RepairSteps", "state.getDoubted()", "false"))) {
      assertThat(
              bug.assertCaughtBy(() -> new SmallCopiesTest().cloneWaitsUntilItsSourceIsSettled()))
          .contains("\"old\"");
    }
  }

  private static final class Scene implements AutoCloseable {
    final Delays delays = new Delays();
    final List<Request> sent = new ArrayList<>();

    /** Each sends a CopyObjects once more. */
    final List<Runnable> repeats = new ArrayList<>();

    final SizeCase it;

    /** The daemon whose CopyObjects time out on their way. */
    String deaf = "";

    Scene(Variants variants) {
      variants.withCopiedBlocks(64).withPeers((role, peers) -> watching(delays.delaying(peers)));
      it = new SizeCase(1, 3, variants);
    }

    private PeerDirectory watching(PeerDirectory peers) {
      return to ->
          (request, payload, timeoutNs, onReply) -> {
            sent.add(request);
            if (request.hasCopyObjects()) {
              repeats.add(() -> peers.peer(to).call(request, timeoutNs, (reply, bytes) -> {}));
            }
            if (request.hasCopyObjects() && to.equals(deaf)) {
              onReply.onReply(
                  Reply.newBuilder().setCode(ErrorCode.TIMED_OUT.number()).build(), Payload.EMPTY);
            } else {
              peers.peer(to).call(request, payload, timeoutNs, onReply);
            }
          };
    }

    StorageNode last() {
      return it.cluster.storages().get(2);
    }

    void saveOldWithoutLastMember() {
      it.first.run(file -> file.write(0, "bad").fsync());
      last().kill(false);
      saveOld();
      awaitLastMember(MemberMode.ERR);
    }

    void awaitLastMember(MemberMode mode) {
      it.cluster.await(
          "mode " + mode,
          30,
          () -> it.cluster.masters().config().memberOn(last().id()).mode() == mode);
    }

    void saveOld() {
      it.first.run(file -> file.write(0, "old").fsync());
      it.pass(3);
      snapshot();
      sent.clear();
    }

    void startOverwrite() {
      it.first.start(file -> file.write(0, "new").fsync());
    }

    void overwrite() {
      startOverwrite();
      assertThat(it.first.await()).isEqualTo(ErrorCode.OK);
    }

    /** All members have the old bytes in the copy that was ordered last. */
    void assertKept() {
      ObjectKey key = null;
      for (Request call : sent) {
        SettleObject step =
            call.hasCloneObject() ? call.getCloneObject().getCopy() : call.getSettleObject();
        if (call.hasCopyObjects()) {
          CopyObjects small = call.getCopyObjects();
          key = new ObjectKey(small.getSet(), small.getItems(0).getTo());
        } else if (step.getFromInode() != 0) {
          key = new ObjectKey(step.getSet(), step.getInode());
        }
      }
      it.pass(25);
      assertThat(it.cluster.inStep(it.cluster.masters().config())).hasSize(3);
      for (StorageNode node : it.cluster.storages()) {
        assertThat(node.disk().peek(node.disk().file(key), 100)).asString(UTF_8).isEqualTo("old");
      }
    }

    void saveAll() {
      it.first.run(program -> {
        long root = program.mount.vfs().options().root();
        for (int i = 0; i < FILES; i++) {
          ByteString name = ByteString.copyFromUtf8("f" + i);
          long handle =
              program
                  .files()
                  .create(Caller.getDefaultInstance(), root, name, 0644, OpenMode.READ_WRITE)
                  .handle();
          program.files().write(handle, 0, ByteBuffer.wrap("text".getBytes(UTF_8)), true);
          program.files().release(handle);
        }
      });
      it.pass(2);
    }

    long flushesOf(Runnable work) {
      long before = last().disk().syncs();
      work.run();
      return last().disk().syncs() - before;
    }

    void snapshot() {
      CreateSnapshot.Builder cut = CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME);
      order(Request.newBuilder().setCreateSnapshot(cut.setName("s")));
    }

    void makeClone() {
      beginClone();
      it.cluster.await("the clone", 9, this::isCloned);
    }

    boolean isCloned() {
      return snapshots().getClones(0).getPhase() == CloneRecord.Phase.DONE;
    }

    void beginClone() {
      CloneSnapshot.Builder clone = CloneSnapshot.newBuilder().setVolume(Cluster.VOLUME);
      clone.setName("s").setNewVolume("twin").setRequestId(1);
      order(Request.newBuilder().setCloneSnapshot(clone));
    }

    void revert() {
      RevertSnapshot.Builder revert = RevertSnapshot.newBuilder().setVolume(Cluster.VOLUME);
      order(Request.newBuilder().setRevertSnapshot(revert.setName("s").setRequestId(2)));
      it.cluster.await(
          "the revert", 9, () -> snapshots().getRevert().getPhase() == RevertRecord.Phase.DONE);
      assertThat(snapshots().getRevert().getCopiedFiles()).isEqualTo(FILES);
    }

    private VolumeSnapshotsRecord snapshots() {
      long volume = it.cluster.masters().volume().getVolume();
      return it.cluster.masters().catalogue(all -> all.snapshots(volume));
    }

    private void order(Request.Builder request) {
      CompletableFuture<Reply> answer = it.order(request);
      it.cluster.await("an answer", 60, answer::isDone);
      assertThat(answer.join().getCode()).as(answer.join().getMessage()).isZero();
    }

    @Override
    public void close() {
      it.close();
    }
  }
}
