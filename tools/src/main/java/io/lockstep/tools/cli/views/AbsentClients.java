package io.lockstep.tools.cli.views;

import io.lockstep.core.Build;
import io.lockstep.tools.cluster.Clients;
import io.lockstep.wire.message.IdentityRow;
import io.lockstep.wire.message.KnownMount;
import io.lockstep.wire.message.ListIdentitiesReply;
import java.util.ArrayList;
import java.util.List;

/**
 * The mounts and clients that a higher feature level may shut out, and that cannot prevent it
 * because they have no session. Immutable.
 *
 * @param oldMounts those that are away, and do not know that level
 * @param unseen the names of the other clients without a mount
 */
public record AbsentClients(List<KnownMount> oldMounts, List<String> unseen) {
  public static AbsentClients of(ListIdentitiesReply known, int level) {
    List<KnownMount> away = known.getAwayList();
    return new AbsentClients(
        away.stream().filter(mount -> Build.parse(mount.getVersion()).level() < level).toList(),
        Clients.admitted(known).stream()
            .filter(row -> row.getSessions() == 0)
            .map(IdentityRow::getName)
            .filter(name -> away.stream().noneMatch(mount -> mount.getClient().equals(name)))
            .toList());
  }

  public List<String> warnings() {
    List<String> lines = new ArrayList<>();
    for (KnownMount mount : oldMounts) {
      lines.add(
          "the mount on %s:%s runs version %s, and is away; after the upgrade, its programs would hang or fail until it is unmounted"
              .formatted(
                  mount.getClient().isEmpty() ? mount.getHost() : mount.getClient(),
                  mount.getMountPoint(),
                  Build.parse(mount.getVersion()).version()));
    }
    if (!unseen.isEmpty()) {
      lines.add(
          "these clients have no mount now, and need the new version before they can mount again: "
              + String.join(", ", unseen));
    }
    return lines;
  }
}
