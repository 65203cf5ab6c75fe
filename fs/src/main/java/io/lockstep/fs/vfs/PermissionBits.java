package io.lockstep.fs.vfs;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.posix.Rights;

/** Checks permission bits and ACLs, in the few places where the kernel cannot. Immutable. */
final class PermissionBits {
  private static final int READ = 4;
  private static final int WRITE = 2;

  /** setuid and setgid. */
  static final int PRIVILEGES = 06000;

  private PermissionBits() {}

  static void checkOpen(Caller caller, Attributes attributes, OpenMode mode) throws Outcome {
    int wanted = (mode.read() ? READ : 0) | (mode.write() || mode.truncate() ? WRITE : 0);
    check(caller, attributes, wanted);
  }

  /**
   * Like access(2).
   *
   * @param wanted 4 to read, 2 to write, 1 to execute or search
   */
  static void check(Caller caller, Attributes attributes, int wanted) throws Outcome {
    if (!Rights.mayAccess(caller, attributes, wanted)) {
      throw new Outcome(
          ErrorCode.ACCESS_DENIED, "mode " + Integer.toOctalString(attributes.getMode()));
    }
  }
}
