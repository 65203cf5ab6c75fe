package io.lockstep.tools.cli.mirror;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.Bounds;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.TokenSource;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.options.VolumeSnapshots;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Terminal;
import io.lockstep.tools.cli.views.MirrorViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.Quantity;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.machine.DiskDaemons;
import io.lockstep.tools.mirror.Mirrors;
import io.lockstep.tools.mirror.Source;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.wire.message.ChangeMirror;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.JoinToken;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.MirrorRecord.State;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.MirrorSettings;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lockstep mirror follow}. Confined to the main thread. */
@Command(
    name = "follow",
    description = {
      "Makes a volume the mirror of a volume in another cluster.",
      "It creates the volume if there is none, and starts the mirror service on this machine. On"
          + " a terminal, it then shows the progress of the first copy, which goes on after Ctrl-C.",
      "A volume that exists must be unmounted. It is saved in a snapshot, and goes back to the"
          + " newest state that both sites have.",
      "Without a token, it changes the options of a mirror, resumes a paused one, and starts the"
          + " service on one more server."
    },
    footer = {"", "Example: lockstep mirror follow photos TOKEN --every 5m --rate 5MiB/s"})
final class MirrorFollowCommand implements Callable<Integer> {
  private static final long EVERY_SECONDS = 300;
  private static final long CREATE_NS = TimeUnit.SECONDS.toNanos(30);

  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;

  @Parameters(index = "0", paramLabel = "NAME", description = "name of the volume in this cluster")
  private VolumeName volume;

  @Parameters(
      index = "1..*",
      paramLabel = "TOKEN",
      arity = "0..*",
      description = "the token that client add --mirror has printed at the source")
  private List<String> words = List.of();

  @Option(
      names = "--token-file",
      paramLabel = "FILE",
      description = "read the token from this file, or from standard input if FILE is -")
  private @Nullable Path file;

  @Option(
      names = "--every",
      paramLabel = "TIME",
      description = "time between two copies, from 1m to 7d (default: 5m, or as before)")
  private @Nullable String every;

  @Option(
      names = "--rate",
      paramLabel = "RATE",
      description =
          "the most bytes of files to copy in a second, like 5MiB/s, or unlimited (default:"
              + " unlimited, or as before)")
  private @Nullable String rate;

  @Option(
      names = "--replicas",
      paramLabel = "N",
      defaultValue = "3",
      description = "number of replicas, if the volume is new (default: ${DEFAULT-VALUE})")
  private int replicas;

  @Option(
      names = "--source-masters",
      paramLabel = "HOST:PORT[,HOST:PORT...]",
      description = "the new addresses of the source's masters, if all of them have changed")
  private @Nullable String sourceMasters;

  @Option(
      names = "--replace",
      description =
          "also take a volume that has files, but no state in common with the source, such as a"
              + " restored backup; only what differs is copied")
  private boolean replace;

  @Override
  public Integer call() throws UserError, Outcome, IOException, InterruptedException {
    Bounds.within("--replicas", replicas, 1, 7);
    MirrorSettings typed = withOptions(MirrorSettings.newBuilder().setEverySeconds(EVERY_SECONDS));
    Optional<JoinToken> token = TokenSource.of(words, file).read();
    MirrorEnrolment enrolment = token.isEmpty() ? null : MirrorEnrolment.of(token.get());
    ClusterAddress address = cluster.findToDestroy();
    address.requireServer();
    if (enrolment != null && enrolment.isOf(address)) {
      throw UserError.misuse("this token is of this cluster: run the command at the second site");
    }
    try (AdminConnection connection = cluster.connect(address)) {
      MirroredVolume mirror =
          new MirroredVolume(
              new Mirrors(connection), volume.text(), Terminal.progress(output.err()));
      MirrorRow former = mirror.awaitSwitch();
      MirrorRecord before = former.getRecord();
      boolean follows = before.getState() == State.FOLLOWING || before.getState() == State.PAUSED;
      MirrorSettings settings = follows ? withOptions(before.getSettings().toBuilder()) : typed;
      if (enrolment != null) {
        enrol(mirror, enrolment, settings, follows);
      } else if (follows) {
        resume(mirror, settings, before.getHasOwnWork());
      } else {
        throw UserError.misuse(
            "%s is no mirror yet, so it needs a token; on a server of the source: lockstep client add NAME --mirror VOLUME",
            volume.text());
      }
      MirrorRow row = mirror.awaitSwitch();
      if (row.getRecord().getState() != State.FOLLOWING && !row.getBaseLost()) {
        throw UserError.failed(
            "the mirror %s is paused: %s; mend that, then: lockstep mirror follow %s",
            volume.text(), row.getRecord().getReport().getError(), volume.text());
      }
      String saved = row.getRecord().getSavedAs();
      if (!saved.isEmpty() && !saved.equals(before.getSavedAs())) {
        output
            .err()
            .println(
                "the former files of %s are in its snapshot %s, which stays until you delete it; to see them: lockstep mount %s@%s DIR"
                    .formatted(volume.text(), saved, volume.text(), saved));
      }
      if (former.getBaseLost()) {
        String copy = former.getNewest().getName();
        output
            .err()
            .println(
                "the copy %s may have files that the source has lost, and stays for 30 days; to see them: lockstep mount %s@%s DIR"
                    .formatted(copy, volume.text(), copy));
      }
      startService(address);
      if (Terminal.isStderr() && !row.hasNewest()) {
        mirror.progress().accept("waiting for the first copy, which goes on after Ctrl-C");
        mirror.await(MirrorRow::hasNewest);
      }
      row = mirror.awaitService();
      output.print(MirrorViews.view(row), MirrorViews.mirrors(List.of(row)));
      return 0;
    }
  }

