"""`local_names`: records that the resolver answers itself, without a zone."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import msgspec

from dns_node.config.nested_views import outer_views
from dns_node.config.recursion import TTL_S_MAX
from dns_node.config.section import read_section
from dns_node.config.typed_values import (
    UNREADABLE,
    ParseContext,
    Shape,
    boolean,
    list_of,
    optional,
    setting,
    text,
    whole,
)
from dns_node.config.upstream import domain_name
from dns_node.config.views_section import VIEW_NAME, ViewSection
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Message
from dns_node.wire.names import ParseError, reverse_name
lazy from dns_node.wire.rdata import parse_rdata, parse_type, rdata_text, type_text

LOCAL_NAMES: Final = "local_names"
PASS: Final = "PASS"
"""The type of an exception: the name is resolved as if there were no local names."""
ABSENT: Final = "NXDOMAIN"
"""The type that says that the name does not exist."""
DEFAULT_TTL_S: Final = 60
CACHED_ENTRIES_MAX: Final = 1 << 16
"""More entries than fit into the stored setting."""

_EXCLUSIVE_TYPES: Final = ("CNAME", PASS, ABSENT)
_ZONE_TYPES: Final = (
    "SOA", "NS", "DNAME", "ALIAS", "DS", "DNSKEY", "CDS", "CDNSKEY", "NSEC", "NSEC3", "NSEC3PARAM",
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class LocalNameSection:
    """One of `local_names`. After parsing, it has a type, and its name and value are canonical."""

    name: str = setting(domain_name(may_be_root=False))
    """The name. A leading `*.` makes it match all names below a domain."""
    type: str | None = setting(optional(text()), None)
    """A record type, `PASS` to resolve the name normally, or `NXDOMAIN`. The default is A or AAAA
    if the value is an address, and otherwise CNAME."""
    value: str | None = setting(optional(replace(text(size_max=4096), is_literal=True)), None)
    """The record's data, as in a zone file."""
    ttl_s: int = setting(whole(0, TTL_S_MAX, "seconds"), DEFAULT_TTL_S)
    """The record's TTL."""
    view: str | None = setting(optional(replace(text(), is_literal=True)), None)
    """The view whose clients get the record. By default, all clients of the resolver get it."""
    reverse: bool = setting(boolean(), True)
    """Whether a reverse lookup of the address returns this name."""

    @property
    def identity(self) -> tuple[str | None, ...]:
        """The fields that distinguish this record from all others."""
        return self.name, self.view, self.type, self.value

    @property
    def has_reverse_name(self) -> bool:
        """Whether the value is an address whose reverse lookup returns this name."""
        is_host = self.value not in ("0.0.0.0", "::", "127.0.0.1", "::1") and self.name[0] != "*"
        return self.reverse and self.type in ("A", "AAAA") and is_host

    def as_json(self) -> dict[str, Any]:
        """Return the entry as it is stored, without the keys that have their default."""
        defaults = {"ttl_s": DEFAULT_TTL_S, "reverse": True}
        values = msgspec.to_builtins(self) | {"name": self.name.removesuffix(".")}
        return {key: value for key, value in values.items() if value != defaults.get(key)}


def local_name_list() -> Shape:
    """Return the parser for the setting `local_names`."""
    inner = list_of(Shape("an object", read_local_name))

    def read(value: Any, path: str, reading: ParseContext) -> Any:
        entries = inner.read(value, path, reading)
        if entries is UNREADABLE:
            return entries
        problems = [*_find_conflicts(entries, path), *_find_loops(entries, path)]
        reading.problems += problems
        return UNREADABLE if problems else entries

    return replace(inner, read=read)


def read_local_name(value: Any, path: str, reading: ParseContext) -> Any:
    """Return the `LocalNameSection` for the JSON object *value*, or UNREADABLE."""
    known = len(reading.problems)
    entry = read_section(LocalNameSection, value, path, reading)
    if len(reading.problems) > known:
        return UNREADABLE
    if reverse_name(entry.name):
        what = f"{entry.name[:-1]} is an IP address, not a name."
        return reading.refuse(path, what, "The name comes first, then its address.")
    if "," in entry.name:
        what = f"{entry.name[:-1]} is not one name."
        return reading.refuse(path, what, "Add an entry for each name.")
    if entry.name == "*." or "*" in entry.name.removeprefix("*."):
        what = f"{entry.name[:-1]} is not a valid wildcard."
        return reading.refuse(path, what, "Write it like *.example.com.")
    if entry.view is not None and not re.fullmatch(VIEW_NAME, entry.view):
        return reading.refuse(path, f'"{entry.view[:70]}" is not the name of a view.')
    try:
        kind, data = canonical_record(entry.type, entry.value)
    except ParseError as error:
        return reading.refuse(path, f"{entry.name[:-1]}: {error}.")
    return replace(entry, type=kind, value=data)


