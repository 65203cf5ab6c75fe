"""lost-writes.py SCENE FILE BALLAST: the programs of LostWritesIT. BALLAST is on the volume's only disk."""

import contextlib
import errno
import fcntl
import mmap
import os
import signal
import sqlite3
import subprocess
import sys
import time
from pathlib import Path

SCENE, FILE, BALLAST = sys.argv[1:]
PAGE = mmap.PAGESIZE
OLD = b"o" * PAGE


def error(call, *words):
    """Returns the errno of a call, or 0."""
    try:
        call(*words)
    except OSError as e:
        return e.errno
    return 0


def until(condition):
    deadline = time.monotonic() + 180
    while not condition():
        assert time.monotonic() < deadline, "gave up waiting"
        time.sleep(0.1)


def has_room():
    probe = os.open(FILE + ".probe", os.O_CREAT | os.O_WRONLY | os.O_DSYNC)
    try:
        return error(os.write, probe, OLD) == 0
    finally:
        os.close(probe)
        Path(FILE + ".probe").unlink()


def fill():
    disk = os.statvfs(Path(BALLAST).parent)
    with Path(BALLAST).open("wb") as ballast:
        os.posix_fallocate(ballast.fileno(), 0, disk.f_bavail * disk.f_frsize - (1 << 20))
    until(lambda: not has_room())


def make_room():
    Path(BALLAST).unlink()
    until(has_room)


def create():
    until(has_room)
    fd = os.open(FILE, os.O_CREAT | os.O_RDWR)
    os.write(fd, OLD)
    os.fsync(fd)
    return fd


def lose(fd):
    """Appends a page while the disk is full. A child's end then takes the early report."""
    fill()
    assert os.pwrite(fd, b"n" * PAGE, PAGE) == PAGE
    subprocess.run(["true"], check=True)
    until(lambda: Path(FILE).stat().st_size == PAGE)
    make_room()


def assert_locked_out(fd):
    assert error(os.pread, fd, 10, 0) == errno.EIO, "old bytes"
    assert error(os.pread, fd, 10, PAGE) == errno.EIO
    assert error(os.lseek, fd, 0, os.SEEK_END) == errno.EIO


def children():
    fd = create()
    lose(fd)
    os.close(os.dup(fd))
    os.pwrite(fd, b"o", 0)
    assert error(os.fsync, fd) == errno.ENOSPC
    os.fsync(fd)
    assert os.pread(fd, 2 * PAGE, 0) == OLD


def pages():
    fd = create()
    early = os.open(FILE, os.O_RDONLY)
    lose(fd)
    assert Path(FILE).read_bytes() == OLD
    assert_locked_out(fd)
    error(os.pread, early, 10, 0)
    assert_locked_out(fd)

    os.close(fd)
    until(lambda: error(os.pread, early, 10, 0) == 0)
    with Path(FILE).open("ab") as appender:
        appender.write(b"a")
    assert os.pread(early, 10, 0) == OLD[:10]
    fd = os.open(FILE, os.O_RDWR)
    assert_locked_out(fd)
    assert error(os.fsync, fd) == errno.ENOSPC


def emptied():
    fd = create()
    lose(fd)
    os.close(fd)
    fd = os.open(FILE, os.O_RDWR | os.O_TRUNC)
    os.write(fd, b"anew")
    assert os.pread(fd, 10, 0) == b"anew"
    os.fsync(fd)


def rollback():
    """SQLite reads its journal back to undo a transaction whose fsync has failed."""
    until(has_room)
    db = sqlite3.connect(FILE, isolation_level=None)
    db.executescript("create table t (n); insert into t values (1)")
    fill()
    try:
        db.execute("update t set n = 2")
        raise AssertionError("the disk is not full")
    except sqlite3.OperationalError as e:
        told_by_write = "is full" in str(e)
        make_room()
    assert db.execute("select n from t").fetchall() == [(1,)], "not undone"
    if told_by_write:
        # No fsync has reported the loss yet, so the next one does.
        with contextlib.suppress(sqlite3.OperationalError):
            db.execute("update t set n = n + 1")
            db.execute("update t set n = n - 1")
    db.execute("update t set n = n + 10")
    assert sqlite3.connect(FILE).execute("select n from t").fetchall() == [(11,)]


