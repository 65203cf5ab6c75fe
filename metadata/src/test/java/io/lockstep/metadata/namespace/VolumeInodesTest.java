package io.lockstep.metadata.namespace;

import static io.lockstep.metadata.namespace.LoggedVolume.entry;
import static io.lockstep.metadata.namespace.Tree.ok;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.wire.message.AdvanceClone;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.RemoveVolume;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Clones, reverts and deletes a small volume whose inodes lie between those of another one. */
class VolumeInodesTest {
  private static final int ROWS_MAX = 4;

  private LoggedVolume volume;
  private long snapshot;
  private int entries;

  /** Runs before each entry that is counted. */
  private Runnable between = () -> {};

  /** The files are made at level 4. The snapshot has two that are gone, and lacks a later one. */
  private void fill(int othersPerFile) {
    volume = new LoggedVolume();
    volume.raise(FeatureLevel.FOURTH);
    long otherRoot = volume.addVolume("other").getRoot();
    List<Long> files = new ArrayList<>();
    for (int file = 0; file < 6; file++) {
      for (int i = 0; i < othersPerFile; i++) {
        volume.create(otherRoot, file + "-" + i, FileType.FIFO);
      }
      files.add(volume.file("f" + file, file));
      if (file == 4) {
        volume.create(volume.root, "d", FileType.DIRECTORY);
        snapshot = volume.snapshot("s");
      }
    }
    volume.write(files.get(1), 7);
    volume.remove(volume.root, "f0", false);
    volume.remove(volume.root, "f2", false);
    volume.remove(volume.root, "d", true);
    volume.collect(Integer.MAX_VALUE);
    volume.remove(volume.root, "f3", false);
    entries = 0;
  }

  private void count() {
    between.run();
    entries++;
  }

  private void cloneRevertAndDelete() {
    Object model = volume.manifest(snapshot);
    long made = ok(volume.beginClone("s", "c", 1)).getClone().getClone().getNewVolume();
    List<FileCopy> copies = List.of();
    while (volume.isCloning()) {
      count();
      copies.forEach(volume::copy);
      AdvanceClone.Builder step = AdvanceClone.newBuilder().setVolume(made).setRowsMax(ROWS_MAX);
      copies =
          volume.log(entry().setAdvanceClone(step.addAllWhole(copies))).getClone().getCopiesList();
    }
    assertThat(volume.manifestOf("c")).isEqualTo(model);
    ok(volume.revert("s", 2));
    while (volume.isReverting()) {
      count();
      copies.forEach(volume::copy);
      copies = volume.advance(volume.step(ROWS_MAX).addAllWhole(copies));
    }
    assertThat(volume.manifest()).isEqualTo(model);
    delete(volume.id, LoggedVolume.NAME);
    delete(made, "c");
    volume.audit();
  }

  private void delete(long id, String name) {
    ok(volume.retireVolume(id));
    while (volume.record(name) != null) {
      count();
      volume.log(
          entry().setRemoveVolume(RemoveVolume.newBuilder().setVolume(id).setRowsMax(ROWS_MAX)));
    }
  }

  private List<ByteString> keys(byte table) {
    List<ByteString> keys = new ArrayList<>();
    return volume.read(state -> {
      state.scan(Keys.of(table), (key, value) -> keys.add(ByteString.copyFrom(key)));
      return keys;
    });
  }

  private int entriesBeside(int othersPerFile) {
    fill(othersPerFile);
    volume.raise(FeatureLevel.FIFTH);
    volume.index(Integer.MAX_VALUE);
    cloneRevertAndDelete();
    return entries;
  }

  @Test
  void volumeOfAnEarlierReleaseDoesNotPayForOthers() {
    assertThat(entriesBeside(100)).isEqualTo(entriesBeside(0));
  }

  @Test
  void levelMayRiseBeforeAnyEntry() {
    for (int at = 0; at <= entries; at++) {
      int raiseAt = at;
      fill(2);
      between =
          () -> {
            if (entries == raiseAt) {
              volume.raise(FeatureLevel.FIFTH);
            }
            volume.index(raiseAt % 2 == 0 ? 3 : 100);
          };
      cloneRevertAndDelete();
      assertThat(keys(KeyLayout.INODE)).as("those of the other volume").hasSize(1 + 6 * 2);
      assertThat(keys(KeyLayout.KEPT)).isEmpty();
    }
  }

  @Test
  void lowerLevelsStoreNoIndex() {
    fill(1);
    volume.index(100);
    assertThat(keys(KeyLayout.VOLUME_INDEX)).isEmpty();
    assertThat(keys(KeyLayout.UNINDEXED)).isEmpty();
  }

  @Test
  void volumeThatIsDeletedBesideHalfAnIndexLeavesNoInode() {
    fill(0);
    volume.raise(FeatureLevel.FIFTH);
    volume.index(3);
    delete(volume.id, LoggedVolume.NAME);
    assertThat(keys(KeyLayout.INODE)).as("the root of the other volume").hasSize(1);
  }

  @Test
  @Tag("long")
  void trustingHalfAnIndexIsCaught() {
    Patch.of(VolumeInodes.class, "progress.length == 0", "true")
        .assertCaughtBy(
            () -> new VolumeInodesTest().volumeThatIsDeletedBesideHalfAnIndexLeavesNoInode());
  }
}
