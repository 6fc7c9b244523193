"""Stores the records that the old server keeps without serving them."""

import io
from collections.abc import Iterator
from dataclasses import asdict
from typing import Final

from dns_node.dns.zone.contents import DisabledRRset, ZoneContents
from dns_node.integrations.importing.node_client import RunningNode
from dns_node.interfaces.console.ctl import ask_node
from dns_node.system.privileges import acting_as
from dns_node.wire.names import name_text

RRSETS_AT_ONCE: Final = 100


def import_disabled(node: RunningNode, zone: ZoneContents) -> Iterator[str]:
    """Add the disabled records of *zone*, which is loaded, to *node*. Yield a warning for each
    record that the node refuses."""
    name = name_text(zone.origin)
    for at in () if node.is_dry_run else range(0, len(zone.disabled), RRSETS_AT_ONCE):
        rrsets, said = zone.disabled[at : at + RRSETS_AT_ONCE], io.StringIO()
        with acting_as(node.user):
            request = {"zone": name, "disabled": list(map(asdict, rrsets))}
            status = ask_node(node.data_dir, request, said, world=node.world)
        for rrset in rrsets if status else ():
            why = " ".join(said.getvalue().split())
            yield from (f"{name}: {line}" for line in describe_left_out(rrset, why))


def describe_left_out(rrset: DisabledRRset, why: str) -> Iterator[str]:
    """Yield a warning with the data of each record in *rrset*."""
    for text in rrset.records:
        yield f"a disabled record is left out ({why.rstrip('.')}): {rrset.name} {rrset.type} {text}"
