package io.lockstep.fs.fuse;

import static io.lockstep.linux.Constants.O_CLOEXEC;
import static io.lockstep.linux.Constants.O_RDWR;
import static io.lockstep.linux.Constants.SYS_MKNODAT;
import static io.lockstep.linux.FailedCall.check;
import static io.lockstep.linux.FileCalls.FILES;
import static io.lockstep.linux.MountCalls.MOUNTS;

import io.lockstep.linux.Errno;
import io.lockstep.linux.NativeText;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * A descriptor of a loop device. The kernel frees the device when it is neither open nor mounted.
 * Immutable.
 */
record LoopDevice(int descriptor) {
  static final int BLOCK_BYTES = 4096;

  private static final int LOOP_CTL_GET_FREE = 0x4C82;
  private static final int LOOP_CONFIGURE = 0x4C0A;

  /** Of {@code struct loop_config}, which begins with the descriptor of the file. */
  private static final int CONFIG_BYTES = 304;

  private static final int CONFIG_FLAGS_OFFSET = 60;
  private static final int AUTOCLEAR = 4;

  /** Other programs may take a free device first. */
  private static final int TRIES_MAX = 100;

  private static final int BLOCK_NODE = 060600;

  // The flags of sync_file_range(2).
  private static final int WAIT_BEFORE = 1;
  private static final int WRITE = 2;

  private static final long BEHIND_THE_END = 1L << 40;
  private static final long TO_THE_END = 0;

  /** Opens the control device. Its descriptor becomes that of the device in {@link #attach}. */
  static LoopDevice unattached() throws IOException {
    String control = "/dev/loop-control";
    return new LoopDevice(check(FILES.open(control, O_RDWR | O_CLOEXEC), control));
  }

  /**
   * Takes a free device for this file, and makes its node in {@code nodes}. The /dev of a container
   * lacks devices that are newer than the container.
   *
   * @return the relative path of the node: {@code wanted}, if that can be one
   */
  String attach(int file, DetachedMount nodes, String wanted) throws IOException {
    ByteBuffer config = ByteBuffer.allocate(CONFIG_BYTES).order(ByteOrder.nativeOrder());
    config.putInt(0, file).putInt(CONFIG_FLAGS_OFFSET, AUTOCLEAR);
    for (int tries = 0; tries < TRIES_MAX; tries++) {
      int index = check(FILES.ioctl(descriptor, LOOP_CTL_GET_FREE, null), "a free loop device");
      String name = makeNode(nodes, wanted, index);
      int device =
          check(FILES.openat(nodes.descriptor(), NativeText.of(name), O_RDWR, 0), "loop" + index);
      try {
        int result = FILES.ioctl(device, LOOP_CONFIGURE, config.array());
        if (result == 0 || Errno.last() != ErrorCodes.EBUSY()) {
          check(result, "loop" + index);
          check(MOUNTS.dup3(device, descriptor, O_CLOEXEC), "loop" + index);
          return name;
        }
      } finally {
        FILES.close(device);
      }
      Files.delete(nodes.root().resolve(name));
    }
    throw new IOException("other programs have taken each free loop device first");
  }

  private static String makeNode(DetachedMount nodes, String wanted, int index) throws IOException {
    String[] number =
        Files.readString(Path.of("/sys/block/loop" + index, "dev")).split("[:\n]", -1);
    long major = Long.parseLong(number[0]);
    long minor = Long.parseLong(number[1]);
    long device = (minor >> 8) << 20 | major << 8 | (minor & 0xff);
    try {
      Path path = Path.of(wanted);
      if (!path.isAbsolute() && !path.startsWith("..") && path.equals(path.normalize())) {
        Files.createDirectories(nodes.root().resolve(path).getParent());
        return makeNodeAt(nodes, path.toString(), device);
      }
    } catch (IOException | InvalidPathException _) {
      // The list of masters may be longer than the name of a file can be.
    }
    return makeNodeAt(nodes, "lockstep", device);
  }

  private static String makeNodeAt(DetachedMount nodes, String name, long device)
      throws IOException {
    check(
        FILES.syscall(SYS_MKNODAT, nodes.descriptor(), NativeText.of(name), BLOCK_NODE, device),
        name);
    return name;
  }

  /** Makes a block dirty in the kernel's cache. Sends no request to the file. */
  void dirty(long offset) throws IOException {
    check(
        FILES.pwrite(descriptor, ByteBuffer.allocate(BLOCK_BYTES), BLOCK_BYTES, offset), "a block");
  }

  /** Has the kernel write the dirty blocks. Does not wait. */
  void startWriteBack() {
    MOUNTS.sync_file_range(descriptor, 0, TO_THE_END, WRITE);
  }

  /** Takes the error of an earlier write, which the kernel keeps for the next syncfs(2). */
  void takeError() {
    MOUNTS.sync_file_range(descriptor, BEHIND_THE_END, BLOCK_BYTES, WAIT_BEFORE);
  }
}
