"""A monitoring host's directory of configurations, for clusters that `pgcm init` and `pgcm join` have created."""
import re
import shutil
import socket
import subprocess
import tempfile
from pathlib import Path

from cluster import PGCM, set_key
from local_cluster import LocalCluster
from processes import run
from waiting import PATIENCE, until


def new_cluster(size):
    """Its name is "main", like that of all others."""
    return LocalCluster().set_up(size)


class SilentHost:
    """Drops connection attempts without an answer, because its queue of them is full."""

    def __init__(self, host="127.0.0.1", port=0):
        self.listener = socket.create_server((host, port), backlog=0)
        self.port = self.listener.getsockname()[1]
        self.filler = socket.create_connection((host, self.port))

    def close(self):
        self.filler.close()
        self.listener.close()


class Directory:
    def __init__(self):
        self.base = Path(tempfile.mkdtemp(prefix="pgcm-fleet-"))
        self.path, self.passfile, self.log = self.base / "clusters", self.base / "pgpass", self.base / "serve.log"
        self.path.mkdir()
        self.passfile.touch(0o600)
        self.server = self.address = None

    def write(self, name, text):
        file = self.path / f"{name}.toml"
        file.touch(0o600)
        file.write_text(text)

    def add(self, name, cluster, source=None, **keys):
        """A copy of a node's file, by default of the last one's, which names all nodes. Keys are SECTION__KEY."""
        text = re.sub(r"(?m)^(local|dir) = .*\n", "", (source or list(cluster)[-1]).toml.read_text())
        for key, raw in keys.items():
            text = set_key(text, key.replace("__", "."), raw)
        self.write(name, text)
        password = re.search(r"pgcm:(\w+)", (cluster.dir / ".pgpass").read_text()).group(1)
        with open(self.passfile, "a") as file:
            file.writelines(f"{node.host}:{node.port}:*:pgcm:{password}\n" for node in cluster)

    def add_address(self, name, port, more=""):
        """A cluster of one node, at this port."""
        node = f'[[node]]\nname = "n1"\nconninfo = "host=127.0.0.1 port={port}"\n'
        self.write(name, f'[cluster]\nname = "main"\n{node}{more}')

    def command(self, *words):
        return ["env", f"PGPASSFILE={self.passfile}", PGCM, "-c", str(self.path), *map(str, words)]

    def pgcm(self, *words):
        return run(*self.command(*words))

    def serve(self, *words):
        with open(self.log, "wb") as log:
            self.server = subprocess.Popen(self.command("serve", "--listen", self.address or self._free(), *words),
                                           stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        until(lambda: f"pgcm serve listens\n{self.log.read_text()}", lambda: "listening on" in self.log.read_text())

    def _free(self):
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.address = f"127.0.0.1:{free.getsockname()[1]}"
        return self.address

    def curl(self, path, *options, scheme="http"):
        return run("curl", "-sS", "--noproxy", "*", *options, f"{scheme}://{self.address}{path}")

    def end_server(self):
        """Returns its exit code."""
        server, self.server = self.server, None
        server.terminate()
        return server.wait(PATIENCE)

    def remove(self):
        if self.server:
            self.end_server()
        shutil.rmtree(self.base)
