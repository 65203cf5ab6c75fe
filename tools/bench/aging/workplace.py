"""The directory of a run, and the records by which tools/scripts/sweep.sh ends all that the run has started."""

import ctypes
import fcntl
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

from commands import TOP, run

BEGAN = time.monotonic()
CLONE_NEWNET = 0x40000000
PROGRESS_S = 15


class Inconclusive(Exception):
    """A measurement could not show its case."""


def say(text: str) -> None:
    print(f"{time.monotonic() - BEGAN:5.0f} s  {text}", file=sys.stderr, flush=True)


def shell(script: str, *arguments: object) -> str:
    """Runs a script that may call the functions of tools/scripts."""
    sources = 'top=$0; source "$top/tools/scripts/common.sh"; source "$top/tools/scripts/sweep.sh"'
    return run("bash", "-euc", f"{sources}; {script}", TOP, *arguments).strip()


def leave_network() -> None:
    """Moves this process into a new network namespace. There, all ports are free, and all messages are the run's."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
        sys.exit(f"aged: cannot make a network namespace: {os.strerror(ctypes.get_errno())}")
    run("ip", "link", "set", "lo", "up")


@dataclass
class Workplace:
    """Starts processes and mounts disks, and records them. No wait lasts longer than `patience_s`."""

    path: Path
    patience_s: float
    children: list[subprocess.Popen[bytes]] = field(default_factory=list)

    def record(self, line: str) -> None:
        with (self.path / "records").open("a") as records:
            print(line, file=records)

    def spawn(self, name: str, *command: object, piped: bool = False) -> subprocess.Popen[bytes]:
        """Its input is a pipe, which closes when this process ends. Its output goes to NAME.log, unless it is piped."""
        with (self.path / f"{name}.log").open("ab") as log:
            output = subprocess.PIPE if piped else log.fileno()
            words = list(map(str, command))
            child = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=output, stderr=log, bufsize=0, start_new_session=True)
        self.children.append(child)
        start_ticks = Path(f"/proc/{child.pid}/stat").read_text().rpartition(")")[2].split()[19]
        boot = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
        self.record(f"process {child.pid} {start_ticks} {boot} {name}")
        return child

    def log(self, name: str) -> str:
        file = self.path / f"{name}.log"
        return file.read_text(errors="replace") if file.exists() else ""

    def mount_point(self, name: str) -> Path:
        (self.path / name).mkdir(exist_ok=True)
        self.record(f"mount {self.path / name}")
        return self.path / name

    def wait(self, what: str, condition: Callable[[], object], pause_s: float = 0.05) -> None:
        began = said = time.monotonic()
        while not condition():
            if time.monotonic() - began > self.patience_s:
                raise Inconclusive(f"waited {self.patience_s:.0f} s in vain until {what}")
            if time.monotonic() - said > PROGRESS_S:
                said = time.monotonic()
                say(f"has waited {said - began:.0f} s until {what}")
            time.sleep(pause_s)


@contextmanager
def workplace(parent: Path, patience_s: float) -> Iterator[Workplace]:
    """An empty directory. It first removes what a killed run has left there."""
    path = parent / "lockstep-aged"

    def sweep() -> None:
        shell('swept=0; [[ ! -f $1/records ]] || sweep_records "$1/records"; rm -rf --one-file-system "$1"', path)

    sweep()
    path.mkdir()
    place = Workplace(path, patience_s)
    try:
        yield place
    finally:
        # The sweep could not even start while this process has a file open on a mount that waits.
        for child in place.children:
            child.kill()
        for child in place.children:
            with suppress(subprocess.TimeoutExpired):
                child.wait(10)
        sweep()


@contextmanager
def alone_in(parent: Path) -> Iterator[None]:
    descriptor = os.open(parent, os.O_RDONLY)
    try:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(f"aged: another run uses {parent}; wait for it, or give another --dir")
        yield
    finally:
        os.close(descriptor)
