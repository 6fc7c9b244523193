"""The verbs LIST and POLICY: subscriptions to lists, and the state of all policy zones."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any, Final

from dns_node.config.block_lists import has_list, is_same_list
from dns_node.config.shared_settings import in_force
from dns_node.config.views_section import all_block_lists
from dns_node.diagnostics.printable import counted
from dns_node.features.blocking import arguments, controls, requests
from dns_node.features.blocking.catalog import list_entry, list_label
from dns_node.features.blocking.overview import BlockingGroup, BlockingOverview
from dns_node.features.blocking.verbs import TEMPORARY, change, groups_for, until
from dns_node.features.resolver.actions import PolicyReport, show_policy, update_lists
from dns_node.features.resolver.verbs import explain_workers
from dns_node.service.actions.arguments import View
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import form
from dns_node.service.actions.messages import ChangeOptions
from dns_node.service.actions.options import NAMES
from dns_node.service.actions.replies import REFUSED, Detail, VerbReply, reply_to
from dns_node.service.actions.results import options_of
from dns_node.service.actions.tables import table
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.reports.answer import Answer, Done

LIST: Final = Verb(
    "LIST",
    "subscribe to block lists and allow lists",
    "A list is a URL, an id from the catalog, or a policy zone of this cluster. It blocks its "
    "names, or with the word allow, exempts them. It is for all clients, unless you name a view"
    " or a device. POLICY shows whether the lists could be loaded. "
    f"{TEMPORARY}\n\nZONE list shows the zones, and SHOW their records.",
    rank=325,
    topic=Topic.BLOCKING,
)
POLICY: Final = Verb(
    "POLICY",
    "show the state of all lists and policy zones",
    "They are shown in order of precedence. Matches are counted on this node since it started.",
    rank=330,
    topic=Topic.BLOCKING,
    asks_workers=True,
)


@form(LIST, "list", "list the subscriptions", example="LIST list", also=("",))
def list_lists(*, view: View | None = None, device: arguments.Device | None = None) -> Invocation:
    return Invocation(
        controls.show_blocking,
        query=requests.DeviceFilter(device),
        render=partial(_render_lists, view),
    )


@form(LIST, "show LIST", "show a list's rules, matches and problems", example="LIST show adguard")
def show_list(list_: arguments.UsedList) -> Invocation:
    wanted = list_entry(list_)

    def render(report: PolicyReport, call: Call) -> list[str] | VerbReply:
        lines = [line for entry, line in _states(report) if is_same_list(wanted, entry)]
        return lines or VerbReply(
            ("this list is not in use, or is switched off; see LIST",), REFUSED
        )

    explain = partial(explain_workers, "LIST")
    return Invocation(show_policy, render=render, explain=explain, is_text_only=True)


@form(
    LIST,
    "add LIST... [for TIME] [until END...]",
    "subscribe to lists",
    example=(
        "LIST add hagezi-normal",
        "LIST add https://example.com/good.txt allow device=Tablet",
    ),
    writes=NAMES,
)
def add_lists(
    list_: Sequence[arguments.NewList],
    time: arguments.Duration | None = None,
    end: Sequence[arguments.End] = (),
    *,
    allow: bool = False,
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    return change(
        "LIST add",
        controls.change_lists,
        view,
        device,
        requests.NewLists([*list_], [], allow, duration_s=time),
        until(time, end),
    )


@form(
    LIST,
    "remove LIST... [for TIME] [until END...]",
    "stop using lists",
    example="LIST remove hagezi-normal",
    writes=NAMES,
)
def remove_lists(
    list_: Sequence[arguments.UsedList],
    time: arguments.Duration | None = None,
    end: Sequence[arguments.End] = (),
    *,
    allow: bool = False,
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    wanted = requests.ListChange([], [*list_], allow, duration_s=time)
    return change("LIST remove", controls.change_lists, view, device, wanted, until(time, end))


@form(LIST, "catalog", "list well-known block lists, with their ids", example="LIST catalog")
def show_catalog() -> Invocation:
    return Invocation(controls.show_catalog, render=_render_catalog)


@form(
    LIST,
    "disable LIST... [for TIME] [until END...]",
    "switch lists off, but keep them",
    example="LIST disable adguard",
    writes=NAMES,
)
@form(
    LIST,
    "enable LIST... [for TIME] [until END...]",
    "switch lists on again",
    example="LIST enable adguard",
    writes=NAMES,
)
def switch_lists(
    list_: Sequence[arguments.UsedList],
    time: arguments.Duration | None = None,
    end: Sequence[arguments.End] = (),
    enable: bool = False,
    *,
    view: View | None = None,
    device: arguments.Device | None = None,
) -> Invocation:
    on, off = ([*list_], []) if enable else ([], [*list_])
    return change(
        "LIST",
        controls.change_lists,
        view,
        device,
        requests.ListChange(enable=on, disable=off, duration_s=time),
        until(time, end),
    )


def _render_update(answer: Answer, call: Call) -> VerbReply:
    reply = reply_to(answer, "LIST update", options_of(call))
    with call.api.store.snapshot() as snapshot:
        settings = in_force(call.api.settings, dict(snapshot.settings()))
    if not isinstance(answer, Done) or all_block_lists(settings.recursion, settings.groups):
        return reply
    note = Detail("note: there are no block lists yet; LIST catalog shows some to add")
    return VerbReply((*reply.lines[:-1], note, reply.lines[-1]))


@form(POLICY, "update", writes=NAMES)
@form(
    LIST,
    "update [LIST...]",
    "make all nodes check some or all lists now",
    example="LIST update",
    writes=NAMES,
)
def check_lists(list_: Sequence[arguments.UsedList] = ()) -> Invocation:
    if not list_:
        return Invocation(update_lists, render=_render_update)
    wanted = requests.ListUpdate([*list_])
    return Invocation(controls.update_some_lists, query=ChangeOptions(), body=wanted)


@form(POLICY, "", "count the rules and matches of each list", example="POLICY", also=("list",))
def list_policy_zones() -> Invocation:
    def render(report: PolicyReport, call: Call) -> list[str]:
        return [line for _, line in _states(report)] or ["there are no policy zones"]

    return Invocation(show_policy, render=render, explain=partial(explain_workers, "POLICY"))


def _render_catalog(found: controls.KnownLists, call: Call) -> Iterator[str]:
    rows = [(known.id, known.title, known.description) for known in found.lists]
    return table(("ID", "LIST", "DESCRIPTION"), rows)


def _render_lists(view: str | None, found: BlockingOverview, call: Call) -> Iterator[str]:
    groups = list(groups_for(found, view))
    rows = [
        (list_label(entry), kind + " (off)" * _is_off(entry, found.everybody, group), label)
        for label, group in groups
        for entry, kind in _lists_of(group)
    ]
    if not rows:
        yield "no block lists or allow lists; LIST catalog shows some to add"
        yield "BLOCK list shows blocked names, ZONE list the zones, EXPORT ZONE their records"
        return
    yield from table(("LIST", "KIND", "FOR"), rows)
    for label, group in groups:
        if group.view and not group.follows_lists:
            yield f"{label} does not use the block lists of all clients"
        for entry in group.disabled_lists if group is not found.everybody else ():
            if not has_list((each for each, _ in _lists_of(group)), entry):
                yield f"{label} has switched off {list_label(entry)}"
        for rule in (each for each in group.temporary_rules if each.kind == "list"):
            yield f"temporary for {label}: {rule.effect} until {rule.until}"


def _is_off(entry: str, *groups: BlockingGroup) -> bool:
    for group in groups:
        is_on = not has_list(group.disabled_lists, entry)
        for rule in group.temporary_rules:
            if rule.kind == "list" and is_same_list(entry, rule.value):
                is_on = rule.enabled
        if not is_on:
            return True
    return False


def _lists_of(group: BlockingGroup) -> Iterator[tuple[str, str]]:
    yield from ((entry, "block") for entry in group.block_lists)
    yield from ((entry, "allow") for entry in group.allow_lists)
    for rule in (each for each in group.temporary_rules if each.kind.endswith("_list")):
        yield rule.value, f"{rule.kind.removesuffix('_list')} until {rule.until}"
    for period in (each.period for each in group.schedule):
        yield from ((entry, f"block {period.start}-{period.end}") for entry in period.block_lists)


def _states(report: PolicyReport) -> Iterator[tuple[str, str]]:
    """Yield the URL or else the name of each policy zone, and a line about its state."""
    for row, zone in zip(report.zones, report.document().zones, strict=True):
        entry = zone.url if zone.url and "://" in zone.url else zone.name
        rules = "allow list, " * zone.is_allow_list + _rules(row, has_serial=entry == zone.name)
        problem = f"; can't be updated: {zone.problem}" if zone.problem else ""
        yield entry, f"{list_label(entry)}  {rules}; {_matches(row)}{_users(row)}{problem}"


def _matches(row: Mapping[str, Any]) -> str:
    hits = ", ".join(f"{action} {count}" for action, count in sorted(row["hits"].items()))
    matches = f"matches: {hits}" if hits else "no matches yet"
    return matches if row["is_applied"] else f"only watched, {matches}"


def _rules(row: Mapping[str, Any], *, has_serial: bool) -> str:
    if row["serial"] is None:
        return "was never loaded"
    counts = {trigger: number for trigger, number in row["rules"].items() if number}
    kinds = f" ({', '.join(f'{trigger} {number}' for trigger, number in counts.items())})"
    serial = f"serial {row['serial']}, " * has_serial
    total = sum(counts.values())
    entries = f"{row['entries']} entries in " if row.get("entries", total) != total else ""
    rules = f"{serial}{entries}{total} rules{kinds * bool(counts)}"
    if not row["left_out"]:
        return rules
    example = row.get("example") or "the log says why"
    return f"{rules}, {row['left_out']} left out ({example})"


def _users(row: Mapping[str, Any]) -> str:
    """Return the views to which a policy zone applies, as text; '' on a node without views."""
    if "views" not in row:
        return ""
    users = ["clients in no view"] * row["is_default"] + [f"view {name}" for name in row["views"]]
    if row.get("devices"):
        users.append(counted(row["devices"], "device"))
    return f"; for {', '.join(users)}" if users else "; not in use now"
