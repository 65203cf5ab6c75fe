package io.lockstep.tools.cli.mirror;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.views.MirrorViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.ChangeMirror;
import io.lockstep.wire.message.MirrorRecord.State;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** The commands that stop the changes of a volume. Immutable. */
final class MirrorRoleCommands {
  private MirrorRoleCommands() {}

  /** Confined to the main thread. */
  @Command(
      name = "pause",
      description = {
        "Stops following the source.",
        "The mirror stays read-only, and keeps its history. The command mirror follow resumes it."
      },
      footer = {"", "Example: lockstep mirror pause photos"})
  static final class Pause implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private VolumeName.Parameter volume;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connectToDestroy()) {
        MirroredVolume mirror = MirroredVolume.of(connection, volume.name(), _ -> {});
        State state = mirror.state();
        if (state == State.WRITABLE || state == State.DEMOTED) {
          throw mirror.noMirror();
        }
        mirror.change(ChangeMirror.newBuilder().setPause(ChangeMirror.Pause.getDefaultInstance()));
        MirrorViews.report(
            output, mirror.name(), mirror.row(), "the mirror " + mirror.name() + " is paused");
        output.err().println("to resume it: lockstep mirror follow " + mirror.name());
        return 0;
      }
    }
  }

  /** Confined to the main thread. */
  @Command(
      name = "demote",
      description = {
        "Makes a source read-only, so that its mirror can take over without a loss.",
        "Run it at the source, after the volume is unmounted everywhere. Then promote the mirror."
      },
      footer = {"", "Example: lockstep mirror demote photos"})
  static final class Demote implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private VolumeName.Parameter volume;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connectToDestroy()) {
        MirroredVolume source = MirroredVolume.of(connection, volume.name(), _ -> {});
        String name = source.name();
        if (source.state() == State.WRITABLE
            && source.mirrors().list().stream()
                .noneMatch(row -> row.getVolume().equals(name) && !row.getFollower().isEmpty())) {
          throw UserError.failed(
              "no mirror follows volume %s, so nothing was changed (lockstep mirror status shows what there is)",
              name);
        }
        source.change(
            ChangeMirror.newBuilder().setDemote(ChangeMirror.Demote.getDefaultInstance()));
        MirrorViews.report(
            output, name, source.row(), "volume " + name + " is demoted, and takes no writes");
        output.err().println("next: on a server of the mirror: lockstep mirror promote " + name);
        output.err().println("to undo this instead: lockstep mirror promote " + name + " --force");
        return 0;
      }
    }
  }
}
