"""A private network with a namespace for each host, whose links can be delayed, made lossy and cut. Needs root.

Each host has one link to a bridge, and clients in the namespace "outside" sit on the bridge itself. So a client's round
trip to a host is half of that between two hosts. Nothing has a route out of these namespaces.
"""
import os
import secrets
import subprocess

from processes import run
from waiting import until

SUBNET = "10.77.0"
CLIENT = 254  # the last byte of the clients' address
MOST_HOSTS = 9
SITE = 100  # stands for the link to the second site where a host's number is expected


def _mac(number):
    return f"02:00:00:00:00:{number:02x}"


class Network:
    """Hosts are numbered from 1. `folder` takes the sockets and logs of the programs that delay packets."""

    def __init__(self, folder):
        self.folder = folder
        self.prefix = f"pgcm-{secrets.token_hex(3)}"
        self.hub = f"{self.prefix}-hub"
        self.hosts = []
        self.delayers = {}  # host: its vde_switch and wirefilter
        self.loss = {}      # host: percent of packets that its link drops
        self.cut_off = set()
        self.broken_links = set()   # (from host, to host)
        self.dropped_ports = set()  # (host, its TCP port)
        self.mtu = 1500             # of the hosts that are added from now on
        self.remote = set()         # the hosts of a second site
        self.is_link_cut = False    # between the sites
        self.black_holes = {}       # host: the size of the largest packet that it can send

    def create(self):
        self.folder.mkdir()
        self._add_namespace(self.hub)
        self._ip(self.hub, "link add name lan up type bridge")
        self._plug_in(CLIENT)

    def namespace(self, host):
        return f"{self.prefix}-{'outside' if host == CLIENT else host}"

    def add_host(self, host):
        """Returns its address."""
        assert host <= MOST_HOSTS
        self.hosts.append(host)
        self._plug_in(host)
        return f"{SUBNET}.{host}"

    def reset_host(self, host):
        """Gives the host a new namespace, so that it has forgotten its TCP connections without closing them."""
        self._ip(self.hub, f"link delete link{host}")
        run("ip", "netns", "delete", self.namespace(host)).expect(0)
        self._plug_in(host)

    def set_round_trip(self, milliseconds):
        """Between any two of the present hosts. Packets in flight are lost."""
        for host in self.hosts:
            self._end_delay(host)
            if milliseconds:
                self._begin_delay(host, milliseconds / 4)  # a round trip crosses two links twice
            self._ip(self.hub, f"link set link{host} master {self._bridge_of(host)}")

    def add_site(self, round_trip):
        """A second bridge for the hosts in `remote`, so many milliseconds away. The clients stay in the first site."""
        self._begin_delay(SITE, round_trip / 2)

    def cut_link(self, is_cut=True):
        """Between the hosts of the two sites. The clients reach both."""
        self.is_link_cut = is_cut
        self._load_rules()

    def bytes_to_site(self):
        """All that has crossed the link from the first site, with headers."""
        shown = run(*self._enter(self.hub), "ip", "-json", "-statistics", "link", "show", f"far{SITE}").expect(0)
        return shown.json[0]["stats64"]["tx"]["bytes"]

    def set_loss(self, percent, *hosts):
        """Of the packets in each direction, on the links of these hosts or of all."""
        self.loss.update(dict.fromkeys(hosts or self.hosts, percent))
        self._load_rules()

    def cut(self, *hosts):
        """Silently: the hosts keep their carrier, and nobody gets an ICMP error."""
        self.cut_off.update(hosts or self.hosts)
        self._load_rules()

    def mend(self, *hosts):
        self.cut_off.difference_update(hosts or self.hosts)
        self._load_rules()

    def break_link(self, one, other):
        """For good, and between these two hosts alone."""
        self.broken_links |= {(one, other), (other, one)}
        self._load_rules()

    def drop_port(self, host, port):
        """For good, as a firewall does that has forgotten one connection."""
        self.dropped_ports.add((host, port))
        self._load_rules()

    def drop_large_packets(self, host, largest):
        """Silently, as a switch does whose MTU is lower than the hosts'. None ends that."""
        self.black_holes[host] = largest
        self._load_rules()

    def remove(self):
        for host in list(self.delayers):
            self._end_delay(host)
        for name in [self.hub, *map(self.namespace, [CLIENT, *self.hosts])]:
            if os.path.exists(f"/run/netns/{name}"):
                run("ip", "netns", "delete", name).expect(0)

    @staticmethod
    def _enter(namespace):
        return ["nsenter", f"--net=/run/netns/{namespace}"]

    def _ip(self, namespace, *commands):
        return run(*self._enter(namespace), "ip", "-batch", "-", stdin="\n".join(commands) + "\n").expect(0).out

    def _add_namespace(self, name):
        run("ip", "netns", "add", name).expect(0)
        self._ip(name, "link set lo up")

    def _load_rules(self):
        rules = ["add table bridge faults", "flush table bridge faults",
                 "add chain bridge faults links { type filter hook forward priority 0; }"]
        drops = {host: f"numgen random mod 1000 < {round(lost * 10)} drop" for host, lost in self.loss.items() if lost}
        for host, drop in {**drops, **dict.fromkeys(self.cut_off, "drop")}.items():
            rules += [f"add rule bridge faults links {side} link{host} {drop}" for side in ("iifname", "oifname")]
        for host, port in self.dropped_ports:
            rules += [f"add rule bridge faults links iifname link{host} tcp sport {port} drop",
                      f"add rule bridge faults links oifname link{host} tcp dport {port} drop"]
        rules += [f"add rule bridge faults links iifname link{host} ip length > {largest} drop"
                  for host, largest in self.black_holes.items() if largest]
        rules += [f"add rule bridge faults links iifname link{one} oifname link{other} drop"
                  for one, other in self.broken_links]
        if self.is_link_cut:
            rules += [f"add rule bridge faults links iifname link{one} ip daddr {SUBNET}.{other} drop"
                      for one in self.hosts for other in self.hosts if (one in self.remote) != (other in self.remote)]
        run(*self._enter(self.hub), "nft", "-f", "-", stdin="\n".join(rules) + "\n").expect(0)

    def _bridge_of(self, host):
        if host in self.remote:
            return f"access{SITE}"
        return f"access{host}" if host in self.delayers else "lan"

    def _plug_in(self, host):
        name = self.namespace(host)
        self._add_namespace(name)
        self._ip(self.hub, f"link add link{host} type veth peer name eth0 address {_mac(host)} netns {name}",
                 f"link set link{host} mtu {self.mtu} master {self._bridge_of(host)} up")
        # With static ARP entries a dead host stays silent, as it does behind a router.
        neighbours = [f"neighbour add {SUBNET}.{other} lladdr {_mac(other)} dev eth0 nud permanent"
                      for other in [*range(1, MOST_HOSTS + 1), CLIENT] if other != host]
        self._ip(name, f"address add {SUBNET}.{host}/24 dev eth0", f"link set eth0 mtu {self.mtu} up", *neighbours)

    def _begin_delay(self, host, milliseconds):
        """With wirefilter between two tap devices, because not every kernel has netem."""
        near, far, socket = f"near{host}", f"far{host}", self.folder / f"switch{host}"
        self._ip(self.hub, f"link add name access{host} up type bridge",
                 f"tuntap add {near} mode tap", f"link set {near} master access{host} up",
                 f"tuntap add {far} mode tap", f"link set {far} master lan up")
        programs = self.delayers[host] = []

        def start(tap, *command):
            # The priority keeps the load of the servers from adding to the delay. Both programs end with their stdin.
            with open(self.folder / f"{tap}.log", "ab") as log:
                programs.append(subprocess.Popen([*self._enter(self.hub), "nice", "-n", "-15", *map(str, command)],
                                                 stdin=subprocess.PIPE, stdout=log, stderr=log))
            until(f"{command[0]} has opened {tap}",
                  lambda: "LOWER_UP" in self._ip(self.hub, f"link show {tap}") and (socket / "ctl").exists())
        start(near, "vde_switch", "--hub", "--tap", near, "--sock", socket)
        start(far, "wirefilter", "-v", f"{socket}:tap://{far}", "-d", milliseconds)

    def _end_delay(self, host):
        if host not in self.delayers:
            return
        for program in reversed(self.delayers.pop(host)):
            program.terminate()
            program.communicate(timeout=10)
        self._ip(self.hub, *(f"link delete {device}{host}" for device in ("near", "far", "access")))
