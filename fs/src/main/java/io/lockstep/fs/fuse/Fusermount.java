package io.lockstep.fs.fuse;

import static io.lockstep.linux.Constants.POLLIN;
import static io.lockstep.linux.FileCalls.FILES;
import static io.lockstep.linux.MountCalls.MOUNTS;
import static io.lockstep.linux.ProcessCalls.PROCESSES;

import io.lockstep.core.Shell;
import io.lockstep.linux.Errno;
import io.lockstep.linux.NativeText;
import java.io.ByteArrayOutputStream;
import java.lang.ref.Reference;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import jnr.constants.platform.linux.AddressFamily;
import jnr.constants.platform.linux.Sock;
import jnr.constants.platform.linux.WaitFlags;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;

/**
 * One run of fusermount3, the setuid program that mounts for users other than root. It opens
 * /dev/fuse, mounts, and sends the descriptor through the socket that {@code _FUSE_COMMFD} names.
 * That socket is also its standard error, so the reason of a refusal arrives the same way.
 *
 * <pre>
 *    0  msghdr   name 16 | vectors 8 | their count 8 | control 8 | its size 8 | flags 8
 *   56  iovec    address 8 | length 8
 *   72  cmsghdr  length 8 | level 4 | type 4 | descriptor 4 | pad 4
 *   96  text
 * </pre>
 *
 * <p>Confined to the thread that mounts.
 */
final class Fusermount {
  private static final long TIMEOUT_NS = TimeUnit.SECONDS.toNanos(30);
  private static final int STANDARD_ERROR = 2;
  private static final int CHILD_SOCKET = 3;

  private static final int AF_UNIX = AddressFamily.AF_UNIX.intValue();
  private static final int SOCK_STREAM = Sock.SOCK_STREAM.intValue();
  private static final int SOCK_CLOEXEC = 0x80000;
  private static final int MSG_CMSG_CLOEXEC = 0x40000000;
  private static final int WNOHANG = WaitFlags.WNOHANG.intValue();

  /** More than a {@code posix_spawn_file_actions_t} needs. */
  private static final int ACTIONS_BYTES = 256;

  private static final int CONTROL_SIZE = 40;
  private static final int VECTOR = 56;
  private static final int CONTROL = 72;
  private static final int DESCRIPTOR = CONTROL + 16;
  private static final int TEXT = 96;
  private static final int TEXT_BYTES = 1024;

  private final String program = FuseSystem.fusermount();
  private final ByteArrayOutputStream said = new ByteArrayOutputStream();
  private int device = -1;

  private Fusermount() {}

  static FuseDevice mount(Path mountPoint, String options) throws MountFailed {
    return new Fusermount().run(mountPoint, options);
  }

  private FuseDevice run(Path mountPoint, String options) throws MountFailed {
    int[] ends = new int[2];
    if (MOUNTS.socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
      throw notStarted(Errno.last());
    }
    boolean ended;
    try {
      int pid = spawn(List.of(program, "-o", options, "--", mountPoint.toString()), ends[1]);
      ended = receiveAll(ends[0]);
      if (!ended) {
        ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly);
      }
      PROCESSES.waitpid(pid, 0, ended ? 0 : WNOHANG);
    } finally {
      FILES.close(ends[0]);
    }
    if (device >= 0) {
      return new FuseDevice(device);
    }
    String reason = ended ? said.toString(NativeText.CHARSET).strip() : "it did not end in time";
    throw new MountFailed(
        "%s could not mount %s: %s%s"
            .formatted(
                program,
                mountPoint,
                reason.isEmpty() ? "it gave no reason" : Shell.oneLine(reason),
                FuseSystem.refusalHint()));
  }

  /** Returns the pid, and closes the socket here. The JDK cannot pass descriptors to a child. */
  private int spawn(List<String> words, int socket) throws MountFailed {
    Map<String, String> variables = new HashMap<>(System.getenv());
    variables.put("_FUSE_COMMFD", Integer.toString(CHILD_SOCKET));
    List<String> environment =
        variables.entrySet().stream().map(each -> each.getKey() + "=" + each.getValue()).toList();
    Pointer[] arrays = {NativeText.array(words), NativeText.array(environment)};
    Pointer actions = memory(ACTIONS_BYTES);
    PROCESSES.posix_spawn_file_actions_init(actions);
    PROCESSES.posix_spawn_file_actions_adddup2(actions, socket, STANDARD_ERROR);
    PROCESSES.posix_spawn_file_actions_adddup2(actions, STANDARD_ERROR, CHILD_SOCKET);
    int[] pid = {0};
    try {
      int errno = PROCESSES.posix_spawn(pid, program, actions, 0, arrays[0], arrays[1]);
      if (errno != 0) {
        throw notStarted(errno);
      }
      return pid[0];
    } finally {
      PROCESSES.posix_spawn_file_actions_destroy(actions);
      FILES.close(socket);
      Reference.reachabilityFence(arrays);
      Reference.reachabilityFence(actions);
    }
  }

  private MountFailed notStarted(int errno) {
    return new MountFailed(program + " cannot be run: " + Errno.text(errno));
  }

  /** Takes text and descriptor until the program ends. False if it does not end in time. */
  private boolean receiveAll(int socket) {
    Pointer message = memory(TEXT + TEXT_BYTES);
    message.putLong(16, message.address() + VECTOR);
    message.putLong(24, 1);
    message.putLong(32, message.address() + CONTROL);
    message.putLong(VECTOR, message.address() + TEXT);
    message.putLong(VECTOR + Long.BYTES, TEXT_BYTES);
    long deadlineNs = System.nanoTime() + TIMEOUT_NS;
    for (long leftNs = TIMEOUT_NS; leftNs > 0; leftNs = deadlineNs - System.nanoTime()) {
      if (MOUNTS.poll(new int[] {socket, POLLIN}, 1, (int) TimeUnit.NANOSECONDS.toMillis(leftNs))
          > 0) {
        message.putLong(CONTROL_SIZE, TEXT - CONTROL);
        long size = MOUNTS.recvmsg(socket, message, MSG_CMSG_CLOEXEC);
        if (size <= 0) {
          return size == 0;
        } else if (message.getLong(CONTROL_SIZE) != 0) {
          device = message.getInt(DESCRIPTOR);
        } else if (said.size() < TEXT_BYTES) {
          byte[] text = new byte[(int) size];
          message.get(TEXT, text, 0, text.length);
          said.writeBytes(text);
        }
      }
    }
    return false;
  }

  private static Pointer memory(int sizeBytes) {
    return Runtime.getSystemRuntime().getMemoryManager().allocateDirect(sizeBytes, true);
  }
}
