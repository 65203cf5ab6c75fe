package io.lockstep.system.volumes;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * A mounted volume with snapshots on several branches, and a model of each of them: the same
 * changes, made in a local directory. Several of them may revert at once, while no other process of
 * their cluster is started. Confined to one thread at a time.
 */
final class BranchingVolume {
  /** Odd, and large enough to share blocks with snapshots. */
  private static final int FILE_BYTES = Integer.getInteger("branches.bytes", 3_879_731);

  private static final String XATTR = "user:change";

  /**
   * What a snapshot must show.
   *
   * @param changes the numbers of the changes that lead to it, in their order
   * @param files the description of each file of the model
   * @param times the time of each file, as the mount showed it when the snapshot was made
   */
  private record Expected(
      List<Integer> changes, Map<String, String> files, Map<String, String> times) {}

  /** Describes one file. */
  private interface Description {
    String of(Path file) throws Exception;
  }

  private final TestCluster cluster;
  private final String name;
  private final Path model;
  private final Map<String, Expected> snapshots = new HashMap<>();
  private final List<Integer> changes = new ArrayList<>();
  private Path top;
  private int lastChange;

  /** Creates the volume with two replicas, of which one is enough to write, and mounts it. */
  BranchingVolume(TestCluster cluster, String name) throws Exception {
    this.cluster = cluster;
    this.name = name;
    this.model = Files.createDirectories(cluster.top().resolve("model-" + name));
    succeeds("volume", "create", name, "--replicas=2", "--min-replicas=1");
    mount();
  }

  /** One at a time: eight JVMs that start together on two cores need up to a minute. */
  private void mount() throws Exception {
    synchronized (cluster) {
      top = cluster.mount(role(), name);
    }
  }

  private String role() {
    return "mount-" + name;
  }

  /** Writes a new file, and changes the bytes, size, names and attributes of the one before. */
  void change() throws IOException {
    changes.add(++lastChange);
    apply(top, changes.size() - 1);
    apply(model, changes.size() - 1);
  }

  private void apply(Path root, int index) throws IOException {
    int number = changes.get(index);
    Random random = new Random(31L * name.hashCode() + number);
    Path fresh = root.resolve("f" + index);
    write(fresh, 0, FILE_BYTES, random);
    Files.setAttribute(fresh, XATTR, Integer.toString(number).getBytes(UTF_8));
    if (index > 0) {
      Path earlier = root.resolve("f" + (index - 1));
      Path directory = Files.createDirectory(root.resolve("d" + number));
      Files.createLink(directory.resolve("link"), earlier);
      Path moved = Files.move(earlier, directory.resolve("moved"));
      try (FileChannel file = FileChannel.open(moved, StandardOpenOption.WRITE)) {
        file.truncate(FILE_BYTES - random.nextInt(FILE_BYTES / 4));
      }
      write(moved, random.nextInt(FILE_BYTES / 2), FILE_BYTES / 10, random);
    }
  }

  private static void write(Path path, long offset, int length, Random random) throws IOException {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    try (FileChannel file =
        FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      ByteBuffer rest = ByteBuffer.wrap(bytes);
      while (rest.hasRemaining()) {
        file.write(rest, offset + rest.position());
      }
    }
  }

  /** Makes a change and then a snapshot, for each of these names. */
  void grow(String... names) throws Exception {
    for (String snapshot : names) {
      change();
      succeeds("snapshot", "create", name, snapshot);
      snapshots.put(
          snapshot,
          new Expected(
              List.copyOf(changes),
              manifest(model, BranchingVolume::content),
              manifest(top, BranchingVolume::time)));
    }
  }

  void delete(String... names) {
    for (String snapshot : names) {
      succeeds("snapshot", "delete", name, snapshot);
      snapshots.remove(snapshot);
    }
  }

  /** Unmounts, reverts, mounts, and checks that the volume is what the snapshot was. */
  void revert(String snapshot) throws Exception {
    assertThat(cluster.ask("snapshot", "revert", name, snapshot).err()).contains("is mounted on");
    cluster.stop(role());
    succeeds("snapshot", "revert", name, snapshot);
    for (String made :
        succeeds("snapshot", "list", name, "--output=json").json().findValuesAsString("name")) {
      if (made.startsWith("before-revert-")) {
        // It may be on its way out already.
        cluster.ask("snapshot", "delete", name, made);
      }
    }
    mount();
    Expected expected = snapshots.get(snapshot);
    assertShows(top, expected);
    TestCluster.removeTree(model);
    Files.createDirectory(model);
    changes.clear();
    changes.addAll(expected.changes());
    for (int index = 0; index < changes.size(); index++) {
      apply(model, index);
    }
  }

  void assertDuplicateIsRefused(String snapshot) {
    assertThat(cluster.ask("snapshot", "create", name, snapshot).exitCode()).isEqualTo(1);
  }

  /** Reads the volume and all its snapshots through the mount, and compares them with the model. */
  void assertMountShowsTheModel() throws Exception {
    assertThat(manifest(top, BranchingVolume::content))
        .as(name)
        .isEqualTo(manifest(model, BranchingVolume::content));
    Path all = top.resolve(".snapshots");
    try (Stream<Path> listed = Files.list(all)) {
      assertThat(listed.map(path -> path.getFileName().toString()))
          .containsExactlyInAnyOrderElementsOf(snapshots.keySet());
    }
    for (Map.Entry<String, Expected> each : snapshots.entrySet()) {
      assertShows(all.resolve(each.getKey()), each.getValue());
    }
  }

  /** Also compares the disks of both replicas, byte for byte, so each of them has the model. */
  void assertEveryReplicaHasTheModel() throws Exception {
    assertMountShowsTheModel();
    Said check = succeeds("volume", "check", name, "--output=json");
    assertThat(check.json().get(0).path("members")).hasSize(2);
  }

  private static void assertShows(Path root, Expected expected) throws Exception {
    assertThat(manifest(root, BranchingVolume::content)).as("%s", root).isEqualTo(expected.files());
    assertThat(manifest(root, BranchingVolume::time)).as("%s", root).isEqualTo(expected.times());
  }

  private static Map<String, String> manifest(Path root, Description description) throws Exception {
    Map<String, String> files = new TreeMap<>();
    try (Stream<Path> all = Files.walk(root)) {
      for (Path path : all.filter(Files::isRegularFile).toList()) {
        files.put(root.relativize(path).toString(), description.of(path));
      }
    }
    return files;
  }

  private static String content(Path file) throws Exception {
    byte[] hash = MessageDigest.getInstance("SHA-256").digest(Files.readAllBytes(file));
    return new TreeMap<>(Files.readAttributes(file, "unix:mode,size,nlink"))
        + " "
        + new String((byte[]) Files.getAttribute(file, XATTR), UTF_8)
        + " "
        + HexFormat.of().formatHex(hash);
  }

  private static String time(Path file) throws IOException {
    return Files.getLastModifiedTime(file).toString();
  }

  private Said succeeds(String... words) {
    Said said = cluster.ask(words);
    assertThat(said.exitCode()).as("%s: %s%s", List.of(words), said.out(), said.err()).isZero();
    return said;
  }
}
