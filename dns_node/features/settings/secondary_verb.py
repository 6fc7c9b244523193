"""ZONE add-secondary, which adds an item to the setting transfers.secondaries."""

import json
from collections.abc import Sequence
from typing import Annotated

from dns_node.config.secondary_list import SECONDARIES
from dns_node.features.settings.verbs import GUARDED, add_items
from dns_node.features.zone_files.zone_verbs import ZONE, NewName
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.verb import Invocation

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
