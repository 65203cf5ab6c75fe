package io.lockstep.core;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * What a test may need of the machine (see {@link Needs}). Each need is probed once in a JVM, by a
 * script that shares no code with Lockstep, so no bug of the product can skip a test. Thread-safe.
 */
public enum Need {
  /** Root in a container that may not mount is not enough. */
  ROOT(
      "the rights of root, to mount and to act as other users",
      "[ $(id -u) = 0 ]; unshare --mount --net true"),
  FUSE(
      "access to /dev/fuse, and root or fusermount3",
      """
      [ -c /dev/fuse ]; true <>/dev/fuse
      if [ $(id -u) = 0 ]; then unshare --mount true; else command -v fusermount3; fi
      """),
  LOOP_DEVICES("a free loop device, for a disk in a file", "[ -w \"$(losetup --find)\" ]"),
  CONTROL_GROUPS(
      "writable control groups of version 2",
      "[ -w \"$(findmnt -fnt cgroup2 -o TARGET)/cgroup.procs\" ]"),
  WRITABLE_SYS("a /sys that is not read-only", "[ -w /sys/class/bdi ]"),
  USER_NAMESPACES("the right to make a user namespace", "unshare --user true"),
  MOUNT_NAMESPACES("the right to mount in a user namespace", "unshare -rm true"),
  DPKG("Debian's programs for packages", "command -v dpkg-deb"),
  OVERLAYFS(
      "a kernel with overlayfs",
      "unshare --mount mount -t overlay -o lowerdir=/etc:/usr none /usr"),
  SYSTEMD(
      "the programs of systemd, which need not run",
      "command -v systemd-analyze; [ -x /lib/systemd/system-generators/systemd-fstab-generator ]"),
  HISTORY(
      "a clone with the whole history of git, from which a release is built",
      "[ -e ../.git ]; [ $(git rev-parse --is-shallow-repository) = false ]"),
  RUST_COREUTILS("Debian's package rust-coreutils", "[ -x /usr/lib/cargo/bin/coreutils/sync ]"),
  /** The system call is io_uring_setup(2). */
  IO_URING(
      "a kernel that allows io_uring",
      "python3 -c 'import ctypes as c, sys;"
          + " sys.exit(c.CDLL(None).syscall(425, 1, c.create_string_buffer(120)) < 0)'"),
  /**
   * A defect of older kernels: SIGKILL does not end a thread that drops a page while it is being
   * read. {@code tools/ci/kernels} runs the tests that need it. Its probe needs {@link #ROOT} and
   * {@link #FUSE}, and fails the test if it has no verdict.
   */
  UNKILLABLE_DROP("an older kernel, on which a killed mount can hang", "python3 -c \"$1\"");

  private static final Map<Need, Boolean> VERDICTS = new ConcurrentHashMap<>();

  private final String description;
  private final String script;

  Need(String description, String script) {
    this.description = description;
    this.script = script;
  }

  boolean isDefect() {
    return this == UNKILLABLE_DROP;
  }

  String reason() {
    return "needs " + name() + ": " + description;
  }

  boolean isMet() {
    return VERDICTS.computeIfAbsent(this, Need::probe);
  }

  private boolean probe() {
    try {
      return isDefect() ? isUnkillable() : Await.exit(start("")) == 0;
    } catch (IOException e) {
      throw new UncheckedIOException("could not probe " + this, e);
    }
  }

  private boolean isUnkillable() throws IOException {
    Process python;
    try (InputStream program = Need.class.getResourceAsStream("/probes/unkillable-drop.py")) {
      python = start(new String(program.readAllBytes(), UTF_8));
    }
    Await.exit(python);
    String verdict = new String(python.getInputStream().readAllBytes(), UTF_8).strip();
    return switch (verdict) {
      case "unkillable" -> true;
      case "killable" -> false;
      default -> throw new IOException(verdict);
    };
  }

  private Process start(String argument) throws IOException {
    return new ProcessBuilder("sh", "-ec", "PATH=$PATH:/usr/sbin:/sbin\n" + script, "sh", argument)
        .redirectErrorStream(true)
        .start();
  }
}
