"""Warns of rules for zones and devices that don't exist, which are usually mistyped."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Final

from msgspec import Struct

from dns_node.config.devices_section import Devices
from dns_node.diagnostics.errors import StoreError
from dns_node.service.access.rules import Need, Rule, known_rules
from dns_node.service.actions.action import action
from dns_node.service.actions.arguments import find_similar_zone
from dns_node.service.actions.endpoint import Call
from dns_node.service.slices import Slices
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ParseError, name_text, parse_name

SEARCHES_MAX: Final = 5
"""Maximum number of missing zones for which a similar one is searched. Each search looks up
thousands of names."""
LISTED_MAX: Final = 3
"""Maximum number of warnings for each account in the list of all accounts."""


class AccountWarnings(Struct):
    """The warnings about rules that have no effect, by the name of their account."""

    warnings: dict[str, list[str]]


@action("GET /v1/account-warnings", AccountWarnings, right=Need("accounts"))
async def list_account_warnings(call: Call) -> AccountWarnings:
    """List the rules for zones and devices that don't exist at present. The list is empty unless
    the caller may read everything."""
    found, slices = AccountWarnings({}), Slices(call.api.reactor)
    if not call.read_filter().may_read_all:
        return found
    with call.api.store.snapshot() as snapshot:
        for name, row in snapshot.accounts():
            await slices.rest()
            zones = _warnings(snapshot, known_rules(tuple(row.rules)), searches_max=0)
            if texts := [*zones, *warn_of_missing_devices(call, row.rules)]:
                found.warnings[name] = texts[:LISTED_MAX]
    return found


async def warn_of_missing_zones(call: Call, texts: Iterable[str]) -> list[str]:
    """Return a warning for each missing zone of the rules *texts*, if the caller may list zones."""
    rules = known_rules(tuple(texts))
    if call.read_filter().may_read_all and any(rule.zones for rule in rules):
        # The change is already committed, so a read error here must not fail the request.
        with suppress(StoreError):
            return await call.api.store.plan(
                call.actor.name, lambda snapshot: list(_warnings(snapshot, rules))
            )
    return []


def warn_of_missing_devices(call: Call, texts: Iterable[str]) -> list[str]:
    """Return a warning for each missing device of the rules *texts*, if the caller may list the
    devices."""
    names = {name for rule in known_rules(tuple(texts)) for name in rule.devices}
    if not names or not call.read_filter().may_read_all:
        return []
    devices = Devices(call.api.settings.devices)
    return [
        f"no device has the name {name}. The rule has no effect until one has."
        for name in sorted(names)
        if not devices.with_name(name)
    ]


def _warnings(
    snapshot: StoreSnapshot, rules: Sequence[Rule], searches_max: int = SEARCHES_MAX
) -> Iterator[str]:
    future = {zone for rule in rules if rule.verbs & {"create", "all"} for zone in rule.zones}
    missing = 0
    for zone in sorted({zone for rule in rules for zone in rule.zones if "*" not in zone}):
        with suppress(ParseError):
            if above := snapshot.enclosing_zone(name := parse_name(zone)):
                if above[0] != name:
                    clauses = f"on {name_text(above[0]).removesuffix('.')} names {zone}"
                    yield f"there is no zone {zone}. For a name in a zone, write: {clauses}"
                continue
            missing += 1
            if missing <= searches_max and (near := find_similar_zone(snapshot, zone)):
                yield f"there is no zone {zone}. Did you mean {near}?"
            elif zone not in future:
                yield f"there is no zone {zone}. The rule has no effect until it is created."