def canonical_type(kind: str) -> str:
    """Return the regular spelling of the type *kind*. Raises ParseError."""
    return kind.upper() if kind.upper() in (PASS, ABSENT) else type_text(parse_type(kind))


def canonical_record(kind: str | None, value: str | None) -> tuple[str, str | None]:
    """Return the type and the value of an entry in their regular spelling. Without *kind*, the type
    follows from *value*. Raises ParseError."""
    if not kind and value and "://" in value:
        raise ParseError("the value must be an address or a host name, not a URL")
    kind = canonical_type(kind or _implied_type(value or ""))
    if kind in (PASS, ABSENT):
        if value is not None:
            raise ParseError(f"{kind} takes no value")
        return kind, None
    if kind in _ZONE_TYPES:
        raise ParseError(f"{kind} records need a zone, so they can't be local names")
    if value is None:
        raise ParseError("the value is missing")
    if kind == "CNAME" and (_implied_type(value) != kind or re.search(r"[*/,=]", value)):
        raise ParseError("the target of a CNAME must be a host name")
    rrtype = parse_type(kind)
    return kind, rdata_text(rrtype, parse_rdata(rrtype, value))


def _implied_type(value: str) -> str:
    """Return the type that *value* looks like. A mistyped address is not taken for a name."""
    if re.fullmatch(r"[\d.,/ ]+|(\d+\.){3}[^.]*", value):
        return "A"
    return "AAAA" if ":" in value else "CNAME"


def _find_conflicts(entries: Sequence[LocalNameSection], path: str) -> Iterator[Problem]:
    firsts: dict[tuple[str, str | None], LocalNameSection] = {}
    names = {each.name for each in entries if each.type in _EXCLUSIVE_TYPES}
    for entry in [each for each in entries if each.name in names]:
        first = firsts.setdefault((entry.name, entry.view), entry)
        if first is entry or first.identity == entry.identity:
            continue
        if kinds := [each.type for each in (first, entry) if each.type in _EXCLUSIVE_TYPES]:
            what = f"{kinds[0]} must be the only entry of {entry.name[:-1]}."
            yield Problem(path, what, "Remove one of its entries first.")


def _find_loops(entries: Sequence[LocalNameSection], path: str) -> Iterator[Problem]:
    """Yield a problem for each loop among the CNAMEs of one view, or among the common ones."""
    targets = {(each.name, each.view): each.value for each in entries if each.type == "CNAME"}
    for name, view in list(targets):
        chain = set()
        while target := targets.pop((name, view), None):
            chain.add(name)
            name = target
        if name in chain:
            text = "the CNAME of {name} leads back to that name."
            yield Problem(path, Message.quoting(text, "the CNAMEs form a loop.", name=name[:-1]))


def entries_for(
    entries: Sequence[LocalNameSection], views: Sequence[ViewSection], view_name: str
) -> tuple[LocalNameSection, ...]:
    """Return the *entries* that apply in the view *view_name* ('' for none). The view's own entries
    come first, and replace the inherited and the common entries of the same name."""
    found: list[LocalNameSection] = []
    for layer in (view_name, *reversed(outer_views(views, view_name)), None):
        names = {each.name for each in found}
        found += [each for each in entries if each.view == layer and each.name not in names]
    return tuple(found)


def with_renamed_views(
    entries: Sequence[LocalNameSection], names: Mapping[str, str | None]
) -> tuple[LocalNameSection, ...]:
    """Return *entries* after a renaming of views; *names* maps old names to new ones."""
    return tuple(
        replace(each, view=new) if (new := names.get(each.view or "")) else each for each in entries
    )


def names_by_address(entries: Sequence[LocalNameSection]) -> dict[str, str]:
    """Return the first name of each address in *entries*, without the final dot."""
    hosts = (each for each in reversed(entries) if each.has_reverse_name)
    return {each.value or "": each.name.removesuffix(".") for each in hosts}
