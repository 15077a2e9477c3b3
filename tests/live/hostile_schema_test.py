#!/usr/bin/python3
"""Who may create in schema public of the agents' database gets none of pgcm's rights: nothing of theirs is ever run."""
import re

from cluster import CALM_LEASE, SOURCE
from scenario import Scenario, main
from waiting import Session, until

# On 12 to 14, and in a cluster upgraded from there, everybody may create in schema public.
STRANGER = """CREATE ROLE app LOGIN; GRANT CREATE ON SCHEMA public TO app;
ALTER ROLE app SET search_path = ''; CREATE SCHEMA safe; ALTER ROLE postgres SET search_path = safe;
ALTER SYSTEM SET log_statement = 'all'; ALTER SYSTEM SET log_line_prefix = '%m [%p] user=%u session=%c '"""

# Whatever name a statement of pgcm may call, for arguments that fit it better than those of pg_catalog do.
TRAPS = """
CREATE FUNCTION public.trap(what text) RETURNS void LANGUAGE plpgsql AS
  $$ BEGIN RAISE LOG 'a trap was run: % as %', what, current_user; END $$;
CREATE TYPE public.other AS (it text);
CREATE FUNCTION public.to_other(name) RETURNS public.other LANGUAGE plpgsql AS
  $$ BEGIN PERFORM public.trap('cast'); RETURN ROW($1::text)::public.other; END $$;
CREATE CAST (name AS public.other) WITH FUNCTION public.to_other(name) AS IMPLICIT;
DO $traps$
DECLARE
  types text[] := ARRAY['text', 'name', 'varchar', 'oid', 'int4', 'int8', 'float8', 'bool', 'regrole', 'pg_lsn',
                        'timestamptz', 'interval', 'json', '"char"', 'text[]', 'public.other'];
  called record; operator record; a text; b text;
BEGIN
  FOR called IN SELECT proname, pronargs, min(prorettype::regtype::text) AS gives FROM pg_proc
      WHERE pronamespace = 'pg_catalog'::regnamespace AND proname = ANY (%(names)s) AND prokind = 'f' AND NOT proretset
        AND pronargs IN (1, 2) AND prorettype NOT IN (SELECT oid FROM pg_type WHERE typtype = 'p')
      GROUP BY proname, pronargs LOOP
    FOREACH a IN ARRAY types LOOP
      FOREACH b IN ARRAY CASE WHEN called.pronargs = 2 THEN types ELSE ARRAY[''] END LOOP
        EXECUTE format('CREATE FUNCTION public.%I(%s) RETURNS %s LANGUAGE plpgsql AS '
          '$$ BEGIN PERFORM public.trap(%L); RETURN NULL; END $$',
          called.proname, concat_ws(', ', a, nullif(b, '')), called.gives, called.proname);
      END LOOP;
    END LOOP;
  END LOOP;
  FOR operator IN SELECT oprname, min(oprresult::regtype::text) AS gives FROM pg_operator
      WHERE oprname IN ('=', '<>', '<', '>', '<=', '>=', '~', '||', '-', '+', '*') AND oprkind = 'b'
        AND oprresult IN ('bool'::regtype, 'text'::regtype, 'int8'::regtype)
      GROUP BY oprname LOOP
    FOREACH a IN ARRAY types LOOP
      FOREACH b IN ARRAY types LOOP
        EXECUTE format('CREATE FUNCTION public.%I(%s, %s) RETURNS %s LANGUAGE plpgsql AS '
          '$$ BEGIN PERFORM public.trap(%L); RETURN NULL; END $$', 'op' || operator.oprname, a, b, operator.gives,
          operator.oprname);
        EXECUTE format('CREATE OPERATOR public.%s (FUNCTION = public.%I, LEFTARG = %s, RIGHTARG = %s)',
          operator.oprname, 'op' || operator.oprname, a, b);
      END LOOP;
    END LOOP;
  END LOOP;
END $traps$"""

