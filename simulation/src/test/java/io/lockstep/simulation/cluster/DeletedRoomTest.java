package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.BehindCase.ROOT;
import static io.lockstep.simulation.cluster.BehindCase.SECOND_NS;
import static io.lockstep.simulation.cluster.BehindCase.name;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Deletions;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeRecord;
import java.io.Serializable;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Deleted volumes end only for a write or repair that their room lets succeed (P48). */
class DeletedRoomTest {
  private static final int KIB = 1 << 10;
  private static final long RESERVE_BYTES = 1 << 20;
  private static final int RESERVE_INODES = 64;

  private final Cluster cluster = new Cluster(1, 3, 2, Variants.production());
  private final Applications applications = new Applications(cluster);
  private final MountNode user = cluster.mounts().get(0);
  private final MountNode filler = cluster.mounts().get(1);

  @AfterEach
  void close() {
    cluster.close();
  }

  @Test
  void hopelessCallFailsAtOnceAndAnotherTakesOnlyWhatItNeeds() {
    cluster.start();
    deleted("tiny", 3, 1, 4);
    deleted("older", 3, 1, 512);
    deleted("newer", 3, 1, 512);
    leave(256);

    failsAtOnce(() -> allocate("hopeless", 2048));
    assertThat(waiting()).containsExactly("tiny", "older", "newer");
    assertThat(outcome(user, () -> allocate("possible", 600))).isEqualTo(ErrorCode.OK);
    pass(10);
    assertThat(waiting()).containsExactly("tiny", "newer");
  }

  @Test
  void roomOnOneOfThreeFullDisksIsNotTaken() {
    cluster.start();
    deleted("single", 1, 1, 512);
    leave(0);

    failsAtOnce(() -> write(user, "file", 128));
    assertThat(waiting()).containsExactly("single");
  }

  @Test
  void newFilesAndVolumesGetTheInodes() {
    cluster.start();
    deleted("older", 3, 20, 1);
    deleted("newer", 3, 20, 1);
    leaveNoInodes();
    assertThat(waiting()).hasSize(2);

    assertThat(outcome(user, () -> write(user, "file", 1))).isEqualTo(ErrorCode.OK);
    pass(15);
    assertThat(waiting()).containsExactly("newer");
    leaveNoInodes();
    create("fresh", 3);
    assertThat(waiting()).isEmpty();
  }

  @Test
  void healTakesTheRoomThatLetsItFinish() {
    healsBesideADeletedVolume(3);
    cluster.await("the heal", 90, () -> cluster.masters().config().readers().size() == 3);
    assertThat(waiting()).isEmpty();
  }

  @Test
  @Tag("long")
  void healThatCannotFinishTakesNoRoom() {
    healsBesideADeletedVolume(16);
    pass(30);
    assertThat(cluster.masters().config().readers()).hasSize(2);
    assertThat(waiting()).containsExactly("old");
  }

  static Stream<ScriptedScene.Mutant> mutants() {
    return Stream.of(
        scene(DeletedRoomTest::hopelessCallFailsAtOnceAndAnotherTakesOnlyWhatItNeeds)
            .catches(
                "a refused change never asks for room",
                "storage.store.PendingFreeSpace",
                "awaited = awaited.max(wanted);",
                ""),
        scene(DeletedRoomTest::roomOnOneOfThreeFullDisksIsNotTaken)
            .catches(
                "one member with room is enough",
                "metadata.server.sets.ChangeLimits",
                "rising[rising.length - count]",
                "rising[rising.length - 1]"),
        scene(DeletedRoomTest::healThatCannotFinishTakesNoRoom)
            .catches(
                "a heal asks for room piece by piece",
                "metadata.server.sets.ChangeLimits",
                "whole.minus(healing.ownRoom(set.set()))",
                "Room.NONE"),
        scene(DeletedRoomTest::newFilesAndVolumesGetTheInodes)
            .catches(
                "the inodes of deleted volumes count as taken",
                "metadata.server.sets.Growth",
                " + daemon.yielding().inodes()",
                ""));
  }