  private MirrorSettings withOptions(MirrorSettings.Builder settings) throws UserError {
    if (every != null) {
      // A source can allow intervals below a minute.
      settings.setEverySeconds(Quantity.millis("1s", "7d").parse("--every", every) / 1000);
    }
    if (rate != null) {
      settings.setBytesPerSecond(
          rate.equalsIgnoreCase("unlimited")
              ? 0
              : Quantity.bytes("16KiB", "1TiB").parse("--rate", rate));
    }
    if (sourceMasters != null) {
      settings
          .clearSourceMasters()
          .addAllSourceMasters(ClusterAddress.addresses("--source-masters", sourceMasters));
    }
    return settings.build();
  }

  /** Only a volume that may have to go back to a common pair needs the link to the source. */
  private void resume(MirroredVolume mirror, MirrorSettings settings, boolean hasOwnWork)
      throws UserError, Outcome {
    ChangeMirror.Follow.Builder follow = ChangeMirror.Follow.newBuilder().setSettings(settings);
    if (hasOwnWork) {
      Source stored = mirror.mirrors().source(mirror.name()).orElseThrow(mirror::noMirror);
      follow.addAllSourcePairs(
          pairs(ask(new Source(settings.getSourceMastersList(), stored.volume(), stored.key()))));
    }
    mirror.change(ChangeMirror.newBuilder().setFollow(follow));
  }

  private void enrol(
      MirroredVolume mirror, MirrorEnrolment enrolment, MirrorSettings options, boolean follows)
      throws UserError, Outcome, IOException {
    JoinToken token = enrolment.token();
    AdminConnection connection = mirror.mirrors().connection();
    MirrorSettings.Builder settings = options.toBuilder().setSourceName(token.getMirrorOf());
    if (sourceMasters == null) {
      settings.clearSourceMasters().addAllSourceMasters(token.getMastersList());
    }
    Optional<VolumeRow> existing =
        connection.status(ClusterOptions.ASK_NS).getVolumesList().stream()
            .filter(row -> row.getName().equals(volume.text()))
            .findFirst();
    ChangeMirror.Follow.Builder follow = ChangeMirror.Follow.newBuilder();
    if (existing.isPresent()) {
      mirror.change(
          ChangeMirror.newBuilder().setDryRun(true).setFollow(follow.setSettings(settings)));
    }
    Source source = enrolment.enrol(settings.getSourceMastersList(), follows);
    Source.Answer answer = ask(source);
    settings
        .setSourceCluster(answer.session().getCluster())
        .setSourceVolume(answer.session().getVolume());
    follow.setSettings(settings).setCredentials(source.stored()).addAllSourcePairs(pairs(answer));
    boolean sameSource =
        follows
            && options.getSourceCluster() == settings.getSourceCluster()
            && options.getSourceVolume() == settings.getSourceVolume();
    if (existing.isEmpty()) {
      create(connection);
    } else if (!replace && !sameSource && existing.get().getChargedFiles() > 0) {
      refuseIfUnrelated(connection, follow.getSourcePairsList());
    }
    mirror.change(ChangeMirror.newBuilder().setFollow(follow));
    enrolment.end();
  }

  private static Source.Answer ask(Source source) throws UserError {
    try {
      return source.ask(MountRecord.hostName());
    } catch (Outcome e) {
      throw MirrorEnrolment.refusal(e);
    }
  }

  private static List<Long> pairs(Source.Answer answer) {
    return answer.state().getPairsList().stream().map(row -> row.getPair().getId()).toList();
  }

  /** The name may be that of another volume, typed by mistake. */
  private void refuseIfUnrelated(AdminConnection connection, List<Long> sourcePairs)
      throws UserError, Outcome {
    if (new VolumeSnapshots(connection, volume)
        .list().getSnapshotsList().stream()
            .noneMatch(row -> sourcePairs.contains(row.getPair().getId()))) {
      throw UserError.failed(
          "nothing was changed, because volume %s has files, and no state in common with the source; repeat this command with another name, or with --replace, which first saves those files in a snapshot",
          volume.text());
    }
  }

  /** It has ACLs also if the source has none yet. */
  private void create(AdminConnection connection) throws Outcome {
    CreateVolume.Builder create =
        CreateVolume.newBuilder()
            .setName(volume.text())
            .setReplicas(replicas)
            .setOptions(VolumeOptions.newBuilder().setAcl(true))
            .setRequestId(AdminConnection.newRequestId());
    connection.ask(Request.newBuilder().setCreateVolume(create).build(), CREATE_NS);
  }

  private void startService(ClusterAddress address)
      throws UserError, IOException, InterruptedException {
    Optional<ClusterDirectory> local = cluster.local(address);
    if (local.isEmpty()) {
      output
          .err()
          .println(
              "this machine has no directory of the cluster, so keep the service running yourself: lockstep mirror run");
      return;
    }
    LocalCluster processes =
        new LocalCluster(local.get(), LocalCluster.launcher(), false, Map.of());
    new DiskDaemons(processes, Terminal.progress(output.err())).addMirrorService();
  }
}
