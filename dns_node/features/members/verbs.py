"""Console commands for cluster members, join tokens and the cluster key."""

import time
from collections.abc import Iterator

from dns_node.cluster.members.edge_names import is_generated_edge_name
from dns_node.cluster.members.join_options import TOKEN
from dns_node.cluster.operations.join_tokens import TokenLimits, read_limits
from dns_node.config.address import parse_address
from dns_node.config.consistency import advise_voters
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.record_line import parse_ttl
from dns_node.features.members import actions
from dns_node.features.monitoring.status_lines import describe_member
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import JoinToken
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.replies import VerbReply, refused, reply_to
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Verb, verb
from dns_node.service.actions.words import read_no_words, read_words
from dns_node.service.changes.answer import Answer, Done
from dns_node.service.reading import MemberSummary
from dns_node.wire.names import ParseError

USAGE = "JOIN-TOKEN [ttl] [many] [edge] [from network ...]"


@verb(Verb("MEMBERS", "list the members of the cluster", rank=200, may_lag=True))
def read_members(text: str, default_ttl_s: int) -> Invocation:
    """Parse MEMBERS, which has no arguments."""
    read_no_words(text)
    return Invocation(actions.show_members, render=_render_members)


def _render_members(found: actions.MemberList, call: Call) -> Iterator[str]:
    if not found.members:
        yield "no cluster has formed yet"
        return
    rows = [
        (each.node, each.role, each.raft_loc, describe_member(each.status) or "-", _version(each))
        for each in found.members
    ]
    yield from table(("id", "role", "address", "state", "version"), rows)
    if advice := advise_voters([each.node for each in found.members if each.role == "voter"]):
        yield f"advice: {advice}"


def _version(member: MemberSummary) -> str:
    status = member.status
    if status is None or not status.version:
        return "unknown"
    return status.version if status.is_connected else f"{status.version} (last seen)"


@verb(Verb(
    USAGE, "create a token with which nodes can join",
    "One node may join with it within an hour, or within the given time (such as 15m or 7d).\n"
    "With many: any number of nodes, until REVOKE-TOKENS unless a time is given. With edge:\n"
    "only edges. With from: only nodes that connect from these networks.",
    rank=210, is_write=True,
))  # fmt: skip
def read_join_token(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of JOIN-TOKEN: ``[ttl] [many] [edge] [from network ...]``."""
    words, _, networks = text.partition("from ")
    ttl_s, flags = None, set()
    for word in words.lower().split():
        if word in ("many", "edge"):
            flags.add(word)
            continue
        try:
            ttl_s = parse_ttl(word)
        except ParseError:
            raise bad_line(f"usage: {USAGE}.") from None
    role = "edge" if "edge" in flags else ""
    try:
        limits = read_limits(ttl_s, "many" in flags, role, networks.replace(",", " ").split())
    except ValueError as error:
        raise bad_line(f"{error}.") from None
    body = actions.NewJoinToken(
        limits.ttl_s or None, limits.is_reusable, "edge" if role else "", list(limits.networks)
    )
    return Invocation(actions.make_join_token, body=body, render=_render_token)


def _render_token(made: actions.TokenMade, call: Call) -> Iterator[str]:
    yield made.token.token
    yield _describe(made.limits, made.token.expires_at_ms)
    yield from _join_command(made.token, made.limits.role)
    yield f"OK revision {made.revision}"


def _describe(limits: TokenLimits, expires_at_ms: int) -> str:
    what = "edge" if limits.role else "node"
    who = f"Any number of {what}s" if limits.is_reusable else f"One {what}"
    if limits.networks:
        who += f" in {', '.join(limits.networks)}"
    until = time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(expires_at_ms / 1000))
    end = f"until {until}" if expires_at_ms else "until you run REVOKE-TOKENS"
    return f"{who} may join with it {end}. On the new node:"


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


@verb(Verb(
    "REVOKE-TOKENS", "revoke all join tokens", "Nodes that have joined stay members.",
    rank=220, is_write=True, may_lag=True,
))  # fmt: skip
def read_revoke_tokens(text: str, default_ttl_s: int) -> Invocation:
    """Parse REVOKE-TOKENS, which has no arguments."""
    read_words(text, 0, 0, "REVOKE-TOKENS")
    return Invocation(actions.revoke_join_tokens, subject="join tokens")


@verb(Verb(
    "KEY-EXPORTED id", "record that the cluster key was exported",
    "`dns-node key export` does so itself. Until then STATUS shows a reminder.",
    rank=240, is_write=True, may_lag=True,
))  # fmt: skip
def read_key_exported(text: str, default_ttl_s: int) -> Invocation:
    """Parse the argument of KEY-EXPORTED: the id of a cluster key."""
    (key,) = read_words(text, 1, 1, "KEY-EXPORTED id")
    return Invocation(actions.note_key_export, {"id": key}, subject=f"key {key}")


@verb(Verb(
    "REMOVE-MEMBER id", "remove a node from the cluster",
    "The cluster keys that it had are renewed, and so is the secret of DNS cookies.",
    rank=250, is_write=True, places="member",
))  # fmt: skip
def read_remove_member(text: str, default_ttl_s: int) -> Invocation:
    """Parse the argument of REMOVE-MEMBER: the id of a member."""
    (node,) = read_words(text, 1, 1, "REMOVE-MEMBER id")
    return Invocation(
        actions.delete_member, {"id": node}, render=_render_removal, explain=_explain_removal
    )


def _render_removal(answer: Answer, call: Call) -> VerbReply:
    node = call.path["id"]
    reply = reply_to(answer, f"REMOVE-MEMBER {node}")
    if not isinstance(answer, Done) or not answer.has_changed:
        return reply
    advice = f"Stop node {node} too: until then it answers DNS with its last records."
    if is_generated_edge_name(node):
        advice += " To keep it from joining again, run REVOKE-TOKENS."
    return VerbReply((advice, *reply.lines), reply.exit_status)


def _explain_removal(error: Exception, call: Call) -> VerbReply | None:
    if not isinstance(error, ActionError) or error.code is not Code.NOT_FOUND:
        return None
    with call.api.store.snapshot() as snapshot:
        known = ", ".join(member.node for member in snapshot.members())
    subject = f"REMOVE-MEMBER {call.path['id']}"
    return refused(subject, f"There is no such member; the members are {known}.")


@verb(Verb(
    "MOVE-LEADER [id]", "make another voter the leader",
    "For example before maintenance: changes go on without waiting for an election.",
    rank=260, is_write=True, may_lag=True, places="member",
))  # fmt: skip
def read_move_leader(text: str, default_ttl_s: int) -> Invocation:
    """Parse the optional argument of MOVE-LEADER: the id of the next leader."""
    words = read_words(text, 0, 1, "MOVE-LEADER [id]")
    return Invocation(
        actions.move_leader,
        body=actions.NextLeader(*words),
        subject=" ".join(["MOVE-LEADER", *words]),
        render=lambda leader, _: [f"OK node {leader.id} leads"],
    )
