"""Form the cluster, change its members and its schema, and trim old data."""

from collections.abc import Iterator
from ipaddress import ip_network

from dns_node.cluster.operations.draft import Draft
from dns_node.cluster.operations.effects import StageChange
from dns_node.cluster.operations.join_tokens import (
    KEY_OCTETS,
    TOKEN_NETWORKS_MAX,
    TOKEN_ROLES,
    token_role_mismatch,
)
from dns_node.cluster.operations.needs import AuthorizationContext, Need
from dns_node.cluster.operations.operation import LogOperation, UnknownSchemaError
from dns_node.cluster.operations.secrets import mark_stale
from dns_node.cluster.operations.well_formed import U8_MAX, is_id, is_stage
from dns_node.diagnostics.printable import counted
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.rows import Member, TokenRow

LEAVING = "leaving"
"""The role of a member that is about to be removed.  Its earlier rights stay until the leader has
removed it."""

VOTING = ("voter", LEAVING)
"""The roles of members that vote."""

NEWEST_KEPT = 10
"""At least this many revisions stay in the history, whatever clocks and settings say."""


class FormCluster(LogOperation, frozen=True, tag="form"):
    """The first command: it sets the cluster's uuid and its first members."""

    cluster_uuid: str
    members: tuple[Member, ...]

    is_essential = True

    def validation_error(self) -> str:
        return (
            "" if all(is_id(member.node) for member in self.members) else "a node id is malformed"
        )

    def execute(self, draft: Draft) -> None:
        known = draft.meta.cluster_uuid
        if known == self.cluster_uuid:
            draft.note(f"the cluster {known} has formed already")
            return
        if known:
            draft.refuse(
                f"this node belongs to the cluster {known} already, not {self.cluster_uuid}"
            )
            return
        draft.effects.cluster_uuid = self.cluster_uuid
        for member in self.members:
            draft.effects.members[member.node] = member
        nodes = ", ".join(member.node for member in self.members)
        draft.others.append(f"cluster {self.cluster_uuid} formed by {nodes}")


class PutMember(LogOperation, frozen=True, tag="member"):
    """Add or change one member: its fingerprint, address or role."""

    member: Member
    token: bytes = b""
    """The public key of the join token that authorizes this change, if any.  The token is consumed
    unless it is reusable.  An unknown token is rejected; the proposer has already checked its
    expiry and the node's source address."""

    is_essential = True

    def validation_error(self) -> str:
        sizes = {len(self.token), len(self.member.token)}
        is_right = is_id(self.member.node) and sizes <= {0, KEY_OCTETS}
        return "" if is_right else "node id or token is malformed"

    def execute(self, draft: Draft) -> None:
        member = self.member
        known = draft.snapshot.member(member.node)
        if self.token:
            token = draft.snapshot.token(self.token)
            if token is None:
                draft.refuse(
                    f"node {member.node}: the join token is unknown, used up or expired; make "
                    "another with JOIN-TOKEN."
                )
                return
            if why := token_role_mismatch(token, member.role, "" if known is None else known.role):
                draft.refuse(f"node {member.node}: {why}.")
                return
            if not token.is_reusable:
                draft.effects.tokens[self.token] = None
        if known is not None:
            if known == member and not self.token:
                draft.note(f"node {member.node} is recorded so already")
                return
            has_other_key = len({known.fingerprint, member.fingerprint} - {""}) == 2
            if has_other_key and not self.token:
                # The leader may have read the row before the node came back with a new key.
                draft.refuse(
                    f"node {member.node} has another key, and needs a token for a new one."
                )
                return
            if has_other_key and member.role == "voter":
                # A node with an empty disk must not vote under an id that has voted before.
                draft.refuse(
                    f"node {member.node} has another key; a new one joins as a learner first."
                )
                return
        if known is not None and member.role == LEAVING != known.role:
            mark_stale(draft, member.node, known.role)
            _revoke_invitations(draft, known.role)
        draft.effects.members[member.node] = member
        draft.others.append(f"member {member.node}: {member.role} at {member.raft_loc}")

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        yield Need("members")


class DropMember(LogOperation, frozen=True, tag="unmember"):
    """Remove the member *node* from the table."""

    node: str

    is_essential = True

    def validation_error(self) -> str:
        return "" if is_id(self.node) else "the node id is malformed"

    def execute(self, draft: Draft) -> None:
        known = draft.snapshot.member(self.node)
        if known is None:
            draft.note(f"not there: member {self.node}")
            return
        if known.role != LEAVING:
            mark_stale(draft, self.node, known.role)
            _revoke_invitations(draft, known.role)
        draft.effects.members[self.node] = None
        draft.others.append(f"member {self.node} removed")

    def may_come_from(self, node: str) -> bool:
        return self.node == node  # A member without a vote can be removed at once.

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        yield Need("members")


