#!/usr/bin/python3
"""Two nodes with a third vote, an archive and a pooler, all at once."""
from archiving_cluster import Archive, switch_wal
from etcd_cluster import EtcdLease
from pooler import PooledCluster, Poolers
from scenario import main
from waiting import until
from witness_server import WitnessVote


class WithEtcd(PooledCluster):
    size = 2
    parts = [EtcdLease(), Archive(), Poolers(1)]

    def test_all_parts_follow_a_failover(self):
        until("any node may fail", lambda: self.cluster.status()["guarantee"]["tolerated_failures"] == 1)
        self.assert_poolers_follow(self.primary)
        orders = self.primary.value("SELECT count(*) FROM orders")
        (self.primary.dir / "archive-down").touch()
        unarchived = switch_wal(self.primary)
        self.replicate("INSERT INTO filler VALUES (2)")

        self.cluster.lose_host(self.primary)
        new = self.cluster.wait_primary(self.primary)
        self.assertEqual(new.value("SELECT count(*) FROM orders"), orders)
        self.assert_poolers_follow(new)
        for segment in (unarchived, switch_wal(new)):
            until(f"{segment} is archived", (self.cluster.archive / segment).exists)


class WithWitness(WithEtcd):
    parts = [WitnessVote(), Archive(), Poolers(1)]


if __name__ == "__main__":
    main()
