"""The workloads of fsbench in which three mounts share files. Each counts wrong answers, and goes on after them."""

import ctypes
import http.client
import itertools
import math
import mmap
import multiprocessing
import os
import random
import re
import statistics
import subprocess
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from serving import BLOCK, PATIENCE_S, Job, write_file

FORKING = multiprocessing.get_context("fork")
LINE_BYTES = 100
LOG_MEGABYTE = b"error".ljust(99) + b"\n" + (b"o" * 99 + b"\n") * 9999
# The peers cache attributes for a second. What is missing after that is lost, not late.
SETTLING_S = 1.1
TAIL_LAG_S_MAX = 3
PAGE = """<?php
$top = getenv('TOP');
session_save_path("$top/sessions");
session_id($_GET['user']);
session_start();
if (isset($_SESSION['upload']) && strlen(file_get_contents("$top/uploads/$_SESSION[upload]")) != 50000) echo 'short upload ';
$count = $_SESSION['count'] = ($_SESSION['count'] ?? 0) + 1;
if ($count % 5 == 0) {
    $_SESSION['upload'] = "$_GET[user]-$count";
    file_put_contents("$top/uploads/$_SESSION[upload]", str_repeat('u', 50000));
}
session_write_close();
echo $count;
"""


class Progress(ctypes.Structure):
    """What a background job has done so far. It lies in shared memory."""

    _fields_ = (("count", ctypes.c_long), ("slowest_s", ctypes.c_double))


@contextmanager
def in_background(jobs: list[Job], rate: float) -> Iterator[list[Progress]]:
    """Runs each job at up to `rate` operations a second. The body begins when each has done its first.

    Each gets a process. With threads, every program that we start would close, and so flush, their files.
    """
    progress, ended = [Progress.from_buffer(mmap.mmap(-1, BLOCK)) for _ in jobs], FORKING.Event()

    def work(job: Job, done: Progress) -> None:
        due = 0.0
        while not ended.wait(max(0, due - time.monotonic())):
            before = time.monotonic()
            next(job)
            done.slowest_s = max(done.slowest_s, time.monotonic() - before)
            due = (due if done.count else time.monotonic()) + 1 / rate
            done.count += 1

    children = [FORKING.Process(target=work, args=pair, daemon=True) for pair in zip(jobs, progress, strict=True)]
    with ExitStack() as cleanup:
        for child in children:
            child.start()
            cleanup.callback(child.join, PATIENCE_S)
            cleanup.callback(child.kill)
        while any(child.is_alive() and not done.count for child, done in zip(children, progress, strict=True)):
            time.sleep(0.002)
        yield progress
        ended.set()
        for child in children:
            child.join(PATIENCE_S)
            if child.exitcode != 0:
                raise OSError("a writer has failed or hangs")


def line(number: int) -> bytes:
    return b"%099d\n" % number


def wrong_lines(text: bytes, written: list[bytes]) -> int:
    """The lines that are missing, or those that do not belong there, whichever are more."""
    found, expected = Counter(text.splitlines(keepends=True)), Counter(written)
    return max(sum((expected - found).values()), sum((found - expected).values()))


def differs(path: Path, expected: bytes) -> bool:
    try:
        with path.open("rb", 0) as file:
            return file.read(len(expected) + 1) != expected
    except FileNotFoundError:
        return True


def open_and_append(path: Path, numbers: Iterator[int]) -> Job:
    for number in numbers:
        with path.open("ab", 0) as log:
            log.write(line(number))
        yield None


def append(paths: list[Path], first: int = 0) -> Job:
    logs = [os.open(path, os.O_WRONLY | os.O_APPEND) for path in paths]
    for number in itertools.count(first):
        yield [os.write(log, line(number)) for log in logs]


def overwrites(megabytes: int) -> Iterator[tuple[bytes, int]]:
    """Lines with their offsets, which are the same in each call. They spare the lines that grep looks for."""
    chance = random.Random(7)
    for number in itertools.count():
        yield line(number), chance.randrange(megabytes) * len(LOG_MEGABYTE) + chance.randrange(LINE_BYTES, len(LOG_MEGABYTE), LINE_BYTES)


def overwrite(path: Path, megabytes: int) -> Job:
    fd = os.open(path, os.O_WRONLY)
    for text, offset in overwrites(megabytes):
        yield os.pwrite(fd, text, offset)