def _revoke_invitations(draft: Draft, role: str) -> None:
    """Revoke every way of joining that a removed member of *role* may know: join tokens, and member
    rows reserved for founders or token holders."""
    if role == "edge":
        return  # An edge can't create tokens, and knows nothing that would let a node join.
    places = [member.node for member in draft.snapshot.members() if not member.fingerprint]
    draft.effects.members.update(dict.fromkeys(places))
    if list(draft.snapshot.tokens()):
        DropTokens().execute(draft)
    if places:
        draft.others.append(f"no place is reserved any more for {', '.join(places)}")


class PutToken(LogOperation, frozen=True, tag="token"):
    """Store a join token: its public key (`join_tokens`) and its limits, as in `TokenRow`."""

    token: bytes
    expires_at_ms: int
    is_reusable: bool = False
    role: str = ""
    networks: tuple[str, ...] = ()

    def validation_error(self) -> str:
        is_right = len(self.token) == KEY_OCTETS and 0 <= self.expires_at_ms < 1 << 63
        is_right = is_right and self.role in TOKEN_ROLES
        is_right = is_right and len(self.networks) <= TOKEN_NETWORKS_MAX
        is_right = is_right and all(map(_is_network, self.networks))
        return "" if is_right else "the token or one of its limits is malformed"

    def execute(self, draft: Draft) -> None:
        row = TokenRow(self.expires_at_ms, self.is_reusable, self.role, self.networks)
        draft.effects.tokens[self.token] = row
        draft.others.append(f"join token made{' for several nodes' if row.is_reusable else ''}")

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        yield Need("members")


def _is_network(text: str) -> bool:
    try:
        return str(ip_network(text)) == text
    except ValueError:
        return False


class DropTokens(LogOperation, frozen=True, tag="untoken"):
    """Delete all join tokens."""

    def execute(self, draft: Draft) -> None:
        tokens = [token for token, _ in draft.snapshot.tokens()]
        draft.effects.tokens.update(dict.fromkeys(tokens))
        if tokens:
            draft.others.append(f"{counted(len(tokens), 'join token')} revoked")
        else:
            draft.note("there are no join tokens")

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        yield Need("members")


class RaiseSchema(LogOperation, frozen=True, tag="schema"):
    """Upgrade the cluster's storage format to *schema*. A node whose release does not support that
    format stops applying the log."""

    schema: int

    is_essential = True

    def validation_error(self) -> str:
        return "" if 0 < self.schema <= U8_MAX else "there is no such schema"

    def execute(self, draft: Draft) -> None:
        if self.schema > STORE_SCHEMA:
            what = f"the cluster has switched to schema {self.schema}"
            raise UnknownSchemaError(
                f"{what}, and this release reads {STORE_SCHEMA}; upgrade this node."
            )
        if self.schema <= draft.meta.schema:
            draft.note(f"the cluster is at schema {draft.meta.schema} already")
            return
        draft.effects.schema = self.schema
        if draft.effects.cluster_uuid is None:  # Else this is the cluster's initial schema.
            draft.others.append(f"schema {draft.meta.schema} -> {self.schema}")


class Trim(LogOperation, frozen=True, tag="trim"):
    """Delete history rows before *history_revision*, expired join *tokens* (given by public key),
    and abandoned *stages*.  The newest revisions are always kept.

    Trimmed history rows become invisible at once; each node deletes them later in the background.
    """

    history_revision: int
    tokens: tuple[bytes, ...] = ()
    stages: tuple[bytes, ...] = ()

    is_essential = True

    def validation_error(self) -> str:
        is_right = all(len(token) == KEY_OCTETS for token in self.tokens)
        is_right = is_right and all(map(is_stage, self.stages))
        return "" if is_right else "token or stage is malformed"

    def execute(self, draft: Draft) -> None:
        meta = draft.meta
        newest = meta.revision + 1 - NEWEST_KEPT
        revision = max(meta.history_horizon, min(self.history_revision, newest))
        if revision != meta.history_horizon:
            draft.effects.history_horizon = revision
        for name in self.stages:
            stage = draft.snapshot.stage(name)
            if stage is not None and name not in draft.effects.stages:
                draft.effects.stages[name] = StageChange(None)
                for zone_id in filter(None, (stage.zone_id, stage.shadow_zone_id)):
                    draft.release_rows(zone_id)
        ended = [token for token in self.tokens if draft.snapshot.token(token) is not None]
        draft.effects.tokens.update(dict.fromkeys(ended))
        if ended:
            draft.others.append(f"{len(ended)} join tokens ended")
