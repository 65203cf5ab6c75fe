"""Makes the program of a seed."""

import os
import random

from calls import FALLOCATE_MODES, RENAME_FLAGS, XATTRS
from program import MOUNTS, PAGE, SEGMENT, SPAN, SPAN_STARTS, parse

# A pause ends a little before or after one of these.
TIMERS_MS = {
    "write buffer": 50,
    "queue of changes": 100,
    "end of a burst": 250,
    "post-op": 1000,
    "lease, with lease-idle=1500ms": 1500,
    "delegation": 2000,
    "reaper": 3000,
    "lease": 5000,
}

_FILES = ("f", "g", "d/f", "d/g", "e/f", "d/e/f")
_DIRECTORIES = ("d", "e", "d/e")
_FILE_LOOKS = ("stat", "fstat", "read", "read", "mapped", "reread", "reread", "direct", "xattrs", "readlink")
_DIRECTORY_LOOKS = ("list", "list", "list", "relist", "stat", "stat", "fstat", "xattrs")


def generate(seed):
    # A sync holds back the delegations of its whole mount. So neighbouring seeds, which run at once, all do without.
    return parse(_Generator(random.Random(seed), may_sync=seed // 10 % 2 == 0).lines())


class _Generator:
    """Strings together phrases, each a few steps that real programs make in a row.

    Each seed prefers some phrases and leaves out others, because some states arise only while a kind of step is absent.
    For example, no lease or delegation idles while the other mount watches.
    """

    def __init__(self, chance, may_sync):
        self._chance = chance
        self._files = chance.sample(_FILES, self._pick(1, 1, 2, 3))
        self._last_file = self._files[0]
        self._mount = self._pick(*MOUNTS)
        self._switching = self._pick(0, 0, 0.1, 0.5)
        self._letting_go = self._pick(0.1, 0.5, 0.8)
        self._watching = self._pick([self._mount], [self._mount], [self._mount], [self._other()], MOUNTS, MOUNTS)
        self._syncing = self._pick(0.1, 0.2, 0.7) if may_sync else 0
        self._spans = self._pick(SPAN_STARTS[:1], SPAN_STARTS[:1], SPAN_STARTS)
        self._pauses_left_ms = self._pick(300, 300, 1500, 2500, 4000, 7000)
        self._open = {mount: {} for mount in MOUNTS}  # the flags of each slot
        self._lines = []

    def lines(self):
        phrases = (self._rewrite, self._edit, self._go_on, self._replace, self._temporary, self._attribute,
                   self._name, self._directory, self._burst, self._glance, self._change_watchers,
                   self._other_name, self._relink)
        usual = (5, 4, 4, 1, 1, 4, 3, 1, 0.5 if self._syncing else 2, 2, 1, 2, 1)
        weights = [weight * self._pick(0.01, 1, 1, 3) for weight in usual]
        self._make_directories()
        self._change_watchers()
        self._rewrite()
        while len(self._lines) < 80:
            if self._maybe(self._letting_go):
                self._pick(self._recall, self._recall, self._pause)()
            if self._maybe(self._switching):
                self._mount = self._other()
            self._chance.choices(phrases, weights)[0]()
        self._pause()
        return self._lines

    # ---- choices

    def _pick(self, *choices):
        return self._chance.choice(choices)

    def _maybe(self, probability):
        return self._chance.random() < probability

    def _other(self):
        return "b" if self._mount == "a" else "a"

    def _file(self):
        if self._maybe(0.4):
            self._last_file = self._pick(self._files[0], *self._files)
        return self._last_file

    def _parent(self):
        return os.path.dirname(self._file()) or "."

    def _offset(self):
        return self._pick(*self._spans) + self._pick(0, SPAN // 2, self._chance.randrange(SPAN * 3 // 4))

    def _size(self):
        if len(self._spans) > 1 and self._maybe(0.05):
            return SEGMENT + 3 * PAGE
        return self._pick(self._chance.randint(1, 200), PAGE, self._chance.randint(1, SPAN * 3 // 4))

    def _sight(self):
        if self._maybe(0.65):
            return self._pick(*_FILE_LOOKS), self._file()
        return self._pick(*_DIRECTORY_LOOKS), self._parent()

    # ---- parts of phrases

    def _add(self, *words, mount=None):
        self._lines.append(" ".join(map(str, (mount or self._mount, *words))))

    def _make_directories(self):
        for directory in _DIRECTORIES:
            if any(file.startswith(directory + "/") for file in self._files):
                self._add("mkdir", directory)

    def _begin(self, path, *flags):
        slot = self._pick(1, 2, 3)
        flags += self._pick(("w",), ("rw",), ("rw",)) + self._pick((), (), (), (), ("append",), ("direct",))
        if self._maybe(self._syncing / 3):
            flags += (self._pick("sync", "dsync"),)
        self._add("open", slot, path, ",".join(flags))
        self._open[self._mount][slot] = flags
        return slot

    def _end(self, slot):
        if self._maybe(self._syncing):
            self._add("fsync", slot)
        if self._maybe(0.65):
            self._add("close", slot)
            del self._open[self._mount][slot]

    def _write(self, slot, offset):
        unit = PAGE if "direct" in self._open[self._mount][slot] else 1
        self._add("write", slot, offset // unit * unit, max(1, self._size() // unit) * unit)

    def _use(self, slot):
        flags = self._open[self._mount][slot]
        is_plain = "direct" not in flags and "append" not in flags
        way = self._pick("write", "write", "store", "store", "copy", "sendfile", "fallocate", "truncate", "attribute")
        if way == "store" and is_plain and "rw" in flags:
            ending = "msync" if self._maybe(self._syncing) else "munmap"
            self._add(way, slot, self._pick(0, self._offset()), self._size(), ending)
        elif way in ("copy", "sendfile") and is_plain:
            self._add("open", 0, self._file(), "r")
            self._add(way, slot, self._offset(), min(SPAN, self._size()), 0)
            self._add("close", 0)
        elif way == "fallocate":
            self._add(way, slot, self._offset(), self._size(), self._pick(*FALLOCATE_MODES))
        elif way == "truncate":
            self._add(way, slot, self._offset())
        elif way == "attribute":
            self._attribute(slot)
        else:
            self._write(slot, self._offset())

    # ---- phrases

    def _rewrite(self, path=None):
        slot = self._begin(path or self._file(), "creat", self._pick("trunc", "trunc", "trunc", "trunc", "excl"))
        self._write(slot, 0)
        if self._maybe(0.25):
            self._attribute(slot)
        self._end(slot)

    def _edit(self):
        slot = self._begin(self._file(), "creat")
        for _ in range(self._pick(1, 2, 3)):
            self._use(slot)
        self._end(slot)

    def _go_on(self):
        """Uses a descriptor that has stayed open. Its file may have lost its name since."""
        if self._open[self._mount]:
            slot = self._pick(*self._open[self._mount])
            self._use(slot)
            if self._maybe(0.3):
                self._end(slot)

    def _replace(self):
        self._rewrite("new")
        self._add("rename", "new", self._file(), "replace")

    def _temporary(self):
        slot, path = self._begin(self._parent(), "tmpfile"), self._file()
        self._write(slot, self._offset())
        self._add("unlink", path)
        self._add("link", slot, path)
        self._end(slot)

    def _attribute(self, target=None):
        target = target or self._pick(self._file(), self._file(), self._file(), self._parent())
        self._add(*self._pick(
            ("truncate", target, self._offset()),
            ("utimens", target, "now", "now"),
            ("utimens", target, self._pick("omit", "past", "now"), self._pick("past", "past", "future", "now", "omit")),
            ("utimens", target, "past", "past"),
            ("chmod", target, oct(self._pick(0o600, 0o644, 0o755, 0o4755, 0o2775))),
            ("chown", target, self._pick(0, 1001), self._pick(0, 1002)),
            ("setxattr", target, self._pick("user", "trusted")),
            ("setacl", target, self._pick("access", "access", "default"), oct(self._pick(0o660, 0o754))),
            ("removexattr", target, self._pick(*XATTRS)),
        ))

    def _name(self):
        old, new = self._chance.sample((self._file(), self._pick(*self._files, "f", "g", "d/g")), 2)
        way = self._pick("link", "link", "unlink", "unlink", "rename", "rename", "rename", "special")
        if way == "link":
            self._add(way, old, new)
        elif way == "unlink":
            self._add(way, old)
        elif way == "rename":
            self._add(way, old, new, self._pick("replace", "exchange", *RENAME_FLAGS))
        else:
            self._add("unlink", old)
            self._add(*self._pick(("symlink", old), ("mknod", old, self._pick("file", "socket"))))
            self._glance()
            self._replace()

    def _directory(self):
        old, new = self._chance.sample(_DIRECTORIES, 2)
        if self._maybe(0.5):
            self._add("mkdir", self._pick(old, new))
            self._add("rename", old, new, self._pick("replace", "noreplace", "exchange"))
        else:
            for file in _FILES:
                if os.path.dirname(file) == old:
                    self._add("unlink", file)
            self._add("rmdir", old)
        self._glance()
        self._make_directories()

    def _burst(self):
        """Earns a delegation, and uses it. That takes 8 changes in a row, and 8 more after a sync."""
        path = self._file()
        for index in range(self._pick(6, 10)):
            name = f"{path}{index}"
            make, remove = self._pick((("mkdir", name), "rmdir"), (("symlink", name), "unlink"),
                                      (("open", 0, name, "creat,w"), "unlink"))
            self._add(*make)
            self._add(*self._pick((remove, name), (remove, name), ("chmod", name, oct(0o700))))
        for _ in range(self._pick(0, 2, 4)):
            self._attribute(path)
        self._add("unlink", path)
        self._rewrite(path)

    def _other_name(self):
        """Changes a file that both mounts have cached, through a name that neither watches. That may be written behind."""
        path, other = self._file(), self._pick("other", "other", self._parent() + "/other")
        self._add("link", path, other)
        for _ in range(self._pick(0, 0, 10)):
            self._add("setxattr", other, "user")
        for change in (lambda: self._attribute(other), lambda: self._add("unlink", other)):
            self._add("look", "stat", path, mount=self._pick(*MOUNTS))
            change()
            self._add("look", self._pick("stat", "stat", "xattrs"), path, mount=self._pick(*MOUNTS))

    def _relink(self):
        """Replaces one symbolic link by another, as `ln -sf` does."""
        path, reader = self._file(), self._pick(*MOUNTS)
        for _ in range(2):
            self._add("symlink", "new")
            self._add("rename", "new", path, "replace")
            self._add("look", "readlink", path, mount=reader)
        self._replace()

    def _glance(self):
        self._add("look", *self._sight(), mount=self._pick(*MOUNTS))

    def _recall(self):
        """Looks once from the other mount, which takes away what this one may have held undisturbed."""
        self._add("look", self._pick("stat", "read"), self._last_file, mount=self._other())

    def _pause(self):
        timers_ms = [timer for timer in TIMERS_MS.values() if timer < self._pauses_left_ms] or [5]
        duration_ms = int(self._pick(*timers_ms) * self._pick(0.8, 1.3, self._chance.uniform(0.97, 1.12)))
        self._pauses_left_ms -= duration_ms
        self._add("pause", duration_ms)

    def _change_watchers(self):
        for mount in self._watching:
            self._add("unwatch", mount=mount)
            if self._maybe(0.7):
                self._add("watch", self._pick("stat", "fstat"), self._files[0], self._pick(4, 10), mount=mount)
            for _ in range(self._pick(1, 1, 2)):
                self._add("watch", *self._sight(), self._pick(10, 30, 30, 400), mount=mount)
