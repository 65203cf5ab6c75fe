package io.lockstep.system.names;

import static io.lockstep.fs.fuse.Posix.C;
import static io.lockstep.fs.fuse.Posix.check;
import static io.lockstep.fs.fuse.Posix.path;

import io.lockstep.core.Await;
import io.lockstep.fs.fuse.Posix;
import io.lockstep.system.rig.Threads;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/**
 * Makes every system call that takes a path, while both mounts replace, delete and recreate what
 * the paths name.
 *
 * <p>Two names are always there: a file and a symbolic link to it, each replaced by rename(2) again
 * and again. Calls on them succeed. Two names come and go, as file, directory, link or nothing:
 * calls on them may fail, but only with an error that a local disk gives, too. Thread-safe.
 */
final class PathCalls {
  /**
   * The content of the file: a script, so that it can be executed. All versions have the same
   * length.
   */
  private static final byte[] TEXT =
      ("#!/bin/true\n" + "#".repeat(500)).getBytes(StandardCharsets.UTF_8);

  private static final int O_NONBLOCK = 04000;

  /**
   * The errno of executing a file that is open for writing, and of opening one for writing that is
   * being executed.
   */
  private static final int ETXTBSY = 26;

  private static final int CALLERS = 3;
  private static final int CALLS_FOR_EACH_PROCESS = 1000;
  private static final byte[] XATTR = path("user.x");

  private interface Action {
    void run() throws Posix.Failed;
  }

  /**
   * A system call and the errors that it may return. On a name that always exists, these are only
   * errors that do not concern the name.
   */
  private record Call(String name, Set<Integer> right, Action action) {}

  private final String here;
  private final List<Path> sides;
  private final int uid;
  private final AtomicInteger made = new AtomicInteger();
  private final AtomicBoolean over = new AtomicBoolean();

  /** The wrong results, and how often each came. */
  final Map<String, Integer> wrong = new ConcurrentSkipListMap<>();

  /** How often each name was changed. */
  final Map<String, Integer> changes = new ConcurrentSkipListMap<>();

  /**
   * @param here where the calls are made, an empty directory
   * @param there the same directory on another mount
   */
  PathCalls(Path here, Path there) throws Posix.Failed {
    this.here = here + "/";
    this.sides = List.of(there, here);
    this.uid = Posix.stat(here.toString()).uid();
    replaceFile(this.here);
    replaceLink(this.here);
  }

  void run(int calls, Duration deadline) {
    Threads changers = new Threads();
    for (Path side : sides) {
      String at = side + "/";
      changers.start("file " + at, () -> change("file", at, () -> replaceFile(at)));
      changers.start("link " + at, () -> change("link", at, () -> replaceLink(at)));
    }
    String there = sides.get(0) + "/";
    changers.start("coming", () -> change("coming", there, () -> comeAndGo(there + "coming")));
    changers.start("directory", () -> change("directory", there, () -> moveDirectory(there)));
    Threads callers = new Threads();
    for (int i = 0; i < CALLERS; i++) {
      int caller = i;
      callers.start("caller " + i, () -> call(caller, calls));
    }
    try {
      callers.join(deadline);
    } finally {
      over.set(true);
    }
    changers.join();
  }

  // ---- changes

  private void change(String name, String at, Action action) throws Posix.Failed {
    while (!over.get()) {
      action.run();
      changes.merge(name + " in " + at, 1, Integer::sum);
    }
  }

  private static void replaceFile(String at) throws Posix.Failed {
    String fresh = at + "fresh-" + Thread.currentThread().threadId();
    int fd = check("create", C.open(path(fresh), Posix.O_WRONLY | Posix.O_CREAT, 0755));
    try {
      Posix.pwrite(fd, TEXT, 0);
    } finally {
      C.close(fd);
    }
    check("rename", C.rename(path(fresh), path(at + "file")));
  }

  private static void replaceLink(String at) throws Posix.Failed {
    String fresh = at + "fresh-link-" + Thread.currentThread().threadId();
    check("symlink", C.symlink(path("file"), path(fresh)));
    check("rename", C.rename(path(fresh), path(at + "link")));
  }

  /** Any of these calls may fail, because the other callers create and delete the same name. */
  private static void comeAndGo(String name) {
    int fd = C.open(path(name), Posix.O_WRONLY | Posix.O_CREAT | O_NONBLOCK, 0644);
    if (fd >= 0) {
      C.close(fd);
    }
    C.unlink(path(name));
    C.symlink(path("file"), path(name));
    C.unlink(path(name));
    C.mkdir(path(name), 0755);
    C.rmdir(path(name));
  }

  private static void moveDirectory(String at) {
    C.mkdir(path(at + "directory"), 0755);
    C.rename(path(at + "directory"), path(at + "other"));
    C.rename(path(at + "other"), path(at + "directory"));
    C.rmdir(path(at + "directory"));
  }

  // ---- calls

  private void call(int caller, int calls) {
    List<Call> all = all(caller);
    int number = made.getAndIncrement();
    for (int i = 0; number < calls; i++, number = made.getAndIncrement()) {
      if (number % CALLS_FOR_EACH_PROCESS == 0) {
        execute();
      }
      Call call = all.get(i % all.size());
      try {
        call.action.run();
      } catch (Posix.Failed e) {
        if (!call.right.contains(e.errno())) {
          wrong.merge(call.name + ": " + e.getMessage(), 1, Integer::sum);
        }
      }
    }
  }

  private void execute() {
    try {
      Process process = new ProcessBuilder(here + "file").start();
      if (Await.exit(process) != 0) {
        wrong.merge("exec: " + process, 1, Integer::sum);
      }
    } catch (IOException e) {
      if (!e.getMessage().contains("error: " + ETXTBSY)) {
        wrong.merge("exec: " + e.getMessage(), 1, Integer::sum);
      }
    }
  }

