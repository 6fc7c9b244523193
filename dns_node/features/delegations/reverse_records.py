"""Keeps the reverse records of addresses that move into a child zone."""

from collections.abc import Callable
from dataclasses import replace

from dns_node.cluster.operations.needs import AuthorizationContext, Need
from dns_node.config.reverse_records import (
    REVERSE_RECORDS,
    read_followed_zones,
)
from dns_node.diagnostics.messages import Hint, Message
from dns_node.features.dnssec.hosted_parent import Cut
from dns_node.features.reverse.switches import put_switch, switches_are
from dns_node.service.requests.request import Edits
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import name_text


def inherit_reverse_records(
    snapshot: StoreSnapshot, cut: Cut, edits: Edits, may: Callable[[Need], bool]
) -> Edits:
    """Return *edits*, extended so that the child zone of *cut* gets reverse records for the same
    networks as its parent. If the actor *may* not turn them on, add only a warning, because other
    accounts may have the right to change the child zone."""
    stored = snapshot.setting(REVERSE_RECORDS.name)
    zones = read_followed_zones(stored)
    if cut.above not in zones or cut.apex in zones:
        return edits
    name, above, networks = name_text(cut.apex), name_text(cut.above), zones[cut.above]
    put = put_switch(snapshot, cut.apex, networks)
    if not all(map(may, put.needs(AuthorizationContext(snapshot, is_forced=False)))):
        command = " ".join(("REVERSE", name, "on", *map(str, networks)))
        warning = Message.warning(
            "no_reverse_records",
            "addresses in {child:name} get no PTR records, unlike those in {zone:name} An "
            "administrator can turn them on",
            Hint(f": {command}", page="."),
            child=name,
            zone=above,
        )
        return replace(edits, notes=(*edits.notes, warning))
    text = "reverse records are now on for {child:name}, as for {zone:name}"
    return replace(
        edits,
        operations=(*edits.operations, put),
        preconditions=(*edits.preconditions, switches_are(snapshot)),
        notes=(*edits.notes, Message.note("reverse_records_on", text, child=name, zone=above)),
    )
