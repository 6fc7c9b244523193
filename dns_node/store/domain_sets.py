"""The table of domain sets, with which one route can have very many domains.

A domain is in at most one set. The first octet of its CRC-32 selects one of 256 rows, which are
written like settings but not listed with them. A row is a JSON object with the domains by set.
"""

import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping
from hashlib import sha256
from typing import Final

import msgspec

from dns_node.config.route_names import DOMAIN_SETS, set_key
from dns_node.dns.answer.domain_sets import NO_SETS, DomainSets, compose_entries
from dns_node.store.entry_changes import KeyDiff
from dns_node.wire.names import parse_name

SET_ROW_PREFIX: Final = f"{DOMAIN_SETS} "
ROW_NAMES: Final = tuple(f"{SET_ROW_PREFIX}{number:02x}" for number in range(256))

ReadRow = Callable[[str], str | None]
Members = Mapping[str, str | None]
"""The set of each domain, or None if it is in no set. Domains are in lower case, without the final
dot."""

_decode: Final = msgspec.json.Decoder(dict[str, list[str]]).decode


def row_name_of(domain: str) -> str:
    """Return the name of the row that *domain* belongs in."""
    return ROW_NAMES[zlib.crc32(parse_name(domain)) >> 24]


def parse_row(row: str | None) -> dict[str, str]:
    """Return the set of each domain in *row*. Raises DecodeError."""
    return {each: name for name, domains in _decode(row or "{}").items() for each in domains}


def compose_row(members: Members) -> str | None:
    """Return the row that has *members*; None if it is empty."""
    sets: dict[str, list[str]] = {}
    for domain in sorted(members):
        if name := members[domain]:
            sets.setdefault(name, []).append(domain)
    return msgspec.json.encode(sets).decode() if sets else None


def find_set(read: ReadRow, domain: str) -> str | None:
    """Return the set that has exactly *domain*, or None."""
    row = read(row_name_of(domain)) or ""
    return parse_row(row).get(domain) if msgspec.json.encode(domain).decode() in row else None


def read_sets(read: ReadRow) -> Iterator[tuple[str, list[str]]]:
    """Yield the name and the domains of each set, in several parts."""
    for row in filter(None, map(read, ROW_NAMES)):
        yield from _decode(row).items()


def changed_members(diff: KeyDiff) -> tuple[Members, Members]:
    """Return the domains that the change of a row affects, with their sets before and after."""
    old, new = parse_row(diff.before), parse_row(diff.after)
    domains = {domain for domain, _ in old.items() ^ new.items()}
    return {each: old.get(each) for each in domains}, {each: new.get(each) for each in domains}


def join_changes(diffs: Iterable[KeyDiff]) -> KeyDiff:
    """Return the changes of rows as one change that has only the affected domains."""
    before: dict[str, str | None] = {}
    after: dict[str, str | None] = {}
    for old, new in map(changed_members, diffs):
        before |= old
        after |= new
    return KeyDiff(DOMAIN_SETS, compose_row(before), compose_row(after))


class SetIndexer:
    """Keeps the *index* of the table, and parses only the rows that have changed."""

    def __init__(self) -> None:
        self.index = NO_SETS
        self._digests = [b""] * len(ROW_NAMES)

    def update(self, read: ReadRow) -> None:
        """Bring the index up to date. Raises ValueError or DecodeError for a damaged row."""
        digests = [sha256(row.encode()).digest() if row else b"" for row in map(read, ROW_NAMES)]
        if digests == self._digests:
            return
        old, parts = self.index, []
        numbers = {key: number for number, key in enumerate(old.keys)}
        starts = [*(old.offset_of(bytes([at])) for at in range(len(ROW_NAMES))), len(old.entries)]
        for at, row_name in enumerate(ROW_NAMES):
            if digests[at] == self._digests[at]:
                parts.append(old.entries[starts[at] : starts[at + 1]])
            else:
                domains = (
                    (parse_name(domain), numbers.setdefault(set_key(name), len(numbers)))
                    for domain, name in parse_row(read(row_name)).items()
                )
                parts.append(compose_entries(domains))
        version = sha256(b"".join(digests)).digest()
        self.index, self._digests = DomainSets(version, b"".join(parts), tuple(numbers)), digests