  private List<Call> all(int caller) {
    String file = here + "file";
    String link = here + "link";
    String mine = here + "mine-" + caller;
    Set<Integer> none = Set.of();
    Set<Integer> busy = Set.of(ETXTBSY);
    return Stream.of(
            List.of(
                new Call("open and read file", none, () -> read(file)),
                new Call("open and read link", none, () -> read(link)),
                new Call("open to write", busy, () -> open(file, Posix.O_RDWR)),
                new Call("open or create", busy, () -> open(file, Posix.O_RDWR | Posix.O_CREAT)),
                new Call("stat", none, () -> Posix.stat(link)),
                new Call("lstat", none, () -> Posix.lstat(link)),
                new Call("access", none, () -> check("", C.access(path(link), 4))),
                new Call("readlink", none, () -> check("", C.readlink(path(link), new byte[9], 9))),
                new Call("chmod", none, () -> check("", C.chmod(path(file), 0755))),
                new Call("chown", none, () -> check("", C.chown(path(link), uid, -1))),
                new Call("utimes", none, () -> check("", utimes(file))),
                new Call("truncate", busy, () -> check("", C.truncate(path(file), TEXT.length))),
                new Call("statfs", none, () -> Posix.statvfs(file)),
                new Call("setxattr", none, () -> check("", set(file))),
                new Call("getxattr", Set.of(Posix.ENODATA), () -> check("", get(file))),
                new Call("listxattr", none, () -> check("", C.listxattr(path(file), null, 0))),
                new Call("removexattr", Set.of(Posix.ENODATA), () -> remove(file)),
                // As on a local disk, a file that has lost its last name gets no new one.
                new Call("link", Set.of(Posix.ENOENT), () -> linkAndUnlink(file, mine + "-link"))),
            come(here + "coming", mine),
            come(here + "directory", mine),
            come(here + "directory/below", mine))
        .flatMap(List::stream)
        .toList();
  }

  /** Returns all calls on a name that comes and goes. */
  private List<Call> come(String name, String mine) {
    byte[] path = path(name);
    Set<Integer> right =
        Set.of(
            Posix.ENOENT,
            Posix.EEXIST,
            Posix.ENOTDIR,
            Posix.EISDIR,
            Posix.ENOTEMPTY,
            Posix.EINVAL,
            Posix.ENODATA,
            Posix.EPERM,
            ETXTBSY);
    return List.of(
        new Call("open", right, () -> open(name, Posix.O_RDONLY)),
        new Call("open or create", right, () -> open(name, Posix.O_RDWR | Posix.O_CREAT)),
        new Call("create", right, () -> open(name, Posix.O_RDWR | Posix.O_CREAT | Posix.O_EXCL)),
        new Call("list", right, () -> Posix.list(name)),
        new Call("stat", right, () -> Posix.stat(name)),
        new Call("lstat", right, () -> Posix.lstat(name)),
        new Call("access", right, () -> check("", C.access(path, 4))),
        new Call("readlink", right, () -> check("", C.readlink(path, new byte[9], 9))),
        new Call("chmod", right, () -> check("", C.chmod(path, 0755))),
        new Call("chown", right, () -> check("", C.chown(path, uid, -1))),
        new Call("utimes", right, () -> check("", utimes(name))),
        new Call("truncate", right, () -> check("", C.truncate(path, TEXT.length))),
        new Call("setxattr", right, () -> check("", set(name))),
        new Call("getxattr", right, () -> check("", get(name))),
        new Call("listxattr", right, () -> check("", C.listxattr(path, null, 0))),
        new Call("removexattr", right, () -> remove(name)),
        new Call("mkdir", right, () -> check("", C.mkdir(path, 0755))),
        new Call("rmdir", right, () -> check("", C.rmdir(path))),
        new Call("symlink", right, () -> check("", C.symlink(path("file"), path))),
        new Call("mknod", right, () -> check("", C.mknod(path, Posix.S_IFIFO | 0644, 0))),
        new Call("unlink", right, () -> check("", C.unlink(path))),
        new Call("link", right, () -> linkAndUnlink(name, mine + "-link")),
        new Call("rename", right, () -> moveAway(name, mine)));
  }

  private static void open(String name, int flags) throws Posix.Failed {
    // Without O_NONBLOCK, opening a fifo would wait for its other end.
    check("close", C.close(Posix.open(name, flags | O_NONBLOCK)));
  }

  /** Checks that the file is whole, even if it is being replaced. */
  private static void read(String name) throws Posix.Failed {
    int fd = Posix.open(name, Posix.O_RDONLY);
    try {
      if (!Arrays.equals(Posix.pread(fd, 2 * TEXT.length, 0), TEXT)) {
        throw new AssertionError(name + " is not whole");
      }
    } finally {
      C.close(fd);
    }
  }

  private static int utimes(String name) {
    return C.utimensat(Posix.AT_FDCWD, path(name), Posix.times(1, 2, 3, 4), 0);
  }

  private static int set(String name) {
    return C.setxattr(path(name), XATTR, new byte[1], 1, 0);
  }

  private static long get(String name) {
    return C.getxattr(path(name), XATTR, new byte[9], 9);
  }

  private static void remove(String name) throws Posix.Failed {
    check("", C.removexattr(path(name), XATTR));
  }

  private static void linkAndUnlink(String name, String mine) throws Posix.Failed {
    check("link", C.link(path(name), path(mine)));
    check("unlink", C.unlink(path(mine)));
  }

  private static void moveAway(String name, String mine) throws Posix.Failed {
    check("rename", C.rename(path(name), path(mine)));
    C.unlink(path(mine));
    check("rmdir", C.rmdir(path(mine)));
  }
}
