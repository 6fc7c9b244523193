"""ZONE add-secondary and ZONE promote, which edit the setting transfers.secondaries."""

import json
from collections.abc import Sequence
from typing import Annotated

from dns_node.config.secondary_list import SECONDARIES
from dns_node.features.settings.verbs import GUARDED, add_items
from dns_node.features.transfers.promotion import promote_zone
from dns_node.features.zone_files.zone_verbs import ZONE, NewName
from dns_node.service.actions.arguments import Zone
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.options import NAMES
from dns_node.service.actions.verb import Invocation
from dns_node.wire.names import name_text

Primary = Annotated[str, Kind("ADDRESS")]
KeyName = Annotated[str, Kind("ACCOUNT")]


@form(
    ZONE,
    "add-secondary ZONE PRIMARY...",
    "transfer a zone from the primary servers at these addresses",
    example="ZONE add-secondary example.org 192.0.2.53",
    writes=GUARDED,
)
def add_secondary(
    zone: NewName,
    primary: Sequence[Primary],
    *,
    key: KeyName | None = None,
    catalog: bool = False,
    own_catalog: bool = False,
) -> Invocation:
    options = {"key": key, "catalog": catalog, "own_catalog": own_catalog}
    item: dict[str, object] = {"zone": zone, "primaries": list(primary)}
    item |= {name: value for name, value in options.items() if value}
    return add_items(SECONDARIES, json.dumps(item))


@form(
    ZONE,
    "promote ZONE",
    "become the primary of a secondary zone, or of a catalog's members",
    example="ZONE promote example.org",
    writes=NAMES,
)
def promote(zone: Zone) -> Invocation:
    return Invocation(promote_zone, {"zone": name_text(zone)}, subject=name_text(zone))
