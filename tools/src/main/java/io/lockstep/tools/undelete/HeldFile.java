package io.lockstep.tools.undelete;

import static io.lockstep.linux.Constants.AT_FDCWD;
import static io.lockstep.linux.Constants.AT_REMOVEDIR;
import static io.lockstep.linux.Constants.O_CREAT;
import static io.lockstep.linux.Constants.O_DIRECTORY;
import static io.lockstep.linux.Constants.O_NOFOLLOW;
import static io.lockstep.linux.Constants.O_PATH;
import static io.lockstep.linux.Constants.O_WRONLY;
import static io.lockstep.linux.Constants.SEEK_DATA;
import static io.lockstep.linux.Constants.SEEK_HOLE;
import static io.lockstep.linux.Constants.SYS_GETDENTS64;
import static io.lockstep.linux.Constants.SYS_MKNODAT;
import static io.lockstep.linux.FailedCall.check;
import static io.lockstep.linux.FileCalls.FILES;
import static io.lockstep.linux.TreeCalls.TREES;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.lockstep.linux.FailedCall;
import io.lockstep.linux.Statx;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * A file of any type, held by a descriptor. No call follows a symbolic link, so another user cannot
 * redirect the work by renaming, and paths may have any length. Confined to one thread at a time.
 */
final class HeldFile implements AutoCloseable {
  private static final int RENAME_NOREPLACE = 1;
  private static final int LOCK_EX_NB = 6;
  private static final int PAGE_BYTES = 4096;
  private static final int XATTR_BYTES_MAX = 65_536;
  private static final int DIRENT_LENGTH_OFFSET = 16;
  private static final int DIRENT_NAME_OFFSET = 19;

  interface NameVisitor {
    void visit(String name) throws IOException;
  }

  private final int fd;

  /** For messages only. */
  private final RawPath path;

  private HeldFile(int fd, RawPath path) {
    this.fd = fd;
    this.path = path;
  }

  static int ownUser() {
    return TREES.geteuid();
  }

  /** The file at a path that leads through no symbolic link. */
  static HeldFile at(RawPath path) throws FailedCall {
    try (HeldFile root = open(AT_FDCWD, "/", O_PATH, RawPath.ROOT)) {
      return root.walk(path.names());
    }
  }

  /** The target of a symbolic link, or null if there is none at this path. */
  static @Nullable String linkAt(RawPath path) throws FailedCall {
    try {
      return readLink(AT_FDCWD, path.bytes(), path);
    } catch (FailedCall e) {
      e.expect(ErrorCodes.EINVAL(), ErrorCodes.ENOENT(), ErrorCodes.ENOTDIR());
      return null;
    }
  }

  RawPath path() {
    return path;
  }

  // ---- names

  /** Holds an entry of this directory without opening it, which needs no right to it. */
  HeldFile child(String name) throws FailedCall {
    return open(fd, name, O_PATH, path.child(name));
  }

  HeldFile walk(List<String> names) throws FailedCall {
    HeldFile reached = open(fd, ".", O_PATH, path);
    for (String name : names) {
      try (HeldFile above = reached) {
        reached = above.child(name);
      }
    }
    return reached;
  }

  HeldFile openDirectory(String name) throws FailedCall {
    return open(fd, name, O_DIRECTORY, path.child(name));
  }

  /** Opens this very file for reading. */
  HeldFile reopen() throws FailedCall {
    return new HeldFile(check(FILES.openat(AT_FDCWD, c(self()), 0, 0), path), path);
  }

  HeldFile create(String name) throws FailedCall {
    return open(fd, name, O_WRONLY | O_CREAT, path.child(name));
  }

  void makeDirectory(String name) throws FailedCall {
    check(TREES.mkdirat(fd, c(name), 0700), path);
  }

  void makeSpecial(String name, Statx like) throws FailedCall {
    check(
        FILES.syscall(SYS_MKNODAT, fd, c(name), like.type() | 0600, like.device()),
        path.child(name));
  }

  void makeSymlink(String name, HeldFile like) throws FailedCall {
    check(TREES.symlinkat(c(readLink(like.fd, "", like.path)), fd, c(name)), path.child(name));
  }

  void link(String name, HeldFile into, String newName) throws FailedCall {
    check(TREES.linkat(fd, c(name), into.fd, c(newName), 0), into.path.child(newName));
  }

  /** Fails with EEXIST if the new name is taken. */
  void move(String name, HeldFile into, String newName) throws FailedCall {
    check(
        TREES.renameat2(fd, c(name), into.fd, c(newName), RENAME_NOREPLACE),
        into.path.child(newName));
  }

  void unlink(String name) throws FailedCall {
    check(TREES.unlinkat(fd, c(name), 0), path.child(name));
  }

