package io.lockstep.fs.fuse;

import static io.lockstep.linux.Constants.POLLERR;
import static io.lockstep.linux.MountCalls.MOUNTS;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Aborts connections to the kernel, through the filesystem fusectl. Containers and machines without
 * systemd do not mount that. There, root gets a mount of it that is attached to no directory: no
 * mount table shows it, and it ends with this process. Immutable.
 */
public final class FuseControl {
  private static final Logger LOG = LoggerFactory.getLogger(FuseControl.class);
  private static final Path USUAL = Path.of("/sys/fs/fuse/connections");

  /** Mounted at its first use. */
  private static final class Detached {
    static final Optional<Path> ROOT = tryMount();

    private static Optional<Path> tryMount() {
      try {
        return Optional.of(DetachedMount.of("fusectl", Map.of()).root());
      } catch (IOException _) {
        return Optional.empty();
      }
    }
  }

  private FuseControl() {}

  /** Whether this descriptor of /dev/fuse still has its connection. Takes no request from it. */
  public static boolean isConnected(int device) {
    // struct pollfd: descriptor 4 | events 2 | returned events 2
    int[] watched = {device, 0};
    return MOUNTS.poll(watched, 1, 0) <= 0 || ((watched[1] >> Short.SIZE) & POLLERR) == 0;
  }

  /**
   * The file that aborts the connection when it is written; it may be missing. Only the owner and
   * root may write it. Once opened, it never stands for a later connection of the same number.
   */
  public static Path abortFile(long connection) {
    String name = connection + "/abort";
    return (Files.isWritable(USUAL.resolve(name)) ? USUAL : Detached.ROOT.orElse(USUAL))
        .resolve(name);
  }

  /**
   * Makes every request of the connection fail, now and later.
   *
   * @param ours whether the number still stands for the same connection; asked once the file is
   *     open
   */
  public static void abort(long connection, BooleanSupplier ours) {
    try (OutputStream file =
        Files.newOutputStream(abortFile(connection), StandardOpenOption.WRITE)) {
      if (ours.getAsBoolean()) {
        file.write('1');
      }
    } catch (IOException e) {
      LOG.info("connection {} could not be aborted: {}", connection, e.toString());
    }
  }

  /** Says why programs would hang after a kill of this user's mount, if they would. */
  public static Optional<String> warning() {
    String risk = "programs can hang if a mount without -o handover is killed, because ";
    if (FuseSystem.program("setpriv").isEmpty()) {
      return Optional.of(risk + "setpriv is missing: apt-get install util-linux");
    }
    return isMounted() || Detached.ROOT.isPresent()
        ? Optional.empty()
        : Optional.of(
            risk + "fusectl is missing. Root can add it: mount -t fusectl fusectl " + USUAL);
  }

  private static boolean isMounted() {
    try {
      FileStore store = Files.getFileStore(USUAL);
      return store.type().equals("fusectl") && !store.isReadOnly();
    } catch (IOException _) {
      return false;
    }
  }
}
