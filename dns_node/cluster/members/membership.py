"""Decide the next membership change from a `MembershipState`. No I/O.

The member table in the store is the desired membership. The leader updates the Raft voter set to
match it, one change at a time. If a leader dies half-way, a row may have no Raft voter, or a voter
no row. The steps are ordered so that the next leader can resume:

- leave: any node sets the row to `LEAVING`. The leader then removes the voter, and finally the row.
  Until then the member's acks count, which matters when going from two voters to one.
- replace (a node with an emptied data directory joins under its old id): the leader removes the
  voter first, and then stores the new key in the row, as a learner. So a learner row whose node is
  a voter always means an unfinished promotion.
- promote: the leader adds the voter first, and then updates the row.

A row without a key is a reservation. It is claimed either by a founder with the founding secret, or
by the holder of the join token with which it was reserved.

The schema of the store and the log is upgraded only when every member is connected and runs a
release that reads the newer schema, so no entry is proposed that some member can't read.

An edge is never promoted. Neither is a node that is configured as a learner, whether in the
leader's configuration or in its own (as reported in its hello). To make an edge a voter, remove it
and let it join again.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from msgspec.structs import replace

from dns_node.cluster.members.authentication import is_reserved_for_founder
from dns_node.cluster.members.edge_names import is_generated_edge_name
from dns_node.cluster.members.hello import Peer, id_order
from dns_node.cluster.operations.members import LEAVING, VOTING
from dns_node.store.layout import PREVIOUS_SCHEMA
from dns_node.store.rows import Member

FOLLOWING = ("learner", "edge")
"""Roles that serve and follow the log, but never vote."""


@dataclass(frozen=True, slots=True)
class MembershipState:
    """The state of the cluster as seen by the leader *node*.

    *configured* maps the ids in the configuration to their 'host:port', *roles* to their configured
    roles (``voter`` by default). *members* is the member table, *voters* the Raft voters and
    *peers* the connected peers. *caught_up* are the learners that have kept up with the log for a
    second. *schema* is the cluster's schema, *reads* the newest schema that this node can read.
    *raft_loc* is this node's address.
    """

    node: str
    cluster_uuid: str
    configured: Mapping[str, str]
    members: Mapping[str, Member]
    voters: frozenset[str]
    peers: Mapping[str, Peer]
    caught_up: frozenset[str] = frozenset()
    roles: Mapping[str, str] = field(default_factory=dict)
    schema: int = PREVIOUS_SCHEMA
    reads: int = PREVIOUS_SCHEMA
    raft_loc: str = ""


@dataclass(frozen=True, slots=True)
class BeginCluster:
    """Propose the command that forms the cluster, with the initial *members* and a store *schema*
    that all of them support."""

    members: tuple[Member, ...]
    schema: int


@dataclass(frozen=True, slots=True)
class PutRow:
    """Propose to write *member* to the member table."""

    member: Member


@dataclass(frozen=True, slots=True)
class AddVoter:
    """Make *node* a raft voter."""

    node: str


@dataclass(frozen=True, slots=True)
class RemoveVoter:
    """Remove *node* from the raft voters."""

    node: str


@dataclass(frozen=True, slots=True)
class DropRow:
    """Propose to delete *node* from the member table."""

    node: str


@dataclass(frozen=True, slots=True)
class HandOver:
    """Transfer leadership to another node, because this node is leaving."""


@dataclass(frozen=True, slots=True)
class UpgradeSchema:
    """Propose to upgrade the format of the cluster's store and log to *schema*."""

    schema: int


MembershipStep = BeginCluster | PutRow | DropRow | AddVoter | RemoveVoter | HandOver | UpgradeSchema


def may_form(node: str, founders: Mapping[str, str], peers: Mapping[str, Peer]) -> bool:
    """Return whether the new node *node* may bootstrap Raft with the *founders* as voters. That
    requires that a majority of them is connected (counting *node*) and that no peer already belongs
    to a cluster."""
    if node not in founders or any(peer.cluster_uuid for peer in peers.values()):
        return False
    reached = {node} | {peer for peer in peers.keys() & founders.keys() if peers[peer].is_founder}
    return len(reached) * 2 > len(founders)


def find_locations(
    members: Mapping[str, Member], configured: Mapping[str, str]
) -> dict[str, tuple[str, ...]]:
    """Return the addresses to dial for each node: first the address in the member table, then the
    configured one.

    The configured address is needed when all nodes were renumbered at once. Edges with generated
    ids are left out: they connect on their own initiative and are not reported as missing.
    """
    table = {
        node: member.raft_loc
        for node, member in members.items()
        if member.raft_loc and not is_generated_edge_name(node)
    }
    return {
        node: tuple(dict.fromkeys((location, configured.get(node, location))))
        for node, location in (table or configured).items()
    }


def find_unwelcomed(members: Mapping[str, Member], peers: Mapping[str, Peer]) -> tuple[str, ...]:
    """Return the connected members that have an empty log and must be told of their admission."""
    return tuple(
        node
        for node, peer in sorted(peers.items())
        if peer.virgin and node in members and members[node].fingerprint == peer.fingerprint
    )


