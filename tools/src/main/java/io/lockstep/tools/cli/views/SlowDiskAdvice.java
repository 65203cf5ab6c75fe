package io.lockstep.tools.cli.views;

import com.google.protobuf.ByteString;
import io.lockstep.core.DiskClass;
import io.lockstep.core.Shell;
import io.lockstep.metadata.history.Thresholds;
import io.lockstep.tools.rollout.SafetyMargin;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What an operator can do about a disk that the leader calls slow. Immutable. */
record SlowDiskAdvice(ClusterStatusReply status, DaemonRow slow) {
  String next(String name, Remedies remedies) {
    if (slow.getRetiring() && slow.getReplicasCount() == 0) {
      return "it is drained, so remove it: lockstep storage remove " + Shell.quote(name);
    }
    String cure =
        slow.getRetiring()
            ? "wait: it is being drained"
            : remedies.forSlowDaemon(name, hasRoomElsewhere());
    return cure
        + (mayStop()
            ? "; for quick relief, stop the daemon of "
                + slow.getDirectory()
                + " with systemctl stop or kill, and keep its disk; the price: its files have one replica fewer until they are rebuilt, so the next failure may stop or lose them"
            : "; keep its daemon running, because some files have too few other good replicas");
  }

  /** The operator may follow the same advice for each slow disk. */
  private boolean mayStop() {
    Set<ByteString> all =
        status.getDaemonsList().stream()
            .filter(DaemonRow::hasSlow)
            .map(DaemonRow::getDaemon)
            .collect(Collectors.toSet());
    return new SafetyMargin(status, List.of(), Set.of()).staysWritable(slow.getDaemon(), all);
  }

  /** Gives each replica to the emptiest disk that may take it. */
  private boolean hasRoomElsewhere() {
    Map<Long, Long> sizes = new HashMap<>();
    slow.getReplicasList()
        .forEach(row ->
            sizes.put(
                row.getSet(),
                row.getAllocatedBytes() > 0 ? row.getAllocatedBytes() : row.getBytes()));
    Map<ByteString, Long> room = new HashMap<>();
    status
        .getDaemonsList()
        .forEach(row ->
            room.put(
                row.getDaemon(), row.getFreeBytes() - Thresholds.lowBytes(row.getCapacityBytes())));
    for (VolumeRow volume : status.getVolumesList()) {
      for (SetConfigMessage set : volume.getSetsList()) {
        Long bytes = sizes.get(set.getSet());
        if (bytes != null) {
          Optional<ByteString> target = targets(volume, set).max(Comparator.comparing(room::get));
          if (target.isEmpty() || room.merge(target.get(), -bytes, Long::sum) < 0) {
            return false;
          }
        }
      }
    }
    return true;
  }

  private Stream<ByteString> targets(VolumeRow volume, SetConfigMessage set) {
    List<ByteString> members = set.getMembersList().stream().map(MemberMessage::getDaemon).toList();
    List<String> taken =
        status.getDaemonsList().stream()
            .filter(row ->
                members.contains(row.getDaemon()) && !row.getDaemon().equals(slow.getDaemon()))
            .map(DaemonRow::getMachine)
            .filter(machine -> !machine.isEmpty())
            .toList();
    return status.getDaemonsList().stream()
        .filter(row -> row.getAlive() && !row.getRetiring() && !row.hasSlow())
        .filter(row -> !members.contains(row.getDaemon()) && !taken.contains(row.getMachine()))
        .filter(row -> DiskClass.admits(volume.getOptions().getDiskClass(), row.getDiskClass()))
        .map(DaemonRow::getDaemon);
  }
}
