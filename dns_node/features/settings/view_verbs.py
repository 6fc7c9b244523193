"""VIEW: lists the views, and edits the setting `views` without JSON."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Annotated, Any, Final, Literal

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.countries import country as country_shape
from dns_node.config.stored_views import view_names
from dns_node.config.typed_values import client_network
from dns_node.config.views_section import CLIENT_KEYS
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.printable import counted, first_few
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.suggestions import did_you_mean
from dns_node.features.devices.verbs import DeviceName
from dns_node.features.settings.actions import BareItems, apply_edit, change_list, value_in_force
from dns_node.features.settings.arguments import (
    Target,
    complete_values,
    new_items,
    present_items,
    read_as,
    read_view_key,
)
from dns_node.features.settings.list_edits import (
    VIEW_KEYS,
    Edited,
    EditList,
    EditView,
    edit_views,
    item_name,
)
from dns_node.features.settings.verbs import (
    GUARDED,
    NO_VIEW,
    find_bare_items,
    read_list_edit,
    read_view_value,
)
from dns_node.features.views.actions import ViewList, show_views
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.arguments import View, Zone
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import Kind, Remainder, form
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.results import Result
from dns_node.service.actions.settings_draft import SettingsDraft
from dns_node.service.actions.tokens import Word, raw_text
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.known_views import ViewSummary
from dns_node.service.reports.answer import Answer
from dns_node.wire.names import name_text

ITEMS_NAMED: Final = 20


@dataclass(frozen=True, slots=True)
class OneView(Result):
    """A view's *summary*, and its *entry* in the setting `views`."""

    summary: ViewSummary
    entry: dict[str, Any]

    def document(self) -> dict[str, Any]:
        """Return the view as the setting has it."""
        return self.entry


@action(right=Need("read"))
async def show_view(call: Call) -> OneView:
    """Show one view with all keys that it sets."""
    name = call.path["view"]
    summaries = {each.name: each for each in (await show_views(call)).summaries}
    if name not in summaries:
        hint = did_you_mean(name, summaries) or "VIEW list shows them."
        raise ActionError.of(Code.NOT_FOUND, f"There is no view {name}.", hint)
    with call.api.store.snapshot() as snapshot:
        entries = {each["name"]: each for each in value_in_force(call.api, snapshot, VIEWS)}
    return OneView(summaries[name], entries.get(name, {"name": name}))


@action(right=Need("settings"))
async def create_view(call: Call[object, dict[str, object]]) -> Answer:
    """Create a view with the clients and zones in the call's body, unless the name is taken."""
    name = call.path["view"]

    def edit(draft: SettingsDraft) -> Edited:
        draft.require_stored(VIEWS)
        if name in view_names(draft.snapshot.setting(VIEWS)):
            hint = f"To add clients, write VIEW set {name} networks add NETWORK, "
            hint += f"or DEVICE set NAME view={name}."
            raise ActionError.of(Code.ALREADY_EXISTS, f"There is a view {name} already.", hint)
        entry, hints = {"name": name, **call.body}, []
        if entry.keys().isdisjoint(CLIENT_KEYS):
            entry["devices"] = []  # Only a view for devices may be empty.
            hints.append(
                Message.note(
                    "view_empty",
                    "the view has no clients yet",
                    Hint(
                        f"; write VIEW set {name} networks add NETWORK, or DEVICE add NAME ADDRESS "
                        f"view={name}"
                    ),
                )
            )
        views, notes = edit_views(draft[VIEWS], EditList(VIEWS, (entry,), is_added=True))
        return views, notes + hints

    return await change_list(call, VIEWS, edit)


@action(right=Need("settings"))
async def change_view(call: Call[BareItems | None, EditList | EditView]) -> Answer:
    """Change or remove a view, unless this node's configuration file defines the views."""

    def edit(draft: SettingsDraft) -> Edited:
        draft.require_stored(VIEWS)
        return apply_edit(call, draft, VIEWS)

    return await change_list(call, VIEWS, edit)


def _read_new_name(text: str) -> str:
    return str(read_as(VIEW_KEYS["name"]["shape"], text.lower()))


def _read_networks(text: str) -> list[str]:
    if text.isalpha() and text != "any":
        hint = "Write a network like 192.0.2.0/24, or device=NAME. A view's name is one word."
        raise bad_line(f'"{text[:40]}" is not a network.', hint)
    networks = list(filter(None, text.split(",")))
    for each in networks:
        read_as(client_network(), each)
    return networks


def _read_value(words: Sequence[Word]) -> str:
    """Return JSON as it was typed, and other words as a list with commas."""
    if words[0].raw.startswith(("[", "{")):
        return raw_text(words)
    if any(each.has_open_quote for each in words):
        raise bad_line("a closing double quote is missing.")
    return ",".join(filter(None, (each.text.strip(",") for each in words)))


NewName = Annotated[str, Kind("NAME", _read_new_name)]
Networks = Annotated[list[str], Kind("NETWORK", _read_networks)]
Country = Annotated[str, Kind("CODE", lambda text: read_as(country_shape(), text.upper()))]
Continent = Literal["AF", "AN", "AS", "EU", "NA", "OC", "SA"]
TsigKey = Annotated[str, Kind("NAME")]
Key = Annotated[str, Kind("KEY", read_view_key, lambda _: VIEW_KEYS)]
Value = Annotated[str, Remainder(_read_value, complete_values)]
NewItems = Annotated[str, Remainder(_read_value, new_items)]
PresentItems = Annotated[str, Remainder(_read_value, present_items)]

