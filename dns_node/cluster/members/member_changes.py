"""The changes to the membership that operators ask for: admit a node, remove a node."""

from collections.abc import Callable
from random import Random
from typing import Any

from msgspec.structs import replace
from twisted.internet.task import deferLater

from dns_node.cluster.members.authentication import BAD_TOKEN
from dns_node.cluster.members.location import split_location
from dns_node.cluster.members.membership import check_removal
from dns_node.cluster.members.peer_links import PeerLinks
from dns_node.cluster.operations.command import Applied, Rejected, Unknown
from dns_node.cluster.operations.join_tokens import NONCE_OCTETS, make_token, token_key
from dns_node.cluster.operations.members import LEAVING, VOTING, DropMember, PutMember
from dns_node.cluster.replication.cluster_log import ClusterLog
from dns_node.diagnostics.errors import InputError
from dns_node.store.rows import Member

REMOVAL_S = 5.0
KEY_S = 5.0
"""Time to wait for the cluster keys on a voter that has just started or joined."""


class MemberChanges:
    """Carries out membership changes requested by an operator.

    *node* is this node's id. *voters_keys()* returns the voters' keys on this node, the current one
    first. The *actor* argument of the methods is recorded in the history as the author of the
    change.
    """

    def __init__(
        self,
        reactor: Any,
        rng: Random,
        node: str,
        links: PeerLinks,
        cluster_log: ClusterLog,
        voters_keys: Callable[[], tuple[bytes, ...]],
    ) -> None:
        self._reactor, self._node, self._voters_keys = reactor, node, voters_keys
        self._rng, self._links, self._log = rng, links, cluster_log

    async def open_port(self) -> str:
        """Start listening for other nodes on the raft port. Return '' on success, otherwise an
        error message."""
        try:
            await self._links.start()
        except InputError as error:
            return str(error)
        return ""

    async def new_token(self) -> str:
        """Return a new join token that is not registered with the cluster yet. Return '' if this
        node lacks the secret key that the voters share, from which tokens are derived."""
        deadline_s = self._reactor.seconds() + KEY_S
        while not (keys := self._voters_keys()) and self._reactor.seconds() < deadline_s:
            await deferLater(self._reactor, 0.1)
        return make_token(keys[0], self._rng.randbytes(NONCE_OCTETS)) if keys else ""

    async def reserve(
        self, node: str, raft_loc: str, token: str, actor: str
    ) -> Applied | Rejected | Unknown:
        """Reserve a member row for *node* at *raft_loc*, which the node can claim with the join
        token *token*. If *node* has already joined with that token, update its address."""
        try:
            split_location(raft_loc)
        except ValueError as error:
            return Rejected((f"{error}",))
        key = token_key(token)
        known = self._log.members().get(node)
        if known is not None and known.token == key:
            member = replace(known, raft_loc=raft_loc)
            return await self._log.propose((PutMember(member),), actor)
        if known is not None:
            return Rejected((f"node {node} is a member already, and joined with another token",))
        token_row = self._log.tokens().get(key)
        if token_row is None:
            return Rejected((BAD_TOKEN.text,))
        if token_row.is_reusable:
            return Rejected(("a reusable join token can't be used to reserve a member id",))
        member = Member(node, "", "learner", raft_loc, key)
        return await self._log.propose((PutMember(member, key),), actor)

    async def release(self, node: str, token: str, actor: str) -> Applied | Rejected | Unknown:
        """Remove the member *node* if it joined with the join token *token*."""
        known = self._log.members().get(node)
        if known is None or not known.token or known.token != token_key(token):
            return Rejected((f"there is no member {node} that joined with this token",))
        return await self.remove(node, actor)

    def check_removal(self, node: str) -> str:
        """Return why the member *node* can't be removed now, or '' if it can."""
        connected = frozenset(self._links.peers()) | {self._node}
        return check_removal(node, self._log.members(), connected)

    async def remove(self, node: str, actor: str = "") -> Applied | Rejected | Unknown:
        """Remove the member *node*; may be called on any node. For a voter, wait up to `REMOVAL_S`
        until it has also left the Raft configuration."""
        if why := self.check_removal(node):
            return Rejected((why,))
        known = self._log.members()[node]
        if known.role not in VOTING and node not in self._log.voters():
            return await self._log.propose((DropMember(node),), actor)
        outcome = await self._log.propose((PutMember(replace(known, role=LEAVING)),), actor)
        deadline_s = self._reactor.seconds() + REMOVAL_S
        while isinstance(outcome, Applied) and node in self._log.members():
            if self._reactor.seconds() > deadline_s:
                note = f"node {node} is leaving; its removal needs a majority of the other voters"
                return Applied(outcome.revision, outcome.changed, outcome.zones, (note,))
            await deferLater(self._reactor, 0.05)
        return outcome
