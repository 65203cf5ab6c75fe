package io.lockstep.tools.cli.views;

import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.VolumeRow;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Finds the classes of disks that are full, and the replicas outside their class. Immutable. */
public final class ClassFindings {
  private ClassFindings() {}

  /**
   * @param cluster the options that name the cluster in a command
   */
  public static List<Finding> of(ClusterStatusReply status, String cluster) {
    Map<String, List<String>> full = new TreeMap<>();
    List<Finding> outside = new ArrayList<>();
    for (VolumeRow volume : status.getVolumesList()) {
      DisksOfClass disks = new DisksOfClass(volume, status.getDaemonsList());
      if (disks.name().isEmpty() || !volume.getState().equals("LIVE")) {
        continue;
      }
      if (disks.machinesWith(DaemonWarnings.ROOM_BYTES_MIN)
          < Math.min(volume.getReplicas(), disks.machinesWith(0))) {
        full.computeIfAbsent(disks.name(), _ -> new ArrayList<>()).add(volume.getName());
      }
      if (!disks.borrowed().isEmpty()) {
        outside.add(outside(disks, cluster));
      }
    }
    List<Finding> found = new ArrayList<>();
    full.forEach((name, volumes) -> found.add(full(name, volumes)));
    found.addAll(outside);
    return found;
  }

  private static Finding full(String name, List<String> volumes) {
    return new Finding(
        "class " + name,
        "is full",
        "too few machines have room on its disks, and no other disks take the writes of volume "
            + Words.some(volumes),
        "delete files or snapshots, or add disks: lockstep storage add DIR:" + name);
  }

  private static Finding outside(DisksOfClass disks, String cluster) {
    VolumeRow volume = disks.volume();
    String about = "replicas of volume " + volume.getName();
    String state = "are outside class " + disks.name() + ", on " + Words.some(disks.borrowed());
    String cause = "a repair has borrowed disks, or a class was changed; ";
    String add = "lockstep storage add DIR:" + disks.name();
    long machines = disks.machinesWith(0);
    if (machines >= volume.getReplicas()) {
      return new Finding(
          about,
          state,
          cause + "they move by themselves while the disks of the class stay under 95 % full",
          "wait, and see how far they are: lockstep heal status"
              + cluster
              + "; if the class lacks room: "
              + add);
    }
    return new Finding(
        about,
        state,
        cause
            + "the class has running disks on %d of the %d machines that they need"
                .formatted(machines, volume.getReplicas()),
        "on a machine without such a disk: "
            + add
            + "; or let the volume use any disks: lockstep volume set "
            + volume.getName()
            + " --class none"
            + cluster);
  }
}
