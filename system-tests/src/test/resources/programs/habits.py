"""habits.py SCENE A B [ARGUMENT]: what Linux's programs assume of a filesystem, on one new directory as two mounts show it.

If MEANWHILE is set, some scenes run that shell command at their critical moment.
"""

import ctypes
import errno
import fcntl
import itertools
import mmap
import multiprocessing
import os
import shutil
import signal
import sqlite3
import stat
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

# Longer than the master keeps a file without a name, and its pause between two batches.
REAPED_SECONDS = 8
PATIENCE_SECONDS = 240


def meanwhile() -> None:
    subprocess.run(os.environ.get("MEANWHILE", "true"), shell=True, check=True)


def until(what: str, holds: Callable[[], bool]) -> None:
    end = time.monotonic() + PATIENCE_SECONDS
    while not holds():
        assert time.monotonic() < end, f"not in time: {what}"
        time.sleep(0.2)


def store_and_truncate(journal: Path) -> None:
    file = os.open(journal, os.O_RDWR)
    pages = mmap.mmap(file, 0)
    for count in itertools.count(1):
        try:
            pages[:8] = struct.pack("q", count)
            pages[(1 + count % 255) << 12] = count % 256
            os.ftruncate(file, (1 << 20) + count % 2)
            time.sleep(0.005)
        except OSError:
            # A killed mount reports the writes that it had not sent.
            if "MEANWHILE" not in os.environ:
                raise


def sync_fails(file: int) -> bool:
    try:
        os.fsync(file)
    except OSError:
        return True
    return False


def truncating(a: Path, b: Path, log: str) -> None:
    """One mount stores into a mapping and truncates, as journald does, while the other reads."""

    def late_drops() -> int:
        # Not those of a takeover, which has no session yet to write changed pages back (P17).
        return Path(log).read_text().count("KernelPages the kernel still keeps pages")

    def entry() -> int:
        return int(struct.unpack_from("q", (b / "journal").read_bytes())[0])

    def start_writer() -> multiprocessing.Process:
        new = multiprocessing.Process(target=store_and_truncate, args=(a / "journal",), daemon=True)
        new.start()
        return new

    (a / "journal").write_bytes(bytes(1 << 20))
    writer = start_writer()
    until("a first entry", lambda: entry() > 0)
    meanwhile()
    before, seen, longest = late_drops(), set(), 0.0
    while len(seen) < 12:
        began = time.monotonic()
        seen.add(entry())
        longest = max(longest, time.monotonic() - began)
        assert late_drops() == before, "the lease has moved with pages cached"
        if not writer.is_alive():
            # Writes that a killed mount had not sent lock the mapping out, until a sync (P45).
            assert writer.exitcode == -signal.SIGBUS, f"the writer ended with {writer.exitcode}"
            with (a / "journal").open("rb") as file:
                assert sync_fails(file.fileno()), "the writer got SIGBUS without a loss"
            writer = start_writer()
        time.sleep(0.1)
    writer.kill()
    writer.join()
    print(round(longest * 1000))


def starting(a: Path, b: Path, member: str) -> None:
    """A program with unsent writes starts a child, whose execve(2) waits for a paused member."""
    file = os.open(a / "unsent", os.O_WRONLY | os.O_CREAT)
    os.write(file, b"first ")
    os.fsync(file)
    meanwhile()
    os.kill(int(member), signal.SIGSTOP)
    try:
        child = os.fork()
        if child == 0:
            os.write(file, b"second")
            os.execv("/bin/true", ["true"])
        # The mount asks for the fate of a caller after half a second.
        time.sleep(2)
        assert os.waitpid(child, os.WNOHANG) == (0, 0), "INCONCLUSIVE: the child has not waited"
    finally:
        os.kill(int(member), signal.SIGCONT)
    until("the child ends", lambda: os.waitpid(child, os.WNOHANG)[0] != 0)
    os.close(file)
    assert (b / "unsent").read_bytes() == b"first second"


