"""The limits and timeouts that the man pages quote are those of the source."""
import re
import unittest

import told

# page: [(file below core/, name of the constant, text of the page with {} for the first number of its value)]
FIGURES = {
    "pgcm-codes.7": [
        ("failover/sickness.cpp", "many_late", "{} of the last 20 probes took"),
        ("failover/sickness.cpp", "many_lossy", "In {} of the last 20 probes"),
        ("failover/manual_checks.cpp", "largest_lag", "By more than {} MB"),
        ("monitor/service_check.cpp", "answer_patience", "login for {} s"),
        ("monitor/host_watch.cpp", "wal_segment", "Critical below {} MiB"),
        ("monitor/status_query.hpp", "shortest_agent_expiry", "Silent for {} s"),
        ("node/pooler/keeper.hpp", "alert_delay", "For {} s it was unreachable"),
        ("server/rejoin/retry.cpp", "most_attempts", "a rejoin at most {} times"),
    ],
    "pgcm-demote.1": [("server/rejoin/rewind.cpp", "longest_checkpoint_factor", "may take {} times")],
    "pgcm-history.1": [
        ("node/journal_writer.cpp", "largest_journal", "At {} MiB"),
        ("output/json_fields.cpp", "max_depth", "{} levels"),
        ("output/json_fields.cpp", "max_values", "{} values"),
        ("output/json_fields.cpp", "max_keys", "{} keys"),
    ],
    "pgcm-pooler.1": [
        ("node/pooler/keeper.cpp", "standby_repoint_delay", "do so after {} s"),
        ("node/pooler/keeper.cpp", "longest_pause", "at the latest {} s"),
        ("node/pooler/keeper.cpp", "abandoned_pause_timeout", "within about {} s"),
        ("upgrade/coordinator_tasks.cpp", "longest_upgrade_pause", "{} s in an upgrade"),
    ],
    "pgcm-serve.1": [
        ("monitor/service_check.cpp", "idle_period", "a new login every {} s"),
        ("monitor/service_check.cpp", "answer_patience", "no answer for {} s"),
        ("http/settings.hpp", "connections", "{} connections"),
        ("http/settings.hpp", "by_address", "{} from one address"),
        ("http/settings.hpp", "streams", "{} event streams"),
    ],
    "pgcm-status.1": [
        ("failover/outlook.cpp", "promotion_time", "{} ms for the promotion"),
        ("failover/outlook.cpp", "round_trips_per_failover", "and {} times the longest round trip"),
        ("commands/fleet.cpp", "clusters_per_batch", "Up to {} clusters"),
        ("commands/fleet.cpp", "status_probe_timeout", "{} ms to answer"),
    ],
    "pgcm-rebuild.1": [("model/request_expiry.hpp", "request_lifetime", "within {} minutes")],
    "pgcm-switchover.1": [
        ("failover/manual_checks.cpp", "largest_lag", "is more than {} MB behind"),
        ("operation/planned_coordinator.cpp", "longest_delay", "within {} minutes"),
    ],
    "pgcm-upgrade.1": [
        ("upgrade/coordinator.cpp", "standbys_timeout", "After {} minutes"),
        ("upgrade/node_check.cpp", "for_wal", "and {} MB"),
    ],
    "pgcm-watch.1": [
        ("agent/alert_filter.hpp", "grace_period", "only if it lasts {} s"),
        ("node/hooks.cpp", "longest_queue", "If {} events are waiting"),
    ],
    "pgcm.toml.5": [("failover/crash_recovery.cpp", "short_recovery_bytes", "more than {}MB of WAL")],
}


class Figures(unittest.TestCase):
    def test_the_pages_quote_the_constants(self):
        for page, figures in FIGURES.items():
            text = " ".join(told.read(f"man/{page}").split())
            for path, name, phrase in figures:
                with self.subTest(f"{page}: {name}"):
                    definition = re.search(rf"\b{name} = [^\d;]*(\d[\d']*)", told.read(f"core/{path}"))
                    self.assertTrue(definition, f"core/{path} does not define it")
                    wanted = phrase.format(definition.group(1).replace("'", ""))
                    self.assertTrue(re.search(rf"\b{re.escape(wanted)}\b", text), f'the page lacks "{wanted}"')


if __name__ == "__main__":
    unittest.main()
