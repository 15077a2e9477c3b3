"""A cluster made by `init` and `join`, whose hosts have a network namespace each, on several networks. Needs root."""
import secrets
import shutil

from clients import Clients, overlap
from local_cluster import LocalCluster, LocalNode
from processes import run
from workload import wait_ready

# The prefix of a host's address, and the length of the network's mask.
FIRST, SECOND, THIRD, IPV6 = ("10.81.0.", 24), ("10.82.0.", 24), ("10.83.0.", 24), ("fd81::", 64)


def ip(space, *words):
    run("ip", "-n", space, *words).expect(0)


class MultihomedNode(LocalNode):
    def __init__(self, number, network, cluster):
        self.number = number
        super().__init__(f"p{number}", self.address_in(network), cluster)
        self.netns = f"{cluster.network}-{self.name}"
        self.sockets = cluster.base / f"run-{self.name}"
        self.sockets.mkdir()
        shutil.chown(self.sockets, cluster.owner)

    def address_in(self, network):
        return f"{network[0]}{self.number}"

    def in_network(self, *command):
        """With a /run/postgresql of its own, because all servers have the same port."""
        bind = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /run/postgresql && exec "$@"', str(self.sockets)]
        return ["nsenter", f"--net=/run/netns/{self.netns}", *bind, *super().in_network(*command)]

    def read_address(self):
        super().read_address()
        self.socket = str(self.sockets)

    def add_address(self, network, number=None):
        _add_address(self.netns, "eth0", network, number or self.number)

    def drop_addresses(self):
        ip(self.netns, "address", "flush", "dev", "eth0", "scope", "global")

    def admitted(self, role):
        """The addresses from which the server's pg_hba.conf admits that role."""
        return {row[0] for row in self.sql(f"SELECT address FROM pg_hba_file_rules WHERE '{role}' = ANY (user_name)")}


def _add_address(space, device, network, number):
    prefix, mask = network
    ip(space, "address", "add", f"{prefix}{number}/{mask}", "dev", device, *["nodad"] * (":" in prefix))


class MultihomedCluster(LocalCluster):
    """Each host has an address in each of `networks`. The clients of clients.py have one in all networks."""

    def __init__(self, *networks):
        super().__init__()
        self.networks, self.network = networks, f"pgcm{secrets.token_hex(2)}"
        self.spaces = []
        self.outside = self._add_space("outside")
        ip(self.outside, "link", "add", "br0", "address", "02:81:00:00:00:fe", "type", "bridge")
        ip(self.outside, "link", "set", "br0", "up")
        for network in (FIRST, SECOND, THIRD, IPV6):
            _add_address(self.outside, "br0", network, 254)

    def _add_space(self, name):
        space = f"{self.network}-{name}"
        run("ip", "netns", "add", space).expect(0)
        self.spaces.append(space)
        ip(space, "link", "set", "lo", "up")
        return space

    def add_node(self, network=None):
        """It will be a member by its address in that network; by default in the first."""
        number = len(self.nodes) + len(self.former_nodes) + 1
        node = self.nodes[f"p{number}"] = MultihomedNode(number, network or self.networks[0], self)
        self._add_space(node.name)
        ip(self.outside, "link", "add", node.name, "type", "veth", "peer", "name", "eth0", "netns", node.netns)
        ip(self.outside, "link", "set", node.name, "master", "br0", "up")
        ip(node.netns, "link", "set", "eth0", "up")
        for each in self.networks:
            node.add_address(each)
        return node

    def init(self, node, durability=None):
        line = super().init(node, durability)
        with open(node.data / "pg_hba.conf", "a") as hba:
            hba.write("host postgres client all scram-sha-256\n")
        node.sql("SELECT pg_reload_conf()")
        return line

    def assert_failover(self):
        """The primary's host is lost while clients write, and they go on writing."""
        primary = wait_ready(self)
        with Clients(self, patience=5.0) as clients:
            clients.wait_rows(5, primary)
            self.lose_host(primary)
            successor = self.wait_primary(primary)
            clients.wait_rows(5, successor)
        assert not clients.lost(successor), f"acknowledged rows are lost: {clients.lost(successor)}"
        assert overlap(clients.rows) == 0, "two nodes acknowledged rows at once"

    def remove(self):
        super().remove()
        while self.spaces:
            run("ip", "netns", "delete", self.spaces.pop()).expect(0)
