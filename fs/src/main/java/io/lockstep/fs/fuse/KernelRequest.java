package io.lockstep.fs.fuse;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.wire.message.Timestamp;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.function.LongConsumer;

/**
 * Reads a request of the kernel in place. No other class knows where its fields are.
 *
 * <pre>
 *   fuse_in_header    length 4 | opcode 4 | unique 8 | node 8 | uid 4 | gid 4 | pid 4 | pad 4
 *
 *   fuse_init_in      major 4 | minor 4 | max_readahead 4 | flags 4 | flags2 4
 *   fuse_read_in,
 *   fuse_write_in     handle 8 | offset 8 | size 4 | flags 4 | lock owner 8 | flags of open 4 | pad 4
 *   fuse_lseek_in     handle 8 | offset 8 | whence 4
 *   fuse_rename_in    new parent 8 | in RENAME2: flags 4 | pad 4 | names
 *   fuse_setxattr_in  size 4 | flags 4 | in the long form: more flags 4 | pad 4 | name
 *   fuse_setattr_in   valid 4 | pad 4 | handle 8 | size 8 | lock owner 8 | atime, mtime, ctime 8 each |
 *                     their nanoseconds 4 each | mode 4 | pad 4 | uid 4 | gid 4
 *   fuse_link_in      node of the file 8 | name
 *   fuse_lk_in        handle 8 | owner 8 | first byte 8 | last byte 8 | type 4 | pid 4 | flags 4
 *   fuse_open_in      flags 4 | more flags 4
 *   fuse_create_in    flags 4 | mode 4 | umask 4 | pad 4 | name
 *   fuse_mkdir_in     mode 4 | umask 4 | name
 *   fuse_mknod_in     mode 4 | device 4 | umask 4 | pad 4 | name
 *   fuse_batch_forget_in  count 4 | pad 4 | for each: node 8 | lookups 8
 *   fuse_access_in    mode 4
 *   fuse_getattr_in   flags 4
 *   fuse_getxattr_in  size 4 | pad 4 | name
 *   fuse_flush_in     handle 8 | pad 8 | lock owner 8
 *   fuse_fsync_in     handle 8 | flags 4
 *   fuse_fallocate_in handle 8 | offset 8 | length 8 | mode 4
 *   fuse_ioctl_in     handle 8 | flags 4 | command 4 | address 8 | size 4 | size of answer 4 | data
 * </pre>
 *
 * <p>Confined to the owner of its bytes.
 */
public class KernelRequest {
  public static final int READ = 15;
  public static final int WRITE = 16;
  public static final int RELEASE = 18;
  public static final int FSYNC = 20;
  public static final int FLUSH = 25;
  public static final int INIT = 26;
  public static final int RELEASEDIR = 29;
  public static final int SETLK = 32;
  public static final int SETLKW = 33;
  public static final int DESTROY = 38;
  static final int LOOKUP = 1;
  static final int FORGET = 2;
  static final int GETATTR = 3;
  static final int SETATTR = 4;
  static final int READLINK = 5;
  static final int SYMLINK = 6;
  static final int MKNOD = 8;
  static final int MKDIR = 9;
  static final int UNLINK = 10;
  static final int RMDIR = 11;
  static final int RENAME = 12;
  static final int LINK = 13;
  static final int OPEN = 14;
  static final int STATFS = 17;
  static final int SETXATTR = 21;
  static final int GETXATTR = 22;
  static final int LISTXATTR = 23;
  static final int REMOVEXATTR = 24;
  static final int OPENDIR = 27;
  static final int READDIR = 28;
  static final int FSYNCDIR = 30;
  static final int GETLK = 31;
  static final int ACCESS = 34;
  static final int CREATE = 35;
  static final int INTERRUPT = 36;
  static final int IOCTL = 39;
  static final int BATCH_FORGET = 42;
  static final int FALLOCATE = 43;
  static final int READDIRPLUS = 44;
  static final int RENAME2 = 45;
  static final int LSEEK = 46;
  static final int SYNCFS = 50;
  static final int TMPFILE = 51;
  static final int STATX = 52;

