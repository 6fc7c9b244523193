"""Warns of rules for zones that don't exist, which are usually mistyped."""

from collections.abc import Iterable, Iterator
from contextlib import suppress

from dns_node.diagnostics.errors import StoreError
from dns_node.service.access.rules import known_rules
from dns_node.service.actions.arguments import find_similar_zone
from dns_node.service.actions.endpoint import Call
from dns_node.wire.names import ParseError, name_text, parse_name


def warn_of_missing_zones(call: Call, texts: Iterable[str]) -> Iterator[str]:
    """Yield a warning for each missing zone of the rules *texts*, if the caller may list zones."""
    if not call.read_filter().may_read_all:
        return
    rules = known_rules(tuple(texts))
    future = {zone for rule in rules if rule.verbs & {"create", "all"} for zone in rule.zones}
    for zone in sorted({zone for rule in rules for zone in rule.zones if "*" not in zone}):
        # The change is already committed, so a read error here must not fail the request.
        with suppress(StoreError, ParseError), call.api.store.snapshot() as snapshot:
            above = snapshot.enclosing_zone(name := parse_name(zone))
            if above and above[0] != name:
                clauses = f"on {name_text(above[0]).removesuffix('.')} names {zone}"
                yield f"there is no zone {zone}. For a name in a zone, write: {clauses}"
            elif not above and (near := find_similar_zone(snapshot, zone)):
                yield f"there is no zone {zone}. Did you mean {near}?"
            elif not above and zone not in future:
                yield f"there is no zone {zone}. The rule has no effect until it is created."
