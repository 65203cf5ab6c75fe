package io.lockstep.system.disks;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.Drive;
import io.lockstep.system.rig.Drive.Filesystem;
import io.lockstep.system.rig.Drive.Harm;
import io.lockstep.system.rig.LiveTree;
import io.lockstep.system.rig.TestCluster;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Damages sectors below ext4, XFS and Btrfs. Whatever meets one mends it, in few tries (I16). */
@Tag("long")
@Needs({ROOT, FUSE, LOOP_DEVICES})
class BadSectorsIT extends ClusterCase {
  private static final int BLOCK = Drive.SECTOR_BYTES;
  private static final int TRIES_MAX = 3;

  /** The kernel also reads ahead of a stream, and tells nobody if that fails. */
  private static final int STREAM_TRIES_MAX = TRIES_MAX + 1;

  private static final int LARGE = (24 << 20) + 100;
  private static final int DEEP = (20 << 20) + 5 * BLOCK;

  private record Injured(String name, Path file, Drive.Sector sector) {}

  private final List<Drive> drives = new ArrayList<>();
  private final List<Injured> injured = new ArrayList<>();
  private final SoftAssertions softly = new SoftAssertions();
  private Path point;

  /** In the gate, BadBlocksTest has these cases, and DamageRunIT has real drives. */
  @Test
  @Tag("soak")
  void whateverMeetsASectorMendsIt() throws Exception {
    cluster = TestCluster.empty("sectors");
    for (Filesystem filesystem : Filesystem.values()) {
      Path data = cluster.directory().data(TestCluster.storage(drives.size() + 1));
      drives.add(new Drive(cluster, data, filesystem, 400));
    }
    cluster.startDaemons(1, 3);
    cluster.createVolume(VOLUME, 3);
    point = cluster.mount(TestCluster.MOUNT, VOLUME);
    create("large", LARGE);
    for (int disk = 0; disk < 3; disk++) {
      create("tiny" + disk, 3000);
      create("two" + disk, 2 * BLOCK);
    }
    cluster.awaitRest();
    byScrub();
    byCheck();
    byRead();
    byChanges(Harm.BAD_SECTOR);
    byChanges(Harm.FLIPPED_BIT);
    inALayer();
    softly.assertThat(cluster.ask("events").out()).contains("repaired from other replicas");
    for (int disk = 1; disk <= 3; disk++) {
      softly
          .assertThat(Files.readString(cluster.directory().logFile(TestCluster.storage(disk))))
          .doesNotContain("=ERR");
    }
    byHeal();
    succeeds("volume", "check", VOLUME);
    softly.assertThat(cluster.ask("doctor").out()).doesNotContain("is damaged");
    softly.assertAll();
  }

  @Test
  void textLogWithAnUnreadableEndIsBegunAnew() throws Exception {
    try (TestCluster own = TestCluster.empty("log")) {
      Path log = own.directory().logFile(TestCluster.MASTER);
      Drive drive = new Drive(own, log.getParent(), Filesystem.EXT4, 64);
      Files.writeString(log, "the last run\n", StandardOpenOption.CREATE, StandardOpenOption.SYNC);
      drive.surelyDamage(log, 0, Harm.BAD_SECTOR);

      own.startMasters(1);

      Await.until("a line", () -> Files.readString(log).contains("is ready"));
    }
  }

  private void byScrub() throws Exception {
    for (int disk = 0; disk < 3; disk++) {
      injure(disk, copy(disk, "tiny" + disk), Harm.BAD_SECTOR, 0);
      injure(disk, copy(disk, "two" + disk), Harm.BAD_SECTOR, 0, BLOCK);
      injure(disk, copy(disk, "large"), Harm.BAD_SECTOR, DEEP + disk * BLOCK);
    }
    succeeds("scrub", VOLUME);
    assertMended("scrub");
  }

  private void byCheck() throws Exception {
    for (int disk = 0; disk < 3; disk++) {
      injure(disk, copy(disk, "large"), Harm.BAD_SECTOR, (3 << 20) + disk * BLOCK);
    }
    succeeds("volume", "check", VOLUME);
    assertMended("check");
  }

  /** The bad blocks are neighbours, so the read meets one on whichever member it asks. */
  private void byRead() throws Exception {
    cluster.stop(TestCluster.MOUNT);
    point = cluster.mount(TestCluster.MOUNT, VOLUME);
    for (int disk = 0; disk < 3; disk++) {
      injure(disk, copy(disk, "large"), Harm.BAD_SECTOR, (15 << 20) + disk * BLOCK);
    }
    assertThat(Arrays.mismatch(Files.readAllBytes(point.resolve("large")), bytes(LARGE)))
        .isNegative();
    // One try is the kernel reading ahead. It tries again before it gives a daemon the error.
    List<Injured> unmet = injured.stream().filter(each -> each.sector().reads() < 2).toList();
    injured.removeAll(unmet);
    assertThat(injured).as("the sectors that the read has met").isNotEmpty();
    assertMended("read", STREAM_TRIES_MAX);
    injured.addAll(unmet);
    succeeds("scrub", VOLUME);
    assertMended("scrub after the read", STREAM_TRIES_MAX);
  }