  // The commands of ioctl(2) for the flags of chattr.
  static final int GETFLAGS = 0x80086601;
  static final int SETFLAGS = 0x40086602;
  private static final int FSGETXATTR = 0x801c581f;
  private static final int FSSETXATTR = 0x401c5820;

  private static final int BODY = 40;

  private static final int SETATTR_HANDLE = 1 << 6;
  private static final int SETATTR_KILLS = 1 << 11;
  private static final int OPEN_KILLS = 1;
  private static final int WRITE_KILLS = 1 << 2;
  private static final int ACL_KILLS = 1;
  private static final int WRITE_MAPPED = 1;

  private final ByteBuffer bytes;

  public KernelRequest(ByteBuffer bytes) {
    this.bytes = bytes.order(ByteOrder.nativeOrder());
  }

  public static KernelRequest of(ByteString kept) {
    return new KernelRequest(kept.asReadOnlyByteBuffer().slice());
  }

  public ByteBuffer bytes() {
    return bytes;
  }

  public ByteString copy() {
    return ByteString.copyFrom(bytes.slice(0, length()));
  }

  int length() {
    return bytes.getInt(0);
  }

  public int opcode() {
    return bytes.getInt(4);
  }

  /** The kernel's number of the request, which it never uses again. */
  public long unique() {
    return bytes.getLong(8);
  }

  public long node() {
    return bytes.getLong(16);
  }

  /** The node that the operation is about. The header of a LINK names the directory instead. */
  long subject() {
    return opcode() == LINK ? bytes.getLong(BODY) : node();
  }

  int uid() {
    return bytes.getInt(24);
  }

  int gid() {
    return bytes.getInt(28);
  }

  int pid() {
    return bytes.getInt(32);
  }

  public boolean needsAnswer() {
    return opcode() != FORGET && opcode() != BATCH_FORGET && opcode() != INTERRUPT;
  }

  /** INTERRUPT: the number of the request whose caller has got a signal. */
  long interrupted() {
    return bytes.getLong(BODY);
  }

  /** The nodes of a FORGET or a BATCH_FORGET. */
  void forEachForgotten(LongConsumer nodes) {
    if (opcode() == FORGET) {
      nodes.accept(node());
      return;
    }
    for (int i = 0; i < bytes.getInt(BODY); i++) {
      nodes.accept(bytes.getLong(BODY + 8 + 16 * i));
    }
  }

  /** False for what the kernel sends on its own. */
  boolean hasCaller() {
    return needsAnswer() && opcode() != RELEASE && opcode() != RELEASEDIR;
  }

  boolean getsFlags() {
    return opcode() == IOCTL && (ioctlCommand() == GETFLAGS || ioctlCommand() == FSGETXATTR);
  }

  boolean setsFlags() {
    return opcode() == IOCTL && (ioctlCommand() == SETFLAGS || ioctlCommand() == FSSETXATTR);
  }

  /** Whether it may change the volume, other than by an access time. */
  boolean isChange() {
    return switch (opcode()) {
      case WRITE, FALLOCATE, SETATTR, SETXATTR, REMOVEXATTR -> true;
      case CREATE, TMPFILE, MKNOD, MKDIR, SYMLINK, LINK, RENAME, RENAME2, UNLINK, RMDIR -> true;
      case OPEN -> truncates();
      case IOCTL -> setsFlags();
      default -> false;
    };
  }

  /** Whether its caller may go on before the answer. */
  boolean mayBeAsynchronous() {
    return opcode() == READ || (opcode() == WRITE && (isMappedWrite() || !usesPages()));
  }

  /** INIT: the version 7.x that the kernel speaks. */
  int offeredMinor() {
    return bytes.getInt(BODY + 4);
  }

  int offeredReadAhead() {
    return bytes.getInt(BODY + 8);
  }

  int offeredFlags() {
    return bytes.getInt(BODY + 12);
  }

