"""Notes on RRsets: comments and disabled records.

A note is stored outside its zone (`note_keys`), so it is never served, signed or transferred,
and it changes in the same transaction as the records.  All interfaces share the same notes.
"""

from collections.abc import Iterator

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.derived_marks import is_pointer_key, mark_line, source_in
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import parse_key, record_key, zone_key
from dns_node.cluster.operations.note_values import (
    Comment,
    RecordNote,
    derived_in,
    parse_note,
    with_derived,
)
from dns_node.store.rows import KEY_OCTETS_MAX, VALUE_OCTETS_MAX, StoreSnapshot
from dns_node.wire.names import ParseError, name_text
from dns_node.wire.rdata import rdata_text, spell_rdata
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.spelling import fold_rdata


class DisabledRecord(msgspec.Struct, frozen=True):
    """A record that is stored but not served: its canonical *rdata*, that data in its original
    letter case (*spelled*), and its *text* in the note."""

    rdata: bytes
    spelled: bytes
    text: str


def disabled_records(note: RecordNote, rrtype: int, served: RRset | None) -> list[DisabledRecord]:
    """Return the disabled records in *note*, without duplicates.

    A record in *served* does not count as disabled: an interface that is unaware of notes may have
    added it again.  Unparsable text is skipped, because users can write these keys directly.
    """
    found: dict[bytes, DisabledRecord] = {}
    for text in note.disabled:
        try:
            spelled = spell_rdata(rrtype, text)
        except ParseError:
            continue
        rdata = fold_rdata(rrtype, spelled)
        if served is None or rdata not in served.rdatas:
            found.setdefault(rdata, DisabledRecord(rdata, spelled, text))
    return list(found.values())


def disabled_texts(note: RecordNote, rrtype: int, served: RRset | None) -> list[str]:
    """Return the data of the `disabled_records` as zone files write them."""
    return [rdata_text(rrtype, each.spelled) for each in disabled_records(note, rrtype, served)]


def read_record_note(
    snapshot: StoreSnapshot, apex: WireName, owner: WireName, rrtype: int, view_name: str = ""
) -> RecordNote:
    """Return the note about the records of *rrtype* at *owner*; an empty one if there is none."""
    key = record_key(apex, owner, rrtype, view_name)
    return parse_note(key and snapshot.value(key), RecordNote)


def stored_record_notes(
    snapshot: StoreSnapshot, apex: WireName, view_name: str = "", owner: WireName | None = None
) -> Iterator[tuple[str, str]]:
    """Yield key and value of the notes on all records of a zone, or on those at *owner*."""
    prefix = f"{zone_key(apex, view_name)} " + ("" if owner is None else f"{name_text(owner)} ")
    if len(prefix) <= KEY_OCTETS_MAX:
        yield from snapshot.values(prefix)


def search_record_notes(
    snapshot: StoreSnapshot, apex: WireName, view_name: str = "", owner: WireName | None = None
) -> Iterator[tuple[tuple[WireName, int], RecordNote]]:
    """Yield (name, type) and the note for all records of a zone that have one, or for those at
    *owner*. The comment of a derived PTR record begins with its `mark_line`."""
    for key, value in stored_record_notes(snapshot, apex, view_name, owner):
        subject, note = parse_key(key), parse_note(value, RecordNote)
        if derived_in(value) and is_pointer_key(key) and (source := source_in(key, value)):
            note = replace(note, comments=(Comment("", mark_line(source), 0), *note.comments))
        if subject and subject[1] is not None and subject[2] is not None:
            yield (subject[1], subject[2]), note


def write(
    snapshot: StoreSnapshot, key: str | None, note: msgspec.Struct
) -> Iterator[PutKey | DeleteKey]:
    """Yield the operation that stores *note* at *key*, unless it is unchanged.  Raises ParseError
    if the note is too long."""
    octets = msgspec.json.encode(note)
    if len(octets) > VALUE_OCTETS_MAX and isinstance(note, RecordNote):
        octets = msgspec.json.encode(replace(note, given={}))  # Only the spelling is lost.
    if len(octets) > VALUE_OCTETS_MAX:
        raise ParseError(f"comments and disabled records exceed {VALUE_OCTETS_MAX} octets")
    if key is None:
        return
    value, before = octets.decode(), with_derived(snapshot.value(key), None)
    if value == "{}":
        if before is not None:
            yield DeleteKey(key)
    elif value != before:
        yield PutKey(key, value)
