"""A third node joins two, or leaves them. An operator repeats the command if the fault has ended it."""
import subprocess

from waiting import until

LONGEST_COMMAND = 150


class Change:
    """The node belongs to the test's cluster while the operator takes it for a member."""

    def __init__(self, site):
        self.site, self.cluster, self.is_done = site, site.cluster, False
        self.line = self.cluster.init(self.cluster.primary())
        self.node = self.cluster.add_node()

    def set_member(self, is_member):
        """Other threads iterate over the old dictionary."""
        others = {name: node for name, node in self.cluster.nodes.items() if node is not self.node}
        self.cluster.nodes = others | ({self.node.name: self.node} if is_member else {})

    def reports_success(self):
        return self.site.command.poll() == 0

    def has_succeeded(self):
        with self.site.power:
            if not self.is_done and self.site.command and self.reports_success():
                self.is_done = True
                self.finish()
        return self.is_done

    def repeat(self):
        """Returns whether the change is complete."""
        self.site.command.wait(LONGEST_COMMAND)
        if not self.has_succeeded() and self.cluster.primary():
            self.begin(self.cluster.primary())
            self.site.command.wait(LONGEST_COMMAND)
        return self.has_succeeded()


class Join(Change):
    seconds = 15

    def __init__(self, site):
        super().__init__(site)
        self.set_member(False)

    def begin(self, primary):
        _, code, _, _, _, address = self.line.split()  # echo CODE | pgcm join ADDRESS
        self.site.launch(self.node, "join", address, *self.node.options, stdin=subprocess.PIPE)
        with self.site.command.stdin as pipe:
            pipe.write(f"{code}\n".encode())

    def finish(self):
        self.node.read_address()
        self.set_member(True)
        self.site.application.add(self.node)


class Removal(Change):
    seconds = 8

    def __init__(self, site):
        super().__init__(site)
        self.cluster.join(self.node, self.line).expect(0)
        self.cluster.start_agents(self.node)

    def begin(self, primary):
        if primary is self.node:
            self.site.obey("pgcm switchover", primary)
            primary = until("a primary", self.cluster.primary)
        self.site.launch(primary, "remove", self.node.name, "--yes")

    def reports_success(self):
        """An agent may have completed it."""
        output = (self.cluster.base / "operation.log").read_text()
        return super().reports_success() or f"{self.node.name} is not a node of the cluster" in output

    def finish(self):
        self.set_member(False)
        self.site.power_off(self.node)


CHANGES = {"join": Join, "remove": Removal}
