#!/usr/bin/python3
"""`pgcm status` and `pgcm serve` with a directory of configurations: real clusters, promtool and a real browser.

With PGCM_PICTURES=FOLDER, the page's screenshots are saved there.
"""
import os
import signal
import socket
import threading

from browser import Browser
from browser_test import CONTRAST
from cluster import PGCM
from fleet import Directory, SilentHost, new_cluster
from processes import run
from scenario import Scenario, main
from waiting import until

ODD = '<img src=x onerror=alert(1)> "a\\b"'


def states(document):
    return [(row["name"], row["state"]) for row in document["clusters"]]


class Fleet(Scenario):
    def make_cluster(self):
        type(self).other = new_cluster(2)
        return new_cluster(3)

    @classmethod
    def tearDownClass(cls):
        super().tearDownClass()
        cls.other.remove()

    def setUp(self):
        super().setUp()
        self.other.healthy()
        self.cluster.healthy()
        self.directory = Directory()
        self.addCleanup(self.directory.remove)
        self.directory.add("orders", self.cluster)
        self.directory.add("billing", self.other)

    def add_silent(self, name, more=""):
        silent = SilentHost()
        self.addCleanup(silent.close)
        self.directory.add_address(name, silent.port, more)

    def served(self, *options, **how):
        return self.directory.curl("/status", *options, **how).json

    def wait_served(self, *wanted):
        until(lambda: f"{wanted}: {self.served()}", lambda: states(self.served()) == list(wanted))

    def code_of(self, path, *options, **how):
        return self.directory.curl(path, "-o", os.devnull, "-w", "%{http_code}", *options, **how).out

    def reload(self, expected):
        before = self.directory.log.read_text().count(expected)
        self.directory.server.send_signal(signal.SIGHUP)
        until(self.directory.log.read_text, lambda: self.directory.log.read_text().count(expected) > before)

    def test_status_has_the_worst_first_and_its_exit_code(self):
        status = self.directory.pgcm("status").expect(0).json
        self.assertEqual((status["schema"], status["state"]), ("pgcm.clusters/1", "healthy"))
        rows = [(row["name"], row["cluster"], row["primary"], row["accepting"]) for row in status["clusters"]]
        self.assertEqual(rows, [("billing", "main", "p1", 2), ("orders", "main", self.cluster.primary().name, 3)])

        standby = next(node for node in self.cluster if node.role() == "standby")
        self.cluster.lose_host(standby)
        self.assertEqual(states(self.directory.pgcm("status").expect(3).json),
                         [("orders", "degraded"), ("billing", "healthy")])
        self.directory.write("typo", "[clutser]\n")
        self.assertEqual(self.directory.pgcm("status").expect(2).json["state"], "invalid")

        self.add_silent("silent")
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            self.directory.add_address("refused", closed.getsockname()[1])
            billing = (self.directory.path / "billing.toml").read_text()
            self.directory.write("wrong", billing.replace("=pgcm", "=nobody"))
            table = self.directory.pgcm("status", "--table").expect(4).out
        self.assertRegex(table, r"(?s)^6 clusters: 2 unreachable, 1 login failed, 1 invalid, 1 degraded, 1 healthy\n"
                                r".*refused \(main\) +unreachable.*silent \(main\) +unreachable"
                                r".*wrong \(main\) +login failed"
                                rf".*typo +invalid.*clutser.*orders \(main\) +degraded +p\d +2/3 [^\n]*{standby.name}"
                                r".*billing \(main\) +healthy +p1 +2/2")
        self.cluster.start_agents(standby)

    def test_a_silent_cluster_does_not_hold_up_the_others(self):
        self.add_silent("a-silent", '[timing]\nprobe_timeout = "10m"\n')
        self.directory.serve()
        # Its first probe lasts longer than this test.
        self.wait_served(("a-silent", "unknown"), ("billing", "healthy"), ("orders", "healthy"))
        standby = self.other["p2"]
        self.other.lose_host(standby)
        self.wait_served(("a-silent", "unknown"), ("billing", "degraded"), ("orders", "healthy"))
        self.other.start_agents(standby)
        self.wait_served(("a-silent", "unknown"), ("billing", "healthy"), ("orders", "healthy"))
        self.assertEqual([self.code_of(path) for path in ("/liveness", "/primary", "/health")], ["200", "404", "404"])
        self.assertEqual(self.directory.end_server(), 0)

    def test_membership_and_directory_are_followed(self):
        self.directory.add("orders", self.cluster, source=self.cluster["p1"])  # written before the others joined
        self.assertEqual([row["accepting"] for row in self.directory.pgcm("status").expect(0).json["clusters"]], [2, 3])
        self.directory.serve()
        until("all nodes", lambda: [row["accepting"] for row in self.served()["clusters"]] == [2, 3])
        (self.directory.path / "billing.toml").rename(self.directory.path / "invoices.toml")
        self.reload("listening on")
        self.wait_served(("invoices", "healthy"), ("orders", "healthy"))

    def hold_logins(self, node, seconds):
        postmaster = node.postmaster()
        os.kill(postmaster, signal.SIGSTOP)
        release = threading.Timer(seconds, os.kill, (postmaster, signal.SIGCONT))
        release.start()
        self.addCleanup(release.join)

    def test_membership_is_followed_after_a_late_first_probe(self):
        self.directory.add("orders", self.cluster, source=self.cluster["p1"])
        self.hold_logins(self.other["p2"], 5.3)  # nearly late, as on a busy host, so a late server gets a second probe
        self.hold_logins(self.cluster["p1"], 8)
        rows = self.directory.pgcm("--timeout", "6s", "status").json["clusters"]
        orders = next(row for row in rows if row["name"] == "orders")
        self.assertEqual(orders["accepting"], 3, orders)
        self.assertNotIn("configuration_differs", [alert["code"] for alert in orders["alerts"]])

    def test_metrics_are_valid_with_any_file_name(self):
        for name in (ODD, "two\nlines", "two lines", "not-utf8-\udcff"):
            self.directory.add(name, self.other)
        self.directory.write("broken", "[[[")
        self.add_silent("silent")
        self.directory.serve()
        until("all results", lambda: "unknown" not in dict(states(self.served())).values())
        metrics = self.directory.curl("/metrics").out
        run("promtool", "check", "metrics", stdin=metrics).expect(0)
        samples = [line.rpartition(" ")[0] for line in metrics.splitlines() if not line.startswith("#")]
        self.assertEqual(len(samples), len(set(samples)))
        self.assertEqual(sum(sample.startswith("pgcm_fresh{") for sample in samples), 8)
        for line in ('pgcm_cluster_state{cluster="silent",scope="main",state="unreachable"} 1',
                     'pgcm_cluster_state{cluster="broken",scope="",state="invalid"} 1',
                     'pgcm_primaries_in_view{cluster="orders",scope="main"} 1',
                     'pgcm_node_accepting{cluster="billing",scope="main",node="p2"} 1'):
            self.assertIn(line, metrics.splitlines())

    def test_token_and_tls_are_never_weakened(self):
        cert, key, settings = (self.directory.base / name for name in ("cert.pem", "key.pem", "http.toml"))
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=pgcm", "-addext",
            "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", cert).expect(0)
        tls = {"serve__cert": f'"{cert}"', "serve__key": f'"{key}"'}
        self.directory.add("orders", self.cluster, serve__token='"of-orders"', **tls)
        settings.touch(0o600)
        for text, words, message in (("", [], "serve.token differs between"),
                                     ("[serve]\n", ["--http-config", settings], "has no serve.token"),
                                     ('[serve]\ntoken = "all"\n', ["--http-config", settings], "has no serve.cert")):
            settings.write_text(text)
            refusal = self.directory.pgcm("serve", "--listen", "127.0.0.1:1", *words).expect(2).err
            self.assertIn(message, refusal)
            self.assertNotIn("of-orders", refusal)

        def codes(*tokens):
            return [{self.code_of(path, "--cacert", cert, "-H", f"Authorization: Bearer {token}", scheme="https")
                     for path in ("/", "/status", "/metrics")} for token in tokens]

        settings.write_text(f'[serve]\ntoken = "all"\ncert = "{cert}"\nkey = "{key}"\n')
        self.directory.serve("--http-config", settings)
        self.assertEqual(codes("", "of-orders", "all"), [{"401"}, {"401"}, {"200"}])
        self.directory.end_server()

        self.directory.add("billing", self.other, serve__token='"of-orders"', **tls)
        self.directory.serve()
        self.assertEqual((codes("", "of-orders"), self.code_of("/status")), ([{"401"}, {"200"}], "000"))
        self.directory.add("a-first", self.other)
        self.reload("kept the old configuration")
        self.assertEqual(codes("", "of-orders"), [{"401"}, {"200"}])

    def test_commands_that_need_one_cluster_refuse_a_directory(self):
        for words in (["switchover", "--yes"], ["watch"], ["probe"], ["config", "check"], ["config", "show"],
                      ["history"], ["config", "set", "sync.count=1"], ["init", "--yes"], ["join", "127.0.0.1"]):
            self.assertIn("is a directory, and this command works on one cluster",
                          self.directory.pgcm(*words).expect(2).err)
        self.assertIn("cannot be used with a directory", self.directory.pgcm("status", "--wait").expect(2).err)
        self.assertIn("--listen", self.directory.pgcm("serve").expect(2).err)
        for command in ("status", "serve"):
            self.assertIn("has no configuration", run(PGCM, "-c", self.directory.base, command).expect(2).err)

    def test_the_page_follows_a_failover(self):
        for name, cluster in ((ODD, self.other), ("billing", self.other), ("orders", self.cluster)):
            self.directory.add(name, cluster, serve__token='"secret"')
        self.directory.write("broken", "[[[")
        self.add_silent("silent", '[serve]\ntoken = "secret"\n')
        self.directory.serve()
        old = self.cluster.primary()
        with Browser() as browser:
            def rows():
                return browser.run("return [...document.querySelectorAll('#rows tr')]"
                                   ".map((row) => [...row.cells].slice(0, 4).map((cell) => cell.textContent))")

            browser.look(1280, 520)
            browser.open(f"http://any:secret@{self.directory.address}/")
            browser.run("window.untouched = true")
            first = [["silent (main)", "unreachable", "–", "0/1"], ["broken", "invalid", "–", "–"]]
            last = [[f"{ODD} (main)", "healthy", "p1", "2/2"], ["billing (main)", "healthy", "p1", "2/2"]]
            until(rows, lambda: rows() == first + last + [["orders (main)", "healthy", old.name, "3/3"]])

            self.cluster.lose_host(old)
            new = self.cluster.wait_primary(old)
            until(rows, lambda: rows() == first + [["orders (main)", "degraded", new.name, "2/3"]] + last)
            self.assertEqual(browser.text("#verdict"), "5 clusters: 1 unreachable, 1 invalid, 1 degraded, 2 healthy")
            for name, look in (("light", (1280, 520)), ("dark", (1280, 520, True)), ("phone", (375, 700, False, True))):
                browser.look(*look)
                self.assertEqual(browser.run(CONTRAST), [])
                self.assertLessEqual(browser.run("return document.documentElement.scrollWidth"), look[0])
                if folder := os.environ.get("PGCM_PICTURES"):
                    browser.picture(f"{folder}/clusters-{name}.png")
            self.assertEqual((browser.run("return document.images.length"), browser.complaints()), (0, []))
            self.cluster.start_agents(old)

            self.directory.end_server()
            until("a warning that the page is old", lambda: "last seen" in browser.text("#verdict"))
            self.directory.serve()
            until(rows, lambda: rows() == first + last + [["orders (main)", "healthy", new.name, "3/3"]])
            self.assertEqual(browser.run("return [window.untouched, document.querySelector('main').className]"),
                             [True, "fresh"])


if __name__ == "__main__":
    main()
