package io.lockstep.fs.kernel;

/**
 * Who owns the fcntl lock that a thread waits for. Linux looks for deadlocks only if that is a
 * process. A FUSE request does not tell, so the mount asks /proc. Immutable.
 */
public enum LockOwnerKind {
  /** F_SETLKW. A wait that closes a circle fails at once. */
  PROCESS(0),
  /** F_OFD_SETLKW. Another thread may unlock while this one waits, so a circle proves nothing. */
  OPEN_FILE(Long.MAX_VALUE),
  /** The mount may not inspect the thread. Only a circle that lasts counts as a deadlock. */
  UNKNOWN(5_000_000_000L);

  private static final String FCNTL = Sender.ARM ? "25" : "72";
  private static final String F_SETLKW = "0x7";
  private static final String F_OFD_SETLKW = "0x26";

  private final long circleNs;

  LockOwnerKind(long circleNs) {
    this.circleNs = circleNs;
  }

  /** How long such an owner may wait in a circle before it gets EDEADLK. */
  public long circleNs() {
    return circleNs;
  }

  /** Reads /proc, which may block. */
  public static LockOwnerKind of(int thread) {
    String[] call = Sender.systemCallWithArguments(thread);
    if (call.length < 3 || !call[0].equals(FCNTL)) {
      return UNKNOWN;
    }
    return switch (call[2]) {
      case F_SETLKW -> PROCESS;
      case F_OFD_SETLKW -> OPEN_FILE;
      default -> UNKNOWN;
    };
  }
}
