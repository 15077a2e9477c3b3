"""The kernel's cache of files on a disk."""
import contextlib
import os

from processes import run


def evict(files):
    for path in files:
        with contextlib.suppress(FileNotFoundError, IsADirectoryError), open(path, "rb") as file:
            os.fdatasync(file.fileno())  # dirty pages would stay
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def cached_share(path):
    """From 0 to 1."""
    return int(run("fincore", "--bytes", "--noheadings", "--output", "RES", path).expect(0).out) / path.stat().st_size