  private void byChanges(Harm harm) throws Exception {
    for (int disk = 0; disk < 3; disk++) {
      create(harm.name() + disk, 3 << 20 | 100);
      create(harm + "cut" + disk, 30_000);
    }
    cluster.awaitRest();
    for (int disk = 0; disk < 3; disk++) {
      injure(disk, copy(disk, harm.name() + disk), harm, BLOCK, 3 << 20);
      injure(disk, copy(disk, harm + "cut" + disk), harm, BLOCK);
      try (RandomAccessFile file = open(harm.name() + disk);
          RandomAccessFile cut = open(harm + "cut" + disk)) {
        file.seek(BLOCK + 10);
        file.write(1);
        file.seek(file.length());
        file.write(1);
        cut.setLength(BLOCK + 10);
      }
    }
    assertMended("changes, " + harm);
  }

  private void inALayer() throws Exception {
    succeeds("snapshot", "create", VOLUME, "kept");
    try (RandomAccessFile file = open("large")) {
      file.write(1);
    }
    cluster.awaitRest();
    for (int disk = 0; disk < 3; disk++) {
      injure(disk, find(disk, "/layers/"), Harm.BAD_SECTOR, LARGE - 100 - disk * BLOCK);
    }
    succeeds("scrub", VOLUME);
    assertMended("layer");
  }

  private void byHeal() throws Exception {
    for (int disk = 0; disk < 3; disk++) {
      cluster.stop(TestCluster.storage(disk + 1));
      injure(disk, copy(disk, "tiny" + disk), Harm.BAD_SECTOR, 0);
      Files.write(point.resolve("tiny" + disk), bytes(5000), StandardOpenOption.APPEND);
      cluster.startStorage(disk + 1);
      assertMended("heal");
    }
  }

  /** A mount may send a small file only after its close. */
  private void create(String name, int size) throws IOException {
    Files.write(point.resolve(name), bytes(size));
    Await.until(
        "each disk has " + name,
        () -> {
          for (int disk = 0; disk < 3; disk++) {
            if (tryFind(disk, objectName(name)).isEmpty()) {
              return false;
            }
          }
          return true;
        });
  }

  private RandomAccessFile open(String name) throws IOException {
    return new RandomAccessFile(point.resolve(name).toFile(), "rwd");
  }

  private void injure(int disk, Path file, Harm harm, int... offsets) throws IOException {
    Drive drive = drives.get(disk);
    for (int offset : offsets) {
      injured.add(
          new Injured(
              drive.filesystem() + " at " + offset, file, drive.surelyDamage(file, offset, harm)));
    }
  }

  private void assertMended(String how) throws Exception {
    assertMended(how, TRIES_MAX);
  }

  private void assertMended(String how, long triesMax) throws Exception {
    cluster.awaitRest();
    for (Injured each : injured) {
      String name = how + ", " + each.name();
      System.out.println(name + ": " + each.sector().reads() + " tries");
      softly.assertThat(each.sector().reads()).as(name).isBetween(1L, triesMax);
      softly.assertThat(Drive.isReadable(each.file())).as(name).isTrue();
    }
    injured.clear();
  }

  private void succeeds(String... words) {
    TestCluster.Said said = cluster.ask(words);
    softly.assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
  }

  private Path copy(int disk, String name) throws IOException {
    return find(disk, objectName(name));
  }

  private String objectName(String name) throws IOException {
    return String.format(
        Locale.ROOT, "/%016x.0", (Long) Files.getAttribute(point.resolve(name), "unix:ino"));
  }

  private Path find(int disk, String part) throws IOException {
    return tryFind(disk, part)
        .orElseThrow(() -> new AssertionError("disk " + disk + " has no file with " + part));
  }

  private Optional<Path> tryFind(int disk, String part) throws IOException {
    return LiveTree.files(drives.get(disk).root().resolve("replicas")).stream()
        .map(LiveTree.Found::path)
        .filter(file -> file.toString().contains(part))
        .findAny();
  }

  private static byte[] bytes(int size) {
    byte[] bytes = new byte[size];
    new Random(size).nextBytes(bytes);
    return bytes;
  }
}
