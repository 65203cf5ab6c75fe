"""The workloads of fsbench that run everyday commands, each on a small tree and on one that is ten times larger."""

import json
import os
import random
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from sharing import differs, put

PNPM_VERSION = "12.32.0"
PNPM_HOME = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", f"lockstep/pnpm-{PNPM_VERSION}")
SMALL_FILES = 120
# Lockstep gives the delegation of a directory back 2 s after its last change. Until then, a tree is cheaper to change than an old one.
AGEING_S = 2.3
OLD_TIME_S = 1_600_000_000
OWNER = 4711
MAKEFILE = b"""\
all.a: $(patsubst %.s,%.o,$(wildcard */*/*.s))
\tar rcs $@ $^
%.o: %.s
\tas -o $@ $<
"""
IMPORTS = b"""\
import importlib, sys
print(sum(importlib.import_module(name).NUMBER == number for number, name in enumerate(sys.argv[1:])))
"""


def sources(count: int, suffix: str, edition: int = 0) -> dict[str, bytes]:
    """Files of mostly under 8 KiB, ten in a directory. Both Python and the assembler accept their text."""
    chance = random.Random(edition)
    return {
        f"p{number // 100}/m{number // 10}/f{number}{suffix}": b"NUMBER = %d\n# %s\n"
        % (number, chance.randbytes(int(chance.lognormvariate(7.3, 1))).hex().encode())
        for number in range(count)
    }


def write_tree(top: Path, files: dict[str, bytes]) -> None:
    for name, content in files.items():
        put(top / name, content)


def differing(top: Path, files: dict[str, bytes]) -> int:
    return sum(differs(top / name, content) for name, content in files.items())


@dataclass
class Tree:
    """`here` and `there` are one directory on two mounts. `local` is on this machine's disk, and has the files below `source`."""

    files: dict[str, bytes]
    here: Path
    there: Path
    local: Path
    output: str = ""

    def run(self, script: str) -> str:
        """Runs a shell in `here`, without the settings of this user and machine."""
        variables = {
            "HOME": str(self.local),
            "PATH": f"{PNPM_HOME}/node_modules/.bin:{os.environ['PATH']}",
            "GIT_CONFIG_NOSYSTEM": "1",
            "LOCAL": str(self.local),
            "THERE": str(self.there),
            "PYTHON": sys.executable,
        }
        done = subprocess.run(["sh", "-ec", script], cwd=self.here, env=variables, input=b"", capture_output=True, check=True)
        return done.stdout.decode()

    def flush(self) -> None:
        """Waits for the changes, and the bytes of closed files, that the mount has not sent yet."""
        directory = os.open(self.here, os.O_RDONLY)
        try:
            os.fsync(directory)
        finally:
            os.close(directory)

    def edited(self) -> dict[str, bytes]:
        """The same names with other contents."""
        return sources(len(self.files), Path(next(iter(self.files))).suffix, edition=1)

    def count_unless(self, top: str, is_right: Callable[[Path], bool]) -> int:
        return sum(not is_right(self.here / top / name) for name in self.files)

    def unlisted(self) -> int:
        """The files that the output of `ls -lR` omits, or shows with a wrong size."""
        sizes = {words[-1]: words[4] for line in self.output.splitlines() if line.startswith("-") and (words := line.split())}
        return sum(sizes.get(Path(name).name) != str(len(content)) for name, content in self.files.items())


