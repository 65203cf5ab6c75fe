package io.lockstep.linux;

import java.io.IOException;
import java.util.Locale;
import java.util.stream.IntStream;

/** A system call has failed. Immutable. */
public final class FailedCall extends IOException {
  private static final long serialVersionUID = 1;

  public interface Attempt {
    void run() throws FailedCall;
  }

  private final int errno;

  public FailedCall(int errno, String message) {
    super(message);
    this.errno = errno;
  }

  /** The failure of the calling thread's last call. */
  public static FailedCall last(Object subject) {
    int errno = Errno.last();
    return new FailedCall(errno, subject + ": " + Errno.text(errno).toLowerCase(Locale.ROOT));
  }

  /** Returns the result of the calling thread's last call, unless it is negative. */
  public static int check(int result, Object subject) throws FailedCall {
    return (int) check((long) result, subject);
  }

  /** The same for a size or an offset. */
  public static long check(long result, Object subject) throws FailedCall {
    if (result < 0) {
      throw last(subject);
    }
    return result;
  }

  /** Returns false if the attempt fails for one of these reasons. */
  public static boolean succeeds(Attempt attempt, int... expected) throws FailedCall {
    try {
      attempt.run();
      return true;
    } catch (FailedCall e) {
      e.expect(expected);
      return false;
    }
  }

  public int errno() {
    return errno;
  }

  /** Throws this failure again unless it has one of these reasons. */
  public void expect(int... expected) throws FailedCall {
    if (IntStream.of(expected).noneMatch(each -> each == errno)) {
      throw this;
    }
  }
}
