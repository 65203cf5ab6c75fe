package io.lockstep.tools.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import java.nio.file.Path;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which data directories may be started together. */
class DirectoryOwnersTest {
  @TempDir private Path top;

  private void refused(DirectoryOwners owners, String... words) {
    assertThatThrownBy(() -> owners.check(new ClusterDirectory(top)))
        .isInstanceOf(UserError.class)
        .hasMessageContainingAll(words);
  }

  @Test
  void emptyMasterBesideDataIsRefused() {
    refused(
        new DirectoryOwners(0, Map.of("storage-1", 0xabcL, "storage-3", 0xabcL)),
        "nothing was started",
        "storage-1 holds data of cluster 0000000000000abc, storage-3",
        top.resolve("master") + " has no data",
        "metadata restore BACKUP --data " + top.resolve("master"));
  }

  @Test
  void masterOfAnotherClusterIsRefused() {
    refused(
        new DirectoryOwners(0xdef, Map.of("storage-1", 0xdefL, "storage-2", 0xabcL)),
        "storage-2 holds data of cluster 0000000000000abc, but",
        "belongs to cluster 0000000000000def");
  }

  @Test
  void storageWithoutDataMayJoinAnyMaster() {
    ClusterDirectory directory = new ClusterDirectory(top);
    assertThatCode(() -> new DirectoryOwners(0, Map.of()).check(directory))
        .doesNotThrowAnyException();
    assertThatCode(() -> new DirectoryOwners(7, Map.of("storage-1", 7L)).check(directory))
        .doesNotThrowAnyException();
  }

  @Test
  void ownersAreReadFromTheDirectories() throws Exception {
    ClusterDirectory directory = new ClusterDirectory(top);
    assertThat(DirectoryOwners.of(directory)).isEqualTo(new DirectoryOwners(0, Map.of()));
    MasterDirectory.open(directory.data("master"), 7, MasterDirectory.FIRST).close();
    storage(directory.data("storage-1"), 0);
    storage(directory.data("storage-2"), 7);
    assertThat(DirectoryOwners.of(directory))
        .isEqualTo(new DirectoryOwners(7, Map.of("storage-2", 7L)));
  }

  private static void storage(Path data, long cluster) throws Exception {
    StorageDirectory.open(data, cluster, null, UUID.randomUUID()).close();
  }
}
