package io.lockstep.linux;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import ru.serce.jnrfuse.struct.FileStat;

/**
 * The attributes of a file, in the structure of statx(2), which all processors share. Immutable.
 */
public final class Statx {
  public static final int SIZE_BYTES = 256;
  public static final int DIRECTORY = FileStat.S_IFDIR;
  public static final int REGULAR = FileStat.S_IFREG;
  public static final int SYMLINK = FileStat.S_IFLNK;

  private final ByteBuffer fields;

  public Statx(byte[] bytes) {
    fields = ByteBuffer.wrap(bytes).order(ByteOrder.nativeOrder());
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
