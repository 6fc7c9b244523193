"""Actions on the members of the cluster: list and remove them, move the leader, admit nodes."""

from dataclasses import dataclass
from typing import Annotated, Literal

from msgspec import Meta, Struct

from dns_node.cluster.members.leader_exchange import UnconfirmedTransferError
from dns_node.cluster.operations.join_tokens import TokenLimits, is_unexpired, read_limits
from dns_node.cluster.operations.members import DropTokens
from dns_node.cluster.operations.secrets import NoteExport
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.access.rules import Need
from dns_node.service.actions import messages
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call, NeedsConfirmationError
from dns_node.service.actions.errors import ActionError, from_answer
from dns_node.service.actions.messages import Changed
from dns_node.service.actions.results import Result, changed, options_of, submit
from dns_node.service.reading import MemberSummary, list_members
from dns_node.service.reports.answer import Answer, Done, JoinToken, Refused
from dns_node.service.requests.request import Edits
from dns_node.service.shell_commands import find_free_id, join_command
from dns_node.service.status import NodeStatus


class Member(Struct):
    """A node of the cluster.  *lag* counts the changes that it has not applied; null: unknown.
    *version* is the release that it runs or, if it is not *connected*, ran when the answering node
    last saw it; null if that node has not seen it since its own start."""

    id: str
    role: str
    address: str
    connected: bool | None = None
    lag: int | None = None
    version: str | None = None


class Members(Struct):
    """The nodes of the cluster. *cluster* is the id that the cluster got when it was founded."""

    members: list[Member]
    cluster: str = ""


class NewJoinToken(Struct, forbid_unknown_fields=True):
    """Restrictions for a new join token. It admits one node, or any number if `reusable` is set.
    `role` restricts it to edges, and `networks` to nodes that connect from those networks. Without
    `valid_s`, a single-use token is valid for an hour and a reusable token until it is revoked."""

    valid_s: Annotated[int, Meta(ge=1)] | None = None
    reusable: bool = False
    role: Literal["", "edge"] = ""
    networks: list[str] = []


class NextLeader(Struct):
    """The voter that should become the leader; "" selects any voter except the current leader."""

    id: str = ""


class Leader(Struct):
    """The node that leads the cluster."""

    id: str | None


@dataclass(frozen=True, slots=True)
class MemberList(Result):
    """The members of the cluster, with all that is known of their state."""

    members: list[MemberSummary]
    cluster_uuid: str

    def document(self) -> Members:
        """Return the list of members."""
        return Members([
            Member(
                each.node,
                each.role,
                each.raft_loc,
                None if each.status is None else each.status.is_connected,
                None if each.status is None else each.status.lag,
                None if each.status is None else each.status.version,
            )
            for each in self.members
        ], self.cluster_uuid)  # fmt: skip


@dataclass(frozen=True, slots=True)
class TokenMade(Result):
    """A new join *token* with its *limits*, and the *revision* that stored it."""

    token: messages.JoinToken
    limits: TokenLimits
    revision: int

    def document(self) -> messages.JoinToken:
        """Return the API representation of the new join token."""
        return self.token


@dataclass(frozen=True, slots=True)
class MemberRemoval(Result):
    """The *answer* to the removal of a member that had this *role* and *address*."""

    answer: Answer
    role: str
    address: str

    def document(self) -> Changed:
        """Return the API representation of the change."""
        return changed(self.answer)


@dataclass(frozen=True, slots=True)
class TokensRevoked(Result):
    """The *answer* to revoking all join tokens, of which *count* were still valid."""

    answer: Answer
    count: int

    def document(self) -> Changed:
        """Return the API representation of the change."""
        return changed(self.answer)


@action("GET /v1/members", Members, right=Need("read"), may_lag=True)
async def show_members(call: Call) -> MemberList:
    """List the nodes of the cluster."""
    known = call.api.status().members
    with call.api.store.snapshot() as snapshot:
        return MemberList(list_members(snapshot, known), snapshot.cluster_uuid())


@action(right=Need("read"))
async def show_member(call: Call) -> MemberList:
    """List one node of the cluster."""
    node, listed = call.path["id"], await show_members(call)
    if found := [each for each in listed.members if each.node == node]:
        return MemberList(found, listed.cluster_uuid)
    raise ActionError.of(Code.NOT_FOUND, f"There is no member {node}.")


@action("DELETE /v1/members/{id}", Changed, right=Need("members"))
async def delete_member(call: Call) -> MemberRemoval:
    """Take a node out of the cluster."""
    node = call.path["id"]
    if call.api.store.shared_snapshot().member(node) is None:
        await call.api.store.is_current()  # The node may have joined a moment ago.
    with call.api.store.snapshot() as snapshot:
        member, revision = snapshot.member(node), snapshot.revision()
    if member is None:
        raise ActionError.of(Code.NOT_FOUND, f"There is no member {node}.")
    if call.asks_first and member.role == "voter":
        _ask_if_healthy(call, node, member.raft_loc)
    if not options_of(call).is_dry_run:
        answer = await call.api.remove_member(node, call.actor)
    elif why := call.api.check_removal(node):
        answer = Refused.because(Code.CONFLICT, why)
    else:
        answer = Done(revision, has_changed=True)
    return MemberRemoval(answer, member.role, member.raft_loc)


