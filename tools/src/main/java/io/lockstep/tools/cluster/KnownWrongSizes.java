package io.lockstep.tools.cluster;

import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.VolumeRow;
import io.lockstep.wire.message.WrongSizeRow;
import java.util.List;
import java.util.function.Consumer;

/** The files of one volume in which the scrub has found a wrong size. Immutable. */
public record KnownWrongSizes(String volume, List<WrongSizeRow> files) {
  public static KnownWrongSizes of(ClusterStatusReply status, String volume) {
    List<Long> ids =
        status.getVolumesList().stream()
            .filter(row -> row.getName().equals(volume))
            .map(VolumeRow::getVolume)
            .toList();
    return new KnownWrongSizes(
        volume,
        status.getWrongSizesList().stream().filter(row -> ids.contains(row.getVolume())).toList());
  }

  /** Warns that a snapshot, clone or backup takes the sizes over. */
  public void maybeWarn(String copy, Consumer<String> notes) {
    if (!files.isEmpty()) {
      notes.accept(
          "volume %s has files with a wrong size, which this %s may show, too; lockstep doctor names them"
              .formatted(volume, copy));
    }
  }

  /** Whether a file seems empty and is not. Snapshots keep no bytes of such a file. */
  public boolean hidesAWholeFile() {
    return files.stream().anyMatch(row -> row.getSize() == 0);
  }
}
