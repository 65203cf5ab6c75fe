"""Measures one piece of work beside the checked writer."""

import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from aging.build import Size
from aging.cluster import DAEMONS, SPARE, Cluster, metric
from aging.members import MemberWatch
from aging.workplace import Inconclusive

FLUSHES, MESSAGES, ENTRIES = COUNTS = ("flushes", "messages", "log_entries")
# The writer's own costs are taken from so many steps, after it has made the first ones.
FIRST_STEPS, CALIBRATION_STEPS = 4, 6
METRICS_LATE_S = 2


@dataclass
class Result:
    """One measurement at one size. The counts are for each file, and exclude those of the writer, `background`."""

    measurement: str
    files: int
    seconds: dict[str, float] = field(default_factory=dict)
    heals_s: dict[str, float] = field(default_factory=dict)
    counts: dict[str, float] = field(default_factory=dict)
    background: dict[str, float] = field(default_factory=dict)
    peaks_mib: dict[str, int] = field(default_factory=dict)
    left_the_step: list[str] = field(default_factory=list)
    writer_longest_s: float = 0
    writer_problems: list[str] = field(default_factory=list)
    inconclusive: str = ""


def flushes(disk: Path) -> int:
    device = disk.stat().st_dev
    return int(Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()[15])


def messages() -> int:
    """The TCP segments with data in this network namespace."""
    names, values = (line.split() for line in Path("/proc/net/netstat").read_text().splitlines()[:2])
    return int(values[names.index("TCPOrigDataSent")])


class Meter:
    """Fills in a result. A measurement prepares the cluster, and then does its work within `measuring`."""

    def __init__(self, cluster: Cluster, size: Size, result: Result) -> None:
        self.cluster, self.size, self.result = cluster, size, result
        self.steps_file = cluster.place.path / f"{result.measurement}.steps"
        self.steps_file.touch()
        self.writer: subprocess.Popen[bytes] | None = None
        self.lap_began = 0.0
        # A restored master skips so many numbers of log entries.
        self.skipped_entries = 0

    def steps(self) -> int:
        return self.steps_file.stat().st_size

    def await_steps(self, count: int) -> None:
        wanted = self.steps() + count
        self.cluster.wait("the writer goes on", lambda: self._has_writer_ended() or self.steps() >= wanted, 0.02)

    def _has_writer_ended(self) -> bool:
        code = self.writer.poll() if self.writer else None
        if code:
            raise Inconclusive(f"the writer has ended with {code}: {self.cluster.place.log('checked-writer')[-800:]}")
        return code == 0

    def restart_clock(self) -> None:
        self.lap_began = time.monotonic()

    def lap(self, what: str) -> None:
        """Notes the time since the last lap, or since the work began."""
        now = time.monotonic()
        self.result.seconds[what], self.lap_began = now - self.lap_began, now

    def _totals(self) -> dict[str, int]:
        return {
            ENTRIES: self.cluster.log_index() - self.skipped_entries,
            "compacted": sum(metric(name, "compacted_bytes_total") for name in (*DAEMONS, SPARE)),
            FLUSHES: sum(map(flushes, self.cluster.disks.values())),
            MESSAGES: messages(),
            "steps": self.steps(),
        }

    @contextmanager
    def measuring(self, *, lost_daemon: str = "", restores: bool = False) -> Iterator[None]:
        with self._watching_members(lost_daemon), self._writing(restores), self._counting():
            self.restart_clock()
            yield

    @contextmanager
    def _counting(self) -> Iterator[None]:
        self.await_steps(FIRST_STEPS)
        samples = [self._totals()]

        def has_quiet_period() -> bool:
            self.await_steps(CALIBRATION_STEPS)
            samples.append(self._totals())
            return samples[-1]["compacted"] == samples[-2]["compacted"]

        # Otherwise the costs of a compaction would count as the writer's.
        self.cluster.wait("no daemon compacts", has_quiet_period, 0)
        first, before = samples[-2:]
        yield
        time.sleep(METRICS_LATE_S)
        after = self._totals()
        periods = (after["steps"] - before["steps"]) / (before["steps"] - first["steps"])
        for key in COUNTS:
            background = (before[key] - first[key]) * periods
            if background <= 0:
                raise Inconclusive(f"the writer causes no {key}, so they cannot be counted here")
            self.result.background[key] = background / self.size.files
            self.result.counts[key] = max(0, after[key] - before[key] - background) / self.size.files

    @contextmanager
    def _writing(self, restores: bool) -> Iterator[None]:
        here, there = (self.cluster.mounts[name] / f"beside-{self.result.measurement}" for name in ("writer", "reader"))
        program = [sys.executable, Path(__file__).with_name("writer.py"), here, there, self.steps_file]
        writer = self.cluster.place.spawn("checked-writer", *program, *[there.with_name("lost+found")] * restores, piped=True)
        self.writer = writer
        assert writer.stdin and writer.stdout
        yield
        writer.stdin.close()
        self.cluster.wait("the writer has checked its files", self._has_writer_ended)
        findings = json.load(writer.stdout)
        self.result.writer_problems, self.result.writer_longest_s = findings["problems"], findings["longest_s"]

    @contextmanager
    def _watching_members(self, lost_daemon: str) -> Iterator[None]:
        watch = MemberWatch(self.cluster)
        try:
            yield
        finally:
            self.result.left_the_step, self.result.heals_s = watch.finish(lost_daemon)
