"""Checks that sync(2) and syncfs(2) wait for a mount, and for how long.

usage: DIRECTORY MOUNT_PID STORAGE_PID,... SCENE...

The scenes `handover` and `killed` kill the mount's process, so they come last.
"""

import ctypes
import errno
import os
import re
import signal
import sys
import time
from concurrent.futures import Future, wait
from contextlib import contextmanager
from threading import Thread

directory, mount, daemons = sys.argv[1], int(sys.argv[2]), [int(pid) for pid in sys.argv[3].split(",")]
LIBC = ctypes.CDLL(None, use_errno=True)
HANG_S, OUTAGE_S = 120, 60
fd = os.open(f"{directory}/synced-{mount}", os.O_WRONLY | os.O_CREAT)


def syncfs():
    return ctypes.get_errno() if LIBC.syncfs(fd) else 0


def sync():
    os.sync()
    return 0


def begin(call):
    """On a thread: a child would close the file as it ends, and wait for the daemons."""
    result = Future()
    Thread(target=lambda: result.set_result(call()), daemon=True).start()
    return result


def waits(result):
    return not wait([result], 0.5).done


def is_stopped(pid):
    """All threads get their signal once the first one has stopped."""
    with open(f"/proc/{pid}/status") as status:
        return "State:\tT" in status.read()


@contextmanager
def stopped(pids):
    try:
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)
        while not all(map(is_stopped, pids)):
            time.sleep(0.001)
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


@contextmanager
def unsynced():
    """A write that cannot become durable. The mount would sync it by itself after 1 s."""
    while True:
        start = time.monotonic()
        os.write(fd, b"line\n")
        with stopped(daemons):
            if time.monotonic() - start < 0.5:
                yield
                return


def waiting(call):
    for _ in range(2):
        with unsynced():
            results = [begin(call), begin(call)]
            assert waits(results[0]) and not results[1].done(), "it returns before the write is durable"
        assert [result.result(HANG_S) for result in results] == [0, 0]


def idle(call):
    """Neither the cluster nor the mount's process is needed if nothing is unsynced."""
    os.write(fd, b"line\n")
    assert begin(call).result(HANG_S) == 0
    with stopped([mount]):
        assert begin(call).result(HANG_S) == 0


def outage():
    with unsynced():
        start = time.monotonic()
        assert begin(syncfs).result(OUTAGE_S + 5) == errno.EIO
        assert time.monotonic() - start > OUTAGE_S - 5
        assert begin(syncfs).result(5) == errno.EIO
        begin(sync).result(HANG_S)
        size = os.lseek(fd, 0, os.SEEK_CUR)
    os.fsync(fd)
    assert os.fstat(fd).st_size == size
    if tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) < (6, 12):
        # Such a kernel may also keep the error in the superblock, where the mount cannot take it back.
        begin(syncfs).result(HANG_S)
    assert begin(syncfs).result(HANG_S) == 0, "the outage is over, but its error is not"


def handover():
    """Needs writeback=off, so that the kill loses nothing."""
    with unsynced():
        result = begin(syncfs)
        assert waits(result)
        os.kill(mount, signal.SIGKILL)
        assert waits(result), "it returns with the end of the process"
    assert result.result(HANG_S) == 0
    waiting(syncfs)


def killed():
    with unsynced():
        result = begin(syncfs)
        assert waits(result)
        os.kill(mount, signal.SIGKILL)
        assert result.result(HANG_S) == errno.EIO


SCENES = {
    "syncfs": lambda: (waiting(syncfs), idle(syncfs)),
    "sync": lambda: (waiting(sync), idle(sync)),
    "outage": outage,
    "handover": handover,
    "killed": killed,
}
for name in sys.argv[4:]:
    SCENES[name]()
    print("ok:", name, flush=True)
