package io.lockstep.tools.cli.mirror;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.options.VolumeSnapshots;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Terminal;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.MirrorViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.config.PastTime;
import io.lockstep.tools.mirror.Source;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.wire.message.ChangeMirror;
import io.lockstep.wire.message.MirrorOrder;
import io.lockstep.wire.message.MirrorRecord.State;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.SnapshotRow;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code lockstep mirror promote}. Confined to the main thread. */
@Command(
    name = "promote",
    description = {
      "Makes a mirror an ordinary volume that takes writes.",
      "Without --force, the source must be demoted. The command then copies its last changes"
          + " first, so nothing is lost. The history stays as snapshots."
    },
    footer = {"", "Example: lockstep mirror promote photos --force --at yesterday"})
final class MirrorPromoteCommand implements Callable<Integer> {
  /** A scheduled round may begin just before the request. */
  private static final int TRIES_MAX = 10;

  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;
  @Mixin private VolumeName.Parameter volume;

  @Option(
      names = "--force",
      description =
          "do not ask the source, whose changes since the last copy will be missing; also lets a"
              + " demoted volume take writes again")
  private boolean force;

  @Option(
      names = "--at",
      paramLabel = "TIME",
      description =
          "with --force: go back to the newest copy until this time, like 14:00, yesterday or"
              + " '2h ago', or to the copy with this name")
  private @Nullable String at;

  @Option(
      names = "--as-is",
      description =
          "with --force: take the files as they are, even in the middle of a round; for a mirror"
              + " whose first copy has not ended")
  private boolean asIs;

  @Override
  public Integer call() throws UserError, Outcome {
    if (at != null && asIs) {
      throw UserError.misuse("--at contradicts --as-is; leave one of them out");
    }
    if (!force && (at != null || asIs)) {
      throw UserError.misuse(
          "%s leaves changes of the source behind, so it needs --force", asIs ? "--as-is" : "--at");
    }
    try (AdminConnection connection = cluster.connectToDestroy()) {
      MirroredVolume mirror =
          MirroredVolume.of(connection, volume.name(), Terminal.progress(output.err()));
      State before = mirror.awaitSwitch().getRecord().getState();
      if (before == State.WRITABLE && at != null) {
        throw UserError.failed(
            "volume %s takes writes already, so nothing was changed; to go back in time: lockstep snapshot revert %s NAME",
            mirror.name(), mirror.name());
      }
      String how = " already";
      if (before != State.WRITABLE) {
        how = force ? promoteByForce(mirror, before) : promoteInOrder(mirror, before);
      }
      MirrorRow row = mirror.awaitSwitch();
      if (row.getRecord().getState() != State.WRITABLE) {
        throw UserError.failed(
            "%s was not promoted: %s; mend that, and repeat this command",
            mirror.name(), row.getCause());
      }
      MirrorViews.report(
          output, mirror.name(), row, "volume " + mirror.name() + " takes writes" + how);
      if (before != State.WRITABLE && before != State.DEMOTED) {
        output
            .err()
            .println(
                "mount it again to write; to let the other site follow this one: lockstep client add NAME --mirror "
                    + mirror.name());
      }
      return 0;
    }
  }

  /** Returns the end of the sentence for the user. */
  private String promoteInOrder(MirroredVolume mirror, State state) throws UserError, Outcome {
    String name = mirror.name();
    if (state == State.DEMOTED) {
      throw UserError.failed(
          "volume %s is the demoted source: run this command at its mirror; to take writes here again, make sure that the mirror was not promoted, and add --force",
          name);
    }
    Source source = mirror.mirrors().source(name).orElseThrow(mirror::noMirror);
    boolean demoted;
    try {
      demoted = source.ask(MountRecord.hostName()).state().getDemoted();
    } catch (Outcome e) {
      throw UserError.failed(
          "nothing was changed, because the source cannot be asked for its last changes: %s; if it is lost, add --force",
          e.getMessage());
    }
    if (!demoted) {
      throw UserError.failed(
          "nothing was changed, because the source still takes writes; on a server of the source: lockstep mirror demote %s; or add --force, and leave its newest changes behind",
          source.volume());
    }
    mirror.order(MirrorOrder.Kind.ROUND);
    for (int tries = 1; ; tries++) {
      mirror.await(row -> !row.getRecord().hasRound());
      try {
        mirror.change(
            ChangeMirror.newBuilder().setPromote(ChangeMirror.Promote.getDefaultInstance()));
        return ", and has all changes of its source";
      } catch (Outcome e) {
        if (tries == TRIES_MAX || e.code() != ErrorCode.BUSY) {
          throw e;
        }
      }
    }
  }

  private String promoteByForce(MirroredVolume mirror, State state) throws UserError, Outcome {
    ChangeMirror.Promote.Builder promote =
        ChangeMirror.Promote.newBuilder().setForce(true).setAsIs(asIs);
    MirrorRow row = mirror.row();
    if (at != null) {
      promote.setAtMs(takenMs(mirror));
    }
    mirror.change(ChangeMirror.newBuilder().setPromote(promote));
    if (state == State.DEMOTED) {
      return " again";
    }
    return asIs || !row.hasNewest()
        ? ", with its files as they are"
        : ", and is as its source was at "
            + Words.time(at == null ? row.getNewest().getPair().getTakenMs() : promote.getAtMs());
  }

  /** When the source has made the copy that {@code --at} means. */
  private long takenMs(MirroredVolume mirror) throws UserError, Outcome {
    List<SnapshotRow> copies =
        new VolumeSnapshots(mirror.mirrors().connection(), volume.name())
            .list().getSnapshotsList().stream()
                .filter(
                    row -> row.getState().equals("READY") && row.getPair().getCommittedMs() != 0)
                .toList();
    Optional<SnapshotRow> named = copies.stream().filter(row -> row.getName().equals(at)).findAny();
    if (named.isPresent()) {
      return named.get().getPair().getTakenMs();
    }
    Instant until =
        PastTime.parse(at, ZonedDateTime.now(ZoneId.systemDefault()))
            .orElseThrow(() ->
                UserError.misuse(
                    "--at is \"%s\", expected the name of a copy, or a past time like 14:00, yesterday or '2h ago'",
                    at));
    return copies.stream()
        .map(row -> row.getPair().getTakenMs())
        .filter(takenMs -> takenMs <= until.toEpochMilli())
        .max(Comparator.naturalOrder())
        .orElseThrow(() ->
            UserError.failed(
                "no copy is as old as %s, so nothing was changed (lockstep snapshot list %s shows what there is)",
                Words.time(until.toEpochMilli()), mirror.name()));
  }
}