def bound(a: Path, b: Path, _: str) -> None:
    """Roots of bind mounts and an open fifo lose their names. Needs a mount namespace of its own."""
    names = ["here", "there", "directory"]
    with tempfile.TemporaryDirectory() as top:
        local = Path(top)
        for place in a, local:
            (place / "directory").mkdir()
            (place / "here").write_text("port 80")
            (place / "there").write_text("port 80")
        os.mkfifo(a / "fifo")
        fifo = os.open(a / "fifo", os.O_RDWR)
        for name in names:
            subprocess.run(["mount", "--bind", a / name, local / name], check=True)
        try:
            # As root, the mount reads the tables of all namespaces once a second.
            time.sleep(3)
            subprocess.run(["sed", "-i", "s/80/81/", a / "here", b / "there"], check=True)
            (b / "fifo").unlink()
            (b / "directory").rmdir()
            meanwhile()
            time.sleep(REAPED_SECONDS)
            assert [(local / name).read_text() for name in names[:2]] == ["port 80"] * 2
            assert not list((local / "directory").iterdir())
            assert stat.S_ISFIFO(os.fstat(fifo).st_mode)
        finally:
            subprocess.run(["umount", *(local / name for name in names)], check=True)


def listed(directory: int) -> list[tuple[str, int]]:
    """The names from the descriptor's position on, each with the offset behind it."""
    buffer, found = ctypes.create_string_buffer(4096), []
    while (size := ctypes.CDLL(None).getdents64(directory, buffer, len(buffer))) > 0:
        start = 0
        while start < size:
            _, offset, length = struct.unpack_from("QqH", buffer, start)
            found.append((ctypes.string_at(ctypes.addressof(buffer) + start + 19).decode(), offset))
            start += length
    return found


def offsets(a: Path, b: Path, _: str) -> None:
    """Positions in a listing fit into the 32 bits of an old program, and hold in any open."""
    for number in range(300):
        (a / str(number)).touch()
    entries = listed(os.open(a, os.O_RDONLY))
    assert len(entries) == 302 and all(0 < offset < 1 << 31 for _, offset in entries), entries
    for index in 0, 1, 5, 200, 301:
        again = os.open(b, os.O_RDONLY)
        os.lseek(again, entries[index][1], os.SEEK_SET)
        assert listed(again) == entries[index + 1 :], index


def holder(file: Path) -> tuple[int, int]:
    with file.open("r+b") as opened:
        found = fcntl.fcntl(opened, fcntl.F_GETLK, struct.pack("hhqqi", fcntl.F_WRLCK, 0, 0, 0, 0))
    kind, *_, process = struct.unpack("hhqqi", found)
    return kind, process


def holders(a: Path, b: Path, _: str) -> None:
    """F_GETLK names a process only on its own mount."""
    with (a / "locked").open("wb") as file, multiprocessing.Pool(1) as other:
        fcntl.lockf(file, fcntl.LOCK_EX)
        found = other.map(holder, [a / "locked", b / "locked"])
    assert found == [(fcntl.F_WRLCK, os.getpid()), (fcntl.F_WRLCK, 0)], found


def writes_so_far() -> int:
    return int(Path("/proc/self/io").read_text().split("syscw:")[1].split()[0])


def buffers(a: Path, b: Path, _: str) -> None:
    """Python takes the size of its buffer from st_blksize."""
    before = writes_so_far()
    with (a / "lines").open("w") as file:
        file.writelines("x" * 63 + "\n" for _ in range(1 << 16))
    assert writes_so_far() - before < 80
    assert [os.stat(b / "lines").st_blksize, os.stat(b).st_blksize, os.statvfs(b).f_bsize] == [1 << 16, 4096, 4096]


def side_by_side(work: Callable[..., None], *arguments: tuple) -> None:
    children = [multiprocessing.Process(target=work, args=each) for each in arguments]
    for child in children:
        child.start()
    for child in children:
        child.join()
    assert [child.exitcode for child in children] == [0] * len(children)


