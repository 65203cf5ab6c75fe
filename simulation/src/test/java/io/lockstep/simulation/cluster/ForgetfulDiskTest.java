package io.lockstep.simulation.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.simulation.cluster.Delays.Delay;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Request;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** One disk forgets what it has synced, and no stamp shows that (P55). */
@Tag("long")
class ForgetfulDiskTest {
  private static final int MIB = 1 << 20;

  /** What loses power with the forgetful disk. */
  enum Outage {
    ALONE,
    ALONE_FOR_LONG_AND_THEN_THE_LEADER,
    ALL_MACHINES
  }

  private final Delays delays = new Delays();

  private Variants delaying() {
    return Variants.production().withPeers((_, peers) -> delays.delaying(peers));
  }

  private static void forget(Cluster cluster, StorageNode node, SimDisk.Image kept, Outage outage) {
    RollbackCase.rollBackUnstamped(node, kept);
    MasterNode master = cluster.masters().nodes().get(0);
    if (outage == Outage.ALL_MACHINES) {
      cluster.mounts().forEach(mount -> mount.host().crash());
      cluster.storages().forEach(other -> other.kill(/* power= */ false));
    } else if (outage == Outage.ALONE_FOR_LONG_AND_THEN_THE_LEADER) {
      cluster.time().runUntil(cluster.time().nowNs() + 60_000_000_000L);
    }
    if (outage != Outage.ALONE) {
      master.host().crash();
      master.start();
    }
    cluster.storages().stream().filter(each -> !each.host().isUp()).forEach(StorageNode::start);
  }

  /** A cluster at rest, whose file is no longer a row. */
  private RollbackCase withFile() {
    RollbackCase it = new RollbackCase(3, delaying());
    it.write("file", "old");
    it.pass(15);
    return it;
  }

  private static void assertEverywhere(RollbackCase it, String... objects) {
    it.awaitWhole();
    it.pass(30);
    for (int number = 1; number <= 3; number++) {
      assertThat(it.objects(number, "replicas")).as("disk %d", number).containsExactly(objects);
    }
  }

  @ParameterizedTest
  @EnumSource
  void forgottenWritesAndFilesComeBack(Outage outage) {
    try (RollbackCase it = withFile()) {
      SimDisk.Image kept = it.copy(1);
      it.write("file", "new");
      it.write("made", "made");
      it.pass(2);

      forget(it.cluster, it.storage(1), kept, outage);

      assertEverywhere(it, "made", "new");
      assertThat(it.events()).contains("disk-rolled-back");
    }
  }

  @ParameterizedTest
  @EnumSource
  void forgottenDeletionIsRepeated(Outage outage) {
    try (RollbackCase it = withFile()) {
      SimDisk.Image kept = it.copy(1);
      it.remove("file");
      it.cluster.await("the deletion", 20, () -> it.objects(1, "replicas").isEmpty());
      it.pass(1);

      forget(it.cluster, it.storage(1), kept, outage);

      assertEverywhere(it);
    }
  }

