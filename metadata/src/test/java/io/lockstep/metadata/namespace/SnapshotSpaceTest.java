package io.lockstep.metadata.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.MeasureSnapshotReply;
import io.lockstep.wire.message.SnapshotRecord;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class SnapshotSpaceTest {
  private static final int ALL = 1000;

  private final LoggedVolume volume = new LoggedVolume();
  private long older;
  private long newer;

  @BeforeEach
  void changeFilesAroundTwoSnapshots() {
    long twice = volume.file("twice", 1);
    volume.file("deleted", 20);
    volume.file("untouched", 50_000);
    older = volume.snapshot("older");
    volume.write(twice, 300);
    long young = volume.file("young", 4000);
    newer = volume.snapshot("newer");
    volume.write(twice, 0);
    volume.write(young, 0);
    volume.remove(volume.root, "deleted", false);
    volume.collect(ALL);
  }

  private MeasureSnapshotReply measure(long snapshot, long cursor, int filesMax) {
    List<SnapshotRecord> all = volume.snapshots().getSnapshotsList();
    return volume.read(state -> new SnapshotSpace(state, all, snapshot).measure(cursor, filesMax));
  }

  private long usedBytes() {
    return volume.read(state -> volume.namespace.usage(state, volume.id)).bytes();
  }

  @Test
  void ownBytesAreThoseThatDeletingFrees() {
    assertThat(measure(older, 0, ALL).getKeptBytes()).isEqualTo(1);
    assertThat(measure(newer, 0, ALL).getKeptBytes()).isEqualTo(4320);
    assertThat(measure(newer, 0, ALL).getOwnBytes()).isEqualTo(4300);
    long before = usedBytes();
    volume.retire(newer);
    volume.prune(ALL);
    volume.collect(ALL);
    assertThat(before - usedBytes()).isEqualTo(4300);
    assertThat(measure(older, 0, ALL).getOwnBytes()).isEqualTo(21);
  }

  @Test
  void snapshotThatIsBeingDeletedSharesNothing() {
    volume.retire(older);
    assertThat(measure(newer, 0, ALL).getOwnBytes()).isEqualTo(4320);
  }

  @Test
  void partsCountEachFileOnce() {
    MeasureSnapshotReply first = measure(newer, 0, 2);
    MeasureSnapshotReply second = measure(newer, first.getCursor(), 2);
    assertThat(first.getKeptBytes()).isEqualTo(320);
    assertThat(second.getKeptBytes()).isEqualTo(4000);
    assertThat(second.getCursor()).isZero();
  }
}
