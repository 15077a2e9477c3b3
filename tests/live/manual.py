"""Runs the code blocks of the manual on test hosts. Only the example network and version are replaced."""
import json
import re
import shlex
import textwrap
import tomllib

from cluster import SOURCE, set_key
from debian import NETWORK, VERSION
from scenario import Scenario
from waiting import until

COMMAND = re.compile(r"^.*<<'SQL'\n(?:.*\n)*?SQL$|^(?:.*\\\n)*.+$", re.M)


def fenced(page, title, language):
    text = (SOURCE / page).read_text(encoding="utf-8").replace("10.0.0.", f"{NETWORK}.")
    text = re.sub(r"\b15(?=[ /-]main\b)", VERSION, text)
    section = re.search(rf"^## {re.escape(title)}\n(.*?)(?=^## |\Z)", text, re.S | re.M).group(1)
    return [textwrap.dedent(block) for block in re.findall(rf"^ *```{language}\n(.*?)^ *```$", section, re.S | re.M)]


def blocks(page, title):
    """The shell blocks of a section, each a list of commands without their comments."""
    return [COMMAND.findall(re.sub(r" {2,}# .*", "", block)) for block in fenced(page, title, "sh")]


class Procedures(Scenario):
    def enter(self, node, block, code=0, folder="/tmp", stdin=""):
        """Returns the output of each command."""
        return [node.machine.shell(command, folder, stdin, seconds=180).expect(code) for command in block]

    def everywhere(self, block, **how):
        return [output for node in self.cluster for output in self.enter(node, block, **how)]

    def at_terminal(self, node, block):
        """Answers yes to a command that asks. Returns the screen of the last command."""
        wrapped = [f"script --quiet --return --command {shlex.quote(command)} /dev/null" for command in block]
        return self.enter(node, wrapped, stdin="y\n")[-1].out.replace("\r", "")

    def set_keys(self, node, page, title):
        """Applies the TOML block of a section to the node's pgcm.toml. In it, the address of p1 means the node's."""
        (block,) = fenced(page, title, "toml")
        text = node.toml.read_text()
        for table, keys in tomllib.loads(block.replace(self.cluster["p1"].address, node.address)).items():
            for key, value in keys.items():
                text = set_key(text, f"{table}.{key}", json.dumps(value))
        node.toml.write_text(text)

    def reload_everywhere(self, block):
        for node in self.cluster:
            def reloads():
                return len(re.findall("configuration: .*(read again|reloaded)", node.log()))
            before = reloads()
            self.enter(node, block)
            until(lambda: f"a reload of {node.name}\n{node.log()}", lambda: reloads() > before)

    def enable_strict_mode(self, primary):
        (strict,) = blocks("docs/getting-started.md", "Enable strict mode")
        self.enter(primary, strict)
        self.assertIn("acknowledged commit is", self.status(primary)["guarantee"]["text"])

    def join_line(self, screen):
        return re.search(r"echo \w+ \| sudo pgcm join \S+( --before-pause)?", screen).group(0)

    def status(self, node):
        return node.shell("sudo pgcm status --json").json

    def wait_members(self, node, *names):
        """Until the cluster is healthy with exactly these nodes."""
        def reached():
            status = self.status(node)
            return status["verdict"] == "healthy" and sorted(each["node"] for each in status["nodes"]) == sorted(names)
        until(lambda: f"healthy with {names}: {node.shell('sudo pgcm status --table')}", reached)

    def servers(self):
        """Changes when a server is restarted or changes its role."""
        return {node.name: (node.role(), node.postmaster()) for node in self.cluster}
