"""Other versions of pgBackRest, and an S3 server on loopback."""
import functools
import os
import socket
import subprocess
from pathlib import Path
from unittest import mock

from cluster import SOURCE
from newer_servers import place
from processes import run
from servers import conda_program, unpack_pgbackrest
from waiting import until

CACHE = SOURCE / "build/servers"


@functools.cache
def pgbackrest_of(release):
    return unpack_pgbackrest(release, CACHE, place())


def first_in_path(folder):
    return mock.patch.dict(os.environ, PATH=f"{folder}:{os.environ['PATH']}")


class S3:
    """Keeps its bucket in `files`. pgBackRest needs TLS."""

    def __init__(self, folder):
        self.folder = Path(folder)
        self.files = self.folder / "buckets/backups"
        self.files.mkdir(parents=True)
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost",
            "-keyout", self.folder / "key", "-out", self.folder / "certificate").expect(0)
        self.options = f"""repo1-type=s3
repo1-path=/pg
repo1-s3-bucket=backups
repo1-s3-endpoint=127.0.0.1
repo1-storage-port={self.port}
repo1-storage-verify-tls=n
repo1-s3-uri-style=path
repo1-s3-region=us-east-1
repo1-s3-key=tester
repo1-s3-key-secret=not-a-secret
"""
        self.start()

    def start(self):
        self.process = subprocess.Popen(
            [conda_program("rclone", CACHE), "serve", "s3", "--config", "/dev/null", "--addr", f"127.0.0.1:{self.port}",
             "--auth-key", "tester,not-a-secret", "--cert", self.folder / "certificate", "--key", self.folder / "key",
             self.files.parent], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.port)) == 0
        until("the S3 server listens", listens)

    def stop(self):
        self.process.kill()
        self.process.wait()
