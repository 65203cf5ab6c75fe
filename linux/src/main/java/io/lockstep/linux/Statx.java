package io.lockstep.linux;

import static io.lockstep.linux.Constants.AT_EMPTY_PATH;
import static io.lockstep.linux.Constants.AT_FDCWD;
import static io.lockstep.linux.FailedCall.check;
import static io.lockstep.linux.FileCalls.FILES;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import ru.serce.jnrfuse.struct.FileStat;

/**
 * The attributes of a file, in the structure of statx(2), which all processors share. Immutable.
 */
public final class Statx {
  public static final int DIRECTORY = FileStat.S_IFDIR;
  public static final int REGULAR = FileStat.S_IFREG;
  public static final int SYMLINK = FileStat.S_IFLNK;

  private static final int SIZE_BYTES = 256;
  private static final int BASIC_STATS = 0x7ff;
  private static final int SECTOR_BYTES = 512;

  private final ByteBuffer fields;

  private Statx(int directory, String name, int flags, Object subject) throws FailedCall {
    byte[] bytes = new byte[SIZE_BYTES];
    check(FILES.statx(directory, NativeText.of(name), flags, BASIC_STATS, bytes), subject);
    fields = ByteBuffer.wrap(bytes).order(ByteOrder.nativeOrder());
  }

  /** Follows symbolic links. */
  public static Statx of(Path file) throws FailedCall {
    return new Statx(AT_FDCWD, file.toString(), 0, file);
  }

  /** Of a descriptor, whose file a failure calls {@code subject}. */
  public static Statx of(int fd, Object subject) throws FailedCall {
    return new Statx(fd, "", AT_EMPTY_PATH, subject);
  }

  public int links() {
    return fields.getInt(16);
  }

  public int user() {
    return fields.getInt(20);
  }

  public int group() {
    return fields.getInt(24);
  }

  public int type() {
    return fields.getShort(28) & FileStat.S_IFMT;
  }

  public int mode() {
    return fields.getShort(28) & 07777;
  }

  public long inode() {
    return fields.getLong(32);
  }

  public long sizeBytes() {
    return fields.getLong(40);
  }

  /** What the file takes on its disk. */
  public long allocatedBytes() {
    return SECTOR_BYTES * fields.getLong(48);
  }

  /** Access time and modification time, as utimensat(2) takes them. */
  public long[] times() {
    return new long[] {
      fields.getLong(64), fields.getInt(72), fields.getLong(112), fields.getInt(120)
    };
  }

  /** The device that a special file stands for, as mknod(2) takes it. */
  public long device() {
    long major = fields.getInt(128);
    long minor = fields.getInt(132);
    return (minor & 0xff) | (major << 8) | ((minor >> 8) << 20);
  }
}
