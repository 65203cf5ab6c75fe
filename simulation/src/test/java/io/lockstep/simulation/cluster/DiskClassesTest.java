package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.ConfigureDaemon;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.GetVolume;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.StatFilesystem;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.message.VolumeRow;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Gives classes to four disks and to volumes of two replicas (P22). */
class DiskClassesTest {
  private Cluster cluster;

  /** The first two disks are the SSDs, and the fullest. */
  private void withClasses(Runnable steps) {
    cluster = new Cluster(1, 4, 1, Variants.production());
    try {
      cluster.start(2);
      for (int disk = 0; disk < 4; disk++) {
        ok(assign(disk, disk < 2 ? "ssd" : "hdd"));
        cluster.storages().get(disk).disk().foreignShare(disk < 2 ? 0.9 : 0);
      }
      pass(3);
      steps.run();
    } finally {
      cluster.close();
    }
  }

  @Test
  void ordersThatAClassCannotCarryOutAreRefused() {
    withClasses(() -> {
      assertThat(ask(create("sdd", 2)).getMessage()).contains("'sdd'", "are hdd, ssd");
      assertThat(ask(choose("SSD")).getMessage()).contains("'SSD'", "are hdd, ssd");
      assertThat(ask(create("ssd", 3)).getMessage()).contains("expected 3, found 2");
      assertThat(Replies.code(ask(assign(0, "a b")))).isEqualTo(ErrorCode.INVALID_ARGUMENT);
      ok(create("ssd", 2));
      assertThat(
              ask(Request.newBuilder().setRetireDaemon(RetireDaemon.newBuilder().setDaemon(id(0))))
                  .getMessage())
          .contains("cannot be emptied", "class ssd");
    });
  }

  @Test
  void volumeAndItsCloneAreInTheClassThatARestartedDiskKeeps() {
    withClasses(() -> {
      cluster.storages().get(0).kill(false);
      cluster.storages().get(0).start();
      pass(3);
      ok(create("ssd", 2));
      assertOnSsds("db");
      ok(
          Request.newBuilder()
              .setCreateSnapshot(CreateSnapshot.newBuilder().setVolume("db").setName("s")));
      ok(
          Request.newBuilder()
              .setCloneSnapshot(
                  CloneSnapshot.newBuilder()
                      .setVolume("db")
                      .setName("s")
                      .setNewVolume("clone")
                      .setRequestId(1)));
      assertOnSsds("clone");
    });
  }

  @Test
  void mountedVolumeGrowsAndCountsSpaceOnlyInItsClass() {
    withClasses(() -> {
      long all = freeBytes();
      ok(choose("ssd"));
      assertThat(freeBytes()).isPositive().isLessThan(all / 5);
      pass(40);
      assertOnSsds("volume");
      assertThat(volume("volume").getSetsCount()).isLessThanOrEqualTo(3);
      ok(choose(""));
      assertThat(freeBytes()).isGreaterThan(all / 2);
    });
  }

  @Test
  @Tag("long")
  void newSetsOutsideTheClassAreCaught() {
    Patch.of(
            "io.lockstep.metadata.server.sets.Volumes",
            "daemons.inClass(diskClass)",
            "daemon -> true")
        .assertCaughtBy(
            () -> new DiskClassesTest().volumeAndItsCloneAreInTheClassThatARestartedDiskKeeps());
    Patch.of("io.lockstep.metadata.growth.DiskPool", "&& isInClass(disk)", "")
        .assertCaughtBy(
            () -> new DiskClassesTest().mountedVolumeGrowsAndCountsSpaceOnlyInItsClass());
  }

  private void assertOnSsds(String name) {
    VolumeRow volume = volume(name);
    assertThat(volume.getOptions().getDiskClass()).isEqualTo("ssd");
    assertThat(volume.getSetsList().stream().flatMap(set -> set.getMembersList().stream()))
        .map(MemberMessage::getDaemon)
        .containsOnly(id(0), id(1));
  }

  private long freeBytes() {
    StatFilesystem.Builder stat =
        StatFilesystem.newBuilder().setVolume(volume("volume").getVolume());
    return ask(Request.newBuilder().setStatFilesystem(stat))
        .getStatFilesystem()
        .getAvailableBytes();
  }

  private VolumeRow volume(String name) {
    return ask(Request.newBuilder().setGetVolume(GetVolume.newBuilder().setName(name)))
        .getVolume()
        .getVolume();
  }

  private ByteString id(int disk) {
    return Convert.message(cluster.storages().get(disk).id());
  }

  private Request.Builder assign(int disk, String diskClass) {
    return Request.newBuilder()
        .setConfigureDaemon(
            ConfigureDaemon.newBuilder().setDaemon(id(disk)).setDiskClass(diskClass));
  }

  private static Request.Builder create(String diskClass, int replicas) {
    return Request.newBuilder()
        .setCreateVolume(
            CreateVolume.newBuilder()
                .setName("db")
                .setReplicas(replicas)
                .setOptions(VolumeOptions.newBuilder().setDiskClass(diskClass)));
  }

  private static Request.Builder choose(String diskClass) {
    return Request.newBuilder()
        .setConfigureVolume(
            ConfigureVolume.newBuilder()
                .setName("volume")
                .setOptions(VolumeOptions.newBuilder().setDiskClass(diskClass)));
  }

  private void ok(Request.Builder request) {
    assertThat(ask(request)).matches(Replies::isOk);
  }

  private Reply ask(Request.Builder request) {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    cluster.ask(
        cluster.masters().leaderAddress(), request.build(), reply -> answer.complete(reply));
    cluster.await("an answer", 5, answer::isDone);
    return answer.join();
  }

  private void pass(int seconds) {
    cluster.time().runUntil(cluster.time().nowNs() + seconds * 1_000_000_000L);
  }
}
