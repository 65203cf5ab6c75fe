package io.lockstep.tools.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.tools.cli.output.Finding;
import io.lockstep.wire.message.AutomaticBackupsRow;
import org.junit.jupiter.api.Test;

/** What {@code doctor} says about the automatic metadata backups. */
class BackupFindingsTest {
  private final AutomaticBackupsRow.Builder row = AutomaticBackupsRow.newBuilder();

  @Test
  void backupThatIsOnlyDueIsNotMentioned() {
    assertThat(BackupFindings.failing(row.build(), "")).isEmpty();
    assertThat(BackupFindings.overdue(row.build(), "")).isEmpty();
  }

  @Test
  void lackOfRoomIsANoteAtOnceAndAFaultWhenOverdue() {
    row.setFailure("the disk of /d is full").setLacksRoom(true);
    assertThat(BackupFindings.overdue(row.build(), "")).isEmpty();
    Finding note = BackupFindings.failing(row.build(), " --dir /c").orElseThrow();
    assertThat(note.state()).isEqualTo("fits on no disk");
    assertThat(note.next()).contains("storage add").endsWith("metadata backup FILE --dir /c");

    row.setOverdue(true).getNewestBuilder().setIndex(5).setTakenSeconds(1_800_000_000);
    assertThat(BackupFindings.failing(row.build(), "")).isEmpty();
    assertThat(BackupFindings.overdue(row.build(), "").orElseThrow().why())
        .isEqualTo("the disk of /d is full; the newest one is from 2027-01-15T08:00:00Z");
  }
}
