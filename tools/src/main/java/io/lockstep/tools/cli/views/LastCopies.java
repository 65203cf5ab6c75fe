package io.lockstep.tools.cli.views;

import io.lockstep.tools.cli.output.Words;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Finds the disks that no advice may give up. Immutable.
 *
 * @param running the names of the storage daemons that answer
 */
public record LastCopies(List<VolumeViews.VolumeView> volumes, Set<String> running) {
  /** For when no master leads. */
  public static final LastCopies UNKNOWN = new LastCopies(List.of(), Set.of());

  static LastCopies of(ClusterStatusReply status) {
    return new LastCopies(
        status.getVolumesList().stream().map(VolumeViews.VolumeView::of).toList(),
        status.getDaemonsList().stream()
            .filter(DaemonRow::getAlive)
            .map(row -> Words.name(row.getName(), row.getDaemon()))
            .collect(Collectors.toSet()));
  }

  /** The volumes with a replica on this silent daemon that no running daemon has in step. */
  List<String> on(String daemon) {
    return volumes.stream()
        .filter(volume -> volume.sets().stream().anyMatch(set -> needs(set, daemon)))
        .map(VolumeViews.VolumeView::name)
        .toList();
  }

  private boolean needs(VolumeViews.SetView set, String daemon) {
    List<VolumeViews.MemberView> others =
        set.members().stream().filter(member -> !member.name().equals(daemon)).toList();
    boolean hasSource =
        set.open()
            && others.stream()
                .anyMatch(member -> member.mode().equals("RW") && running.contains(member.name()));
    return others.size() < set.members().size() && !hasSource;
  }
}
