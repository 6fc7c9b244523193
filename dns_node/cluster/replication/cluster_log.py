"""The interface to the replicated log that membership management uses: leader, voters and
members."""

from collections.abc import Awaitable, Callable, Iterable, Mapping

from msgspec import structs

from dns_node.cluster.operations.command import (
    Applied,
    Command,
    Operation,
    Rejected,
    Unknown,
    new_operation_id,
)
from dns_node.cluster.operations.conditions import MemberHasRole
from dns_node.cluster.operations.join_tokens import is_unexpired
from dns_node.cluster.operations.members import PutMember
from dns_node.cluster.replication.replica import Replica
from dns_node.cluster.replication.status import NEAR_ENTRIES
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import Keyring, Member, TokenRow


class ClusterLog:
    """A facade over *replica* for membership management.

    *snapshot()* returns a snapshot of the store at the current revision, which is not retained.
    *rng()* returns 16 random octets.
    """

    def __init__(
        self,
        replica: Replica,
        snapshot: Callable[[], LmdbReader],
        rng: Callable[[], bytes],
    ) -> None:
        self._replica = replica
        self._snapshot = snapshot
        self._rng = rng

    def is_formed(self) -> bool:
        """Return whether this node takes part in a cluster's log."""
        return self._replica.is_formed

    def form(self, voters: frozenset[str], members: Iterable[Member] = ()) -> None:
        """Start Raft with an empty log and the given *voters*. When joining an existing cluster,
        *members* is its member list."""
        self.tell(members)
        self._replica.form(voters)

    def tell(self, members: Iterable[Member]) -> None:
        """Trust *members* as the member list until the store has the member table."""
        welcomed = {each.node: (each.fingerprint, each.role) for each in members}
        self._replica.permissions.welcomed = welcomed

    def is_leading(self) -> bool:
        """Return whether this node leads and has applied an entry of its own term."""
        return self._replica.is_leading

    def leader(self) -> str | None:
        """Return the leader's id, if one is known."""
        return self._replica.status().leader

    def is_current(self) -> bool:
        """Return whether this node knows a leader, and has applied nearly all committed entries."""
        status = self._replica.status()
        return status.leader is not None and status.lag <= NEAR_ENTRIES

    def voters(self) -> frozenset[str]:
        """Return raft's voters."""
        return self._replica.journal.voters() if self._replica.is_formed else frozenset()

    def members(self) -> Mapping[str, Member]:
        """Return the member table of the store."""
        rows = self._snapshot().members()
        return {row.node: Member(*structs.astuple(row)) for row in rows}

    def cluster_uuid(self) -> str:
        """Return the cluster's uuid from the store, '' before the first command."""
        return self._snapshot().cluster_uuid()

    def schema(self) -> int:
        """Return the store's current schema (format version)."""
        return self._snapshot().meta().schema

    def keyring(self) -> Keyring | None:
        """Return the cluster's keys, None before the first ones were made."""
        return self._snapshot().keyring()

    def tokens(self) -> Mapping[bytes, TokenRow]:
        """Return the unexpired join tokens, keyed by their public keys."""
        rows = self._snapshot().tokens()
        now_ms = self._replica.progress.now_ms()
        return {token: row for token, row in rows if is_unexpired(row, now_ms)}

    def is_named(self, node: str, fingerprint: str) -> bool:
        """Return whether *fingerprint* is the known key of the member *node*."""
        return self._replica.permissions.names(node, fingerprint)

    def lag(self, node: str) -> int | None:
        """Return how many entries *node* is behind this leader, None when that isn't known."""
        return self._replica.lag(node)

    def change_voter(self, node: str, is_added: bool) -> Awaitable[str]:
        """Add or remove a voter. The result is '' once the change is committed, otherwise the
        reason for the failure."""
        return self._replica.change_voter(node, is_added)

    def transfer_leadership(self) -> bool:
        """Transfer leadership to the most up-to-date voter; return whether the transfer has
        started."""
        return self._replica.transfer_leadership()

    def propose(
        self, operations: tuple[Operation, ...], actor: str = ""
    ) -> Awaitable[Applied | Rejected | Unknown]:
        """Propose *operations* as one command, on behalf of *actor* (by default this node). The
        history records ``cluster`` as the interface through which the change was made."""
        # A row that was read before a removal must not bring the member back.
        nodes = [op.member.node for op in operations if isinstance(op, PutMember) and not op.token]
        known = self.members() if nodes else {}
        command = Command(
            operation_id=new_operation_id(self._replica.progress.own_applied, self._rng()),
            proposed_at_ms=self._replica.progress.now_ms(),
            interface="cluster",
            actor=actor or self._replica.node,
            operations=operations,
            preconditions=tuple(MemberHasRole(n, known[n].role) for n in nodes if n in known),
        )
        return self._replica.propose(command)

    def send(self, node: str, kind: str, body: bytes) -> bool:
        """Send a frame of *kind* to *node* over the link."""
        return self._replica.send(node, kind, body)
