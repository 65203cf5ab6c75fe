package io.lockstep.tools.it;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.tools.it.TestCluster.Said;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests snapshots of a volume that programs change on two mounts (P16). */
@Timeout(value = 5, unit = TimeUnit.MINUTES)
class SnapshotIT extends ClusterCase {
  private static final int FILES = 40;
  private static final int MIB = 1 << 20;
  private static final int CUTS = 5;

  private static Path here;
  private static Path there;

  @BeforeAll
  static void start() throws Exception {
    start("snapshots", 3);
    here = cluster.mount("mount-a", VOLUME);
    there = cluster.mount("mount-b", VOLUME);
  }

  private static void snapshot(String action, String name) throws Exception {
    long beganNs = System.nanoTime();
    Said said = cluster.lockstep("snapshot", action, VOLUME, name);
    assertThat(said.exitCode()).as(said.err()).isZero();
    long ms = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - beganNs);
    System.out.println("snapshot " + action + " " + name + ": " + ms + " ms");
  }

  private static Path in(Path mount, String snapshot) {
    return mount.resolve(".snapshots").resolve(snapshot);
  }

  private static void write(Path file, long offset, byte[] bytes) throws IOException {
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap(bytes), offset);
    }
  }

  @Test
  void everyFileStaysAsItWas() throws Exception {
    Path tree = here.resolve("tree");
    Path model = Files.createDirectories(cluster.top().resolve("model"));
    Random random = new Random(5);
    for (int i = 0; i < FILES; i++) {
      byte[] bytes = new byte[random.nextInt(300_000)];
      random.nextBytes(bytes);
      Path directory = Files.createDirectories(tree.resolve("d" + i % 7));
      Files.write(directory.resolve("f" + i), bytes);
    }
    byte[] large = new byte[9 * MIB];
    random.nextBytes(large);
    Files.write(tree.resolve("large"), large);
    Files.createSymbolicLink(tree.resolve("link"), Path.of("d1/f1"));
    TestCluster.shell("cp -a \"$1/.\" \"$2\"", tree, model);

    snapshot("create", "full");
    for (int i = 0; i < FILES; i += 2) {
      Path file = there.resolve("tree/d" + i % 7 + "/f" + i);
      write(file, random.nextInt(1000), new byte[2000]);
    }
    write(there.resolve("tree/large"), 5 * MIB, new byte[MIB]);
    Files.move(there.resolve("tree/d1"), there.resolve("tree/d2/moved"));
    isAsTheModel("full", model);
    snapshot("create", "changed");
    TestCluster.shell("rm -r \"$1\"", here.resolve("tree"));
    isAsTheModel("full", model);
    assertThat(in(there, "changed").resolve("tree/d2/moved/f1")).exists();
    assertThat(Files.readAllBytes(in(here, "changed").resolve("tree/large")))
        .isNotEqualTo(large)
        .hasSize(large.length);

    assertThatThrownBy(() -> Files.write(in(here, "full").resolve("tree/new"), new byte[1]))
        .isInstanceOf(FileSystemException.class)
        .hasMessageContaining("Read-only");
    provesEqual();
    snapshot("delete", "full");
    assertThat(in(here, "full")).doesNotExist();
    snapshot("delete", "changed");
  }

  private static void isAsTheModel(String snapshot, Path model) throws IOException {
    for (Path mount : new Path[] {here, there}) {
      String difference =
          TestCluster.shell(
              "diff -r --no-dereference \"$1\" \"$2\" && echo same",
              model,
              in(mount, snapshot).resolve("tree"));
      assertThat(difference.trim()).isEqualTo("same");
    }
  }

  /**
   * Each number goes into one file, then into another one through the other mount. So the first
   * file is never behind the second one, and at most one number ahead.
   */
  @Test
  void laterWriteIsNeverThereWithoutTheEarlierOne() throws Exception {
    Files.write(here.resolve("first"), number(0));
    Files.write(here.resolve("second"), number(0));
    AtomicBoolean ends = new AtomicBoolean();
    AtomicLong written = new AtomicLong();
    AtomicReference<Throwable> failure = new AtomicReference<>();
    Thread writer =
        new Thread(
            () -> {
              try {
                for (long n = 1; !ends.get(); n++) {
                  write(here.resolve("first"), 0, number(n));
                  write(there.resolve("second"), 0, number(n));
                  written.set(n);
                }
              } catch (IOException | RuntimeException e) {
                failure.set(e);
              }
            },
            "writer");
    writer.start();
    try {
      for (int i = 1; i <= CUTS; i++) {
        long before = written.get();
        cluster.eventually("writes go on", 60, () -> written.get() > before + 3);
        long least = written.get();
        snapshot("create", "cut-" + i);
        long first = number(in(there, "cut-" + i).resolve("first"));
        long second = number(in(here, "cut-" + i).resolve("second"));
        System.out.println("cut " + i + " has " + first + " and " + second);
        assertThat(second).isBetween(least, first);
        assertThat(first).isLessThanOrEqualTo(second + 1);
      }
    } finally {
      ends.set(true);
      writer.join(TimeUnit.SECONDS.toMillis(60));
    }
    assertThat(failure.get()).isNull();
    for (int i = 1; i <= CUTS; i++) {
      snapshot("delete", "cut-" + i);
    }
  }

  private static byte[] number(long n) {
    return ByteBuffer.allocate(Long.BYTES).putLong(n).array();
  }

  private static long number(Path file) throws IOException {
    return ByteBuffer.wrap(Files.readAllBytes(file)).getLong();
  }

  /** The copy is made again by the members that are left, and the third one heals it. */
  @Test
  void daemonThatDiesWhileAFileIsCopiedChangesNothing() throws Exception {
    byte[] old = new byte[64 * MIB];
    new Random(9).nextBytes(old);
    Path file = here.resolve("big");
    Files.write(file, old);
    snapshot("create", "before");
    Thread writer =
        new Thread(
            () -> {
              try {
                write(file, 0, new byte[MIB]);
              } catch (IOException e) {
                throw new UncheckedIOException(e);
              }
            },
            "first-writer");
    // Sharing is quick. A daemon that hangs keeps the copy from ending before the kill.
    cluster.freeze(TestCluster.storage(2));
    writer.start();
    assertThat(writer.isAlive()).as("the first write waits when the daemon dies").isTrue();
    cluster.kill(TestCluster.storage(2));
    writer.join(TimeUnit.SECONDS.toMillis(60));
    assertThat(writer.isAlive()).isFalse();
    assertThat(Files.readAllBytes(in(there, "before").resolve("big"))).isEqualTo(old);
    cluster.startStorage(2);
    cluster.ready(TestCluster.storage(2));
    cluster.eventually("heal ends by itself", 60, cluster::isClean);
    assertThat(Files.readAllBytes(in(there, "before").resolve("big"))).isEqualTo(old);
    provesEqual();
    snapshot("delete", "before");
  }
}
