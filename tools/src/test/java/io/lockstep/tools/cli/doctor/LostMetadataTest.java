package io.lockstep.tools.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.metadata.backup.RowWriter;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.storage.backups.BackupFile;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.disks.FoundBackup;
import io.lockstep.tools.machine.KnownMasters;
import io.lockstep.tools.machine.MachineFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.UUID;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which backup doctor names, and when. */
class LostMetadataTest {
  private static final long CLUSTER = 7;

  @TempDir private Path top;
  private ClusterDirectory directory;

  @BeforeEach
  void name() {
    directory = new ClusterDirectory(top);
  }

  private Path backup(String role, long cluster, int index) throws Exception {
    Path data = top.resolve(role);
    if (Files.notExists(data)) {
      StorageDirectory.open(data, CLUSTER, null, UUID.randomUUID()).close();
    }
    // The clock runs backwards.
    String name = "20270109T1300%02dZ-%d.backup".formatted(59 - index, index);
    try (KvStore.Batch empty = new MemoryKvStore().begin()) {
      return Files.write(
          Files.createDirectories(BackupFile.directory(data)).resolve(name),
          new RowWriter(empty, cluster, index, 0).step().toByteArray());
    }
  }

  private void joinAs(String listen) throws Exception {
    new MachineFile("oak", listen, 14_240).write(directory.machineFile());
    Files.writeString(directory.mastersFile(), "127.0.0.1:14240\n");
  }

  @Test
  void newestSoundBackupOfThisClusterIsFoundOnAnyDisk() throws Exception {
    backup("storage-1", CLUSTER, 9);
    Path wanted = backup("storage-2", CLUSTER, 10);
    backup("storage-2", CLUSTER + 1, 13);
    Path cut = backup("storage-2", CLUSTER, 11);
    Files.write(cut, Arrays.copyOf(Files.readAllBytes(cut), (int) Files.size(cut) - 1));
    Path flipped = backup("storage-3", CLUSTER, 12);
    byte[] bytes = Files.readAllBytes(flipped);
    bytes[bytes.length - 14] ^= 1;
    Files.write(flipped, bytes);

    assertThat(directory.newestBackup().map(FoundBackup::file)).contains(wanted);
  }

  @Test
  void serverWithoutAMasterIsToldFirstWhatLosesNothing() throws Exception {
    joinAs("127.0.0.2");
    Path backup = backup("storage", CLUSTER, 1);

    assertThat(LostMetadata.ofServer(directory).orElseThrow().next())
        .containsSubsequence(
            "start the masters",
            "restored on another server",
            "only if the directories of all masters are lost for good",
            "lockstep metadata restore " + backup + " --data " + top.resolve("master"));
  }

  @Test
  void lostDirectoryOfTheOwnMasterIsNamedWithItsBackup() throws Exception {
    joinAs("127.0.0.1");
    Path backup = backup("storage", CLUSTER, 1);

    assertThat(LostMetadata.ofServer(directory)).as("a second finding").isEmpty();
    assertThat(new KnownMasters(directory).advice()).contains("metadata restore " + backup);
  }

  @Test
  void masterThatIsOnlyStoppedIsNotRestored() throws Exception {
    joinAs("127.0.0.2");
    backup("storage", CLUSTER, 1);
    MasterDirectory.open(top.resolve("master"), CLUSTER, MasterDirectory.FIRST).close();

    assertThat(LostMetadata.ofServer(directory)).isEmpty();
    assertThat(LostMetadata.besideSecret(directory.secretFile(), 0)).isEmpty();
  }

  @Test
  void quickstartWithOneOfThreeMastersIsRestoredFromThatOne() throws Exception {
    Files.createFile(top.resolve("master-2-port"));
    Files.createFile(top.resolve("master-3-port"));
    Path last = Files.createDirectory(top.resolve("master-3"));

    assertThat(LostMetadata.withoutMajority(directory).orElseThrow())
        .contains("metadata restore " + last + " --data " + last);
    Files.createDirectory(top.resolve("master"));
    assertThat(LostMetadata.withoutMajority(directory)).isEmpty();
  }

  @Test
  void handMadeClusterIsFoundBesideItsSecret() throws Exception {
    Path backup = backup("disk", CLUSTER, 1);

    assertThat(LostMetadata.besideSecret(directory.secretFile(), 0).orElseThrow().next())
        .contains("metadata restore " + backup);
    assertThat(LostMetadata.besideSecret(directory.secretFile(), CLUSTER + 1).orElseThrow().next())
        .contains("is of another cluster", "metadata restore " + backup);
    assertThat(LostMetadata.besideSecret(directory.secretFile(), CLUSTER)).isEmpty();
  }
}