  int offeredFlags2() {
    return bytes.getInt(BODY + 16);
  }

  /** Of CREATE, MKNOD and MKDIR. */
  int umask() {
    return bytes.getInt(BODY + (opcode() == MKDIR ? 4 : 8));
  }

  int mode() {
    return bytes.getInt(opcode() == CREATE || opcode() == TMPFILE ? BODY + 4 : BODY);
  }

  long device() {
    return Integer.toUnsignedLong(bytes.getInt(BODY + 4));
  }

  /** The first name. */
  ByteString name() {
    return nameAt(namesStart());
  }

  /** The new name of a rename, or the target of a symbolic link. */
  ByteString secondName() {
    return nameAt(namesStart() + name().size() + 1);
  }

  private int namesStart() {
    return switch (opcode()) {
      case MKDIR, RENAME, LINK, GETXATTR -> BODY + 8;
      case MKNOD, RENAME2, CREATE, TMPFILE -> BODY + 16;
      case SETXATTR -> BODY + (isLongSetxattr() ? 16 : 8);
      default -> BODY;
    };
  }

  private ByteString nameAt(int start) {
    int end = start;
    while (bytes.get(end) != 0) {
      end++;
    }
    return ByteString.copyFrom(bytes.slice(start, end - start));
  }

  long newParent() {
    return bytes.getLong(BODY);
  }

  RenameMode renameMode() throws Outcome {
    return opcode() == RENAME ? RenameMode.PLAIN : LinuxFlags.renameMode(bytes.getInt(BODY + 8));
  }

  /** Of a request about an open file or directory. */
  public long handle() {
    return bytes.getLong(BODY);
  }

  long offset() {
    return bytes.getLong(BODY + 8);
  }

  int askedBytes() {
    return bytes.getInt(BODY + 16);
  }

  int whence() {
    return bytes.getInt(BODY + 16);
  }

  long allocatedBytes() {
    return bytes.getLong(BODY + 16);
  }

  int allocateMode() {
    return bytes.getInt(BODY + 24);
  }

  int ioctlCommand() {
    return bytes.getInt(BODY + 12);
  }

  int ioctlAnswerBytes() {
    return bytes.getInt(BODY + 28);
  }

  /** The data of an ioctl, in words of four bytes. */
  int ioctlWord(int index) {
    return bytes.getInt(BODY + 32 + index * Integer.BYTES);
  }

  int xattrBytes() {
    return bytes.getInt(BODY);
  }

  int xattrFlags() {
    return bytes.getInt(BODY + 4);
  }

  ByteString xattrValue() {
    return ByteString.copyFrom(bytes.slice(length() - xattrBytes(), xattrBytes()));
  }

  /** Both forms end with the value. Only in the short one does a name fill the room before it. */
  boolean isLongSetxattr() {
    return BODY + 8 + nameAt(BODY + 8).size() + 1 != length() - xattrBytes();
  }

  boolean isFlock() {
    return (bytes.getInt(BODY + 40) & 1) != 0;
  }

  int lockType() {
    return bytes.getInt(BODY + 32);
  }

  /** The lock that a GETLK, SETLK or SETLKW is about. */
  LockSpec lock(long inode) throws Outcome {
    long owner = bytes.getLong(BODY + 8);
    if (isFlock()) {
      return new LockSpec(inode, true, owner, 0, Long.MAX_VALUE, pid());
    }
    long start = bytes.getLong(BODY + 16);
    long last = bytes.getLong(BODY + 24);
    long end = last == Long.MAX_VALUE ? last : last + 1;
    if (start < 0 || end <= start) {
      throw new Outcome(ErrorCode.INVALID_ARGUMENT, "lock of the bytes " + start + " to " + last);
    }
    return new LockSpec(inode, false, owner, start, end, bytes.getInt(BODY + 36));
  }

  /** SETATTR: the attributes that it sets, as bits such as {@link LinuxFlags#SET_MODE}. */
  int setBits() {
    return bytes.getInt(BODY) & LinuxFlags.SET_ANY;
  }

