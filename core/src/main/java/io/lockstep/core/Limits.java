package io.lockstep.core;

/**
 * The limits of the system (I10), in one place so that formats, buffers and checks agree.
 * Immutable.
 */
public final class Limits {
  /** How much of an object a member copies to another object in one request. */
  public static final long COPY_RANGE_BYTES = 64L << 20;

  /** Objects up to this size are copied for snapshots many in one request. */
  public static final int SMALL_COPY_BYTES = 256 << 10;

  /** How many files that it runs, or executable files that it writes, a mount protects (P60). */
  public static final int PROGRAM_USES_MAX = 1024;

  private Limits() {}

  /** Bytes of one name in a directory, as on Linux. */
  public static final int NAME_BYTES_MAX = 255;

  /** Bytes of a path or of the target of a symbolic link, as on Linux. */
  public static final int PATH_BYTES_MAX = 4095;

  /** Symbolic links and path components that one walk may cross. */
  public static final int WALK_NAMES_MAX = 2048;

  public static final int XATTR_NAME_BYTES_MAX = 255;
  public static final int XATTR_VALUE_BYTES_MAX = 65_536;

  /** Bytes of all xattr names of one inode together: what listxattr can return. */
  public static final int XATTR_LIST_BYTES_MAX = 65_536;

  /** Hard links to one inode, as on ext4. */
  public static final int LINKS_MAX = 65_000;

  /** The largest piece of a file, and below feature level 4 the largest file. */
  public static final long FILE_BYTES_MAX = (1L << 43) - 4096;

  /** The largest file from feature level 4 on. */
  public static final long LARGE_FILE_BYTES_MAX = 64L << 40;

  /** The most that one request reserves for fallocate(2). */
  public static final long RESERVED_AT_ONCE_BYTES_MAX = 256 << 20;

  /** The directories and files of an empty replica. */
  public static final int REPLICA_INODES = 256 + 3;

  /** Further directories in one request for a delegation. */
  public static final int DELEGATE_ALSO_MAX = 64;

  /** Files or directories that one request fetches ahead. */
  public static final int AHEAD_MAX = 64;

  /** The largest file that is fetched ahead. */
  public static final int AHEAD_FILE_BYTES_MAX = 128 << 10;

  /** Payload of one frame. */
  public static final int PAYLOAD_BYTES_MAX = 1 << 20;

  /** The write buffers of one mount, together. */
  public static final long BUFFER_BYTES = 64L << 20;

  /** While a disk has less room, mounts neither buffer writes for it nor write names behind. */
  public static final long NEARLY_FULL_BYTES = 1L << 30;

  /** Separate ranges of a file in one write request. */
  public static final int EXTENTS_MAX = 64;

  /** Protobuf header of one frame. */
  public static final int HEADER_BYTES_MAX = 1 << 20;

  /** A storage daemon reports so many of its latest test writes. */
  public static final int FLUSH_SAMPLES = 6;

  /** Unit of checksums, of heal and of compare. */
  public static final int BLOCK_BYTES = 4096;

  /** Copies of a file at two sites are compared by a SHA-256 of so many bytes. */
  public static final int DIGEST_BYTES = 1 << 20;

  /** Members of one replica set. */
  public static final int MEMBERS_MAX = 7;

  /** Files with unreported lost writes that one mount names, for {@code doctor}. */
  public static final int LOST_FILES_NAMED_MAX = 8;
}
