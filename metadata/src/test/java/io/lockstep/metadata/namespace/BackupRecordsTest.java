package io.lockstep.metadata.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.BackupOperations;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.BackupRow;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.NoteBackup;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.VolumeOptions;
import java.util.List;
import org.junit.jupiter.api.Test;

class BackupRecordsTest {
  private final LoggedVolume volume = new LoggedVolume();

  private List<BackupRow> note(String target, NoteBackup.Builder note) {
    Tree.ok(
        volume.log(
            LoggedVolume.entry().setNoteBackup(note.setVolume(volume.id).setTarget(target))));
    return volume.record(LoggedVolume.NAME).getBackupsList();
  }

  private void restoredAt(String place) {
    Tree.ok(
        volume.log(
            LoggedVolume.entry()
                .setConfigureVolume(
                    ConfigureVolume.newBuilder()
                        .setName(LoggedVolume.NAME)
                        .setOptions(VolumeOptions.newBuilder().setRestoredAt(place)))));
  }

  private ErrorCode mount(String host) {
    return Replies.code(
        volume.log(
            LoggedVolume.entry()
                .setOpenSession(
                    OpenSession.newBuilder()
                        .setVolume(LoggedVolume.NAME)
                        .setHost(host)
                        .setMountPoint("/m"))));
  }

  @Test
  void partlyRestoredVolumeCanBeNeitherMountedNorCloned() {
    restoredAt("restorer:/m");
    volume.snapshot("s");
    assertThat(mount("restorer")).isEqualTo(ErrorCode.OK);
    assertThat(mount("other")).isEqualTo(ErrorCode.RESOURCE_BUSY);
    assertThat(volume.beginClone("s", "clone", 1).getMessage()).contains("partly restored");
    restoredAt("");
    assertThat(mount("other")).isEqualTo(ErrorCode.OK);
  }

  @Test
  void newestSnapshotDatesTheLastSuccess() {
    NoteBackup.Builder success = NoteBackup.newBuilder().setSucceeded(true);
    assertThat(note("/usb", success.setSnapshotMs(7)).get(0).getSucceededMs()).isEqualTo(7);
    assertThat(note("/usb", success.setSnapshotMs(5)).get(0).getSucceededMs()).isEqualTo(7);
  }

  @Test
  void successForgetsMistypedTargetsButNoScheduledOne() {
    BackupRow scheduled =
        note("/nightly", NoteBackup.newBuilder().setEverySeconds(10).setFailure("full")).get(0);
    for (int i = 0; i < 20; i++) {
      assertThat(note("/typo" + i, NoteBackup.newBuilder().setFailure("absent")))
          .hasSizeLessThan(17);
    }
    assertThat(note("/usb", NoteBackup.newBuilder().setSucceeded(true)))
        .hasSize(2)
        .contains(scheduled);
    assertThat(BackupOperations.isOverdue(scheduled, 15_000)).isFalse();
    assertThat(BackupOperations.isOverdue(scheduled, 15_001)).isTrue();
  }
}
