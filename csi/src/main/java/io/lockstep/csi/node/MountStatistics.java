package io.lockstep.csi.node;

import static io.lockstep.csi.rpc.Refusals.refusal;

import io.grpc.Status;
import io.grpc.StatusException;
import io.lockstep.core.Shell;
import io.lockstep.csi.message.NodeGetVolumeStatsResponse;
import io.lockstep.csi.message.VolumeCondition;
import io.lockstep.csi.message.VolumeUsage;
import io.lockstep.fs.fuse.Liveness;
import io.lockstep.fs.fuse.MountTable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.PrimitiveIterator;
import java.util.stream.Stream;

/** What the kubelet learns of a mount: its use of the quota, and whether it answers. Immutable. */
final class MountStatistics {
  private MountStatistics() {}

  static NodeGetVolumeStatsResponse of(Path mount) throws StatusException, IOException {
    if (MountTable.read().ofLockstepOn(mount).isEmpty()) {
      throw refusal(Status.NOT_FOUND, "no volume is mounted on %s", mount);
    }
    return switch (Liveness.of(mount)) {
      case DEAD ->
          abnormal("the mount has ended: delete the pod, and its successor gets a new one");
      case SILENT -> abnormal("the mount does not answer: see lockstep doctor");
      case ANSWERS -> measure(mount);
    };
  }

  private static NodeGetVolumeStatsResponse measure(Path mount) throws IOException {
    Program.Ended statfs =
        Program.run("stat", "--file-system", "--format=%S %b %f %a %c %d", mount.toString());
    if (!statfs.succeeded()) {
      return abnormal(Shell.oneLine(statfs.output().strip()));
    }
    PrimitiveIterator.OfLong fields =
        Stream.of(statfs.output().strip().split(" ")).mapToLong(Long::parseUnsignedLong).iterator();
    long blockBytes = fields.nextLong();
    long totalBytes = fields.nextLong() * blockBytes;
    long freeBytes = fields.nextLong() * blockBytes;
    long availableBytes = fields.nextLong() * blockBytes;
    long inodes = fields.nextLong();
    long freeInodes = fields.nextLong();
    return NodeGetVolumeStatsResponse.newBuilder()
        .addUsage(
            VolumeUsage.newBuilder()
                .setUnit(VolumeUsage.Unit.BYTES)
                .setTotal(totalBytes)
                .setUsed(totalBytes - freeBytes)
                .setAvailable(availableBytes))
        .addUsage(
            VolumeUsage.newBuilder()
                .setUnit(VolumeUsage.Unit.INODES)
                .setTotal(inodes)
                .setUsed(inodes - freeInodes)
                .setAvailable(freeInodes))
        .setVolumeCondition(VolumeCondition.newBuilder().setMessage("the mount answers"))
        .build();
  }

  /** The kubelet drops an answer without any usage. */
  private static NodeGetVolumeStatsResponse abnormal(String message) {
    return NodeGetVolumeStatsResponse.newBuilder()
        .addUsage(VolumeUsage.newBuilder().setUnit(VolumeUsage.Unit.BYTES))
        .setVolumeCondition(VolumeCondition.newBuilder().setAbnormal(true).setMessage(message))
        .build();
  }
}
