"""ZONE add-secondary and ZONE primaries, which edit the entries of transfers.secondaries."""

from collections.abc import Sequence
from typing import Annotated, Final

from msgspec import UNSET, UnsetType

from dns_node.features.settings.verbs import GUARDED
from dns_node.features.transfers.primaries import Primaries, add_secondary_zone, set_primaries
from dns_node.features.transfers.promotion import promote_zone
from dns_node.features.zone_files.zone_verbs import ZONE, NewName
from dns_node.service.actions.arguments import Zone
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.verb import Invocation
from dns_node.wire.names import name_text

Primary = Annotated[str, Kind("ADDRESS")]
KeyName = Annotated[str, Kind("ACCOUNT")]
Certificate = Annotated[str, Kind("NAME")]
_NONE: Final = "none"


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
    options = {
        "primaries": list(primary),
        "key": key,
        "catalog": catalog,
        "own_catalog": own_catalog,
    }
    fields = {name: value for name, value in options.items() if value}
    return Invocation(add_secondary_zone, {"zone": zone}, body=fields, subject=zone)


@form(
    ZONE,
    "primaries ZONE PRIMARY...",
    "change a zone's primaries; with none, become its primary",
    example=("ZONE primaries example.org 192.0.2.54 key=none", "ZONE primaries example.org none"),
    writes=GUARDED,
)
def primaries(
    zone: Zone,
    primary: Sequence[Primary],
    *,
    key: KeyName | None = None,
    tls: Certificate | None = None,
) -> Invocation:
    name = name_text(zone)
    if _NONE not in map(str.lower, primary):
        body = Primaries(list(primary), _field(key), _field(tls))
        return Invocation(set_primaries, {"zone": name}, body=body, subject=name)
    if len(primary) > 1 or key or tls:
        raise bad_line(f"{_NONE} takes no addresses, key or tls.")
    return Invocation(promote_zone, {"zone": name}, subject=name)


def _field(option: str | None) -> str | None | UnsetType:
    if option is None:
        return UNSET
    return None if option.lower() == _NONE else option
