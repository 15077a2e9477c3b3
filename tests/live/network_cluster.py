"""A cluster that `pgcm init` and `pgcm join` create on hosts with a network between them. Needs root."""
import json
import shutil
import signal

from local_cluster import LocalCluster, LocalNode
from network import SUBNET, Network
from processes import run, signal_all


class NetworkNode(LocalNode):
    def __init__(self, number, cluster):
        super().__init__(f"p{number}", cluster.network.add_host(number), cluster)
        self.number = number
        self.netns = cluster.network.namespace(number)
        self.sockets = cluster.base / f"sockets-{self.name}"
        self.sockets.mkdir()
        shutil.chown(self.sockets, cluster.owner)

    def in_network(self, *command):
        """Each host has its own directory for Unix sockets, because all servers have the same port."""
        mount = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /run/postgresql && exec "$@"', str(self.sockets)]
        return ["nsenter", f"--net=/run/netns/{self.netns}", *mount, *super().in_network(*command)]

    def read_address(self):
        super().read_address()
        self.socket = str(self.sockets)

    def get(self, path, address=None):
        answer = run(*self.in_network("curl", "--silent", "--noproxy", "*", "--max-time", 10, "--write-out",
                                      "\n%{http_code}", f"http://{address or self.http}{path}")).expect(0)
        document, _, status = answer.out.rpartition("\n")
        return int(status), json.loads(document)


class NetworkCluster(LocalCluster):
    """Empty until set_up() is called. clients.Clients reach it from the namespace "outside"."""

    def __init__(self):
        super().__init__()
        self.network = Network(self.base / "network")
        self.network.create()

    def add_node(self):
        node = NetworkNode(len(self.nodes) + len(self.former_nodes) + 1, self)
        self.nodes[node.name] = node
        return node

    def set_up(self, size=3, round_trip=0):
        """Runs init and join, with this many milliseconds between the hosts."""
        first, *others = [self.add_node() for _ in range(size)]
        self.network.set_round_trip(round_trip)
        waiting = {node.name: self.nodes.pop(node.name) for node in others}

        line = self.init(first)
        with open(first.data / "pg_hba.conf", "a") as hba:
            hba.write(f"host postgres client {SUBNET}.0/24 scram-sha-256\n")
        first.sql("SELECT pg_reload_conf()")
        self.start_agents(first)

        for name, node in waiting.items():
            self.nodes[name] = node
            self.join(node, line).expect(0)
            self.start_agents(node)

    def cut(self, *nodes):
        """The links of these nodes, or of all."""
        self.network.cut(*(node.number for node in nodes))

    def mend(self, *nodes):
        self.network.mend(*(node.number for node in nodes))

    def power_off(self, node):
        """No FIN or RST leaves the host, so its peers keep half-open connections. Writes without fsync survive."""
        known = list(node.processes())  # first, so that the host does not outlive its link by the time of a search
        self.cut(node)
        signal_all(known, signal.SIGSTOP)
        self.lose_host(node)

    def power_on(self, node):
        """The host answers packets of its former connections with RST. Its agent starts the server."""
        self.network.reset_host(node.number)
        self.mend(node)
        self.start_agents(node)

    def remove(self):
        self.network.remove()
        super().remove()