  /** SETATTR: only ftruncate has a handle. */
  long truncatingHandle() {
    return (bytes.getInt(BODY) & SETATTR_HANDLE) == 0 ? Files.NO_HANDLE : bytes.getLong(BODY + 8);
  }

  /** What a SETATTR changes. */
  AttributeChange change() {
    int set = setBits();
    AttributeChange change = new AttributeChange();
    if ((set & LinuxFlags.SET_MODE) != 0) {
      change.mode(bytes.getInt(BODY + 68) & 07777);
    }
    if ((set & LinuxFlags.SET_UID) != 0) {
      change.uid(bytes.getInt(BODY + 76));
    }
    if ((set & LinuxFlags.SET_GID) != 0) {
      change.gid(bytes.getInt(BODY + 80));
    }
    if ((set & LinuxFlags.SET_SIZE) != 0) {
      change.size(bytes.getLong(BODY + 16));
    }
    if ((set & LinuxFlags.SET_ATIME_NOW) != 0) {
      change.atimeNow();
    } else if ((set & LinuxFlags.SET_ATIME) != 0) {
      change.atime(time(BODY + 32, BODY + 56));
    }
    if ((set & LinuxFlags.SET_MTIME_NOW) != 0) {
      change.mtimeNow();
    } else if ((set & LinuxFlags.SET_MTIME) != 0) {
      change.mtime(time(BODY + 40, BODY + 60));
    }
    return change;
  }

  private Timestamp time(int secondsAt, int nanosAt) {
    return Timestamp.newBuilder()
        .setSeconds(bytes.getLong(secondsAt))
        .setNanos(bytes.getInt(nanosAt))
        .build();
  }

  long closingOwner() {
    return bytes.getLong(BODY + 16);
  }

  /** Of GETATTR. */
  boolean namesHandle() {
    return (bytes.getInt(BODY) & 1) != 0;
  }

  /** Of a GETATTR that {@link #namesHandle}. */
  long namedHandle() {
    return bytes.getLong(BODY + 8);
  }

  boolean syncsDataOnly() {
    return (bytes.getInt(BODY + 8) & 1) != 0;
  }

  /** The flags of the descriptor in a create, open, read or write. */
  int openFlags() {
    return bytes.getInt(opcode() == READ || opcode() == WRITE ? BODY + 32 : BODY);
  }

  /** The data of a write, without a copy. Valid until the reply. */
  ByteBuffer writtenBytes() {
    return bytes.slice(BODY + 40, askedBytes());
  }

  /** Of a read or write. */
  public Range range() {
    return new Range(offset(), offset() + askedBytes());
  }

  /** Whether this is a read or write through the kernel's pages. */
  public boolean usesPages() {
    return (opcode() == READ || opcode() == WRITE) && LinuxFlags.usesPages(bytes.getInt(BODY + 20));
  }

  /** Whether this writes back what programs have stored through a mapping. */
  public boolean isMappedWrite() {
    return opcode() == WRITE && (bytes.getInt(BODY + 20) & WRITE_MAPPED) != 0;
  }

  boolean isAppend() {
    return opcode() == WRITE && LinuxFlags.isAppend(openFlags());
  }

  /** Whether the file has to lose setuid and setgid. */
  boolean writeKillsPrivileges() {
    return (bytes.getInt(BODY + 20) & WRITE_KILLS) != 0;
  }

  boolean setattrKillsPrivileges() {
    return (bytes.getInt(BODY) & SETATTR_KILLS) != 0;
  }

  boolean openHasKillFlag() {
    return (bytes.getInt(BODY + 4) & OPEN_KILLS) != 0;
  }

  boolean aclKillsSetgid() {
    return (bytes.getInt(BODY + 8) & ACL_KILLS) != 0;
  }

  /** Of OPEN. */
  boolean truncates() {
    return (openFlags() & LinuxFlags.O_TRUNC) != 0;
  }
}
