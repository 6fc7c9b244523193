"""Warns when a record has created a zone that looks like a mistake for an existing one."""

from collections.abc import Iterator
from contextlib import suppress

from dns_node.diagnostics.errors import StoreError
from dns_node.diagnostics.messages import warning_line
from dns_node.service.actions.arguments import find_similar_zone
from dns_node.service.actions.endpoint import Call
from dns_node.service.reports.answer import Done
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import name_text, parse_name, reverse_name
from dns_node.wire.private_domains import LAN_ZONES
from dns_node.wire.rrset import WireName


def warn_of_mistyped_zone(call: Call, answer: Done, owner: WireName) -> Iterator[str]:
    """Yield a warning if adding a record at *owner* has created such a zone, or a note if the
    new zone looks like the name of one machine in a local network."""
    # The creation of a zone always leaves a note.
    if not (answer.has_changed and answer.notes and call.read_filter().may_read_all):
        return
    with suppress(StoreError), call.api.store.snapshot() as snapshot:
        row = snapshot.history(answer.revision)
        for zone in row.zones if row else ():
            if zone.zone_id_before:
                continue
            name = name_text(owner).removesuffix(".")
            if meant := _find_meant(snapshot, zone.apex, owner):
                yield warning_line(
                    f"the zone {name_text(zone.apex)} is new. If you meant {meant}, write UNDO "
                    f"{answer.revision}"
                )
            elif zone.apex == owner and name.partition(".")[2] in LAN_ZONES:
                yield (
                    f"note: {name} is now a zone of its own. A machine in your network needs no "
                    f"zone and no name server: write UNDO {answer.revision}, then LOCAL add {name} "
                    "ADDRESS"
                )


def _find_meant(snapshot: StoreSnapshot, apex: WireName, owner: WireName) -> str:
    reverse = reverse_name(name_text(owner).removesuffix(".in-addr.arpa."))
    if reverse is None:
        similar = find_similar_zone(snapshot, name_text(apex).removesuffix("."))
        return similar if similar and parse_name(similar) != apex else ""
    found = snapshot.enclosing_zone(parse_name(reverse))
    return reverse if found and found[0] != apex else ""