def journal():
    """SQLite reuses a journal that was lost, and that nothing has synced."""
    until(has_room)
    db = sqlite3.connect(FILE, isolation_level=None)
    db.execute("create table t (n)")
    fill()
    left = os.open(FILE + "-journal", os.O_CREAT | os.O_WRONLY)
    # The kernel splits a write from untouched memory, and would turn the report of an early part into a short count.
    assert os.write(left, b"\0" * 100_000) == 100_000
    assert (told := error(os.close, left)) == errno.ENOSPC, told
    make_room()
    with contextlib.suppress(sqlite3.OperationalError):
        db.execute("insert into t values (1)")
    db.execute("insert into t values (2)")
    assert db.execute("select n from t").fetchall() == [(2,)]


def die():
    os.kill(os.getpid(), signal.SIGKILL)


def lock(path):
    fcntl.lockf(os.open(path + ".lock", os.O_CREAT | os.O_RDWR), fcntl.LOCK_EX)


def read_after(name, *, flags=0, first=lambda _: None, last=lambda _: None):
    """A child loses a write and ends. Returns the errno of the next program's read."""
    path = f"{FILE}.{name}"
    Path(path).write_bytes(OLD)
    if (child := os.fork()) == 0:
        first(path)
        fd = os.open(path, os.O_RDWR)
        os.fsync(fd)
        # As MySQL does. The mount buffers these writes, so a full disk can lose them.
        fcntl.fcntl(fd, fcntl.F_SETFL, flags)
        fill()
        os.pwrite(fd, mmap.mmap(-1, PAGE), PAGE)
        last(path)
        os._exit(0)
    os.waitpid(child, 0)
    make_room()
    fd = os.open(path, os.O_RDWR)
    answer = error(os.pread, fd, 10, 0)
    assert error(os.fsync, fd) == errno.ENOSPC, name
    return answer


def recovery():
    """The recovery of a direct writer, or of one that has crashed, gets the old bytes. After an exit, nobody does."""
    assert read_after("exit", first=lock) == errno.EIO, "exit"
    assert read_after("crash", last=lambda _: die()) == 0, "crash"
    assert read_after("direct", flags=os.O_DIRECT) == 0, "direct"
    Path(FILE + ".shared").touch()
    other = os.open(FILE + ".shared", os.O_RDWR | os.O_APPEND)
    assert read_after("shared", first=lambda _: os.close(other), last=lambda _: die()) == errno.EIO, "another process lives"


def hidden():
    """The mount cannot see this program. The kernel closes the lower descriptor first."""
    assert read_after("exit") == errno.EIO, "exit"
    assert read_after("lower", first=lock) == 0, "lock"
    assert read_after("higher", last=lock) == 0, "lock"


def crash():
    """Leaves a write that the daemon has, and has not synced."""
    os.pwrite(create(), b"n", 0)
    die()


def recovered():
    fd = os.open(FILE, os.O_RDWR)
    assert error(os.pread, fd, 10, 0) == 0, "locked out"
    print("lost" if error(os.fsync, fd) else "kept")


def free():
    fd = os.open(FILE, os.O_RDWR)
    assert os.pread(fd, 2 * PAGE, 0) == OLD
    os.fsync(fd)


{
    "children": children,
    "pages": pages,
    "emptied": emptied,
    "lose": lambda: lose(create()),
    "locked": lambda: assert_locked_out(os.open(FILE, os.O_RDWR)),
    "rollback": rollback,
    "journal": journal,
    "recovery": recovery,
    "hidden": hidden,
    "crash": crash,
    "recovered": recovered,
    "free": free,
}[SCENE]()