  @ParameterizedTest
  @EnumSource
  void forgottenObjectOfASnapshotComesBack(Outage outage) {
    try (RollbackCase it = withFile()) {
      CreateSnapshot.Builder snapshot = CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME);
      it.ask(Request.newBuilder().setCreateSnapshot(snapshot.setName("s")));
      SimDisk.Image kept = it.copy(1);
      it.write("file", "new");

      forget(it.cluster, it.storage(1), kept, outage);

      it.awaitWhole();
      it.pass(30);

      // The third member shares blocks, so its files do not show the bytes.
      assertThat(it.objects(1, "replicas")).containsExactly("new", "old");
    }
  }

  @Test
  void thirdMemberGetsWhatItMissedThoughOneSourceForgotItsPendingMark() {
    try (RollbackCase it = withFile()) {
      it.storage(3).kill(false);
      it.write("other", "other");
      it.pass(15);
      SimDisk.Image kept = it.copy(1);
      it.write("file", "new");
      it.pass(2);

      forget(it.cluster, it.storage(1), kept, Outage.ALL_MACHINES);

      assertEverywhere(it, "new", "other");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void forgottenHealIsRepeated(boolean logIsSlow) {
    try (RollbackCase it = withFile()) {
      it.storage(1).kill(false);
      it.write("file", "new");
      it.pass(2);
      SimDisk.Image kept = it.copy(1);
      Delay report =
          delays.delay(
              (_, request) -> logIsSlow ? request.hasReportTally() : request.hasReportHealed());
      it.storage(1).start();
      it.pass(5);
      assertThat(it.objects(1, "replicas")).containsExactly("new");
      delays.drop(report);

      forget(it.cluster, it.storage(1), kept, Outage.ALONE);

      assertEverywhere(it, "new");
    }
  }

  /** No pending mark leads this heal. The first readmission must not hide the second loss. */
  @Test
  void forgottenEndOfAFullHealIsRepeated() {
    try (RollbackCase it = withFile()) {
      SimDisk.Image older = it.copy(1);
      it.write("file", "new");
      it.pass(2);
      forget(it.cluster, it.storage(1), older, Outage.ALONE);
      it.cluster.await("the readmission", 10, () -> it.storage(1).daemon().isRegistered());
      SimDisk.Image kept = it.copy(1);
      assertThat(it.objects(1, "replicas")).containsExactly("old");
      it.awaitWhole();

      forget(it.cluster, it.storage(1), kept, Outage.ALL_MACHINES);

      assertEverywhere(it, "new");
    }
  }

  @Test
  void runsThatTheLogHasNotJudgedDoNotCatchUp() {
    try (RollbackCase it = withFile()) {
      SimDisk.Image kept = it.copy(1);
      it.write("file", "new");
      it.pass(2);
      Delay registrations = delays.delay((_, request) -> request.hasRegisterDaemon());
      forget(it.cluster, it.storage(1), kept, Outage.ALONE);
      for (int run = 0; run < 5; run++) {
        it.pass(1);
        it.storage(1).kill(false);
        it.storage(1).start();
      }
      delays.drop(registrations);

      assertEverywhere(it, "new");
    }
  }

  @Test
  void answerOfTheFormerRunConfirmsNoDeletion() {
    try (RollbackCase it = withFile()) {
      SimDisk.Image kept = it.copy(1);
      String first = it.storage(1).address();
      Delay answer =
          delays.delayAnswers((to, request) -> to.equals(first) && request.hasDeleteObjects());
      it.remove("file");
      it.cluster.await("the answer", 20, () -> !answer.late().isEmpty());
      forget(it.cluster, it.storage(1), kept, Outage.ALONE);
      it.awaitWhole();

      delays.drop(answer);
      it.cluster.people().after(0, "the late answer", () -> answer.late().forEach(Runnable::run));

      assertEverywhere(it);
    }
  }

  /** The other members and the mount are still at the old epoch when the post-op goes on. */
  @Test
  void tallyOfTheFormerRunClearsNoMark() {
    try (RollbackCase it = withFile()) {
      SimDisk.Image kept = it.copy(1);
      Delay refresh = delays.delay((_, request) -> request.hasRefreshInodes());
      it.write("file", "new");
      it.cluster.await("the post-op", 5, () -> !refresh.late().isEmpty());
      Delay epoch =
          delays.refuse((_, request) -> request.hasAdoptConfig() || request.hasGetSetConfigs());
      Delay adoption = delays.delay((_, request) -> request.hasAdoptConfig());
      forget(it.cluster, it.storage(1), kept, Outage.ALONE);
      it.cluster.await("the new run", 5, () -> it.storage(1).daemon().isRegistered());

      delays.drop(refresh);
      it.cluster.people().after(0, "the late report", () -> refresh.late().forEach(Runnable::run));
      it.pass(3);
      delays.drop(epoch);
      delays.drop(adoption);

      assertEverywhere(it, "new");
    }
  }

  @Test
  void powerCutsUnderLoadMakeNoOldCopy() {
    try (RollbackCase it = withFile()) {
      for (int operations = 0; operations < 12; operations++) {
        it.storage(1).disk().cutAfter(operations);
        for (int file = 0; it.storage(1).host().isUp(); file++) {
          it.write("file" + file, "round " + operations);
          it.pass(file % 3);
        }
        it.storage(1).start();
        it.awaitWhole();

        assertThat(it.storage(1).daemon().isOldCopy()).isFalse();
      }
    }
  }

  @Test
  void mountCannotMakeADiskAnOldCopy() {
    try (RollbackCase it =
        new RollbackCase(3, Variants.production().withPeers((_, peers) -> raisingTallies(peers)))) {
      it.write("file", "old");
      it.pass(2);

      it.storage(1).kill(true);
      it.storage(1).start();
      it.awaitWhole();

      assertThat(it.storage(1).daemon().isOldCopy()).isFalse();
    }
  }

  private static PeerDirectory raisingTallies(PeerDirectory peers) {
    return to ->
        (request, payload, timeoutNs, onReply) -> {
          Request.Builder forged = request.toBuilder();
          if (request.hasRefreshInodes()) {
            forged
                .getRefreshInodesBuilder()
                .getTalliesBuilderList()
                .forEach(each -> each.setBatches(1000));
          }
          peers.peer(to).call(forged.build(), payload, timeoutNs, onReply);
        };
  }

  @Test
  void onlyReplicaWaitsUntilItsLossIsAccepted() {
    try (RollbackCase it = new RollbackCase(1)) {
      it.write("file", "old");
      it.pass(15);
      SimDisk.Image kept = it.copy(1);
      it.write("file", "new");
      it.unmount();
      forget(it.cluster, it.storage(1), kept, Outage.ALONE);
      it.pass(10);
      assertThat(it.storage(1).daemon().isRegistered()).isFalse();

      assertThat(Replies.code(it.accept())).isEqualTo(ErrorCode.OK);
      it.awaitWhole();
      it.mountAgain();

      assertThat(it.read("file")).isEqualTo("old");
    }
  }

  // ---- the tally cannot show these, so settling must

  /** Runs the steps around the instant to which the disk goes back, and returns the file. */
  private static String afterOutageOfAll(
      int forgetful, long offset, double pause, List<SizeCase.Steps> steps) {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      StorageNode node = it.cluster.storages().get(forgetful);
      it.first.run(steps.get(0));
      it.pass(15);
      it.first.run(steps.get(1));
      SimDisk.Image kept = node.disk().image(/* withUnsynced= */ false);
      it.first.run(steps.get(2));
      it.pass(pause);

      forget(it.cluster, node, kept, Outage.ALL_MACHINES);
      it.second.mount.start();
      it.cluster.await("the mount", 30, it.second.mount::isMounted);
      String content = it.second.content(offset);

      assertThat(node.daemon().isOldCopy()).as("an old copy").isFalse();
      for (StorageNode each : it.cluster.storages()) {
        byte[] stored = each.disk().peek(each.disk().file(it.object()), (int) offset + 100);
        assertThat(new String(stored, (int) offset, stored.length - (int) offset, UTF_8))
            .isEqualTo(content);
      }
      return content;
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void forgottenOverwriteAndTruncationAreOutvoted(int forgetful) {
    List<SizeCase.Steps> steps =
        List.of(
            file -> file.append("the first").fsync(),
            file -> file.write(0, "the second").fsync(),
            file -> file.write(0, "third").truncate(5).fsync());

    assertThat(afterOutageOfAll(forgetful, 0, 0, steps)).isEqualTo("third");
  }

  @Test
  void onlyDirtyCopyIsNoSourceIfItForgotAllItsBytes() {
    List<SizeCase.Steps> steps =
        List.of(
            file -> file.append("old").fsync(),
            file -> file.truncate(0).fsync(),
            file -> file.append("new").fsync());

    assertThat(afterOutageOfAll(0, 0, 2, steps)).isEqualTo("new");
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 2})
  void copyIsNoSourceIfItForgotThatItsMarkHasWidened(int forgetful) {
    List<SizeCase.Steps> steps =
        List.of(
            file -> file.write(18 * MIB, "old").fsync(),
            file -> file.write(0, "start").fsync(),
            file -> file.write(18 * MIB, "new").fsync());

    assertThat(afterOutageOfAll(forgetful, 18 * MIB, 0, steps)).isEqualTo("new");
  }
}
