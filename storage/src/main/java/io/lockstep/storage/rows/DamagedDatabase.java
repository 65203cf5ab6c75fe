package io.lockstep.storage.rows;

import java.io.IOException;
import java.util.stream.Stream;
import org.rocksdb.RocksDBException;
import org.rocksdb.Status;

/** The files of a daemon's database are wrong, incomplete or unreadable (P36). Immutable. */
public final class DamagedDatabase extends IOException {
  private static final long serialVersionUID = 1;

  /** A path to a disk may be away for a moment. */
  private static final long OUTAGE_MS = 5_000;

  /** Something that reads the files. */
  interface Attempt {
    void run() throws IOException;
  }

  public DamagedDatabase(String finding) {
    super(finding);
  }

  /** A failed write, a missing permission or a lack of descriptors is no damage. */
  static IOException orOther(String what, RocksDBException cause) {

    String text = what + ": " + cause.getMessage();
    boolean damaged =
        switch (code(cause)) {
          case Corruption, NotSupported, NotFound -> true;
          case IOError ->
              (isUnreadable(cause) && text.matches("(?s).*While [^:]*read.*"))
                  || text.contains("No such file");
          default -> false;
        };
    return damaged ? new DamagedDatabase(text) : new IOException(text, cause);
  }

  /** Believes a finding only if a second attempt has one, too. Blocks. */
  static void tryTwice(Attempt attempt) throws IOException {
    try {
      attempt.run();
    } catch (DamagedDatabase first) {
      try {
        Thread.sleep(isUnreadable(first) ? OUTAGE_MS : 0);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new IOException("the check of the database was interrupted", e);
      }
      attempt.run();
    }
  }

  static boolean isCorruption(RocksDBException failure) {
    return code(failure) == Status.Code.Corruption;
  }

  private static Status.Code code(RocksDBException failure) {
    return failure.getStatus() == null ? Status.Code.Undefined : failure.getStatus().getCode();
  }

  /** Whether this is EIO, EBADMSG or EUCLEAN. Java and RocksDB tell that only by text. */
  public static boolean isUnreadable(Exception failure) {
    return Stream.of("Input/output error", "Bad message", "Structure needs cleaning")
        .anyMatch(String.valueOf(failure.getMessage())::contains);
  }
}
