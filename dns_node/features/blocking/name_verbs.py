"""The verbs BLOCK and ALLOW, for single names."""

from collections.abc import Sequence
from functools import partial
from itertools import chain
from typing import Final, Literal

from dns_node.features.blocking import arguments, controls, requests
from dns_node.features.blocking.overview import BlockingOverview, NameEntry
from dns_node.features.blocking.verbs import (
    LAYER_OPTIONS,
    TEMPORARY,
    change,
    groups_for,
    until,
    with_reach,
)
from dns_node.resolver.feeds.name_entries import covering_names, parse_entry
from dns_node.service.actions.arguments import View, read_name
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import form
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.replies import REFUSED, VerbReply
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.requests.request import FORCE
from dns_node.system.threads import run_in_pool
from dns_node.wire.names import ROOT

_DETAILS: Final = (
    "An entry covers a name and all names below it. It is for all clients, unless it names a view "
    f"or a device. {TEMPORARY} {LAYER_OPTIONS}\n\n"
    "LIST subscribes to whole lists of names. WHY says whether a name is blocked, and by what."
)
BLOCK: Final = Verb("BLOCK", "block single domains", _DETAILS, rank=322, topic=Topic.BLOCKING)
ALLOW: Final = Verb(
    "ALLOW", "exempt single domains from blocking", _DETAILS, rank=324, topic=Topic.BLOCKING
)


@form(BLOCK, "list", "list the blocked names", example="BLOCK list", also=("", "ls"))
def list_blocked(*, view: View | None = None, device: arguments.Device | None = None) -> Invocation:
    return Invocation(
        controls.show_blocking,
        query=requests.DeviceFilter(device),
        render=partial(_render, "blocked", view, ()),
    )


@form(
    BLOCK, "show NAME", "show the entries that cover a name", example="BLOCK show www.example.com"
)
def show_blocked(
    name: arguments.BlockedNames,
    *,
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    render = partial(_render, "blocked", view, name)
    return Invocation(
        controls.show_blocking,
        query=requests.DeviceFilter(device),
        render=render,
        is_text_only=True,
    )


@form(
    BLOCK,
    "add NAME... [for TIME] [until END...]",
    "block names or all, permanently or for a time",
    example=(
        "BLOCK add example.com",
        "BLOCK add example.com for 2h view=kids",
        "BLOCK add all for 1h device=Tablet",
    ),
    also=("[add|create|new] NAME... [for TIME] [until END...]",),
    writes=(*NAMES, FORCE),
)
def add_blocked(
    name: Sequence[arguments.NamesOrAll],
    time: arguments.Duration | None = None,
    end: Sequence[arguments.End] = (),
    add: bool = False,
    *,
    view: View | None = None,
    device: arguments.Device | None = None,
    lift_own_rules: bool = False,
    keep_own_rules: bool = False,
) -> Invocation:
    rule = requests.NewNames if add else requests.NameRule
    return change(
        "BLOCK",
        controls.block_names,
        view,
        device,
        rule(_joined(name), time, keep_own_rules or not lift_own_rules),
        until(time, end),
    )


@form(
    BLOCK,
    "remove NAME...",
    "stop blocking names; block lists still apply",
    example="BLOCK remove example.com",
    also=("delete|del|rm NAME...",),
    writes=NAMES,
)
def remove_blocked(
    name: Sequence[arguments.BlockedNames],
    *,
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    return change(
        "BLOCK",
        controls.remove_names,
        view,
        device,
        requests.NameRemoval(blocked=_joined(name)),
    )


@form(ALLOW, "list", "list the allowed names", example="ALLOW list", also=("", "ls"))
def list_allowed(*, view: View | None = None, device: arguments.Device | None = None) -> Invocation:
    return Invocation(
        controls.show_blocking,
        query=requests.DeviceFilter(device),
        render=partial(_render, "allowed", view, ()),
    )


@form(
    ALLOW, "show NAME", "show the entries that cover a name", example="ALLOW show www.example.com"
)
def show_allowed(
    name: arguments.AllowedNames,
    *,
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    render = partial(_render, "allowed", view, name)
    return Invocation(
        controls.show_blocking,
        query=requests.DeviceFilter(device),
        render=render,
        is_text_only=True,
    )


@form(
    ALLOW,
    "add NAME... [for TIME] [until END...]",
    "exempt names, permanently or for a time",
    example=(
        "ALLOW add example.com",
        "ALLOW add example.com for 2h device=Tablet",
    ),
    also=("[add|create|new] NAME... [for TIME] [until END...]",),
    writes=(*NAMES, FORCE),
)
def add_allowed(
    name: Sequence[arguments.Names],
    time: arguments.Duration | None = None,
    end: Sequence[arguments.End] = (),
    add: bool = False,
    *,
    view: View | None = None,
    device: arguments.Device | None = None,
    lift_own_rules: bool = False,
    keep_own_rules: bool = False,
) -> Invocation:
    rule = requests.NewNames if add else requests.NameRule
    return change(
        "ALLOW",
        controls.allow_names,
        view,
        device,
        rule(_joined(name), time, keep_own_rules or not lift_own_rules),
        until(time, end),
    )


@form(
    ALLOW,
    "remove NAME...",
    "end the exception for names",
    example="ALLOW remove example.com",
    also=("delete|del|rm NAME...",),
    writes=NAMES,
)
def remove_allowed(
    name: Sequence[arguments.AllowedNames],
    *,
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    return change(
        "ALLOW",
        controls.remove_names,
        view,
        device,
        requests.NameRemoval(allowed=_joined(name)),
    )


def _joined(words: Sequence[list[str]]) -> list[str]:
    if not any(words):
        raise bad_line("the name is missing.")
    return list(chain(*words))


async def _render(
    kind: Literal["blocked", "allowed"],
    view: str | None,
    names: Sequence[str],
    found: BlockingOverview,
    call: Call,
) -> VerbReply:
    """Show the entries of one *kind*; if there are *names*, only those that cover one of them."""
    return await run_in_pool(call.api.reactor, _list_entries, kind, view, names, found)


def _list_entries(
    kind: Literal["blocked", "allowed"],
    view: str | None,
    names: Sequence[str],
    found: BlockingOverview,
) -> VerbReply:
    covering = {
        each
        for name in names
        for each in covering_names(ROOT if name == requests.ALL else read_name(name))
    }
    rows = [
        (entry.name, with_reach(_owner(label, entry), entry), entry.until or "no end")
        for label, group in groups_for(found, view)
        for entry in (group.blocked_names if kind == "blocked" else group.allowed_names)
        if not names or parse_entry(entry.name).name in covering
    ]
    if rows:
        return VerbReply(tuple(table(("NAME", "FOR", "UNTIL"), list(dict.fromkeys(rows)))))
    if names:
        line = f"{names[0]} is not among the {kind} names; WHY {names[0]} also checks the lists"
        return VerbReply((line,), REFUSED)
    return VerbReply((f"no single names are {kind}; LIST shows the subscribed lists",))


def _owner(label: str, entry: NameEntry) -> str:
    return f"view {entry.inherited_from}" if entry.inherited_from else label
