package io.lockstep.tools.mounts;

import io.lockstep.core.Times;
import io.lockstep.fs.fuse.FuseControl;
import io.lockstep.fs.fuse.Mount;
import io.lockstep.fs.fuse.MountFailed;
import io.lockstep.fs.fuse.MountOptions;
import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.Entries;
import io.lockstep.tools.config.MountSettings;
import io.lockstep.tools.config.Quantity;
import io.lockstep.wire.HostPort;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The checked options of {@code -o}: those of Lockstep, and those of mount(2) that the kernel
 * applies by itself. Immutable.
 *
 * @param mount where and how to mount
 * @param client how the mount buffers writes and keeps leases
 * @param metrics where to serve metrics, or null
 * @param handover whether the mount outlives its process
 * @param namesBehind whether the mount may answer changes of names itself (P18)
 * @param timeoutNs after which a call fails; empty = it waits for the cluster
 */
public record MountFlags(
    MountOptions mount,
    ReplicationOptions client,
    HostPort metrics,
    boolean handover,
    boolean namesBehind,
    OptionalLong timeoutNs) {
  private static final Logger LOG = LoggerFactory.getLogger(MountFlags.class);
  private static final Quantity IDLE = Quantity.millis("1s", "3h");
  private static final Quantity TIMEOUTS = Quantity.millis("5s", "1h");
  private static final String TIMEOUT = "timeout=";
  private static final String LEASE_IDLE = "lease-idle=";
  private static final String NAMES_BEHIND = "names=behind";
  private static final String NAMES_SYNC = "names=sync";
  private static final String METRICS = "metrics=";
  public static final String EXCLUSIVE = "exclusive";

  /** How late names and attributes may be with cache=loose. open(2) sees changes at once. */
  private static final double LOOSE_SECONDS = 1;

  /** How long the kernel keeps names and attributes of a snapshot, which never change. */
  private static final double SNAPSHOT_SECONDS = 3600;

  private static final Set<String> KERNEL =
      Set.of(
          "noexec", "exec", "nosuid", "suid", "nodev", "dev", "noatime", "atime", "sync",
          "dirsync");

  /** Labels of SELinux, which the kernel applies. */
  private static final Pattern CONTEXT = Pattern.compile("(fs|def|root)?context=.+");

  /**
   * Ignored: options meant for mount(8) and fstab, ones that ask for the default, ones that the
   * kernel adds in /proc/mounts, and ones about times and counters that the kernel does not keep
   * for FUSE.
   */
  private static final Pattern NEEDLESS =
      Pattern.compile(
          "|defaults|nofail|_netdev|async|silent|loud|symfollow|sloppy|no(users?|owner|group)"
              + "|default_permissions|no(rel|strict)atime|(no)?(auto|diratime|lazytime|iversion|mand|intr)"
              + "|seclabel|(user_id|group_id|blksize)=[0-9]+|(?i:x-|comment=|user=|u?helper=).*");

  /** mount(8) decides who may mount; these are the kernel options that follow from each choice. */
  private static final Map<String, List<String>> ANYBODY =
      Map.of(
          "user", List.of("noexec", "nosuid", "nodev"),
          "users", List.of("noexec", "nosuid", "nodev"),
          "owner", List.of("nosuid", "nodev"),
          "group", List.of("nosuid", "nodev"));

  /** A snapshot is read-only whatever the options say, because mount(8) passes rw by default. */
  public static MountFlags of(MountSettings settings) throws UserError {
    MountFlags flags = parse(settings.directory(), settings.options());
    return settings.source().snapshot().isEmpty()
        ? flags
        : new MountFlags(
            flags.mount.withReadOnly(true).withKeepSeconds(SNAPSHOT_SECONDS),
            flags.client,
            flags.metrics,
            flags.handover,
            false,
            flags.timeoutNs);
  }

  public static MountFlags parse(Path mountPoint, List<String> options) throws UserError {
    return parse(mountPoint, options, unknown -> unknown.refusal(options));
  }

  /** The same with another message about unknown options. */
  public static MountFlags parse(
      Path mountPoint, List<String> options, Function<UnknownOptions, UserError> refusal)
      throws UserError {
    List<String> unknown = new ArrayList<>();
    MountOptions mount = MountOptions.at(mountPoint);
    ReplicationOptions client = ReplicationOptions.DEFAULT;
    List<String> kernel = new ArrayList<>();
    Entries values = new Entries("mount option", Map.of());
    boolean handover = false;
    OptionalLong timeoutNs = OptionalLong.empty();
    for (String option : options) {
      switch (option) {
        case "ro" -> mount = mount.withReadOnly(true);
        case "rw" -> mount = mount.withReadOnly(false);
        case "allow_other" -> mount = mount.withAllowOther(true);
        case "nonempty" -> mount = mount.withNonEmpty(true);
        case "relatime", "strictatime" -> kernel.add("atime");
        case "hard" -> timeoutNs = OptionalLong.empty();
        case "soft" -> timeoutNs = OptionalLong.of(timeoutNs.orElse(Times.DEFAULT.operationNs()));
        case "handover" -> handover = true;
        case "cache=coherent" -> mount = mount.withKeepSeconds(0);
        case "cache=loose" -> mount = mount.withKeepSeconds(LOOSE_SECONDS);
        case NAMES_BEHIND, NAMES_SYNC, EXCLUSIVE, "bg", "fg" -> {}
        case "writeback=on" -> client = client.withWriteback(true);
        case "writeback=off" -> client = client.withWriteback(false);
        default -> {
          if (option.startsWith(LEASE_IDLE)) {
            long idleMs = IDLE.parse("lease-idle", option.substring(LEASE_IDLE.length()));
            client = client.withLeaseIdleNs(TimeUnit.MILLISECONDS.toNanos(idleMs));
          } else if (option.startsWith(TIMEOUT)) {
            long timeoutMs = TIMEOUTS.parse("timeout", option.substring(TIMEOUT.length()));
            timeoutNs = OptionalLong.of(TimeUnit.MILLISECONDS.toNanos(timeoutMs));
          } else if (option.startsWith(METRICS)) {
            values.override("metrics", option.substring(METRICS.length()));
          } else {
            forKernel(option).ifPresentOrElse(kernel::addAll, () -> unknown.add(option));
          }
        }
      }
    }
    MountFlags flags =
        new MountFlags(
            mount.withKernelOptions(kernel),
            client,
            values.listenAddress("metrics"),
            handover,
            namesBehind(options),
            timeoutNs);
    // This comes last, because the message says that the other options work.
    if (!unknown.isEmpty() && !options.contains("sloppy")) {
      throw refusal.apply(new UnknownOptions(unknown));
    }
    unknown.forEach(option -> LOG.warn("unknown mount option \"{}\" is ignored", option));
    return flags;
  }

  /** These options promise that a call loses nothing if the process of the mount dies after it. */
  private static boolean namesBehind(List<String> options) throws UserError {
    boolean asked = options.lastIndexOf(NAMES_BEHIND) > options.lastIndexOf(NAMES_SYNC);
    for (String strict : List.of("sync", "dirsync", "writeback=off")) {
      if (options.contains(strict) && asked) {
        throw UserError.misuse("%s needs %s: leave out %s", strict, NAMES_SYNC, NAMES_BEHIND);
      } else if (options.contains(strict)) {
        return false;
      }
    }
    // With both, a crash can end the mount. So that has to be the user's choice.
    return asked || !(options.contains(NAMES_SYNC) || options.contains("handover"));
  }

  /** The options for the kernel that follow from a generic option of mount(8); empty = unknown. */
  private static Optional<List<String>> forKernel(String option) throws UserError {
    if (KERNEL.contains(option) || CONTEXT.matcher(option).matches()) {
      return Optional.of(List.of(option));
    }
    if (ANYBODY.containsKey(option) || NEEDLESS.matcher(option).matches()) {
      return Optional.of(ANYBODY.getOrDefault(option, List.of()));
    }
    if (option.equals("remount")) {
      throw UserError.misuse("remount needs mount(8): as root, use mount -o remount,ro DIR");
    }
    if (option.equals("nosymfollow")) {
      throw UserError.misuse("nosymfollow needs mount(8): as root, use mount -t lockstep");
    }
    return Optional.empty();
  }

  /** Checks that the directory can be mounted on, before anything is started. */
  public void prepare(Consumer<String> warn) throws UserError {
    try {
      Mount.prepare(mount);
      KernelVersion.warnings().forEach(warn);
      if (!handover()) {
        FuseControl.warning().ifPresent(warn);
      }
    } catch (MountFailed e) {
      throw UserError.failed("%s", e.getMessage());
    }
  }
}
