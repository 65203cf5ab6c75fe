package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.simulation.disk.StoredPage;
import io.lockstep.simulation.invariants.Convergence;
import io.lockstep.storage.repair.Ballot;
import io.lockstep.storage.repair.BlockQuorum;
import io.lockstep.storage.server.repair.RunningVotes;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.HashObject;
import io.lockstep.wire.message.Request;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The disk of the member that settling copies from is damaged, under a dirty mark (P37). */
class VoteTest {
  private static final String OLD = "written long ago";
  private static final String VOTE = "io.lockstep.storage.server.repair.Vote";

  private static final String OBJECT_READ = "io.lockstep.storage.server.objects.ObjectRead";

  private static final class Scene implements AutoCloseable {
    final Delays delays = new Delays();
    final SizeCase it;

    Scene() {
      this(Variants.production());
    }

    Scene(Variants variants) {
      it = new SizeCase(1, 3, variants.withPeers((role, peers) -> delays.delaying(peers)));
      it.first.run(file -> file.append(OLD).fsync());
      it.pass(15);
    }

    StorageNode node(int index) {
      return it.cluster.storages().get(index);
    }

    StoredPage page(int node, String start) {
      return node(node).disk().pagesToDamage(start.getBytes(UTF_8)).get(0);
    }

    /** The write reaches only these members. */
    Delays.Delay writeTo(List<Integer> nodes, SizeCase.Steps write) {
      Delays.Delay late =
          delays.delay((to, request) ->
              request.hasWriteObject()
                  && nodes.stream().noneMatch(index -> node(index).address().equals(to)));
      it.first.start(write);
      it.pass(0.2);
      return late;
    }

    void crashAndStart(int daemons) {
      it.first.mount.host().crash();
      restart(daemons);
    }

    void restart(int daemons) {
      it.cluster.storages().forEach(node -> node.kill(false));
      it.cluster.storages().subList(0, daemons).forEach(StorageNode::start);
    }

    String stored(StorageNode node, int length) {
      return new String(node.disk().peek(node.disk().file(it.object()), length), UTF_8);
    }

    void assertEverywhere(String start) {
      assertThat(it.second.content()).as("the file").startsWith(start);
      for (StorageNode node : it.cluster.inStep(it.cluster.masters().config())) {
        assertThat(stored(node, start.length())).as("the file on a disk").isEqualTo(start);
      }
    }

    @Override
    public void close() {
      it.close();
    }
  }

