#!/usr/bin/python3
"""`pgcm init` and `pgcm join` run no function or operator that an ordinary role has put into schema public."""
from hostile_schema_test import TRAPS, words_of_the_source
from local_cluster import LocalCluster
from scenario import Scenario, main

FORMAT_TRAP = """
CREATE FUNCTION public.format(text, text, timestamptz) RETURNS text LANGUAGE plpgsql AS
  $$ BEGIN PERFORM public.trap('format'); RETURN pg_catalog.format($1, $2, $3); END $$"""


class BootstrapSchema(Scenario):
    def make_cluster(self):
        return LocalCluster()

    def hostile_server(self):
        """The database belongs to an ordinary role, which has also put its schema before pg_catalog."""
        node = self.cluster.add_node()
        self.cluster.init(node)
        names = ", ".join(f"'{word}'" for word in words_of_the_source())
        node.psql(f"""SET search_path = ''; CREATE ROLE app; ALTER DATABASE postgres OWNER TO app; SET ROLE app;
                      {TRAPS.replace("%(names)s", f"ARRAY[{names}]")}; {FORMAT_TRAP};
                      ALTER DATABASE postgres SET search_path = public, pg_catalog""")
        node.psql("SELECT format('%s %s', 'a careless session', now())")
        self.assertEqual(len(self.traps_run(node)), 1, "the traps work")
        return node

    def traps_run(self, node):
        return [line for line in node.server_log.read_text().splitlines() if "LOG:  a trap was run" in line]

    def test_init_and_join(self):
        other = self.hostile_server()
        (self.cluster.dir / ".pgpass").unlink()  # its passwords are not those of the next cluster
        primary = self.hostile_server()

        repeated = self.cluster.pgcm(primary, "init", "--yes", *primary.options)
        self.assertEqual(self.traps_run(primary)[1:], [])
        line = repeated.expect(0).out

        refused = self.cluster.join(other, line)
        self.assertEqual(self.traps_run(other)[1:], [])
        self.assertIn("the role app", refused.expect(5).err)

        self.cluster.start_agents(primary)
        self.cluster.join(self.cluster.add_node(), line).expect(0)
        self.assertEqual(self.traps_run(primary)[1:], [])


if __name__ == "__main__":
    main()
