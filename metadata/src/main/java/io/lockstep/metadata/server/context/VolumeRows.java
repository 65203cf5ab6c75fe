package io.lockstep.metadata.server.context;

import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Deletions;
import io.lockstep.metadata.catalogue.VolumeOperations;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Usage;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;

/** Lists volumes with the number and size of their files. Immutable. */
public record VolumeRows(Namespace namespace) {
  /** Those that can be undeleted, in the order of their deletion. */
  public List<VolumeRow> deleted(KvReader state) {
    return Deletions.waiting(new Catalogue(state).volumes()).stream()
        .map(volume -> row(state, volume))
        .toList();
  }

  /** Without the deleted ones. */
  public List<VolumeRow> all(KvReader state) {
    return new Catalogue(state)
        .volumes().stream()
            .filter(volume -> !volume.hasDeletion())
            .map(volume -> row(state, volume))
            .toList();
  }

  /** Those with a snapshot whose name begins with the prefix; all if that is empty. */
  public List<VolumeRow> withSnapshot(KvReader state, String prefix) {
    if (prefix.isEmpty()) {
      return all(state);
    }
    Catalogue catalogue = new Catalogue(state);
    return catalogue.volumes().stream()
        .filter(volume -> !volume.hasDeletion())
        .filter(volume ->
            catalogue.snapshots(volume.getVolume()).getSnapshotsList().stream()
                .anyMatch(each -> each.getName().startsWith(prefix)))
        .map(volume -> row(state, volume))
        .toList();
  }

  public VolumeRow row(KvReader state, VolumeRecord volume) {
    Usage usage = namespace.usage(state, volume.getVolume());
    Usage charged = namespace.charged(state, volume.getVolume());
    return VolumeOperations.row(new Catalogue(state), volume)
        .setInodes(usage.files())
        .setBytes(usage.bytes())
        .setChargedFiles(charged.files())
        .setChargedBytes(charged.bytes())
        .build();
  }
}
