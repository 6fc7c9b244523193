"""Quotas for the key-value store, which holds users' keys and the notes of zones, such as comments
and disabled records (`note_keys`).

Every zone, and every account that may set only certain keys, has a guaranteed share.  It can use
more while the store is less than half full.  Actors that may set any key can use all of
`kv.size_max_mib`, and the keys that are not notes also have a guaranteed share.

The store does not track the size of each share.  A share is therefore measured only when the common
space is used up, and only up to its limit.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Final

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.needs import SIGNING, Need, find_holder, plain
from dns_node.cluster.operations.note_keys import (
    PREFIX,
    delegation_prefix,
    parse_delegation_key,
    parse_key,
    record_key,
    signing_key,
    split_variant,
    zone_key,
)
from dns_node.cluster.operations.note_values import lines_of, with_lines
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.service.access.rules import Rule, known_rules
from dns_node.service.changes.validation import PendingChange, Stage, guard, only_for
from dns_node.service.requests.request import Actor
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import KEY_OCTETS_MAX, VALUE_OCTETS_MAX, compose_key
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import WireName

ROW_OCTETS: Final = 64
"""Overhead charged per key on top of its text, which bounds the number of rows in a share."""
SHARE_OCTETS_MAX: Final = 1 << 20
"""Maximum guaranteed quota of a zone, or of an account that may set only certain keys."""
KEYS_SHARE_OCTETS_MAX: Final = 8 << 20
"""Maximum guaranteed quota of all users' keys together, as opposed to zone metadata."""
ZONES_NAMED_MAX: Final = 3

_ANY_KEY: Final = Need("keys", is_key=True)
_LAST: Final = b"\xff"
"""This octet never occurs in UTF-8, so a prefix followed by it sorts after every key with that
prefix."""
_RAISE: Final = "raise kv.size_max_mib"

KeyRange = tuple[bytes, bytes]
"""The rows of `kv` and `notes` from the first key up to the second, which is excluded."""


@dataclass(frozen=True, slots=True)
class Share:
    """A guaranteed quota of *size_octets* for the keys in *ranges*.  *name* describes those keys in
    messages."""

    name: str
    ranges: tuple[KeyRange, ...]
    size_octets: int

    def holds(self, key: str) -> bool:
        """Return whether *key* counts against this quota."""
        row = compose_key(key)
        return any(start <= row < end for start, end in self.ranges)

    def has_space(self, snapshot: LmdbSnapshot, growth_octets: int) -> bool:
        """Return whether the quota has at least *growth_octets* left."""
        free_octets = self.size_octets - growth_octets
        for key, value in _rows_in(snapshot, self.ranges):
            free_octets -= ROW_OCTETS + len(key) + len(value)
            if free_octets < 0:
                break
        return free_octets >= 0


_NO_SHARE: Final = Share("these keys", (), 0)


@guard(Stage.EVERY_CHANGE, order=40)
@only_for(PutKey, PutComments)
def check_quota(change: PendingChange) -> None:
    """Raise InputError if the keys and comments that *change* sets would exceed their quota. A
    change that does not increase the total size is always allowed."""
    snapshot, actor, now_ms = change.snapshot, change.actor, change.now_ms
    operations, settings = change.edits.operations, change.settings
    growth = {
        key: _row_octets(key, value) - _row_octets(key, snapshot.value(key))
        for key, value in _new_values(snapshot, actor, operations, now_ms).items()
        if _fits_key_limit(key)  # Apply refuses the others.
    }
    total_growth = sum(growth.values())
    if total_growth <= 0:
        return
    limit_octets, is_unlimited = settings.kv.size_max_mib << 20, actor.may(_ANY_KEY, now_ms)
    if snapshot.key_octets() + total_growth <= (
        limit_octets if is_unlimited else limit_octets // 2
    ):
        return
    by_share: Counter[Share] = Counter()
    for key, octets in growth.items():
        share = _share_of(snapshot, actor, key, limit_octets, now_ms)
        # A note key with a non-canonical zone name lies outside the share's ranges, and would never
        # be counted.
        by_share[share if share.holds(key) else _NO_SHARE] += octets
    for share, octets in by_share.items():
        if octets > 0 and not share.has_space(snapshot, octets):
            raise InputError([_describe_refusal(share, settings.kv.size_max_mib, is_unlimited)])