def start_php(site: str, top: Path, cleanup: ExitStack) -> int:
    """Returns the port of a new web server that keeps its sessions and uploads below `top`."""
    command = ["php", "-n", "-q", "-d", "log_errors=0", "-d", "session.gc_divisor=100", "-S", "127.0.0.1:0", "-t", site]
    server = cleanup.enter_context(subprocess.Popen(command, env=os.environ | {"TOP": str(top)}, stderr=subprocess.PIPE, text=True))
    cleanup.callback(server.kill)
    greeting = server.stderr.readline() if server.stderr else ""
    if not (address := re.search(r"127\.0\.0\.1:(\d+)\) started", greeting)):
        raise OSError(f"PHP has not started: {greeting}")
    return int(address[1])


def browse(deadline: float, port: int) -> list[tuple[int, bytes]]:
    """Returns the user and the page of each request."""
    pages: list[tuple[int, bytes]] = []
    while not pages or time.monotonic() < deadline:
        user, connection = random.randrange(20), http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)
        connection.request("GET", f"/?user=user{user}")
        pages.append((user, connection.getresponse().read()))
    return pages


def sample(top: Path, number: int) -> tuple[Path, bytes]:
    return top / str(number // 500) / str(number), b"%08d" % number * (BLOCK // 8)


def load(top: Path, numbers: list[int]) -> Counter[str]:
    """Reads samples. Before every tenth, asks the kernel whether it is in the page cache."""
    seen: Counter[str] = Counter()
    mincore, resident = ctypes.CDLL(None).mincore, ctypes.create_string_buffer(1)
    for number in numbers:
        path, expected = sample(top, number)
        with path.open("rb", 0) as file:
            if number % 10 == 0:
                seen["probed"] += 1
                # A file that is too short cannot be mapped. It counts as wrong below.
                with suppress(ValueError), mmap.mmap(file.fileno(), BLOCK, access=mmap.ACCESS_COPY) as page:
                    failed = mincore(ctypes.byref(ctypes.c_char.from_buffer(page)), ctypes.c_size_t(BLOCK), resident)
                    seen["cached"] += not failed and resident.raw[0] & 1
            seen["wrong"] += file.read(2 * BLOCK) != expected
    return seen


def put(path: Path, content: bytes) -> None:
    if not path.parent.exists():
        path.parent.mkdir(parents=True)
    path.write_bytes(content)


@dataclass
class Row:
    """One figure while it is measured."""

    name: str
    operations: float = 0


@dataclass
class Sharing:
    """Each public method is a workload. `mounts` are three views of one directory, and the other fields are those of fsbench."""

    mounts: list[Path]
    scale: float
    counters: Callable[[], list[float]]
    note: Callable[[str, float, float, list[float]], None]
    drop_caches: Callable[[], None]
    wrong: dict[str, int]

    def _scaled(self, count: int) -> int:
        return math.ceil(count * self.scale)

    @contextmanager
    def _timed(self, name: str, operations: float = 0) -> Iterator[Row]:
        row, before, begun = Row(name, operations), self.counters(), time.monotonic()
        yield row
        self.note(name, row.operations / (time.monotonic() - begun), row.operations or 1, before)

    @contextmanager
    def _watching(self, name: str, *writers: Progress) -> Iterator[Row]:
        with self._timed(name) as row:
            earlier = sum(writer.count for writer in writers)
            yield row
            row.operations = sum(writer.count for writer in writers) - earlier

    def _grep(self, name: str, path: Path, megabytes: int, cleanup: ExitStack) -> None:
        """If grep is too slow, the bytes that it has read so far count. A starved read may end only after the writer, and so does grep."""
        with self._timed(name) as row:
            log = cleanup.enter_context(path.open("rb", 0))
            grep = cleanup.enter_context(subprocess.Popen(["grep", "-ac", "error"], stdin=log, stdout=subprocess.PIPE))
            with suppress(subprocess.TimeoutExpired):
                self.wrong[name] = int(grep.communicate(timeout=self._scaled(16))[0] != b"%d\n" % megabytes)
            grep.kill()
            # lseek would wait for that read.
            row.operations = int(Path(f"/proc/self/fdinfo/{log.fileno()}").read_text().split()[1]) / 1e6

    def web_farm(self) -> None:
        """Six PHP servers count the requests of 20 users in session files. Every fifth request stores an upload."""
        (self.mounts[0] / "uploads").mkdir()
        for number in range(min(300, self._scaled(1500))):
            put(self.mounts[0] / f"sessions/sess_idle{number}", b"count|i:1;")
        with tempfile.TemporaryDirectory(prefix="lockstep-site-") as site, ThreadPoolExecutor(6) as browsers, ExitStack() as servers:
            Path(site, "index.php").write_text(PAGE)
            ports = [start_php(site, top, servers) for top in self.mounts * 2]
            time.sleep(SETTLING_S)
            with self._timed("web_farm requests/s") as row:
                pages = list(itertools.chain(*browsers.map(partial(browse, time.monotonic() + 20 * self.scale), ports)))
                row.operations = len(pages)
        # A user who gets the same number twice has lost a count.
        self.wrong[row.name] = len(pages) - len({(user, page) for user, page in pages if page.isdigit()})

    def shared_log(self) -> None:
        """Writers open one log, append a line and close it: six at 50 lines a second each, then ten without a pause."""
        logs = {}
        for unit, count, rate in (("lines/s of 300", 6, 50), ("lines/s", 10, math.inf)):
            path, before = self.mounts[0] / f"log{count}", self.counters()
            path.touch()
            jobs = [open_and_append(self.mounts[i % 3] / path.name, itertools.count(i, count)) for i in range(count)]
            with in_background(jobs, rate) as writers, self._watching(f"shared_log {count} writers {unit}", *writers) as row:
                time.sleep(12 * self.scale)
            slowest_s = max(writer.slowest_s for writer in writers)
            self.note(f"shared_log {count} writers, 1 s/slowest", 1 / slowest_s, row.operations or 1, before)
            logs[row.name] = path, [line(i + count * turn) for i, writer in enumerate(writers) for turn in range(writer.count)]
        time.sleep(SETTLING_S)
        for name, (path, written) in logs.items():
            self.wrong[name] = wrong_lines(path.read_bytes(), written)

    def live_log(self) -> None:
        """One mount adds 500 lines a second to a large log. The others follow it with four `tail -f`, and then one runs grep."""
        first, second, third = (top / "log" for top in self.mounts)
        megabytes = self._scaled(500)
        write_file(first, LOG_MEGABYTE, megabytes)
        self.drop_caches()
        with ExitStack() as readers:
            self._grep("live_log grep at rest MB/s", third, megabytes, readers)
        self.drop_caches()
        with tempfile.TemporaryDirectory(prefix="lockstep-tails-") as scratch, ExitStack() as readers:
            screens = {Path(scratch, str(i)): path for i, path in enumerate([second, third] * 2)}
            for screen, path in screens.items():
                with screen.open("wb") as output:
                    tail = subprocess.Popen(["tail", "-c", f"+{megabytes * len(LOG_MEGABYTE) + 1}", "-f", path], stdout=output)
                readers.callback(readers.enter_context(tail).kill)
            with in_background([append([first])], 500) as (early,), self._watching("live_log beside tail lines/s of 500", early) as row:
                time.sleep(10 * self.scale)
            # A new writer has no backlog, with which it could exceed its rate.
            with in_background([append([first], early.count)], 500) as (late,), self._watching("live_log beside grep lines/s of 500", late):
                self._grep("live_log grep MB/s", second, megabytes, readers)
            written, deadline = [line(number) for number in range(early.count + late.count)], time.monotonic() + TAIL_LAG_S_MAX
            while time.monotonic() < deadline and any(screen.stat().st_size < LINE_BYTES * len(written) for screen in screens):
                time.sleep(0.05)
            self.wrong[row.name] = max(wrong_lines(screen.read_bytes(), written) for screen in screens)

    def live_file(self) -> None:
        """One mount overwrites 500 random lines of a large file each second, while another runs grep in it."""
        first, second, third = (top / "file" for top in self.mounts)
        megabytes = self._scaled(500)
        write_file(first, LOG_MEGABYTE, megabytes)
        self.drop_caches()
        with (
            ExitStack() as readers,
            in_background([overwrite(first, megabytes)], 500) as (writer,),
            self._watching("live_file writes/s of 500", writer) as row,
        ):
            self._grep("live_file grep MB/s", second, megabytes, readers)
        written = {offset: text for text, offset in itertools.islice(overwrites(megabytes), writer.count)}
        with third.open("rb", 0) as file:
            self.wrong[row.name] = sum(os.pread(file.fileno(), LINE_BYTES, offset) != text for offset, text in sorted(written.items()))

    def live_listing(self) -> None:
        """Runs `ls -l` on 100 logs, to which another mount appends twice a second. A size from before the call is wrong."""
        name, logs = "live_listing ls -l files/s", [self.mounts[0] / str(number) for number in range(100)]
        for log in logs:
            log.touch()
        times_s, before, self.wrong[name] = [], self.counters(), 0
        with in_background([append(logs)], 2) as (writer,):
            for _ in range(self._scaled(10)):
                time.sleep(SETTLING_S)
                size_min, begun = writer.count * LINE_BYTES, time.monotonic()
                listing = subprocess.run(["ls", "-ln", "--block-size=1", self.mounts[1]], capture_output=True, check=True).stdout
                times_s.append(time.monotonic() - begun)
                self.wrong[name] += len(logs) - sum(int(entry.split()[4]) >= size_min for entry in listing.splitlines()[1:])
        self.note(name, len(logs) / statistics.median(times_s), len(logs) * len(times_s), before)

    def mkdir_lock(self) -> None:
        """Two jobs fail to make a lock directory, which another mount then removes. Times a read of an unrelated file beside it."""
        name, (first, second, _) = "mkdir_lock read beside it, 1 s/slowest", self.mounts
        put(first / "config", b"x")
        times_s, before, self.wrong[name] = [], self.counters(), 0
        for _ in range(self._scaled(15)):
            (first / "lock").mkdir()
            time.sleep(0.3)
            self.wrong[name] += differs(second / "config", b"x")
            jobs = [subprocess.Popen(["mkdir", second / "lock"], stderr=subprocess.DEVNULL) for _ in range(2)]
            self.wrong[name] += sum(job.wait() == 0 for job in jobs)
            (first / "lock").rmdir()
            begun = time.monotonic()
            self.wrong[name] += differs(second / "config", b"x")
            times_s.append(time.monotonic() - begun)
        self.note(name, 1 / max(times_s), len(times_s), before)

    def epochs(self) -> None:
        """Four loaders read unchanged files of another mount in random order, and again after 7 s."""
        numbers, chance = list(range(self._scaled(24000))), random.Random(7)
        for number in numbers:
            put(*sample(self.mounts[0], number))
        self.drop_caches()
        for epoch, pause_s in (("first", 0), ("second", 7)):
            time.sleep(pause_s)
            chance.shuffle(numbers)
            before = self.counters()
            with self._timed(f"epochs {epoch} files/s", len(numbers)) as row, ThreadPoolExecutor(4) as loaders:
                seen = sum(loaders.map(partial(load, self.mounts[1]), [numbers[i::4] for i in range(4)]), Counter[str]())
            self.wrong[row.name] = seen["wrong"]
        self.note("epochs second, % in the page cache", 100 * seen["cached"] / seen["probed"], len(numbers), before)

    def copies(self) -> None:
        """Copies small files from a local directory in three ways. Another mount then compares them."""
        chance = random.Random(7)
        files = {f"{number // 20}/{number}": chance.randbytes(BLOCK) for number in range(self._scaled(1000))}
        with tempfile.TemporaryDirectory(prefix="lockstep-copies-") as source:
            for name, content in files.items():
                put(Path(source, name), content)
            for command in ("cp -a", "rsync -a --inplace", "rsync -a"):
                with self._timed(f"copies {command} files/s", len(files)) as row:
                    subprocess.run([*command.split(), f"{source}/.", self.mounts[0] / command], capture_output=True, check=True)
                self.wrong[row.name] = sum(differs(self.mounts[1] / command / name, content) for name, content in files.items())

    def hot_tree(self) -> None:
        """Uses the same 200 files again and again, five directories deep, as an interpreter does. Another mount wrote them."""
        names, content = [f"site/vendor/p{number // 50}/src/lib/f{number}.php" for number in range(200)], b"x" * 3000
        for name in names:
            put(self.mounts[0] / name, content)
        # Lockstep caches less in a directory that has just changed.
        time.sleep(8)
        paths = [self.mounts[1] / name for name in names]
        calls: dict[str, Callable[[Path], bool]] = {
            "stat": lambda path: path.stat().st_size != len(content),
            "absent name": lambda path: path.with_suffix(".gz").exists(),
            "open, read, close": lambda path: differs(path, content),
        }
        for title, is_wrong in calls.items():
            wrong = sum(map(is_wrong, paths))
            with self._timed(f"hot_tree {title} /s") as row:
                deadline = time.monotonic() + 4 * self.scale
                while time.monotonic() < deadline:
                    wrong += sum(map(is_wrong, paths))
                    row.operations += len(paths)
            self.wrong[row.name] = wrong


WORKLOADS = ["web_farm", "shared_log", "live_log", "live_file", "live_listing", "mkdir_lock", "epochs", "copies", "hot_tree"]
