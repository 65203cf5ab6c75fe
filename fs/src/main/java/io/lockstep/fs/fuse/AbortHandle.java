package io.lockstep.fs.fuse;

import static io.lockstep.linux.Constants.O_CLOEXEC;
import static io.lockstep.linux.Constants.O_WRONLY;
import static io.lockstep.linux.FileCalls.FILES;
import static io.lockstep.linux.MountCalls.MOUNTS;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Two descriptors that a mount holds, so that others can find and free it as a {@link KilledMount}.
 * One is the abort file of its connection. The other is a <i>label</i>: a memfd that contains the
 * mount point, and has the first descriptor's number in its name. Immutable.
 */
final class AbortHandle implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(AbortHandle.class);
  private static final String NAME = "lockstep-abort-1:";
  private static final int MFD_CLOEXEC = 1;

  /** How {@code /proc} shows a label. */
  static final Pattern LABEL = Pattern.compile("/memfd:" + NAME + "([0-9]+) \\(deleted\\)");

  // Negative if this user cannot reach the abort file.
  private final int abort;
  private final int label;

  /**
   * @param ours whether the number still stands for this mount's connection
   */
  AbortHandle(long connection, Path mountPoint, BooleanSupplier ours) {
    String file = FuseControl.abortFile(connection).toString();
    abort = FILES.open(file, O_WRONLY | O_CLOEXEC);
    label = abort >= 0 && ours.getAsBoolean() ? MOUNTS.memfd_create(NAME + abort, MFD_CLOEXEC) : -1;
    if (label >= 0) {
      try {
        Files.writeString(Path.of("/proc/self/fd/" + label), mountPoint.toString());
      } catch (IOException e) {
        LOG.warn("if this mount is killed, commands may not find it: {}", e.toString());
      }
    }
  }

  /** Closes the label first, so that it never names another file. To be called once. */
  @Override
  public void close() {
    FILES.close(label);
    FILES.close(abort);
  }
}
