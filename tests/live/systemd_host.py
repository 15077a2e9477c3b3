"""A Debian host for tests: a container with systemd as pid 1, its own disk and a link to a bridge. Needs root.

Every boot has a new network stack and a new uptime. Unlike real hosts, all share one kernel and one wall clock.
Writes without fsync survive a power loss, unless the host has loop disks.
"""
import os
import signal
import subprocess
import time
import uuid
from pathlib import Path

from host_image import image
from loop_disk import LoopDisk
from processes import run
from waiting import PATIENCE, until

REBOOT_REQUESTED = 133  # exit status of systemd-nspawn
SHUTDOWN_SECONDS = 180
# An fsync commits the whole journal, so on one file system the server's would hide those that pgcm lacks.
VOLUMES = {"data": "var/lib/postgresql", "state": "var/lib/pgcm"}

# The host sees only cgroup v2, as Debian 12 does, even if this machine also has v1.
BOOT = """
folder=$1 image=$2 hierarchy=$3 disk=$4
shift 4
mount -t overlay overlay -o "lowerdir=$image,upperdir=$disk,workdir=${disk%/*}/work" "$folder/mount"
[ "$hierarchy" = /sys/fs/cgroup ] || mount --bind "$hierarchy" /sys/fs/cgroup
mount --mkdir -t tmpfs tmpfs /run/systemd
export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1
exec systemd-nspawn --boot --directory "$folder/mount" --register=no --keep-unit --console=read-only \
    --resolv-conf=off --timezone=off --link-journal=no --capability=CAP_IPC_LOCK,CAP_NET_ADMIN "$@"
"""

INTERFACES = "auto lo eth0\niface lo inet loopback\niface eth0 inet static\n address {}/24\n"
ENVIRONMENT = ("HOME=/root", "LANG=C.UTF-8", "TERM=dumb", "DEBIAN_FRONTEND=noninteractive",
               "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")


def _in_cgroup(cgroup):
    return ["sh", "-c", 'echo 0 >"$0/cgroup.procs" && exec "$@"', str(cgroup)]


