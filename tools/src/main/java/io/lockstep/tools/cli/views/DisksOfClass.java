package io.lockstep.tools.cli.views;

import com.google.protobuf.ByteString;
import io.lockstep.core.DiskClass;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Compares a volume's class with the disks of the cluster. Immutable. */
record DisksOfClass(VolumeRow volume, List<DaemonRow> daemons) {
  String name() {
    return volume.getOptions().getDiskClass();
  }

  /** The names of the disks outside the class that have replicas of the volume. */
  List<String> borrowed() {
    Set<ByteString> members =
        volume.getSetsList().stream()
            .flatMap(set -> set.getMembersList().stream())
            .map(MemberMessage::getDaemon)
            .collect(Collectors.toSet());
    return daemons.stream()
        .filter(row -> members.contains(row.getDaemon()) && !isInClass(row))
        .map(DaemonRow::getName)
        .toList();
  }

  /** How many machines have a disk of the class that takes replicas, with at least so much room. */
  long machinesWith(long freeBytes) {
    return daemons.stream()
        .filter(row -> isInClass(row) && row.getAlive() && !row.getRetiring())
        .filter(row -> row.getFreeBytes() >= freeBytes)
        .map(row -> row.getMachine().isEmpty() ? row.getDaemon() : row.getMachine())
        .distinct()
        .count();
  }

  private boolean isInClass(DaemonRow row) {
    return DiskClass.admits(name(), row.getDiskClass());
  }
}
