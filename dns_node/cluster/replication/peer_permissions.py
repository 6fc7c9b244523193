"""Matches connected peers to members, and decides which frames to accept from each.

A member is identified by its key, whose fingerprint is in its row. A peer's row in this node's
member table determines what the peer may send. That table may be outdated if this node was offline.
So the other voters send their own lists of voters (`Roster`), and this node follows a leader once
enough of them list it.
"""

from collections.abc import Iterable, Mapping
from typing import Protocol

import msgspec

from dns_node.cluster.operations.codec import NOT_MSGPACK, CodecError, parse_payload
from dns_node.cluster.operations.command import parse_entry
from dns_node.cluster.operations.members import VOTING, FormCluster
from dns_node.cluster.operations.operation import UnknownSchemaError
from dns_node.cluster.replication.raft_messages import (
    Ack,
    AppendEntries,
    PreVote,
    Quiet,
    RaftMessage,
    RequestPreVote,
    RequestVote,
    ResponseVote,
    TimeoutNow,
)

MemberTable = dict[str, tuple[str, str]]
"""{node: (fingerprint, role)}."""


class Roster(msgspec.Struct, frozen=True, array_like=True):
    """A message listing the voters, {node: key fingerprint}, as of the sender's applied *index*."""

    index: int
    voters: dict[str, str]


class IdentifiedPeer(Protocol):
    """A connected peer: the id that it claims, and the fingerprint of the key that it has
    proved."""

    @property
    def node(self) -> str:
        """Return the node id that the peer claims."""
        ...

    @property
    def fingerprint(self) -> str:
        """Return the fingerprint of the key with which the peer has authenticated."""
        ...

    @property
    def version(self) -> str:
        """Return the version of the peer's release."""
        ...

    @property
    def reads(self) -> int:
        """Return the newest schema that the peer's release can read."""
        ...


