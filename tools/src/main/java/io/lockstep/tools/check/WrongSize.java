package io.lockstep.tools.check;

/**
 * A file whose undamaged copies agree on another length than its size. Immutable.
 *
 * @param file the path in the volume, or {@code inode N} if the file has no name
 * @param size that the namespace had
 * @param length of each copy
 */
public record WrongSize(String file, long size, long length, State state) {
  /** What has become of the size. */
  public enum State {
    /** It is still wrong. */
    WRONG,
    /** It is now the length. */
    REPAIRED,
    /** It stays: the file has no name, and only a snapshot or an open descriptor keeps it. */
    KEPT
  }

  @Override
  public String toString() {
    String what =
        switch (state) {
          case WRONG -> "has a size of %d bytes, but all replicas hold %d";
          case REPAIRED -> "repaired the size from %d to %d bytes, which all replicas hold";
          case KEPT ->
              "snapshots go on showing %d bytes, but all replicas hold %d; a clone can be repaired";
        };
    return file + ": " + what.formatted(size, length);
  }
}
