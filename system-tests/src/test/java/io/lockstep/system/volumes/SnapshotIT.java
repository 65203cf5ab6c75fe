package io.lockstep.system.volumes;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.core.Promises;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.LiveTree;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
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
import java.util.concurrent.atomic.LongAccumulator;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;

/** Tests snapshots of a volume that programs change on two mounts (P16). */
@Timeout(Await.TEST_SECONDS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@SharedCluster
@Order(Integer.MAX_VALUE) // Last, because a long run replaces the storage daemons.
@Needs(FUSE)
class SnapshotIT extends ClusterCase {
  private static final int FILES = 20;
  private static final int MIB = 1 << 20;
  private static final int CUTS = 3;

  /** A snapshot holds writers up for less than 1 s. */
  private static final long PAUSE_MS = 1_000;

  /** So many storage daemons are lost and replaced between two reverts: 3 = all. */
  private static final int REBUILDS = Integer.getInteger("snapshots.rebuilds", 0);

  private static Path here;
  private static Path there;

  @BeforeAll
  static void start() throws Exception {
    here = own(mounted(TestCluster.MOUNT));
    there = own(mounted("mount-b"));
  }

  private static void snapshot(String action, String name) throws Exception {
    long beganNs = System.nanoTime();
    succeeds("snapshot", action, VOLUME, name);
    long ms = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - beganNs);
    System.out.println("snapshot " + action + " " + name + ": " + ms + " ms");
  }

  private static Path in(Path mount, String snapshot) {
    return mount.resolve(".snapshots").resolve(snapshot);
  }

  /** Returns the directory of this class, as a snapshot has it. */
  private static Path frozen(Path own, String snapshot) {
    return in(own.getParent(), snapshot).resolve(own.getFileName());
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
    String inodes =
        TestCluster.shell("find \"$@\" -printf '%i\\n'", tree, frozen(here, "full") + "/tree");
    assertThat(inodes.lines().map(Double::valueOf))
        .as("as JavaScript sees them")
        .doesNotHaveDuplicates();
    snapshot("create", "changed");
    TestCluster.shell("rm -r \"$1\"", here.resolve("tree"));
    isAsTheModel("full", model);
    assertThat(frozen(there, "changed").resolve("tree/d2/moved/f1")).exists();
    assertThat(Files.readAllBytes(frozen(here, "changed").resolve("tree/large")))
        .isNotEqualTo(large)
        .hasSize(large.length);

    assertThatThrownBy(() -> Files.write(frozen(here, "full").resolve("tree/new"), new byte[1]))
        .isInstanceOf(FileSystemException.class)
        .hasMessageContaining("Read-only");
    provesEqual();
    snapshot("delete", "full");
    assertThat(in(here.getParent(), "full")).doesNotExist();
    snapshot("delete", "changed");
  }

  @Test
  void diffShowsRenamesAndChangedBytes() throws Exception {
    Path top = Files.createDirectory(here.resolve("diff"));
    script(top, "mkdir -p tree/in; touch tree/in/f gone linked; head -c 3M /dev/urandom >image");
    snapshot("create", "one");
    script(
        top,
        """
        mkdir new; mv tree new/moved; rm gone; ln linked more
        echo text | dd of=image bs=1M seek=1 conv=notrunc; fallocate -p -o 8K -l 8K image
        """);
    snapshot("create", "two");
    String own = "/" + here.getFileName() + "/diff";

    Said both = cluster.ask("snapshot", "diff", VOLUME, "one", "two", "--renames", "--bytes");
    assertThat(both.err()).isEmpty();
    assertThat(both.out().replace(own, "D").replaceAll(" +", " ").lines())
        .containsExactly(
            "changed D",
            "removed D/gone",
            "changed 12.0 KiB D/image",
            "changed 0 B D/linked",
            "added D/more",
            "added D/new",
            "renamed D/tree -> D/new/moved");
    assertThat(
            cluster
                .ask("snapshot", "diff", VOLUME, "two", "one", "--bytes", "--output", "json")
                .out())
        .contains("\"changedBytes\" : 12288", own + "/new/moved/in/f");
    assertThat(cluster.ask("snapshot", "diff", VOLUME, "two", "one", "--renames").err())
        .contains("name the older one first");
    assertThat(cluster.ask("snapshot", "diff", VOLUME, "one", "--bytes").exitCode()).isEqualTo(2);
    snapshot("delete", "one");
    snapshot("delete", "two");
  }

  private static void isAsTheModel(String snapshot, Path model) throws IOException {
    for (Path mount : new Path[] {here, there}) {
      String difference =
          TestCluster.shell(
              "diff -r --no-dereference \"$1\" \"$2\" && echo same",
              model,
              frozen(mount, snapshot).resolve("tree"));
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
    LongAccumulator longestNs = new LongAccumulator(Math::max, 0);
    AtomicReference<Throwable> failure = new AtomicReference<>();
    Thread writer =
        new Thread(
            () -> {
              try {
                for (long n = 1; !ends.get(); n++) {
                  long beganNs = System.nanoTime();
                  write(here.resolve("first"), 0, number(n));
                  write(there.resolve("second"), 0, number(n));
                  longestNs.accumulate(System.nanoTime() - beganNs);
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
        Await.until("writes go on", () -> written.get() > before + 3);
        long least = written.get();
        snapshot("create", "cut-" + i);
        long first = number(frozen(there, "cut-" + i).resolve("first"));
        long second = number(frozen(here, "cut-" + i).resolve("second"));
        System.out.println("cut " + i + " has " + first + " and " + second);
        assertThat(second).isBetween(least, first);
        assertThat(first).isLessThanOrEqualTo(second + 1);
      }
    } finally {
      ends.set(true);
      writer.join(Await.DEADLINE.toMillis());
    }
    assertThat(failure.get()).isNull();
    long pauseMs = TimeUnit.NANOSECONDS.toMillis(longestNs.get());
    Promises.within("the longest pair of writes", PAUSE_MS, pauseMs);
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
  @Tag("soak")
  void daemonThatDiesWhileAFileIsCopiedChangesNothing() throws Exception {
    byte[] old = new byte[16 * MIB];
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
    writer.join(Await.DEADLINE.toMillis());
    assertThat(writer.isAlive()).isFalse();
    assertThat(Files.readAllBytes(frozen(there, "before").resolve("big"))).isEqualTo(old);
    cluster.startStorage(2);
    cluster.ready(TestCluster.storage(2));
    cluster.awaitInStep();
    assertThat(Files.readAllBytes(frozen(there, "before").resolve("big"))).isEqualTo(old);
    provesEqual();
    snapshot("delete", "before");
  }

  @Test
  @Tag("long")
  void cloneSharesBlocksAndOutlivesItsOrigin() throws Exception {
    cluster.createVolume("origin", 3);
    Path top = cluster.mount("mount-origin", "origin");
    String cut =
        change(top, "mkdir d; seq 999999 >d/a; ln d/a b; seq 99999 >c; seq 5 >e; ln -s c l");
    succeeds("snapshot", "create", "origin", "s");
    String later = change(top, "seq 7 >>c; rm e; sync -d c");

    Said made = succeeds("snapshot", "clone", "origin", "s", "twin", "--output=json");
    assertThat(made.json().path("state").asString()).isEqualTo("LIVE");
    assertThat(largeLayersWithTwoNames()).as("links to d/a").isEqualTo(6);
    Said refused = cluster.ask("snapshot", "clone", "origin", "s", "twin");
    assertThat(refused.exitCode()).isEqualTo(1);
    assertThat(refused.err()).contains("there is a volume named 'twin' already");

    Path twin = cluster.mount("mount-twin", "twin");
    assertThat(change(twin, "true")).isEqualTo(cut);
    String own = change(twin, "seq 3 | dd of=b conv=notrunc,fsync seek=9 status=none; rm c");
    assertThat(change(top, "true")).isEqualTo(later);
    unmount();
    succeeds("volume", "delete", "origin", "--force", "--now");
    Await.until(
        "the origin is gone",
        () -> {
          String volumes = cluster.ask("volume", "list").out();
          return volumes.contains("twin") && !volumes.contains("origin");
        });
    assertThat(change(twin, "dd if=b iflag=nocache count=0 status=none")).isEqualTo(own);
    unmount("mount-twin");
    succeeds("volume", "check", "twin");
    succeeds("volume", "delete", "twin", "--force", "--now");
  }

  private static long largeLayersWithTwoNames() throws IOException {
    long count = 0;
    for (int number = 1; number <= 3; number++) {
      count +=
          LiveTree.files(cluster.directory().data(TestCluster.storage(number))).stream()
              .filter(file -> file.path().toString().contains("/layers/"))
              .filter(file -> file.size() > 6 * MIB && file.links() == 2)
              .count();
    }
    return count;
  }

  /**
   * Two branches of one volume, each read back through a mount after a revert to it. In the gate,
   * WaysBackIT reverts and goes forward again.
   */
  @Order(Integer.MAX_VALUE) // The other tests need the first daemons.
  @Test
  @Tag("soak")
  void revertGoesBackAndForwardAgain() throws Exception {
    String volume = "branches";
    cluster.createVolume(volume, 3);
    Path top = cluster.mount("mount-origin", volume);
    String first = change(top, "mkdir d; seq 99999 >d/a; ln d/a b; seq 9 >c; seq 5 >e; ln -s c l");
    succeeds("snapshot", "create", volume, "first");
    String second = change(top, "seq 7 >>b; rm -r d c l; mv e f; chmod 600 f; seq 3 >new");
    succeeds("snapshot", "create", volume, "second");
    Said info = succeeds("snapshot", "info", volume, "first", "--output=json");
    assertThat(info.json().path("keptFiles").asLong()).isPositive();
    Said refused = cluster.ask("snapshot", "revert", volume, "first");
    assertThat(refused.exitCode()).isEqualTo(1);
    assertThat(refused.err()).contains("is mounted on");

    revertAndMount(volume, "first");
    assertThat(change(top, "true")).isEqualTo(first);
    assertThat(change(top, "seq 4 >>b; seq 4 >>e; sync -d b e")).isNotEqualTo(first);
    assertThat(change(in(top, "first"), "true")).isEqualTo(first);
    succeeds("snapshot", "delete", volume, "first");
    for (int lost = 1; lost <= REBUILDS; lost++) {
      revertWithoutAndReplace(volume, "second", lost);
      assertThat(change(top, "true")).isEqualTo(second);
    }
    revertAndMount(volume, "second");
    assertThat(change(top, "true")).isEqualTo(second);
    unmount();
    succeeds("volume", "delete", volume, "--force", "--now");
  }

  private static void revertAndMount(String volume, String snapshot) throws Exception {
    unmount();
    succeeds("snapshot", "revert", volume, snapshot);
    cluster.mount("mount-origin", volume);
  }

  private static void revertWithoutAndReplace(String volume, String snapshot, int lost)
      throws Exception {
    String successor = TestCluster.storage(lost + 3);
    cluster.startStorage(lost + 3);
    cluster.ready(successor);
    cluster.kill(TestCluster.storage(lost));
    revertAndMount(volume, snapshot);
    succeeds("storage", "replace", TestCluster.storage(lost), successor);
    cluster.awaitRest();
    succeeds("volume", "check", volume);
  }

  private static void unmount() throws Exception {
    unmount("mount-origin");
  }

  private static void unmount(String mount) throws Exception {
    cluster.stop(mount);
    Await.until(
        "the session ends",
        () -> {
          String status = cluster.ask("cluster", "status").out();
          return status.contains(VOLUME) && !status.contains(mount + "-point");
        });
  }

  private static Said succeeds(String... words) {
    Said said = cluster.ask(words);
    assertThat(said.exitCode()).as(said.out() + said.err()).isZero();
    return said;
  }

  /** Runs commands in a directory. Returns the attributes and checksums of all that is in it. */
  private static String change(Path directory, String commands) throws IOException {
    String manifest = "find . -mindepth 1 -printf '%p %M %n %s %l\\n' -type f -exec cksum {} +";
    return TestCluster.shell("cd \"$1\"; " + commands + "; " + manifest + " | sort", directory);
  }
}