VIEW: Final = Verb(
    "VIEW",
    "give a group of clients its own answers",
    "Clients belong to a view by their TSIG key, device, network, country or continent. The zones "
    "of a view are private to it. To give a view its own records, blocking or routes, add "
    "view=NAME to ADD:, BLOCK or ROUTE.\n\n"
    "A new view inherits from the view that had its clients, unless you add within=none, or name "
    "another view.\n\n"
    f"A KEY is one of: {', '.join(VIEW_KEYS)}.\n\n"
    "A change that shows a private zone to all, or moves a TSIG key that may update, needs force.",
    rank=120,
    topic=Topic.BLOCKING,
)


@form(Verb("VIEWS", "list the views", rank=121), "")
@form(VIEW, "list", "list the views and their clients", example="VIEW list", also=("",))
def list_views() -> Invocation:
    return Invocation(show_views, render=_render_views)


@form(VIEW, "show NAME", "show a view with all its settings", example="VIEW show kids")
def show_one(name: View) -> Invocation:
    return Invocation(show_view, {"view": name}, render=_render_view)


@form(
    VIEW, "add NAME [NETWORK...]", "create a view", example="VIEW add kids 192.0.2.0/24",
    writes=GUARDED,
)  # fmt: skip
def add_view(
    name: NewName, network: Sequence[Networks] = (), *,
    device: Sequence[DeviceName] = (), key: Sequence[TsigKey] = (), zone: Sequence[Zone] = (),
    country: Sequence[Country] = (), continent: Sequence[Continent] = (), within: View = "",
) -> Invocation:  # fmt: skip
    lists: dict[str, Sequence[str]] = {
        "networks": [each for word in network for each in word],
        "devices": device,
        "keys": key,
        "countries": country,
        "continents": continent,
        "zones": [name_text(each).removesuffix(".") or "." for each in zone],
    }
    body: dict[str, object] = {part: list(items) for part, items in lists.items() if items}
    if within:
        body["within"] = within != NO_VIEW and within
    warnings = tuple(
        f"{each} is taken as one address. A network needs a prefix length, as in 192.0.2.0/24."
        for each in lists["networks"]
        if "/" not in each and each.endswith((".0", "::"))
    )
    return Invocation(create_view, {"view": name}, body=body, warnings=warnings)


@form(
    VIEW, "remove NAME", "remove a view, but keep its records",
    example="VIEW remove kids", writes=GUARDED,
)  # fmt: skip
def remove_view(name: View) -> Invocation:
    return Invocation(change_view, {"view": name}, body=EditList(VIEWS, (name,), is_added=False))


@form(
    VIEW, "set NAME KEY VALUE", "change one key of a view; the value default resets it",
    example="VIEW set kids recursion true", writes=GUARDED,
)  # fmt: skip
def set_key(name: View, key: Key, value: Value) -> Invocation:
    target = Target(VIEWS, name, key)
    bare = find_bare_items(target, value, f"VIEW set {name} {key}")
    return Invocation(change_view, {"view": name}, bare, read_view_value(target, value))


@form(
    VIEW, "set NAME KEY add ITEMS", "add to one of the view's lists",
    example="VIEW set kids networks add 198.51.100.0/24", writes=GUARDED,
)  # fmt: skip
def add_items(name: View, key: Key, items: NewItems) -> Invocation:
    edit = read_list_edit(Target(VIEWS, name, key), items, is_added=True)
    return Invocation(change_view, {"view": name}, body=edit)


@form(
    VIEW, "set NAME KEY remove ITEMS", "remove from one of the view's lists",
    example="VIEW set kids networks remove 198.51.100.0/24",
    also=("set NAME KEY delete|del|rm ITEMS",), writes=GUARDED,
)  # fmt: skip
def remove_items(name: View, key: Key, items: PresentItems) -> Invocation:
    edit = read_list_edit(Target(VIEWS, name, key), items, is_added=False)
    return Invocation(change_view, {"view": name}, body=edit)


@form(
    VIEW, "rename NAME NEW", "rename a view, with its records and pool members",
    example="VIEW rename kids children", writes=GUARDED,
)  # fmt: skip
def rename_view(name: View, new: NewName) -> Invocation:
    return Invocation(change_view, {"view": name}, body=EditView(name, "name", new))


def _render_view(found: OneView, call: Call) -> Iterator[str]:
    yield from _heading(found.summary)
    for key, value in found.entry.items():
        if isinstance(value, list):
            items = (item_name(each) or json.dumps(each) for each in value)
            yield f"  {key}: {', '.join(items) or 'none'}"
        elif key != "name":
            yield f"  {key}: {json.dumps(value)}"
    yield from _differences(found.summary)


def _heading(summary: ViewSummary) -> Iterator[str]:
    yield summary.name
    if summary.section is None:
        yield f"  not in the setting views: ZONE remove view={summary.name} removes its records"


def _render_views(found: ViewList, call: Call) -> list[str]:
    lines = [line for summary in found.summaries for line in _view_lines(summary)]
    return lines or ["no views; create one with VIEW add NAME NETWORK"]


def _view_lines(summary: ViewSummary) -> Iterator[str]:
    yield from _heading(summary)
    if section := summary.section:
        yield from _listed("within", [section.within] if section.within else [])
        yield from _listed("networks", section.networks)
        yield from _listed("devices", section.devices)
        yield from _listed("countries", section.countries)
        yield from _listed("continents", section.continents)
        yield from _listed("keys", section.keys)
        yield from _listed("private zones", section.zones)
    yield from _differences(summary)


def _differences(summary: ViewSummary) -> Iterator[str]:
    zones = [f"{name_text(apex)} ({counted(n, 'name')})" for apex, n in summary.zones.items()]
    yield from _listed("differs in", zones)


def _listed(what: str, items: Sequence[str]) -> Iterator[str]:
    if items:
        yield f"  {what}: {first_few(items, ITEMS_NAMED)}"
