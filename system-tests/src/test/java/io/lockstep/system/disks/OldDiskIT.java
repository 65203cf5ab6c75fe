package io.lockstep.system.disks;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.TestCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Storage daemons start from old copies of their directories (P30). The gate has OldDiskTest. */
@Tag("soak")
@Timeout(Await.TEST_SECONDS)
@Needs(FUSE)
class OldDiskIT {
  private static final int FILES = 12;

  private static void copyAside(TestCluster cluster, String role) throws Exception {
    cluster.freeze(role);
    TestCluster.shell("cp -a \"$1\" \"$1.old\"", cluster.directory().data(role));
    cluster.resume(role);
  }

  private static void goBack(TestCluster cluster, int number) throws Exception {
    String role = TestCluster.storage(number);
    // The window of docs/rollbacks.md, and time for a busy machine.
    Thread.sleep(10_000);
    cluster.kill(role);
    TestCluster.shell("rm -r \"$1\" && mv \"$1.old\" \"$1\"", cluster.directory().data(role));
    cluster.startStorage(number);
  }

  /** The disk keeps its stamp, as if the writes had taken no time (P55). */
  private static void forgetLastWrites(TestCluster cluster, Path mount) throws Exception {
    String role = TestCluster.storage(2);
    cluster.awaitRest();
    copyAside(cluster, role);
    writeAll(mount, "changed", "newest");
    cluster.awaitRest();

    cluster.kill(role);
    TestCluster.shell(
        "cp \"$1\"/stamp \"$1.old\" && rm -r \"$1\" && mv \"$1.old\" \"$1\"",
        cluster.directory().data(role));
    cluster.startStorage(2);
    cluster.ready(role);

    awaitEqual(cluster);
    assertAll(mount, "changed", "newest");
  }

  private static void writeAll(Path mount, String name, String text) throws IOException {
    for (int i = 0; i < FILES; i++) {
      Files.writeString(
          mount.resolve(name + i),
          text,
          StandardOpenOption.CREATE,
          StandardOpenOption.TRUNCATE_EXISTING,
          StandardOpenOption.SYNC);
    }
  }

  private static void assertAll(Path mount, String name, String text) {
    IntStream.range(0, FILES)
        .parallel()
        .forEach(i -> assertThat(mount.resolve(name + i)).hasContent(text));
  }

  private static void awaitEqual(TestCluster cluster) {
    cluster.awaitInStep();
    TestCluster.Said check = cluster.ask("volume", "check", "v");
    assertThat(check.exitCode()).as(check.out()).isZero();
  }

  @Test
  void oneOfThreeHealsWithoutACommandAndCanBeRebuiltWithOne() throws Exception {
    try (TestCluster cluster = TestCluster.start("old-disk", 3)) {
      cluster.createVolume("v", 3);
      Path mount = cluster.mount("writer", "v");
      writeAll(mount, "changed", "old".repeat(5000));
      Files.writeString(
          mount.resolve("deleted"), "deleted", StandardOpenOption.CREATE, StandardOpenOption.SYNC);
      cluster.awaitRest();
      copyAside(cluster, TestCluster.storage(3));
      Files.delete(mount.resolve("deleted"));
      writeAll(mount, "changed", "new");
      writeAll(mount, "made", "made");

      goBack(cluster, 3);

      Path reader = cluster.mount("reader", "v");
      assertAll(reader, "changed", "new");
      assertAll(reader, "made", "made");
      awaitEqual(cluster);
      assertThat(cluster.ask("events").out()).contains("has started from an old copy");
      assertThat(cluster.ask("storage", "quarantine").out()).contains("do not have this object");
      TestCluster.shell(
          "grep -rqx deleted \"$1\"/quarantine", cluster.directory().data(TestCluster.storage(3)));

      forgetLastWrites(cluster, mount);

      Path first = cluster.directory().data(TestCluster.storage(1));
      Await.until(
          "all rows are written out",
          () ->
              TestCluster.shell("find \"$1\"/replicas -name '*.0'", first).lines().count()
                  == 2 * FILES);
      TestCluster.shell(
          "for f in \"$1\"/replicas/*/objects/*/*.0; do printf XX 1<>\"$f\"; done", first);
      assertThat(cluster.ask("volume", "check", "v").err())
          .contains("lockstep volume rebuild v --on");
      assertThat(cluster.ask("volume", "rebuild", "v", "--on", TestCluster.storage(1)).exitCode())
          .isZero();
      awaitEqual(cluster);
    }
  }

  @Test
  void checkNamesTheFilesThatTheOnlyReplicaLostWithItsLog() throws Exception {
    try (TestCluster cluster = TestCluster.start("cut-log", 1)) {
      cluster.createVolume("v", 1);
      Path mount = cluster.mount("writer", "v");
      Path db = cluster.directory().data(TestCluster.storage(1)).resolve("db");
      writeAll(mount, "kept", "kept");
      String length = TestCluster.shell("stat -c %s \"$1\"/*.log", db).strip();
      writeAll(mount, "lost", "lost");
      cluster.stop("writer");
      cluster.kill(TestCluster.storage(1));

      TestCluster.shell("truncate -s $2 \"$1\"/*.log && rm \"$1\"/SYNCED", db, length);
      cluster.startStorage(1);
      cluster.ready(TestCluster.storage(1));

      Path reader = cluster.mount("reader", "v");
      assertAll(reader, "kept", "kept");
      assertThatIOException()
          .isThrownBy(() -> Files.readString(reader.resolve("lost0")))
          .withMessageContaining("Input/output error");
      TestCluster.Said check = cluster.ask("volume", "check", "v");
      assertThat(check.out() + check.err())
          .contains("/lost0: the object is missing")
          .doesNotContain("/kept");

      Files.delete(reader.resolve("lost1"));
      Files.writeString(reader.resolve("lost1"), "restored");
      assertThat(reader.resolve("lost1")).hasContent("restored");
    }
  }

  @Test
  void onlyReplicaWaitsForTheCommandThatDoctorNames() throws Exception {
    try (TestCluster cluster = TestCluster.start("only-old-disk", 1)) {
      cluster.createVolume("v", 1);
      Path mount = cluster.mount("writer", "v");
      writeAll(mount, "changed", "old");
      copyAside(cluster, TestCluster.storage(1));
      writeAll(mount, "changed", "newer");
      writeAll(mount, "made", "made");
      cluster.stop("writer");

      goBack(cluster, 1);

      Await.until("advice", () -> cluster.ask("doctor").out().contains("volume accept-old v"));
      assertThat(cluster.ask("volume", "info", "v").out()).contains("ERR").doesNotContain("RW");

      TestCluster.Said dry = cluster.ask("volume", "accept-old", "v");
      assertThat(dry.exitCode()).isOne();
      assertThat(dry.out()).contains("would go on from storage-1");
      assertThat(cluster.ask("volume", "accept-old", "v", "--force").exitCode()).isZero();
      cluster.awaitInStep();
      Path reader = cluster.mount("reader", "v");
      assertAll(reader, "changed", "old");
      assertThat(reader.resolve("made0")).doesNotExist();
      assertThat(reader.resolve("lost+found/missing").toFile().list()).hasSize(FILES);
      writeAll(reader, "made", "again");
      assertAll(reader, "made", "again");
    }
  }
}
