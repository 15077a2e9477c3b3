"""Clusters that `pgcm init --etcd` and `pgcm join` create with default settings."""
import shutil

from debian import DebianCluster
from etcd import Etcd
from local_cluster import LocalCluster
from waiting import until


class WithEtcd:
    etcd = own_etcd = None

    def own_votes(self, node):
        """{voter: whether its vote counts for this node}"""
        lease = self.agent_view(node).get("lease") or {"votes": []}
        return {vote["voter"]: vote["held"] and (vote["valid_for_ms"] or 0) > 0 for vote in lease["votes"]}

    def wait_votes(self, node, *voters):
        """Until exactly these votes count, and go on counting if another is lost."""
        def counting():
            seen = self.pgcm(node, "probe", "--json").json
            votes = {one["node"]: one.get("vote") or {} for one in seen["nodes"] + seen["witnesses"]}
            told = {name for name, vote in votes.items() if vote.get("holder") == node.name and not vote.get("ripens")}
            return told == set(voters) == {name for name, counts in self.own_votes(node).items() if counts}
        until(lambda: f"the votes {voters} count for {node.name}: {self.own_votes(node)}\n{node.log()[-2000:]}",
              counting)

    def remove(self):
        try:
            super().remove()
        finally:
            if self.own_etcd is not None:
                self.own_etcd.remove()


class LocalEtcdCluster(WithEtcd, LocalCluster):
    """Empty until set_up() is called."""

    def __init__(self, secure=False, etcd=None):
        super().__init__()
        self.own_etcd = None if etcd else Etcd.on_loopback(self.subnet, secure=secure)
        self.etcd = etcd or self.own_etcd
        self.etcd_options = {"--etcd": self.etcd.urls}
        if secure:
            self.auth_file = self.secret_file("etcd.auth", f"pgcm:{self.etcd.password}\n")
            self.etcd_options |= {"--etcd-ca": self.etcd.ca, "--etcd-cert": self.etcd.cert, "--etcd-key": self.etcd.key,
                                  "--etcd-auth-file": self.auth_file}

    def secret_file(self, name, text, mode=0o600):
        path = self.dir / name
        path.write_text(text, encoding="utf-8")
        path.chmod(mode)
        shutil.chown(path, self.owner)
        return path

    def set_up(self, size=2, with_etcd=True, durability=None):
        first = self.add_node()
        if with_etcd:
            first.options += [word for pair in self.etcd_options.items() for word in pair]
        self.join_line = self.init(first, durability)
        self.start_agents(first)
        self.add_standbys(self.join_line, size - 1)
        return self

    def agent_view(self, node):
        try:
            return node.get("/view")[1]
        except OSError:
            return {}


class HostsEtcdCluster(WithEtcd, DebianCluster):
    """On hosts with systemd and the package. Needs root."""

    def __init__(self, nodes=2, secure=False):
        super().__init__(nodes=nodes, bare=True)
        self.etcd = self.own_etcd = Etcd.beside(self, secure=secure)

    def set_up(self, durability="auto"):
        self.init_and_join(f"--etcd {self.etcd.urls} --durability {durability}")
        return self

    def agent_view(self, node):
        output = node.shell("curl --silent http://127.0.0.1:9889/view")
        return output.json if output.code == 0 else {}
