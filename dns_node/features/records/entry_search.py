"""Searches the entries outside zones: local names, devices, and the rules for blocking."""

from collections.abc import Iterator
from typing import Annotated, Literal

from msgspec import Meta, Struct, structs

from dns_node.config.block_lists import parse_allowed_name, without_reach
from dns_node.config.device_rules import DeviceRules
from dns_node.config.recursion_policy import PolicySection
from dns_node.config.schedules import Period, describe_days
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import in_force
from dns_node.config.views_section import ViewSection
from dns_node.features.records.networks import check_networks, has_address
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.messages import Limit
from dns_node.service.slices import Slices
from dns_node.wire.display import display_text
from dns_node.wire.names import reverse_name

EntryKind = Literal[
    "local_name", "blocked_name", "allowed_name", "blocked_service", "device", "schedule"
]


class FoundEntry(Struct):
    """An entry that applies to one *view* or *device*, or to everybody if both are null. The *name*
    of a schedule is its hours. *detail* describes the rest of the entry."""

    kind: EntryKind
    name: str
    detail: str
    view: str | None = None
    device: str | None = None


class FoundEntries(Struct):
    """The first matches. *has_more* is true if the limit has left some out."""

    entries: list[FoundEntry]
    has_more: bool


class EntryQuery(Struct, forbid_unknown_fields=True):
    """Each word of *search* must occur in an entry's name, detail, view or device, ignoring case.
    A network matches the addresses in it. *view* leaves out the entries of other views."""

    search: Annotated[str, Meta(max_length=1000)] = ""
    limit: Limit = 100
    view: str | None = None


@action("GET /v1/entries", FoundEntries, right=Need("read"), query=EntryQuery, is_search=True)
async def search_entries(call: Call[EntryQuery]) -> FoundEntries:
    """Search devices, local names, blocked and allowed names, blocked services and schedules."""
    query = call.query
    with call.api.store.snapshot() as snapshot:
        settings = in_force(call.api.settings, dict(snapshot.settings()))
    check_networks(query.search)
    words = {word: _search_term(word) for word in query.search.split()}
    found: list[FoundEntry] = []
    slices = Slices(call.api.reactor)
    for entry in _entries(settings, call.api.store.now_ms() / 1000):
        await slices.rest()
        if query.view and entry.view not in (None, query.view):
            continue
        text = _searched_text(entry)
        if all(term in text or has_address(text, word) for word, term in words.items()):
            if len(found) == query.limit:
                return FoundEntries(found, has_more=True)
            found.append(entry)
    return FoundEntries(found, has_more=False)


def _search_term(word: str) -> str:
    """Return the text to look for. A whole address matches only itself, so that 192.0.2.1 does not
    find 192.0.2.10."""
    if reverse_name(word) and word.strip(":") == word:
        return f" {word.lower()} "
    return word.lower()


def _searched_text(entry: FoundEntry) -> str:
    text = f" {entry.name}. {entry.detail} {entry.view or ''} {entry.device or ''} "
    return (text + display_text(text)).lower()


def _entries(settings: Settings, now_s: float) -> Iterator[FoundEntry]:
    for device in settings.devices:
        yield FoundEntry("device", device.name, " ".join(device.identifiers))
    for local in settings.local_names:
        record = f"{local.type} {local.value or ''}".rstrip()
        yield FoundEntry("local_name", local.name.removesuffix("."), record, local.view)
    yield from _rules(settings.recursion.policy, now_s)
    for view in settings.views:
        yield from (structs.replace(each, view=view.name) for each in _rules(view, now_s))
    for rules in settings.device_rules:
        yield from (structs.replace(each, device=rules.device) for each in _rules(rules, now_s))


def _rules(layer: PolicySection | ViewSection | DeviceRules, now_s: float) -> Iterator[FoundEntry]:
    yield from _names("blocked_name", layer.blocked_names, now_s)
    yield from _names("allowed_name", layer.allowed_names, now_s)
    yield from (FoundEntry("blocked_service", each, "") for each in layer.blocked_services)
    for rule in layer.temporary_rules:
        if rule.kind == "service" and rule.enabled and rule.until_s > now_s:
            yield FoundEntry("blocked_service", rule.subject[1], f"until {rule.until}")
    if not isinstance(layer, PolicySection):
        yield from map(_schedule, layer.schedule)


def _names(kind: EntryKind, items: tuple[str, ...], now_s: float) -> Iterator[FoundEntry]:
    """Yield the *items* that have not ended."""
    for item in items:
        name, _, detail = without_reach(item).partition(" ")
        if not detail or parse_allowed_name(item)[1] > now_s:
            yield FoundEntry(kind, name.removesuffix("."), detail)


def _schedule(period: Period) -> FoundEntry:
    blocked = (*period.blocked_services, *period.blocked_names, *period.block_lists)
    what = "bedtime" if period.block_all else f"blocks {', '.join(blocked)}"
    return FoundEntry(
        "schedule", f"{period.start}-{period.end}", f"{what} {describe_days(period.days)}"
    )
