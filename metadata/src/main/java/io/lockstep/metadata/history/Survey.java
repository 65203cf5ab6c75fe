package io.lockstep.metadata.history;

import io.lockstep.core.SetConfig;
import io.lockstep.metadata.namespace.Usage;
import io.lockstep.wire.message.AccountRow;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.VolumeRecord;
import java.util.List;
import java.util.Set;

/**
 * What the leader sees at one moment. Immutable.
 *
 * @param heardAll it has led long enough to have heard each process that runs
 * @param volumes those in use
 */
public record Survey(boolean heardAll, Group group, List<DaemonRow> daemons, List<Volume> volumes) {

  /**
   * The masters. Immutable.
   *
   * @param leadership differs each time that a master begins to lead
   * @param standstillMs the time between the last stamp of the former leader and this lead
   * @param answering the names of the others that have answered the leader's last call
   * @param lacksRoom whether the leader refuses what adds metadata (P47)
   */
  public record Group(
      String leader,
      long leadership,
      long standstillMs,
      List<MasterRow> masters,
      Set<String> answering,
      boolean lacksRoom) {}

  /**
   * Immutable.
   *
   * @param accounts its fullest users, groups and directories
   */
  public record Volume(
      VolumeRecord record, Usage charged, List<SetConfig> sets, List<AccountRow> accounts) {
    boolean isComplete() {
      return sets.stream().allMatch(set -> set.readers().size() >= record.getReplicas());
    }
  }
}
