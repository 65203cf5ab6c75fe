package io.lockstep.tools.cluster;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.core.Phrases;
import io.lockstep.wire.message.ListVolumes;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** Deleted volumes that could be undeleted, and that a command is about to destroy. Immutable. */
public record VolumesToPurge(List<VolumeRow> rows) {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(30);

  /** All that wait, in the order of their deletion. */
  public static VolumesToPurge all(AdminConnection connection) throws Outcome {
    Request list =
        Request.newBuilder().setListVolumes(ListVolumes.newBuilder().setDeleted(true)).build();
    return new VolumesToPurge(connection.ask(list, ASK_NS).getListVolumes().getVolumesList());
  }

  /** Those that end when these daemons are forgotten (P48). A held one prevents that instead. */
  public VolumesToPurge on(List<ByteString> daemons) {
    return new VolumesToPurge(
        rows.stream()
            .filter(row -> !row.getDeletion().getHeld())
            .filter(row ->
                row.getSetsList().stream()
                    .flatMap(set -> set.getMembersList().stream())
                    .anyMatch(member -> daemons.contains(member.getDaemon())))
            .toList());
  }

  /** Names them in one line. Empty if there are none. */
  public Optional<String> loss() {
    if (rows.isEmpty()) {
      return Optional.empty();
    }
    return Optional.of(
        "this destroys the deleted %s %s, so volume undelete can no longer bring %s back"
            .formatted(
                rows.size() == 1 ? "volume" : "volumes",
                Phrases.some(rows.stream().map(VolumeRow::getName).toList(), ", "),
                rows.size() == 1 ? "it" : "them"));
  }
}