  void removeDirectory(String name) throws FailedCall {
    check(TREES.unlinkat(fd, c(name), AT_REMOVEDIR), path.child(name));
  }

  /** Visits the entries of this directory, of which it keeps one page in memory. */
  void list(NameVisitor visitor) throws IOException {
    byte[] page = new byte[PAGE_BYTES];
    ByteBuffer fields = ByteBuffer.wrap(page).order(ByteOrder.nativeOrder());
    try (HeldFile open = reopen()) {
      long end;
      do {
        end = check(FILES.syscall(SYS_GETDENTS64, open.fd, page, page.length), path);
        String all = new String(page, ISO_8859_1);
        for (int at = 0; at < end; at += fields.getShort(at + DIRENT_LENGTH_OFFSET)) {
          int start = at + DIRENT_NAME_OFFSET;
          String name = all.substring(start, all.indexOf(0, start));
          if (!name.equals(".") && !name.equals("..")) {
            visitor.visit(name);
          }
        }
      } while (end > 0);
    }
  }

  // ---- bytes

  /** Where the next data begins; {@code Long.MAX_VALUE} if only a hole follows. */
  long nextData(long offset) throws FailedCall {
    try {
      return check(FILES.lseek(fd, offset, SEEK_DATA), path);
    } catch (FailedCall e) {
      e.expect(ErrorCodes.ENXIO());
      return Long.MAX_VALUE;
    }
  }

  long nextHole(long offset) throws FailedCall {
    return check(FILES.lseek(fd, offset, SEEK_HOLE), path);
  }

  /** Copies 1 to {@code count} bytes to the same offset in another file, and returns how many. */
  long copyTo(HeldFile other, long offset, long count, ByteBuffer buffer) throws IOException {
    long read = check(FILES.pread(fd, buffer, Math.min(count, buffer.capacity()), offset), path);
    if (read == 0) {
      throw new IOException(path + " ends early, at byte " + offset);
    }
    return check(FILES.pwrite(other.fd, buffer, read, offset), other.path);
  }

  void resize(long sizeBytes) throws FailedCall {
    check(TREES.ftruncate(fd, sizeBytes), path);
  }

  void sync() throws FailedCall {
    check(TREES.fsync(fd), path);
  }

  /** Fails with EAGAIN if another process has the lock. */
  void lock() throws FailedCall {
    check(TREES.flock(fd, LOCK_EX_NB), path);
  }

  // ---- attributes

  Statx status() throws FailedCall {
    return Statx.of(fd, path);
  }

  /** An id of -1 stays as it is. */
  void setOwner(int user, int group) throws FailedCall {
    check(TREES.chown(self(), user, group), path);
  }

  void setMode(int mode) throws FailedCall {
    check(TREES.chmod(self(), mode), path);
  }

  void setTimes(Statx like) throws FailedCall {
    check(TREES.utimensat(AT_FDCWD, self(), like.times(), 0), path);
  }

  List<String> xattrs() throws FailedCall {
    byte[] names = new byte[XATTR_BYTES_MAX];
    int length = (int) check(TREES.listxattr(self(), names, names.length), path);
    return length == 0
        ? List.of()
        : List.of(new String(names, 0, length - 1, ISO_8859_1).split("\0", -1));
  }

  byte[] xattr(String name) throws FailedCall {
    byte[] value = new byte[XATTR_BYTES_MAX];
    return Arrays.copyOf(
        value, (int) check(TREES.getxattr(self(), c(name), value, value.length), path));
  }

  void setXattr(String name, byte[] value) throws FailedCall {
    check(TREES.setxattr(self(), c(name), value, value.length, 0), path);
  }

  void removeXattr(String name) throws FailedCall {
    check(TREES.removexattr(self(), c(name)), path);
  }

  /** Reports nothing: {@link #sync} has reported the errors of writing. */
  @Override
  public void close() {
    FILES.close(fd);
  }

  /** Leads to this file itself, even if it is a symbolic link, and without opening it. */
  private String self() {
    return "/proc/self/fd/" + fd;
  }

  private static HeldFile open(int directory, String name, int flags, RawPath path)
      throws FailedCall {
    return new HeldFile(
        check(FILES.openat(directory, c(name), flags | O_NOFOLLOW, 0600), path), path);
  }

  private static String readLink(int directory, String name, RawPath path) throws FailedCall {
    byte[] target = new byte[PAGE_BYTES];
    int length = (int) check(TREES.readlinkat(directory, c(name), target, target.length), path);
    return new String(target, 0, length, ISO_8859_1);
  }

  private static byte[] c(String name) {
    return (name + '\0').getBytes(ISO_8859_1);
  }
}
