package io.lockstep.system.masters;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.wire.message.DownReason;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Fills three disks, each of which has a master and a storage daemon (P47). In the gate,
 * FullMastersTest, RoomRuleTest and XattrQuotaTest hold this rule.
 */
@Tag("soak")
@Needs({ROOT, FUSE, LOOP_DEVICES})
class FullMastersIT {
  /** Calls {@code make} until it fails, and prints the error. */
  private static final String UNTIL_REFUSED =
      """
      import errno, os, sys
      os.chdir(sys.argv[1])
      def link(i):
          os.symlink(os.urandom(2000).hex(), os.urandom(8).hex())
      def attribute(i):
          os.makedirs(f"directory-{i // 16}", exist_ok=True)
          os.setxattr(f"directory-{i // 16}", f"user.{i}", os.urandom(60000))
      try:
          for i in range(int(sys.argv[3])):
              globals()[sys.argv[2]](i)
      except OSError as e:
          print(errno.errorcode[e.errno], end="")
      """;

  private static final List<Path> DISKS = new ArrayList<>();
  private static final Map<String, ProcessIdentity> MASTERS = new HashMap<>();
  private static TestCluster cluster;
  private static Path point;

  @BeforeAll
  static void start() throws Exception {
    cluster = TestCluster.empty("full-masters");
    for (int number = 1; number <= 3; number++) {
      Path disk = mountPoint(cluster.top().resolve("disk-" + number));
      TestCluster.shell(
          "truncate -s 300M \"$1.img\"; mkfs.ext4 -q -m 0 \"$1.img\"; mount -o loop \"$1.img\" \"$1\"",
          disk);
      DISKS.add(disk);
      for (String role : List.of(ClusterDirectory.master(number), TestCluster.storage(number))) {
        TestCluster.shell(
            "mkdir \"$1\"; mount --bind \"$1\" \"$2\"",
            disk.resolve(role),
            mountPoint(cluster.directory().data(role)));
      }
    }
    cluster.startDaemons(3, 3);
    cluster.createVolume("v", 3);
    point = cluster.mount(TestCluster.MOUNT, "v");
    Files.writeString(point.resolve("kept"), "kept");
    for (String role : cluster.directory().masters()) {
      MASTERS.put(role, cluster.process(role));
    }
  }

  private static Path mountPoint(Path at) throws IOException {
    cluster.directory().records().mounting(Files.createDirectories(at));
    cluster.closes(() -> TestCluster.shell("! mountpoint -q \"$1\" || umount -l \"$1\"", at));
    return at;
  }

  @AfterAll
  static void stop() throws Exception {
    cluster.close();
  }

  @AfterEach
  void noMasterHasEndedOrSeenDamage() throws Exception {
    assertThat(point.resolve("kept")).hasContent("kept");
    for (String role : MASTERS.keySet()) {
      assertThat(cluster.directory().records().live(role)).contains(MASTERS.get(role));
    }
    assertThat(cluster.ask("events").out()).doesNotContain("repaired itself");
  }

  private static String untilRefused(Path directory, String make, int countMax) throws IOException {
    return TestCluster.shell(
        "python3 -c \"$@\"", UNTIL_REFUSED, Files.createDirectories(directory), make, countMax);
  }

  private static void awaitNewNames() {
    Await.until(
        "new names are taken",
        () -> TestCluster.shell("mktemp -dp \"$1\" || true", point).length() > 0);
  }

  private static void succeeds(String... words) {
    TestCluster.Said said = cluster.ask(words);
    assertThat(said.exitCode()).as(said.err()).isZero();
  }

  @Test
  void fullVolumeRefusesNamesUntilAFileIsDeleted() throws Exception {
    succeeds("snapshot", "create", "v", "before");
    cluster.createVolume("unused", 3);
    String filled =
        TestCluster.shell("dd if=/dev/zero of=\"$1/large\" bs=1M oflag=sync 2>&1 || true", point);
    assertThat(filled).contains("No space left on device");
    // The first shortage may pass with a flush of the store, sooner than an event is made.
    Await.untilAsserted(
        "the event",
        () -> {
          assertThat(untilRefused(point.resolve("links"), "link", 100_000)).isEqualTo("ENOSPC");
          assertThat(cluster.ask("events").out()).contains("masters are full");
        });

    succeeds("snapshot", "delete", "v", "before");
    succeeds("volume", "delete", "unused");
    Files.delete(point.resolve("large"));
    awaitNewNames();
    TestCluster.shell("rm -r \"$1/links\"", point);
  }

  @Test
  void attributesEndAtTheQuota() throws Exception {
    succeeds("volume", "set", "v", "--quota=10MiB");
    assertThat(untilRefused(point.resolve("limited"), "attribute", 200)).isEqualTo("EDQUOT");
    TestCluster.shell("rm -r \"$1/limited\"", point);
    assertThat(untilRefused(point.resolve("again"), "attribute", 16)).isEmpty();
    succeeds("volume", "set", "v", "--quota=none");
  }

  @Test
  void mastersWaitWhileAnotherProgramHasTakenAllRoom() throws Exception {
    // An attribute that does not grow is never refused, and still needs room in the log.
    String rewrite =
        "import os, sys; [os.setxattr(sys.argv[1], 'user.a', os.urandom(60000)) for _ in range(%d)]";
    TestCluster.shell("python3 -c \"$@\"", rewrite.formatted(1), point);
    for (Path disk : DISKS) {
      TestCluster.shell(
          "fallocate -l $(($(df -B1 --output=avail \"$1\" | tail -1) - 20000000)) \"$1/filler\"",
          disk);
    }
    Await.untilAsserted(
        "doctor explains",
        () ->
            assertThat(cluster.ask("doctor").out()).contains("refuses new names", "delete files"));
    Await.until("the ballast is gone", () -> fillDisks() == 0);
    Process writer =
        new ProcessBuilder("python3", "-c", rewrite.formatted(100), point.toString()).start();
    try {
      Await.until("a majority waits", () -> fillDisks() == 0 && waitingMasters() >= 2);
      assertThat(cluster.ask("doctor").out()).contains("goes on by itself");
    } finally {
      for (Path disk : DISKS) {
        Files.delete(disk.resolve("filler"));
      }
    }
    Await.until("the writer ends", () -> !writer.isAlive());
    assertThat(writer.exitValue()).isZero();
    awaitNewNames();
    for (String role : MASTERS.keySet()) {
      cluster.ready(role);
    }
  }

  /** Returns the bytes of ballast that are left. */
  private static long fillDisks() throws IOException {
    long ballastBytes = 0;
    for (String role : MASTERS.keySet()) {
      ballastBytes += cluster.directory().data(role).resolve("ballast").toFile().length();
    }
    for (Path disk : DISKS) {
      TestCluster.shell(
          "fallocate -l 1G \"$1/filler\" || cat /dev/zero >>\"$1/filler\" || true", disk);
    }
    return ballastBytes;
  }

  private static int waitingMasters() throws IOException {
    int waiting = 0;
    for (String role : MASTERS.keySet()) {
      String why = cluster.directory().whyEnded(role).map(DownReason::getText).orElse("");
      waiting += why.contains("goes on by itself") ? 1 : 0;
    }
    return waiting;
  }
}
