package io.lockstep.tools.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.tools.UserError;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class JobScheduleTest {
  private static final long PATIENCE_NS = JobSchedule.PATIENCE_NS;

  private static BackupJob job(String volume, String to) throws UserError {
    return new BackupJob(
        volume, "", Target.of(to, Path.of("password"), null, Map.of()), 1, Map.of());
  }

  @Test
  void hungJobHoldsUpOnlyItsVolume() throws UserError {
    JobSchedule turns = new JobSchedule(List.of(job("a", "/x"), job("a", "/y"), job("b", "/y")));
    assertThat(turns.tryStart(0)).contains(0);
    assertThat(turns.tryStart(1)).isEmpty();
    assertThat(turns.tryStart(PATIENCE_NS)).contains(2);
    turns.onEnded(2, PATIENCE_NS);
    assertThat(turns.tryStart(PATIENCE_NS)).isEmpty();

    long laterNs = PATIENCE_NS + JobSchedule.AGAIN_NS;
    assertThat(turns.tryStart(laterNs)).contains(2);
    turns.onEnded(2, laterNs);
    turns.onEnded(0, laterNs);
    assertThat(turns.tryStart(2 * laterNs)).contains(1);
    turns.onEnded(1, 2 * laterNs);
    assertThat(turns.isOver()).isTrue();
  }

  @Test
  void hungTargetLeavesPlacesForOthers() throws UserError {
    JobSchedule turns =
        new JobSchedule(List.of(job("a", "/x"), job("b", "/x"), job("c", "/x"), job("d", "/y")));
    assertThat(turns.tryStart(0)).contains(0);
    assertThat(turns.tryStart(PATIENCE_NS)).contains(1);
    assertThat(turns.tryStart(2 * PATIENCE_NS)).contains(3);
  }
}
