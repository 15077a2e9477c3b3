#!/usr/bin/python3
"""`pgcm init` as root on Debian without a running systemd, as in a container. Root."""
import tempfile
import unittest

from cluster import PGCM
from processes import run

# Whatever it writes or starts ends with its namespaces.
SCRIPT = """
mount -t tmpfs tmpfs "$0"
cp "$1" "$0/pgcm"
for folder in etc var; do
    mkdir "$0/$folder" "$0/$folder.work"
    mount -t overlay overlay -o "lowerdir=/$folder,upperdir=$0/$folder,workdir=$0/$folder.work" "/$folder"
done
for folder in /run /etc/postgresql /etc/pgcm /var/lib/postgresql /var/lib/pgcm; do
    mount --mkdir -t tmpfs -o mode=755 tmpfs "$folder"
done
install -d -o postgres -g postgres /run/postgresql /etc/postgresql /var/lib/postgresql
ip link set lo up
cd /
PATH=$0:$PATH

pg_createcluster 15 main >/dev/null
pgcm init --yes --address 127.0.0.1
tail -n 1 /etc/postgresql/15/main/start.conf
pgcm watch >/dev/null 2>&1 &
pgcm status --wait --timeout 60s --json | jq -r .verdict
"""


class WithoutSystemd(unittest.TestCase):
    def test_init_prints_how_to_start_the_agent(self):
        with tempfile.TemporaryDirectory(prefix="pgcm-live-") as folder:
            output = run("unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
                         "sh", "-ec", SCRIPT, folder, PGCM, seconds=180).expect(0)

        self.assertIn("pgcm --config /etc/pgcm/pgcm.toml watch", output.err)
        invitation, start, verdict = output.out.splitlines()
        self.assertIn("pgcm join 127.0.0.1:", invitation)
        self.assertEqual((start, verdict), ("manual", "healthy"))


if __name__ == "__main__":
    unittest.main()
