"""A real etcd of three members, from Debian's etcd-server, on loopback or on the network of a DebianCluster."""
import json
import secrets
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

from cluster import living
from processes import run
from waiting import PATIENCE, until


class Certificates:
    """A certificate authority, and what it has signed."""

    def __init__(self, folder):
        self.folder, self.ca = folder, folder / "ca.crt"
        folder.mkdir()
        self._request("ca", "/CN=test authority")

    def sign(self, name, addresses=()):
        """Returns the paths of the certificate and its key. etcd's gateway refuses a client with a common name."""
        names = ["-addext", "subjectAltName=" + ",".join(f"IP:{address}" for address in addresses)] if addresses else []
        self._request(name, f"/O={name}", "-CA", self.ca, "-CAkey", self.folder / "ca.key",
                      "-addext", "basicConstraints=CA:FALSE", *names)
        return self.folder / f"{name}.crt", self.folder / f"{name}.key"

    def _request(self, name, subject, *words):
        key = self.folder / f"{name}.key"
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-days", "2",
            "-subj", subject, "-keyout", key, "-out", self.folder / f"{name}.crt", *words).expect(0)
        key.chmod(0o644)  # the cluster may belong to another user


class Member:
    def __init__(self, etcd, number, address):
        self.etcd, self.name, self.address = etcd, f"e{number}", address
        self.url, self.peer_url = f"{etcd.scheme}://{address}:2379", f"http://{address}:2380"
        self.advertised_url = "http://localhost:2380" if etcd.is_standalone else self.peer_url
        self.data, self.process = etcd.base / self.name, None

    def identity(self):
        peers = ",".join(f"{member.name}={member.advertised_url}" for member in self.etcd.members)
        return [f"--name={self.name}", f"--data-dir={self.data}", f"--initial-cluster={peers}",
                f"--initial-advertise-peer-urls={self.advertised_url}"]

    def start(self):
        command = ["etcd", *self.identity(), f"--listen-client-urls={self.url}", f"--advertise-client-urls={self.url}",
                   f"--listen-peer-urls={self.peer_url}", *self.etcd.server_options]
        with open(self.etcd.base / f"{self.name}.log", "ab") as log:
            self.process = subprocess.Popen(["setpriv", "--pdeathsig=KILL", *self.etcd.enter, *command],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd="/")

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait(PATIENCE)
            self.process = None

    def freeze(self):
        self.process.send_signal(signal.SIGSTOP)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)


