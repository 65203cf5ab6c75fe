package io.lockstep.system.commands;

import static io.lockstep.core.Need.FUSE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.SharedCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/** Tests {@code lockstep lock list|dump|clear} on two real mounts. */
@SharedCluster
@Order(SharedCluster.EARLY + 3) // It counts the mounts.
@Needs(FUSE)
class LockCommandIT extends ClusterCase {
  private Path here;
  private Path there;

  @BeforeEach
  void start() throws Exception {
    here = own(mounted(TestCluster.MOUNT));
    there = own(mounted("mount-b"));
  }

  private static void write(FileChannel to, String text) throws IOException {
    to.write(ByteBuffer.wrap(text.getBytes(UTF_8)), 0);
  }

  private JsonNode json(String... words) throws Exception {
    Said said = cluster.ask(words);
    assertThat(said.exitCode()).as(said.err()).isZero();
    return said.json();
  }

  private static List<JsonNode> of(JsonNode rows, long inode) {
    List<JsonNode> found = new ArrayList<>();
    for (JsonNode row : rows) {
      if (row.path("inode").asLong() == inode) {
        found.add(row);
      }
    }
    return found;
  }

  private static JsonNode exclusive(JsonNode rows, long inode) {
    List<JsonNode> leases = of(rows, inode);
    assertThat(leases).hasSize(1);
    assertThat(leases.get(0).path("mode").asString()).isEqualTo("EXCLUSIVE");
    return leases.get(0);
  }

