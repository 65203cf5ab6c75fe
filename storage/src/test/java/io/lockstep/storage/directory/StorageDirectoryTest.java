package io.lockstep.storage.directory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.storage.rows.Checksummed;
import io.lockstep.storage.store.DiskSpace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StorageDirectoryTest {
  private static final UUID FRESH = new UUID(1, 2);

  @TempDir Path root;

  private StorageDirectory open(long cluster, UUID daemon) throws Outcome {
    return StorageDirectory.open(root, cluster, daemon, FRESH);
  }

  private static void refused(ThrowingCallable step, ErrorCode code, String text) {
    assertThatThrownBy(step)
        .isInstanceOfSatisfying(Outcome.class, e -> assertThat(e.code()).isEqualTo(code))
        .hasMessageContaining(text);
  }

  @Test
  void identityStaysAndIncarnationRises() throws Outcome {
    try (StorageDirectory first = open(0, null)) {
      assertThat(first.daemon()).isEqualTo(FRESH);
      assertThat(first.incarnation()).isEqualTo(1);
      assertThat(first.cluster()).isZero();
      first.joinCluster(9);
      first.joinCluster(9);
    }
    try (StorageDirectory second = StorageDirectory.open(root, 0, null, new UUID(3, 4))) {
      assertThat(second.daemon()).isEqualTo(FRESH);
      assertThat(second.incarnation()).isEqualTo(2);
      assertThat(second.cluster()).isEqualTo(9);
      refused(() -> second.joinCluster(10), ErrorCode.WRONG_CLUSTER, "belongs to cluster 9");
    }
  }

  @Test
  void directoryOfAnotherClusterOrDaemonIsRefused() throws Outcome {
    open(9, null).close();
    refused(() -> open(10, null), ErrorCode.WRONG_CLUSTER, "belongs to cluster 9");
    refused(
        () -> open(9, new UUID(7, 7)), ErrorCode.INVALID_ARGUMENT, "belongs to daemon " + FRESH);
  }

  @Test
  void directoryInUseIsRefused() throws Outcome {
    try (StorageDirectory first = open(0, null)) {
      assertThat(first.root()).isEqualTo(root);
      refused(() -> open(0, null), ErrorCode.RESOURCE_BUSY, "in use by another running daemon");
    }
    open(0, null).close();
  }

  @Test
  void newerFormatAndForeignFilesAreRefused() throws Exception {
    open(0, null).close();
    Path identity = root.resolve("identity");
    byte[] bytes = Files.readAllBytes(identity);
    byte[] newer = bytes.clone();
    newer[9] = FeatureLevel.HIGHEST + 2;
    Files.write(identity, newer);
    refused(() -> open(0, null), ErrorCode.CORRUPT, "wrong checksum");
    Files.write(identity, Checksummed.file("STID", FeatureLevel.HIGHEST + 2, new byte[24]));
    refused(() -> open(0, null), ErrorCode.WRONG_VERSION, "use a newer Lockstep");
    byte[] flipped = bytes.clone();
    flipped[15] ^= 1;
    Files.write(identity, flipped);
    refused(() -> open(0, null), ErrorCode.CORRUPT, "wrong checksum");
    Files.write(identity, new byte[0]);
    refused(() -> open(0, null), ErrorCode.CORRUPT, "no file of Lockstep");
    Files.delete(identity);
    Files.createDirectory(root.resolve("replicas"));
    refused(() -> open(0, null), ErrorCode.CORRUPT, "no file 'identity'");
  }

  @Test
  void levelNeverFallsAndShutsOutOlderDaemonsOnlyOnceRaised() throws Exception {
    Path identity = root.resolve("identity");
    try (StorageDirectory directory = open(0, null)) {
      directory.joinCluster(7);
      assertThat(Checksummed.version(Files.readAllBytes(identity))).isEqualTo(2);
      directory.raiseLevel(FeatureLevel.SECOND);
    }
    try (StorageDirectory directory = open(7, null)) {
      directory.raiseLevel(FeatureLevel.FIRST);
      assertThat(directory.level()).isEqualTo(FeatureLevel.SECOND);
    }
    assertThat(Checksummed.version(Files.readAllBytes(identity))).isEqualTo(3);
  }

  /** A placement must not prefer the daemon whose disk is gone. */
  @Test
  void diskThatDoesNotAnswerHasNoRoom() {
    DiskSpace.Probe silent =
        () -> {
          throw new IOException("no such file or directory");
        };
    assertThat(new DiskSpace(silent, 100, 10).availableBytes(0)).isZero();
  }

  @Test
  void fileInPlaceOfTheDirectoryIsRefused() throws Exception {
    Path file = Files.createFile(root.resolve("file"));
    assertThatThrownBy(() -> StorageDirectory.open(file, 0, null, FRESH))
        .isInstanceOf(Outcome.class)
        .hasMessageContaining(file.toString());
  }

  @Test
  void directoryOfTheFirstFormatIsAcceptedAndThenRefusedByOlderDaemons(@TempDir Path old)
      throws Exception {
    Files.write(old.resolve("identity"), Checksummed.file("STID", 1, new byte[24]));
    Files.write(old.resolve("incarnation"), Checksummed.file("STIN", 1, new byte[8]));
    StorageDirectory.open(old, 0, null, new UUID(1, 2)).close();
    byte[] raised = Files.readAllBytes(old.resolve("incarnation"));
    assertThatThrownBy(() -> Checksummed.content(raised, "STIN", 1, "incarnation"))
        .hasMessageContaining("use a newer Lockstep");
  }

  @Test
  void diskThatWasMadeLargerShowsItsNewSize() {
    DiskSpace.Probe grown =
        new DiskSpace.Probe() {
          @Override
          public long freeBytes() {
            return 150;
          }

          @Override
          public long capacityBytes(long formerBytes) {
            return 200;
          }
        };
    DiskSpace space = new DiskSpace(grown, 100, 10);
    assertThat(space.availableBytes(0)).isEqualTo(140);
    assertThat(space.capacityBytes()).isEqualTo(200);
    assertThat(space.usedBytes()).isEqualTo(50);
  }
}
