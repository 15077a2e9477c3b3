"""Three hosts with systemd, set up by `init` and `join`, and a fourth with Debian's PgBouncer under its own unit."""
import json

from debian import NETWORK, DebianCluster
from newer_servers import bin_dir, place
from pgbench import APP, Pgbench, create_application
from pooler import PORT, VERIFIERS
from systemd_host import Host

POOLER_ADDRESS = f"{NETWORK}.50"


class PooledHosts(DebianCluster):
    def __init__(self, loop_disks=False):
        self.pooler = None
        super().__init__(bare=True, mounts=[f"--bind-ro={place()}"], loop_disks=loop_disks)
        primary = self.init_and_join()
        create_application(primary)
        self.pgcm_as_root("hba", "add", f"'host all all {POOLER_ADDRESS}/32 scram-sha-256'", "--yes")
        self._start_pooler(primary)
        self.pgcm_as_root("pooler", "add", "b1", f"'host={POOLER_ADDRESS} port={PORT}'")
        self.wait_healthy()

    def _start_pooler(self, primary):
        self.pooler = Host("b1", POOLER_ADDRESS, self.network, self.dir / "b1", self.mounts)
        self.pooler.boot()
        self.pgcm_as_root("config", "pgbouncer", "--output", "/srv")
        self.pooler.shell("cp /srv/pgcm-*.ini /etc/pgbouncer").expect(0)
        for name, text in (("pgbouncer.ini", self.pgcm_as_root("config", "pgbouncer").out),
                           ("userlist.txt", "".join(f"{line}\n" for line, in primary.sql(VERIFIERS)))):
            self.pooler.shell(f"cat >/etc/pgbouncer/{name}", stdin=text).expect(0)
        self.pooler.shell("systemctl enable --now pgbouncer").expect(0)

    def pgcm_as_root(self, *words, node=None, seconds=300):
        return (node or self["p1"]).shell(" ".join(["sudo pgcm", *words]), seconds=seconds).expect(0)

    def wait_healthy(self):
        self.pgcm_as_root("status", "--wait", "--timeout", "120s")
        return self.primary()

    def pgbench(self, clients=100, rate=500):
        return Pgbench(self, f"host={POOLER_ADDRESS} port={PORT} user={APP} dbname=postgres", clients, rate,
                       enter=["ip", "netns", "exec", f"{self.network}-outside"])

    def install_server(self, version):
        """Where Debian's package would put its programs."""
        for node in self:
            node.shell(f"mkdir /usr/lib/postgresql/{version} && "
                       f"ln -s {bin_dir(version)} /usr/lib/postgresql/{version}/bin").expect(0)

    def follow_upgrade(self):
        """Updates the paths by which the tests reach each node's server."""
        for node in self:
            server = json.loads(self.pgcm_as_root("config", "show", "--json", node=node).out)["postgres"]
            node.data = node.root / server["data_dir"].lstrip("/")
            node.conf = (node.root / server["config_file"].lstrip("/")).parent

    def remove(self):
        if self.pooler is not None:
            self.pooler.power_off()
        super().remove()
