"""Admit peers, and answer nodes that want to join."""

from collections.abc import Callable, Iterable, Mapping, Sequence

from msgspec.structs import replace

from dns_node.cluster.members.authentication import BAD_TOKEN, evaluate_key, find_token
from dns_node.cluster.members.edge_names import is_generated_edge_name
from dns_node.cluster.members.hello import Peer, PeerRefusal
from dns_node.cluster.members.join_reply import (
    JoinRefused,
    Redirect,
    TryLater,
    Welcome,
    compose_join_reply,
)
from dns_node.cluster.members.location import split_location
from dns_node.cluster.members.membership import find_wanted_role
from dns_node.cluster.members.side_channel import SideChannel
from dns_node.cluster.operations.command import Applied, Rejected, Unknown
from dns_node.cluster.operations.join_tokens import (
    admits_address,
    reconstruct_token,
    sign_claim,
    token_role_mismatch,
)
from dns_node.cluster.operations.members import PutMember
from dns_node.cluster.replication.cluster_log import ClusterLog
from dns_node.store.rows import Member, TokenRow

EDGES_MAX = 1000
"""Maximum number of edges in a cluster, including disconnected ones. Without a limit, any holder of
a reusable join token could add edges indefinitely."""
DELIVERY_S = 15.0
"""Timeout for a joining node to read the reply, which can hold a large member table."""

REMOVED = (
    "node {node} was removed from the cluster; to bring it back, move its data directory away and "
    "join again"
)
MORE_OPEN = (
    "the members refuse some clients with the key {key} in their own configuration, and this node "
    "would answer them; set {key} for the whole cluster with SETTINGS, or in this node's file too"
)
FULL = (
    f"the cluster has {EDGES_MAX} edges, including absent ones; remove some with MEMBER remove, "
    "or lower members.edge_absence_s_max"
)


