"""The workloads of fsbench that resemble a server: a disk image, PostgreSQL, streams, and many writers of small files."""

import itertools
import math
import mmap
import multiprocessing
import os
import random
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from functools import partial
from multiprocessing.connection import Connection
from pathlib import Path

BLOCK, MIB = 4096, 1 << 20
# MooseFS reads this much from its disk for one block, so a second read nearby would be cached.
STRIDE = 64 << 10
PATIENCE_S = 120

# Does one operation for each of its items.
Job = Iterator[object]


@dataclass
class Timing:
    """The operations of a group of jobs that ran side by side."""

    latencies_s: list[float] = field(default_factory=list)
    seconds: float = 0

    def add(self, jobs: list[list[float]]) -> None:
        self.latencies_s += itertools.chain(*jobs)
        self.seconds += sum(itertools.chain(*jobs)) / len(jobs)

    def p99_s(self) -> float:
        return sorted(self.latencies_s)[math.ceil(0.99 * len(self.latencies_s)) - 1]


def together(jobs: list[Job], seconds: float) -> list[list[float]]:
    """Runs each job in a process, until one ends or the time is over. Returns the latencies of each, without its first."""
    forking = multiprocessing.get_context("fork")
    start, ended = forking.Barrier(len(jobs), timeout=PATIENCE_S), mmap.mmap(-1, 1)

    def work(job: Job, results: Connection) -> None:
        try:
            next(job)
        finally:
            start.wait()
        times = [time.monotonic()]
        for _ in job:
            times.append(time.monotonic())
            if ended[0] or times[-1] - times[0] > seconds:
                break
        ended[0] = 1
        results.send([times[i + 1] - times[i] for i in range(len(times) - 1)])

    children = {}
    try:
        for job in jobs:
            receiver, sender = forking.Pipe(duplex=False)
            with sender:
                child = forking.Process(target=work, args=(job, sender), daemon=True)
                child.start()
            children[receiver] = child
        return [receiver.recv() for receiver in children]
    except EOFError:
        raise subprocess.CalledProcessError(1, "job", stderr=b"a process failed, see above") from None
    finally:
        for child in children.values():
            child.kill()
            child.join(PATIENCE_S)


def read_blocks(path: Path, offsets: Iterable[int], flags: int) -> Job:
    fd, block = os.open(path, os.O_RDONLY | flags), mmap.mmap(-1, BLOCK)
    os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_RANDOM)
    os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
    for offset in offsets:
        if os.preadv(fd, [block], offset) != BLOCK:
            raise OSError(f"{path} has no whole block at {offset}")
        yield None


def write_blocks(path: Path, offsets: Iterable[int]) -> Job:
    fd, block = os.open(path, os.O_RDWR | os.O_DIRECT), mmap.mmap(-1, BLOCK)
    block.write(os.urandom(BLOCK))
    for offset in itertools.cycle(offsets):
        os.pwrite(fd, block, offset)
        os.fdatasync(fd)
        yield None


def write_file(path: Path, block: bytes, count: int = 1) -> None:
    with path.open("wb") as file:
        file.writelines(itertools.repeat(block, count))
        file.flush()
        os.fsync(file.fileno())


def read_file(path: Path) -> None:
    block = bytearray(MIB)
    with path.open("rb", 0) as file:
        while file.readinto(block):
            pass


def save(directory: Path) -> Job:
    directory.mkdir()
    while True:
        write_file(directory / "new", b"x" * BLOCK)
        yield (directory / "new").rename(directory / "current")


def keep(directory: Path) -> Job:
    directory.mkdir()
    for number in itertools.count():
        write_file(directory / str(number), b"x" * BLOCK)
        yield None


def run_postgres(home: Path, program: str, *arguments: str | Path) -> str:
    """Runs a program of the newest PostgreSQL. Its server refuses root."""
    servers = sorted(Path("/usr/lib/postgresql").glob("*/bin/initdb"))
    if not servers:
        raise subprocess.CalledProcessError(1, program, stderr=b"PostgreSQL is missing; install the package postgresql")
    environment = {"PGHOST": str(home), "PGDATA": str(home / "data"), "PGDATABASE": "postgres"}
    return subprocess.run([servers[-1].with_name(program), *arguments], user=home.stat().st_uid, cwd=home, env=environment,
                          capture_output=True, check=True).stdout.decode()


