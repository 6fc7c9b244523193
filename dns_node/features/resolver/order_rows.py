"""Stores cache flushes and negative trust anchors ("orders") as rows of the replicated store.

Each is a hidden setting, not listed by SETTINGS, whose value is the request for the workers. The
Raft log thus delivers it to every node, including nodes that are currently down.
"""

import contextlib
import json
from collections.abc import Iterable, Iterator, Mapping
from hashlib import sha256
from typing import Final

import msgspec
from msgspec.structs import replace

from dns_node.cluster.operations.settings import ANCHOR, FLUSH, ORDERS
from dns_node.control.worker_requests import FlushCache, ManageAnchors
from dns_node.resolver.cache.shared_cache_messages import is_misdated

KEPT_MS: Final = 86_400_000
"""Time for which a flush is retained, so that nodes that are down can apply it later."""
FLUSHES_MAX: Final = 32
SUBJECT_OCTETS_MAX: Final = 200

Order = FlushCache | ManageAnchors
"""A cache flush or negative trust anchor change, applied by the workers of all nodes."""


def row_name(order: Order) -> str:
    """Return the name of the hidden setting that stores a flush or negative trust anchor."""
    subject = order.name
    if len(subject) > SUBJECT_OCTETS_MAX:
        subject = sha256(subject.encode()).hexdigest()
    if isinstance(order, ManageAnchors):
        return f"{ANCHOR}{subject}"
    return f"{FLUSH}{order.what} {subject if order.type is None else order.type}".rstrip()


def row_value(order: Order) -> str | None:
    """Serialize *order* as a setting's value; None (delete the setting) for an anchor removal."""
    if order.what == "remove":
        return None
    return json.dumps(msgspec.to_builtins(order), separators=(",", ":"))


def orders_in(rows: Iterable[tuple[str, str]]) -> dict[str, Order]:
    """Return the cache flushes and negative trust anchors in the settings *rows*, by setting name.
    Malformed entries, for example from a forged backup, are skipped."""
    orders: dict[str, Order] = {}
    for name, value in rows:
        if name.startswith(ORDERS):
            with contextlib.suppress(msgspec.MsgspecError):
                orders[name] = msgspec.json.decode(value, type=Order)
    return orders


def flush_times_ms(orders: Mapping[str, Order]) -> dict[str, int]:
    """Return the time of each flush among *orders*, by the name of its row."""
    return {
        name: order.at_ms
        for name, order in orders.items()
        if isinstance(order, FlushCache) and order.at_ms is not None
    }


def find_outdated(orders: Mapping[str, Order], now_ms: int) -> Iterator[str]:
    """Yield the names of the rows that have expired at *now_ms*, and of the oldest flushes if there
    are too many."""
    flushes = sorted((at_ms, name) for name, at_ms in flush_times_ms(orders).items())
    for number, (at_ms, name) in enumerate(reversed(flushes), 1):
        if at_ms < now_ms - KEPT_MS or is_misdated(at_ms, now_ms) or number >= FLUSHES_MAX:
            yield name
    for name, order in orders.items():
        match order:
            case ManageAnchors(until_s=until_s) if until_s is not None and until_s * 1000 <= now_ms:
                yield name


def find_news(before: Mapping[str, Order], after: Mapping[str, Order]) -> Iterator[Order]:
    """Compare two versions of the stored cache flushes and negative trust anchors, and yield the
    requests that bring the workers from *before* to *after*."""
    if sum(before.get(name) != after[name] for name in flush_times_ms(after)) >= FLUSHES_MAX:
        yield FlushCache("all")  # These flushes may have displaced others that this node never saw.
    for name, order in after.items():
        if before.get(name) != order:
            yield order
    for name, order in before.items():
        if name not in after and isinstance(order, ManageAnchors):
            yield replace(order, what="remove")
