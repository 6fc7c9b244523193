"""Determines which peers take part in replication, from the member table, the log and the
connections."""

from dns_node.cluster.replication.parts import Parts
from dns_node.cluster.replication.peer_permissions import find_founders

FORMING_ENTRIES = 64
"""How many entries at the start of the log are searched for the command that forms the cluster."""


class Participants:
    """Keeps the peer permissions up to date, and notifies the other *parts* when a peer starts or
    stops taking part."""

    def __init__(self, parts: Parts):
        self._parts, self._permissions = parts, parts.permissions
        self._expected_at: tuple[int, int | None] = (0, None)

    def begin(self) -> None:
        """Check again which peers take part in replication, because a new Raft core has been
        created."""
        self._permissions.up.clear()
        self.expect()
        self._evaluate_all()

    def evaluate(self, node: str) -> None:
        """Check again whether *node* takes part: it has connected or disconnected, or the members
        have changed."""
        leadership = self._parts.leadership
        if node == leadership.heard and node not in self._permissions.peers:
            leadership.heard = None
        is_up = self._permissions.evaluate(node)
        if is_up:
            self._parts.reports.greet(node)
            self._parts.consensus.connected(node, self._permissions.up[node])
        elif is_up is False:
            self._parts.consensus.disconnected(node)

    def _evaluate_all(self) -> None:
        for node in list(self._permissions.peers):
            self.evaluate(node)

    def read_table(self) -> None:
        """Reload the members from the store and the voters from the log."""
        parts, permissions = self._parts, self._permissions
        members, voters = parts.machine.members(), parts.journal.voters()
        permissions.applied_index = parts.applier.applied_index
        permissions.applied_term = parts.applier.applied_term
        permissions.raft_voters = voters
        roles = {node: role for node, (_, role) in members.items()}
        parts.progress.take_members(roles or dict.fromkeys(voters, "voter"))
        is_changed = members != permissions.members
        for node, (fingerprint, _) in permissions.members.items():
            if node not in members or members[node][0] != fingerprint:
                parts.reports.digests.forget(node)
        permissions.members = dict(members)
        table = permissions.table
        parts.memory.keep({node: table.get(node, ("", ""))[0] for node in voters})
        if is_changed:
            self._evaluate_all()
            parts.reports.renew_roster()

    def expect(self) -> None:
        """Until the store has a member table, read the expected members from the log entry that
        forms the cluster."""
        if self._permissions.members:
            return
        journal = self._parts.journal
        at = journal.last_index, journal.term_at(journal.last_index)
        if at == self._expected_at:
            return
        self._expected_at = at
        expected = find_founders(command for command, _, _ in journal[0:FORMING_ENTRIES])
        if expected != self._permissions.expected:
            self._permissions.expected = dict(expected)
            self._evaluate_all()