@dataclass
class Serving:
    """Each public method is a workload. The four functions are those of fsbench."""

    directory: Path
    second: Path
    scale: float
    counters: Callable[[], list[float]]
    note: Callable[[str, float, float, list[float]], None]
    drop_caches: Callable[[], None]
    drop_own_caches: Callable[[str], None]
    chance: random.Random = field(default_factory=lambda: random.Random(7))

    def _measure(self, groups: dict[str, Callable[[], list[Job]]], *, uncached: bool = False, p99: bool = False) -> None:
        """Runs all groups at once, and notes a figure for each. Starts them anew as long as time is left."""
        timings, before = {name: Timing() for name in groups}, self.counters()
        left_s = seconds = (20 if p99 else 10) * self.scale
        while left_s > seconds / 4:
            if uncached:
                self.drop_caches()
            else:
                self.drop_own_caches("mounts")
            begun = time.monotonic()
            jobs = {name: make() for name, make in groups.items()}
            results = iter(together(list(itertools.chain(*jobs.values())), left_s))
            for name, group in jobs.items():
                timings[name].add([next(results) for _ in group])
            left_s -= time.monotonic() - begun
        for name, timing in timings.items():
            count = len(timing.latencies_s)
            self.note(f"{name} /s", count / timing.seconds, count, before)
            if p99:
                self.note(f"{name}, 1 s/p99", 1 / timing.p99_s(), count, before)

    def _image(self, mib: int) -> Path:
        path = self.directory / "image"
        write_file(path, self.chance.randbytes(MIB), max(16, int(mib * self.scale)))
        return path

    def _offsets(self, path: Path) -> list[int]:
        offsets = [start + self.chance.randrange(0, STRIDE, BLOCK) for start in range(0, path.stat().st_size, STRIDE)]
        self.chance.shuffle(offsets)
        return offsets

    def _readers(self, path: Path, count: int, flags: int) -> list[Job]:
        offsets = self._offsets(path)
        return [read_blocks(path, offsets[i::count], flags) for i in range(count)]

    def _in_directories(self, job: Callable[[Path], Job], count: int) -> list[Job]:
        return [job(self.directory / f"{self.chance.getrandbits(64):x}") for _ in range(count)]

    def image(self) -> None:
        """Direct reads and synced writes of 4 KiB, at random places of one file that is in no page cache."""
        path = self._image(2048)
        one, many = (partial(self._readers, path, count, os.O_DIRECT) for count in (1, 32))

        def writer() -> list[Job]:
            return [write_blocks(path, self._offsets(path))]

        self._measure({"image 1 reader": one}, uncached=True)
        self._measure({"image 32 readers": many}, uncached=True)
        self._measure({"image writer alone": writer}, uncached=True, p99=True)
        self._measure({"image writer beside readers": writer, "image readers beside writer": many}, uncached=True, p99=True)

    def cached(self) -> None:
        """Random reads of blocks that only the servers have cached. Not direct: GlusterFS would pass that on to its disks."""
        path = self.second / self._image(1024).name
        read_file(path)
        self._measure({"cached 1 reader": partial(self._readers, path, 1, 0)})
        self._measure({"cached 8 readers": partial(self._readers, path, 8, 0)})

    def streams(self) -> None:
        """Writes a file with a last fsync, and reads it from the disks on each mount."""
        path, mib = self.directory / "stream", max(1, int(1024 * self.scale))
        steps = {"write": partial(write_file, path, self.chance.randbytes(MIB), mib), "read here": partial(read_file, path)}
        if self.second != self.directory:
            steps["read elsewhere"] = partial(read_file, self.second / path.name)
        for name, step in steps.items():
            self.drop_caches()
            before, begun, megabytes = self.counters(), time.monotonic(), mib * MIB / 1e6
            step()
            self.note(f"stream {name} MB/s", megabytes / (time.monotonic() - begun), megabytes, before)

    def saves(self) -> None:
        """Synced files of 4 KiB, which either replace each other or all stay. Each writer has a directory."""
        self._measure({"saves of 8 writers": partial(self._in_directories, save, 8)})
        self._measure({"kept files of 1 writer": partial(self._in_directories, keep, 1)})
        self._measure({"kept files of 8 writers": partial(self._in_directories, keep, 8)})

    def pgbench(self) -> None:
        """The log, tables and indexes are on the filesystem. The catalog is not: making its thousand files would take longest."""
        log, tables = self.directory / "log", self.directory / "tables"
        with tempfile.TemporaryDirectory(prefix="lockstep-pgbench-") as home:
            for directory in (Path(home), log, tables):
                directory.mkdir(exist_ok=True)
                if os.geteuid() == 0:
                    shutil.chown(directory, "nobody")
            Path(home, "tables").symlink_to(tables)
            run = partial(run_postgres, Path(home))
            run("initdb", "--auth=trust", "--no-sync", "--waldir", log)
            try:
                run("pg_ctl", "start", "--log=messages", "-o", f"-k '{home}' -c listen_addresses=")
                run("psql", "-c", f"create tablespace bench location '{home}/tables'")
                run("pgbench", "-i", f"--scale={math.ceil(10 * self.scale)}", "--tablespace=bench", "--index-tablespace=bench")
                run("psql", "-c", "checkpoint")
                seconds = math.ceil(20 * self.scale)
                for name, clients in (("1 client", 1), ("8 clients", 8)):
                    before = self.counters()
                    # With the default script, all clients of a small database would wait for one row.
                    report = run("pgbench", "-n", "--builtin=simple-update", f"--client={clients}", f"--time={seconds}")
                    rate = float(re.findall(r"tps = ([\d.]+)", report)[-1])
                    self.note(f"pgbench {name} /s", rate, max(1, rate * seconds), before)
            finally:
                if Path(home, "data/postmaster.pid").exists():
                    run("pg_ctl", "stop", "--mode=immediate")


WORKLOADS = ["image", "cached", "streams", "saves", "pgbench"]
