package io.lockstep.csi.claim;

import static io.lockstep.csi.rpc.Refusals.refusal;

import io.grpc.Status;
import io.grpc.StatusException;
import io.lockstep.csi.message.CapacityRange;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.VolumeRow;

/**
 * The sizes that a claim accepts as its quota. Immutable.
 *
 * @param leastBytes 0 = any
 * @param mostBytes 0 = any
 */
public record ClaimSize(long leastBytes, long mostBytes) {
  /** Less is most likely a slip: Kubernetes reads 500m as half a byte. */
  private static final long BYTES_MIN = 1_000_000;

  public static ClaimSize of(CapacityRange range) throws StatusException {
    ClaimSize size = new ClaimSize(range.getRequiredBytes(), range.getLimitBytes());
    if (size.leastBytes < 0 || size.mostBytes < 0) {
      throw refusal(Status.INVALID_ARGUMENT, "a size cannot be negative");
    }
    if (!size.accepts(size.quotaBytes())) {
      throw refusal(
          Status.OUT_OF_RANGE,
          "the request of %d bytes is above the limit of %d",
          size.leastBytes,
          size.mostBytes);
    }
    if (size.quotaBytes() > 0 && size.quotaBytes() < BYTES_MIN) {
      throw refusal(
          Status.OUT_OF_RANGE,
          "the size is %d bytes, expected 1M or more: check its unit",
          size.quotaBytes());
    }
    return size;
  }

  /**
   * The least size of a claim that is made from this snapshot; 0 = unknown. The size of its volume
   * is always enough, and stands in if the master has noted nothing.
   */
  public static long toRestore(VolumeRow volume, SnapshotRow snapshot) {
    long quotaBytes = volume.getOptions().getQuotaBytes();
    if (!snapshot.hasChargedBytes()) {
      return quotaBytes;
    }
    long heldBytes = snapshot.getChargedBytes();
    return Math.max(BYTES_MIN, quotaBytes == 0 ? heldBytes : Math.min(heldBytes, quotaBytes));
  }

  /** For a new volume; 0 = none. */
  public long quotaBytes() {
    return leastBytes > 0 ? leastBytes : mostBytes;
  }

  public boolean accepts(long quotaBytes) {
    long bytes = quotaBytes == 0 ? Long.MAX_VALUE : quotaBytes;
    return bytes >= leastBytes && (mostBytes == 0 || bytes <= mostBytes);
  }
}