@dataclass
class Everyday:
    """Each public method is a workload. `mounts` are views of one directory, and the other fields are those of fsbench."""

    mounts: list[Path]
    scale: float
    counters: Callable[[], list[float]]
    note: Callable[[str, float, float, list[float]], None]
    drop_caches: Callable[[], None]
    wrong: dict[str, int]
    rests: bool

    @contextmanager
    def _trees(self, suffix: str = ".txt") -> Iterator[list[Tree]]:
        small = max(10, round(SMALL_FILES * self.scale))
        with tempfile.TemporaryDirectory(prefix="lockstep-everyday-") as local:
            trees = [
                Tree(sources(count, suffix), self.mounts[0] / str(count), self.mounts[1] / str(count), Path(local, str(count)))
                for count in (small, 10 * small)
            ]
            for tree in trees:
                tree.here.mkdir()
                write_tree(tree.local / "source", tree.files)
                for name in tree.files:
                    os.utime(tree.local / "source" / name, (OLD_TIME_S, OLD_TIME_S))
            yield trees

    def _row(self, trees: list[Tree], title: str, script: str, count_wrong: Callable[[Tree], int]) -> None:
        """Times the script on each tree, until the mount has sent all that it wrote behind."""
        time.sleep(AGEING_S * self.rests)
        self.drop_caches()
        names = [f"{title} ({len(tree.files)}) files/s" for tree in trees]
        for name, tree in zip(names, trees, strict=True):
            before, begun = self.counters(), time.monotonic()
            tree.output = tree.run(script)
            tree.flush()
            self.note(name, len(tree.files) / (time.monotonic() - begun), len(tree.files), before)
        for name, tree in zip(names, trees, strict=True):
            self.wrong[name] = int(count_wrong(tree))

    def everyday_git(self) -> None:
        """Clones a local repository, and changes to a branch in which all files differ. Then adds all files to a new repository."""
        commit = "git add -A; git -c user.name=a -c user.email=a@example.org -c maintenance.auto=false commit -qm a"
        clone = 'git clone -qb first "file://$LOCAL/source" clone'
        with self._trees() as trees:
            for tree in trees:
                tree.run('cp -a "$LOCAL/source" new; git init -q new')
                tree.run(f'cd "$LOCAL/source"; git init -qb first; {commit}; git checkout -qb second')
                write_tree(tree.local / "source", tree.edited())
                tree.run(f'cd "$LOCAL/source"; {commit}')
            self._row(trees, "git clone", clone, lambda t: differing(t.here / "clone", t.files))
            for tree in trees:
                put(tree.here / "clone/untracked", b"")
            self._row(trees, "git status", "git -C clone status --porcelain", lambda t: t.output != "?? untracked\n")
            self._row(
                trees,
                "git checkout",
                "git -C clone checkout -q second",
                lambda t: differing(t.here / "clone", t.edited()),
            )
            self._row(
                trees,
                "git add",
                "git -C new add -A",
                lambda t: t.run("git -C new write-tree") != t.run('git -C "$LOCAL/source" rev-parse first^{tree}'),
            )

    def everyday_links(self) -> None:
        """pnpm installs packages of 100 files as hard links into its store, which an earlier installation has filled."""
        install = "pnpm install --offline --store-dir ../store --package-import-method hardlink"
        with self._trees(".js") as trees:
            for tree in trees:
                packages = {name.partition("/")[0] for name in tree.files}
                for package in packages:
                    put(tree.local / f"source/{package}/package.json", json.dumps({"name": package, "version": "1.0.0"}).encode())
                    with tarfile.open(tree.local / f"{package}.tgz", "w:gz") as archive:
                        archive.add(tree.local / "source" / package, "package")
                needs = {package: f"file:{tree.local}/{package}.tgz" for package in packages}
                put(tree.here / "project/package.json", json.dumps({"dependencies": needs}).encode())
                tree.run(f"cd project; {install} >&2; rm -r node_modules")
            self._row(
                trees,
                "pnpm install",
                f"cd project; {install} --frozen-lockfile >&2",
                lambda t: t.count_unless("project/node_modules", lambda path: path.stat().st_nlink == 2),
            )
            self._row(trees, "hard links, ls -lR", "ls -lR project/node_modules/.pnpm", Tree.unlisted)
            self._row(
                trees,
                "hard links, read all",
                "find project/node_modules -name 'f*.js' -exec cat {} +",
                lambda t: sorted(t.output.encode().splitlines()) != sorted(b"".join(t.files.values()).splitlines()),
            )
            self._row(trees, "hard links, rm -rf", "rm -rf project/node_modules", lambda t: (t.here / "project/node_modules").exists())

    def everyday_tree(self) -> None:
        """Copies a tree within the mount, changes each file of the original in five ways, and removes the copy."""
        each_file = "find tree -type f -exec"
        with self._trees() as trees:
            for tree in trees:
                tree.run('cp -a "$LOCAL/source" tree; mkdir moved')
                write_tree(tree.local / "source", tree.edited())
            self._row(trees, "cp -a", "cp -a tree copy", lambda t: differing(t.here / "copy", t.files))
            self._row(
                trees,
                "chown -R",
                f"chown -R {OWNER}:{OWNER} tree",
                lambda t: t.count_unless("tree", lambda path: path.stat().st_uid == OWNER),
            )
            self._row(
                trees,
                "touch",
                f"{each_file} touch {{}} +",
                lambda t: t.count_unless("tree", lambda path: path.stat().st_mtime > OLD_TIME_S),
            )
            self._row(
                trees,
                "setfattr",
                f"{each_file} setfattr -n user.colour -v red {{}} +",
                lambda t: t.count_unless("tree", lambda path: os.getxattr(path, "user.colour") == b"red"),
            )
            self._row(trees, "overwrite", 'cp -r "$LOCAL/source/." tree', lambda t: differing(t.here / "tree", t.edited()))
            self._row(
                trees,
                "mv",
                "mv tree/*/*/* moved",
                lambda t: len({path.name for path in (t.here / "moved").iterdir()} ^ {Path(name).name for name in t.files}),
            )
            self._row(trees, "rm -rf", "rm -rf copy", lambda t: (t.here / "copy").exists())

    def everyday_python(self) -> None:
        """Imports each file as a module. The first start writes their bytecode, and the second reads it."""
        with self._trees(".py") as trees:
            for tree in trees:
                put(tree.local / "source/main.py", IMPORTS)
                put(tree.local / "modules", " ".join(name.removesuffix(".py").replace("/", ".") for name in tree.files).encode())
                tree.run('cp -a "$LOCAL/source" tree')
            for title in ("Python's first imports", "Python's imports"):
                self._row(trees, title, '"$PYTHON" -S tree/main.py $(cat "$LOCAL/modules")', lambda t: len(t.files) - int(t.output))

    def everyday_make(self) -> None:
        """Assembles each file, and makes a library. A compiler would take far longer than the filesystem."""

        def wrong_symbols(tree: Tree) -> int:
            values = {int(line.split()[0], 16) for line in tree.run("nm tree/all.a").splitlines() if "NUMBER" in line}
            return len(values ^ set(range(len(tree.files))))

        with self._trees(".s") as trees:
            for tree in trees:
                put(tree.local / "source/Makefile", MAKEFILE)
                tree.run('cp -a "$LOCAL/source" tree')
            self._row(trees, "make", "make -s -C tree", wrong_symbols)

    def everyday_unpack(self) -> None:
        """Brings a local tree into the mount: with rsync, and with tar, after which another mount lists it at once."""
        with self._trees() as trees:
            for tree in trees:
                tree.run('tar -cf "$LOCAL/source.tar" -C "$LOCAL" source')
            self._row(trees, "rsync -a", 'rsync -a "$LOCAL/source/" tree', lambda t: differing(t.here / "tree", t.files))
            self._row(trees, "tar -x, ls -lR elsewhere", 'tar -xf "$LOCAL/source.tar"; ls -lR "$THERE/source"', Tree.unlisted)


WORKLOADS = ["everyday_git", "everyday_links", "everyday_tree", "everyday_python", "everyday_make", "everyday_unpack"]