  private static FileChannel open(Path mount, String name) throws IOException {
    return FileChannel.open(
        mount.resolve(name), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
  }

  private static boolean has(JsonNode rows, JsonNode session) {
    for (JsonNode row : rows) {
      if (row.path("session").asLong() == session.asLong()) {
        return true;
      }
    }
    return false;
  }

  @Test
  void listDumpAndClearOfWhatAMountHolds() throws Exception {
    try (FileChannel open = open(here, "leased");
        FileChannel locked = open(here, "cleared");
        FileChannel other = open(there, "cleared")) {
      assertThat(locked.lock(0, 1, false)).isNotNull();
      assertThat(other.tryLock(0, 1, false)).isNull();
      boolean leaseCleared;
      Busy busy = new Busy(open);
      try {
        long inode = (long) Files.getAttribute(here.resolve("leased"), "unix:ino");
        JsonNode lease = shownOnBothSides(inode);
        JsonNode directories = json("lock", "list", "--output=json").path("directories");
        assertThat(has(directories, lease.path("session"))).as("%s", directories).isTrue();
        // A write that meets the clearing may fail by itself, before the loss is reported.
        busy.stop();
        assertThat(busy.failure.get()).isNull();
        JsonNode cleared =
            json("lock", "clear", "--output=json", "--client=" + lease.path("session").asString());
        assertThat(exclusive(cleared.path("leases"), inode).path("lease"))
            .isEqualTo(lease.path("lease"));
        assertThat(has(cleared.path("directories"), lease.path("session"))).isTrue();
        long lockedInode = (long) Files.getAttribute(here.resolve("cleared"), "unix:ino");
        leaseCleared = !of(cleared.path("leases"), lockedInode).isEmpty();
      } finally {
        busy.stop();
      }
      // The other mount can read only when the cleared lease has ended everywhere.
      assertThat(Files.readString(there.resolve("leased"))).isIn("", "lost");
      lockIsLostAndTold(locked, other, leaseCleared);
      assertThatThrownBy(() -> write(open, "told")).hasMessageContaining("Input/output error");
      write(open, "kept");
      assertThatThrownBy(() -> open.force(true)).hasMessageContaining("Input/output error");
      open.force(true);
    }
    assertThat(Files.readString(there.resolve("leased"))).isEqualTo("kept");
    for (JsonNode row : json("lock", "list", "--output=json").path("leases")) {
      assertThat(row.path("state").asString()).isNotEqualTo("SETTLING");
    }
  }

  /**
   * Checks that a descriptor whose lock was cleared returns EIO until it has asked for a lock
   * again. If the lease of its file was cleared, too, the next write that reaches the mount reports
   * that.
   */
  private void lockIsLostAndTold(FileChannel locked, FileChannel other, boolean leaseCleared)
      throws IOException {
    other.lock(0, 1, false).release();
    assertThatThrownBy(() -> write(locked, "x")).hasMessageContaining("Input/output error");
    assertThatThrownBy(() -> write(locked, "x")).hasMessageContaining("Input/output error");
    assertThatThrownBy(() -> locked.lock(1, 1, false)).hasMessageContaining("Input/output error");
    assertThatThrownBy(() -> Files.delete(here.resolve("leased")))
        .as("a clean-up under the lost lock")
        .hasMessageContaining("Input/output error");
    assertThat(locked.lock(2, 1, false)).isNotNull();
    assertThat(other.tryLock(2, 1, false)).isNull();
    if (leaseCleared) {
      assertThatThrownBy(() -> write(locked, "x")).hasMessageContaining("Input/output error");
    }
    write(locked, "mine again");
  }

  /** Keeps the lease of a file from going idle while a slow machine runs commands. */
  private static final class Busy {
    final AtomicReference<IOException> failure = new AtomicReference<>();
    private final ScheduledExecutorService writer = Executors.newSingleThreadScheduledExecutor();

    Busy(FileChannel file) throws IOException {
      write(file, "lost");
      writer.scheduleWithFixedDelay(() -> writeAgain(file), 200, 200, TimeUnit.MILLISECONDS);
    }

    private void writeAgain(FileChannel file) {
      try {
        if (failure.get() == null) {
          write(file, "lost");
        }
      } catch (IOException e) {
        failure.set(e);
      }
    }

    void stop() throws InterruptedException {
      writer.shutdown();
      assertThat(writer.awaitTermination(Await.DEADLINE.toSeconds(), TimeUnit.SECONDS)).isTrue();
    }
  }

  /**
   * Checks that {@code lock list} and {@code lock dump} both show the lease of the file that is
   * written all the time.
   */
  private JsonNode shownOnBothSides(long inode) throws Exception {
    JsonNode lease = exclusive(json("lock", "list", "--output=json").path("leases"), inode);
    assertThat(lease.path("mountPoint").asString()).isEqualTo(here.getParent().toString());
    assertThat(lease.path("pid").asLong()).isEqualTo(cluster.process(TestCluster.MOUNT).pid());
    assertThat(lease.path("volume").asString()).isEqualTo("demo");
    assertThat(lease.path("file").asString()).isEqualTo("/LockCommandIT/leased");
    assertThat(lease.path("owners").asInt()).isEqualTo(1);
    assertThat(lease.path("token").asString()).isNotEqualTo("0.0");

    JsonNode dump = json("lock", "dump", "--output=json");
    assertThat(dump.path("mounts")).hasSize(2);
    for (JsonNode mount : dump.path("mounts")) {
      assertThat(mount.path("problem").asString()).isEmpty();
      boolean holder = mount.path("session").asLong() == lease.path("session").asLong();
      List<JsonNode> locks = of(mount.path("locks"), inode);
      assertThat(locks).hasSize(holder ? 1 : 0);
      if (holder) {
        JsonNode lock = locks.get(0);
        assertThat(lock.path("lease").asLong()).isEqualTo(lease.path("lease").asLong());
        assertThat(lock.path("token").asString()).isEqualTo(lease.path("token").asString());
        boolean owned = !lock.path("owners").isEmpty();
        assertThat(owned || lock.path("timer").asBoolean() || lock.path("release").asBoolean())
            .as("held without owners, timer or release: " + lock)
            .isTrue();
      }
    }
    assertThat(cluster.ask("lock", "dump").out())
        .contains("FILE", "/LockCommandIT/leased", here.getParent().toString());
    return lease;
  }
}
