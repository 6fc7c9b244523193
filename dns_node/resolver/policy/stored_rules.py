"""Reads the rules of a policy zone from the store. Nearly all rows of a large block list have the
same form, so they are decoded in batches."""

from collections.abc import Iterable, Iterator
from functools import lru_cache
from itertools import chain
from typing import Final

from dns_node.dns.zone.node_row import owner_key, parse_node, parse_owner_key
from dns_node.dns.zone.nodes import StoredRow
from dns_node.resolver.policy.rpz_rules import (
    TARGETS,
    Action,
    RuleKey,
    SkippedRules,
    Trigger,
    read_rules,
)
from dns_node.wire.names import plain_names
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import CNAME

_Rules = Iterable[tuple[RuleKey, Action]]
_ZONE_ID_OCTETS: Final = 4


def read_stored_rules(
    apex: WireName, rows: Iterable[list[StoredRow]], left_out: SkippedRules
) -> Iterator[tuple[RuleKey, Action]]:
    """Yield the rules in *rows*, batches of stored rows of the zone at *apex*. The result is the
    same as from `read_rules`."""
    return chain.from_iterable(
        _read_fast_path(apex, batch) or _read_each(apex, batch, left_out) for batch in rows if batch
    )


def _read_each(apex: WireName, rows: list[StoredRow], left_out: SkippedRules) -> _Rules:
    parse = lru_cache(parse_node)
    nodes = ((parse_owner_key(key[_ZONE_ID_OCTETS:]), parse(row)) for key, row in rows)
    return read_rules(apex, nodes, left_out)


def _read_fast_path(apex: WireName, rows: list[StoredRow]) -> _Rules | None:
    """Decode *rows* in bulk if all are simple QNAME rules without local data; otherwise return
    None."""
    keys, values = zip(*rows, strict=True)
    actions = {value: action for value in set(values) if (action := _fast_path_action(value))}
    if not actions.keys() >= set(values):
        return None
    start = keys[0][:_ZONE_ID_OCTETS] + owner_key(apex)
    if not keys[0] > start or not keys[-1].startswith(start):
        return None
    size = len(start)
    # Owner keys store labels in reverse order, so the whole batch is read backwards.
    octets = b"\0".join([b"", *[key[size:] for key in reversed(keys)]])
    if not octets.isascii() or b"\1" in octets or b"rpz-" in octets:
        return None
    names = plain_names(octets.split(b"\0")[-2::-1], bytes((Trigger.QNAME,)))
    return zip(names, map(actions.__getitem__, values), strict=True)


@lru_cache
def _fast_path_action(row: bytes) -> Action | None:
    """Return the action of a stored *row* that holds only a CNAME to a special RPZ target, such as
    ``.`` or ``rpz-drop.``; otherwise return None."""
    node = parse_node(row)
    if node.keys() != {CNAME} or len(node[CNAME].rdatas) != 1:
        return None
    kind = TARGETS.get(node[CNAME].rdatas[0])
    return None if kind is None else Action(kind, node[CNAME].ttl_s)