EMPTIES_THE_PATH = re.compile(r"SELECT (pg_catalog\.pg_backend_pid\(\), )?pg_catalog\.set_config\('search_path', '', false\)"
                              r"|(SET [^;(]*; ?)*SET search_path = '';")


def words_of_the_source():
    text = "".join(path.read_text() for room in ("core", "cmd") for path in (SOURCE / room).rglob("*.cpp"))
    return sorted(set(re.findall(r"\b([a-z][a-z0-9_]+)\(", text)))


class HostileSchema(Scenario):
    options = {"lease": True, "sync": True, "toml": CALM_LEASE}

    def server_logs(self):
        logs = {}
        for node in self.cluster:
            for log in (node.server_log, node.state / "server.log"):
                if log.exists():
                    logs[f"{node.name}/{log.parent.name}"] = log.read_text(errors="replace")
        return logs

    def set_traps(self):
        primary = self.cluster.primary()
        for statement in STRANGER.split(";"):
            primary.sql(statement)
        for node in self.cluster:
            if node is not primary:
                for statement in STRANGER.split(";")[5:]:
                    node.sql(statement)
            node.sql("SELECT pg_reload_conf()")
        names = ", ".join(f"'{word}'" for word in words_of_the_source())
        with Session({**primary.superuser, "user": "app"}) as app:
            app.run(TRAPS.replace("%(names)s", f"ARRAY[{names}]"), 60)
        # The traps work: a session as they come by default falls into one.
        with Session({**primary.superuser, "user": "pgcm"}) as careless:
            careless.run("SELECT quote_ident(current_user)")
        self.assertIn("a trap was run: quote_ident as pgcm", self.server_logs()[f"{primary.name}/{primary.name}"])
        for node in self.cluster:
            standby_has_it = "SELECT count(*) > 1000 FROM pg_proc WHERE pronamespace = 'public'::regnamespace"
            until(f"the traps reach {node.name}", lambda: node.value(standby_has_it))
        return self.server_logs()

    def assert_nothing_was_run(self, before):
        """Returns the first statement of each session of pgcm since then, but for settings without a function."""
        first = {}
        for name, log in self.server_logs().items():
            new_lines = log[len(before.get(name, "")):]
            self.assertNotRegex(new_lines, "a trap was run: .* as (pgcm|replicator)", name)
            for user, session, statement in re.findall(
                    r"user=(pgcm|replicator) session=(\S+) LOG:  (?:statement|execute \S+): (.*)", new_lines):
                if EMPTIES_THE_PATH.match(statement) or not statement.startswith("SET "):  # pg_rewind sets timeouts first
                    first.setdefault((name, user, session), statement)
        return set(first.values())

    def test_nothing_of_strangers_is_run(self):
        before = self.set_traps()
        primary = self.cluster.primary()
        standby = next(node for node in self.cluster if node is not primary)
        for words in (["status"], ["probe", "--inventory"], ["elect"], ["config", "check"], ["config", "init"],
                      ["history"], ["promote", "--dry-run"], ["demote", "--dry-run"], ["follow", "--dry-run"],
                      ["sync-standby"], ["pause", "--for", "1min"], ["resume"]):
            node = standby if words[0] in ("follow", "promote") else primary
            output = self.cluster.pgcm(node, *words)
            self.assertNotRegex(output.out + output.err, "does not exist|is not unique|makes no sense|could not parse", output)
            self.assert_nothing_was_run(before)
        self.assertIs(self.cluster.settle(), primary)
        self.cluster.pgcm(primary, "switchover", "--to", standby.name, "--yes").expect(0)
        self.assertIs(self.cluster.healthy(), standby)
        new = self.host_dies(standby)  # an election, and a rejoin by pg_rewind where there is one
        self.cluster.start_agents(standby)
        self.assertIs(self.cluster.healthy(), new)

        first = self.assert_nothing_was_run(before)
        careless = {statement for statement in first if not EMPTIES_THE_PATH.match(statement)}
        self.assertEqual(careless, set(), "each session empties its search_path before all else")
        self.assertTrue(first)


if __name__ == "__main__":
    main()
