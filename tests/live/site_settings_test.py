#!/usr/bin/python3
"""No setting of the site and no variable of libpq breaks pgcm. tests/live/matrix runs this on other versions."""
import os
from unittest import mock

from scenario import main
from site_cluster import SiteScenario, alter_system
from waiting import until

# Valid values that are as unfavourable to pgcm's sessions as possible. Those that a version lacks are left out.
SESSION_SETTINGS = {
    "default_transaction_isolation": "serializable",
    "default_transaction_deferrable": "on",
    "role": "pg_signal_backend",
    "search_path": "nowhere",
    "statement_timeout": "200ms",
    "lock_timeout": "1ms",
    "transaction_timeout": "200ms",
    "idle_in_transaction_session_timeout": "1ms",
    "idle_session_timeout": "500ms",
    "exit_on_error": "on",
    "DateStyle": "SQL, DMY",
    "IntervalStyle": "sql_standard",
    "TimeZone": "Asia/Shanghai",
    "timezone_abbreviations": "India",
    "extra_float_digits": "-15",
    "bytea_output": "escape",
    "client_encoding": "SJIS",
    "client_min_messages": "debug5",
    "standard_conforming_strings": "off",
    "backslash_quote": "off",
    "array_nulls": "off",
    "transform_null_equals": "on",
    "quote_all_identifiers": "on",
    "row_security": "off",
    "session_replication_role": "replica",
    "synchronous_commit": "remote_apply",
    "stats_fetch_consistency": "snapshot",
    "work_mem": "64kB",
    "temp_file_limit": "0",
    "jit_above_cost": "0",
    "jit_optimize_above_cost": "0",
    "force_parallel_mode": "on",
    "debug_parallel_query": "on",
    "plan_cache_mode": "force_custom_plan",
    "enable_seqscan": "off",
    "enable_nestloop": "off",
    "from_collapse_limit": "1",
}
SERVER_SETTINGS = {"track_counts": "off", "update_process_title": "off"}

VARIABLES = {
    "PGTARGETSESSIONATTRS": "read-write",
    "PGLOADBALANCEHOSTS": "invalid",
    "PGHOSTADDR": "invalid",
    "PGHOST": "/nonexistent",
    "PGPORT": "1",
    "PGDATABASE": "nonexistent",
    "PGUSER": "nonexistent",
    "PGOPTIONS": "-c nonexistent=1",
    "PGAPPNAME": "reports",
    "PGCLIENTENCODING": "invalid",
    "PGDATESTYLE": "invalid",
    "PGTZ": "Nowhere/Land",
    "PGGEQO": "invalid",
    "PGCONNECT_TIMEOUT": "1",
    "PGDATA": "/nonexistent",
}


class SiteSettings(SiteScenario):
    def problem(self, environment=None):
        """Why `pgcm status` does not show the cluster as it is, or None."""
        status = self.cluster.pgcm(self.primary, "status", "--json", "--timeout", "20s", environment=environment)
        nodes = status.json["nodes"]
        roles = sorted(str(node["role"]) for node in nodes)
        skewed = [alert for alert in status.json["alerts"] if alert["code"] == "clock_skew"]
        if roles != ["primary", "standby", "standby"] or skewed:
            return skewed or [node.get("message") for node in nodes]
        return None

    def session_settings(self):
        known = {name for name, in self.primary.sql("SELECT name FROM pg_settings")} | {"role"}
        return {name: value for name, value in SESSION_SETTINGS.items() if name in known}

    def set_for_pgcm(self, settings):
        """At the level that takes precedence over all others: for the role in its database."""
        role, database = self.primary.sql("SELECT usename, datname FROM pg_stat_activity"
                                          " WHERE application_name LIKE 'pgcm-agent/%' AND usename IS NOT NULL")[0]
        changes = ["RESET ALL", *(f"SET {name} = '{value}'" for name, value in settings.items())]
        self.primary.sql(";".join(f"ALTER ROLE {role} IN DATABASE {database} {change}" for change in changes), 30)
        written = self.primary.value("SELECT pg_current_wal_lsn()")
        for node in self.standbys:
            until("the standby has replayed it", lambda: node.value(f"SELECT pg_last_wal_replay_lsn() >= '{written}'"))

    def test_each_setting(self):
        problems = {}
        for name, value in self.session_settings().items():
            self.set_for_pgcm({name: value})
            problems[name] = self.problem()
        self.set_for_pgcm({})
        self.assertFalse({name: problem for name, problem in problems.items() if problem})

    def test_each_variable(self):
        variables = {**VARIABLES, "PGPASSWORD": "that of another role"}
        problems = {name: self.problem({name: value}) for name, value in variables.items()}
        self.assertFalse({name: problem for name, problem in problems.items() if problem})

    def test_reload_with_serializable_keeps_the_primary(self):
        postmaster = self.primary.postmaster()
        with mock.patch.dict(os.environ, PGOPTIONS=r"-c default_transaction_isolation=read\ committed"):
            for node in self.cluster:
                alter_system(node, default_transaction_isolation="serializable")
            until("the lease would have expired",
                  lambda: self.primary.value("SELECT now() - pg_conf_load_time() > '12s'"))
            for node in self.cluster:
                alter_system(node, default_transaction_isolation="read committed")
        self.assertEqual(self.primary.postmaster(), postmaster)
        self.assertIs(self.cluster.healthy(), self.primary)

    def test_switchover_failover_and_rewind_with_all_of_them(self):
        self.set_for_pgcm(self.session_settings())
        for node in self.cluster:
            # Before PostgreSQL 14 pgcm requires track_activities, without which there are no wait events.
            alter_system(node, track_activities="off" if self.cluster.version >= 14 else "on", **SERVER_SETTINGS)
        self.cluster.agents = self.cluster.agents[0], VARIABLES
        self.restart_agents(self.cluster)
        self.find_roles()

        target = self.standbys[0]
        self.cluster.pgcm(target, "switchover", "--to", target.name, "--yes", environment=VARIABLES).expect(0)
        self.find_roles()
        self.assertIs(self.primary, target)

        self.primary.sql("CREATE TABLE acknowledged AS SELECT 1 AS id", 30)
        self.lose_primary()
        new = self.cluster.wait_primary(target)
        new.sql("INSERT INTO acknowledged VALUES (2)", 60)
        self.cluster.start_agents(target)
        self.assertIs(self.cluster.healthy(), new)
        until("the old primary has both rows", lambda: target.value("SELECT count(*) FROM acknowledged") == 2)
        self.assertNotIn("pg_basebackup", target.log())


if __name__ == "__main__":
    main()
