package io.lockstep.tools.machine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.MetricsPorts;
import io.lockstep.tools.local.LocalCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalDisksTest {
  @TempDir Path top;
  private ClusterDirectory directory;
  private LocalDisks disks;

  @BeforeEach
  void makeDirectory() throws IOException {
    directory = new ClusterDirectory(disk("cluster"));
    disks = new LocalDisks(directory, step -> {});
  }

  private Path disk(String name) throws IOException {
    return Files.createDirectories(top.resolve(name)).toRealPath();
  }

  @Test
  void diskKeepsItsRoleWhenOthersComeAndGo() throws Exception {
    disks.begin(List.of(disk("a"), disk("b b")));
    disks.remove("storage");
    assertThat(disks.add(disk("c"))).isEqualTo("storage-3");
    assertThat(disks.add(Files.createSymbolicLink(top.resolve("link"), disk("b b"))))
        .isEqualTo("storage-2");
    assertThat(directory.storages())
        .map(directory::data)
        .containsExactly(disk("b b/lockstep"), disk("c/lockstep"));
  }

  @Test
  void wordAfterAColonIsAClassUnlessTheDirectoryHasThatName() throws Exception {
    disk("b");
    disks.begin(
        List.of(Path.of(disk("a") + "/:ssd"), disk("b:ssd"), Path.of(disk("c:1") + ":hdd")));
    assertThat(directory.storages())
        .map(directory::data)
        .containsExactly(disk("a/lockstep"), disk("b:ssd/lockstep"), disk("c:1/lockstep"));
    disks.add(disk("a"));
    assertThat(directory.storages())
        .map(role -> directory.disks().classes().of(role))
        .containsExactly("ssd", "", "hdd");
    disks.remove("storage-3");
    assertThat(directory.disks().classes().options(disks.add(disk("d")))).isEmpty();
    assertThatThrownBy(() -> disks.add(Path.of(disk("e") + ":")))
        .hasMessageContaining("is no class");
    assertThatThrownBy(() -> disks.add(top.resolve("absent:ssd")))
        .hasMessageContaining("absent is no directory");
  }

  @Test
  void quickstartKeepsItsDaemonsAndTheirPorts() throws Exception {
    assertThat(disks.add(disk("a"))).isEqualTo("storage-4");
    assertThat(directory.data("storage-1")).hasParentRaw(directory.top());
    MetricsPorts ports = new MetricsPorts(directory);
    ports.keep("9400");
    assertThat(ports.arguments("storage-4")).containsExactly("--metrics=127.0.0.1:9409");
  }

  @Test
  void daemonOfAnUnmountedDiskDoesNotStart() throws Exception {
    String role = disks.add(disk("a"));
    Files.delete(directory.data(role));
    LocalCluster cluster = new LocalCluster(directory, top, true, Map.of());
    assertThat(cluster.needsStart("storage-1", step -> {})).isTrue();
    assertThat(cluster.needsStart(role, step -> {})).isFalse();
    assertThatThrownBy(() -> cluster.adopt(role)).hasMessageContaining("mount its disk");
  }

  @Test
  void badDiskChangesNothing() throws Exception {
    disk("used/lockstep/photos");
    Path good = disk("good");
    Map.of(
            top.resolve("none"),
            "is no directory",
            good,
            "twice",
            disk("used"),
            "old data",
            disk("a\nb"),
            "line break")
        .forEach((bad, why) ->
            assertThatThrownBy(() -> disks.begin(List.of(good, bad))).hasMessageContaining(why));
    assertThat(good).isEmptyDirectory();
    assertThat(directory.top()).isEmptyDirectory();
  }
}
