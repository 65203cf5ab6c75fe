package io.lockstep.linux;

import jnr.ffi.LastError;
import jnr.ffi.Runtime;

/** Tells why a call of the C library has failed. Immutable. */
public final class Errno {
  private Errno() {}

  /** The errno of the calling thread's last call. Any further call may change it, even close(2). */
  public static int last() {
    return LastError.getLastError(Runtime.getSystemRuntime());
  }

  /** The words of strerror(3). */
  public static String text(int errno) {
    return FileCalls.FILES.strerror(errno);
  }
}
