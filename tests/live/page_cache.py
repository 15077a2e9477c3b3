"""The kernel's cache of files on a disk."""
import contextlib
import ctypes
import mmap
import os

from processes import run

SYS_CACHESTAT = 451  # the same on all of Debian's architectures but MIPS


def evict(files):
    for path in files:
        with contextlib.suppress(FileNotFoundError, IsADirectoryError), open(path, "rb") as file:
            os.fdatasync(file.fileno())  # dirty pages would stay
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def loaded_share(path):
    """How much of the file was read into the cache since evict(), from 0 to 1.

    A kernel with proactive reclaim drops pages at any time. Since Linux 6.5, cachestat(2) counts those too.
    """
    whole_file, counts = (ctypes.c_uint64 * 2)(), (ctypes.c_uint64 * 5)()
    with open(path, "rb") as file:
        has_counts = ctypes.CDLL(None).syscall(SYS_CACHESTAT, file.fileno(), whole_file, counts, 0) == 0
    if has_counts:
        cached, _dirty, _writeback, reclaimed, _recently_reclaimed = counts
        loaded = (cached + reclaimed) * mmap.PAGESIZE
    else:
        loaded = int(run("fincore", "--bytes", "--noheadings", "--output", "RES", path).expect(0).out)
    return loaded / path.stat().st_size
