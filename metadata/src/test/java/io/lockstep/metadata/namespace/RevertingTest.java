package io.lockstep.metadata.namespace;

import static io.lockstep.metadata.namespace.LoggedVolume.entry;
import static io.lockstep.metadata.namespace.Tree.code;
import static io.lockstep.metadata.namespace.Tree.ok;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.wire.message.EndSession;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.RemoveVolume;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireVolume;
import io.lockstep.wire.message.RevertRecord.Phase;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.posix.InodeFlags;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RevertingTest {
  private static final int ALL = 1000;

  private LoggedVolume volume;
  private long snapshot;
  private long untouched;

  @BeforeEach
  void changeFilesAfterASnapshot() {
    volume = new LoggedVolume();
    untouched = volume.file("untouched", 1);
    long written = volume.file("written", 20);
    volume.file("deleted", 300);
    snapshot = volume.snapshot("s");
    volume.write(written, 2);
    volume.remove(volume.root, "deleted", false);
    volume.file("new", 3);
  }

  /** Does up to so many small steps. Returns whether the revert has ended. */
  private boolean advance(int steps) {
    List<FileCopy> copies = List.of();
    for (int i = 0; i < steps && volume.isReverting(); i++) {
      copies.forEach(volume::copy);
      copies = volume.advance(volume.step(2).addAllWhole(copies));
    }
    return !volume.isReverting();
  }

  private Reply mount() {
    return mountAfter(0);
  }

  private Reply mountAfter(long formerSession) {
    OpenSession.Builder open = OpenSession.newBuilder().setVolume(LoggedVolume.NAME);
    open.setHost("h").setMountPoint("/m").setFormerSession(formerSession);
    return volume.log(entry().setOpenSession(open));
  }

  /** Ends a session, and returns its id. */
  private long cutOff(Reply opened) {
    long session = ok(opened).getSession().getSession();
    volume.log(entry().setEndSession(EndSession.newBuilder().setSession(session)));
    return session;
  }

  @Test
  void revertBringsFlagsBackAndIsNotStoppedByThem() {
    volume.setFlags(untouched, InodeFlags.APPEND_ONLY);
    long flagged = volume.snapshot("flagged");
    volume.setFlags(untouched, 0);
    volume.write(untouched, 5);
    volume.setFlags(volume.file("later", 1), InodeFlags.IMMUTABLE);
    volume.setFlags(volume.root, InodeFlags.IMMUTABLE);
    ok(volume.revert("flagged", 1));
    advance(ALL);
    assertThat(volume.manifest())
        .isEqualTo(volume.manifest(flagged))
        .asString()
        .contains("flags: 32")
        .doesNotContain("flags: 16");
  }

  @Test
  void mountThatWasCutOffDoesNotComeBackAfterARevert() {
    long older = cutOff(mount());
    ok(volume.revert("s", 1));
    assertThat(code(mountAfter(older))).isEqualTo(ErrorCode.RESOURCE_BUSY);
    advance(ALL);
    assertThat(code(mountAfter(older))).isEqualTo(ErrorCode.STALE_HANDLE);

    // Neither a late step nor a failed revert changes which mounts may come back.
    long newer = cutOff(mount());
    volume.advance(volume.step(ALL));
    ok(volume.revert("s", 2));
    volume.advance(volume.step(ALL).setFailedFile(untouched));
    advance(ALL);
    assertThat(mountAfter(older).getMessage()).endsWith("unmount and mount again");
    ok(mountAfter(newer));
  }

  @Test
  void mountAndRevertExcludeEachOther() {
    long session = mount().getSession().getSession();
    assertThat(volume.revert("s", 1).getMessage()).contains("is mounted on h at /m");
    volume.log(entry().setEndSession(EndSession.newBuilder().setSession(session)));
    ok(volume.revert("s", 2));
    assertThat(mount().getMessage()).contains("is being reverted to snapshot 's'");
    advance(ALL);
    ok(mount());
  }

  @Test
  void otherCommandsAreRefusedUntilTheEnd() {
    volume.snapshot("newer");
    ok(volume.revert("s", 1));
    assertThat(code(volume.cut("half"))).isEqualTo(ErrorCode.RESOURCE_BUSY);
    assertThat(code(volume.retire(snapshot))).isEqualTo(ErrorCode.RESOURCE_BUSY);
    assertThat(code(volume.revert("newer", 2))).isEqualTo(ErrorCode.RESOURCE_BUSY);
    advance(ALL);
    ok(volume.retire(snapshot));
  }

  @Test
  void repeatedRequestRevertsOnce() {
    Reply first = ok(volume.revert("s", 1));
    assertThat(volume.revert("s", 1)).isEqualTo(first);
    assertThat(code(volume.revert("s", 2))).isEqualTo(ErrorCode.RESOURCE_BUSY);
    advance(ALL);
    ok(volume.revert("s", 1));
    assertThat(volume.isReverting()).isFalse();
  }

  @Test
  void requestThatIsLateByFurtherRevertsChangesNothing() {
    for (long request = 1; request <= 3; request++) {
      ok(volume.revert("s", request));
      advance(ALL);
    }
    assertThat(volume.revert("s", 1).getMessage()).contains("another one has followed");
    assertThat(volume.isReverting()).isFalse();
  }

  @Test
  void onlyWrittenAndDeletedFilesAreCopied() {
    ok(
        volume.mutate(
            Request.newBuilder()
                .setSetAttributes(SetAttributes.newBuilder().setInode(untouched).setMode(0700))));
    ok(volume.revert("s", 1));
    advance(ALL);
    assertThat(volume.snapshots().getRevert().getCopiedBytes()).isEqualTo(320);
    assertThat(volume.manifest()).isEqualTo(volume.manifest(snapshot));
  }

  @Test
  void copyIsRepeatedIfItsSourceWasDeletedMeanwhile() {
    assertThat(survivesALostSource()).isTrue();
    Patch mutant = Patch.of(Replacements.class, "source != copy.getFrom()", "false");
    assertThat(mutant.<Boolean>call(() -> new RevertingTest().survivesALostSource())).isFalse();
  }

  private boolean survivesALostSource() {
    volume = new LoggedVolume();
    long file = volume.file("f", 1);
    snapshot = volume.snapshot("s");
    LogOperation.Builder kept = volume.beginKeeping(file);
    volume.remove(volume.root, "f", false);
    ok(volume.revert("s", 1));
    List<FileCopy> copies = volume.advance(volume.step(ALL));
    volume.log(kept);
    volume.collect(ALL);
    copies.forEach(volume::copy);
    volume.advance(volume.step(ALL).addAllWhole(copies));
    advance(ALL);
    return volume.manifest().equals(volume.manifest(snapshot));
  }

  private void afterEachStep(Runnable check) {
    boolean ended = false;
    for (int steps = 0; !ended; steps++) {
      assertThat(steps).isLessThan(ALL);
      changeFilesAfterASnapshot();
      ok(volume.revert("s", 1));
      ended = advance(steps);
      check.run();
    }
  }

  @Test
  void backupOfAnyStepIsRestoredAsBeforeOrAfter() {
    Map<String, List<Object>> before = volume.manifest();
    Map<String, List<Object>> after = volume.manifest(snapshot);
    afterEachStep(() -> {
      boolean copying = volume.snapshots().getRevert().getPhase() == Phase.COPYING;
      int objects = volume.bytes.size();
      try (KvStore.Batch batch = volume.store.begin()) {
        new Restoring(0, 0).apply(batch, volume.namespace);
        batch.commit();
      }
      assertThat(volume.manifest()).isEqualTo(copying ? before : after);
      assertThat(volume.revert("s", 2).getMessage()).contains("comes from a backup");
      volume.audit();
      if (copying) {
        assertThat(volume.bytes).as("copies are left for lost+found").hasSize(objects);
      }
    });
  }

  @Test
  void volumeThatIsDeletedAtAnyStepLeavesNoRow() {
    afterEachStep(() -> {
      RetireVolume.Builder retire = RetireVolume.newBuilder().setVolume(volume.id);
      ok(volume.log(entry().setRetireVolume(retire.setForce(true))));
      RemoveVolume.Builder remove = RemoveVolume.newBuilder().setVolume(volume.id);
      while (code(volume.log(entry().setRemoveVolume(remove))) == ErrorCode.BUSY) {
        assertThat(volume.advance(volume.step(ALL))).isEmpty();
      }
      List<Byte> tables = new ArrayList<>();
      try (KvStore.Snapshot state = volume.store.snapshot()) {
        state.scan(
            KeyLayout.inode(0), Keys.endOf(KeyLayout.KEPT), (key, value) -> tables.add(key[0]));
      }
      assertThat(tables).containsExactly(KeyLayout.COUNTER);
    });
  }
}
