"""LOCAL: lists, adds, replaces and removes local names."""

from collections.abc import Iterator, Sequence
from typing import Annotated, Final

from dns_node.config.local_names import ABSENT, DEFAULT_TTL_S, PASS, canonical_type
from dns_node.config.shared_settings import in_force
from dns_node.diagnostics.messages import warning_line
from dns_node.features.local_names import actions
from dns_node.service.actions.arguments import (
    TextRemainder,
    View,
    after_text_type,
    read_seconds,
    refuse_address,
)
from dns_node.service.actions.grammar import Completing, Kind, form
from dns_node.service.actions.options import NAMES, bad_line
from dns_node.service.actions.tables import table
from dns_node.service.actions.tokens import Word, raw_text
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.requests.request import FORCE
from dns_node.wire.names import ParseError

_COMMON_TYPES: Final = ("A", "AAAA", "CNAME", "MX", "PTR", "SRV", "TXT", PASS, ABSENT)
_Record = tuple[str | None, str | None]


def _known_names(context: Completing) -> Iterator[str]:
    settings = in_force(context.api.settings, dict(context.snapshot.settings()))
    return (each.name.removesuffix(".") for each in settings.local_names)


def _types(context: Completing) -> Sequence[str]:
    return () if context.words else _COMMON_TYPES


def _read_record(words: Sequence[Word]) -> _Record:
    """Return the type and the value in *words*; either may be missing."""
    try:
        kind = canonical_type(words[0].text)
    except ParseError:
        if len(words) == 1:
            return None, words[0].text
        what = f'expected one value, or a type and its value, found "{raw_text(words)[:80]}".'
        raise bad_line(what) from None
    return kind, raw_text(words[1:]) if words[1:] else None


def _read_owner(text: str) -> str:
    refuse_address(text, "The name comes first, then its address. LOCAL list shows both.")
    return text


Owner = Annotated[str, Kind("NAME", _read_owner, _known_names)]
Record = Annotated[
    _Record, TextRemainder(_read_record, _types, "[TYPE] VALUE", text_start=after_text_type)
]
Ttl = Annotated[int, Kind("TIME", read_seconds)]

LOCAL: Final = Verb(
    "LOCAL",
    "give names to the machines in your network",
    "The resolver answers local names itself. They need no zone, hide no other names, and are "
    "never blocked. An address also gets a reverse name, unless you add no-reverse.\n\n"
    "*.example.com matches all names below example.com. Without a type, the value is an address or "
    "the target of a CNAME. In place of a record, write PASS to resolve a name normally, or "
    "NXDOMAIN to say that it does not exist.",
    rank=126,
    topic=Topic.RESOLVER,
)


@form(LOCAL, "list", "list the local names", example="LOCAL list", also=("",))
def list_names(*, view: View | None = None) -> Invocation:
    query = actions.LocalNameFilter(view=view)
    return Invocation(actions.list_local_names, query=query, render=_lines)


@form(LOCAL, "show NAME", "show the entries of one name", example="LOCAL show nas.lan")
def show_name(name: Owner, *, view: View | None = None) -> Invocation:
    query = actions.LocalNameFilter(name, view)
    return Invocation(actions.show_local_name, query=query, render=_lines)


@form(
    LOCAL, "add NAME RECORD", "add an address, an alias or another record",
    example=("LOCAL add nas.lan 192.168.1.9", "LOCAL add *.apps.lan CNAME nas.lan"),
    writes=(*NAMES, FORCE),
)  # fmt: skip
def add_name(
    name: Owner, record: Record, *,
    view: View | None = None, ttl: Ttl = DEFAULT_TTL_S, no_reverse: bool = False,
) -> Invocation:  # fmt: skip
    entry = actions.NewLocalName(name, *record, ttl, view, not no_reverse)
    return Invocation(actions.add_local_names, {"name": name}, body=actions.NewLocalNames([entry]))


@form(
    LOCAL, "set NAME RECORD", "make this the name's only value of its type",
    example="LOCAL set nas.lan 192.168.1.10", writes=(*NAMES, FORCE),
)  # fmt: skip
def set_name(
    name: Owner, record: Record, *,
    view: View | None = None, ttl: Ttl = DEFAULT_TTL_S, no_reverse: bool = False,
) -> Invocation:  # fmt: skip
    entry = actions.NewLocalName(name, *record, ttl, view, not no_reverse)
    return Invocation(actions.set_local_name, {"name": name}, body=entry)


@form(
    LOCAL, "remove NAME [RECORD]", "remove a name, or one of its types or values",
    example="LOCAL remove nas.lan", writes=NAMES,
)  # fmt: skip
def remove_name(
    name: Owner, record: Record = (None, None), *, view: View | None = None
) -> Invocation:
    query = actions.LocalNameRemoval(type=record[0], value=record[1], view=view)
    return Invocation(actions.remove_local_name, {"name": name}, query)


def _lines(found: actions.LocalNameList, _call: object) -> Iterator[str]:
    if not found.names:
        yield "no local names; add one with LOCAL add NAME ADDRESS"
        return
    yield from table(("NAME", "VIEW", "TTL", "TYPE", "VALUE"), list(map(_row, found.names)))
    problems = (
        warning_line(f"{each.name}: {each.problem}") for each in found.names if each.problem
    )
    yield from dict.fromkeys(problems)


def _row(entry: actions.LocalName) -> tuple[str, ...]:
    value = (entry.value or "-") + ("" if entry.reverse else " no-reverse")
    return entry.name, entry.view or "-", str(entry.ttl_s), entry.type or "-", value
