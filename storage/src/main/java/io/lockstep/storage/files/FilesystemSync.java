package io.lockstep.storage.files;

import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import jnr.ffi.LastError;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Runtime;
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
  /** The system calls. */
  public interface LibC {
    int open(String path, int flags);

    int syncfs(int fd);

    int close(int fd);
  }

  private static final int READ_ONLY_CLOSE_ON_EXEC = 02000000;

  /** Others may do nothing, as FUSE does. */
  private static final Set<String> FILESYSTEMS = Set.of("ext4", "xfs", "btrfs");

  /** Before this version of Linux, syncfs hid some errors. */
  private static final int[] KERNEL_MIN = {5, 17};

  private static final Pattern VERSION = Pattern.compile("([0-9]{1,4})\\.([0-9]{1,4}).*");

  private final LibC libc;
  private final int fd;

  private FilesystemSync(LibC libc, int fd) {
    this.libc = libc;
    this.fd = fd;
  }

  /** Returns null if the call cannot be trusted for this directory. */
  public static @Nullable FilesystemSync tryOpen(Path directory) {
    try {
      if (!directory.getFileSystem().equals(FileSystems.getDefault())
          || !reportsErrors(System.getProperty("os.version"))
          || !FILESYSTEMS.contains(Files.getFileStore(directory).type())) {
        return null;
      }
      LibC libc = LibraryLoader.create(LibC.class).failImmediately().searchDefault().load();
      int fd = libc.open(directory.toString(), READ_ONLY_CLOSE_ON_EXEC);
      return fd < 0 ? null : new FilesystemSync(libc, fd);
    } catch (IOException | UnsatisfiedLinkError _) {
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
    if (libc.syncfs(fd) != 0) {
      throw new IOException(
          "error " + LastError.getLastError(Runtime.getSystemRuntime()) + " of syncfs(2)");
    }
  }

  @Override
  public void close() {
    libc.close(fd);
  }
}
