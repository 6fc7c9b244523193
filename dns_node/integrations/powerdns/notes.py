"""Zone attributes that are stored so that PowerDNS API clients can read back what they wrote.

PowerDNS keeps an account and a kind for each zone, and clients compare them with their desired
state. Comments and disabled records are shared with the other interfaces (`record_notes`).
"""

from collections.abc import Iterator
from functools import lru_cache
from typing import Literal

import msgspec

from dns_node.cluster.operations.note_keys import is_view, zone_key
from dns_node.cluster.operations.note_values import parse_note
from dns_node.store.reader import LmdbReader
from dns_node.wire.rrset import WireName


class ZoneNote(msgspec.Struct, frozen=True, omit_defaults=True):
    """Attributes of a zone that PowerDNS keeps. Most of them have no effect here.

    A zone can also have one note per view, and only those notes set *in_view*. "variant" means that
    the view has a variant of the zone, even if it is identical to the zone; "base" means that a
    client has added the base zone to the view.
    """

    kind: str = "Native"
    account: str = ""
    catalog: str = ""
    masters: tuple[str, ...] = ()
    soa_edit: str = ""
    soa_edit_api: str = "DEFAULT"
    api_rectify: bool = False
    in_view: Literal["", "variant", "base"] = ""
    metadata: dict[str, tuple[str, ...]] = {}
    may_omit_servers: bool = False
    """Whether the zone was created without name servers (see `default_servers`)."""
    omitted_servers: tuple[str, ...] = ()
    """The default name servers that took the place of deleted ones."""


def read_zone_note(snapshot: LmdbReader, apex: WireName, view_name: str = "") -> ZoneNote:
    """Return the stored PowerDNS attributes of a zone or its variant, or else the defaults."""
    return _parse_zone_note(snapshot.value(zone_key(apex, view_name)))


@lru_cache(maxsize=16)
def _parse_zone_note(value: str | None) -> ZoneNote:
    """Cached, because most zones have the same note."""
    return parse_note(value, ZoneNote)


def search_noted_variants(snapshot: LmdbReader, apex: WireName) -> Iterator[str]:
    """Yield the views for which API clients have created variants of the zone at *apex*."""
    prefix = f"{zone_key(apex)}."
    for key, value in snapshot.values(prefix):
        note = parse_note(value, ZoneNote) if is_view(key.removeprefix(prefix)) else None
        if note is not None and note.in_view == "variant":
            yield key.removeprefix(prefix)


def search_keys(snapshot: LmdbReader, apex: WireName, view_name: str = "") -> Iterator[str]:
    """Yield the store keys of all metadata (attributes, comments, disabled records) of the zone at
    *apex* and its variants, the zone's attributes first. With *view_name*, yield only the keys of
    that view's variant."""
    key = zone_key(apex, view_name)
    if snapshot.value(key) is not None:
        yield key
    for separator in " " if view_name else " .":
        yield from (found for found, _ in snapshot.values(key + separator))
