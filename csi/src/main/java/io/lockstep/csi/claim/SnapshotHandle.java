package io.lockstep.csi.claim;

import static io.lockstep.csi.rpc.Refusals.required;

import io.grpc.StatusException;

/** How Kubernetes names a snapshot: {@code VOLUME@SNAPSHOT}. Immutable. */
public record SnapshotHandle(VolumeHandle volume, String name) {
  /** Any text but the empty one is a handle, perhaps of no snapshot. */
  public static SnapshotHandle parse(String text) throws StatusException {
    int at = required("snapshot_id", text).indexOf('@');
    return at <= 0
        ? new SnapshotHandle(VolumeHandle.parse(text), "")
        : new SnapshotHandle(VolumeHandle.parse(text.substring(0, at)), text.substring(at + 1));
  }

  @Override
  public String toString() {
    return volume + "@" + name;
  }
}
