package io.lockstep.tools.cli.repeat;

import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.Clients;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.config.Differences;
import io.lockstep.tools.config.MountSettings;
import io.lockstep.tools.config.MountSource;
import io.lockstep.tools.mounts.MountFlags;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ReadyFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Compares the mount on a directory with the one that a command asks for. Immutable. */
public record ExistingMount(MountSettings asked) {
  /**
   * Returns false if no volume is mounted there, and fails if the mount differs. The caller has
   * removed a dead mount.
   *
   * @param state the directory that lists the mounts of this user
   */
  public boolean isThere(Path state) throws IOException, UserError, Outcome {
    Path directory = asked.directory();
    if (!new MountPoint(directory).isThere()) {
      return false;
    }
    String next = "to replace it, first run: lockstep umount " + Shell.quote(directory);
    Optional<ProcessIdentity> process = MountRecord.find(state, directory);
    ReadyFile mount =
        MountRecord.live(state).stream()
            .filter(each -> process.equals(Optional.of(each.process())))
            .findFirst()
            .orElseThrow(() ->
                UserError.failed(
                    "the mount on %s is another user's, or is just starting; %s", directory, next));
    Differences differences = compare(mount.mountArguments());
    differences.compare(
        "its cluster", "%016x".formatted(mount.mount().cluster()), "%016x".formatted(cluster()));
    differences.refuse(directory + " is mounted already", next);
    return true;
  }

  private long cluster() throws UserError, Outcome {
    ClusterAddress address = new ClusterAddress(asked.masters(), asked.secretFile());
    try (AdminConnection connection = AdminConnection.open(address)) {
      return Clients.self(connection).getCluster();
    }
  }

  /**
   * @param arguments of the mount that runs, as {@link MountSettings#arguments} has written them
   */
  Differences compare(String arguments) throws UserError {
    String directory = " " + Shell.quote(asked.directory());
    int end = arguments.indexOf(directory + " -o ");
    if (end < 0) {
      end = arguments.lastIndexOf(directory);
    }
    MountSource source = MountSource.parse(unquote(arguments.substring(0, end)));
    String flags = arguments.substring(end + directory.length()).replaceFirst("^ -o ", "");
    List<String> options = flags.isEmpty() ? List.of() : List.of(unquote(flags).split(",", -1));
    Differences differences = new Differences();
    differences.compare("the volume", path(source), path(asked.source()));
    if (!effect(options).equals(effect(asked.options()))) {
      differences.compare("-o", String.join(",", options), String.join(",", asked.options()));
    }
    return differences;
  }

  private static String unquote(String word) {
    return word.replaceFirst("^'(.*)'$", "$1").replace("'\\''", "'");
  }

  /** Without the masters, which may be named in many ways. */
  private static String path(MountSource source) {
    return source.volume()
        + (source.snapshot().isEmpty() ? "" : "@" + source.snapshot())
        + (source.directory().isEmpty() ? "" : "/" + String.join("/", source.directory()));
  }

  /** What options do, whatever their order. mount(8) adds some that do nothing. */
  private record Effect(MountFlags flags, Set<String> kernel, boolean exclusive) {}

  private Effect effect(List<String> options) throws UserError {
    MountFlags flags = MountFlags.parse(asked.directory(), options);
    return new Effect(
        new MountFlags(
            flags.mount().withKernelOptions(List.of()),
            flags.client(),
            flags.metrics(),
            flags.handover(),
            flags.namesBehind(),
            flags.timeoutNs()),
        new TreeSet<>(flags.mount().kernelOptions()),
        options.contains("exclusive"));
  }
}