def mapped(path: Path) -> mmap.mmap:
    file = os.open(path, os.O_RDWR)
    # Pages that read(2) has fetched are mapped without a request.
    os.pread(file, 1, 0)
    return mmap.mmap(file, 0)


def count_in_place(path: Path, own: int, turns: int) -> None:
    """Raises a counter in each page until it has seen the other mount's counter change so often. The kernel keeps writing back."""
    pages = mapped(path)
    file = os.open(path, os.O_RDWR)
    begin_write_back = ctypes.CDLL(None).sync_file_range
    counters = memoryview(pages).cast("q")
    count, seen = 0, set()
    while len(seen) <= turns and not counters[2]:
        for at in range(own, len(counters), 512):
            assert counters[at] == count, f"{counters[at]} at {at}, after a store of {count}"
            counters[at] += 1
        count += 1
        seen.add(counters[1 - own])
        if count % 2:
            begin_write_back(file, ctypes.c_long(0), ctypes.c_long(0), 2)
    counters[2] = 1
    pages.flush()


def storing(a: Path, b: Path, mebibytes: str) -> None:
    """Two mounts change other bytes of the same pages: in turns, at once, and after more stores than one second writes back."""
    (a / "turns").write_bytes(bytes(4096))
    one, two = mapped(a / "turns"), mapped(b / "turns")
    for count in range(1, 6):
        assert one[0] == two[0] == one[0] == count - 1
        one[0], two[2000] = count, count
    assert [(d / "turns").read_bytes()[:2001:2000] for d in (a, b)] == [b"\5\5"] * 2

    (a / "raced").write_bytes(bytes(3 << 12))
    side_by_side(count_in_place, (a / "raced", 0, 15), (b / "raced", 1, 15))

    pages = int(mebibytes) << 8
    (a / "large").write_bytes(bytes(pages << 12))
    one, two = mapped(a / "large"), mapped(b / "large")
    one[::4096] = b"a" * pages
    two[-1] = ord("b")
    assert two[::4096] == b"a" * pages
    assert one[-1] == ord("b")


def outliving(a: Path, b: Path, _: str) -> None:
    """A mount is killed while the kernel has stores of two files, and another mount changes one of them in the pause."""
    for name in ("alone", "shared"):
        (a / name).write_bytes(b"..")
        subprocess.run(["sync", a / name], check=True)
    other = os.open(b / "shared", os.O_WRONLY | os.O_SYNC)
    alone, shared = mapped(a / "alone"), mapped(a / "shared")
    alone[0] = shared[0] = ord("a")
    meanwhile()
    os.pwrite(other, b"b", 1)
    alone.flush()
    assert (b / "alone").read_bytes() == b"a."
    try:
        # On a busy machine, the store may have arrived before the kill.
        shared.flush()
        expected = b"ab"
    except OSError:
        expected = b".b"
    assert (b / "shared").read_bytes() == expected


def connect(path: Path) -> sqlite3.Connection:
    return sqlite3.connect(path, timeout=PATIENCE_SECONDS, isolation_level=None)


def insert_and_count(path: Path, commits: int) -> None:
    database = connect(path)
    for count in range(1, commits + 1):
        database.execute("insert into rows values (?)", (os.getpid(),))
        assert database.execute("select count(*) from rows where writer = ?", (os.getpid(),)).fetchone() == (count,)
        time.sleep(0.01)


def committing(a: Path, b: Path, commits: str) -> None:
    """In WAL mode, the processes of SQLite share an index through a mapping."""
    first = connect(a / "db")
    first.executescript("pragma journal_mode=wal; create table rows(writer); create index writers on rows(writer)")
    second = connect(b / "db")
    for count, database in enumerate([first, second] * 5):
        assert database.execute("select count(*) from rows").fetchone() == (count,)
        database.execute("insert into rows values (0)")
    first.close()
    second.close()
    side_by_side(insert_and_count, *[(d / "db", int(commits)) for d in (a, b, b)])
    last = connect(a / "db")
    assert last.execute("select count(*) from rows").fetchone() == (10 + 3 * int(commits),)
    assert last.execute("pragma integrity_check").fetchone() == ("ok",)