class PeerPermissions:
    """Checks the connected peers against the member table of the node *own*.

    Before there is a member table, only founders can connect, and the ids that they claim are
    trusted.
    """

    def __init__(self, own: str = "") -> None:
        self._own = own
        self.members: MemberTable = {}
        """The member table of the store."""
        self.expected: MemberTable = {}
        """The members listed in the log entry that forms the cluster, whether or not that entry has
        been applied.

        With this list, the node ignores the vote of an initial member whose disk was emptied, even
        before the store has the member table. Frames from members without a fingerprint don't
        count.
        """
        self.welcomed: MemberTable = {}
        """The member list from the welcome that this node received when it joined; used until the
        store has the member table."""
        self.peers: dict[str, IdentifiedPeer] = {}
        self._departed: dict[str, IdentifiedPeer] = {}
        """The members that have disconnected, as they last described themselves."""
        self.up: dict[str, bool] = {}
        """The peers that take part in replication, each mapped to True if it is not a voter."""
        self.raft_voters: frozenset[str] = frozenset()
        """The voters according to the log: the row of a voter that was just promoted may not say so
        yet."""
        self.applied_index = self.applied_term = 0
        self.rosters: dict[str, Roster] = {}
        """The list of voters (`Roster`) that each voter has most recently sent."""
        self._roster_terms: dict[str, int] = {}

    @property
    def table(self) -> MemberTable:
        """The members as far as this node knows them: {node: (fingerprint, role)}."""
        return self.members or self.expected or self.welcomed

    def is_bound(self, node: str) -> bool:
        """Return whether the peer that claims the id *node* has authenticated with the key that the
        member table lists for that id."""
        fingerprint, _ = self.table.get(node, ("", ""))
        if not fingerprint:
            return not self.members and not self.welcomed  # a founder that has just connected
        return node in self.peers and self.peers[node].fingerprint == fingerprint

    def disconnect(self, node: str) -> None:
        """Remove the peer *node*. If it is a member, keep its description for `last_seen`."""
        if node in self.peers and self.is_bound(node):
            self._departed[node] = self.peers[node]
        self.peers.pop(node, None)
        self._departed = {n: peer for n, peer in self._departed.items() if n in self.table}

    def last_seen(self, node: str) -> IdentifiedPeer | None:
        """Return the member *node* as it describes itself, or did before it disconnected. Return
        None if it has not been connected since this node started. An earlier member with the same
        id does not count."""
        peer = self.peers.get(node) or self._departed.get(node)
        fingerprint, _ = self.table.get(node, ("", ""))
        return peer if peer is not None and peer.fingerprint == fingerprint else None

    def is_voter(self, node: str) -> bool:
        """Return whether the peer that is connected as *node* is a voter according to this node."""
        is_one = node in self.raft_voters or self.table.get(node, ("", ""))[1] in VOTING
        return is_one and self.is_bound(node)

    def may_send(self, node: str, kind: str) -> bool:
        """Return whether to accept a frame of *kind*, other than ``raft``, from *node*."""
        match kind:
            case "welcome":
                return not self.members
            case "behind":  # this node will then trust the sender's snapshot
                return self.is_confirmed(node)
            case "refusal":
                return self.is_voter(node) or self.is_confirmed(node)
            case "roster" | "memory":
                return self.is_voter(node)
        return self.is_bound(node)

    def hear(self, node: str, message: RaftMessage) -> RaftMessage | None:
        """Return *message* if it is accepted from *node*, otherwise None.

        Votes and acks are accepted only from members in the table, and entries only from a node
        that enough voters regard as a voter.
        """
        match message:
            case Ack():
                return message if self.is_bound(node) else None
            case ResponseVote() | PreVote() | TimeoutNow():
                return message if self.is_voter(node) else None
            case RequestVote() | RequestPreVote() if self._role(
                self._own
            ) != "edge" and self.is_voter(node):
                # Its log may contain a promotion that this node has not seen (Raft section 6).
                return message
            case RequestVote() | RequestPreVote() | Quiet() | AppendEntries():
                return message if self.is_confirmed(node) else None
        return None

    def is_confirmed(self, node: str) -> bool:
        """Return whether a majority of the known voters regard the peer *node* as a voter. Log
        entries are accepted only from such a peer.

        - If this node's own member table lists the peer as a voter, that counts as one
          confirmation.
        - If it does not, at least one other voter from the table must confirm the peer.
        - This node adds its own weight to the count only if it is a voter itself. Otherwise the
          others may have changed the voters while it was offline.
        """
        if not self.members and not self.welcomed:
            return self.is_bound(node)
        is_named = self.is_voter(node)
        voters = [other for other, (_, role) in self.table.items() if role in VOTING]
        has_vote = self._own in self.raft_voters or self._own in voters
        if is_named and (has_vote + 1) * 2 > len(voters):
            return True
        agreeing = sum(self._agrees(other, node, is_named) for other in self._others(node))
        return (is_named or agreeing > 0) and (has_vote + is_named + agreeing) * 2 > len(voters)

    def names(self, node: str, fingerprint: str) -> bool:
        """Return whether *fingerprint* is the key of the member *node*, according to the local
        member table or to a newer list received from a known voter."""
        if self.table.get(node, ("", ""))[0] == fingerprint != "":
            return True
        return any(
            self._is_newer(other) and self.rosters[other].voters.get(node) == fingerprint
            for other in self._others(node)
            if other in self.rosters
        )

    def take_roster(self, node: str, body: bytes, applied_term: int = 0) -> None:
        """Store the list of voters (`Roster`) that the voter *node* has sent in *body*.
        *applied_term* is the term of the sender's last applied entry. Raises CodecError if *body*
        is malformed."""
        try:
            self.rosters[node] = _rosters.decode(body)
        except NOT_MSGPACK as error:
            raise CodecError(f"a malformed roster: {error}") from error
        self._roster_terms[node] = applied_term

    def roster(self) -> bytes:
        """Return the encoded list of the voters that this node knows (`Roster`), to be sent to its
        peers."""
        voters = {
            node: fingerprint
            for node, (fingerprint, role) in self.members.items()
            if fingerprint and (role in VOTING or node in self.raft_voters)
        }
        return msgspec.msgpack.encode(Roster(self.applied_index, voters))

    def evaluate(self, node: str) -> bool | None:
        """Recheck whether *node* takes part in replication, and record that in `up`. Return True if
        it starts or its voting status has changed, False if it stops, and None otherwise."""
        is_up = node in self.peers and self.is_bound(node)
        is_readonly = self.members.get(node, ("", ""))[1] in ("learner", "edge")
        if is_up and self.up.get(node) != is_readonly:
            self.up[node] = is_readonly
            return True
        if not is_up and node in self.up:
            del self.up[node]
            return False
        return None

    def _role(self, node: str) -> str:
        return self.table.get(node, ("", ""))[1]

    def _others(self, node: str) -> list[str]:
        """Return the voters in the table other than this node and *node*."""
        return [
            other
            for other, (_, role) in self.table.items()
            if role in VOTING and other not in (self._own, node)
        ]

    def _agrees(self, other: str, node: str, is_named: bool) -> bool:
        """Return whether the voter *other* regards the peer *node* as a voter.

        If the roster of *other* is no newer than this node's member table, return *is_named*, which
        says whether that table lists *node* as a voter.
        """
        roster = self.rosters.get(other)
        if roster is None or node not in self.peers:
            return False
        if not self._is_newer(other):
            return is_named
        return roster.voters.get(node) == self.peers[node].fingerprint

    def _is_newer(self, other: str) -> bool:
        """Return whether the voter list received from *other* is newer than the local member table.
        A later term counts as newer even at a lower index, since logs may have diverged."""
        is_further = self.rosters[other].index > self.applied_index
        return is_further or self._roster_terms[other] > self.applied_term


def find_founders(commands: Iterable[bytes]) -> Mapping[str, tuple[str, str]]:
    """Return {node: (fingerprint, role)} from the first of the log's *commands* that forms a
    cluster; {} when there is none."""
    try:
        for payload in map(parse_payload, commands):
            for command in parse_entry(payload) if payload is not None else ():
                for operation in command.operations:
                    if isinstance(operation, FormCluster):
                        return {
                            each.node: (each.fingerprint, each.role) for each in operation.members
                        }
    except CodecError, UnknownSchemaError:
        return {}  # Applying the entry will report the problem.
    return {}


_rosters = msgspec.msgpack.Decoder(Roster)
