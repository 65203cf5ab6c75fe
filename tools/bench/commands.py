"""Runs the commands of a measurement, so that each can clean up after an interruption."""

import argparse
import contextlib
import os
import shlex
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import TypeVar

import everyday

TOP = Path(__file__).resolve().parents[2]
ENDINGS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
T = TypeVar("T")


def ignore_signals() -> None:
    for number in ENDINGS:
        signal.signal(number, lambda *_: None)


def exit_on_signals() -> None:
    """The first signal unwinds the stack. Later ones do not disturb that."""

    def end(number: int, _frame: object) -> None:
        ignore_signals()
        sys.exit(128 + number)

    for number in ENDINGS:
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, end)


def run(*command: object, check: bool = True) -> str:
    """Returns the output and the errors. They pass through a file, since a daemon would keep a pipe open."""
    words = [str(word) for word in command]
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        child = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True)
        try:
            child.wait()
        finally:
            for number in (signal.SIGINT, signal.SIGKILL):
                if child.poll() is None:
                    os.killpg(child.pid, number)
                    with contextlib.suppress(subprocess.TimeoutExpired):
                        child.wait(20)
        output.seek(0)
        text = output.read()
    if check and child.returncode:
        sys.exit(f"{Path(sys.argv[0]).name}: {shlex.join(words)} failed:\n{text[-2000:]}")
    return text


def side_by_side(tasks: list[Callable[[], T]]) -> list[T]:
    """Waits for all tasks even after a failure or a signal, so that none starts a process during the clean-up."""
    with ThreadPoolExecutor(max(1, len(tasks))) as threads:
        futures = [threads.submit(task) for task in tasks]
        return [future.result() for future in futures]


def start_systems(needed: list[Callable[[], object]], peers: dict[str, Callable[[], object]]) -> list[str]:
    """Starts all at once, since peers mostly wait. Returns the peers that have failed."""
    failed = []

    def try_peer(name: str) -> None:
        try:
            peers[name]()
        except (SystemExit, OSError) as failure:
            print(f"{name} is left out: {failure}", file=sys.stderr)
            failed.append(name)

    side_by_side(needed + [partial(try_peer, name) for name in peers])
    return failed


def install(needs: str) -> None:
    """Takes calls of `need` in tools/scripts/common.sh."""
    script = f'top=$0; source "$top/tools/scripts/common.sh"; missing=(); {needs}; install_missing'
    sys.stderr.write(run("bash", "-euc", script, TOP))


def install_for(workloads: str) -> None:
    install("need has_fio fio")
    if {"all", "pgbench"} & set(workloads.split(",")):
        install("need has_postgres postgresql")
    if {"sharing", "web_farm", "copies"} & set(workloads.split(",")):
        install('need "has php" php-cli; need has_rsync rsync')
    if {"everyday", *everyday.WORKLOADS} & set(workloads.split(",")):
        install('need has_git git; need has_rsync rsync; need has_setfattr attr; need has_make make; need "has as" binutils')
    if {"everyday", "everyday_links"} & set(workloads.split(",")) and not (everyday.PNPM_HOME / "node_modules/.bin/pnpm").exists():
        print(f"installing pnpm {everyday.PNPM_VERSION} into {everyday.PNPM_HOME}", file=sys.stderr)
        install(f"install_nodejs; npm install --silent --prefix {shlex.quote(str(everyday.PNPM_HOME))} pnpm@{everyday.PNPM_VERSION}")


def other_launcher(tree: str) -> list[str]:
    """The command that runs the Lockstep of another source tree or package. With LOCKSTEP_DIST, it would run this build."""
    program = Path(tree).resolve() / "lockstep"
    if not program.is_file():
        raise argparse.ArgumentTypeError(f"{tree} has no program lockstep; name the top of a source tree or package")
    return ["env", "-u", "LOCKSTEP_DIST", str(program)]
