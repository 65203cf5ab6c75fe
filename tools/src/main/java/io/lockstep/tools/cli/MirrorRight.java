package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.config.Quantity;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ChangeMirror;
import io.lockstep.wire.message.GrantMessage;
import io.lockstep.wire.message.IdentityRow;
import io.lockstep.wire.message.Request;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code client add} that invite a mirror. Confined to its command. */
final class MirrorRight {
  private static final Quantity GAP = Quantity.millis("0s", "1d");

  @Option(
      names = "--mirror",
      paramLabel = "VOLUME",
      description =
          "print the command that lets another cluster mirror this volume instead. That cluster can"
              + " read the volume's snapshots, and keeps two of its own here.")
  private @Nullable VolumeName volume;

  @Option(
      names = "--min-interval",
      paramLabel = "TIME",
      description =
          "with --mirror: the least time between two of the mirror's snapshots, each of which"
              + " briefly pauses the writers (default for a new mirror: 1m)")
  private @Nullable String gap;

  boolean isGiven() {
    return volume != null;
  }

  void refuseContradictions(boolean otherRights) throws UserError {
    if (isGiven() && otherRights) {
      throw UserError.misuse(
          "--mirror gives all the rights that a mirror needs; leave the others out");
    }
    if (gap != null && !isGiven()) {
      throw UserError.misuse("--min-interval needs --mirror VOLUME");
    }
    if (gap != null) {
      GAP.parse("--min-interval", gap);
    }
  }

  /**
   * A new certificate ends the former one of its name, and with it a mirror or a client's mounts.
   */
  void refuseOtherUse(List<IdentityRow> identities, String name) throws UserError {
    for (IdentityRow row : identities) {
      if (!row.getName().equals(name) || row.getRevokedNs() != 0 || row.getGrantsCount() == 0) {
        continue;
      }
      GrantMessage held = row.getGrants(0);
      if (held.getMirror() && !(isGiven() && held.getVolume().equals(volume.text()))) {
        throw UserError.failed(
            "%s is the mirror of volume %s: give --mirror %s for a new token, or choose another name",
            name, held.getVolume(), held.getVolume());
      }
      if (!held.getMirror() && isGiven()) {
        throw UserError.failed(
            "%s has joined this cluster as no mirror: choose another name", name);
      }
    }
  }

  GrantMessage grant() {
    return new Grant(Role.CLIENT, volume.text(), /* readOnly= */ true, /* mirror= */ true)
        .message();
  }

  /** Without {@code --min-interval}, it only checks that the volume can be a source. */
  void allow(AdminConnection connection, String name, boolean dryRun) throws UserError, Outcome {
    ChangeMirror.Builder change =
        ChangeMirror.newBuilder()
            .setVolume(volume.text())
            .setRequestId(AdminConnection.newRequestId())
            .setDryRun(dryRun || gap == null);
    change
        .getAllowBuilder()
        .setFollower(name)
        .setGapSeconds(gap == null ? 0 : GAP.parse("--min-interval", gap) / 1000);
    connection.ask(Request.newBuilder().setChangeMirror(change).build(), ClusterOptions.ASK_NS);
  }
}
