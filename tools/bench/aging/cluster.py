"""A cluster whose disks are files, so that it is quickly copied, and each disk counts its own flushes."""

import http.client
import os
import re
import secrets
import subprocess
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from commands import TOP, run

from aging.command_line import CommandLine
from aging.workplace import Inconclusive, Workplace

MASTERS = ["master-1", "master-2", "master-3"]
DAEMONS = ["storage-1", "storage-2", "storage-3"]
SPARE = "storage-4"
PORTS = {name: 14240 + i for i, name in enumerate([*MASTERS, *DAEMONS, SPARE])}
METRICS_PORTS = {name: 9400 + i for i, name in enumerate(PORTS)}
SCRUB_OPTIONS = ["--scrub-days=0", "--scrub-mib=64GiB"]


def address(name: str) -> str:
    return f"127.0.0.1:{PORTS[name]}"


def page(name: str, path: str) -> str:
    """What the metrics port of this process shows, up to 2 s late. Empty if it is not open."""
    try:
        with closing(http.client.HTTPConnection("127.0.0.1", METRICS_PORTS[name], timeout=10)) as link:
            link.request("GET", path)
            return link.getresponse().read().decode()
    except (OSError, http.client.HTTPException):
        return ""


def metric(name: str, key: str) -> int:
    """The sum over all labels."""
    return int(sum(map(float, re.findall(rf"(?m)^lockstep_{key}\b.* (\S+)$", page(name, "/metrics")))))


class Cluster:
    """Masters, storage daemons and mounts, by name. Each master and daemon has a disk of its name."""

    def __init__(self, place: Workplace, disk_bytes: int, origin: Path | None) -> None:
        """Copies the disks that `store` has left in `origin`, and starts no process of the cluster."""
        self.place, self.disk_bytes = place, disk_bytes
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self.mounts: dict[str, Path] = {}
        self.disks: dict[str, Path] = {}
        self.peaks_mib: dict[str, int] = {}
        secret = place.path / "secret"
        secret.touch(0o600)
        secret.write_text(secrets.token_hex(32))
        # With this home, the mounts do not appear among the user's.
        os.environ.update(
            HOME=str(place.path), LOCKSTEP_SECRET_FILE=str(secret), LOCKSTEP_MASTER=",".join(map(address, MASTERS))
        )
        self.commands = CommandLine(place)
        if origin:
            run("cp", "--reflink=auto", *origin.glob("*.disk"), place.path)
            run("sync", *place.path.glob("*.disk"))

    def disk(self, name: str) -> Path:
        if name not in self.disks:
            image = self.place.path / f"{name}.disk"
            if not image.exists():
                run("truncate", f"--size={self.disk_bytes}", image)
                run("mkfs.ext4", "-q", "-b4096", "-m0", "-Jsize=64", "-Enodiscard,assume_storage_prezeroed=1", image)
            self.disks[name] = self.place.mount_point(name)
            run("mount", "-o", "loop", image, self.disks[name])
        return self.disks[name]

    def data(self, name: str) -> Path:
        return self.disk(name) / name

    def spawn(self, name: str, *options: str) -> None:
        """Starts a master or storage daemon, and does not wait for it."""
        if name not in MASTERS:
            role = ["storage", f"--masters={os.environ['LOCKSTEP_MASTER']}", f"--machine={name}", *SCRUB_OPTIONS]
        else:
            role = ["master"] if name == MASTERS[0] else ["master", f"--join={address(MASTERS[0])}"]
        ports = [f"--port={PORTS[name]}", f"--metrics={METRICS_PORTS[name]}"]
        self._launch(name, *role, f"--data={self.data(name)}", *ports, *options)

    def spawn_mount(self, name: str, volume: str) -> Path:
        self.mounts[name] = self.place.mount_point(name)
        self._launch(name, "mount", volume, str(self.mounts[name]), "--foreground", f"--wait={self.place.patience_s:.0f}")
        return self.mounts[name]

    def _launch(self, name: str, *words: str) -> None:
        ready, log, secret = (self.place.path / file for file in (f"{name}.ready", f"{name}.log", "secret"))
        ready.unlink(missing_ok=True)
        options = [f"--ready-file={ready}", f"--log-file={log}", f"--secret-file={secret}", "--stop-with-stdin"]
        self.running[name] = self.place.spawn(name, TOP / "lockstep", *words, *options)

    def wait(self, what: str, condition: Callable[[], object], pause_s: float = 0.05) -> None:
        """Fails at once if a process ends."""

        def holds() -> object:
            for name, child in self.running.items():
                if child.poll() is not None:
                    raise Inconclusive(f"{name} has ended with {child.returncode}: {self.place.log(name)[-800:]}")
            return condition()

        self.place.wait(what, holds, pause_s)

    def await_ready(self) -> None:
        files = [self.place.path / f"{name}.ready" for name in self.running]
        self.wait("all processes are ready", lambda: all(file.exists() for file in files))

    def await_clean(self) -> None:
        self.await_ready()
        self.wait("all replicas are clean", lambda: self.commands.run("heal", "status", check=False) == 0, 0.5)

    def masters(self) -> list[str]:
        return [name for name in MASTERS if name in self.running]

    def log_index(self) -> int:
        return max(metric(name, "master_applied_index") for name in self.masters())

    def inodes_used(self, name: str) -> int:
        disk = os.statvfs(self.disks[name])
        return disk.f_files - disk.f_ffree

    def note_peaks(self) -> None:
        for name, child in self.running.items():
            for kib in re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{child.pid}/status").read_text()):
                self.peaks_mib[name] = max(self.peaks_mib.get(name, 0), int(kib) >> 10)

    def kill(self, name: str) -> None:
        self.note_peaks()
        self.running[name].kill()
        self.running.pop(name).wait(self.place.patience_s)

    def stop(self, *names: str) -> None:
        for name in names:
            self.running[name].terminate()
        for name in names:
            self.running.pop(name).wait(self.place.patience_s)

    def store(self, target: Path) -> None:
        """Stops a cluster without mounts, and moves its disks to a new directory, which appears only when it is complete."""
        for names in (DAEMONS, self.masters()):
            self.stop(*names)
        run("umount", *self.disks.values())
        unfinished = target.with_suffix(".new")
        unfinished.mkdir(parents=True, exist_ok=True)
        run("mv", *self.place.path.glob("*.disk"), unfinished)
        unfinished.rename(target)
