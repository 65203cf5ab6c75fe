"""A mount is suspended with two closed files unsent, and another one takes the name of one.

usage: DIRECTORY SAME_ON_ANOTHER_MOUNT PID_OF_THE_FIRST_MOUNT PID_OF_THE_MASTER
"""

import errno
import os
import signal
import sys
import time
from pathlib import Path

here, there = Path(sys.argv[1]) / "inbox", Path(sys.argv[2]) / "inbox"
suspended, master = int(sys.argv[3]), int(sys.argv[4])

here.mkdir()
for i in range(30):
    (here / f"early{i}").write_text("early")
list(here.iterdir())

os.kill(master, signal.SIGSTOP)
try:
    # The other changes stay behind this one, which gets no answer.
    (here / "first").mkdir()
    time.sleep(0.2)
    with open(here / "free", "wb", 0) as free, open(here / "taken", "wb", 0) as taken:
        free.write(b"free")
        taken.write(b"mine")
    os.kill(suspended, signal.SIGSTOP)
finally:
    os.kill(master, signal.SIGCONT)
try:
    (there / "unrelated").write_text("unrelated")
    assert not (there / "free").exists(), "INCONCLUSIVE: the files were sent"
    (there / "taken").write_text("theirs")
finally:
    os.kill(suspended, signal.SIGCONT)

# The mount reports once that the name is not that of its own file.
for report in (lambda: os.fsync(os.open(here, os.O_RDONLY)), (here / "taken").read_text):
    try:
        report()
        sys.exit("the lost name is not reported")
    except OSError as error:
        assert error.errno == errno.EIO

for folder in (here, there):
    assert (folder / "free").read_text() == "free"
    assert (folder / "taken").read_text() == "theirs"
    own = folder.parent / "lost+found" / str(os.getuid())
    assert (own / "inbox" / "taken").read_text() == "mine"
    assert (own.stat().st_uid, own.stat().st_mode & 0o7777) == (os.getuid(), 0o700)
