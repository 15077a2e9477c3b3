"""A cluster that `pgcm init` and `pgcm join` create on loopback, with no file edited. Needs no root."""
import os
import random
import shutil
import signal
import tempfile
from pathlib import Path

from cluster import PGCM, SERVER, Cluster, Node, living
from processes import processes_of, run, signal_all
from waiting import until


class LocalNode(Node):
    def __init__(self, name, address, cluster):
        super().__init__(name, {"port": 0, "socket": "", "http": f"{address}:9889", "netns": "", "host": address},
                         cluster)
        self.state = self.dir / "data.pgcm"
        self.server_log = self.state / "server.log"
        self.home = cluster.dir
        self.options = ["--name", name, "--address", address, "--pgdata", self.data]

    @property
    def superuser(self):
        """By peer authentication."""
        return {**super().superuser, "user": self.cluster.tester}

    def in_network(self, *command):
        """As the owner of the cluster."""
        path = [f"PATH={SERVER}:{os.environ['PATH']}"] if SERVER else []
        return [*self.cluster.become_owner, "env", "--chdir=/", f"HOME={self.home}", *path, *map(str, command)]

    def pgcm(self, program, *words):
        return super().pgcm(self.cluster.copies.get(program, self.cluster.program), *words)

    def read_address(self):
        """init and join choose the port."""
        port, self.socket = (self.data / "postmaster.pid").read_text().splitlines()[3:5]
        self.port = int(port)

    def psql(self, text):
        return run(*self.in_network("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", self.socket, "-p", self.port,
                                    "postgres"), stdin=text).expect(0)


class Part:
    """What a site has beside its nodes, such as Archive or Poolers. It keeps its state in the cluster."""

    def attach(self, cluster):
        """The cluster has no node yet."""

    def prepare_primary(self, cluster, primary):
        """After `init`, and before any agent runs."""

    def complete(self, cluster):
        """All nodes have joined."""


class LocalCluster(Cluster):
    """Empty until set_up(), or init() and join(), are called. Run by root, it belongs to the user postgres."""
    node_type = LocalNode

    def __init__(self, *parts):
        self.parts, self.init_options, self.other_servers = parts, {}, []
        self.base = Path(tempfile.mkdtemp(prefix="pgcm-live-"))
        self.base.chmod(0o755)
        self.dir = self.base / "cluster"
        self.nodes, self.witnesses, self.agents, self.former_nodes = {}, {}, (PGCM, {}), []
        living.append(self)
        self.subnet = f"127.{random.randint(1, 250)}.{random.randint(1, 250)}"
        self.program = shutil.copy(PGCM, self.base)  # the owner may have no access to the checkout
        self.copies = {}
        self.owner = self.tester = self.base.owner()
        self.become_owner = []
        self.dir.mkdir()
        if os.geteuid() == 0:
            self.owner = "postgres"
            self.become_owner = ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"]
            shutil.chown(self.dir, self.owner)
        for part in parts:
            part.attach(self)

    def set_up(self, size=3, durability=None):
        first = self.add_node()
        first.options += [word for pair in self.init_options.items() for word in pair]
        self.join_line = self.init(first, durability)
        for part in self.parts:
            part.prepare_primary(self, first)

        self.start_agents(first)
        self.add_standbys(self.join_line, size - 1)
        for part in self.parts:
            part.complete(self)
        return self

    def secret_file(self, name, text, mode=0o600):
        path = self.dir / name
        path.write_text(text, encoding="utf-8")
        path.chmod(mode)
        shutil.chown(path, self.owner)
        return path

    def use_agents(self, program, environment):
        self.copies[program] = shutil.copy(program, self.base)
        self.agents = program, environment

    def add_node(self):
        number = len(self.nodes) + len(self.former_nodes) + 1
        node = self.nodes[f"p{number}"] = self.node_type(f"p{number}", f"{self.subnet}.{number}", self)
        return node

    def init(self, node, durability=None):
        """Returns the line to join with."""
        chosen = ["--durability", durability] if durability else []
        line = self.pgcm(node, "init", "--yes", *chosen, *node.options).expect(0).out
        node.read_address()
        if self.tester != self.owner:
            node.psql(f"SET search_path = ''; SELECT 'CREATE ROLE {self.tester} SUPERUSER LOGIN' "
                      f"WHERE to_regrole('{self.tester}') IS NULL \\gexec")
        return line

    def join(self, node, line):
        """Returns what the command printed."""
        _, code, _, _, _, address = line.split()  # echo CODE | pgcm join ADDRESS
        output = self.pgcm(node, "join", address, *node.options, stdin=code + "\n", seconds=180)
        if output.code == 0:
            node.read_address()
        return output

    def add_standbys(self, line, count):
        for _ in range(count):
            node = self.add_node()
            self.join(node, line).expect(0)
            self.start_agents(node)

    def lose_host(self, node):
        """Server, agent and guard die at the same moment."""
        node.freeze_host()
        signal_all(node.stopped, signal.SIGKILL)
        self.kill_agents(node)

    def forget(self, node):
        """After `pgcm remove`."""
        self.former_nodes.append(self.nodes.pop(node.name))

    def remove(self):
        if self not in living:
            return
        nodes = [*self, *self.former_nodes]
        self.kill_agents(*nodes)
        # An immediate shutdown, because a server that is killed leaves its socket and shared memory behind.
        signal_all(processes_of(self.base), signal.SIGCONT)
        signal_all(filter(None, (node.postmaster() for node in nodes)), signal.SIGQUIT)
        until("the servers stop", lambda: not any(node.postmaster() for node in nodes))
        until("the guards end", lambda: not (left := processes_of(self.base)) or signal_all(left, signal.SIGKILL))
        shutil.rmtree(self.base)
        living.remove(self)
        for server in self.other_servers:
            server.remove()
