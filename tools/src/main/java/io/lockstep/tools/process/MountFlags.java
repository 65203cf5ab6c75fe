package io.lockstep.tools.process;

import io.lockstep.fs.fuse.Mount;
import io.lockstep.fs.fuse.MountFailed;
import io.lockstep.fs.fuse.MountOptions;
import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.Entries;
import io.lockstep.wire.HostPort;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * The checked options of {@code -o}: those of Lockstep, and those of mount(2) that the kernel
 * applies by itself. Immutable.
 *
 * @param mount where and how to mount
 * @param client how the mount buffers writes and keeps leases
 * @param metrics where to serve metrics, or null
 * @param handover whether the mount outlives its process
 * @param namesBehind whether the mount may answer changes of names itself (P18)
 */
public record MountFlags(
    MountOptions mount,
    ReplicationOptions client,
    HostPort metrics,
    boolean handover,
    boolean namesBehind) {
  private static final String LEASE_IDLE = "lease-idle=";
  private static final String NAMES_BEHIND = "names=behind";
  private static final String NAMES_SYNC = "names=sync";
  private static final String METRICS = "metrics=";

  /** How late names and attributes may be with cache=loose. open(2) sees changes at once. */
  private static final double LOOSE_SECONDS = 1;

  private static final Set<String> KERNEL =
      Set.of(
          "noexec", "exec", "nosuid", "suid", "nodev", "dev", "noatime", "atime", "sync",
          "dirsync");

  /** Ignored: options meant for mount(8) and fstab, or ones that ask for the default. */
  private static final Set<String> NEEDLESS =
      Set.of(
          "defaults",
          "auto",
          "noauto",
          "nouser",
          "nofail",
          "_netdev",
          "async",
          "relatime",
          "nostrictatime",
          "nolazytime",
          "silent",
          "loud");

  /** mount(8) decides who may mount; these are the kernel options that follow from each choice. */
  private static final Map<String, List<String>> ANYBODY =
      Map.of(
          "user", List.of("noexec", "nosuid", "nodev"),
          "users", List.of("noexec", "nosuid", "nodev"),
          "owner", List.of("nosuid", "nodev"),
          "group", List.of("nosuid", "nodev"));

  private static final String KNOWN =
      "ro, rw, allow_other, nonempty, handover, cache=coherent|loose, writeback=on|off, names=behind|sync, "
          + "lease-idle=SECONDS, metrics=[HOST:]PORT, "
          + String.join(", ", KERNEL.stream().sorted().toList())
          + ", and those of fstab";

  public static MountFlags parse(Path mountPoint, List<String> options) throws UserError {
    MountOptions mount = MountOptions.at(mountPoint);
    ReplicationOptions client = ReplicationOptions.DEFAULT;
    List<String> kernel = new ArrayList<>();
    Entries values = new Entries("mount option", Map.of());
    boolean handover = false;
    for (String option : options) {
      switch (option) {
        case "ro" -> mount = mount.withReadOnly(true);
        case "rw" -> mount = mount.withReadOnly(false);
        case "allow_other" -> mount = mount.withAllowOther(true);
        case "nonempty" -> mount = mount.withNonEmpty(true);
        case "handover" -> handover = true;
        case "cache=coherent" -> mount = mount.withKeepSeconds(0);
        case "cache=loose" -> mount = mount.withKeepSeconds(LOOSE_SECONDS);
        case NAMES_BEHIND, NAMES_SYNC -> {}
        case "writeback=on" -> client = client.withWriteback(true);
        case "writeback=off" -> client = client.withWriteback(false);
        default -> {
          if (option.startsWith(LEASE_IDLE)) {
            client = client.withLeaseIdleNs(secondsNs(option.substring(LEASE_IDLE.length())));
            continue;
          }
          if (option.startsWith(METRICS)) {
            values.override("metrics", option.substring(METRICS.length()));
            continue;
          }
          if (ANYBODY.containsKey(option)) {
            kernel.addAll(ANYBODY.get(option));
            continue;
          }
          if (NEEDLESS.contains(option) || option.matches("(?i)x-.*|comment=.*")) {
            continue;
          }
          if (option.equals("remount")) {
            throw UserError.misuse("remount is not possible: unmount, then mount again");
          }
          if (!KERNEL.contains(option)) {
            throw UserError.misuse("unknown mount option \"%s\" (known: %s)", option, KNOWN);
          }
          kernel.add(option);
        }
      }
    }
    return new MountFlags(
        mount.withKernelOptions(kernel),
        client,
        values.listenAddress("metrics"),
        handover,
        namesBehind(options));
  }

  /** These options promise that a call loses nothing if the process of the mount dies after it. */
  private static boolean namesBehind(List<String> options) throws UserError {
    boolean asked = options.lastIndexOf(NAMES_BEHIND) > options.lastIndexOf(NAMES_SYNC);
    for (String strict : List.of("handover", "sync", "dirsync", "writeback=off")) {
      if (options.contains(strict) && asked) {
        throw UserError.misuse("%s needs %s: leave out %s", strict, NAMES_SYNC, NAMES_BEHIND);
      } else if (options.contains(strict)) {
        return false;
      }
    }
    return asked || !options.contains(NAMES_SYNC);
  }

  private static long secondsNs(String text) throws UserError {
    if (!text.matches("[0-9]{1,4}s?") || text.matches("0+s?")) {
      throw UserError.misuse("%s%s: expected seconds, like %s5", LEASE_IDLE, text, LEASE_IDLE);
    }
    return TimeUnit.SECONDS.toNanos(Long.parseLong(text.replace("s", "")));
  }

  /** Checks that the directory can be mounted on, before anything is started. */
  public void prepare() throws UserError {
    try {
      Mount.prepare(mount);
    } catch (MountFailed e) {
      throw UserError.failed("%s", e.getMessage());
    }
  }
}
