package io.lockstep.tools.cli.doctor;

import io.lockstep.tools.cli.output.Finding;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterRow;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** Finds a leader that refuses new names, because the masters lack room (P47). Immutable. */
final class RoomFindings {
  private RoomFindings() {}

  /**
   * @param masters what each master says of itself
   */
  static Optional<Finding> of(List<ListMastersReply> masters) {
    return masters.stream()
        .filter(self -> self.getLacksRoom() && leads(self))
        .findFirst()
        .map(RoomFindings::refusing);
  }

  private static boolean leads(ListMastersReply self) {
    return self.getMastersList().stream()
        .anyMatch(row -> row.getLeads() && row.getMaster().equals(self.getSelf()));
  }

  private static Finding refusing(ListMastersReply leader) {
    String full =
        leader.getMastersList().stream()
            .filter(row -> row.getHealth().getShortOfRoom())
            .map(MasterRow::getMaster)
            .collect(Collectors.joining(", "));
    return new Finding(
        "the cluster",
        "refuses new names, attributes, snapshots and volumes with ENOSPC",
        "no majority of the masters has room on its disk; short of room: " + full,
        "delete files or snapshots, or a volume for good (lockstep volume delete NAME --now --force), or make room on those disks; the cluster then recovers by itself");
  }
}
