package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.VersionsCase.BLOCK;
import static io.lockstep.simulation.cluster.VersionsCase.SIZE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.disk.SimDisk;
import io.lockstep.storage.store.GrowingLayer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Daemons put the blocks that snapshots have scattered back in order (I12). */
class CompactionTest {
  private static final int VERSIONS = 6;

  /** The first daemon's disk is too full for a compaction, until the test makes room. */
  private static VersionsCase scattered(int replicas) {
    VersionsCase image = new VersionsCase(replicas, Variants.production());
    image.node.disk().foreignShare(0.91);
    for (int i = 0; i < VERSIONS; i++) {
      image.addVersion(20);
    }
    image.it.pass(8);
    assertThat(image.compactedBytes()).as("moved on a full disk").isZero();
    assertThat(image.layers()).hasSize(VERSIONS);
    return image;
  }

  private static void deleteSnapshots(VersionsCase image) {
    for (int version = 1; version <= VERSIONS; version++) {
      image.deleteSnapshot(version);
    }
    image.it.pass(10);
  }

  private static void compact(VersionsCase image) {
    image.node.disk().foreignShare(0);
    image.it.pass(20);
  }

  @Test
  void imageWithoutSnapshotsEndsInOneLayer() {
    try (VersionsCase image = scattered(1)) {
      deleteSnapshots(image);
      compact(image);

      assertThat(image.layers()).hasSize(1);
      assertThat(image.compactedBytes()).isEqualTo(SIZE);
      image.assertContent();
      assertThat(image.scrub().getWrongBlocks()).isZero();
    }
  }

  @Test
  @Tag("long")
  void movingOnAFullDiskIsCaught() {
    assertThat(
            Patch.of(
                    "io.lockstep.storage.server.replicas.Compactor",
                    ">= FREE_SHARE_MIN *",
                    ">= 0 *")
                .assertCaughtBy(() -> scattered(1).close()))
        .contains("moved on a full disk");
  }

  /** The scrub reads each place once, so its bytes show whether a block lies in two places. */
  @Test
  void snapshotsGoOnSharingTheMovedBlocks() {
    try (VersionsCase image = scattered(1)) {
      long before = scrubbedBytes(image);
      compact(image);

      assertThat(image.compactedBytes()).isEqualTo(SIZE);
      assertThat(scrubbedBytes(image)).isEqualTo(before);
      image.assertContent();
    }
  }

  private static long scrubbedBytes(VersionsCase image) {
    long before = image.node.disk().bytesRead();
    assertThat(image.scrub().getWrongBlocks()).isZero();
    return (image.node.disk().bytesRead() - before) / BLOCK;
  }

  @Test
  @Tag("long")
  void startFindsWhatAnEarlierRunHasLeft() {
    try (VersionsCase image = scattered(3)) {
      deleteSnapshots(image);
      image.node.kill(true);
      image.node.start();
      compact(image);

      assertThat(image.layers()).hasSize(1);
      image.assertContent();
    }
  }

  @Test
  @Tag("long")
  void wrongBlockIsRepairedInsteadOfMoved() {
    try (VersionsCase image = scattered(3)) {
      deleteSnapshots(image);
      spoil(image.layers().get(0));
      compact(image);

      assertThat(image.compactedBytes()).isLessThan(SIZE);
      assertThat(image.scrubRow().getRepairedBlocks()).isOne();
      assertThat(image.scrub().getWrongBlocks()).isOne();
    }
  }

  @Test
  void blocksStayIfTheDiskStoresOtherBytes() {
    try (VersionsCase image = scattered(1)) {
      deleteSnapshots(image);
      List<Path> before = image.layers();
      image.node.disk().observe(new Garbling(image.node.disk(), before));
      compact(image);

      assertThat(image.layers()).as("the layers").isEqualTo(before);
      image.assertContent();
    }
  }

  @Test
  @Tag("long")
  void movingWithoutReadingBackIsCaught() {
    assertThat(
            Patch.of(GrowingLayer.class, "compare(file, part.getKey(), part.getValue());", "")
                .assertCaughtBy(() -> new CompactionTest().blocksStayIfTheDiskStoresOtherBytes()))
        .contains("the layers");
  }

  /** Spoils the first block of a new layer, once that is written. */
  private static final class Garbling implements SimDisk.Observer {
    private final SimDisk disk;
    private final Set<Path> spared;

    Garbling(SimDisk disk, List<Path> spared) {
      this.disk = disk;
      this.spared = new HashSet<>(spared);
    }

    @Override
    public void beforeChange(Path file) {
      boolean written = Arrays.equals(disk.peek(file, 1), new byte[] {'x'});
      if (written && file.toString().contains("/layers/") && spared.add(file)) {
        spoil(file);
      }
    }
  }

  /** Changes a byte of the first block. */
  static void spoil(Path file) {
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap(new byte[] {'?'}), 100);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