class Host:
    """Plugged into the bridge br0 of the namespace NETWORK-outside.

    `mounts` are options of systemd-nspawn. `overlays` are folders of this machine of which the host has a private copy.
    """

    def __init__(self, name, address, network, folder, mounts=(), overlays=(), loop_disks=False):
        self.name, self.address, self.folder, self.mounts = name, address, folder, list(mounts)
        self.netns, self.lan = f"{network}-{name}", f"{network}-outside"
        self.hierarchy = Path(run("findmnt", "-nf", "-t", "cgroup2", "-o", "TARGET").expect(0).out.strip())
        self.cgroup = Path(os.environ.get("PGCM_TEST_CGROUP", self.hierarchy)) / self.netns
        self.disk = folder / "disk"  # the files that differ from the image; readable while the host is off
        self.root = folder / "root"  # all its files, while it is on
        self.console = folder / "console.log"
        self.container = self.pid = None
        self.loop_disks = {}
        if loop_disks:
            self._create_loop_disks()

        for path in (self.disk / "etc/network", self.disk.with_name("work"), folder / "mount"):
            path.mkdir(parents=True)
        for number, path in enumerate(overlays):
            changes = folder / f"overlay{number}"
            changes.mkdir()
            (self.disk / path.relative_to("/")).mkdir(parents=True)
            self.mounts.append(f"--overlay={path}:{changes}:{path}")
        (self.disk / "etc/hostname").write_text(f"{name}\n")
        (self.disk / "etc/machine-id").write_text(f"{uuid.uuid4().hex}\n")
        (self.disk / "etc/network/interfaces").write_text(INTERFACES.format(address))

    # --- disks

    def _create_loop_disks(self):
        for name in ("system", *VOLUMES):
            self.loop_disks[name] = LoopDisk(self.folder / f"{name}.ext4", self.folder / f"{name}-disk", "8G")
        self.disk = self.loop_disks["system"].point / "disk"
        owner = (image() / VOLUMES["data"]).stat()
        for name, path in VOLUMES.items():
            os.chown(self.loop_disks[name].point, owner.st_uid, owner.st_gid)
            self.mounts.append(f"--bind={self.loop_disks[name].point}:/{path}")

    def stored(self, path):
        """Where a file is that the host has written, also while it is off. `path` is relative to its root."""
        for name, volume in VOLUMES.items():
            if self.loop_disks and Path(path).is_relative_to(volume):
                return self.loop_disks[name].point / Path(path).relative_to(volume)
        return self.disk / path

    def sync(self):
        for disk in self.loop_disks.values():
            run("sync", "--file-system", disk.point).expect(0)

    def remove(self):
        self._end()
        while self.loop_disks:
            self.loop_disks.popitem()[1].unmount()

    # --- power

    def boot(self):
        """Returns when systemd has started all units."""
        assert self.container is None, f"{self.name} is on"
        lower = image()
        self._plug_in()
        self.cgroup.mkdir()
        uptime = int(time.monotonic()) - 1
        # The extra pid namespace ends the host even if the test is killed.
        command = [*_in_cgroup(self.cgroup), "setpriv", "--pdeathsig=KILL", "nsenter", f"--net=/run/netns/{self.netns}",
                   "unshare", "--pid", "--kill-child", "--mount-proc", "--time", f"--monotonic=-{uptime}",
                   f"--boottime=-{uptime}", "sh", "-ec", BOOT, "-", self.folder, lower, self.hierarchy, self.disk,
                   f"--machine={self.name}", f"--network-namespace-path=/run/netns/{self.netns}", *self.mounts]
        with open(self.console, "ab") as console:
            self.container = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=console, stderr=console,
                                              start_new_session=True)
        self.pid = until(f"systemd starts on {self.name}", self._find_systemd)
        self.root.symlink_to(f"/proc/{self.pid}/root")
        until(f"{self.name} has booted",
              lambda: self.shell("systemctl is-system-running --wait").out in ("running\n", "degraded\n"))

    def begin_reboot(self):
        """`systemctl reboot`. Returns when the host is down; it stays down until boot()."""
        self.shell('[ "$(systemd-detect-virt --container)" = systemd-nspawn ] && systemctl --no-block reboot')
        status = self.container.wait(SHUTDOWN_SECONDS)
        self._end()
        assert status == REBOOT_REQUESTED, f"{self.name} ended with {status} instead of rebooting"

    def cut_link(self):
        """Silently, until the next boot."""
        run("ip", "-n", self.lan, "link", "set", self.name, "nomaster").expect(0)

    def freeze(self):
        """Stops all its processes, until power_off()."""
        (self.cgroup / "cgroup.freeze").write_text("1")
        until(f"{self.name} is frozen", lambda: "frozen 1" in (self.cgroup / "cgroup.events").read_text())

    def power_off(self, flushes_journal=False):
        """No packet leaves and no process is warned, so the peers keep half-open connections."""
        disks = list(self.loop_disks.values()) if self.container is not None else []
        if disks:
            self.freeze()
        # Before the processes end, because unmounting the overlay syncs the disk below it.
        for disk in disks:
            disk.shut_down(flushes_journal)
        self._end()
        for disk in disks:
            disk.remount()

    def _end(self):
        run("ip", "-n", self.lan, "link", "delete", self.name)
        if self.container is not None:
            self.container.send_signal(signal.SIGKILL)
            self.container.wait(PATIENCE)
        self.container = self.pid = None
        if self.cgroup.exists():
            until(f"all processes of {self.name} end",
                  lambda: "populated 0" in (self.cgroup / "cgroup.events").read_text())
            for group, _, _ in os.walk(self.cgroup, topdown=False):
                os.rmdir(group)
        self.root.unlink(missing_ok=True)
        run("ip", "netns", "delete", self.netns)

    def _plug_in(self):
        mac = f"02:77:00:00:00:{int(self.address.rpartition('.')[2]):02x}"
        run("ip", "netns", "add", self.netns).expect(0)
        run("ip", "-n", self.lan, "link", "add", self.name, "type", "veth",
            "peer", "name", "eth0", "address", mac, "netns", self.netns).expect(0)
        run("ip", "-n", self.lan, "link", "set", self.name, "master", "br0", "up").expect(0)

    def _find_systemd(self):
        assert self.container.poll() is None, f"{self.name} does not boot:\n{self.console.read_text(errors='replace')}"
        try:
            for pid in (self.cgroup / "payload/init.scope/cgroup.procs").read_text().split():
                if inner_pid(pid) == 1:
                    return int(pid)
        except OSError:
            pass  # the cgroup does not exist yet, or a generator has ended
        return None

    # --- commands and files

    @property
    def enter(self):
        """The start of a command line that runs on the host as root, in a scope like that of a login."""
        assert self.pid, f"{self.name} is off"
        return [*_in_cgroup(self.cgroup / "payload/init.scope"), "nsenter", "--target", str(self.pid), "--mount",
                "--uts", "--ipc", "--net", "--pid", "--cgroup", "--time", "--root", "--wd", "env", "-i", *ENVIRONMENT,
                "systemd-run", "--quiet", "--scope", "--collect", "--"]

    def shell(self, text, folder="/", stdin="", seconds=PATIENCE):
        return run(*self.enter, "sh", "-c", 'cd "$0" && eval "$1"', folder, text, stdin=stdin, seconds=seconds)

    def put(self, path, text, mode="644"):
        self.shell(f"install -D -m {mode} /dev/stdin {path}", stdin=text).expect(0)

    def read(self, path):
        return self.shell(f"cat {path}").expect(0).out

    def install(self, package):
        """`package` is the contents of a .deb file."""
        (self.root / "tmp/package.deb").write_bytes(package)
        self.shell("dpkg --install /tmp/package.deb").expect(0)

    def journal(self, *options):
        """Of all boots, also while the host is off."""
        return run("journalctl", "--quiet", "--directory", self.disk / "var/log/journal", *options).out


def inner_pid(pid):
    """The pid that a process has on its own host."""
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return int(next(line for line in lines if line.startswith("NSpid:")).split()[-1])
