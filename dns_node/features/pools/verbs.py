"""The verb POOL, which creates, changes and shows pools."""

import time
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from dns_node.diagnostics.errors import InputError
from dns_node.features.pools import actions, arguments
from dns_node.features.pools.arguments import Address, MemberWord, PoolName
from dns_node.features.pools.commands import PoolEdit, pausing
from dns_node.features.pools.edits import Fields, PoolChange, remove_members
from dns_node.features.pools.state import MemberState, NodeOpinion, PoolState
from dns_node.service.actions.arguments import Zone
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import form
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.replies import VerbReply, refused
from dns_node.service.actions.verb import Invocation, Topic, Verb, if_missing
from dns_node.service.reports.overlay_wording import describe_check, describe_member
from dns_node.service.requests.request import FORCE
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

_DETAILS: Final = """\
A pool answers with those of its addresses that are up. Whatever a line does not mention stays as
it is.

A MEMBER is an address, which may be followed by:

  weight=N        each answer has one address, drawn by weight
  priority=N      the lowest number that is up is served (default 1)
  place=PLACE     a view, LATITUDE,LONGITUDE, auto (geo_database) or none

The options of the pool are:

  check=CHECK     tcp:PORT, an http:// or https:// URL, or none
  status=200,301  the statuses that count as up (default 200 to 299)
  text="TEXT"     a text that the reply must contain
  interval=5 timeout=2 ttl=30    in seconds"""
_WRITES: Final = (*NAMES, FORCE)

POOL: Final = Verb(
    "POOL",
    "balance a name over addresses with health checks",
    _DETAILS,
    rank=170,
    topic=Topic.RECORDS,
)
POOLS: Final = Verb("POOLS", "the same as POOL list", rank=180)


@form(
    POOL,
    "list",
    "list the pools, and how many members are up",
    example="POOL list",
    also=("", "ls"),
)
def list_pools(*, zone: Zone | None = None) -> Invocation:
    query = actions.PoolsQuery(name_text(zone) if zone else None)
    return Invocation(
        actions.PoolActions.list_pools, query=query, render=_render_pools, is_text_only=True
    )


@form(POOLS, "[ZONE]", also=("list",))
def list_pools_of(zone: Zone | None = None) -> Invocation:
    return list_pools(zone=zone)


@form(
    POOL,
    "show NAME",
    "show each member as each node sees it",
    example="POOL show www.example.com",
    also=("NAME",),
)
def show_pool(name: PoolName) -> Invocation:
    return Invocation(
        actions.PoolActions.show_pool,
        {"name": name_text(name)},
        render=_render_pool,
        explain=if_missing(f"there is no pool at {name_text(name)} POOL list shows the pools."),
        is_text_only=True,
    )


@form(
    POOL,
    "set NAME [MEMBER...]",
    "add or change members, or change the check",
    example="POOL set www.example.com 192.0.2.3 priority=2",
    also=("NAME [MEMBER...]",),
    writes=_WRITES,
)
@form(
    POOL,
    "add NAME MEMBER...",
    "create a pool, in place of the addresses at the name",
    example="POOL add www.example.com 192.0.2.1 192.0.2.2 check=tcp:443",
    also=("add|create|new NAME MEMBER...",),
    writes=_WRITES,
)
def put_pool(
    name: PoolName,
    member: Sequence[MemberWord] = (),
    add: bool = False,
    set_: bool = False,
    *,
    check: arguments.Check | None = None,
    status: arguments.Statuses | None = None,
    text: arguments.Text | None = None,
    interval: arguments.Interval | None = None,
    timeout: arguments.Timeout | None = None,
    ttl: arguments.Seconds | None = None,
) -> Invocation:
    """The form that begins with the name creates the pool if it is missing."""
    fields = _check_fields(check, status=status, text=text, interval_s=interval, timeout_s=timeout)
    change = PoolChange(arguments.group_members(member), fields, ttl)
    if change == PoolChange({}, {}, None):
        raise bad_line("the line has nothing to change.", "Give members, or options like check=.")
    return _edit(name, change.create if add else change.update if set_ else change.replace_members)


def _check_fields(target: Fields | None, **options: object) -> Fields | None:
    """Return the fields of the check that a line gives, or None for ``check=none``."""
    given = {key: value for key, value in options.items() if value is not None}
    if target != {}:
        return {**(target or {}), **given}
    if given:
        raise bad_line("check=none can't be combined with status, text, interval or timeout.")
    return None


@form(
    POOL,
    "remove NAME [ADDRESS...]",
    "remove members, or without addresses, the pool",
    example="POOL remove www.example.com 192.0.2.1",
    also=("delete|del|rm NAME [ADDRESS...]", "NAME remove|delete|del|rm [ADDRESS...]"),
    writes=_WRITES,
)
def remove_pool(name: PoolName, address: Sequence[Address] = ()) -> Invocation:
    return _edit(name, partial(remove_members, address))


@form(
    POOL,
    "pause NAME [ADDRESS...]",
    "take members out, or without addresses, stop the checks",
    example="POOL pause www.example.com 192.0.2.1",
    also=("NAME pause [ADDRESS...]",),
    writes=_WRITES,
)
def pause_pool(name: PoolName, address: Sequence[Address] = ()) -> Invocation:
    return _edit(name, pausing(tuple(address), True))


@form(
    POOL,
    "resume NAME [ADDRESS...]",
    "end the pause of members, or of the pool",
    example="POOL resume www.example.com 192.0.2.1",
    also=("NAME resume [ADDRESS...]",),
    writes=_WRITES,
)
def resume_pool(name: PoolName, address: Sequence[Address] = ()) -> Invocation:
    return _edit(name, pausing(tuple(address), False))


def _edit(name: WireName, edit: PoolEdit) -> Invocation:
    path = {"name": name_text(name)}
    return Invocation(actions.PoolActions.apply_edit, path, body=edit, explain=_explain)


def _explain(error: Exception, call: Call) -> VerbReply | None:
    if not isinstance(error, InputError):
        return None
    return refused(f"POOL {call.path['name']}", *map(str, error.problems))


def _render_pools(found: actions.PoolStates, call: Call) -> list[str]:
    width = max((len(each.name) for each in found.pools), default=0)
    lines = [f"{each.name.ljust(width)}  {_summary(each)}" for each in found.pools]
    return lines or ["no pools; HELP POOL shows how to make one"]


def _summary(state: PoolState) -> str:
    states = [each.state for each in state.members]
    counts = ", ".join(f"{states.count(each)} {each}" for each in dict.fromkeys(states))
    notes = ["paused"] * state.pool.paused + ["can't publish its addresses"] * bool(state.problem)
    return "; ".join([*notes, counts, f"answers {' '.join(state.answered) or 'nothing'}"])


def _render_pool(state: PoolState, call: Call) -> Iterator[str]:
    yield f"{state.name} {_summary(state)}"
    if state.problem:
        yield state.problem
    yield f"{describe_check(state.pool.check)} ttl={state.pool.ttl}"
    for member, found in zip(state.pool.members, state.members, strict=True):
        yield f"{describe_member(member)}: {_describe(found)}"
        yield from (f"  node {each.node}: {_describe(each)}" for each in found.nodes)


def _describe(found: MemberState | NodeOpinion) -> str:
    since = ""
    if found.since_ms is not None:
        since = time.strftime(" since %Y-%m-%d %H:%M:%S UTC", time.gmtime(found.since_ms // 1000))
    reason = found.reason.removeprefix("up, ")
    return f"{found.state}{since}{f' ({reason})' if reason else ''}"
