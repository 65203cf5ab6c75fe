package io.lockstep.fs.fuse;

import static io.lockstep.linux.Constants.AT_FDCWD;
import static io.lockstep.linux.Constants.O_CLOEXEC;
import static io.lockstep.linux.Constants.O_RDWR;
import static io.lockstep.linux.Constants.SYS_FSCONFIG;
import static io.lockstep.linux.Constants.SYS_FSPICK;
import static io.lockstep.linux.FailedCall.check;
import static io.lockstep.linux.FileCalls.FILES;
import static io.lockstep.linux.MountCalls.MOUNTS;
import static io.lockstep.linux.ProcessCalls.PROCESSES;

import io.lockstep.core.DaemonThreads;
import io.lockstep.linux.Errno;
import io.lockstep.linux.NativeText;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * Mounts and unmounts. Root never runs {@link Fusermount}, which may be missing, or confined to a
 * few directories. Other users need that program. Immutable.
 */
final class Mounter {
  private static final Logger LOG = LoggerFactory.getLogger(Mounter.class);
  private static final int CLONE_FS = 0x200;
  private static final int RECONFIGURE = 7;
  private static final int CLOSE_ON_EXEC = 1;

  /**
   * A new mount. Immutable.
   *
   * @param device where the kernel's first request arrives
   */
  record Mounted(FuseDevice device, Optional<SyncDevice> syncDevice) {}

  private Mounter() {}

  /**
   * @param syncNotes the memory for a {@link SyncDevice}; empty if the mount must have none
   */
  static Mounted mount(MountOptions options, Optional<ByteBuffer> syncNotes) throws MountFailed {
    if (syncNotes.isEmpty() || !FuseSystem.isRoot()) {
      return new Mounted(mountPlain(options), Optional.empty());
    }
    int device = openDevice();
    try {
      SyncDevice sync =
          SyncDevice.create(
              device,
              syncNotes.get(),
              options.source(),
              (nodes, path) -> callIn(nodes, () -> mountOnDevice(options, device, path)));
      return new Mounted(new FuseDevice(device), Optional.of(sync));
    } catch (IOException e) {
      FILES.close(device);
      Mounted plain = new Mounted(mountPlain(options), Optional.empty());
      LOG.warn("sync(2) does not reach this mount, which has no loop device: {}", e.getMessage());
      return plain;
    }
  }

  private static int openDevice() throws MountFailed {
    int device = FILES.open("/dev/fuse", O_RDWR | O_CLOEXEC);
    if (device < 0) {
      int errno = Errno.last();
      throw new MountFailed(
          "/dev/fuse cannot be opened: "
              + Errno.text(errno)
              + "; load the kernel module with 'modprobe fuse', or give a container that device");
    }
    return device;
  }

  private static int mountOnDevice(MountOptions options, int device, String node) {
    String blocks = ",blksize=" + LoopDevice.BLOCK_BYTES;
    return callMount(options, device, node, MountTable.LOCKSTEP_ON_DEVICE, blocks);
  }

  private static int callMount(
      MountOptions options, int device, String source, String type, String moreText) {
    KernelOptions kernel = new KernelOptions(options);
    byte[] target = NativeText.of(options.mountPoint().toAbsolutePath().toString());
    byte[] text =
        NativeText.of(kernel.text(device, PROCESSES.getuid(), PROCESSES.getgid()) + moreText);
    return MOUNTS.mount(NativeText.of(source), target, type, kernel.flags(), text);
  }

  private static FuseDevice mountPlain(MountOptions options) throws MountFailed {
    int device = openDevice();
    if (callMount(options, device, options.source(), MountTable.LOCKSTEP, "") == 0) {
      return new FuseDevice(device);
    }
    int errno = Errno.last();
    FILES.close(device);
    if (errno == ErrorCodes.EPERM() && !FuseSystem.isRoot()) {
      return Fusermount.mount(options.mountPoint(), new KernelOptions(options).forFusermount());
    }
    throw new MountFailed(
        "the kernel refuses to mount %s: %s%s"
            .formatted(options.mountPoint(), Errno.text(errno), advice(errno, options)));
  }

  /**
   * Mounts on a thread with a working directory of its own. The mount table shows the path of a
   * block device as it was given, so a relative one can read {@code host:/volume}.
   */
  private static void callIn(DetachedMount directory, IntSupplier mount) throws IOException {
    CompletableFuture<Integer> errno = new CompletableFuture<>();
    DaemonThreads.start(
        "mount",
        () -> {
          boolean mounted =
              PROCESSES.unshare(CLONE_FS) == 0
                  && PROCESSES.fchdir(directory.descriptor()) == 0
                  && mount.getAsInt() == 0;
          errno.complete(mounted ? 0 : Errno.last());
        });
    if (errno.join() != 0) {
      throw new IOException(MountTable.LOCKSTEP_ON_DEVICE + ": " + Errno.text(errno.join()));
    }
  }

  /** Remounts without a change. The kernel syncs the mount for that, and opens nothing in it. */
  static void remount(Path mountPoint) throws IOException {
    byte[] path = NativeText.of(mountPoint.toString());
    int context = check(FILES.syscall(SYS_FSPICK, AT_FDCWD, path, CLOSE_ON_EXEC), "fspick");
    try {
      check(FILES.syscall(SYS_FSCONFIG, context, RECONFIGURE, 0L, 0L, 0L), "fsconfig");
    } finally {
      FILES.close(context);
    }
  }

  private static String advice(int errno, MountOptions options) {
    if (errno == ErrorCodes.EPERM() || errno == ErrorCodes.EACCES()) {
      return "; a container needs CAP_SYS_ADMIN, and AppArmor or SELinux must allow the mount";
    }
    return errno == ErrorCodes.EINVAL() && !options.kernelOptions().isEmpty()
        ? "; check the options " + String.join(",", options.kernelOptions())
        : "";
  }

  /**
   * Unmounts if the mount is not in use. With {@code lazy}, removes it from the tree in any case.
   * Another process does it, since the kernel may wait for an answer of this one. A thread that
   * waited so would keep this process from ending if it were killed.
   */
  static boolean unmount(Path mountPoint, boolean lazy, long timeoutNs) {
    String path = mountPoint.toString();
    // With -i and -c, umount(8) neither calls our helper nor looks at the directory.
    List<String> command =
        FuseSystem.isRoot()
            ? List.of(FuseSystem.program("umount"), lazy ? "-icl" : "-ic", "--", path)
            : List.of(FuseSystem.fusermount(), lazy ? "-uz" : "-u", "--", path);
    return FuseSystem.run(command, timeoutNs) == 0;
  }
}
