"""Debian hosts with sshd and without pgcm, and a control node that runs a copy of packaging/ansible. Needs root."""
import os
import re
import shutil
import subprocess
import time

from debian import NETWORK, DebianCluster
from host_image import SOURCE, extra_package, package
from processes import Output, run

PLAYBOOK_SECONDS = 600

# In PATH before the real program. It records the arguments, and the invitation codes that the tests search for.
RECORDING_PGCM = """#!/bin/sh
printf '%s\\n' "$(uname -n) pgcm $*" >>/srv/calls
[ "$1" = join ] || exec /usr/bin/pgcm "$@"
tee -a /srv/codes | /usr/bin/pgcm "$@"
"""
RECORDING_APT = 'DPkg::Pre-Invoke { "echo $(uname -n) dpkg >>/srv/calls"; };\n'

PREPARE_HOST = """
set -e
echo 'deb [trusted=yes] file:/srv/apt ./' >/etc/apt/sources.list
echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/tests
dpkg --install /srv/sshd/*.deb
useradd --create-home --password '*' dba
echo 'dba ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/dba
install -D -m 644 /srv/key.pub ~dba/.ssh/authorized_keys
"""


class Play(Output):
    """A finished ansible-playbook."""

    def changed(self):
        """The hosts for which the recap counts a change."""
        recap = re.findall(r"^(\w+) +: ok=\d+ +changed=(\d+)", self.out, re.M)
        assert recap, self
        return [host for host, count in recap if count != "0"]

    def errors(self):
        """The results of the tasks that failed, without the other output of -vvv."""
        return "".join(re.findall(r"^fatal: (?:.*\{\n(?:.*\n)*?\}\n|.*\n)", self.out, re.M))

    def __str__(self):
        return f"{self.errors()[-6000:]}\n{super().__str__()}"


class AnsibleHosts(DebianCluster):
    """The example inventory has p1 to p3; the others are spare. The hosts' only apt repository is /srv/apt."""

    def __init__(self, nodes=4):
        sshd = extra_package("openssh-server")
        super().__init__(nodes=nodes, bare=True)
        self.shared, self.control = self.base / "shared", self.base / "ansible"
        self.logs, self.earlier_calls = [], 0

        shutil.copytree(SOURCE / "packaging/ansible", self.control)
        inventory = self.control / "inventory.yml"
        inventory.write_text(inventory.read_text().replace("10.0.0.", f"{NETWORK}."))
        (self.control / "pgcm.deb").write_bytes(package())
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.control / "key").expect(0)
        shutil.copy(self.control / "key.pub", self.shared)
        for name in ("calls", "codes"):
            (self.shared / name).touch()

        for name in ("apt", "sshd"):
            (self.shared / name).mkdir()
        for file in sshd:
            shutil.copy(file, self.shared / "sshd")
        self.publish({})
        for node in self:
            node.shell(PREPARE_HOST, seconds=180).expect(0)
            node.machine.put("/usr/local/bin/pgcm", RECORDING_PGCM, "755")
            node.machine.put("/etc/apt/apt.conf.d/recording", RECORDING_APT)
        (self.control / "known_hosts").write_text("".join(
            f"{node.address} {node.machine.read('/etc/ssh/ssh_host_ed25519_key.pub')}" for node in self))

    def install_pgcm(self):
        """The role does that."""

    def publish(self, files):
        """Adds {name: contents} to the apt repository."""
        folder = self.shared / "apt"
        for name, contents in files.items():
            (folder / name).write_bytes(contents)
        index = run("env", f"--chdir={folder}", "dpkg-scanpackages", "--multiversion", ".").expect(0).out
        (folder / "Packages").write_text(index)

    def set_variables(self, text, path="group_vars/pgcm.yml"):
        """They override those of the example inventory."""
        (self.control / path).parent.mkdir(exist_ok=True)
        (self.control / path).write_text(text)

    def add_to_inventory(self, node):
        inventory = self.control / "inventory.yml"
        entry = f"    {node.name}:\n      ansible_host: {node.address}\n"
        inventory.write_text(inventory.read_text().replace("  vars:\n", entry + "  vars:\n"))

    def remove_from_inventory(self, node):
        inventory = self.control / "inventory.yml"
        entry = f"    {node.name}:\n      ansible_host: {node.address}\n"
        inventory.write_text(inventory.read_text().replace(entry, ""))

    def add_to_groups(self, node, *groups):
        """They must be empty."""
        inventory = self.control / "inventory.yml"
        for group in groups:
            entry = f"{group}:\n  hosts:\n    {node.name}:\n      ansible_host: {node.address}\n"
            inventory.write_text(inventory.read_text().replace(f"{group}:\n", entry))

    def calls(self):
        """Those of pgcm and dpkg since the last playbook began, each after the name of its host."""
        return (self.shared / "calls").read_text().splitlines()[self.earlier_calls:]

    def start(self, command):
        """The pid namespace ends ssh's master processes together with the playbook."""
        self.earlier_calls = len((self.shared / "calls").read_text().splitlines())
        self.logs.append(self.dir / f"ansible-{len(self.logs) + 1}.log")
        environment = {
            "PATH": os.environ["PATH"], "LC_ALL": "C.UTF-8", "HOME": self.control, "PYTHONDONTWRITEBYTECODE": "1",
            "ANSIBLE_HOME": self.control / "home", "ANSIBLE_SSH_CONTROL_PATH_DIR": self.base / f"ssh{len(self.logs)}",
            "ANSIBLE_REMOTE_USER": "dba", "ANSIBLE_PRIVATE_KEY_FILE": self.control / "key",
            "ANSIBLE_SSH_COMMON_ARGS": f"-F none -o UserKnownHostsFile={self.control}/known_hosts"}
        with open(self.logs[-1], "w") as log:
            return subprocess.Popen(
                ["setpriv", "--pdeathsig=KILL", "nsenter", f"--net=/run/netns/{self.network}-outside",
                 "unshare", "--pid", "--kill-child", "--mount-proc", "sh", "-c", f"{command} -vvv --diff; exit $?"],
                cwd=self.control, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def play(self, command):
        began, playbook = time.monotonic(), self.start(command)
        try:
            code = playbook.wait(PLAYBOOK_SECONDS)
        finally:
            playbook.kill()
            playbook.wait()
        print(f"\n{self.logs[-1].name}: exit status {code} after {time.monotonic() - began:.0f} s", end=" ")
        return Play([command], code, self.logs[-1].read_text(), "")
