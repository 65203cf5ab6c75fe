"""Fills a cluster with small files, and ages images in it."""

import os
import random
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from commands import side_by_side
from serving import BLOCK, MIB, write_file

from aging.cluster import DAEMONS, MASTERS, Cluster
from aging.workplace import say

VOLUME, TREE = "files", "tree"
FILES_IN_DIRECTORY = 250
WRITERS = 4
CLONES = 3
BLOCKS_IN_GENERATION = 8


@dataclass(frozen=True)
class Size:
    """What a cluster holds. The images grow with the files, so that neither hides the costs of the other."""

    files: int
    images: int
    image_mib: int
    generations: int

    def __str__(self) -> str:
        return f"{self.files:,} files"


def fill_directory(tree: Path, numbers: range) -> None:
    directory = tree / str(numbers.start)
    directory.mkdir(parents=True)
    for number in numbers:
        descriptor = os.open(directory / str(number), os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644)
        os.write(descriptor, os.urandom(BLOCK))
        os.close(descriptor)
        if (number + 1) % 10_000 == 0:
            say(f"has written about {number + 1:,} files")


@contextmanager
def adding_files(cluster: Cluster, numbers: range) -> Iterator[None]:
    """Writes in the background, and then waits for the rest."""
    parts = [numbers[i : i + FILES_IN_DIRECTORY] for i in range(0, len(numbers), FILES_IN_DIRECTORY)]
    writers = ThreadPoolExecutor(WRITERS)
    try:
        directories = [writers.submit(fill_directory, cluster.mounts["writer"] / TREE, part) for part in parts]
        yield
        for directory in directories:
            directory.result(cluster.place.patience_s)
    finally:
        writers.shutdown(wait=False, cancel_futures=True)


def overwrite(image: Path) -> None:
    with image.open("r+b", 0) as file:
        for offset in random.sample(range(0, os.fstat(file.fileno()).st_size, BLOCK), BLOCKS_IN_GENERATION):
            os.pwrite(file.fileno(), os.urandom(BLOCK), offset)
        os.fsync(file.fileno())


def add_images(cluster: Cluster, volume: str, count: int, size: Size) -> None:
    """All snapshots stay. The clones are of the last one."""
    images = [cluster.mounts["images"] / str(i) for i in range(count)]
    for image in images:
        write_file(image, os.urandom(MIB), size.image_mib)
    for generation in range(1, size.generations + 1):
        cluster.commands.run("snapshot", "create", volume, f"g{generation}")
        side_by_side([partial(overwrite, image) for image in images])
        if generation % 25 == 0:
            say(f"has made {generation} snapshots")
    for clone in range(CLONES):
        cluster.commands.run("snapshot", "clone", volume, f"g{size.generations}", f"{volume}-clone-{clone}")


def grow(cluster: Cluster, present: Size | None, wanted: Size) -> None:
    """Starts the cluster, and adds what is missing. The new images get a volume, and so generations, of their own."""
    # A master that is a year old has trimmed its log, so that a new master must copy its database.
    cluster.spawn(MASTERS[0], f"--log-entries={max(10, wanted.files // 20)}")
    for name in DAEMONS:
        cluster.spawn(name)
    cluster.await_clean()
    if not present:
        cluster.wait("the master knows the disks", lambda: len(cluster.commands.ask("storage", "list")) == len(DAEMONS))
        cluster.commands.run("volume", "create", VOLUME)
    volume = f"images-{wanted.images}"
    cluster.commands.run("volume", "create", volume)
    cluster.spawn_mount("writer", VOLUME)
    cluster.spawn_mount("images", volume)
    cluster.await_ready()
    with adding_files(cluster, range(present.files if present else 0, wanted.files)):
        add_images(cluster, volume, wanted.images - (present.images if present else 0), wanted)

    def is_at_rest() -> bool:
        status = cluster.commands.ask("heal", "status")
        return bool(status["clean"] and not any(member["dirty"] for member in status["members"]))

    cluster.stop(*cluster.mounts)
    cluster.wait("no file is dirty", is_at_rest, 0.5)
