package io.lockstep.tools.machine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.VolumesToPurge;
import io.lockstep.tools.config.SigningKeyFile;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.VolumeRow;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Joining and leaving go by the daemon whose data a disk has, never by the place of the disk. */
class DiskOwnersTest {
  private static final long CLUSTER = 7;
  private static final UUID FIRST = new UUID(1, 1);
  private static final UUID SECOND = new UUID(2, 2);

  @TempDir Path top;
  private ClusterDirectory directory;
  private final List<String> said = new ArrayList<>();

  @BeforeEach
  void describeMachine() throws Exception {
    directory = new ClusterDirectory(Files.createDirectory(top.toRealPath().resolve("machine")));
    new MachineFile("oak", "127.0.0.1", 14_240).write(directory.machineFile());
  }

  private Path disk(String name, long cluster, UUID daemon) throws Exception {
    Path disk = top.toRealPath().resolve(name);
    StorageDirectory.open(disk.resolve("lockstep"), cluster, daemon, daemon).close();
    return disk;
  }

  private static ClusterStatusReply status(DaemonRow.Builder... daemons) {
    ClusterStatusReply.Builder status = ClusterStatusReply.newBuilder().setCluster(CLUSTER);
    List.of(daemons).forEach(status::addDaemons);
    return status.build();
  }

  private static DaemonRow.Builder row(UUID id) {
    return DaemonRow.newBuilder().setDaemon(Convert.message(id)).setName("oak").setMachine("oak");
  }

  private ReturningDisks among(Path... disks) throws Exception {
    return ReturningDisks.among(List.of(disks), directory);
  }

  @Test
  void diskOfAnotherClusterOrOfALivingDaemonIsRefused() throws Exception {
    Path own = disk("own", CLUSTER, FIRST);
    Path foreign = disk("foreign", CLUSTER + 1, SECOND);
    Path copy = disk("copy", CLUSTER, FIRST);

    among(own).check(status(row(FIRST)));
    assertThatThrownBy(() -> among(own, foreign).check(status()))
        .hasMessageContaining("foreign has data of cluster 0000000000000008");
    assertThatThrownBy(() -> among(own).check(status(row(FIRST).setAlive(true))))
        .hasMessageContaining("which runs");
    assertThatThrownBy(() -> among(own, copy)).hasMessageContaining("copies of one disk");
    StorageDirectory open = StorageDirectory.open(own.resolve("lockstep"), 0, null, FIRST);
    try (open) {
      assertThatThrownBy(() -> among(own)).hasMessageContaining("in use by a running");
    }
  }

  @Test
  void returningDiskKeepsItsClassUnlessItGetsAnother() throws Exception {
    Path disk = disk("a", CLUSTER, FIRST);
    Path other = Path.of(disk + ":none");
    ClusterStatusReply status = status(row(FIRST).setDiskClass("ssd"));

    assertThat(among(disk).withClasses(List.of(disk), status))
        .containsExactly(Path.of(disk + ":ssd"));
    assertThat(among(other).withClasses(List.of(other), status)).containsExactly(other);
  }

  @Test
  void machineThatStillRunsIsNotAdvisedAway() throws Exception {
    ReturningDisks returning = among(disk("a", CLUSTER, FIRST));
    List<String> oak = List.of("oak");

    assertThat(returning.cleanUp(status(row(FIRST)), oak, oak, false, "oak-2"))
        .singleElement()
        .asString()
        .contains("master remove oak", "client revoke oak", "master add");
    assertThat(returning.cleanUp(status(row(FIRST)), oak, List.of(), false, "oak-2")).isEmpty();
    assertThat(returning.cleanUp(status(row(FIRST)), List.of(), List.of(), false, "oak"))
        .as("a machine that has its former name again")
        .isEmpty();
    assertThat(
            returning.cleanUp(
                status(row(FIRST), row(SECOND).setAlive(true)), oak, oak, false, "oak-2"))
        .isEmpty();
  }

  @Test
  void machineThatLeavesKeepsNoSigningKey() throws Exception {
    Path key = Files.createFile(SigningKeyFile.beside(directory.secretFile()).path());
    new LocalTraces(directory, said::add).removeSettings();
    assertThat(key).doesNotExist();
  }

  @Test
  void onlyTheDataOfADrainedDaemonIsDeleted() throws Exception {
    Path drained = disk("drained", CLUSTER, FIRST);
    Path other = disk("other", CLUSTER, SECOND);
    new LocalDisks(directory, step -> {}).beginOrResume(List.of(drained, other));

    new LocalTraces(directory, said::add).remove(Set.of(FIRST), /* withMaster= */ true);

    assertThat(drained).isEmptyDirectory();
    assertThat(StorageDirectory.daemonOf(other.resolve("lockstep"))).isEqualTo(SECOND);
    assertThat(said).singleElement().asString().contains("other/lockstep", "not deleted");
    assertThat(directory.top()).isEmptyDirectory();
  }

  @Test
  void keptDataDoesNotStartWithTheNextCluster() throws Exception {
    Path data = directory.data(ClusterDirectory.STORAGE);
    StorageDirectory.open(data, CLUSTER, FIRST, FIRST).close();

    new LocalTraces(directory, said::add).removeSettings();

    assertThat(data).doesNotExist();
    assertThat(directory.top()).isDirectoryRecursivelyContaining("glob:**/storage.left-*/identity");
  }

  @Test
  void clusterWithFilesOrOtherMachinesIsNotDissolved() throws Exception {
    ClusterTeardown dissolution = new ClusterTeardown(directory, "oak");
    VolumeRow.Builder volume = VolumeRow.newBuilder().setName("v").setState("LIVE");
    ClusterStatusReply empty = status(row(FIRST)).toBuilder().addVolumes(volume).build();

    dissolution.check(empty, List.of());
    assertThatThrownBy(() ->
            dissolution.check(empty, List.of(MasterRow.newBuilder().setMaster("ash").build())))
        .hasMessageContaining("other machines (ash)");
    assertThatThrownBy(() ->
            dissolution.check(empty.toBuilder().addVolumes(volume.setInodes(1)).build(), List.of()))
        .hasMessageContaining("volume v has files");
  }

  @Test
  void dissolvingNamesDeletedVolumesAndSparesRestoredOnes() throws Exception {
    VolumeRow.Builder volume = VolumeRow.newBuilder().setName("v").setVolume(7);

    assertThat(ClusterTeardown.loss(new VolumesToPurge(List.of()))).isEmpty();
    assertThat(ClusterTeardown.loss(new VolumesToPurge(List.of(volume.build()))).orElseThrow())
        .contains("destroys the deleted volume v,");

    volume.getDeletionBuilder().setHeld(true);
    assertThatThrownBy(() -> ClusterTeardown.loss(new VolumesToPurge(List.of(volume.build()))))
        .hasMessageContaining("lockstep volume delete v --id 7 --now");
  }
}
