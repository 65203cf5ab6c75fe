package io.lockstep.storage.directory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.storage.rows.Checksummed;
import io.lockstep.storage.store.DiskSpace;
import java.io.IOException;
import java.nio.ByteBuffer;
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
      assertThat(Checksummed.version(Files.readAllBytes(identity))).isEqualTo(7);
      directory.raiseLevel(FeatureLevel.SEVENTH);
    }
    try (StorageDirectory directory = open(7, null)) {
      directory.raiseLevel(FeatureLevel.SIXTH);
      assertThat(directory.level()).isEqualTo(FeatureLevel.SEVENTH);
    }
    assertThat(Checksummed.version(Files.readAllBytes(identity))).isEqualTo(8);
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
  void directoryOfTheFirstFormatIsLeftAloneUntilItIsMigrated(@TempDir Path old) throws Exception {
    byte[] owner = ByteBuffer.allocate(24).putLong(7).putLong(1).putLong(2).array();
    byte[] identity = Checksummed.file("STID", 1, owner);
    byte[] incarnation = Checksummed.file("STIN", 1, ByteBuffer.allocate(8).putLong(4).array());
    Files.write(old.resolve("identity"), identity);
    Files.write(old.resolve("incarnation"), incarnation);

    refused(
        () -> StorageDirectory.open(old, 0, null, FRESH),
        ErrorCode.WRONG_VERSION,
        FeatureLevel.TWO_WAYS);
    assertThat(old.resolve("identity")).hasBinaryContent(identity);
    assertThat(old.resolve("incarnation")).hasBinaryContent(incarnation);
    assertThat(StorageDirectory.levelOf(old)).hasValue(FeatureLevel.FIRST);

    // What a crash in the middle of an earlier migration leaves.
    Files.write(old.resolve("identity.tmp"), new byte[3]);
    StorageDirectory.migrate(old);
    try (StorageDirectory directory = StorageDirectory.open(old, 7, new UUID(1, 2), FRESH)) {
      assertThat(directory.level()).isEqualTo(FeatureLevel.OLDEST_SERVED);
      assertThat(directory.incarnation()).isEqualTo(5);
      directory.raiseLevel(FeatureLevel.HIGHEST);
      refused(() -> StorageDirectory.migrate(old), ErrorCode.RESOURCE_BUSY, "in use");
    }
    StorageDirectory.migrate(old);
    assertThat(StorageDirectory.levelOf(old)).hasValue(FeatureLevel.HIGHEST);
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
