"""Runs single workloads of fsbench on several filesystems in turns, and compares their rates."""

import contextlib
import io
import json
import math
import multiprocessing
import os
import runpy
import signal
import statistics
import sys
import tempfile
import time
from collections import defaultdict
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from commands import ENDINGS, TOP

# Each turn is a fork of this process, since Python's start would take longer than a short turn.
FSBENCH = runpy.run_path(str(TOP / "tools/bench/fsbench"))

# The rate of each figure in one turn.
Rates = dict[str, float]


def _fsbench(arguments: list[str]) -> None:
    os.setsid()
    for number in ENDINGS:
        signal.signal(number, signal.default_int_handler)
    with contextlib.redirect_stdout(io.StringIO()), contextlib.suppress(KeyboardInterrupt):
        FSBENCH["main"](arguments)


def _ends_in_time(arguments: list[str], seconds: float) -> bool:
    child = multiprocessing.get_context("fork").Process(target=_fsbench, args=(arguments,))
    child.start()
    try:
        child.join(seconds)
        return not child.is_alive()
    finally:
        for number in (signal.SIGINT, signal.SIGKILL):
            if child.pid and child.is_alive():
                os.killpg(child.pid, number)
                child.join(20)


@dataclass
class Subject:
    """Up to three mounts of a filesystem. Once it has hung, it gets no more work."""

    name: str
    mounts: list[Path]
    failures: list[str] = field(default_factory=list)
    hangs: bool = False

    def measure(self, workload: str, scale: float, options: list[str]) -> dict[str, Any]:
        """Returns what fsbench's --json has. After a failure, figures are missing there."""
        result: dict[str, Any] = defaultdict(dict)
        if self.hangs:
            return result
        patience_s = 90 + 1200 * scale
        with tempfile.NamedTemporaryFile("r") as out:
            mounts = [str(self.mounts[0]), *map("--{}={}".format, ("second", "third"), self.mounts[1:])]
            self.hangs = not _ends_in_time([*mounts, f"--only={workload}", f"--scale={scale}", f"--json={out.name}", *options], patience_s)
            why = f"no end after {patience_s:.0f} s" if self.hangs else "fsbench has left no figures"
            result |= json.loads(out.read() or "{}") or {"failed": {workload: why}}
        for why in result["failed"].values():
            self.failures.append(f"{workload} on {self.name}")
            print(f"{self.failures[-1]}: FAILED: {why}", file=sys.stderr, flush=True)
        return result


@dataclass
class Turns:
    """How to repeat a workload. If the seconds run out, both the warm-up and the turns that count get fewer."""

    warm_up: int
    count: int
    scale: float
    options: list[str]
    seconds: float = math.inf

    def take(self, subjects: list[Subject], workload: str) -> list[list[Rates]]:
        """Returns the turns of each subject. The order is reversed after each turn."""
        begun = time.monotonic()
        for turn in range(self.warm_up):
            if time.monotonic() - begun > self.seconds * self.warm_up / (self.warm_up + self.count):
                break
            self._one(subjects, workload, turn)
        turns: list[list[Rates]] = []
        for turn in range(self.count):
            if turn >= 2 and time.monotonic() - begun > self.seconds:
                break
            turns.append(self._one(subjects, workload, turn))
        return [list(own) for own in zip(*turns, strict=True)]

    def _one(self, subjects: list[Subject], workload: str, turn: int) -> list[Rates]:
        if sys.stderr.isatty():
            print(f"{workload}: turn {turn + 1}\033[K", end="\r", file=sys.stderr)
        step = -1 if turn % 2 else 1
        return [subject.measure(workload, self.scale, self.options)["figures"] for subject in subjects[::step]][::step]


def print_ratios(ours: list[Rates], theirs: list[Rates]) -> None:
    """For each figure: the geometric mean of the ratios, with two standard errors to each side, and the median rates."""
    for figure in {figure: None for rates in ours + theirs for figure in rates}:
        pairs = [(a[figure], b[figure]) for a, b in zip(ours, theirs, strict=True) if a.get(figure) and b.get(figure)]
        if len(pairs) < 2:
            print(f"{figure:44} failed", flush=True)
            continue
        logs = [math.log(a / b) for a, b in pairs]
        ratio = math.exp(statistics.mean(logs))
        spread = math.exp(2 * statistics.stdev(logs) / math.sqrt(len(logs)))
        medians = " and ".join(f"{statistics.median(rates):.1f}" for rates in zip(*pairs, strict=True))
        print(f"{figure:44} {ratio:5.2f} ({ratio / spread:.2f} to {ratio * spread:.2f}); medians of {len(pairs)}: {medians}", flush=True)
