"""The kinds of console arguments that several features use: how to parse and complete each."""

import os
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain, islice
from typing import Annotated, Final

from dns_node.config.durations import parse_duration
from dns_node.config.views_section import VIEW_NAME
from dns_node.diagnostics.suggestions import corrections, did_you_mean, nearest
from dns_node.dns.zone.entered_values import TEXT_TYPES
from dns_node.dns.zone.record_line import INTERNET, is_ttl
from dns_node.service.actions.grammar import Completing, Kind, Remainder
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.tokens import Word, raw_text
from dns_node.service.known_views import find_sections
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ParseError, name_text, parse_name, reverse_name
from dns_node.wire.rdata import parse_type, type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import TYPES

ROWS_MAX: Final = 5000
"""Maximum number of zones, names or files scanned per completion, so that the node is not
blocked."""
TYPE_NAMES: Final = sorted(known.name for known in TYPES.values() if known.is_offered)


@dataclass(frozen=True, slots=True)
class TextRemainder(Remainder):
    """A remainder that may end in text, as a TXT record does. Words in the middle of the text are
    data, even if they look like options."""

    text_start: Callable[[Sequence[Word]], int | None] = lambda _: 0
    """Given the first words, returns how many precede the text; None if no text follows yet."""


def after_text_type(words: Sequence[Word], first: int = 0) -> int | None:
    """Return the position behind the record type in *words*, if its data is text. The TTL, the
    class or the type is at *first*."""
    for at, word in enumerate(words[first:], first):
        if not is_before_type(word.raw):
            return at + 1 if word.raw.upper() in map(type_text, TEXT_TYPES) else None
    return None


def is_before_type(word: str) -> bool:
    """Return whether *word* is the TTL or the class of a record."""
    return is_ttl(word) or word.upper() in INTERNET


def refuse_address(text: str, hint: str = "") -> None:
    """Raise InputError when *text* is an IP address in place of a name. The default *hint* gives
    its reverse name."""
    if reverse := reverse_name(text):
        raise bad_line(f"{text} is an IP address, not a name.", hint or f"Its name is {reverse}.")


def read_name(text: str, address_hint: str = "") -> WireName:
    """Return the domain name in *text*. Raises InputError."""
    refuse_address(text, address_hint)
    try:
        return parse_name(text)
    except ParseError as error:
        raise bad_line(f"{error}.") from None


def read_type(text: str) -> int:
    """Return the record type in *text*. Raises InputError."""
    try:
        return parse_type(text)
    except ParseError as error:
        raise bad_line(f"{error}.") from None


def read_view(text: str) -> str:
    """Return the name of a view in lower case. Raises InputError."""
    if not re.fullmatch(VIEW_NAME, text.lower()):
        raise bad_line(f'"{text[:70]}" is not the name of a view.', "VIEW list shows them.")
    return text.lower()


def read_number(text: str) -> int:
    """Return the whole number in *text*. Raises InputError."""
    if not re.fullmatch(r"[0-9]{1,19}", text):
        raise bad_line(f'"{text[:40]}" is not a number.')
    return int(text)


def read_seconds(text: str) -> int:
    """Return the seconds in a duration or in a number without a unit. Raises InputError."""
    seconds = parse_duration(text, bare_unit="s")
    if seconds is None:
        raise bad_line(f'"{text[:40]}" is not a time in whole seconds, like 30s, 1h30m or 7d.')
    return seconds


def read_text(words: Sequence[Word]) -> str:
    """Return free text as it was typed, except for double quotes around all of it."""
    return words[0].text if len(words) == 1 and words[0].is_quoted else raw_text(words)


def suggest_zone(snapshot: StoreSnapshot, name: str) -> str:
    """Return a question that names the zone that *name* resembles, or ''. The caller must be
    allowed to see all zones."""
    zones = (name_text(apex) for apex, _ in islice(snapshot.zones(), ROWS_MAX))
    # Comparing names is slow, so most are ruled out by their length.
    return did_you_mean(name, (each for each in zones if abs(len(each) - len(name)) <= 3))


def find_similar_zone(snapshot: StoreSnapshot, name: str) -> str:
    """Return a zone that differs from *name* by one typing error, or ''. This does not read all
    zones, so it suits lines that succeed. Names that differ only in digits are no mistake."""
    for each in corrections(name):
        with suppress(ParseError):
            if snapshot.zone(parse_name(each)) and _without_digits(each) != _without_digits(name):
                return nearest(name, [each])
    return ""


def _without_digits(name: str) -> str:
    return re.sub("[0-9]", "", name).removesuffix(".")


def zone_names(context: Completing) -> Iterator[str]:
    """Complete the name of a zone."""
    zones = islice(context.snapshot.zones(), ROWS_MAX)
    return (name_text(apex).removesuffix(".") for apex, _ in zones)


def owner_names(context: Completing) -> Iterator[str]:
    """Complete a name in a zone. An empty prefix gets only zones, which names would crowd out."""
    yield from zone_names(context)
    if context.prefix:
        snapshot = context.snapshot
        nodes = chain.from_iterable(snapshot.walk(head.zone_id) for _, head in snapshot.zones())
        yield from (name_text(owner).removesuffix(".") for owner, _ in islice(nodes, ROWS_MAX))


def view_names(context: Completing) -> Iterator[str]:
    """Complete the name of a view."""
    return (each.name for each in find_sections(context.snapshot, context.api.settings))


def types_at(snapshot: StoreSnapshot, owner: WireName) -> list[str]:
    """Return the types of the records at *owner*, or all types if it has no records."""
    found = snapshot.enclosing_zone(owner)
    node = snapshot.node(found[1].zone_id, owner) if found else None
    return [type_text(rrtype) for rrtype in sorted(node or ())] or [*TYPE_NAMES, "ANY"]


def _present_types(context: Completing) -> Iterable[str]:
    return types_at(context.snapshot, context.values["name"])


def file_names(context: Completing) -> Iterator[str]:
    """Complete a path; a directory ends with a slash."""
    folder = os.path.dirname(context.prefix)
    with suppress(OSError), os.scandir(os.path.join(context.working_dir or ".", folder)) as found:
        for entry in islice(found, ROWS_MAX):
            yield os.path.join(folder, entry.name) + "/" * entry.is_dir()


Name = Annotated[WireName, Kind("NAME", read_name, owner_names)]
Zone = Annotated[WireName, Kind("ZONE", read_name, zone_names)]
RecordType = Annotated[int, Kind("TYPE", read_type, lambda _: TYPE_NAMES)]
PresentType = Annotated[int, Kind("TYPE", read_type, _present_types)]
"""A record type, which is completed from the records at the argument ``name``."""
View = Annotated[str, Kind("NAME", read_view, view_names)]
Number = Annotated[int, Kind("N", read_number)]
FreeText = Annotated[str, Remainder(read_text, is_free_text=True)]
