package io.lockstep.tools.cli;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.Bounds;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.DiskClassOption;
import io.lockstep.tools.cli.options.SegmentSizeOption;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.WideOption;
import io.lockstep.tools.cli.views.VolumeViews;
import io.lockstep.tools.cli.views.VolumeViews.VolumeView;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.config.QuotaText;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.message.VolumeRow;
import java.io.PrintWriter;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code lockstep volume set}. Confined to the main thread. */
@Command(
    name = "set",
    description = {
      "Changes the settings of a volume. It can stay mounted, except for --acl.",
      "While fewer than --min-replicas replicas are up to date, writes wait and reads go on.",
      "Calls that would exceed --quota or --max-files fail with EDQUOT. Snapshots do not count"
          + " towards these limits."
    },
    footer = {"", "Example: lockstep volume set photos --quota 500GiB --max-files 1000000"})
final class VolumeSetCommand implements Callable<Integer> {

  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;
  @Mixin private WideOption wide;
  @Mixin private SegmentSizeOption segmentSize;
  @Mixin private DiskClassOption diskClass;
  @Mixin private VolumeName.Parameter volume;

  @Option(
      names = "--replicas",
      paramLabel = "N",
      description =
          "number of copies of each file, from 1 to 7; copies are made or deleted in the background")
  private Integer replicas;

  @Option(
      names = "--min-replicas",
      paramLabel = "N",
      description =
          "how many up-to-date replicas a write needs; --replicas alone resets this to a majority")
  private Integer minReplicas;

  @Option(
      names = "--quota",
      paramLabel = "SIZE",
      description =
          "the most space that the files may use, counting one copy of each; none removes the limit")
  private String quota;

  @Option(
      names = "--max-files",
      paramLabel = "N",
      description =
          "the most files and directories that the volume may have; none removes the limit")
  private String maxFiles;

  @Option(
      names = "--acl",
      paramLabel = "on|off",
      description =
          "turn POSIX access control lists on or off. The volume must be unmounted; to turn them"
              + " off, it must also be empty.")
  private String acls;

  @Option(
      names = "--owner",
      paramLabel = "NAME",
      description =
          "let a Kubernetes driver use the volume: the name given to client add --provisioner, or none")
  private String owner;

  @Override
  public Integer call() throws UserError, Outcome {
    VolumeOptions options = options();
    boolean configures = !options.equals(VolumeOptions.getDefaultInstance());
    if (replicas != null) {
      Bounds.within("--replicas", replicas, 1, Limits.MEMBERS_MAX);
    }
    if (minReplicas != null) {
      Bounds.within(
          "--min-replicas", minReplicas, 1, replicas == null ? Limits.MEMBERS_MAX : replicas);
    } else if (!configures && replicas == null) {
      throw UserError.misuse(
          "nothing to set: give an option such as --quota, --max-files, --replicas or --min-replicas");
    }
    String name = volume.name().text();
    try (AdminConnection connection =
        replicas == null ? cluster.connect() : cluster.connectToDestroy()) {
      int before = replicas == null ? 0 : volume.name().find(connection).getReplicas();
      if (replicas != null || minReplicas != null) {
        ChangeVolume.Builder change =
            ChangeVolume.newBuilder()
                .setName(name)
                .setReplicas(replicas == null ? 0 : replicas)
                .setMinReplicas(minReplicas == null ? 0 : minReplicas);
        connection.ask(
            Request.newBuilder().setChangeVolume(change).build(), Times.DEFAULT.operationNs());
      }
      if (configures) {
        ConfigureVolume.Builder change =
            ConfigureVolume.newBuilder().setName(name).setOptions(options);
        connection.ask(
            Request.newBuilder().setConfigureVolume(change).build(), Times.DEFAULT.operationNs());
      }
      VolumeRow row = volume.name().find(connection);
      output.print(VolumeView.of(row), VolumeViews.table(List.of(row), wide));
      if (replicas != null) {
        explain(row, before);
      }
      if (!options.getDiskClass().isEmpty()) {
        output
            .err()
            .println(
                "replicas on other disks move in the background; to see how far they are: lockstep heal status"
                    + cluster.words());
        output.err().flush();
      }
    }
    return 0;
  }

  private void explain(VolumeRow row, int before) {
    PrintWriter err = output.err();
    if (row.getReplicas() < before) {
      err.println(
          "this deletes %d of the %d copies of each file; to have them made again: lockstep volume set %s --replicas %d"
              .formatted(before - row.getReplicas(), before, row.getName(), before));
    }
    if (row.getSetsList().stream().anyMatch(set -> set.getMembersCount() < row.getReplicas())) {
      err.println(
          "the new replicas are copied in the background; to see how far they are: lockstep heal status"
              + cluster.words());
    }
    if (row.getSetsList().stream().anyMatch(set -> set.getMembersCount() > row.getReplicas())) {
      err.println(
          "the surplus replicas are deleted when a scrub has found the others whole;"
              + " to run it at full speed: lockstep scrub "
              + row.getName()
              + cluster.words());
    }
    if (row.getReplicas() == 1) {
      err.println("warning: with one replica, the files on a lost disk are lost");
    } else if (row.getMinReplicas() == row.getReplicas()) {
      err.println("warning: writes need all replicas, so they wait while a disk is away");
    }
    err.flush();
  }

  private VolumeOptions options() throws UserError {
    VolumeOptions.Builder options = diskClass.addTo(segmentSize.options()).toBuilder();
    if (quota != null) {
      options.setQuotaBytes(QuotaText.bytes("--quota", quota));
    }
    if (maxFiles != null) {
      options.setFilesMax(QuotaText.files("--max-files", maxFiles));
    }
    if (acls != null) {
      if (!acls.matches("on|off")) {
        throw UserError.misuse("--acl is \"%s\", expected on or off", acls);
      }
      options.setAcl(acls.equals("on"));
    }
    if (owner != null) {
      if (!Authority.isName(owner)) {
        throw UserError.misuse(
            "--owner is \"%s\", expected a name from lockstep client list, or none", owner);
      }
      options.setOwner(owner.equals("none") ? "" : owner);
    }
    return options.build();
  }
}