def _ask_if_healthy(call: Call, node: str, address: str) -> None:
    """Raise NeedsConfirmationError if the voter *node* is healthy, and could be removed."""
    status = call.api.status()
    is_connected = any(each.node == node and each.is_connected for each in status.members)
    # This count includes the voters that only the leader can reach.
    is_reachable = is_connected or status.replica.reachable == status.replica.voters
    if is_reachable and node not in call.api.unfit_nodes() and not call.api.check_removal(node):
        raise NeedsConfirmationError(
            Message.warning(
                "healthy_voter",
                "node {node} at {address} is a healthy voter. Once removed, it can return only as "
                "a new node, without its data.",
                "For maintenance, just stop it: it catches up when it starts again.",
                node=node,
                address=address,
            )
        )


@action("PUT /v1/leader", Leader, right=Need("members"), body=NextLeader)
async def move_leader(call: Call[object, NextLeader]) -> Leader:
    """Transfer leadership to another voter, for example before maintenance."""
    members = [each.node for each in call.api.status().members]
    if call.body.id and call.body.id not in members:
        what = f"There is no member {call.body.id[:40]}."
        hint = Message.quoting("The members are {members}.", members=tuple(members))
        raise ActionError.of(Code.CONFLICT, what, hint)
    if options_of(call).is_dry_run:
        return Leader(_predict_leader(call.api.status(), call.body.id, call.api.unfit_nodes()))
    try:
        why = await call.api.move_leader(call.body.id)
    except UnconfirmedTransferError as error:
        raise ActionError.of(Code.OUTCOME_UNKNOWN, str(error)) from None
    if why:
        raise ActionError.of(Code.CONFLICT, f"{why[0].upper()}{why[1:]}.")
    return Leader(call.api.status().replica.leader)


def _predict_leader(status: NodeStatus, wanted: str, unfit: dict[str, str]) -> str:
    """Return the voter that would lead after a transfer to *wanted* ('' for any other), as far as
    this node knows. Raises ActionError if there is none."""
    leader = status.replica.leader
    if leader is None:
        raise ActionError.of(Code.CONFLICT, "There is no leader at the moment.")
    if wanted in unfit and wanted != leader:
        raise ActionError.of(Code.CONFLICT, f"Node {wanted} can't lead now: {unfit[wanted]}.")
    for each in sorted(status.members, key=lambda each: each.lag):
        is_wanted = each.node == wanted if wanted else each.node not in (leader, *unfit)
        if is_wanted and each.role == "voter" and each.is_connected:
            return each.node
    why = f"Node {wanted} is not a connected voter." if wanted else "No other voter can lead now."
    raise ActionError.of(Code.CONFLICT, why)


@action("POST /v1/join-tokens", messages.JoinToken, right=Need("members"), body=NewJoinToken)
async def make_join_token(call: Call[object, NewJoinToken]) -> TokenMade | Done:
    """Create a token that lets one or more nodes join the cluster."""
    asked, node = call.body, call.path.get("id")
    with call.api.store.snapshot() as snapshot:
        if node and snapshot.member(node):
            hint = "If it has lost its data, make a token without an id, and start it with that."
            raise ActionError.of(Code.ALREADY_EXISTS, f"Node {node} is a member already.", hint)
    try:
        limits = read_limits(asked.valid_s, asked.reusable, asked.role, asked.networks)
    except ValueError as error:
        raise ActionError.of(Code.INVALID, f"{error}.") from None
    made = await call.api.make_join_token(limits, call.actor, options_of(call))
    if isinstance(made, Done):
        return made
    if not isinstance(made, JoinToken):
        raise from_answer(made)
    reply = messages.JoinToken(made.token, made.expires_at_ms, made.member)
    if not limits.is_reusable and not limits.role:
        with call.api.store.snapshot() as snapshot:
            members, tokens = snapshot.members(), snapshot.tokens()
        now_ms = call.api.store.now_ms()
        unused = sum(not row.is_reusable and row.expires_at_ms > now_ms for _, row in tokens)
        reply.id = node or find_free_id(call.api.launch, members, max(unused - 1, 0))
        reply.command = join_command(call.api.launch, members, reply.id, made.token)
    return TokenMade(reply, limits, made.revision)


@action("DELETE /v1/join-tokens", Changed, right=Need("members"))
async def revoke_join_tokens(call: Call) -> TokensRevoked:
    """Revoke all join tokens. Existing members are not affected."""
    with call.api.store.snapshot() as snapshot:
        valid = sum(is_unexpired(row, call.api.store.now_ms()) for _, row in snapshot.tokens())
    return TokensRevoked(await submit(call, Edits((DropTokens(),))), valid)


@action(right=Access.BY_CHANGE)
async def note_key_export(call: Call) -> Answer:
    """Record that the cluster key with the given id was exported, which ends the reminder to do
    so."""
    return await submit(call, Edits((NoteExport(call.path["id"]),)))