  @Tag("long")
  @ParameterizedTest
  @MethodSource("mutants")
  @Tag("long")
  void mutantIsCaught(ScriptedScene.Mutant mutant) {
    mutant.assertCaught();
  }

  private static ScriptedScene scene(Scene scene) {
    return () -> {
      DeletedRoomTest test = new DeletedRoomTest();
      try {
        scene.accept(test);
      } finally {
        test.close();
      }
    };
  }

  private interface Scene extends Consumer<DeletedRoomTest>, Serializable {}

  /** A member misses so many files of 300 KiB, and returns with a full disk. */
  private void healsBesideADeletedVolume(int missedFiles) {
    cluster.start();
    deleted("old", 3, 1, 2048);
    StorageNode away = cluster.storages().get(0);
    away.kill(false);
    for (int i = 0; i < missedFiles; i++) {
      String file = "f" + i;
      assertThat(outcome(user, () -> write(user, file, 300))).isEqualTo(ErrorCode.OK);
    }
    pass(5);
    away.disk().leaveBytes(RESERVE_BYTES);
    away.start();
  }

  private void failsAtOnce(Applications.Task task) {
    long beganNs = cluster.time().nowNs();
    assertThat(outcome(user, task)).isEqualTo(ErrorCode.NO_SPACE);
    assertThat(cluster.time().nowNs() - beganNs).isLessThan(SECOND_NS);
    pass(10);
  }

  private void leave(int kib) {
    cluster.storages().forEach(node -> node.disk().leaveBytes(RESERVE_BYTES + (long) kib * KIB));
    pass(5);
  }

  private void leaveNoInodes() {
    cluster.storages().forEach(node -> node.disk().leaveInodes(RESERVE_INODES));
    pass(5);
  }

  private void deleted(String volume, int replicas, int files, int kib) {
    unmount();
    create(volume, replicas);
    filler.start(volume);
    cluster.await("the mount", 20, filler::isMounted);
    for (int i = 0; i < files; i++) {
      String file = "f" + i;
      assertThat(outcome(filler, () -> write(filler, file, kib))).isEqualTo(ErrorCode.OK);
    }
    unmount();
    order(
        Request.newBuilder()
            .setDeleteVolume(DeleteVolume.newBuilder().setName(volume).setForce(true)));
  }

  private void unmount() {
    if (filler.isMounted()) {
      filler.fibers().start(filler.host(), "unmount", filler::unmount);
      pass(12);
    }
  }

  private void create(String volume, int replicas) {
    order(
        Request.newBuilder()
            .setCreateVolume(CreateVolume.newBuilder().setName(volume).setReplicas(replicas)));
  }

  private void order(Request.Builder request) {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    cluster.ask(
        cluster.masters().leaderAddress(), request.build(), 30 * SECOND_NS, answer::complete);
    cluster.await("an answer", 40, answer::isDone);
    assertThat(answer.join()).matches(Replies::isOk);
  }

  private List<String> waiting() {
    return Deletions.waiting(cluster.masters().catalogue(Catalogue::volumes)).stream()
        .map(VolumeRecord::getName)
        .toList();
  }

  private void allocate(String file, int kib) throws Outcome {
    Files files = user.vfs().files();
    files.allocate(open(user, file), 0, (long) kib * KIB, false, false, false);
  }

  private static void write(MountNode mount, String file, int kib) throws Outcome {
    Files files = mount.vfs().files();
    long handle = open(mount, file);
    byte[] bytes = new byte[KIB];
    Arrays.fill(bytes, (byte) 1);
    for (long i = 0; i < kib; i++) {
      files.write(handle, i * KIB, ByteBuffer.wrap(bytes), false);
    }
    files.flush(handle);
    files.release(handle);
  }

  private static long open(MountNode mount, String file) throws Outcome {
    long root = mount.vfs().options().root();
    return mount.vfs().files().create(ROOT, root, name(file), 0644, OpenMode.READ_WRITE).handle();
  }

  private ErrorCode outcome(MountNode mount, Applications.Task task) {
    int before = applications.codes().size();
    applications.asOneCall(mount, task);
    applications.await(before + 1);
    return applications.codes().get(before);
  }

  private void pass(int seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + seconds * SECOND_NS);
  }
}
