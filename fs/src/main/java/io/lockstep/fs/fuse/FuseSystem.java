package io.lockstep.fs.fuse;

import io.lockstep.fs.kernel.PidNamespace;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks that this machine can mount, and runs the programs that a mount needs. Immutable. */
final class FuseSystem {
  /** Requests that a sequential reader has under way, so that several members work for it. */
  private static final int READ_AHEAD_REQUESTS = 4;

  private static final int SETUID = 04000;

  private static final Logger LOG = LoggerFactory.getLogger(FuseSystem.class);
  private static final Path DEVICE = Path.of("/dev/fuse");
  private static final Path STATUS = Path.of("/proc/self/status");
  private static final Path CONFIGURATION = Path.of("/etc/fuse.conf");
  private static final Path APPARMOR = Path.of("/etc/apparmor.d/fusermount3");
  private static final Path USER_BACKGROUND_MAX =
      Path.of("/sys/module/fuse/parameters/max_user_bgreq");
  private static final List<String> BINARIES =
      List.of("/bin", "/usr/bin", "/usr/local/bin", "/sbin", "/usr/sbin");

  private FuseSystem() {}

  static boolean isRoot() {
    try {
      return (int) Files.getAttribute(Path.of("/proc/self"), "unix:uid") == 0;
    } catch (IOException | UnsupportedOperationException _) {
      return false;
    }
  }

  /**
   * Whether this user may let others use a mount: root may, and anybody if fusermount's
   * configuration says so.
   */
  static boolean mayAllowOther() {
    if (isRoot()) {
      return true;
    }
    try (Stream<String> lines = Files.lines(CONFIGURATION, StandardCharsets.ISO_8859_1)) {
      return lines.anyMatch(line -> line.strip().equals("user_allow_other"));
    } catch (IOException _) {
      return false;
    }
  }

  /**
   * How many asynchronous requests the kernel is sure to send at once, if the mount asks for this
   * many. Without CAP_SYS_ADMIN, it grants about 330 for each GiB of the machine's memory.
   */
  static int backgroundMax(int asked) {
    try {
      return Math.min(asked, Integer.parseInt(Files.readAllLines(USER_BACKGROUND_MAX).getFirst()));
    } catch (IOException _) {
      // Without sysfs, allow for a small machine.
      return asked / 4;
    }
  }

  static void check(boolean allowOther) throws MountFailed {
    if (!PidNamespace.ownsProc()) {
      // The mount would judge each caller by the rights and signals of some other process.
      throw new MountFailed(PidNamespace.FOREIGN_PROC);
    }
    if (!Files.exists(DEVICE)) {
      throw new MountFailed(
          "no "
              + DEVICE
              + ": load the kernel module with 'modprobe fuse', or give Docker '--device /dev/fuse --cap-add SYS_ADMIN'");
    }
    if (!Files.isReadable(DEVICE) || !Files.isWritable(DEVICE)) {
      throw new MountFailed(
          DEVICE
              + " may not be read and written by this user: run as root, or 'chmod 666 "
              + DEVICE
              + "'");
    }
    if (!isRoot() && fusermount().isEmpty()) {
      throw new MountFailed(
          "no fusermount3, which users other than root need: install the package fuse3");
    }
    if (allowOther && !mayAllowOther()) {
      throw new MountFailed(
          "allow_other needs root or the line user_allow_other in " + CONFIGURATION);
    }
  }

  /** What to check after fusermount has refused a mount; empty if nothing is known. */
  static String refusalHint() {
    if (status("NoNewPrivs").equals("1")) {
      return "; this process has no_new_privs, so the program cannot become root: start without"
          + " it (NoNewPrivileges=no in systemd), or mount as root";
    }
    Optional<String> unfit = unfitFusermount();
    if (unfit.isPresent()) {
      return "; " + unfit.get();
    }
    return !Files.exists(APPARMOR)
        ? ""
        : "; AppArmor lets users mount only where "
            + APPARMOR
            + " says; try a directory in your home, or mount as root";
  }

  /** The cause and its cure, if this user needs fusermount, and that cannot become root. */
  static Optional<String> unfitFusermount() {
    String program = fusermount();
    boolean mountsItself =
        isRoot()
            || (Long.parseUnsignedLong(status("CapEff"), 16) & CallerRights.CAP_SYS_ADMIN) != 0;
    try {
      if (mountsItself || ((int) Files.getAttribute(Path.of(program), "unix:mode") & SETUID) != 0) {
        return Optional.empty();
      }
    } catch (IOException _) {
      return Optional.empty();
    }
    return Optional.of(program + " is not setuid: as root, run chmod u+s " + program);
  }

  /** A field of this process's status, or "0". */
  private static String status(String name) {
    try (Stream<String> lines = Files.lines(STATUS, StandardCharsets.ISO_8859_1)) {
      return lines
          .filter(line -> line.startsWith(name + ":"))
          .map(line -> line.substring(name.length() + 1).strip())
          .findFirst()
          .orElse("0");
    } catch (IOException _) {
      return "0";
    }
  }

  /** The path of the program, or empty. */
  static String fusermount() {
    return program("fusermount3", "fusermount");
  }

  /** The path of the first of these that is installed, or empty. */
  static String program(String... names) {
    for (String name : names) {
      for (String directory : BINARIES) {
        if (Files.isExecutable(Path.of(directory, name))) {
          return directory + "/" + name;
        }
      }
    }
    return "";
  }

  /** Lets the kernel read ahead a few whole requests; only root may. */
  static void readAhead(MountTable.Row mount) {
    String suffix = mount.type().equals(MountTable.LOCKSTEP_ON_DEVICE) ? "-fuseblk" : "";
    String name = MountTable.majorAndMinor(mount.device()) + suffix;
    Path setting = Path.of("/sys/class/bdi", name, "read_ahead_kb");
    if (Files.isWritable(setting)) {
      try {
        int kilobytes = READ_AHEAD_REQUESTS * (FuseRequest.DATA_BYTES_MAX / 1024);
        Files.writeString(setting, Integer.toString(kilobytes));
      } catch (IOException e) {
        LOG.info("the kernel reads ahead as little as it likes: {}", e.toString());
      }
    }
  }

  /** The exit code, or -1 if it did not end in time or could not be run. */
  static int run(List<String> command, long timeoutNs) {
    try {
      ProcessBuilder builder = new ProcessBuilder(command);
      builder.environment().put("LC_ALL", "C");
      builder.redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.DISCARD);
      Process process = builder.start();
      process.getOutputStream().close();
      if (process.waitFor(timeoutNs, TimeUnit.NANOSECONDS)) {
        return process.exitValue();
      }
      process.destroyForcibly();
      LOG.warn("{} did not end in time", command);
    } catch (IOException e) {
      LOG.warn("{} could not be run: {}", command, e.toString());
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
    return -1;
  }
}
