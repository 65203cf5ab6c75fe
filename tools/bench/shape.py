#!/usr/bin/env python3
"""Gives this machine the shape of a small real cluster, with slow disks and limited links. Needs root.

Machines 1 to 3 are servers, and 4 and 5 are clients. Machine K mounts each system at DIR/SYSTEM-K.
To run a command there: tools/scripts/machines on DIR K ./lockstep cluster status
"""

import argparse
import contextlib
import os
import re
import shutil
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from commands import (
    TOP,
    exit_on_signals,
    ignore_signals,
    install,
    run,
    side_by_side,
    start_systems,
)

MACHINES = TOP / "tools/scripts/machines"
SERVERS = (1, 2, 3)
# The two machines that mount. Machine 1 is left out, because it has the first master.
PLACES = {"replica": (2, 3), "client": (4, 5)}
SPEEDS = ("ssd", "hdd")
PEERS = ("gluster", "moosefs")
PORT = 14240
MARKER = "made-by-shape"
# The part of an Ethernet frame that TCP can use.
PAYLOAD = 1448 / 1514


def address(machine: int) -> str:
    return f"10.77.0.{machine}"


def invitation(text: str) -> list[str]:
    return ["join", str(re.findall(r"lockstep join (?:.* )?(\S{20,})", text)[0])]


