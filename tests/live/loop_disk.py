"""An ext4 file system in an image file, whose power can be cut: it loses what was not synced. Needs root."""
import fcntl
import os
import struct
from pathlib import Path

from processes import run
from waiting import until

FIFREEZE, FITHAW = 0xC0045877, 0xC0045878
EXT4_IOC_SHUTDOWN = 0x8004587D
EXT4_GOING_FLAGS_LOGFLUSH = 1
EXT4_GOING_FLAGS_NOLOGFLUSH = 2


class LoopDisk:
    def __init__(self, image, point, size="1G", options=()):
        self.image, self.point = image, point
        self.is_frozen = False
        run("mkfs.ext4", "-q", "-E", "lazy_journal_init", *options, image, size).expect(0)
        self.mount()

    def mount(self):
        """Without the timer and the heuristic by which ext4 forgives a missing fsync."""
        self.point.mkdir()
        run("mount", "-o", "loop,commit=600,noauto_da_alloc,noinit_itable", self.image, self.point).expect(0)

    def cut_power(self):
        """Its users must have been killed."""
        self.shut_down()
        self.remount()

    def shut_down(self, flushes_journal=False):
        """With the journal, new names survive without their data: as empty files, or with zeros."""
        flags = EXT4_GOING_FLAGS_LOGFLUSH if flushes_journal else EXT4_GOING_FLAGS_NOLOGFLUSH
        self._control(EXT4_IOC_SHUTDOWN, flags)

    def freeze(self):
        """As for a snapshot. Whoever writes waits until thaw(), and cannot be killed."""
        self._control(FIFREEZE)
        self.is_frozen = True

    def thaw(self):
        if self.is_frozen:
            self._control(FITHAW)
        self.is_frozen = False

    def _control(self, request, flags=0):
        root = os.open(self.point, os.O_RDONLY | os.O_DIRECTORY)
        try:
            # Without the mount, this would stop the file system of the machine that runs the test.
            device = os.fstat(root).st_dev
            backing = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file")
            if not backing.exists() or not self.image.samefile(backing.read_text().rstrip("\n")):
                raise AssertionError(f"{self.point} is not a mount of {self.image}")
            fcntl.ioctl(root, request, struct.pack("I", flags))
        finally:
            os.close(root)

    def remount(self):
        self.unmount()
        self.mount()

    def unmount(self):
        until(f"{self.point} is unmounted", lambda: run("umount", self.point).code == 0)
        # Hosts that have booted since have copies of the mount, which would keep its cache. This removes them.
        self.point.rmdir()
        until(f"{self.image} is released", lambda: not run("losetup", "--associated", self.image).expect(0).out)
