#!/usr/bin/python3
"""`pgcm config set` and `unset`, the sources of values, and what the cluster overrides in a file."""
import signal
import tomllib

from default_cluster import DefaultCluster
from local_cluster import Part
from scenario import main
from waiting import until


class FileOfAnEarlierRelease(Part):
    def prepare_primary(self, cluster, primary):
        primary.toml.write_text(primary.toml.read_text().replace('durability = "adaptive"\n', ""))


class ClusterConfig(DefaultCluster):
    parts = [FileOfAnEarlierRelease()]

    def config(self, *words, node=None):
        return self.cluster.pgcm(node or self.standbys[0], "config", *words, seconds=120)

    def value_and_source(self, node, key):
        section, name = key.split(".")
        value = tomllib.loads(self.config("show", node=node).expect(0).out)[section][name]
        return value, self.config("show", "--json", node=node).json["sources"][key]

    def wait_names(self, names):
        until(f"the names {names!r}", lambda: self.primary.value("SHOW synchronous_standby_names") == names)

    def test_1_bad_input_changes_nothing(self):
        stored = "SELECT rolconfig FROM pg_roles WHERE rolname = 'pgcm'"
        before = self.primary.value(stored)
        for command, message in {
            "set sync.stict=true": "the nearest is sync.strict",
            "set strict=true": "the nearest is sync.strict",
            "set sync.strict": "no value for sync.strict",
            "set sync.strict=maybe": "expected true or false",
            "set sync.strict=true sync.strict=false": "twice",
            "set sync.strict=true sync.count=3": "exceeds the number of standbys",
            "set sync.strict=true sync.mode=off": "has no effect",
            "set sync.strict=true cluster.durability=async": "has no effect",
            "set lease.ttl=9": "has no unit",
            "set lease.ttl=3s": "must be under lease.ttl",
            "set hooks.on_event=true": "cannot be set for the whole cluster",
            "set serve.token=hunter2": "cannot be set for the whole cluster",
            "set node.priority=1": "pgcm alter",
            "set work_mem=8MB": "pgcm settings work_mem=8MB",
            "set synchronous_mode=on": "pgcm config set cluster.durability=",
            "unset sync.strict=true": "takes no value",
        }.items():
            with self.subTest(command):
                error = self.config(*command.split()).expect(2).err
                self.assertIn(message, error)
                self.assertNotRegex(error, "hunter2|members.json")
        self.assertTrue(self.config("set", "sync.strict=true", "--dry-run").expect(0).json["dry_run"])
        repeated = self.cluster.pgcm(self.primary, "init", "--yes", "--durability", "auto", *self.primary.options)
        self.assertIn("pgcm config set cluster.durability=auto", repeated.expect(2).err)
        self.cluster.init(self.primary)
        self.assertEqual(self.primary.value(stored), before)
        self.assertEqual(self.value_and_source(self.primary, "sync.strict"), (False, "default"))

    def test_2_the_advised_command_reaches_a_node_that_was_down(self):
        finding, = self.findings(self.primary)
        self.assertEqual(finding["remedy"], "pgcm config set cluster.durability=strict")
        down, postmaster = self.standbys[1], self.primary.postmaster()
        self.cluster.lose_host(down)
        self.assertIn("Every commit will wait", self.config("set", "sync.strict=true", "--table").expect(0).err)
        self.assertEqual(self.primary.value("SHOW synchronous_standby_names"), 'ANY 1 ("p2", "p3")')

        self.cluster.start_agents(down)
        until("it has the key", lambda: self.value_and_source(down, "sync.strict") == (True, "cluster"))
        self.assertEqual(self.cluster.healthy().postmaster(), postmaster)
        self.assertTrue(self.cluster.status(down)["guarantee"]["lossless"])
        self.assertEqual(self.findings(down), [])

    def test_3_overridden_key_and_witness_are_reported(self):
        node, key = self.standbys[1], "timing.sick_after"
        original = node.toml.read_text()
        node.toml.write_text(f'{original}[timing]\nsick_after = "40s"\n'
                             f'[[witness]]\nname = "w"\nconninfo = "host={self.cluster.subnet}.99"\n')
        self.config("set", f"{key}=50s").expect(0)
        self.assertEqual(self.value_and_source(node, key), ("50s", "cluster"))
        overridden = [one for one in self.findings(node) if one["code"] == "file_overridden"]
        self.assertEqual([one["subject"] for one in overridden], ["witness", key])

        self.config("unset", key).expect(0)
        self.assertEqual(self.value_and_source(node, key), ("40s", "file"))
        self.assertEqual(self.value_and_source(self.primary, key), ("30s", "default"))
        node.toml.write_text(original)
        node.agent.send_signal(signal.SIGHUP)
        self.assertRegex(node.log(), f"warn.*{key}: the file has .*40s.*50s")
        self.assertRegex(node.log(), "warn.*witness: .*pgcm witness add w CONNINFO")

    def test_4_a_new_node_gets_the_keys_but_its_file_does_not(self):
        self.config("set", "sync.strict=true").expect(0)
        node = self.cluster.add_node()
        joined = self.cluster.join(node, self.cluster.init(self.primary)).expect(0)
        self.assertIn("any 1 of 4 nodes may fail; no acknowledged commit is lost", joined.json["guarantee"]["text"])
        self.assertNotIn("strict", node.toml.read_text())
        self.cluster.start_agents(node)
        self.cluster.healthy()
        self.assertEqual(self.value_and_source(node, "sync.strict"), (True, "cluster"))
        self.wait_names('ANY 1 ("p2", "p3", "p4")')

    def test_5_back_to_relaxed_and_asynchronous(self):
        self.config("unset", "sync.strict").expect(0)
        self.wait_names("*")
        self.config("set", "cluster.durability=async").expect(0)
        self.wait_names("")
        self.cluster.healthy()


if __name__ == "__main__":
    main()
