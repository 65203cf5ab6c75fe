package io.lockstep.system.disks;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.system.rig.Machines;
import io.lockstep.system.rig.Operator;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ProcessRecords;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;

/**
 * Lets the disks of three machines fail in each way, and follows the advice of {@code doctor}. Each
 * storage daemon has a small ext4 of its own, and so has each machine for its master and its logs.
 */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Needs({ROOT, FUSE, LOOP_DEVICES})
class FailingDisksIT {
  private static final List<String> NAMES = List.of("oak", "elm", "ash");
  private static final long NOTICE_MS = 60_000;

  /** EXT4_IOC_SHUTDOWN, without a flush of the journal. */
  private static final String SHUT_DOWN =
      "python3 -c 'import fcntl, os, struct, sys; fcntl.ioctl(os.open(sys.argv[1], os.O_RDONLY), 0x8004587d, struct.pack(\"I\", 2))' \"$1\"";

  private static Machines machines;
  private static Operator oak;
  private static Operator ash;

  /** The disk of ash that has the replicas. */
  private static Path disk;

  private static int disks;

  @BeforeAll
  static void start() throws Exception {
    machines = new Machines("failing", NAMES.size());
    oak = machines.operator(1);
    ash = machines.operator(3);
    String command = "lockstep cluster init --listen " + Machines.address(1);
    for (int number = 1; number <= NAMES.size(); number++) {
      mountNew(systemDisk(number));
      disk = newDisk(number);
      String said =
          machines
              .operator(number)
              .types(command + " --machine " + NAMES.get(number - 1) + " --disk " + disk)
              .out();
      command = number == 1 ? said.strip() : command;
    }
    oak.types(
        "mkdir ~/demo && lockstep mount demo ~/demo && for n in $(seq 20); do seq ${n}000 >~/demo/$n; done && lockstep umount ~/demo");
  }

  @AfterAll
  static void stop() throws Exception {
    machines.close();
  }

  @AfterEach
  void allIsWellAgain() throws Exception {
    oak.findsNothing();
    oak.types("lockstep volume check demo");
  }

  private static Path systemDisk(int machine) throws IOException {
    return machines.home(machine, ".lockstep");
  }

  private static ClusterDirectory directory(int machine) throws IOException {
    return new ClusterDirectory(systemDisk(machine).resolve("machine"));
  }

  private static Path newDisk(int machine) throws IOException {
    return mountNew(machines.home(machine, "disk-" + ++disks));
  }

  private static Path mountNew(Path at) throws IOException {
    new ProcessRecords(at.getParent().resolveSibling("run")).mounting(at);
    TestCluster.shell(
        "truncate -s 512M \"$1.img\"; mkfs.ext4 -q -m 0 \"$1.img\"; mount -o loop,errors=remount-ro \"$1.img\" \"$1\"",
        at);
    return at;
  }

  /** Runs the script only if the path is the root of the image that this test has mounted there. */
  private static void harm(Path own, String script) throws IOException {
    TestCluster.shell(
        "device=$(findmnt -n -o SOURCE -M \"$1\"); test \"$(losetup -n -O BACK-FILE $device)\" = \"$1.img\"; "
            + script,
        own);
  }

  /** Reads the logs of the masters, since a command would take part of the time. */
  private static void awaitNotice(String text) {
    long ms =
        Await.until(
            text,
            () -> {
              for (int number = 1; number <= NAMES.size(); number++) {
                if (Files.readString(directory(number).logFile(ClusterDirectory.MASTER))
                    .contains(text)) {
                  return true;
                }
              }
              return false;
            });
    Promises.within(text, NOTICE_MS, ms);
  }

  private static String shows(Operator operator, String line) throws Exception {
    TestCluster.Said said = operator.tries(line);
    System.out.print("$ " + line + "\n" + said.out() + said.err());
    return said.out() + said.err();
  }

  private static void lead(String machine) throws Exception {
    oak.types("lockstep master transfer " + machine);
  }

  @Test
  @Order(1)
  void idleDiskDiesAndIsRebuiltWithoutACommand() throws Exception {
    Path spare = newDisk(3);
    ash.types("lockstep storage add " + spare);
    oak.findsNothing();
    int before = oak.types("lockstep events --output json").json().size();
    harm(disk, SHUT_DOWN);
    String why = "the disk of " + disk + "/lockstep fails: Input/output error";
    awaitNotice(why);
    disk = spare;
    Await.untilAsserted(
        () -> assertThat(oak.types("lockstep heal status").out()).contains("ash-disk2"));
    Await.untilAsserted(() -> {
      JsonNode events = oak.types("lockstep events --output json").json();
      List<JsonNode> story = events.valueStream().skip(before).toList();
      assertThat(story)
          .extracting(event -> event.path("kind").asString())
          .hasSizeLessThan(10)
          .containsSubsequence("disk-lost", "disk-emptied");
    });
    assertThat(shows(oak, "lockstep events")).contains(why);
    lead("elm");
    for (String listing : List.of("cluster status", "heal status", "storage list")) {
      assertThat(shows(oak, "lockstep " + listing)).contains("on machine ash, " + why);
    }
    ash.finds("ash is dead", why, "storage add DIR");
    ash.types(Operator.command(oak.finds("ash is dead", why, "on ash: "), "storage remove"));
  }

