"""The servers that an upgrade leads to, unpacked once for each process."""
import atexit
import functools
import os
import shutil
import tempfile

from cluster import SOURCE
from servers import unpack


@functools.cache
def place():
    folder = tempfile.mkdtemp(prefix="pgcm-servers-", dir="/tmp")  # where the servers' user may go
    atexit.register(shutil.rmtree, folder)
    os.chmod(folder, 0o755)
    return folder


def bin_dir(version):
    return unpack(version, SOURCE / "build/servers", place())
