"""Keeps programs in the page cache, so that dropping the caches makes only the measured files cold."""

import mmap
import re
import resource
import shutil
import sys
from contextlib import ExitStack, suppress
from pathlib import Path

from commands import run
from everyday import PNPM_HOME

SERVERS = re.compile(r"java|gluster|mfs|ceph|bindfs")
CODE = re.compile(r"\.(jar|jsa|so[.\d]*)$|/lib/modules$|^/usr/s?bin/")


def _of_servers() -> set[str]:
    files = set()
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if SERVERS.match((process / "comm").read_text()):
                for link in [*process.glob("map_files/*"), *process.glob("fd/*")]:
                    with suppress(OSError):
                        files.add(str(link.readlink()))
    return set(filter(CODE.search, files))


def _of_workloads() -> set[str]:
    names = (sys.executable, "fio", "tar", "ls", "rm", "find", "cat", "sh", "git", "grep", "tail", "cp", "rsync", "php")
    more = ("mv", "chown", "touch", "setfattr", "make", "as", "ar", f"{PNPM_HOME}/node_modules/.bin/pnpm")
    tools = [path for name in names + more if (path := shutil.which(name))]
    tools += map(str, Path("/usr/lib/postgresql").glob("*/bin/postgres"))
    return {*tools, *re.findall(r"=> (/\S+)", run("ldd", *tools, check=False))}


def keep_programs_cached(cleanup: ExitStack) -> None:
    """Maps the code of all running filesystems, and of the workloads' tools. The kernel drops no mapped page."""
    # Python keeps a descriptor for each mapping.
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    for name in _of_servers() | _of_workloads():
        with suppress(OSError, ValueError), Path(name).open("rb") as file:
            pages = cleanup.enter_context(mmap.mmap(file.fileno(), 0, mmap.MAP_SHARED | mmap.MAP_POPULATE, mmap.PROT_READ))
            pages.madvise(mmap.MADV_DONTFORK)
