"""Console commands for cluster members, join tokens and the cluster key."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from time import gmtime, strftime
from typing import Annotated, Final, Literal

from msgspec import structs

from dns_node.cluster.members.edge_names import is_generated_edge_name
from dns_node.cluster.members.join_options import TOKEN
from dns_node.cluster.operations.join_tokens import read_limits
from dns_node.config.address import Address, parse_address
from dns_node.config.consistency import advise_voters
from dns_node.config.image import is_in_docker
from dns_node.config.load import is_node_id
from dns_node.diagnostics.messages import Message, warning_line
from dns_node.diagnostics.printable import counted
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.record_line import is_ttl
from dns_node.features.members import actions
from dns_node.features.monitoring.status_lines import describe_member
from dns_node.service import docker_commands as docker
from dns_node.service.actions.arguments import read_seconds
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import Completing, Kind, form
from dns_node.service.actions.messages import JoinToken
from dns_node.service.actions.options import DRY_RUN, NAMES, bad_line
from dns_node.service.actions.replies import VerbReply, refused, reply_to
from dns_node.service.actions.results import options_of
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.reading import MemberSummary
from dns_node.service.reports.answer import Done
from dns_node.service.shell_commands import ADDRESS

MEMBER: Final = Verb(
    "MEMBER",
    "list, add or remove the nodes of the cluster",
    "A node becomes a member when you start it with the command that add prints. Its token admits "
    "one node within an hour, or within the given TIME, such as 15m or 7d. With many, it admits "
    "any number of nodes, until REVOKE-TOKENS unless a time is given. With edge, it admits only "
    "edges; with from, only nodes that connect from these networks.\n\n"
    "After a removal, the cluster keys that the node had are renewed, and so is the secret of DNS "
    "cookies. On a terminal, removing a healthy voter asks first.",
    rank=200,
    topic=Topic.CLUSTER,
    may_lag=True,
)
MEMBERS: Final = Verb("MEMBERS", "another spelling of MEMBER list", rank=205, may_lag=True)
JOIN_TOKEN: Final = Verb("JOIN-TOKEN", "create a join token, as MEMBER add does", rank=210)
REMOVE_MEMBER: Final = Verb("REMOVE-MEMBER", "another spelling of MEMBER remove", rank=250)
REVOKE_TOKENS: Final = Verb(
    "REVOKE-TOKENS",
    "revoke all join tokens",
    "Nodes that have joined stay members.",
    rank=220,
    topic=Topic.CLUSTER,
    may_lag=True,
)
KEY_EXPORTED: Final = Verb(
    "KEY-EXPORTED",
    "record that the cluster key was exported",
    "`dns-node key export` does so itself. Later backups do not contain the key.",
    rank=240,
    topic=Topic.ACCESS,
    may_lag=True,
)
MOVE_LEADER: Final = Verb(
    "MOVE-LEADER",
    "make another voter the leader",
    "For example before maintenance: changes go on without waiting for an election.",
    rank=260,
    topic=Topic.CLUSTER,
    may_lag=True,
)
_TOKEN_OPTIONS: Final = tuple(name for name in NAMES if name != "wait")


def _member_ids(context: Completing) -> Iterator[str]:
    return (each.node for each in context.snapshot.members())


def _voter_ids(context: Completing) -> Iterator[str]:
    return (each.node for each in context.snapshot.members() if each.role == "voter")


def _key_ids(context: Completing) -> list[str]:
    keyring = context.snapshot.keyring()
    return [keyring.voters] if keyring else []


def _read_new_id(text: str) -> str:
    if is_ttl(text) and not text.isdigit():  # Other durations, such as 1y, are valid ids.
        raise bad_line(f'"{text[:40]}" is a time.', f"Write: MEMBER add for {text[:40]}")
    if text.lower() in ("voter", "learner", "witness"):
        raise bad_line(f'"{text}" is a role.', "Give the id of the new node, or none.")
    if text.lower() in ("for", "from") or not is_node_id(text):
        hint = (
            "Give a short name such as ns2, or none. The new node is told its address at its start."
        )
        raise bad_line(f'"{text[:40]}" is not an id for a node.', hint)
    return text


Id = Annotated[str, Kind("ID", complete=_member_ids)]
VoterId = Annotated[str, Kind("ID", complete=_voter_ids)]
NewId = Annotated[str, Kind("ID", _read_new_id)]
KeyId = Annotated[str, Kind("ID", complete=_key_ids)]
Lifetime = Annotated[int, Kind("TIME", read_seconds, lambda _: ("15m", "1h", "1d", "7d"))]
Network = Annotated[str, Kind("NETWORK")]


@form(MEMBER, "list", "list the members", example="MEMBER list", also=("",))
@form(MEMBERS, "[list]")
def list_members() -> Invocation:
    return Invocation(actions.show_members, render=_render_members)


@form(MEMBER, "show ID", "show the state of one member", example="MEMBER show 1")
def show_member(id_: Id) -> Invocation:
    return Invocation(
        actions.show_member,
        {"id": id_},
        render=_render_table,
        explain=partial(_explain_missing, f"MEMBER show {id_}"),
    )


@form(
    MEMBER,
    "add [ID] [for TIME] [from NETWORK...]",
    "print a join token, and the command that starts the new node",
    example=("MEMBER add ns2", "MEMBER add many edge for 7d from 192.0.2.0/24"),
    also=("add [ID] [from NETWORK...] [for TIME]",),
    writes=_TOKEN_OPTIONS,
)
def add_member(
    id_: NewId = "",
    time: Lifetime | None = None,
    network: Sequence[Network] = (),
    *,
    many: bool = False,
    edge: bool = False,
) -> Invocation:
    if id_ and (many or edge):
        raise bad_line(f'"{id_}" is unexpected: a token with many or edge takes no id.')
    invocation = make_token(time, network, many=many, edge=edge)
    return structs.replace(
        invocation,
        path={"id": id_} if id_ else {},
        render=partial(_render_token, _complete_command),
    )


@form(JOIN_TOKEN, "[[for] TIME] [from NETWORK...]", writes=_TOKEN_OPTIONS)
def make_token(
    time: Lifetime | None = None,
    network: Sequence[Network] = (),
    *,
    many: bool = False,
    edge: bool = False,
) -> Invocation:
    role: Literal["", "edge"] = "edge" if edge else ""
    try:
        limits = read_limits(time, many, role, " ".join(network).replace(",", " ").split())
    except ValueError as error:
        raise bad_line(f"{error}.") from None
    body = actions.NewJoinToken(limits.ttl_s or None, many, role, list(limits.networks))
    return Invocation(
        actions.make_join_token, body=body, render=partial(_render_token, _join_command)
    )


@form(
    MEMBER,
    "remove ID",
    "take a node out of the cluster",
    example="MEMBER remove 1",
    writes=(DRY_RUN,),
)
def remove_member(id_: Id) -> Invocation:
    return _removal(id_, f"MEMBER remove {id_}")


@form(REMOVE_MEMBER, "ID", writes=(DRY_RUN,))
def remove_by_synonym(id_: Id) -> Invocation:
    return _removal(id_, f"REMOVE-MEMBER {id_}")


def _removal(node: str, subject: str) -> Invocation:
    render, explain = partial(_render_removal, subject), partial(_explain_missing, subject)
    return Invocation(
        actions.delete_member, {"id": node}, render=render, explain=explain, may_ask=True
    )


@form(REVOKE_TOKENS, "", "revoke all join tokens", example="REVOKE-TOKENS", writes=NAMES)
def revoke_tokens() -> Invocation:
    return Invocation(actions.revoke_join_tokens, subject="join tokens", render=_render_revoked)


@form(
    KEY_EXPORTED,
    "ID",
    "end the reminder to export this key",
    example="KEY-EXPORTED 0123456789abcdef",
    writes=NAMES,
)
def note_export(id_: KeyId) -> Invocation:
    return Invocation(actions.note_key_export, {"id": id_}, subject=f"key {id_}")


@form(
    MOVE_LEADER,
    "[ID]",
    "hand over to this voter, or to any other",
    example="MOVE-LEADER 1",
    writes=(DRY_RUN,),
)
def move_leader(id_: VoterId = "") -> Invocation:
    return Invocation(
        actions.move_leader,
        body=actions.NextLeader(id_),
        subject=f"MOVE-LEADER {id_}".strip(),
        render=_render_leader,
    )


def _render_revoked(revoked: actions.TokensRevoked, call: Call) -> VerbReply:
    answer, options = revoked.answer, options_of(call)
    if isinstance(answer, Done) and revoked.count:
        what = "would revoke" if options.is_dry_run else "revoked"
        tokens = counted(revoked.count, "join token")
        note = Message.note("tokens_revoked", what + " {tokens}", tokens=tokens)
        answer = answer.with_notes(note.replace(is_detail=True))
    return reply_to(answer, "join tokens", options)


def _render_leader(leader: actions.Leader, call: Call) -> Iterator[str]:
    what = "would lead (dry run: nothing was changed)" if options_of(call).is_dry_run else "leads"
    yield f"OK node {leader.id} {what}"


def _render_members(found: actions.MemberList, call: Call) -> Iterator[str]:
    if not found.members:
        yield "no cluster has formed yet"
        return
    yield from _render_table(found, call)
    if advice := advise_voters([each.node for each in found.members if each.role == "voter"]):
        yield f"advice: {advice}"


def _render_table(found: actions.MemberList, call: Call) -> Iterator[str]:
    rows = [
        (each.node, each.role, each.raft_loc, describe_member(each.status) or "-", _version(each))
        for each in found.members
    ]
    yield from table(("id", "role", "address", "state", "version"), rows)


def _version(member: MemberSummary) -> str:
    status = member.status
    if status is None or not status.version:
        return "unknown"
    return status.version if status.is_connected else f"{status.version} (last seen)"


def _render_token(
    command: Callable[[JoinToken, str], Sequence[str]],
    made: actions.TokenMade | Done,
    call: Call[object, actions.NewJoinToken],
) -> Iterator[str]:
    who = _describe_admitted(call.body)
    if isinstance(made, Done):
        yield f"would create a join token for {who.lower()}"
        yield from reply_to(made, "join token", options_of(call)).lines
        return
    expires_at_ms = made.token.expires_at_ms
    until = strftime("%Y-%m-%d %H:%M:%S UTC", gmtime(expires_at_ms / 1000))
    end = until if expires_at_ms else "you run REVOKE-TOKENS"
    yield made.token.token
    yield f"{who} may join with it until {end}. On the new node:"
    yield from (_docker_command if is_in_docker() else command)(made.token, made.limits.role)
    yield f"OK revision {made.revision}"


def _describe_admitted(asked: actions.NewJoinToken) -> str:
    what = asked.role or "node"
    who = f"Any number of {what}s" if asked.reusable else f"One {what}"
    return f"{who} in {', '.join(asked.networks)}" if asked.networks else who


def _complete_command(made: JoinToken, role: str) -> Sequence[str]:
    """Like `_join_command`, but with the token and the id filled in if the token is for one
    node."""
    if made.command is None:
        return _join_command(made, role)
    hint = f"{ADDRESS} is an address of the new node's machine."
    return [f"  {made.command}", *([hint] if f"{ADDRESS}:" in made.command else [])]


def _join_command(made: JoinToken, role: str) -> tuple[str, ...]:
    """Return the command for joining with the token *made*, and lines explaining its
    placeholders."""
    if role == "edge":
        return (f"  DNS_NODE_JOIN={made.member}/{made.token} dns-node",)
    ways = f"{TOKEN.option} FILE or {TOKEN.variable}"
    hint = f"It asks for the token; {ways} pass it without a prompt."
    command = f"  dns-node -n ID --join {made.member}"
    member = parse_address(made.member, may_be_name=True)
    if member.is_loopback:
        return command, hint
    return (
        f"{command} --raft-loc ADDRESS:{member.port} --query-loc ADDRESS:53",
        "ID is a name that no member has, ADDRESS is an address of the new node's machine.",
        hint,
    )


def _docker_command(made: JoinToken, role: str) -> Sequence[str]:
    """Like `_complete_command`, for a node in a container."""
    member = parse_address(made.member, may_be_name=True)
    raft_loc = Address(ADDRESS, member.port)
    if member.is_loopback:
        what = (
            f"other containers can't reach this node at {member}. Create its container again with "
            f"{docker.raft_options(raft_loc)}, where {ADDRESS} is the address of its host. Then "
            "make a new token. The following command works only inside this container:"
        )
        return [warning_line(what), *_complete_command(made, role)]
    network = "For the host's network, replace the -p options with: --network host --user root"
    if role == "edge":
        return [f"  {docker.join_as_edge(made.member, made.token)}", network]
    return [
        f"  {docker.join_as_voter(made.member, made.token, made.id or 'ID', raft_loc)}",
        *([] if made.id else ["ID is a name that no member has."]),
        f"{ADDRESS} is the address at which the other nodes reach the new machine.",
        network,
    ]


def _render_removal(subject: str, removal: actions.MemberRemoval, call: Call) -> VerbReply:
    node, answer, options = call.path["id"], removal.answer, options_of(call)
    reply = reply_to(answer, subject, options)
    if not isinstance(answer, Done) or not answer.has_changed:
        return reply
    member = f"node {node} ({' at '.join(filter(None, (removal.role, removal.address)))})"
    if options.is_dry_run:
        return VerbReply((f"would remove {member}, and renew the keys that it has", *reply.lines))
    advice = f"Stop node {node} too: it refuses all queries once it learns of its removal."
    if is_generated_edge_name(node):
        advice += " To keep it from joining again, run REVOKE-TOKENS."
    return VerbReply((advice, f"removed {member}", *reply.lines), reply.exit_status)


def _explain_missing(subject: str, error: Exception, call: Call) -> VerbReply | None:
    if not isinstance(error, ActionError) or error.code is not Code.NOT_FOUND:
        return None
    with call.api.store.snapshot() as snapshot:
        known = ", ".join(member.node for member in snapshot.members())
    return refused(subject, f"There is no such member; the members are {known}.")
