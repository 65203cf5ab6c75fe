package io.lockstep.system.files;

import static io.lockstep.core.Need.CONTROL_GROUPS;
import static io.lockstep.core.Need.FUSE;
import static io.lockstep.core.Need.LOOP_DEVICES;
import static io.lockstep.core.Need.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Needs;
import io.lockstep.system.faults.LeaderLosses;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.FaultCluster;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.Threads;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;

/**
 * Two mounts walk a tree and check its names, sizes and bytes, while both change it, and mounts and
 * leaders are killed (P20). Versions only rise, so a read is stale if it shows less than was
 * confirmed before it began.
 */
@Tag("soak")
@Timeout(1_800)
@Needs({ROOT, FUSE, LOOP_DEVICES, CONTROL_GROUPS})
class CheckedReadsIT extends ClusterCase {
  private static final long READS = Long.getLong("checked.reads", 1_000_000);
  private static final int KILLS = 4;
  private static final int MASTERS = 3;
  private static final int DIRECTORIES = 16;
  private static final int FILES = 6;
  private static final int CELLS = 32;
  private static final int CELL_BYTES = 256;
  private static final String MARKER = "marker-";

  private final List<Path> mounts = new ArrayList<>();

  /** A file has its version in each cell, and as many bytes behind the cells. */
  private final AtomicLongArray versions = new AtomicLongArray(DIRECTORIES * FILES);

  /** A directory has its version in the name of its marker. */
  private final AtomicLongArray markers = new AtomicLongArray(DIRECTORIES);

  private final Map<String, LongAdder> checked = new ConcurrentHashMap<>();

  /** Odd while a process is away. */
  private final AtomicLong phase = new AtomicLong();

  private final Threads threads = new Threads();
  private final SplittableRandom random = new SplittableRandom(37);
  private volatile boolean ended;
  private final AtomicInteger lastVersion = new AtomicInteger();

  @Test
  void noReadIsStale() throws Exception {
    startWithTree();
    mounts.forEach(mount -> repeat("reader", 10, () -> walk(mount)));
    // Slowly, so that most changes meet leases and pages that both mounts keep.
    repeat("writer", 250, this::change);
    try {
      for (int kill = 1; kill <= KILLS; kill++) {
        awaitReads(READS * kill / (KILLS + 1));
        kill(kill);
      }
      awaitReads(Math.max(READS, reads() + READS / 10));
    } finally {
      ended = true;
      threads.join();
    }
    System.out.println("checked " + checked + " beside " + lastVersion + " changes");
    JsonNode dump = cluster.ask("lock", "dump", "--output=json").json();
    for (String counter : List.of("files_fetched_ahead", "opens_with_pages", "recalls")) {
      System.out.println(counter + " " + dump.path("mounts").findValues(counter));
      assertThat(dump.path("mounts").findValues(counter))
          .as(counter)
          .hasSize(2)
          .allMatch(count -> count.asLong() > 0);
    }
  }

  private void startWithTree() throws Exception {
    cluster = TestCluster.empty("checked-reads");
    cluster.startMasters(MASTERS);
    cluster.startStorage(1);
    cluster.ready(TestCluster.storage(1));
    cluster.createVolume(VOLUME, 1);
    for (int i = 0; i < 2; i++) {
      mounts.add(cluster.mount(FaultCluster.mountRole(i), VOLUME));
    }
    for (int d = 0; d < DIRECTORIES; d++) {
      Files.createFile(Files.createDirectory(mounts.get(0).resolve("" + d)).resolve(MARKER + 0));
    }
    for (int file = 0; file < versions.length(); file++) {
      Files.createFile(path(mounts.get(0), file));
      write(mounts.get(0), file);
    }
  }

  private void kill(int number) throws Exception {
    phase.incrementAndGet();
    if (number % 2 == 0) {
      cluster.kill(cluster.leader());
      cluster.startMasters(MASTERS);
      LeaderLosses.awaitCaughtUp(cluster);
    } else {
      String role = FaultCluster.mountRole(number / 2 % 2);
      cluster.kill(role);
      cluster.mount(role, VOLUME);
    }
    phase.incrementAndGet();
  }

