package io.lockstep.system.names;

import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Needs;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.DiskFaults;
import io.lockstep.system.rig.PowerDisks;
import io.lockstep.system.rig.TestCluster;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Cuts the power of all daemons while small synced files are at each stage between row and file
 * (P35). Any later sync of the database would hide a missing one, so there are several cuts.
 * Outside the soak, InlineCrashTest simulates this.
 */
@Tag("soak")
@Needs({ROOT, FUSE, LOOP_DEVICES})
class PowerUnderSavesIT extends ClusterCase {
  private static final int MEMBERS = 2;
  private static final int SMALL = 3000;
  private static final List<String> DAEMONS =
      List.of(TestCluster.MASTER, TestCluster.storage(1), TestCluster.storage(2));

  /** The last bytes that were synced. */
  private final Map<String, byte[]> promised = new HashMap<>();

  private final Map<String, Long> inodes = new HashMap<>();
  private final Random random = new Random(1);
  private PowerDisks disks;
  private DiskFaults faults;
  private Path point;

  @BeforeEach
  void start() throws Exception {
    cluster = TestCluster.empty("saves");
    disks = new PowerDisks(cluster.directory(), DAEMONS, 2L << 30);
    cluster.closes(disks);
    faults = DiskFaults.build(cluster.top());
    cluster.setEnvironment(
        TestCluster.storage(1),
        Map.of("LD_PRELOAD", faults.shim().toString(), "DISK_FAULTS", faults.control().toString()));
    startDaemons();
    cluster.createVolume(VOLUME, MEMBERS);
    point = cluster.mount(TestCluster.MOUNT, VOLUME);
  }

  @Test
  void syncedBytesSurviveAtEachStage() throws Exception {
    saveAsRow("written out");
    saveAsRow("changed as a file");
    saveAsRow("replaced file");
    saveAsRow("drafted");
    // On this member, the file stays unsynced beside its row.
    faults.begin(DiskFaults.Call.SYNC, Posix.EIO, cluster.top(), objectName("drafted"));
    Await.until("the rows are written out", () -> faults.hits() > 0 && areAllFiles());
    replace("replaced file");
    Await.until(
        "a change goes to the file",
        () -> {
          write("changed as a file", SMALL);
          return isFile("changed as a file");
        });
    saveAsRow("born");
    cutPower("born", "replaced file");

    saveAsRow("replaced row");
    replace("replaced row");
    saveAsRow("changed");
    write("changed", 2 * SMALL);
    cutPower("changed", "replaced row");

    saveAsRow("outgrown");
    write("outgrown", 10 * SMALL);
    assertThat(isFile("outgrown")).isTrue();
    cutPower();
    provesEqual();
  }

  private void write(String name, int size) throws IOException {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    try (RandomAccessFile file = new RandomAccessFile(point.resolve(name).toFile(), "rw")) {
      file.write(bytes);
      file.getFD().sync();
    }
    promised.put(name, bytes);
  }

  /** On a busy machine, the mount may send the bytes before the fsync, and they get a file. */
  private void saveAsRow(String name) throws IOException {
    for (int i = 0; i < 20; i++) {
      write(name, SMALL);
      inodes.put(name, (Long) Files.getAttribute(point.resolve(name), "unix:ino"));
      if (objectFiles(name).isEmpty()) {
        return;
      }
      Files.delete(point.resolve(name));
    }
    throw new AssertionError("INCONCLUSIVE: " + name + " does not begin as a row");
  }

  private void replace(String name) throws IOException {
    saveAsRow("new");
    Files.move(point.resolve("new"), point.resolve(name), StandardCopyOption.ATOMIC_MOVE);
    promised.put(name, promised.remove("new"));
    inodes.put(name, inodes.remove("new"));
  }

  private String objectName(String name) {
    long inode = inodes.get(name);
    return "objects/%02x/%016x.0".formatted(inode & 0xff, inode);
  }

  private List<Path> objectFiles(String name) throws IOException {
    List<Path> replicas = new ArrayList<>();
    for (int i = 1; i <= MEMBERS; i++) {
      replicas.addAll(
          DurableFiles.list(cluster.directory().data(TestCluster.storage(i)).resolve("replicas")));
    }
    return replicas.stream()
        .map(each -> each.resolve(objectName(name)))
        .filter(Files::exists)
        .toList();
  }

  /** Whether each member has a file with the newest bytes. */
  private boolean isFile(String name) throws IOException {
    int count = 0;
    for (Path file : objectFiles(name)) {
      count += Arrays.equals(Files.readAllBytes(file), promised.get(name)) ? 1 : 0;
    }
    return count == MEMBERS;
  }

  private boolean areAllFiles() throws IOException {
    for (String name : promised.keySet()) {
      if (!isFile(name)) {
        return false;
      }
    }
    return true;
  }

  private static void startDaemons() throws Exception {
    cluster.startMaster();
    for (int i = 1; i <= MEMBERS; i++) {
      cluster.startStorage(i);
    }
    for (String role : DAEMONS) {
      cluster.ready(role);
    }
  }

  /** Starts everything again, and reads all files. */
  private void cutPower(String... stillRows) throws Exception {
    disks.cutPower(cluster, TestCluster.MOUNT);
    disks.restore();
    faults.end();
    for (String name : stillRows) {
      assertThat(objectFiles(name)).as("INCONCLUSIVE: %s was written out", name).isEmpty();
    }
    startDaemons();
    cluster.mount(TestCluster.MOUNT, VOLUME);
    promised.forEach((name, bytes) -> assertThat(point.resolve(name)).hasBinaryContent(bytes));
    cluster.awaitRest();
  }
}
