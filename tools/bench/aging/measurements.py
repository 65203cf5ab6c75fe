"""The measurements. Each gets a running cluster, with the mounts `writer` and `reader`."""

import re
import shutil
from collections.abc import Callable

from aging.build import TREE, VOLUME
from aging.cluster import DAEMONS, MASTERS, SPARE, Cluster, metric, page
from aging.meter import Meter
from aging.workplace import Inconclusive

# A mount keeps so many leases of files that it has read.
LEASES_MAX = 8192


def require(what: str, found: int, wanted: int) -> None:
    if found < wanted:
        raise Inconclusive(f"{what}: found {found:,}, expected at least {wanted:,}")


def output_of(cluster: Cluster, *command: object) -> str:
    (cluster.place.path / "program.log").unlink(missing_ok=True)
    child = cluster.place.spawn("program", *command)
    cluster.wait(f"`{command[0]}` ends", lambda: child.poll() is not None, 0.02)
    if child.returncode:
        raise Inconclusive(f"{command[0]} failed: {cluster.place.log('program')[-800:]}")
    return cluster.place.log("program")


def walk(meter: Meter) -> list[str]:
    """Lists the small files with their attributes, on the mount that does not write. Returns their paths."""
    paths = output_of(meter.cluster, "find", meter.cluster.mounts["reader"] / TREE, "-type", "f", "-size", "4k").splitlines()
    require("files in the tree", len(paths), meter.size.files)
    return paths


def scrub(meter: Meter) -> None:
    """One daemon checks all its replicas."""
    commands = meter.cluster.commands
    with meter.measuring():
        commands.run("scrub", DAEMONS[0], "--output=json")
        meter.lap("scrubbed")
        require("scrubbed files", sum(row["files"] for row in commands.output()), meter.size.files)


def find(meter: Meter) -> None:
    with meter.measuring():
        walk(meter)
        meter.lap("found")


def remove(meter: Meter) -> None:
    cluster = meter.cluster
    before = {name: cluster.inodes_used(name) for name in DAEMONS}

    def freed() -> int:
        """Each step of the writer takes one inode, and so does its first file."""
        return min(before[name] - cluster.inodes_used(name) for name in DAEMONS) + meter.steps() + 1

    with meter.measuring():
        output_of(cluster, "rm", "-rf", cluster.mounts["reader"] / TREE)
        meter.lap("removed")
        # The daemons may have made some files and directories of their own meanwhile.
        wanted = meter.size.files - min(100, meter.size.files // 2)
        cluster.wait("the disks have freed the files", lambda: freed() >= wanted)
        meter.lap("freed")


def move_to_spare(meter: Meter, *, lost: bool) -> None:
    cluster, old = meter.cluster, DAEMONS[-1]
    replicas = sum(row["name"] == old for row in cluster.commands.ask("heal", "status")["members"])
    cluster.spawn(SPARE)
    cluster.await_clean()

    def is_in_step() -> bool:
        return any(int(count) >= replicas for count in re.findall(r"(\d+) of \d+ replicas are in step", page(SPARE, "/health")))

    with meter.measuring(lost_daemon=old if lost else ""):
        if lost:
            cluster.kill(old)
            cluster.commands.begin("storage", "replace", old, SPARE)
        else:
            cluster.commands.begin("storage", "drain", old)
        cluster.wait("the new disk is in step", lambda: cluster.commands.has_ended() or is_in_step(), 0.5)
        meter.lap("in step")
        cluster.commands.end()
        cluster.await_clean()
        meter.lap("read back")
    require("files on the new disk", cluster.inodes_used(SPARE), meter.size.files)


def rebuild(meter: Meter) -> None:
    move_to_spare(meter, lost=True)


def drain(meter: Meter) -> None:
    move_to_spare(meter, lost=False)


def backup(meter: Meter) -> None:
    with meter.measuring():
        meter.cluster.commands.run("metadata", "backup", meter.cluster.place.path / "measured.backup")
        meter.lap("saved")


def restore(meter: Meter) -> None:
    """The only master is lost with its directory. The daemons and mounts keep running."""
    cluster, master, file = meter.cluster, MASTERS[0], meter.cluster.place.path / "restored.backup"
    data = cluster.data(master)
    with meter.measuring(restores=True):
        cluster.commands.run("metadata", "backup", file)
        meter.await_steps(2)
        last_entry = cluster.log_index()
        cluster.kill(master)
        shutil.rmtree(data)
        meter.restart_clock()
        cluster.commands.run("metadata", "restore", file, f"--data={data}")
        meter.lap("restored")
        cluster.spawn(master)
        cluster.await_clean()
        meter.lap("clean")
        meter.await_steps(1)
        meter.lap("writer goes on")
        starts = [int(start) for log in data.rglob("log_*") for start in re.findall(r"\d+", log.name)[:1]]
        require("files of the restored master's log", len(starts), 1)
        meter.skipped_entries = min(starts) - last_entry
    walk(meter)


def new_master(meter: Meter) -> None:
    cluster, name = meter.cluster, MASTERS[1]
    cluster.disk(name)
    with meter.measuring():
        wanted = cluster.log_index()
        cluster.spawn(name)
        cluster.await_ready()
        cluster.wait("the new master has caught up", lambda: metric(name, "master_applied_index") >= wanted, 0.25)
        meter.lap("caught up")
    require("copies of the leader's database", cluster.place.log(MASTERS[0]).count(f"{name} has the checkpoint"), 1)


def leader(cluster: Cluster) -> str:
    """Empty unless a running master leads, and three vote."""
    roles = {row["master"]: row["role"] for row in cluster.commands.try_ask("master", "list") or []}
    voting = sorted(roles.values()) == ["follows", "follows", "leads"]
    return next((name for name in cluster.masters() if voting and roles[name] == "leads"), "")


def change_leader(meter: Meter) -> None:
    """The leader of three masters is killed, while a mount has all names cached, and as many leases as it may keep."""
    cluster = meter.cluster
    for name in MASTERS:
        if name not in cluster.running:
            cluster.spawn(name)
            cluster.await_ready()
    cluster.wait("three masters vote", lambda: leader(cluster), 0.5)
    names = cluster.place.path / "names"
    names.write_text("\0".join(walk(meter)[:LEASES_MAX]))
    output_of(cluster, "xargs", "--null", f"--arg-file={names}", "cksum")
    # The list ends after 5,000 leases.
    leases = cluster.commands.ask("lock", "list", f"--volume={VOLUME}")["leases"]
    require("leases", len(leases), min(meter.size.files, LEASES_MAX) // 2)
    old = leader(cluster)
    require("leaders", len(old.split()), 1)
    with meter.measuring():
        cluster.kill(old)
        # A step that was under way may have had all its answers already.
        meter.await_steps(2)
        meter.lap("writer goes on")
        walk(meter)
        meter.lap("found")
    require("new leaders", len(leader(cluster).split()), 1)


# The measurements of one row share a copy of the cluster, because none spoils it for the later ones.
ROWS: list[dict[str, Callable[[Meter], None]]] = [
    {"rebuild": rebuild, "master": new_master, "leader": change_leader},
    {"drain": drain, "backup": backup, "restore": restore},
    {"scrub": scrub, "find": find, "rm": remove},
]
