"""The checked writer: writer.py DIRECTORY THE-SAME-ON-ANOTHER-MOUNT STEPS-FILE [LOST+FOUND]

In each step, it makes a small file and overwrites a block of a larger one, and syncs both. It adds a byte to STEPS-FILE
for each step that succeeds. When its input ends, it reads all that on the other mount, and prints its findings as JSON.
With LOST+FOUND, it allows for a metadata restore: calls may fail, and new files may lose their names.

It is a process of its own, because a process cannot start another while it has a file open on a mount that waits.
"""

import json
import os
import random
import select
import sys
import time
from pathlib import Path

BLOCK, BLOCKS = 4096, 64
STEP_S = 0.5
# A daemon would store a file of up to 16 KiB in its database first, and the costs of a step would come 10 s late.
FILE_BYTES = 20 << 10


def write_synced(path: Path, content: bytes, offset: int = 0) -> int:
    """Returns the number of the inode."""
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT, 0o644)
    try:
        if os.pwrite(descriptor, content, offset) != len(content):
            raise OSError(f"a write to {path} was short")
        os.fsync(descriptor)
        return os.fstat(descriptor).st_ino
    finally:
        os.close(descriptor)


class Writer:
    """Remembers what the files must hold."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.files: dict[str, tuple[int, bytes]] = {}
        # A block whose last writes have failed may hold any of them, or what it held before.
        self.blocks = [[os.urandom(BLOCK)] for _ in range(BLOCKS)]
        directory.mkdir()
        write_synced(directory / "blocks", b"".join(allowed[0] for allowed in self.blocks))

    def step(self) -> None:
        content, index = os.urandom(FILE_BYTES), random.randrange(BLOCKS)
        name = content[:8].hex()
        self.files[name] = write_synced(self.directory / name, content), content
        block = content[:BLOCK]
        self.blocks[index].append(block)
        write_synced(self.directory / "blocks", block, index * BLOCK)
        self.blocks[index] = [block]

    def check(self, directory: Path, lost_and_found: Path | None) -> list[str]:
        found = (directory / "blocks").read_bytes()
        wrong = [f"block {i}" for i, allowed in enumerate(self.blocks) if found[i * BLOCK : (i + 1) * BLOCK] not in allowed]
        for name, (inode, content) in self.files.items():
            path = directory / name
            if lost_and_found and not path.exists():
                path = lost_and_found / f"inode-{inode}"
            if path.read_bytes() != content:
                wrong.append(str(path))
        return [f"{what} has wrong bytes" for what in wrong]


def main(here: Path, there: Path, steps_file: Path, lost_and_found: Path | None = None) -> None:
    writer, problems, times_s = Writer(here), [], [STEP_S]
    with steps_file.open("ab", 0) as steps:
        while not select.select([sys.stdin], [], [], max(0, STEP_S - times_s[-1]))[0]:
            began = time.monotonic()
            try:
                writer.step()
                steps.write(b".")
            except OSError as error:
                if not lost_and_found:
                    problems.append(f"a step failed: {error}")
            times_s.append(time.monotonic() - began)
    try:
        problems = writer.check(there, lost_and_found) + problems
    except OSError as error:
        problems.insert(0, f"the check failed: {error}")
    print(json.dumps({"problems": problems[:5], "longest_s": max(times_s[1:], default=0)}))


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
