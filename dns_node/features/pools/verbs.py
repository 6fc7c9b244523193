"""The console commands POOL and POOLS, which create, change and show pools."""

import time
from collections.abc import Iterator
from functools import partial
from typing import Final

from dns_node.diagnostics.errors import InputError
from dns_node.features.pools import actions
from dns_node.features.pools.commands import PoolEdit, pausing
from dns_node.features.pools.pool_line import (
    USAGE,
    PoolLine,
    edit_pool,
    read_owner,
    read_pool,
    remove_members,
)
from dns_node.features.pools.state import MemberState, NodeOpinion, PoolState
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.options import NAMES
from dns_node.service.actions.replies import VerbReply, refused
from dns_node.service.actions.verb import Invocation, Verb, if_missing, verb
from dns_node.service.actions.words import read_words
from dns_node.service.changes.overlay_wording import describe_check, describe_member
from dns_node.service.changes.request import FORCE
from dns_node.wire.names import name_text

DETAILS: Final = """\
A pool answers with those of its addresses that are up. The name alone shows each member as
each node sees it. Whatever a line does not mention stays as it is.
  POOL www.example.com 192.0.2.1 192.0.2.2 check=tcp:443   make it, or name all its members
  POOL www.example.com add 192.0.2.3 priority=2            add or change a member
  POOL www.example.com pause 192.0.2.1                     take it out until resume
  POOL www.example.com pause                               stop the checks; the records stay
  POOL www.example.com remove 192.0.2.1                    without an address: the whole pool
After an address:
  weight=N       each answer has one address, drawn by weight
  priority=N     of the members that are up, those with the lowest are served (default 1)
  place=…        a view, latitude,longitude, auto (from geo_database) or none
For the pool:
  check=…        tcp:PORT, an http:// or https:// URL, or none
  status=200,301 text="…"    what the reply must have (default: a status from 200 to 299)
  interval=5 timeout=2 ttl=30    in seconds"""


@verb(Verb(
    USAGE, "show, make or change a pool of checked addresses", DETAILS,
    rank=170, is_write=True, options=(*NAMES, FORCE), places="pool",
))  # fmt: skip
def read_pool_verb(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of POOL, which shows or changes one pool."""
    line = read_pool(text)
    name = name_text(line.owner)
    if not line.is_question:
        return Invocation(
            actions.PoolActions.apply_edit, {"name": name}, body=_edit_of(line), explain=_explain
        )
    return Invocation(
        actions.PoolActions.show_pool,
        {"name": name},
        render=_render_pool,
        explain=if_missing(f"there is no pool at {name} HELP POOL shows how to make one."),
        is_text_only=True,
        read_only_form="POOL with a name alone",
    )


def _explain(error: Exception, call: Call) -> VerbReply | None:
    if not isinstance(error, InputError):
        return None
    return refused(f"POOL {call.path['name']}", *map(str, error.problems))


def _edit_of(line: PoolLine) -> PoolEdit:
    if line.order in ("pause", "resume"):
        return pausing(tuple(line.members), line.order == "pause")
    return partial(remove_members if line.order == "remove" else edit_pool, line)


@verb(Verb("POOLS [zone]", "list the pools, and how many members are up", rank=180, places="zone"))
def read_pools(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of POOLS: ``[zone]``."""
    words = read_words(text, 0, 1, "POOLS [zone]")
    query = actions.PoolsQuery(name_text(read_owner(words[0])) if words else None)
    return Invocation(
        actions.PoolActions.list_pools, query=query, render=_render_pools, is_text_only=True
    )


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
