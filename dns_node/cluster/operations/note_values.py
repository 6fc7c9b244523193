"""The values of notes: their types, their decoder, and edits of their stored form.

A note is a JSON object in the store, the log and the history.  Users can also write any text under
a note's key, so malformed fields are ignored, and edits preserve the fields that they don't change.
Apply uses these functions, so their results are part of the storage format.
"""

import re
from collections.abc import Mapping
from contextlib import suppress
from functools import cache
from typing import Any, Final

import msgspec

COMMENTS_MAX: Final = 100
"""Maximum number of lines in a comment."""
_STRING: Final = re.compile(r'"(?:[^"\\]|\\.)*+"?')


class Comment(msgspec.Struct, frozen=True, omit_defaults=True):
    """One line of a comment, with its author and modification time (Unix time).  *record* is a
    checksum of the record with which a PowerDNS API client has paired it."""

    account: str
    content: str
    modified_at: int
    record: str = ""


class RecordNote(msgspec.Struct, frozen=True, omit_defaults=True):
    """The note about one RRset.

    *disabled* holds the data of records that are not served.  *given* maps the normalized text of a
    record to the text that the PowerDNS API client sent.  *ttl_s* is used only while the RRset has
    no served records.
    """

    comments: tuple[Comment, ...] = ()
    disabled: tuple[str, ...] = ()
    given: Mapping[str, str] = {}
    ttl_s: int = 0


def parse_note[Note: msgspec.Struct](value: str | None, kind: type[Note]) -> Note:
    """Return the note of type *kind* that is stored as *value*.  A field that is absent or
    malformed has its default."""
    decoders, fields = _field_decoders(kind), {}
    for name, raw in raw_fields(value).items():
        if name in decoders:
            with suppress(msgspec.MsgspecError, UnicodeError):
                fields[name] = decoders[name].decode(raw)
    return kind(**fields)


@cache
def _field_decoders(kind: type[msgspec.Struct]) -> dict[str, msgspec.json.Decoder[Any]]:
    return {each.name: msgspec.json.Decoder(each.type) for each in msgspec.structs.fields(kind)}


def raw_fields(value: str | None) -> dict[str, msgspec.Raw]:
    """Return the undecoded fields of the note *value*, or {} if it is not a JSON object."""
    if not value:
        return {}
    # Whether deep nesting can be decoded depends on the stack, and all nodes must agree.
    if _has_too_many_brackets(value) and _has_too_many_brackets(_STRING.sub("", value)):
        return {}
    try:
        return msgspec.json.decode(value, type=dict[str, msgspec.Raw])
    except msgspec.MsgspecError:
        return {}


def _has_too_many_brackets(text: str) -> bool:
    return text.count("[") + text.count("{") > 2 * COMMENTS_MAX


def lines_of(text: str) -> list[str]:
    """Return the lines of a comment that are not blank, without control characters."""
    shown = ("".join(c if c >= " " else " " for c in line).strip() for line in text.splitlines())
    return [line for line in shown if line]


def text_of(value: str | None) -> str:
    """Return the comment in the note *value*, '' if it has none."""
    if value is None or '"comments"' not in value:
        return ""
    comments = parse_note(value, RecordNote).comments
    return "\n".join(line for each in comments for line in lines_of(each.content))


def disabled_in(value: str | None) -> tuple[str, ...]:
    """Return the texts of the disabled records in the note *value*."""
    if value is None or '"disabled"' not in value:
        return ()
    return parse_note(value, RecordNote).disabled


class _Mark(msgspec.Struct, frozen=True):
    derived: str | None = None


def derived_in(value: str | None) -> str | None:
    """Return the field `derived` of the note *value* (see `derived_marks`), or None."""
    return parse_note(value, _Mark).derived if value and '"derived"' in value else None


def with_derived(value: str | None, text: str | None) -> str | None:
    """Return the note *value* with *text* in the field `derived` (None: without the field), or None
    if the note becomes empty."""
    if derived_in(value) == text:
        return value
    others = {name: raw for name, raw in raw_fields(value).items() if name != "derived"}
    note = others if text is None else {**others, "derived": text}
    return msgspec.json.encode(note).decode() if note else None


def content_of(value: str | None) -> tuple[str, tuple[str, ...], int, str | None]:
    """Return the user-visible parts of a note: the comment, the disabled records, their TTL, and
    the source of derived records."""
    disabled = disabled_in(value)
    ttl_s = parse_note(value, RecordNote).ttl_s if disabled else 0
    return text_of(value), disabled, ttl_s, derived_in(value)


def with_comments(value: str | None, comments: list[Comment]) -> str | None:
    """Return the note *value* with *comments* in place of its own, or None if it becomes empty."""
    others = {name: raw for name, raw in raw_fields(value).items() if name != "comments"}
    note = {"comments": comments, **others} if comments else others
    return msgspec.json.encode(note).decode() if note else None


def with_lines(value: str | None, lines: list[str], account: str, now_s: int) -> str | None:
    """Return the note *value* with *lines* as its comment, or None if the note becomes empty.
    Existing lines keep their author and time."""
    if lines == lines_of(text_of(value)):
        return value
    known = {each.content: each for each in parse_note(value, RecordNote).comments}
    return with_comments(value, [known.get(t) or Comment(account, t, now_s) for t in lines])


def with_content_of(value: str | None, other: str | None) -> str | None:
    """Return the JSON note *value* with its comment, its disabled records and their TTL replaced by
    those of the note *other*. Return None if the result is empty."""
    ours, theirs = raw_fields(value), raw_fields(other)
    members = ("comments", "disabled", "given", "ttl_s")
    note = {name: (ours if name == "given" else theirs).get(name) for name in members}
    note = {name: raw for name, raw in note.items() if raw is not None}
    note |= {name: raw for name, raw in ours.items() if name not in members}
    return msgspec.json.encode(note).decode() if note else None
