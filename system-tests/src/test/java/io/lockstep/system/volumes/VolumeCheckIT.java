package io.lockstep.system.volumes;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.LiveTree;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/**
 * Tests that {@code volume check} finds damage on the disk of one member, and names the file and
 * the offset.
 */
@Tag("long")
@Needs(FUSE)
class VolumeCheckIT extends ClusterCase {
  private static final int[] SIZES = {300_000, 9_000_000, 700_000};

  private static final long SPARSE_BYTES = 3L << 30;

  private Path mountPoint;

  @BeforeEach
  void start() throws Exception {
    start("check", 3);
    mountPoint = cluster.mount(TestCluster.MOUNT, VOLUME);
    Files.createDirectory(mountPoint.resolve("d"));
    for (int i = 0; i < SIZES.length; i++) {
      byte[] bytes = new byte[SIZES[i]];
      new Random(i).nextBytes(bytes);
      Files.write(mountPoint.resolve("d").resolve("file" + i), bytes);
    }
    Files.createFile(mountPoint.resolve("empty"));
    try (RandomAccessFile sparse =
        new RandomAccessFile(mountPoint.resolve("sparse").toFile(), "rw")) {
      sparse.seek(SPARSE_BYTES - 1);
      sparse.write(1);
    }
    cluster.stop(TestCluster.MOUNT);
    cluster.awaitInStep();
  }

  @Test
  void damageIsNamedAndAnEqualVolumeIsEqual() throws Exception {
    Said equal = check();
    assertThat(equal.exitCode()).as(equal.out() + equal.err()).isZero();
    assertThat(equal.json().get(0).path("verdict").asString()).isEqualTo("EQUAL");
    assertThat(equal.json().get(0).path("files").asInt()).isEqualTo(SIZES.length + 2);

    int member = cluster.memberOn(2).path("member").asInt();
    Path big = object(2, SIZES[1]);
    flip(big, 5_000_000);
    named(member, "file1", 5_000_000 / 4096 * 4096);
    flip(big, 5_000_000);
    assertThat(check().exitCode()).isZero();

    flip(object(2, SPARSE_BYTES), 2_000_000_000);
    named(member, "sparse", 2_000_000_000 / 4096 * 4096);
    flip(object(2, SPARSE_BYTES), 2_000_000_000);

    byte[] whole = Files.readAllBytes(big);
    try (RandomAccessFile file = new RandomAccessFile(big.toFile(), "rw")) {
      file.setLength(8_192);
    }
    named(member, "file1", 8_192);
    Files.write(big, whole);

    Path other = object(2, SIZES[2]);
    byte[] otherWhole = Files.readAllBytes(other);
    Files.write(big, otherWhole);
    Files.write(other, whole);
    named(member, "file1", -2);
    named(member, "file2", -2);
    Files.write(big, whole);
    Files.write(other, otherWhole);
    assertThat(check().exitCode()).isZero();

    Files.delete(other);
    named(member, "file2", -1);
    repairedFromTheOthers(big);
    sameDamageEverywhereFailsTheRepair();
    lastReplicaHasAllThatAnyHad();
  }

  /** One block is wrong everywhere already, and each disk gets another wrong one. */
  private void lastReplicaHasAllThatAnyHad() throws Exception {
    byte[] right = Files.readAllBytes(object(1, SIZES[0]));
    for (int storage = 1; storage <= 3; storage++) {
      flip(object(storage, SIZES[0]), storage * 50_000L);
    }
    assertThat(cluster.ask("volume", "set", VOLUME, "--replicas=1").err())
        .contains("when a scrub has found the others whole");
    Await.until(
        "the damage holds the replicas",
        () -> cluster.ask("heal", "status").err().contains("that it could not repair"));
    assertThat(cluster.ask("doctor").out()).contains("keeps its surplus replicas", "file1");
    assertThat(members()).hasSize(3);

    flip(object(1, SIZES[1]), 7_000_000);
    Await.until("one replica is left", () -> members().size() == 1);
    Said scrub = cluster.ask("scrub", VOLUME);
    assertThat(scrub.exitCode()).as(scrub.out() + scrub.err()).isZero();
    int last = Integer.parseInt(members().get(0).path("name").asString().replace("storage-", ""));
    assertThat(object(last, SIZES[0])).hasBinaryContent(right);
  }

  private JsonNode members() throws Exception {
    return cluster.ask("heal", "status", "--output=json").json().path("members");
  }

  private void sameDamageEverywhereFailsTheRepair() throws Exception {
    for (int storage = 1; storage <= 3; storage++) {
      flip(object(storage, SIZES[1]), 7_000_000);
    }
    Said check = cluster.ask("volume", "check", VOLUME, "--repair");
    assertThat(check.exitCode()).as(check.out() + check.err()).isEqualTo(1);
    assertThat(check.err()).contains("no other member in step has the right bytes");
  }

  /** One file is missing, and one has a wrong bit. */
  private void repairedFromTheOthers(Path big) throws Exception {
    flip(big, 5_000_000);
    Said scrub = cluster.ask("scrub", TestCluster.storage(2), "--output=json");
    assertThat(scrub.exitCode()).as(scrub.out() + scrub.err()).isZero();
    assertThat(scrub.json().get(0).path("repaired").asInt()).isEqualTo(2);
    flip(big, 6_000_000);
    Said check = cluster.ask("volume", "check", VOLUME, "--repair", "--output=json");
    assertThat(check.exitCode()).as(check.out() + check.err()).isZero();
    assertThat(cluster.ask("storage", "quarantine").exitCode()).isZero();
  }

  private Said check() throws Exception {
    return cluster.ask("volume", "check", VOLUME, "--output=json");
  }

  /**
   * Checks that {@code volume check} fails and names this member, this file and this offset.
   *
   * @param offset -2 = any
   */
  private void named(int member, String file, long offset) throws Exception {
    Said said = check();
    assertThat(said.exitCode()).as(said.out() + said.err()).isEqualTo(1);
    List<JsonNode> matching = new ArrayList<>();
    for (JsonNode difference : said.json().get(0).path("differences")) {
      assertThat(difference.path("member").asInt()).as(difference.toString()).isEqualTo(member);
      if (difference.path("file").asString().endsWith(file)
          && (offset == -2 || difference.path("offset").asLong() == offset)) {
        matching.add(difference);
      }
    }
    assertThat(matching).as(said.out()).isNotEmpty();
  }

  private static void flip(Path object, long offset) throws IOException {
    try (RandomAccessFile file = new RandomAccessFile(object.toFile(), "rw")) {
      file.seek(offset);
      int old = file.read();
      file.seek(offset);
      file.write(old ^ 0x10);
    }
  }

  /** Returns the file in the daemon's directory that has this size. */
  private Path object(int storage, long size) throws IOException {
    List<LiveTree.Found> found =
        LiveTree.files(cluster.directory().data(TestCluster.storage(storage))).stream()
            .filter(file -> file.size() == size)
            .toList();
    assertThat(found).as("objects of " + size + " bytes").hasSize(1);
    return found.get(0).path();
  }
}
