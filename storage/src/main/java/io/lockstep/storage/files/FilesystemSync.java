package io.lockstep.storage.files;

import static io.lockstep.linux.FailedCall.check;
import static io.lockstep.linux.FileCalls.FILES;

import io.lockstep.linux.LibC;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Makes all files of a daemon's disk durable with one syncfs(2), for which the JDK has no call.
 *
 * <p>The kernel reports a failed write-back once to each descriptor, and only to those that were
 * open before another one heard of it. So each user has a descriptor of its own from the start,
 * makes one call at a time, and trusts no call after a failed one.
 *
 * <p>Immutable.
 */
public final class FilesystemSync implements AutoCloseable {
  /** Others may do nothing, as FUSE does. */
  private static final Set<String> FILESYSTEMS = Set.of("ext4", "xfs", "btrfs");

  /** Before this version of Linux, syncfs hid some errors. */
  private static final int[] KERNEL_MIN = {5, 17};

  private static final Pattern VERSION = Pattern.compile("([0-9]{1,4})\\.([0-9]{1,4}).*");

  private final int fd;

  private FilesystemSync(int fd) {
    this.fd = fd;
  }

  /** Returns null if the call cannot be trusted for this directory. */
  public static @Nullable FilesystemSync tryOpen(Path directory) {
    try {
      if (!LibC.reaches(directory)
          || !reportsErrors(System.getProperty("os.version"))
          || !FILESYSTEMS.contains(Files.getFileStore(directory).type())) {
        return null;
      }
      return new FilesystemSync(Holes.open(directory));
    } catch (IOException _) {
      return null;
    }
  }

  static boolean reportsErrors(String kernel) {
    Matcher version = VERSION.matcher(kernel);
    return version.matches()
        && Arrays.compare(
                new int[] {Integer.parseInt(version.group(1)), Integer.parseInt(version.group(2))},
                KERNEL_MIN)
            >= 0;
  }

  /** Blocks until all that was written before is durable. */
  public void run() throws IOException {
    check(FILES.syncfs(fd), "syncfs(2)");
  }

  @Override
  public void close() {
    FILES.close(fd);
  }
}
