"""Lets the changes of a `FakeNode` overlap: none is made until the test says so."""

from twisted.internet.defer import Deferred, ensureDeferred, maybeDeferred

from dns_node.cluster.operations.command import Command


class HeldLog:
    """Holds the commands that are proposed to the replica of *node*, and the requests that its
    leader is to decide.  *commands* counts those that reach the log."""

    def __init__(self, node):
        self._replica, self._propose = node.replica, node.replica.propose
        node.replica.propose, node.replica.access.decide = self._hold_command, self._hold_request
        self.waiting, self.commands = [], 0

    def _hold_command(self, command, deadline_s, **options):
        return self._hold_request("", "", 0, lambda view: command, deadline_s)

    def _hold_request(self, node, actor, size_octets, decide, timeout_s):
        self.waiting.append((decide, outcome := Deferred()))
        return outcome

    def _apply(self, decide):
        decision = self._replica.machine.run_and_roll_back(decide)
        if not isinstance(decision, Command):
            return decision
        self.commands += 1
        return ensureDeferred(self._propose(decision))

    def commit(self):
        """Decide and apply all that waits, then tell the outcomes."""
        entry, self.waiting = self.waiting, []
        outcomes = [maybeDeferred(self._apply, decide) for decide, _ in entry]
        for (_, waiting), outcome in zip(entry, outcomes, strict=True):
            outcome.chainDeferred(waiting)

    def finish(self):
        while self.waiting:
            self.commit()