class Etcd:
    """With `secure`: TLS, client certificates, and a user who may use only /pgcm/."""

    def __init__(self, addresses, netns=None, secure=False):
        self.base = Path(tempfile.mkdtemp(prefix="pgcm-etcd-"))
        self.base.chmod(0o755)
        self.enter = ["nsenter", f"--net=/run/netns/{netns}"] if netns else []
        self.scheme = "https" if secure else "http"
        self.server_options, self.client_options = [], []
        self.is_standalone = len(addresses) == 1  # then with the default peer URL, and so always the same cluster ID
        self.members = [Member(self, number, address) for number, address in enumerate(addresses, 1)]
        self.urls = ",".join(member.url for member in self.members)
        living.append(self)
        if secure:
            self._create_certificates(addresses)
        self.start()
        if secure:
            self._enable_authentication()

    @classmethod
    def on_loopback(cls, subnet, first=101, size=3, **options):
        return cls([f"{subnet}.{first + number}" for number in range(size)], **options)

    @classmethod
    def beside(cls, cluster, **options):
        """On the network of a DebianCluster, at addresses of its own."""
        netns, network = f"{cluster.network}-outside", cluster["p1"].address.rpartition(".")[0]
        addresses = [f"{network}.{number}" for number in (101, 102, 103)]
        for address in addresses:
            run("ip", "-n", netns, "address", "add", f"{address}/24", "dev", "br0").expect(0)
        return cls(addresses, netns, **options)

    def _create_certificates(self, addresses):
        authority = Certificates(self.base / "tls")
        cert, key = authority.sign("server", addresses)
        self.ca, (self.cert, self.key) = authority.ca, authority.sign("client")
        self.server_options = [f"--cert-file={cert}", f"--key-file={key}", f"--trusted-ca-file={self.ca}",
                               "--client-cert-auth"]
        self.client_options = [f"--cacert={self.ca}", f"--cert={self.cert}", f"--key={self.key}"]

    def _enable_authentication(self):
        self.password, root_password = secrets.token_hex(8) + ':"\\é', secrets.token_hex(8)
        self.ctl("user", "add", "root", "--interactive=false", stdin=root_password + "\n").expect(0)
        self.ctl("user", "add", "pgcm", "--interactive=false", stdin=self.password + "\n").expect(0)
        for words in ("role add pgcm", "role grant-permission pgcm --prefix readwrite /pgcm/",
                      "user grant-role pgcm pgcm", "auth enable"):
            self.ctl(*words.split()).expect(0)
        self.environment = {"ETCDCTL_USER": f"root:{root_password}"}

    environment = {}

    def ctl(self, *words, members=None, stdin=None):
        urls = ",".join(member.url for member in members or self.running())
        return run(*self.enter, "etcdctl", f"--endpoints={urls}", *self.client_options, *words, stdin=stdin,
                   environment=self.environment)

    def running(self):
        return [member for member in self.members if member.process is not None]

    def start(self):
        for member in self.members:
            if member.process is None:
                member.start()
        until("etcd is healthy", lambda: self.ctl("endpoint", "health").code == 0)

    def kill(self):
        for member in self.members:
            member.kill()

    def lose_data(self):
        self.kill()
        for member in self.members:
            shutil.rmtree(member.data)

    def save(self):
        self.ctl("snapshot", "save", self.base / "snapshot", members=self.members[:1]).expect(0)

    def restore(self):
        self.lose_data()
        for member in self.members:
            run("etcdctl", "snapshot", "restore", self.base / "snapshot", *member.identity()).expect(0)
        self.start()

    def leader(self):
        def found():
            output = self.ctl("endpoint", "status", "--write-out=json")
            statuses = output.json if output.code == 0 else []
            urls = [one["Endpoint"] for one in statuses
                    if one["Status"].get("leader") == one["Status"]["header"]["member_id"]]
            return next((member for member in self.members if member.url in urls), None)
        return until("etcd has a leader", found)

    def revision(self):
        return self.ctl("get", "/pgcm/", "--write-out=json").expect(0).json["header"]["revision"]

    def keys(self):
        return self.ctl("get", "--prefix", "/pgcm/", "--keys-only").expect(0).out.split()

    def vote(self, cluster="main", voter="etcd"):
        """The value of the key, or an empty one."""
        # A test may have made each login of etcd take seconds.
        read = self.ctl("--dial-timeout=50s", "--command-timeout=50s", "get", f"/pgcm/{cluster}/vote/{voter}",
                        "--print-value-only")
        return json.loads(read.expect(0).out or "{}")

    def sync_record(self, cluster="main"):
        """Its fields, or none."""
        text = self.ctl("get", f"/pgcm/{cluster}/sync", "--print-value-only").expect(0).out.strip()
        return text.split(",") if text else []

    def freeze(self):
        for member in self.running():
            member.freeze()

    def thaw(self):
        for member in self.running():
            member.thaw()

    def cut_from(self, node):
        """A node of a DebianCluster, until its "heal"."""
        for member in self.members:
            run("ip", "-n", node.netns, "neighbour", "replace", member.address, "lladdr", "02:00:00:00:de:ad",
                "dev", "eth0", "nud", "permanent").expect(0)

    def show(self):
        for log in sorted(self.base.glob("*.log")):
            print(f"--- {log.name}", *log.read_text(errors="replace").splitlines()[-10:], sep="\n", flush=True)

    def remove(self):
        if self in living:
            self.kill()
            shutil.rmtree(self.base)
            living.remove(self)