def await_true(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 90
    while not condition():
        if time.monotonic() > deadline:
            sys.exit(f"shape: waited 90 s in vain for {what}")
        time.sleep(0.5)


def down(directory: Path) -> None:
    """Ends every process on the machines, and deletes all their data."""
    ignore_signals()
    if not (directory / MARKER).exists():
        sys.exit(f"shape: {directory} holds no shape; name the directory that `up` was given")
    run(MACHINES, "down", directory)
    run("rm", "-rf", "--one-file-system", directory)


@dataclass
class Shape:
    """All systems share its machines, links and disks. A server has a disk for each speed, and the first is its home."""

    directory: Path
    speeds: list[str]
    link_mbit: int
    places: list[str]

    def up(self, cleanup: contextlib.ExitStack, launchers: dict[str, list[str]], peers: list[str]) -> list[str]:
        """Starts a Lockstep for each launcher, and the peers. Returns the peers that have failed."""
        if os.geteuid():
            sys.exit("shape: this needs root")
        if self.directory.exists() or not re.fullmatch(r"[\w./-]+", str(self.directory)):
            sys.exit(f"shape: cannot use {self.directory}; name a new directory, with only letters, digits and ._- in its path")
        # The machines cannot reach a registry.
        install("need has_tc iproute2; need_mount_tools")
        for launcher in launchers.values():
            run(*launcher, "--version")
        for peer in peers:
            run(TOP / "tools/bench/peer", peer, "install")
        self.directory.mkdir(parents=True)
        (self.directory / MARKER).touch()
        cleanup.callback(down, self.directory)
        self._make_machines()
        for name in [*launchers, *peers]:
            self._prepare(name)
        starts = {"gluster": self._start_gluster, "moosefs": self._start_moosefs}
        return start_systems([partial(self._start_lockstep, name, launchers[name], PORT + 100 * i) for i, name in enumerate(launchers)],
                             {peer: starts[peer] for peer in peers})

    def lockstep(self, name: str, launcher: list[str], machine: int, *arguments: object) -> str:
        """Runs a command in the cluster of this name."""
        return self._on(machine, "env", f"HOME={self._home(name, machine)}", *launcher, *arguments)

    def start_servers(self, name: str, launcher: list[str], port: int, suffixes: list[str]) -> None:
        """Makes a cluster. Each server gets one disk for each suffix, which is empty or names a class, as in ":ssd"."""
        def server(machine: int) -> list[str]:
            options = [f"--listen={address(machine)}", f"--port={port}", f"--machine=m{machine}"]
            for disk, suffix in zip(self._disks(name, machine), suffixes, strict=False):
                disk.mkdir(exist_ok=True)
                options.append(f"--disk={disk}{suffix}")
            return options

        join = invitation(self.lockstep(name, launcher, 1, "cluster", "init", *server(1)))
        for machine in SERVERS[1:]:
            self.lockstep(name, launcher, machine, *join, *server(machine))

    def mounts(self, name: str, *places: str) -> dict[int, Path]:
        """The mount point of each machine, by default in all places."""
        return {machine: self.directory / f"{name}-{machine}" for place in places or self.places for machine in PLACES[place]}

    def link_share(self, figures: dict[str, float]) -> dict[str, float]:
        """Compares the written stream with what TCP can carry over the link."""
        if "stream write MB/s" not in figures:
            return {}
        return {"stream write, % of the link": 100 * figures["stream write MB/s"] / (self.link_mbit / 8 * PAYLOAD)}

    def peaks_mib(self, name: str) -> dict[str, int]:
        """The highest peak memory in each role of one Lockstep, whose processes are known by the place of their logs."""
        homes = {self._home(name, machine) / ".lockstep" for machine in (*SERVERS, *PLACES["client"])}
        peaks: dict[str, int] = {}
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                role = re.match(r"java\0.*?\0(master|storage|mount)\b", (process / "cmdline").read_text(errors="replace"))
                if role and homes & set((process / "fd/2").readlink().parents):
                    key = f"{name} {role[1]}"
                    for kib in re.findall(r"VmHWM:\s*(\d+)", (process / "status").read_text()):
                        peaks[key] = max(peaks.get(key, 0), int(kib) // 1024)
        return peaks

    def _disks(self, name: str, machine: int) -> list[Path]:
        """Lockstep has the top of each disk, where `machines on` finds it. Other systems have a directory there."""
        disks = [f"machine-{machine}", *(f"machine-{machine}-disk{i + 1}" for i in range(1, len(self.speeds)))]
        return [self.directory / disk / ("" if name == "lockstep" else name) for disk in disks]

    def _home(self, name: str, machine: int) -> Path:
        return self._disks(name, machine)[0]

    def _on(self, machine: int, *command: object, check: bool = True) -> str:
        return run(MACHINES, "on", self.directory, machine, *command, check=check)

    def _make_machines(self) -> None:
        run(MACHINES, "up", self.directory, max(PLACES["client"]))
        run(MACHINES, "limit", self.directory, self.link_mbit)
        memory_mib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") >> 20
        for machine in SERVERS:
            for disk, speed in zip(self._disks("lockstep", machine), self.speeds, strict=True):
                sys.stderr.write(run(TOP / "tools/bench/slow-disk", "up", disk, speed, memory_mib // 5 // len(self.speeds)))

    def _prepare(self, name: str) -> None:
        print(f"{time.strftime('%T')} starting {name}", file=sys.stderr)
        for machine in (*SERVERS, *PLACES["client"]):
            self._home(name, machine).mkdir(exist_ok=True)
        for mount in self.mounts(name).values():
            mount.mkdir()

    def _start_lockstep(self, name: str, launcher: list[str], port: int) -> None:
        lockstep = partial(self.lockstep, name, launcher)

        def mount(machine: int, path: Path) -> None:
            if machine not in SERVERS:
                lockstep(machine, *invitation(lockstep(1, "client", "add", f"m{machine}")))
            lockstep(machine, "mount", "demo", path)

        self.start_servers(name, launcher, port, [""] * len(self.speeds))
        side_by_side([partial(mount, machine, path) for machine, path in self.mounts(name).items()])

    def _start_gluster(self) -> None:
        def named(machine: int, *command: object, check: bool = True) -> str:
            """A mount recognises its local replica by the host name."""
            return self._on(machine, "unshare", "--uts", "sh", "-ec", 'hostname "$0"; exec "$@"', address(machine), *command, check=check)

        def server(machine: int, *command: object, check: bool = True) -> str:
            """Each server needs these directories for itself."""
            script = 'for d in /var/lib/glusterd /var/log/glusterfs /run; do mkdir -p "$0$d" $d; mount -n --bind "$0$d" $d; done; exec "$@"'
            return named(machine, "unshare", "--mount", "sh", "-ec", script, self._home("gluster", machine), *command, check=check)

        def has_both_peers(machine: int) -> bool:
            return server(machine, "gluster", "peer", "status", check=False).count("Peer in Cluster (Connected)") == 2

        for machine in SERVERS:
            server(machine, "glusterd")
        for machine in SERVERS[1:]:
            server(1, "gluster", "peer", "probe", address(machine))
        await_true("the servers of GlusterFS", lambda: all(map(has_both_peers, SERVERS)))
        volume = ["gluster", "--mode=script", "volume"]
        server(1, *volume, "create", "peer", "replica", 3, *(f"{address(k)}:{self._home('gluster', k)}/brick" for k in SERVERS))
        server(1, *volume, "start", "peer")
        await_true("three bricks", lambda: len(re.findall(r"Online +: Y", server(1, *volume, "status", "peer", "detail", check=False))) == 3)
        for machine, mount in self.mounts("gluster").items():
            named(machine, "glusterfs", "-s", address(1), "--volfile-id=peer", "-l", self._home("gluster", machine) / "mount.log", mount)

    def _start_moosefs(self) -> None:
        def start(machine: int, program: str, **settings: object) -> None:
            home = self._home("moosefs", machine)
            settings |= {"DATA_PATH": home, "WORKING_USER": "root", "WORKING_GROUP": "root"}
            (home / f"{program}.cfg").write_text("".join(f"{key} = {value}\n" for key, value in settings.items()))
            self._on(machine, program, "-c", home / f"{program}.cfg", "start")

        home = self._home("moosefs", 1)
        shutil.copy("/var/lib/mfs/metadata.mfs.empty", home / "metadata.mfs")
        (home / "exports").write_text("* / rw,alldirs,admin,maproot=0:0\n")
        start(1, "mfsmaster", EXPORTS_FILENAME=home / "exports", TOPOLOGY_FILENAME=os.devnull, REPLICATIONS_DELAY_INIT=5)
        for machine in SERVERS:
            home = self._home("moosefs", machine)
            (home / "chunks").mkdir()
            (home / "disks").write_text(f"{home}/chunks\n")
            start(machine, "mfschunkserver", HDD_CONF_FILENAME=home / "disks", MASTER_HOST=address(1))
        for machine, mount in self.mounts("moosefs").items():
            self._on(machine, "mfsmount", mount, "-H", address(1))
        self._on(machine, "mfssetgoal", 3, mount)
        # Its trash would fill the small disks.
        self._on(machine, "mfssettrashtime", 0, mount)
        await_true("three servers of MooseFS", lambda: shutil.disk_usage(mount).total > 2 * shutil.disk_usage(home).total)


def some_of(*known: str) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        if not set(text.split(",")) <= set(known):
            raise argparse.ArgumentTypeError(f"found {text!r}; choose from {','.join(known)}")
        return text.split(",")

    return parse


def add_options(parser: argparse.ArgumentParser) -> None:
    def rate(text: str) -> int:
        if not text.isdecimal() or int(text) < 1:
            raise argparse.ArgumentTypeError(f"found {text!r}; give a whole number above 0")
        return int(text)

    parser.add_argument("--link", type=rate, default=1000, metavar="MBIT", help="of each machine of a shape, each way (default: 1000)")
    parser.add_argument("--on", type=some_of(*PLACES), default=["replica"], metavar="replica,client",
                        help="whether the machines that mount have a replica (the default), have none, or both in turn")


def parse_with_shape(parser: argparse.ArgumentParser) -> tuple[argparse.Namespace, list[str]]:
    """For a program in which the shape is optional. Also returns the unknown arguments."""
    parser.add_argument("--shape", choices=SPEEDS, help="three machines with TLS, three masters, limited links and such disks")
    add_options(parser)
    arguments, unknown = parser.parse_known_args()
    if not arguments.shape and (arguments.on, arguments.link) != (parser.get_default("on"), parser.get_default("link")):
        parser.error("--on and --link need --shape")
    return arguments, unknown


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("verb", choices=["up", "down"])
    parser.add_argument("directory", type=Path, metavar="DIR", help="up makes it, and down deletes it")
    parser.add_argument("--disks", type=some_of(*SPEEDS), default=["ssd"], help="of each server: ssd (the default), hdd, or several with commas")
    parser.add_argument("--systems", type=some_of("lockstep", *PEERS, "none"), default=["lockstep"],
                        help="lockstep (the default), gluster, moosefs, several with commas, or none")
    add_options(parser)
    arguments = parser.parse_args()
    if arguments.verb == "down":
        down(arguments.directory.resolve())
        return
    exit_on_signals()
    shape = Shape(arguments.directory.resolve(), arguments.disks, arguments.link, arguments.on)
    launchers = {"lockstep": [str(TOP / "lockstep")]} if "lockstep" in arguments.systems else {}
    peers = [peer for peer in PEERS if peer in arguments.systems]
    with contextlib.ExitStack() as cleanup:
        if shape.up(cleanup, launchers, peers):
            sys.exit(1)
        cleanup.pop_all()
    for name in [*launchers, *peers]:
        print(*shape.mounts(name).values())


if __name__ == "__main__":
    main()
