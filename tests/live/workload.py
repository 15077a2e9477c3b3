"""Clusters made by `init` and `join` with an application on them, for benchmarks and chaos runs."""
import contextlib
import subprocess

from cluster import SERVER
from debian import DebianCluster
from etcd_cluster import HostsEtcdCluster
from local_cluster import LocalCluster
from processes import run
from waiting import until
from witness_server import WitnessServer


def wait_ready(cluster):
    """Until the cluster is healthy and every vote counts for the primary, which is returned."""
    primary = cluster.healthy(180)

    def all_votes_count():
        votes = [node.get("vote") or {} for node in cluster.pgcm(primary, "probe").json["nodes"]]
        return all(vote.get("holder") == primary.name and not vote.get("ripens") for vote in votes)
    until("all votes count for the primary", all_votes_count)
    return primary


@contextlib.contextmanager
def new_cluster(size=3, systemd=False, etcd=False, witness=False):
    """On loopback, or from the package on hosts with systemd; there also with `etcd` or a `witness` as third_voter."""
    if etcd:
        cluster = HostsEtcdCluster(size)
    else:
        cluster = DebianCluster(nodes=size, bare=True) if systemd else LocalCluster()
    cluster.third_voter = None
    try:
        if etcd:
            cluster.third_voter = cluster.set_up("adaptive").etcd
        elif witness:
            primary = cluster.init_and_join()
            cluster.third_voter = WitnessServer.beside(cluster)
            cluster.pgcm(primary, "witness", "add", "w", cluster.third_voter.conninfo, seconds=120).expect(0)
        elif systemd:
            cluster.init_and_join()
        else:
            _set_up(cluster, size)
        wait_ready(cluster)
        yield cluster
    except Exception:
        cluster.show()
        raise
    finally:
        if witness and cluster.third_voter:
            cluster.third_voter.remove()
        cluster.remove()


def _set_up(cluster, size):
    cluster.watch_options = ()  # as the package runs the agent
    first = cluster.add_node()
    line = cluster.init(first)
    with open(first.data / "pg_hba.conf", "a") as hba:
        hba.write("host postgres client 127.0.0.0/8 scram-sha-256\n")
    first.sql("SELECT pg_reload_conf()")
    cluster.start_agents(first)
    cluster.add_standbys(line, size - 1)


def _pgbench(node, *words):
    program = f"{SERVER}/pgbench" if SERVER else "pgbench"
    return [program, "-h", node.socket, "-p", str(node.port), "-U", node.superuser["user"], *words, "postgres"]


def create_tables(primary, scale):
    run(*_pgbench(primary, "-i", "-q", "-s", str(scale)), seconds=600).expect(0)


@contextlib.contextmanager
def pgbench(primary, *words):
    """Runs until the block ends, or until it loses the server."""
    with subprocess.Popen(_pgbench(primary, "-n", *words), text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as process:
        try:
            yield process
        finally:
            process.kill()
