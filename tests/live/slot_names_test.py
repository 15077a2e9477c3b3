#!/usr/bin/python3
"""Nodes whose names have no ASCII letters, and so would all get the same replication slot."""
from local_cluster import LocalCluster
from scenario import Scenario, main
from waiting import until


class SlotNames(Scenario):
    def make_cluster(self):
        return LocalCluster()

    def join_as(self, name, line):
        node = self.cluster.add_node()
        node.options[node.options.index("--name") + 1] = name
        self.cluster.join(node, line).expect(0)
        self.cluster.start_agents(node)
        return node

    def test_no_join_or_removal_renames_a_slot(self):
        primary = self.cluster.add_node()
        line = self.cluster.init(primary)
        self.cluster.start_agents(primary)

        def active_slots():
            return {name for name, in primary.sql("SELECT slot_name FROM pg_replication_slots WHERE active")}
        tokyo = self.join_as("東京", line)
        osaka = self.join_as("大阪", line)
        until(active_slots, lambda: active_slots() == {"pgcm_______", "pgcm_______8bf892b3"})

        self.cluster.pgcm(primary, "remove", "東京", "--yes").expect(0)
        self.cluster.forget(tokyo)
        until(active_slots, lambda: active_slots() == {"pgcm_______8bf892b3"})
        nodes = self.cluster.pgcm(osaka, "config", "show", "--json").expect(0).json["nodes"]
        self.assertEqual([node["slot"] for node in nodes], [None, "pgcm_______8bf892b3"])


if __name__ == "__main__":
    main()