  @Test
  void readOnlyDiskIsReplacedWhereTheAdviceSays() throws Exception {
    harm(disk, "echo test >/sys/fs/ext4/${device#/dev/}/trigger_fs_error");
    awaitNotice("the disk of " + disk + "/lockstep ");
    String replace = oak.finds("is dead", disk.toString(), "storage remove");
    String add = oak.finds("volume demo", "has room", "on ash: lockstep storage add DIR");
    disk = newDisk(3);
    ash.types(Operator.command(add, "storage add").replace("DIR", disk.toString()));
    ash.types(Operator.command(replace, "storage remove"));
  }

  @Test
  void unmountedDiskIsMountedAgain() throws Exception {
    harm(disk, "umount -l \"$1\"");
    awaitNotice("its disk was unmounted");
    String next = oak.finds("is dead", disk.toString(), "cluster start");
    TestCluster.shell("mount -o loop,errors=remount-ro \"$1.img\" \"$1\"", disk);
    ash.types(Operator.command(next, "cluster start"));
  }

  @Test
  void diskThatHangsHasFailedUntilItGoesOnButAFullDiskOrAPausedDaemonHasNot() throws Exception {
    ProcessIdentity paused = directory(2).records().live(ClusterDirectory.STORAGE).orElseThrow();
    Path full = machines.home(1, "disk-1");
    fill(full, 0);
    oak.types("kill -STOP " + paused.pid());
    harm(disk, "fsfreeze -f \"$1\"");
    try {
      awaitNotice(disk + "/lockstep hangs");
      oak.finds("is out of service", "hangs", "on ash: ");
    } finally {
      harm(disk, "fsfreeze -u \"$1\"");
      Files.delete(full.resolve("filler"));
      paused.resume();
    }
    oak.findsNothing();
    for (int number : List.of(1, 2)) {
      assertThat(directory(number).logFile(ClusterDirectory.STORAGE))
          .content()
          .doesNotContain("hangs", "stopping");
    }
  }

  private static void fill(Path own, int leftMib) throws IOException {
    harm(own, "cat /dev/zero >>\"$1/filler\" || truncate -s -" + leftMib + "M \"$1/filler\"");
  }

  @Test
  void masterWarnsBeforeItsDiskIsFullAndSaysSoAfterwards() throws Exception {
    lead("ash");
    fill(systemDisk(3), 50);
    oak.finds("the disk of master ash is nearly full", "are left", "on ash: make room");
    Path ballast = directory(3).data(ClusterDirectory.MASTER).resolve("ballast");
    Await.until(
        "the filler has the room of the ballast",
        () -> {
          boolean gone = Files.size(ballast) == 0;
          fill(systemDisk(3), 0);
          return gone;
        });
    // More metadata than the log has taken room for.
    oak.types(
        "lockstep mount demo ~/demo && python3 -c 'import os, sys; [os.setxattr(sys.argv[1], \"user.a\", os.urandom(60000)) for _ in range(200)]' ~/demo/1 && lockstep umount ~/demo");
    oak.finds("master ash is", "No space left on device", "on ash: make room");
    assertThat(shows(oak, "lockstep master list")).contains("No space left on device");
    ash.finds("master ash is", "goes on by itself", "make room");
    assertThat(directory(3).run().resolve("master.ended")).content().contains("DISK_FULL");
    assertThat(shows(oak, "lockstep events")).contains("No space left on device");
    Files.delete(systemDisk(3).resolve("filler"));
  }

  @Test
  void leaderWhoseDiskHangsGivesWay() throws Exception {
    lead("ash");
    harm(systemDisk(3), "fsfreeze -f \"$1\"");
    String next;
    try {
      long ms =
          Await.until(
              "the master ends",
              () -> directory(3).records().live(ClusterDirectory.MASTER).isEmpty());
      Promises.within("a master on a hung disk ends", NOTICE_MS, ms);
      next = oak.finds("master ash is out of service", "hangs", "cluster start");
      oak.types("lockstep heal rate default");
    } finally {
      harm(systemDisk(3), "fsfreeze -u \"$1\"");
    }
    ash.types(Operator.command(next, "cluster start"));
  }

  /** RocksDB never gets past a later record whose type says that its file was recycled. */
  private static void damageManifests(Path data) throws IOException {
    for (String name : TestCluster.shell("find \"$1\" -name 'MANIFEST-*'", data).lines().toList()) {
      byte[] header = new byte[32];
      header[6] = 5;
      Files.write(Path.of(name), header, StandardOpenOption.APPEND);
    }
  }

  @Test
  void damagedManifestsNeedNoCommand() throws Exception {
    ash.types("lockstep cluster stop");
    oak.finds("master ash is dead", "told to stop", "on ash: lockstep cluster start");
    damageManifests(disk);
    damageManifests(directory(3).data(ClusterDirectory.MASTER));
    shows(ash, "lockstep cluster start");
    Await.untilAsserted(() ->
        assertThat(oak.types("lockstep events").out())
            .contains("master ash has repaired itself", "MANIFEST"));
  }
}
