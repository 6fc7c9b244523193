"""What this interface remembers beside zones and records, so that programs find what they wrote.
Pure, except that it reads the store.

PowerDNS keeps an account and a kind for each zone; for records it keeps comments, records that are
not served, and the text as it was given.  Programs compare all of this with what they want.
"""

from collections.abc import Iterator, Mapping
from typing import Final, Literal, TypeVar

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.comments import Comment
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import is_view, parse_key, record_key, zone_key
from dns_node.dns.wire.names import BadText, name_text
from dns_node.dns.wire.rrset import WireName
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import KEY_OCTETS_MAX, VALUE_OCTETS_MAX

T = TypeVar("T")


class RecordNote(msgspec.Struct, frozen=True, omit_defaults=True):
    """The note about the records of one type at a name.

    *disabled* are the data of records that are not served.  *given* holds the texts of records as
    they were written, by the text that the store makes of them; *ttl_s* is only for display, when
    no record is served."""

    comments: tuple[Comment, ...] = ()
    disabled: tuple[str, ...] = ()
    given: Mapping[str, str] = {}
    ttl_s: int = 0


class ZoneNote(msgspec.Struct, frozen=True, omit_defaults=True):
    """The note about a zone: values that PowerDNS keeps, without an effect here.

    The note about a variant has *in_view*: the view has the "variant", even one that does not
    differ from the zone, or a program has added the "base" zone to it."""

    kind: str = "Native"
    account: str = ""
    catalog: str = ""
    masters: tuple[str, ...] = ()
    soa_edit: str = ""
    soa_edit_api: str = "DEFAULT"
    api_rectify: bool = False
    in_view: Literal["", "variant", "base"] = ""


_NO_NOTE: Final = ZoneNote()


def read_zone_note(view: LmdbReader, apex: WireName, view_name: str = "") -> ZoneNote:
    """Return the note about the zone at *apex*, or its variant; the defaults if there is none."""
    return _read(view.value(zone_key(apex, view_name)), ZoneNote) or _NO_NOTE


def search_noted_variants(view: LmdbReader, apex: WireName) -> Iterator[str]:
    """Yield the views for which programs have made variants of the zone at *apex*."""
    prefix = f"{zone_key(apex)}."
    for key, value in view.values(prefix):
        note = _read(value, ZoneNote) if is_view(key.removeprefix(prefix)) else None
        if note is not None and note.in_view == "variant":
            yield key.removeprefix(prefix)


def read_record_note(
    view: LmdbReader, apex: WireName, owner: WireName, rrtype: int, view_name: str = ""
) -> RecordNote:
    """Return the note about the records of *rrtype* at *owner*; an empty one if there is none."""
    key = record_key(apex, owner, rrtype, view_name)
    return (key and _read(view.value(key), RecordNote)) or RecordNote()


def search_record_notes(
    view: LmdbReader, apex: WireName, view_name: str = "", owner: WireName | None = None
) -> Iterator[tuple[tuple[WireName, int], RecordNote]]:
    """Yield (name, type) and the note for all records of a zone that have one, or for those at
    *owner*."""
    prefix = f"{zone_key(apex, view_name)} " + ("" if owner is None else f"{name_text(owner)} ")
    for key, value in view.values(prefix) if len(prefix) <= KEY_OCTETS_MAX else ():
        subject, note = parse_key(key), _read(value, RecordNote)
        if subject and note and subject[1] is not None and subject[2] is not None:
            yield (subject[1], subject[2]), note


def search_keys(view: LmdbReader, apex: WireName, view_name: str = "") -> Iterator[str]:
    """Yield the keys of all notes about a zone, its records and its variants, that of the zone
    first; with a *view_name*, those of one variant."""
    key = zone_key(apex, view_name)
    if view.value(key) is not None:
        yield key
    for separator in " " if view_name else " .":
        yield from (found for found, _ in view.values(key + separator))


def write(
    view: LmdbReader, key: str | None, note: RecordNote | ZoneNote
) -> Iterator[PutKey | DeleteKey]:
    """Yield the operation that makes *note* the one at *key*, if it is another there.  BadText for
    one that is too long."""
    octets = msgspec.json.encode(note)
    if len(octets) > VALUE_OCTETS_MAX and isinstance(note, RecordNote):
        octets = msgspec.json.encode(replace(note, given={}))  # Only the spelling is lost.
    if len(octets) > VALUE_OCTETS_MAX:
        raise BadText(f"comments and disabled records have more than {VALUE_OCTETS_MAX} octets")
    if key is None:
        return
    value, before = octets.decode(), view.value(key)
    if value == "{}":
        if before is not None:
            yield DeleteKey(key)
    elif value != before:
        yield PutKey(key, value)


def _read(value: str | None, kind: type[T]) -> T | None:
    """Return the note in *value*; None if it has another form: anybody may write these keys."""
    try:
        return None if value is None else msgspec.json.decode(value, type=kind)
    except msgspec.MsgspecError:
        return None
