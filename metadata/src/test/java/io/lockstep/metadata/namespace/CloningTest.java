package io.lockstep.metadata.namespace;

import static io.lockstep.metadata.namespace.LoggedVolume.entry;
import static io.lockstep.metadata.namespace.Tree.ok;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AdvanceClone;
import io.lockstep.wire.message.ChangeSet;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRecord.State;
import io.lockstep.wire.posix.InodeFlags;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class CloningTest {
  private static final int ALL = 1000;

  private LoggedVolume volume;
  private long snapshot;

  @BeforeEach
  void makeASnapshot() {
    volume = new LoggedVolume();
    volume.file("untouched", 1);
    long written = volume.file("written", 20);
    volume.create(volume.create(volume.root, "d", FileType.DIRECTORY), "e", FileType.REGULAR);
    snapshot = volume.snapshot("s");
    volume.write(written, 2);
  }

  /** Returns the new volume. */
  private long begin(String name, long requestId) {
    return ok(volume.beginClone("s", name, requestId)).getClone().getClone().getNewVolume();
  }

  /** Does up to so many small steps. Returns whether all clones have ended. */
  private boolean advance(long made, int steps) {
    List<FileCopy> copies = List.of();
    for (int i = 0; i < steps && volume.isCloning(); i++) {
      copies.forEach(volume::copy);
      AdvanceClone.Builder step = AdvanceClone.newBuilder().setVolume(made).setRowsMax(2);
      copies =
          volume.log(entry().setAdvanceClone(step.addAllWhole(copies))).getClone().getCopiesList();
    }
    return !volume.isCloning();
  }

  private Reply mount(String name) {
    return volume.log(entry().setOpenSession(OpenSession.newBuilder().setVolume(name)));
  }

  @Test
  void cloneKeepsFlagsAndCanBeDeletedAllTheSame() {
    volume = new LoggedVolume();
    volume.setFlags(volume.file("log", 1), InodeFlags.APPEND_ONLY);
    volume.setFlags(volume.root, InodeFlags.IMMUTABLE);
    snapshot = volume.snapshot("s");
    long made = begin("c", 1);
    advance(made, ALL);
    assertThat(volume.manifestOf("c"))
        .isEqualTo(volume.manifest(snapshot))
        .asString()
        .contains("flags: 16", "flags: 32");
    ok(volume.retireVolume(made));
    volume.removeVolume(made, ALL);
    volume.audit();
  }

  @Test
  void newVolumeCanBeMountedOnlyAtTheEnd() {
    afterEachStep(made -> assertThat(Replies.isOk(mount("c"))).isEqualTo(!volume.isCloning()));
    assertThat(volume.manifestOf("c")).isEqualTo(volume.manifest(snapshot));
  }

  @Test
  void snapshotAndOriginCanBeDeletedOnlyAfterTheEnd() {
    long made = begin("c", 1);
    assertThat(volume.retire(snapshot).getMessage()).contains("is being cloned to volume 'c'");
    assertThat(Replies.code(volume.retireVolume(volume.id))).isEqualTo(ErrorCode.RESOURCE_BUSY);
    advance(made, ALL);
    Object model = volume.manifest(snapshot);
    ok(volume.retireVolume(volume.id));
    volume.removeVolume(volume.id, ALL);
    assertThat(volume.manifestOf("c")).isEqualTo(model);
    volume.audit();
  }

  @Test
  void refusalChangesNothing() {
    assertThat(volume.beginClone("t", "c", 1).getMessage()).contains("no snapshot named 't'");
    assertThat(volume.beginClone("s", "v", 1).getMessage()).contains("named 'v' already");
    assertThat(volume.beginClone("s", "a b", 1).getMessage()).contains("is not allowed");
    long set = volume.record("v").getSets(0);
    SetConfigMessage.Builder config =
        volume.read(state -> new Catalogue(state).set(set)).getConfig().toBuilder();
    config.setEpoch(2).setOpen(false);
    ok(
        volume.log(
            entry().setChangeSet(ChangeSet.newBuilder().setExpectedEpoch(1).setConfig(config))));
    assertThat(volume.beginClone("s", "c", 1).getMessage()).contains("is not in step");
    assertThat(volume.snapshots().getClonesList()).isEmpty();
    assertThat(volume.record("c")).isNull();
  }

  @Test
  void repeatedRequestClonesOnceEvenIfTheCloneWasDeleted() {
    long made = begin("c", 1);
    assertThat(begin("c", 1)).isEqualTo(made);
    advance(made, ALL);
    ok(volume.retireVolume(made));
    assertThat(volume.beginClone("s", "c", 2).getMessage()).contains("still being deleted");
    volume.removeVolume(made, ALL);
    assertThat(begin("c", 1)).isEqualTo(made);
    assertThat(volume.record("c")).isNull();
  }

  @Test
  void recordsAreBoundedAndNoneUnderWayIsDropped() {
    long slow = begin("slow", 100);
    for (int i = 1; i <= 20; i++) {
      ok(volume.retireVolume(begin("c" + i, i)));
    }
    for (int i = 21; i <= 27; i++) {
      begin("c" + i, i);
    }
    assertThat(volume.beginClone("s", "ninth", 28).getMessage()).startsWith("8 clones");
    assertThat(volume.snapshots().getClonesList()).hasSize(16 + 8);
    advance(slow, 50);
    assertThat(volume.manifestOf("slow")).isEqualTo(volume.manifest(snapshot));
  }

  @Test
  void replicaThatCannotBeMadeEndsTheClone() {
    AdvanceClone.Builder step = AdvanceClone.newBuilder().setVolume(begin("c", 1));
    volume.log(entry().setAdvanceClone(step.setFailure("no replica")));
    assertThat(volume.snapshots().getClones(0).getFailure()).isEqualTo("no replica");
    assertThat(volume.record("c").getState()).isEqualTo(State.DELETING);
  }

  private void afterEachStep(Consumer<Long> check) {
    boolean ended = false;
    for (int steps = 0; !ended; steps++) {
      assertThat(steps).isLessThan(ALL);
      makeASnapshot();
      long made = begin("c", 1);
      ended = advance(made, steps);
      check.accept(made);
    }
  }

  @Test
  void cloneThatIsDeletedAtAnyStepLeavesNoRow() {
    afterEachStep(made -> {
      ok(volume.retireVolume(made));
      assertThat(volume.isCloning()).isFalse();
      volume.removeVolume(made, 1);
      Usage left = volume.read(state -> volume.namespace.usage(state, made));
      assertThat(left).isEqualTo(Usage.NONE);
      volume.audit();
    });
  }

  /** Its replicas may have the only copy of what was written after the backup. */
  @Test
  void cloneInABackupEndsButIsNotDeleted() {
    afterEachStep(made -> {
      boolean done = !volume.isCloning();
      try (KvStore.Batch batch = volume.store.begin()) {
        new Restoring(0, 0).apply(batch, volume.namespace);
        batch.commit();
      }
      assertThat(volume.snapshots().getClones(0).getPhase())
          .isEqualTo(done ? CloneRecord.Phase.DONE : CloneRecord.Phase.FAILED);
      assertThat(volume.record("c").getState()).isEqualTo(done ? State.LIVE : State.CLONING);
      assertThat(volume.beginClone("s", "d", 2).getMessage()).contains("comes from a backup");
      ok(volume.retireVolume(made));
      volume.removeVolume(made, ALL);
      volume.audit();
    });
  }
}
