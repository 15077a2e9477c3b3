"""An ext4 file system in an image file, whose power can be cut: it loses what was not synced. Needs root."""
import fcntl
import os
import struct
from pathlib import Path

from processes import run
from waiting import until

EXT4_IOC_SHUTDOWN = 0x8004587D
EXT4_GOING_FLAGS_NOLOGFLUSH = 2


class LoopDisk:
    def __init__(self, image, point):
        self.image, self.point = image, point
        run("mkfs.ext4", "-q", image, "1G").expect(0)
        point.mkdir()
        self.mount()

    def mount(self):
        run("mount", "-o", "loop", self.image, self.point).expect(0)

    def cut_power(self):
        """Mounts it again, as after a boot. Its users must have been killed."""
        root = os.open(self.point, os.O_RDONLY | os.O_DIRECTORY)
        try:
            # Without the mount, this would shut down the file system of the machine that runs the test.
            device = os.fstat(root).st_dev
            backing = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file")
            if not self.image.samefile(backing.read_text().rstrip("\n")):
                raise AssertionError(f"{self.point} is not a mount of {self.image}")
            fcntl.ioctl(root, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
        finally:
            os.close(root)
        self.unmount()
        self.mount()

    def unmount(self):
        until(f"{self.point} is unmounted", lambda: run("umount", self.point).code == 0)