def querying(a: Path, b: Path, queries: str) -> None:
    """Two mounts only read databases, in turns. Each query goes beyond the cache of SQLite, and in WAL mode to the log."""
    for mode in "delete", "wal":
        first = connect(a / mode)
        first.executescript(f"pragma journal_mode={mode}; create table rows(text)")
        first.execute("insert into rows values (zeroblob(200000))")
        readers = [first, connect(b / mode)]
        for database in readers:
            database.execute("pragma cache_size=1")
        for database in readers * int(queries):
            assert database.execute("select length(hex(text)) from rows").fetchone() == (400000,)


def append_lines(path: Path, writer: int, flags: int, count: int) -> None:
    """The lines have 16 bytes, because the kernel splits a write at the end of a page."""
    file = os.open(path, flags)
    for number in range(count):
        os.pwritev(file, [b"%7d" % writer, b"%8d\n" % number], 0, os.RWF_APPEND)
        time.sleep(number % 3 / 5000)


def appending(a: Path, b: Path, count: str) -> None:
    """The kernel does not pass RWF_APPEND on. Without the flag, a write at the end that it knows stays there."""
    (a / "turns").touch()
    for flags in os.O_WRONLY, os.O_RDWR, os.O_RDWR | os.O_DIRECT:
        files = [os.open(d / "turns", flags | os.O_TRUNC) for d in (a, b)]
        lines = [b"%d\n" % number * 999 for number in range(8)]
        for file, line in zip(itertools.cycle(files), lines):
            os.pwritev(file, [line], 0, os.RWF_APPEND)
        assert [(d / "turns").read_bytes() for d in (a, b)] == [b"".join(lines)] * 2
        os.pwritev(files[1], [b"new"], 0, os.RWF_APPEND)
        os.pwritev(files[0], [b"N"], len(b"".join(lines)), os.RWF_DSYNC)
        assert (b / "turns").read_bytes() == b"".join(lines) + b"New"

    (a / "raced").touch()
    writers = [(a, os.O_WRONLY), (b, os.O_WRONLY), (b, os.O_RDWR)]
    side_by_side(append_lines, *[(d / "raced", writer, flags, int(count)) for writer, (d, flags) in enumerate(writers)])
    found = [tuple(map(int, line.split())) for line in (a / "raced").read_bytes().splitlines()]
    assert sorted(found, key=lambda line: line[0]) == list(itertools.product(range(3), range(int(count))))


def is_busy(call: Callable[[], object]) -> bool:
    try:
        call()
    except OSError as error:
        if error.errno != errno.ETXTBSY:
            raise
        return True
    return False


def running(a: Path, b: Path, _: str) -> None:
    """A program that runs on one mount cannot be changed on the other, and one that is being changed cannot run."""
    shutil.copy("/bin/cat", b / "cat")
    with subprocess.Popen([a / "cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as cat:
        # This takes the exclusive lease, under which an open needs no message.
        os.utime(b / "cat")
        assert is_busy(lambda: shutil.copy("/bin/true", b / "cat"))
        meanwhile()
        os.listdir(a)
        assert is_busy(lambda: os.truncate(b / "cat", 0))
        assert cat.communicate(b"alive") == (b"alive", None)
    with (b / "cat").open("r+b"):
        assert is_busy(lambda: subprocess.run([a / "cat"], stdin=subprocess.DEVNULL, check=True))
    shutil.copy("/bin/true", b / "cat")
    subprocess.run([a / "cat", "absent"], check=True)


if __name__ == "__main__":
    scene, one, two, argument = (sys.argv[1:] + [""])[:4]
    Path(one).mkdir()
    globals()[scene](Path(one), Path(two), argument)