  private static void assertCaught(Patch bug, Patch.Scenario scene) {
    assertThat(bug.assertCaughtBy(scene)).contains("the file");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void twoCopiesOutvoteTheThirdWithoutAChecksum(int damaged) {
    try (Scene scene = new Scene()) {
      scene.it.first.run(file -> file.write(0, "just synced").fsync());
      scene.page(damaged, "just").flipBit(1);
      scene.crashAndStart(3);
      scene.assertEverywhere("just synced");
    }
  }

  @Test
  @Tag("long")
  void servingWithoutAVoteIsCaught() {
    assertCaught(
        Patch.of(RunningVotes.class, "view.others().isEmpty()", "true"),
        () -> new VoteTest().twoCopiesOutvoteTheThirdWithoutAChecksum(0));
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void checksumDecidesBetweenTwoThoughTheBlockHasGrown(int damaged) {
    try (Scene scene = new Scene()) {
      scene.it.first.run(file -> file.append(", and now").fsync());
      scene.page(damaged, OLD).flipBit(1);
      scene.crashAndStart(2);
      scene.assertEverywhere(OLD + ", and now");
    }
  }

  @Test
  void unreadableBytesThatNoOtherCopyHasDoNotBecomeZeros() {
    try (Scene scene = new Scene()) {
      scene.writeTo(List.of(0), file -> file.append(", and now").fsync());
      SimDisk disk = scene.node(0).disk();
      assertThat(disk.breakSector(disk.file(scene.it.object()), 0)).isTrue();
      scene.crashAndStart(2);

      assertThat(scene.it.second.content()).as("the file").isEqualTo(OLD);
    }
  }

  @Test
  @Tag("long")
  void keepingAnUnreadableEndIsCaught() {
    assertCaught(
        Patch.of(VOTE, "elected.limit() < length", "false")
            .and(
                "replace(object, at, elected);",
                "replace(object, at, ByteBuffer.allocate(length).put(elected).clear());"),
        () -> new VoteTest().unreadableBytesThatNoOtherCopyHasDoNotBecomeZeros());
  }

  @Test
  @Tag("long")
  void choosingTheLostSourceAgainIsCaught() {
    Patch.of(
            "io.lockstep.metadata.server.sets.ObjectSettling",
            "!states.get(member.id()).getLost()",
            "true")
        .assertCaughtBy(() -> new VoteTest().unreadableBytesThatNoOtherCopyHasDoNotBecomeZeros());
  }

  @Test
  void settlingLeavesNoZerosBehindTheEndOfAMendedBlock() {
    try (Scene scene = new Scene()) {
      StorageNode behind = scene.node(2);
      Delays.Delay cut =
          scene.delays.delay(
              (to, request) -> request.hasTruncateObject() && to.equals(behind.address()));
      scene.it.first.start(file -> file.truncate(7));
      scene.it.pass(0.2);
      scene.page(2, OLD).flipBit(1);
      scene.delays.drop(cut);
      Delays.Delay comparisons = scene.delays.delay((to, request) -> request.hasHashObject());
      scene.it.first.mount.host().crash();
      scene.it.cluster.await("both comparisons", 20, () -> comparisons.late().size() == 2);

      assertThat(scene.stored(behind, 100)).as("the file on a disk").isEqualTo("written");
    }
  }

  @Test
  @Tag("long")
  void shrinkingAMendedBlockLastIsCaught() {
    assertCaught(
        Patch.of(
            "io.lockstep.storage.server.repair.RepairBegin",
            "partialBlocks.maybeMendAsLast(agent, object(), source.sizeBytes());",
            ""),
        () -> new VoteTest().settlingLeavesNoZerosBehindTheEndOfAMendedBlock());
  }

  @Test
  @Tag("long")
  void ignoringTheChecksumIsCaught() {
    assertCaught(
        Patch.of(Ballot.class, "each.proven >= end", "false"),
        () -> new VoteTest().checksumDecidesBetweenTwoThoughTheBlockHasGrown(0));
  }

  @Test
  void healBeforeSettlingGivesTheDamageNoSecondVote() {
    for (int damaged = 0; damaged < 2; damaged++) {
      try (Scene scene = new Scene()) {
        scene.it.first.run(file -> file.write(8192, "new").fsync());
        scene.page(damaged, OLD).flipBit(1);
        scene.it.cluster.network().swallow(Request.BodyCase.SETTLE_OBJECT);
        scene.crashAndStart(2);
        scene.it.pass(15);
        assertThat(scene.it.cluster.masters().config().readers()).hasSize(2);
        scene.node(2).start();
        scene.it.cluster.await(
            "the heal", 30, () -> scene.it.cluster.masters().config().readers().size() == 3);
        scene.it.cluster.network().deliver(Request.BodyCase.SETTLE_OBJECT);
        scene.assertEverywhere(OLD);
      }
    }
  }

  @Test
  void healBeforeSettlingTakesNoDamageFromTheShorterOfTwo() {
    for (int damaged = 0; damaged < 2; damaged++) {
      try (Scene scene = new Scene()) {
        scene.it.first.run(file -> file.write(8192, "new").fsync());
        scene.writeTo(List.of(1 - damaged), file -> file.append(", and more").fsync());
        scene.page(damaged, OLD).flipBit(1);
        scene.it.cluster.network().swallow(Request.BodyCase.SETTLE_OBJECT);
        scene.crashAndStart(2);
        scene.it.pass(15);
        scene.node(2).start();
        scene.it.pass(5);
        scene.it.cluster.network().deliver(Request.BodyCase.SETTLE_OBJECT);
        scene.it.pass(30);

        scene.assertEverywhere(OLD);
        assertThat(scene.it.cluster.masters().config().readers()).hasSize(3);
      }
    }
  }

  @Test
  @Tag("long")
  void servingAgainstALongerCopyIsCaught() {
    assertCaught(
        Patch.of(VOTE, "others.size() == 1", "false"),
        () -> new VoteTest().healBeforeSettlingTakesNoDamageFromTheShorterOfTwo());
  }

  @Test
  void halfSettledCopyThatIsKeptGetsAVote() {
    try (Scene scene = new Scene()) {
      scene.it.first.run(file -> file.write(8192, "new").fsync());
      scene.page(1, OLD).zero();
      Delays.Delay comparisons = scene.delays.delay((to, request) -> request.hasHashObject());
      scene.it.first.mount.host().crash();
      scene.it.cluster.await("both comparisons", 20, () -> comparisons.late().size() == 2);
      scene.node(0).kill(false);
      scene.delays.end(comparisons, scene.it);
      scene.assertEverywhere(OLD);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void readThatWaitedThroughTheCrashGetsNoUncheckedBlock(int damaged) {
    try (Scene scene = new Scene()) {
      scene.it.first.run(file -> file.write(8192, "new").fsync());
      scene.page(damaged, OLD).flipBit(1);
      scene.restart(3);
      assertThat(scene.it.first.content()).as("the file").startsWith(OLD);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void unreadableBlockComesFromTheOthers(int damaged) {
    try (Scene scene = new Scene()) {
      scene.it.first.run(file -> file.write(0, "just synced").fsync());
      scene.page(damaged, "just").breakSector();
      scene.crashAndStart(3);
      scene.assertEverywhere("just synced");
      assertThat(scene.node(damaged).disk().badSectors()).isZero();
      assertThat(scene.node(damaged).disk().badSectorTries()).isBetween(1, 3);
    }
  }

  /** The others leave the step, and then the first member restarts with a bad sector. */
  private static void loseSectorOfLastMember(Scene scene, String start) {
    scene.it.first.mount.host().crash();
    scene.it.cluster.storages().subList(1, 3).forEach(node -> node.kill(false));
    scene.it.cluster.network().swallow(Request.BodyCase.HASH_OBJECT);
    scene.it.cluster.storages().subList(1, 3).forEach(StorageNode::start);
    scene.it.cluster.await(
        "one member in step", 5, () -> scene.it.cluster.masters().config().readers().size() == 1);
    scene.page(0, start).breakSector();
    scene.restart(1);
    scene.it.cluster.network().deliver(Request.BodyCase.HASH_OBJECT);
    scene.it.pass(30);
    scene.it.cluster.storages().subList(1, 3).forEach(StorageNode::start);
    scene.it.pass(90);
  }

  @Test
  @Tag("long")
  void lastMemberInStepTakesAnUnreadableBlockThatTheOthersShare() {
    try (Scene scene = new Scene()) {
      scene.it.first.run(file -> file.write(0, "just synced").fsync());
      loseSectorOfLastMember(scene, "just");

      assertThat(scene.node(0).disk().badSectors()).as("bad sectors in the file").isZero();
      assertThat(scene.it.cluster.masters().config().readers()).hasSize(3);
      scene.assertEverywhere("just synced");
      scene.it.second.run(file -> file.write(0, "writable").fsync());
    }
  }

  @Test
  void lastMemberInStepTakesNoBlockThatHasMissedAWrite() {
    try (Scene scene = new Scene()) {
      scene.node(1).kill(false);
      scene.it.first.run(file -> file.write(0, "just synced").fsync());
      loseSectorOfLastMember(scene, "just");

      assertThat(scene.stored(scene.node(0), 4)).as("the file on a disk").isEqualTo("just");
      assertThat(scene.stored(scene.node(2), 4)).as("the file on a disk").isEqualTo("just");
    }
  }

  @Test
  void copyThatWasHealedUnderAMarkIsScrubbed() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      StorageNode node = it.cluster.storages().get(0);
      node.kill(false);
      it.hold(Request::hasClearDirty);
      it.first.run(file -> file.append(OLD).write(64 << 10, "end").fsync());
      node.start();
      it.cluster.await("the heal", 10, () -> it.cluster.masters().config().readers().size() == 3);
      it.pass(0.1);
      node.disk().pagesToDamage(OLD.getBytes(UTF_8)).get(0).breakSector();

      Request.Builder scrub = Request.newBuilder();
      scrub.getScrubReplicasBuilder().setStart(true);
      it.cluster.ask(node.address(), scrub.build(), reply -> {});
      it.pass(2);

      assertThat(node.disk().badSectors()).as("bad sectors in the file").isZero();
    }
  }

  @Test
  @Tag("long")
  void scrubbingOnlyClearedCopiesIsCaught() {
    assertCaught(
        Patch.of("io.lockstep.storage.server.repair.ObjectScrub", "&& object.exists()", "&& false"),
        () -> new VoteTest().copyThatWasHealedUnderAMarkIsScrubbed());
  }

  @Test
  @Tag("long")
  void wrongQuorumsAreCaught() {
    assertCaught(
        Patch.of(BlockQuorum.class, ">= quorum", "> quorum"),
        () -> new VoteTest().lastMemberInStepTakesAnUnreadableBlockThatTheOthersShare());
    assertCaught(
        Patch.of(BlockQuorum.class, ">= quorum", "> 0"),
        () -> new VoteTest().lastMemberInStepTakesNoBlockThatHasMissedAWrite());
  }

  /**
   * So a mount reads a file of a snapshot. With {@code atOnce}, a scrub has opened the file, so the
   * read needs no agent (P49).
   */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void readWithoutALeaseWaitsForTheVote(boolean atOnce) {
    try (Scene scene =
        new Scene(atOnce ? Variants.production().withReadsAtOnce() : Variants.production())) {
      scene.it.first.run(file -> file.write(8192, "new").fsync());
      scene.page(0, OLD).flipBit(1);
      scene.it.cluster.network().swallow(Request.BodyCase.SETTLE_OBJECT);
      scene.crashAndStart(3);
      scene.it.pass(15);
      if (atOnce) {
        new Convergence(scene.it.cluster).scrub(scene.node(0));
      }
      Request.Builder read = Request.newBuilder();
      read.getReadObjectBuilder()
          .setLength(1)
          .getContextBuilder()
          .setSet(scene.it.object().set())
          .setInode(scene.it.object().inode())
          .setEpoch(scene.it.cluster.masters().config().epoch());
      List<String> answers = new ArrayList<>();
      scene.it.cluster.ask(
          scene.node(0).address(),
          read.build(),
          reply ->
              answers.add(Replies.code(reply) + " " + scene.stored(scene.node(0), OLD.length())));
      scene.it.pass(0.1);
      assertThat(answers).as("the file").containsExactly("OK " + OLD);
    }
  }

  @Test
  void damageDuringTheVoteDoesNotSpread() {
    try (Scene scene = new Scene()) {
      scene.it.first.run(file -> file.write(8192, "new").fsync());
      Delays.Delay late = scene.delays.delay((to, request) -> request.hasCastBallot());
      scene.crashAndStart(3);
      scene.it.cluster.await("a vote", 30, () -> !late.late().isEmpty());
      scene.it.pass(0.2);
      scene.page(0, OLD).flipBit(1);
      scene.delays.end(late, scene.it);
      scene.it.pass(30);
      scene.assertEverywhere(OLD);
    }
  }

  /** The first member has lost the comparison of hashes, and then meets a further fault. */
  private static void outvotedSourceFails(BiConsumer<SimDisk, Path> fault) {
    try (Scene scene = new Scene()) {
      scene.it.first.run(file -> file.write(8192, "new").fsync());
      scene.page(0, OLD).flipBit(1);
      Delays.Delay bytes =
          scene.delays.delay((to, request) -> request.getCastBallot().getWithBytes());
      Delays.Delay hashes = scene.delays.delay((to, request) -> request.hasCastBallot());
      scene.crashAndStart(3);
      scene.it.cluster.await("a vote", 30, () -> !hashes.late().isEmpty());
      scene.it.pass(0.2);
      fault.accept(scene.node(0).disk(), scene.node(0).disk().file(scene.it.object()));
      scene.delays.end(hashes, scene.it);
      scene.node(0).disk().breakFiles(file -> false);
      scene.delays.end(bytes, scene.it);
      scene.node(0).disk().refuseWrites(false);
      scene.it.pass(30);
      scene.assertEverywhere(OLD);
      assertThat(scene.it.cluster.masters().config().readers()).hasSize(3);
    }
  }

  @Test
  void sourceThatCannotCastItsBallotIsNotCopied() {
    outvotedSourceFails((disk, file) -> disk.breakFiles(file::equals));
  }

  @Test
  void sourceWithoutRoomForTheWinnerIsNotCopied() {
    outvotedSourceFails((disk, file) -> disk.refuseWrites(true));
  }

  @Test
  @Tag("long")
  void sourceThatGoesOnAfterAFailedVoteIsCaught() {
    assertCaught(
        Patch.of(
            VOTE,
            "if (object.marks().equals(marks)) {",
            "if (cast.size() > 0) { return true; } if (false) {"),
        () -> new VoteTest().sourceThatCannotCastItsBallotIsNotCopied());
    assertCaught(
        Patch.of(
            VOTE, "throw e.code() ==", "if (e.code() != ErrorCode.NO_SPACE) throw e.code() =="),
        () -> new VoteTest().sourceWithoutRoomForTheWinnerIsNotCopied());
  }

  @Test
  @Tag("long")
  void learningChecksumsAfterTheVoteIsCaught() {
    assertCaught(
        Patch.of(VOTE, "new UnverifiedBlocks(object).learn(range, sums);", ""),
        () -> new VoteTest().damageDuringTheVoteDoesNotSpread());
  }

  @Test
  @Tag("long")
  void readingBeforeTheVoteIsCaught() {
    assertCaught(
        Patch.of(
            OBJECT_READ,
            "throws Outcome {\n    if (votes.holds(this, object, offset, length))",
            "throws Outcome {\n    if (false)"),
        () -> new VoteTest().readWithoutALeaseWaitsForTheVote(false));
  }

  @Test
  @Tag("long")
  void readingAtOnceBeforeTheVoteIsCaught() {
    assertCaught(
        Patch.of(
            OBJECT_READ,
            "checkAlive(object);\n      if (votes.holds(this, object, offset, length))",
            "checkAlive(object);\n      if (false)"),
        () -> new VoteTest().readWithoutALeaseWaitsForTheVote(true));
  }

  @Test
  void majorityDecidesATruncationAsAWhole() {
    try (Scene scene = new Scene()) {
      scene.it.first.run(file -> file.truncate(0).append("new").files().flush(file.handle()));
      scene.it.first.mount.host().crash();
      scene.node(0).killLosingUnsynced();
      scene.restart(3);
      assertThat(scene.it.second.content()).as("the file").isIn(OLD, "new");
    }
  }

  @Test
  @Tag("long")
  void votingAtAnyLengthIsCaught() {
    assertCaught(
        Patch.of(
            "io.lockstep.metadata.server.sets.ObjectSettling",
            ".thenComparing(this::hasVotedLength)",
            ""),
        () -> new VoteTest().majorityDecidesATruncationAsAWhole());
  }

  /**
   * The mount finishes a write after the restart. A heal has the first member vote while only that
   * one has it.
   */
  @Test
  void writeOnItsWayIsNotOutvoted() {
    try (Scene scene = new Scene()) {
      scene.it.first.run(file -> file.write(8192, "new").fsync());
      Delays.Delay late = scene.writeTo(List.of(0), file -> file.write(0, "synced").fsync());
      scene.it.cluster.storages().forEach(node -> node.stop(false));
      scene.it.restorePower();
      scene.it.cluster.await(
          "the set to reopen", 10, () -> scene.it.cluster.masters().config().reopenedEpoch() > 0);
      scene.it.pass(1);
      HashObject.Builder hash =
          HashObject.newBuilder()
              .setSet(scene.it.object().set())
              .setInode(scene.it.object().inode())
              .setBlocks(1)
              .setVerified(true);
      scene.it.cluster.ask(
          scene.node(0).address(), Request.newBuilder().setHashObject(hash).build(), reply -> {});
      scene.it.pass(0.1);
      assertThat(scene.stored(scene.node(0), 6)).as("the file").isEqualTo("synced");
      scene.delays.end(late, scene.it);
      assertThat(scene.it.first.await()).isEqualTo(ErrorCode.OK);
      scene.assertEverywhere("synced");
    }
  }

  @Test
  @Tag("long")
  void changingAnUnsealedCopyIsCaught() {
    assertCaught(
        Patch.of(VOTE, "!isSealed(object, cast.values())", "false"),
        () -> new VoteTest().writeOnItsWayIsNotOutvoted());
  }
}