  private long reads() {
    return checked.values().stream().mapToLong(LongAdder::sum).sum();
  }

  /** Also waits for some changes, because a dead mount holds them up. */
  private void awaitReads(long count) {
    int before = lastVersion.get();
    Await.until(
        count + " reads",
        Duration.ofMinutes(10),
        () -> threads.hasFailed() || (reads() >= count && lastVersion.get() > before + 30));
  }

  /** Errors are allowed only around a kill. */
  private void repeat(String name, int pauseMs, Threads.Work step) {
    threads.start(
        name,
        () -> {
          while (!ended) {
            long before = phase.get();
            try {
              step.run();
            } catch (IOException | UncheckedIOException e) {
              if (before % 2 == 0 && before == phase.get()) {
                throw e;
              }
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(pauseMs));
          }
        });
  }

  private static Path path(Path mount, int file) {
    return mount.resolve(file / FILES + "/" + file);
  }

  private void change() throws IOException {
    Path mount = mounts.get(random.nextInt(2));
    if (random.nextBoolean()) {
      write(mount, random.nextInt(versions.length()));
      return;
    }
    int number = random.nextInt(DIRECTORIES);
    Path directory = mount.resolve("" + number);
    int version = lastVersion.incrementAndGet();
    Files.move(
        directory.resolve(MARKER + marker(list(directory))),
        directory.resolve(MARKER + version),
        StandardCopyOption.ATOMIC_MOVE);
    markers.set(number, version);
  }

  private void write(Path mount, int file) throws IOException {
    int version = lastVersion.incrementAndGet();
    ByteBuffer bytes = ByteBuffer.allocate(CELLS * CELL_BYTES + version);
    for (int cell = 0; cell < CELLS; cell++) {
      bytes.putInt(cell * CELL_BYTES, file).putInt(cell * CELL_BYTES + Integer.BYTES, version);
    }
    try (FileChannel channel = FileChannel.open(path(mount, file), StandardOpenOption.WRITE)) {
      while (bytes.hasRemaining()) {
        channel.write(bytes);
      }
    }
    versions.set(file, version);
  }

  private static List<String> list(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.map(entry -> entry.getFileName().toString()).toList();
    }
  }

  private static long marker(List<String> names) {
    return names.stream()
        .filter(name -> name.startsWith(MARKER))
        .mapToLong(name -> Long.parseLong(name.substring(MARKER.length())))
        .max()
        .orElse(-1);
  }

  private void walk(Path mount) throws IOException {
    for (String directory : list(mount)) {
      long least = markers.get(Integer.parseInt(directory));
      List<String> names = list(mount.resolve(directory));
      assertThat(names).hasSize(FILES + 1);
      check("names", mount.resolve(directory), least, marker(names));
      for (String name : names) {
        if (!name.startsWith(MARKER)) {
          read(mount, Integer.parseInt(name));
        }
      }
    }
  }

  private void read(Path mount, int file) throws IOException {
    Path path = path(mount, file);
    check("listed sizes", path, versions.get(file), Files.size(path) - CELLS * CELL_BYTES);
    try (FileChannel channel = FileChannel.open(path)) {
      check("sizes", path, versions.get(file), channel.size() - CELLS * CELL_BYTES);
      for (int cell = 0; cell < CELLS; cell++) {
        long least = versions.get(file);
        ByteBuffer bytes = ByteBuffer.allocate(2 * Integer.BYTES);
        channel.read(bytes, (long) cell * CELL_BYTES);
        check("bytes", path, least, bytes.getInt(0) == file ? bytes.getInt(Integer.BYTES) : -1);
      }
    }
  }

  private void check(String kind, Path path, long least, long seen) {
    if (seen < least || seen > lastVersion.get()) {
      throw new AssertionError(kind + " of " + path + " have version " + seen + " after " + least);
    }
    checked.computeIfAbsent(kind, first -> new LongAdder()).increment();
  }
}
