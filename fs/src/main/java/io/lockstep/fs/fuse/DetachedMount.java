package io.lockstep.fs.fuse;

import static io.lockstep.fs.fuse.MountCalls.C;
import static io.lockstep.fs.fuse.MountCalls.check;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;

/**
 * A mount that is attached to no directory. No mount table shows it, and it ends when its
 * descriptor and its files are closed. Only root can make one. Immutable.
 */
record DetachedMount(int descriptor) implements AutoCloseable {
  // System calls of Linux 5.2 that older C libraries have no function for.
  private static final int FSOPEN = 430;
  private static final int FSCONFIG = 431;
  private static final int FSMOUNT = 432;

  private static final int CLOSE_ON_EXEC = 1;
  private static final int SET_STRING = 1;
  private static final int CREATE = 6;

  static DetachedMount of(String type, Map<String, String> options) throws IOException {
    int context = check(C.syscall(FSOPEN, type, CLOSE_ON_EXEC), type);
    try {
      for (Map.Entry<String, String> option : options.entrySet()) {
        check(
            C.syscall(FSCONFIG, context, SET_STRING, option.getKey(), option.getValue(), 0), type);
      }
      check(C.syscall(FSCONFIG, context, CREATE, 0L, 0L, 0L), type);
      return new DetachedMount(check(C.syscall(FSMOUNT, context, CLOSE_ON_EXEC, 0), type));
    } finally {
      C.close(context);
    }
  }

  /** The way to its root, also for other processes of this user. */
  Path root() {
    return Path.of("/proc/" + ProcessHandle.current().pid() + "/fd/" + descriptor);
  }

  @Override
  public void close() {
    C.close(descriptor);
  }
}