def find_founder(members: Mapping[str, Member], peers: Mapping[str, Peer]) -> Member | None:
    """Return the updated row for an initial member that has connected for the first time, so that
    its key can be recorded; None if there is no such member."""
    for node, peer in sorted(peers.items()):
        if peer.is_founder and is_reserved_for_founder(members.get(node)):
            known = members[node]
            location = peer.raft_loc or known.raft_loc
            return Member(node, peer.fingerprint, known.role, location)
    return None


def find_step(situation: MembershipState) -> MembershipStep | None:
    """Return the next change that the leader should make, None when there is nothing to do."""
    if not situation.members:
        return _form(situation)
    if situation.schema < PREVIOUS_SCHEMA:
        # Absent members are not waited for: those that can't read it would be refused anyway.
        return _schema_upgrade(situation) or UpgradeSchema(PREVIOUS_SCHEMA)
    founder = find_founder(situation.members, situation.peers)
    return (
        _find_leaving(situation)
        or (PutRow(founder) if founder is not None else None)
        or next(
            (
                change
                for node in sorted(situation.members, key=id_order)
                if (change := _find_change_of(situation, situation.members[node])) is not None
            ),
            None,
        )
        or _schema_upgrade(situation)
    )


def check_removal(node: str, members: Mapping[str, Member], connected: frozenset[str]) -> str:
    """Return why the member *node* can't be removed, '' when it can.  *connected* are the reachable
    nodes, this one included."""
    if node not in members:
        return f"there is no member {node}; see MEMBERS"
    if members[node].role not in VOTING:
        return ""
    rest = {other for other, member in members.items() if member.role == "voter"} - {node}
    if not rest:
        return f"node {node} is the only voter and can't be removed"
    if len(rest & connected) * 2 <= len(rest):
        missing = ", ".join(sorted(rest - connected))
        return f"without node {node} there would be no majority: {missing} can't be reached"
    return ""


def _form(situation: MembershipState) -> BeginCluster:
    # The key of a founder that has never connected is unknown; it is recorded when the founder
    # connects.
    keys = {node: peer.fingerprint for node, peer in situation.peers.items() if peer.is_founder}
    locations = situation.configured
    followers = {node for node in locations if situation.roles.get(node) in FOLLOWING}
    return BeginCluster(
        tuple(
            Member(
                node,
                keys.get(node, ""),
                "voter" if node in situation.voters else situation.roles[node],
                locations.get(node, ""),
            )
            for node in sorted(situation.voters | followers, key=id_order)
        ),
        min([situation.reads, *(situation.peers[node].reads for node in keys)]),
    )


def _find_leaving(situation: MembershipState) -> MembershipStep | None:
    leaving = {n for n, member in situation.members.items() if member.role == LEAVING}
    # A voter without a row was removed by hand.
    for node in sorted(leaving | (situation.voters - situation.members.keys()), key=id_order):
        if node not in situation.voters:
            return DropRow(node)
        if node != situation.node:
            return RemoveVoter(node)
        if len(situation.voters) > 1:
            return HandOver()
    return None


def _find_change_of(situation: MembershipState, member: Member) -> MembershipStep | None:
    node, peer = member.node, situation.peers.get(member.node)
    has_vote = node in situation.voters
    if peer is not None and peer.cluster_uuid not in ("", situation.cluster_uuid):
        peer = None
    if member.role == "voter" and not has_vote:
        return PutRow(replace(member, role="learner"))
    if member.role == "learner" and has_vote:
        return PutRow(replace(member, role="voter"))
    if node == situation.node and situation.raft_loc not in ("", member.raft_loc):
        return PutRow(replace(member, raft_loc=situation.raft_loc))
    if peer is None or peer.fingerprint != member.fingerprint:
        return None
    if peer.raft_loc and peer.raft_loc != member.raft_loc:
        return PutRow(replace(member, raft_loc=peer.raft_loc))
    if member.role != "learner":
        return None
    wish = find_wanted_role(node, peer, situation.roles)
    if wish == "edge":
        return PutRow(replace(member, role="edge"))
    if wish == "voter" and node in situation.caught_up and _are_voters_connected(situation):
        return AddVoter(node)
    return None


def find_wanted_role(node: str, peer: Peer, roles: Mapping[str, str]) -> str:
    """Return the target role of *node*: the role in its hello if that is a non-voting role,
    otherwise the role in this node's configuration."""
    return peer.role if peer.role in FOLLOWING else roles.get(node, "voter")


def _schema_upgrade(situation: MembershipState) -> UpgradeSchema | None:
    """Return a schema upgrade if all members, voting or not, are connected and support it."""
    if not all(_is_here(situation, node) for node in situation.members):
        return None
    others = (situation.peers[node].reads for node in situation.members if node != situation.node)
    schema = min([situation.reads, *others])
    return UpgradeSchema(schema) if schema > situation.schema else None


def _are_voters_connected(situation: MembershipState) -> bool:
    return all(_is_here(situation, node) for node in situation.voters)


def _is_here(situation: MembershipState, node: str) -> bool:
    if node == situation.node:
        return True
    peer, member = situation.peers.get(node), situation.members.get(node)
    return peer is not None and member is not None and peer.fingerprint == member.fingerprint
