package io.lockstep.console;

import io.lockstep.core.DiskClass;
import io.lockstep.core.Outcome;
import io.lockstep.tools.cli.doctor.Examination;
import io.lockstep.tools.cli.doctor.Precautions;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StatFilesystem;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/**
 * What changes slowly, and costs the master more than a sample. Immutable.
 *
 * @param room for each number of replicas that a volume without a class writes now: how many more
 *     bytes of files fit
 * @param classRoom the same for the volumes of each class
 */
record SlowClusterFacts(
    List<Finding> precautions,
    Map<Integer, Long> room,
    Map<String, Map<Integer, Long>> classRoom,
    long atNs) {
  private static final long LIFE_NS = TimeUnit.SECONDS.toNanos(20);

  static SlowClusterFacts of(
      AdminConnection connection, Examination.Answers answers, String cluster) {
    Map<Integer, Long> room = new TreeMap<>();
    Map<String, Map<Integer, Long>> classRoom = new TreeMap<>();
    try {
      for (VolumeRow volume : answers.status().getVolumesList()) {
        String diskClass = volume.getOptions().getDiskClass();
        Map<Integer, Long> own =
            diskClass.isEmpty() ? room : classRoom.computeIfAbsent(diskClass, _ -> new TreeMap<>());
        int replicas = replicasNow(volume, answers.status().getDaemonsList());
        if (!own.containsKey(replicas)) {
          own.put(replicas, askRoom(connection, replicas, diskClass));
        }
      }
    } catch (Outcome _) {
      // The page does without these figures until the next try.
    }
    return new SlowClusterFacts(
        Precautions.of(connection, answers, cluster), room, classRoom, System.nanoTime());
  }

  /** How many replicas new bytes get. With too few disks, writes go on down to min-replicas. */
  static int replicasNow(VolumeRow volume, List<DaemonRow> daemons) {
    long disks =
        daemons.stream()
            .filter(row -> row.getAlive() && !row.getRetiring())
            .filter(row -> DiskClass.admits(volume.getOptions().getDiskClass(), row.getDiskClass()))
            .count();
    return disks < volume.getMinReplicas()
        ? volume.getReplicas()
        : (int) Math.min(disks, volume.getReplicas());
  }

  private static long askRoom(AdminConnection connection, int replicas, String diskClass)
      throws Outcome {
    Request stat =
        Request.newBuilder()
            .setStatFilesystem(
                StatFilesystem.newBuilder().setReplicas(replicas).setDiskClass(diskClass))
            .build();
    return connection.ask(stat, ClusterOptions.ASK_NS).getStatFilesystem().getAvailableBytes();
  }

  boolean isOld() {
    return System.nanoTime() - atNs >= LIFE_NS;
  }
}
