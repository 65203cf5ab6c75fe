package io.lockstep.fs.fuse;

import static io.lockstep.linux.Constants.SYS_FSCONFIG;
import static io.lockstep.linux.Constants.SYS_FSMOUNT;
import static io.lockstep.linux.Constants.SYS_FSOPEN;
import static io.lockstep.linux.FailedCall.check;
import static io.lockstep.linux.FileCalls.FILES;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;

/**
 * A mount that is attached to no directory. No mount table shows it, and it ends when its
 * descriptor and its files are closed. Only root can make one. Immutable.
 */
record DetachedMount(int descriptor) implements AutoCloseable {
  private static final int CLOSE_ON_EXEC = 1;
  private static final int SET_STRING = 1;
  private static final int CREATE = 6;

  static DetachedMount of(String type, Map<String, String> options) throws IOException {
    int context = check(FILES.syscall(SYS_FSOPEN, type, CLOSE_ON_EXEC), type);
    try {
      for (Map.Entry<String, String> option : options.entrySet()) {
        check(
            FILES.syscall(SYS_FSCONFIG, context, SET_STRING, option.getKey(), option.getValue(), 0),
            type);
      }
      check(FILES.syscall(SYS_FSCONFIG, context, CREATE, 0L, 0L, 0L), type);
      return new DetachedMount(check(FILES.syscall(SYS_FSMOUNT, context, CLOSE_ON_EXEC, 0), type));
    } finally {
      FILES.close(context);
    }
  }

  /** The way to its root, also for other processes of this user. */
  Path root() {
    return Path.of("/proc/" + ProcessHandle.current().pid() + "/fd/" + descriptor);
  }

  @Override
  public void close() {
    FILES.close(descriptor);
  }
}
