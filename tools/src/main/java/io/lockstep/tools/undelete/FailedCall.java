package io.lockstep.tools.undelete;

import java.io.IOException;
import java.util.stream.IntStream;

/** A system call has failed. Immutable. */
final class FailedCall extends IOException {
  static final int EPERM = 1;
  static final int ENOENT = 2;
  static final int ENXIO = 6;
  static final int EAGAIN = 11;
  static final int EACCES = 13;
  static final int EEXIST = 17;
  static final int ENOTDIR = 20;
  static final int EISDIR = 21;
  static final int EINVAL = 22;
  static final int ENOSPC = 28;
  static final int EROFS = 30;
  static final int EMLINK = 31;
  static final int ENOTEMPTY = 39;
  static final int ENODATA = 61;
  static final int EOPNOTSUPP = 95;
  static final int ESTALE = 116;
  static final int EDQUOT = 122;

  private static final long serialVersionUID = 1;

  interface Attempt {
    void run() throws FailedCall;
  }

  private final int errno;

  FailedCall(int errno, String message) {
    super(message);
    this.errno = errno;
  }

  /** Returns false if the attempt fails for one of these reasons. */
  static boolean succeeds(Attempt attempt, int... expected) throws FailedCall {
    try {
      attempt.run();
      return true;
    } catch (FailedCall e) {
      e.expect(expected);
      return false;
    }
  }

  int errno() {
    return errno;
  }

  /** Throws this failure again unless it has one of these reasons. */
  void expect(int... expected) throws FailedCall {
    if (IntStream.of(expected).noneMatch(each -> each == errno)) {
      throw this;
    }
  }
}
