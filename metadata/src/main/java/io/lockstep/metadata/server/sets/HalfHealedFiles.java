package io.lockstep.metadata.server.sets;

import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.message.SetRecord;
import io.lockstep.wire.message.VolumeRecord;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Names the files whose heal had not ended on the replica that an operator has accepted (P30).
 * Confined to the master agent.
 */
record HalfHealedFiles(MasterContext context, Namespace namespace) {
  private static final Logger LOG = LoggerFactory.getLogger(HalfHealedFiles.class);

  /** Settling keeps a half repaired copy. Without a fallback, it still has all synced bytes. */
  void onKept(long set, long object) {
    SetRecord record = context.set(set);
    if (record == null || !record.hasFallbackEpoch()) {
      return;
    }
    VolumeRecord volume = context.catalogue(catalogue -> catalogue.volume(record.getVolume()));
    Long file = context.read(state -> namespace.fileOf(state, object));
    if (volume == null || file == null) {
      return;
    }
    String text =
        "a file of volume %s was half healed, and may mix old bytes, new bytes and zeros: find MOUNTPOINT -inum %d"
            .formatted(volume.getName(), file);
    LOG.warn("{}", text);
    context.warn("file-half-healed", volume.getName(), text, file, _ -> {});
  }
}
