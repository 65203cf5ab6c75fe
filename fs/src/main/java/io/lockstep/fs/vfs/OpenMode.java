package io.lockstep.fs.vfs;

/**
 * How a file is opened, independent of any operating system. Immutable.
 *
 * @param read reads are allowed
 * @param write writes are allowed
 * @param exclusive creation fails if the name exists
 * @param truncate the file is cut to 0 bytes
 * @param direct a write returns only when every RW member has received it
 * @param append it was opened for appending
 * @param program it runs the file, or it writes one that was executable at the open
 */
public record OpenMode(
    boolean read,
    boolean write,
    boolean exclusive,
    boolean truncate,
    boolean direct,
    boolean append,
    boolean program) {
  public static final OpenMode READ = new OpenMode(true, false, false, false, false);
  public static final OpenMode READ_WRITE = new OpenMode(true, true, false, false, false);

  public OpenMode(
      boolean read, boolean write, boolean exclusive, boolean truncate, boolean direct) {
    this(read, write, exclusive, truncate, direct, false);
  }

  public OpenMode(
      boolean read,
      boolean write,
      boolean exclusive,
      boolean truncate,
      boolean direct,
      boolean append) {
    this(read, write, exclusive, truncate, direct, append, false);
  }

  public OpenMode withProgram(boolean now) {
    return new OpenMode(read, write, exclusive, truncate, direct, append, now);
  }
}
