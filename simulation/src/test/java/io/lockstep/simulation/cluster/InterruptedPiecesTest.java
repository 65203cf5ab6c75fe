package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ListMarks;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Members restart in the middle of work that spans the two pieces of a file (P3, P26). */
class InterruptedPiecesTest {
  private static final int SEGMENT = 4096;
  private static final int START = SEGMENT - 3;

  @Test
  @Tag("long")
  void writeAcrossPiecesOutlastsAnOrderlyRestart() {
    assertThat(restartBetweenThePieces()).isEqualTo(ErrorCode.OK);
    Patch breaksOff =
        Patch.of("io.lockstep.replication.segments.HeldCall", "hold.mayFinish()", "hold.isValid()");
    assertThat(breaksOff.call(InterruptedPiecesTest::restartBetweenThePieces))
        .isEqualTo(ErrorCode.IO_ERROR);
  }

  private static ErrorCode restartBetweenThePieces() {
    try (SizeCase it = fileOfTwoPieces(1, new Delays())) {
      it.hold(request -> request.getAcquireLease().getSegment());
      it.first.start(file -> file.write(START, "ABCDEF").fsync());
      it.pass(0.2);
      restartInOrder(it, disksOfFirstPiece(it));
      it.holdNoMore();
      it.deliver();
      ErrorCode written = it.first.await();
      assertThat(it.second.content(START)).isEqualTo(written.isOk() ? "ABCDEF" : "ABCdef");
      return written;
    }
  }

  @Test
  @Tag("long")
  void shrinkWaitsForTheSizeOfASegmentWhoseLeaseIsEnding() {
    assertThat(appendAfterAShrink()).startsWith("abcd!");
    Patch skips =
        Patch.of(
            "io.lockstep.replication.segments.WrittenSegments", "link.needsReport()", "link.owned");
    assertThat(skips.call(InterruptedPiecesTest::appendAfterAShrink)).startsWith("abcd..!");
  }

  private static String appendAfterAShrink() {
    Delays delays = new Delays();
    try (SizeCase it = fileOfTwoPieces(1, delays)) {

      Delays.Delay trim = delays.delayAnswers((to, request) -> request.hasTruncateObject());
      // Only an append that leaves the segment takes its offset from the layout.
      it.first.start(file -> file.truncate(START + 4).append("!".repeat(SEGMENT)).fsync());
      it.pass(0.2);
      // This ends the lease of the segment, but not that of the file.
      List<StorageNode> others = new ArrayList<>(it.cluster.storages());
      others.removeAll(disksOfFirstPiece(it));
      restartInOrder(it, others);
      Delays.Delay syncs = delays.delay((to, request) -> request.getSyncObjects().getAwaited());
      // Otherwise the post-op would report the size.
      it.hold(request -> request.getSyncObjects().getAllocated());
      delays.end(trim, it);
      // The sync of the shrink overtakes that of the release, which reports the size afterwards.
      assertThat(syncs.late()).hasSize(2);
      it.cluster.people().after(0, "the second sync", syncs.late().remove(1));
      it.pass(0.2);
      delays.end(syncs, it);
      assertThat(it.first.await()).isEqualTo(ErrorCode.OK);
      return it.second.content(START);
    }
  }

  @Test
  @Tag("long")
  void fileIsSettledAgainIfPowerFailsWhileItWaitsForASegment() {
    cutPowerDuringSettling();
    Patch settlesOnce =
        Patch.of(
            "io.lockstep.metadata.server.sets.MasterSettler", "if (closedSince)", "if (false)");
    assertThat(settlesOnce.assertCaughtBy(InterruptedPiecesTest::cutPowerDuringSettling))
        .contains("marks left");
  }

  private static void cutPowerDuringSettling() {
    Delays delays = new Delays();
    try (SizeCase it = fileOfTwoPieces(3, delays)) {
      long head = it.first.inode();
      it.first.run(file -> file.write(START, "ABCDEF").fsync());
      it.hold(Request::hasClearDirty);
      it.cutPower();
      it.restorePower();
      Delays.Delay segment =
          delays.delay((to, request) ->
              request.hasSealObject() && request.getSealObject().getInode() != head);
      Delays.Delay clears = delays.delay((to, request) -> request.hasClearDirty());
      it.cluster.await("the first piece to be settled", 20, () -> clears.late().size() == 3);
      List<StorageNode> members = it.cluster.storages();
      List<SimDisk.Image> marked = members.stream().map(node -> node.disk().image(true)).toList();
      delays.end(clears, it);

      // A clear is not synced. The images make sure that the power cut undoes it.
      it.cutPower();
      for (int i = 0; i < members.size(); i++) {
        members.get(i).disk().restore(marked.get(i));
      }
      it.restorePower();
      awaitReopening(it);
      delays.end(segment, it);
      it.pass(2);

      // Nobody would clear such a mark, and a later heal can wait for that for ever.
      members.forEach(member -> assertThat(marksOn(it, member)).as("marks left").isEmpty());
      assertThat(it.second.content(START)).isEqualTo("ABCDEF");
    }
  }

  private static List<ObjectState> marksOn(SizeCase it, StorageNode member) {
    SetConfig set = it.cluster.masters().config();
    ListMarks.Builder list =
        ListMarks.newBuilder().setSet(set.set()).setEpoch(set.epoch()).setEntriesMax(10);
    List<Reply> answers = new ArrayList<>();
    it.cluster.ask(
        member.address(),
        Request.newBuilder().setListMarks(list).build(),
        reply -> answers.add(reply));
    it.pass(0.1);
    assertThat(Replies.code(answers.get(0))).isEqualTo(ErrorCode.OK);
    return answers.get(0).getListMarks().getObjectsList();
  }

  /** Ends when the leases have expired. With one replica, the pieces lie on different disks. */
  private static SizeCase fileOfTwoPieces(int replicas, Delays delays) {
    Variants variants =
        Variants.production()
            .withSegments(SEGMENT)
            .withPeers((role, peers) -> delays.delaying(peers));
    SizeCase it = new SizeCase(1, 3, replicas, variants);
    it.first.run(file -> file.truncate(START).fsync());
    it.pass(4);
    it.first.run(file -> file.append("abcdef").fsync());
    it.pass(12);
    return it;
  }

  private static List<StorageNode> disksOfFirstPiece(SizeCase it) {
    return it.cluster.members(it.cluster.masters().config());
  }

  private static void restartInOrder(SizeCase it, List<StorageNode> disks) {
    disks.forEach(node -> node.stop(true));
    disks.forEach(StorageNode::start);
    awaitReopening(it);
    it.pass(0.1);
  }

  private static void awaitReopening(SizeCase it) {
    Cluster cluster = it.cluster;
    cluster.await(
        "the sets to reopen",
        60,
        () ->
            cluster.masters().configs().stream()
                .allMatch(set -> set.open() && cluster.inStep(set).equals(cluster.members(set))));
  }
}