def _new_values(
    snapshot: LmdbSnapshot, actor: Actor, operations: Sequence[Operation], now_ms: int
) -> dict[str, str | None]:
    """Return the values that *operations* give to keys; None for a key that they delete."""
    values: dict[str, str | None] = {}
    for each in operations:
        if isinstance(each, PutKey | DeleteKey):
            values[each.key] = each.value if isinstance(each, PutKey) else None
        elif isinstance(each, PutComments):
            for owner, rrtype, text in each.comments:
                found = (
                    None
                    if each.zone
                    else find_holder(snapshot.enclosing_zone, owner, rrtype, set())
                )
                if key := record_key(each.zone or (found[0] if found else owner), owner, rrtype):
                    before = values[key] if key in values else snapshot.value(key)
                    values[key] = with_lines(before, lines_of(text), actor.name, now_ms // 1000)
    return values


def _fits_key_limit(key: str) -> bool:
    return len(key.encode()) <= KEY_OCTETS_MAX


def _row_octets(key: str, value: str | None) -> int:
    return 0 if value is None else ROW_OCTETS + len(compose_key(key)) + len(value.encode())


def _share_of(
    snapshot: LmdbSnapshot, actor: Actor, key: str, limit_octets: int, now_ms: int
) -> Share:
    """Return the quota that *key* counts against when *actor* sets it."""
    size_octets = _share_octets(limit_octets)
    if (apex := _zone_of(key)) is not None:
        if snapshot.zone(apex) is None and not actor.may(Need("create", plain(apex)), now_ms):
            return _NO_SHARE
        notes = zone_key(apex)
        if not _fits_key_limit(f"{notes} "):
            return _NO_SHARE
        ranges: tuple[KeyRange, ...] = (
            _exactly(signing_key(apex)), _exactly(notes), _below(f"{notes} "), _below(f"{notes}."),
            _below(delegation_prefix(apex)),
        )  # fmt: skip
        return Share(f"the comments and notes of {name_text(apex)}", ranges, size_octets)
    if actor.may(_ANY_KEY, now_ms):
        size_octets = min(limit_octets // 2, KEYS_SHARE_OCTETS_MAX)
        return Share("keys other than comments", _key_ranges(["*"]), size_octets)
    allowing = (rule for rule in actor.rules or () if not rule.is_denial)
    rules = (rule for rule in allowing if rule.verbs & {"keys", "all"})
    ranges = _key_ranges(
        pattern for rule in rules for pattern in _key_patterns(rule) if _fits_key_limit(pattern)
    )
    return Share(f"the keys that {actor.name} may set", ranges, size_octets)


def _key_patterns(rule: Rule) -> tuple[str, ...]:
    """Return the patterns of the keys that *rule* covers."""
    return rule.names if rule.names or rule.zones or rule.types else ("*",)


def _share_octets(limit_octets: int) -> int:
    return min(limit_octets // 8, SHARE_OCTETS_MAX)


def _zone_of(key: str) -> WireName | None:
    """Return the apex of the zone whose metadata is stored at *key*, or None for a user's key."""
    if zones := parse_delegation_key(key):
        return zones[0]
    if key.startswith(SIGNING):
        with suppress(ParseError):
            return parse_name(key.removeprefix(SIGNING))
    subject = parse_key(key)
    return None if subject is None else subject[0]


def _exactly(key: str) -> KeyRange:
    return compose_key(key), compose_key(key) + b"\0"


def _below(prefix: str) -> KeyRange:
    return compose_key(prefix), compose_key(prefix) + _LAST


def _key_ranges(patterns: Iterable[str]) -> tuple[KeyRange, ...]:
    """Return disjoint key ranges that cover *patterns*, excluding the keys of zone metadata."""
    wanted = (_below(p.partition("*")[0]) if "*" in p else _exactly(p) for p in patterns)
    (first, second), ranges, reached = sorted(map(_below, (SIGNING, PREFIX))), [], b""
    gaps = (b"", first[0]), (first[1], second[0]), (second[1], _LAST)
    for start, end in sorted(wanted):
        ranges += [(max(start, reached, low), min(end, high)) for low, high in gaps]
        reached = max(reached, end)
    return tuple((start, end) for start, end in ranges if start < end)


def _rows_in(snapshot: LmdbSnapshot, ranges: Iterable[KeyRange]) -> Iterator[tuple[bytes, bytes]]:
    for start, end in ranges:
        for row in snapshot.key_rows(start):
            if row[0] >= end:
                break
            yield row


def _describe_refusal(share: Share, size_max_mib: int, is_unlimited: bool) -> Problem:
    part = "the" if is_unlimited else "half of the"
    what = f"keys and comments would take more than {part} {size_max_mib} MiB that they share"
    if share.size_octets:
        what += f", and {share.name} more than the guaranteed {share.size_octets >> 10:,} KiB"
    remedy = _RAISE if is_unlimited else f"ask an administrator to {_RAISE}"
    return Problem("", f"{what}.", f"Delete or shorten some of {share.name}, or {remedy}.")


def is_crowded(snapshot: LmdbSnapshot, settings: Settings) -> bool:
    """Return whether a value of the maximum size would make the key-value store more than half
    full. Beyond that point, zones and restricted accounts are limited to their guaranteed
    shares."""
    return snapshot.key_octets() + VALUE_OCTETS_MAX > (settings.kv.size_max_mib << 20) // 2


def describe_shortage(snapshot: LmdbSnapshot, settings: Settings) -> str:
    """Return an alarm message if the key-value store is full, or if it is half full and a zone or
    an account is therefore limited to its guaranteed share. Otherwise return ''. If the store
    `is_crowded`, this reads the comments and other notes of all zones."""
    if not is_crowded(snapshot, settings):
        return ""
    size_max_mib = settings.kv.size_max_mib
    share_octets = _share_octets(size_max_mib << 20)
    sizes: Counter[str] = Counter()
    for key, value in _rows_in(snapshot, [_below(PREFIX)]):
        zone, _ = split_variant(key.split(b" ")[1].decode())
        sizes[zone] += ROW_OCTETS + len(key) + len(value)
    largest = [
        f"{zone} has {octets >> 10:,} KiB of comments and notes"
        for zone, octets in sizes.most_common(ZONES_NAMED_MAX)
        if octets + VALUE_OCTETS_MAX > share_octets
    ]
    if snapshot.key_octets() + VALUE_OCTETS_MAX > size_max_mib << 20:
        what = f"the key space of {size_max_mib} MiB is full"
    elif largest or _has_limited_account(snapshot):
        what = f"the half of the key space ({size_max_mib} MiB) that all accounts can use is full"
    else:
        return ""
    return (
        f"{'; '.join([what, *largest])}. Only guaranteed shares are left, such as "
        f"{share_octets >> 10:,} KiB for each zone. Delete keys or comments, or {_RAISE}."
    )


def _has_limited_account(snapshot: LmdbSnapshot) -> bool:
    """Return whether any account has a rule that limits it to certain keys."""
    rules = (rule for _, account in snapshot.accounts() for rule in known_rules(account.rules))
    return any(rule.names and "keys" in rule.verbs for rule in rules)
