"""Clusters that `pgcm init --etcd` and `pgcm join` create with default settings."""
from debian import DebianCluster
from etcd import Etcd
from local_cluster import LocalCluster, Part
from waiting import until


class EtcdLease(Part):
    """cluster.etcd keeps the lease: a new etcd of three members, or the given one."""

    def __init__(self, secure=False, etcd=None):
        self.secure, self.etcd = secure, etcd

    def attach(self, cluster):
        etcd = cluster.etcd = self.etcd or Etcd.on_loopback(cluster.subnet, secure=self.secure)
        if self.etcd is None:
            cluster.other_servers.append(etcd)
        cluster.init_options["--etcd"] = etcd.urls
        if self.secure:
            cluster.auth_file = cluster.secret_file("etcd.auth", f"pgcm:{etcd.password}\n")
            cluster.init_options |= {"--etcd-ca": etcd.ca, "--etcd-cert": etcd.cert, "--etcd-key": etcd.key,
                                     "--etcd-auth-file": cluster.auth_file}


class WithEtcd:
    etcd = None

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


class LocalEtcdCluster(WithEtcd, LocalCluster):
    """Empty until set_up() is called."""

    def __init__(self, secure=False, etcd=None):
        super().__init__(EtcdLease(secure, etcd))

    def set_up(self, size=2, durability=None, with_etcd=True):
        if not with_etcd:
            self.init_options.clear()
        return super().set_up(size, durability)

    def agent_view(self, node):
        try:
            return node.get("/view")[1]
        except OSError:
            return {}


class HostsEtcdCluster(WithEtcd, DebianCluster):
    """On hosts with systemd and the package. Needs root."""

    def __init__(self, nodes=2, secure=False):
        super().__init__(nodes=nodes, bare=True)
        self.etcd = Etcd.beside(self, secure=secure)

    def set_up(self, durability="auto"):
        self.init_and_join(f"--etcd {self.etcd.urls} --durability {durability}")
        return self

    def agent_view(self, node):
        output = node.shell("curl --silent http://127.0.0.1:9889/view")
        return output.json if output.code == 0 else {}

    def remove(self):
        try:
            super().remove()
        finally:
            if self.etcd is not None:
                self.etcd.remove()
