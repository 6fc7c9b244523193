"""Warns of rules for zones that don't exist, which are usually mistyped."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Final

from dns_node.diagnostics.errors import StoreError
from dns_node.service.access.rules import Rule, known_rules
from dns_node.service.actions.arguments import find_similar_zone
from dns_node.service.actions.endpoint import Call
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ParseError, name_text, parse_name

SEARCHES_MAX: Final = 5
"""Maximum number of missing zones for which a similar one is searched. Each search looks up
thousands of names."""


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


def _warnings(snapshot: StoreSnapshot, rules: Sequence[Rule]) -> Iterator[str]:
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
            if missing <= SEARCHES_MAX and (near := find_similar_zone(snapshot, zone)):
                yield f"there is no zone {zone}. Did you mean {near}?"
            elif zone not in future:
                yield f"there is no zone {zone}. The rule has no effect until it is created."