class JoinService:
    """Decides which peers may connect, and answers the requests of nodes that want to join.

    *node* and *fingerprint* identify this node. *members()* returns the member table or, until the
    store has one, the member list that this node received when it joined. *peers()* returns the
    connected peers. *voters_keys()* returns the secret keys that the voters share, with which a
    voter can reconstruct a join token.
    """

    def __init__(
        self,
        node: str,
        fingerprint: str,
        cluster_log: ClusterLog,
        members: Callable[[], Mapping[str, Member]],
        peers: Callable[[], Mapping[str, Peer]],
        roles: Mapping[str, str],
        voters_keys: Callable[[], Iterable[bytes]],
    ) -> None:
        self._node, self._fingerprint, self._log = node, fingerprint, cluster_log
        self._members, self._peers, self._roles = members, peers, roles
        self._voters_keys = voters_keys
        self.needed_limits: Sequence[str] = ()
        """The keys with which this node refuses clients, and which the cluster does not set."""

    def admit(self, peer: Peer, kind: str) -> PeerRefusal | None:
        """Return why *peer* may not open a connection of *kind*, None when it may."""
        if self._log.is_named(peer.node, peer.fingerprint):
            return None  # the common case, checked for every peer four times a second
        members = self._members()
        has_token = kind == "join" and bool(self._find_token(peer))
        refusal = evaluate_key(peer, kind, members, has_token)
        if refusal is None or kind == "join" or not peer.cluster_uuid:
            return refusal
        member, is_ours = members.get(peer.node), peer.cluster_uuid == self._log.cluster_uuid()
        # Other nodes may not know a new member yet; the leader knows all members.
        if is_ours and member is None and self._log.is_leading():
            return PeerRefusal("removed", REMOVED.format(node=peer.node))
        is_gone = member is None or bool(member.fingerprint)  # Another node may have its id now.
        if is_ours and is_gone and self._log.is_current():
            return PeerRefusal("former", refusal.text)
        return refusal

    def welcome(self) -> Welcome:
        """Return the reply that admits a new member. It holds the cluster uuid, the voters and the
        member table."""
        members = tuple(self._log.members().values())
        return Welcome(self._log.cluster_uuid(), tuple(sorted(self._log.voters())), members)

    async def serve_join(self, channel: SideChannel) -> None:
        """Answer a node that wants to join with a token."""
        answer = await self._evaluate_join(channel.peer)
        await channel.send(compose_join_reply(answer))
        await channel.close_after_peer(DELIVERY_S)

    def _find_token(self, peer: Peer) -> bytes:
        """Return the public key of the join token that *peer* has proved it holds, or b''."""
        kept = [each.token for each in self._members().values() if each.token]
        return find_token(peer, self._fingerprint, [*self._log.tokens(), *kept])

    async def _evaluate_join(self, peer: Peer) -> Welcome | Redirect | TryLater | JoinRefused:
        if not self._log.is_leading():
            leader = self._log.leader()
            member = self._log.members().get(leader or "")
            if leader == self._node or member is None or not member.raft_loc:
                return TryLater("there is no leader at the moment")
            return Redirect(member.node, member.raft_loc)
        known, token = self._log.members().get(peer.node), self._find_token(peer)
        row = self._log.tokens().get(token)
        whole = reconstruct_token(token, peer.token_nonce, self._voters_keys()) if token else ""
        if token and not whole:
            return TryLater(f"node {self._node} is the leader, but has no cluster key yet")
        if known is not None and known.fingerprint == peer.fingerprint:
            return self._prove(whole, peer)
        is_kept = known is not None and not known.fingerprint and known.token == token != b""
        if not is_kept and row is None:
            return JoinRefused((BAD_TOKEN.text,))
        is_edge = find_wanted_role(peer.node, peer, self._roles) == "edge"
        role = "edge" if is_edge else "learner"
        if row is not None and (why := _token_mismatch(row, peer, role, known)):
            return JoinRefused((f"{why}.",))
        if key := self._missing_limit(peer):
            return JoinRefused((MORE_OPEN.format(key=key),))
        if known is None and is_edge and self._has_all_edges():
            return JoinRefused((FULL,))
        if known is not None and known.fingerprint and self._is_connected(known):
            why = f"node {peer.node} is connected already; choose another id with -n"
            return JoinRefused((why,))
        if peer.node in self._log.voters():
            # Remove the old node from the voters before the new node takes over its id.
            why = await self._log.change_voter(peer.node, False)
            if why:
                return TryLater(f"node {peer.node} can't be replaced yet: {why}")
        # A member's recorded token authorizes its removal, so a reusable token is not recorded.
        own_token = b"" if row is not None and row.is_reusable else token
        member = Member(peer.node, peer.fingerprint, role, peer.raft_loc, own_token)
        outcome = await self._log.propose((PutMember(member, b"" if is_kept else token),))
        match outcome:
            case Applied():
                return self._prove(whole, peer)
            case Rejected(reasons) if not is_kept and token not in self._log.tokens():
                return JoinRefused(reasons)
            case Rejected(reasons):
                # The command was not evaluated: the leader has changed or is too busy.
                return TryLater(" ".join(reasons).rstrip("."))
            case Unknown(_, why):
                return TryLater(why)

    def _prove(self, token: str, peer: Peer) -> Welcome:
        proof = sign_claim(token, self._fingerprint, peer.fingerprint) if token else b""
        return replace(self.welcome(), proof=proof)

    def _missing_limit(self, peer: Peer) -> str:
        """Return a key with which all members keep clients out, and which *peer* lacks; or ''."""
        others = [each for each in self._peers().values() if each.node != peer.node]
        shared = (key for key in self.needed_limits if all(key in each.limits for each in others))
        return next((key for key in shared if key not in peer.limits), "")

    def _has_all_edges(self) -> bool:
        return sum(each.role == "edge" for each in self._log.members().values()) >= EDGES_MAX

    def _is_connected(self, member: Member) -> bool:
        peer = self._peers().get(member.node)
        return peer is not None and peer.fingerprint == member.fingerprint


def _token_mismatch(row: TokenRow, peer: Peer, role: str, known: Member | None) -> str:
    """Return why the join token of *row* does not admit *peer* with *role*; '' if it does."""
    host = split_location(peer.address)[0]
    if not admits_address(row, host):
        return f"the join token admits only nodes in {', '.join(row.networks)}, not {host}"
    if row.is_reusable and known is not None and is_generated_edge_name(peer.node):
        # The edge that owns this id may be disconnected only while it looks for a new leader. An
        # edge that has lost its key generates a new id.
        return f"the name {peer.node} belongs to another edge"
    return token_role_mismatch(row, role, "" if known is None else known.role)
