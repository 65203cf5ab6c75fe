package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.fs.handover.Handover;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.IfMissing;
import io.lockstep.tools.cli.options.MountArguments;
import io.lockstep.tools.cli.repeat.ExistingMount;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.MountSettings;
import io.lockstep.tools.config.Quantity;
import io.lockstep.tools.local.LateMount;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.mounts.HiddenState;
import io.lockstep.tools.mounts.MountFlags;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.process.Lifetime;
import io.lockstep.tools.process.MountProcess;
import io.lockstep.tools.records.StoppedMount;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code lockstep mount VOLUME DIR}. Confined to the main thread. */
@Command(
    name = "mount",
    description = {
      "Mounts a volume.",
      "The command returns once the volume is usable, and the mount's process keeps running in"
          + " the background.",
      "To upgrade a mount while programs use it, see lockstep help mount upgrade."
    },
    footer = {
      "",
      "Mount options:",
      "  ro                   mount read-only",
      "  allow_other          let other users use the mount (default for root)",
      "  nonempty             allow a mount point that has files, and hide them",
      "  handover             stay mounted if the process crashes or is upgraded",
      "  exclusive            fail if another mount of the volume has this option",
      "  cache=coherent       show the changes of other mounts at once (default)",
      "  cache=loose          allow names and attributes to be up to 1 s old",
      "  writeback=on         buffer writes briefly in the mount (default)",
      "  writeback=off        make each write wait until the replicas have it",
      "  names=behind         send metadata changes in the background (default)",
      "  names=sync           make each metadata change wait until it is durable",
      "  bg                   if no master answers, keep trying in the background",
      "  hard                 let calls wait as long as an outage lasts (default)",
      "  timeout=TIME         let calls fail after waiting this long (5s to 1h)",
      "  soft                 the same as timeout=30s",
      "  lease-idle=TIME      how long an unused file stays cached (1s to 3h)",
      "  metrics=[HOST:]PORT  serve /metrics and /health over HTTP on this port",
      "  noatime              do not let reads update access times (default: relatime)",
      "  sloppy               warn of unknown options, instead of failing",
      "",
      "Example: lockstep mount photos ~/photos -o ro"
    })
final class MountCommand implements Callable<Integer> {
  private static final Quantity WAIT = Quantity.millis("0s", "1h");
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(5);

  @Spec private CommandSpec spec;
  @Mixin private MountArguments mount;
  @Mixin private IfMissing ifMissing;

  @Option(names = "--foreground", description = "stay in the foreground until SIGTERM")
  private boolean foreground;

  @Option(
      names = "--wait",
      paramLabel = "TIME",
      defaultValue = "10s",
      description =
          "how long to wait for a master before mounting fails (default: ${DEFAULT-VALUE})")
  private String wait;

  /** For a keeper: the descriptors of /dev/fuse and of the state memory. */
  @Option(names = "--inherit", arity = "2", hidden = true)
  private int[] inherited;

  /** From mount(8)'s helper: all options of the line in fstab, of which -o has only some. */
  @Option(names = "--fstab-options", split = ",", hidden = true)
  private List<String> fstabOptions;

  /** Fails at once if the volume does not exist. The mount itself would wait for it. */
  private void refuseIfUnknown(MountSettings settings) throws UserError {
    ClusterAddress address = new ClusterAddress(settings.masters(), settings.secretFile());
    try (AdminConnection connection = AdminConnection.open(address)) {
      VolumeRow volume = mount.volume().find(connection, ASK_NS);
      if (volume.getMirror() && settings.source().snapshot().isEmpty()) {
        spec.commandLine()
            .getErr()
            .printf(
                "%s is a mirror: this mount only reads its copies, of which latest is the newest;"
                    + " 'lockstep mirror promote %s' makes the volume writable%n",
                volume.getName(), volume.getName())
            .flush();
      }
    } catch (Outcome _) {
      // No master answers now. The mount waits for one, and fails if none comes.
    }
  }

  /** A script may mount after {@code cluster start}, which has done that for it. */
  private static boolean tryAdopt(MountSettings settings) throws IOException {
    Optional<StoppedMount> same =
        StoppedMount.on(ClusterDirectory.state(), settings.directory())
            .filter(noted -> noted.restored() && noted.arguments().equals(settings.arguments()));
    if (same.isEmpty() || !new MountPoint(settings.directory()).isThere()) {
      return false;
    }
    same.get().forget(ClusterDirectory.state());
    return true;
  }

  private MountFlags flags(MountSettings settings) throws UserError {
    Path directory = settings.directory();
    return fstabOptions == null
        ? MountFlags.parse(directory, settings.options())
        : MountFlags.parse(
            directory,
            settings.options(),
            unknown -> unknown.refusal(settings.source().text(), directory, fstabOptions));
  }

  @Override
  public Integer call() throws UserError, IOException, Outcome, InterruptedException {
    if (foreground && ifMissing.isGiven()) {
      throw UserError.misuse("--if-missing contradicts --foreground; leave one of them out");
    }
    long waitMs = WAIT.parse("--wait", wait);
    MountSettings settings = mount.settings(TimeUnit.MILLISECONDS.toNanos(waitMs));
    if (inherited != null) {
      Handover.Descriptors kept = new Handover.Descriptors(inherited[0], inherited[1]);
      Lifetime.run(
          false,
          lifetime -> MountProcess.takeOver(settings, ClusterDirectory.state(), kept, lifetime));
      return 0;
    }
    new MountPoint(settings.directory()).clearIfDead(ClusterDirectory.state());
    if (ifMissing.isGiven() && new ExistingMount(settings).isThere(ClusterDirectory.state())) {
      return ifMissing.report(false);
    }
    if (!foreground && tryAdopt(settings)) {
      return 0;
    }
    Consumer<String> warn = text -> spec.commandLine().getErr().println("warning: " + text);
    HiddenState.check(settings.directory(), warn);
    flags(settings).prepare(warn);
    if (!foreground) {
      LateMount late = new LateMount(settings);
      if (settings.options().contains("bg") && !late.awaitLeader()) {
        Path log = late.detach(LocalCluster.launcher(), ClusterDirectory.state());
        spec.commandLine()
            .getErr()
            .println(
                "no master leads yet, so the mount waits in the background; its log is " + log);
        return ifMissing.report(true);
      }
      if (waitMs > 0) {
        refuseIfUnknown(settings);
      }
      late.start(LocalCluster.launcher(), ClusterDirectory.state());
      return ifMissing.report(true);
    }
    Lifetime.run(
        mount.stopWithStdin(),
        lifetime -> MountProcess.start(settings, ClusterDirectory.state(), lifetime));
    return 0;
  }
}
