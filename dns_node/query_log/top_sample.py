"""A bounded, uniform sample of queries, from which the most frequent clients and names are
estimated.

`native/core/src/sampler.rs` samples the queries that the native core answers.
"""

import random
from collections import Counter
from collections.abc import Iterable
from typing import Final

from dns_node.query_log.ignored_queries import Ignored, first_name
from dns_node.wire.names import name_text

SAMPLE_SIZE: Final = 512
REPORTED: Final = 100
"""Number of entries that a worker reports for each list."""

_HEADER_OCTETS: Final = 12
_NAME_OCTETS_MAX: Final = 255

Sample = tuple[int, list[tuple[str, bytes]]]
"""The weight (the number of queries that each entry represents), and the entries: each the
client's address, MAC address or id, and the start of the query after its header."""


class Sampler:
    """Samples queries in bounded memory. It starts by keeping every query; whenever it is full, it
    drops half of them and halves its sampling rate."""

    def __init__(self) -> None:
        self._countdown = self._weight = 1
        self._kept: list[tuple[str, bytes]] = []
        self._rng = random.Random(0)

    def switch(self, *, is_on: bool) -> None:
        """Turn sampling on or off; turning it off discards the sample."""
        if is_on != bool(self._weight):
            self._kept = []
            self._countdown = self._weight = int(is_on)

    def note(self, query: bytes, address: str) -> None:
        """Offer *query* to the sample, which keeps it at the current sampling rate."""
        self._countdown -= 1
        if self._countdown:
            return
        kept, below = self._kept, self._rng.randrange
        kept.append((address, query[_HEADER_OCTETS : _HEADER_OCTETS + _NAME_OCTETS_MAX]))
        if len(kept) == SAMPLE_SIZE:
            self._kept = [kept[at + below(2)] for at in range(0, SAMPLE_SIZE, 2)]
            self._weight *= 2
        # With a fixed interval, a client that alternates with another might never be sampled.
        self._countdown = 1 + below(2 * self._weight - 1)

    def take(self) -> Sample:
        """Return the sample, and begin a new one."""
        found, self._kept = (self._weight, self._kept), []
        self._countdown = self._weight = min(self._weight, 1)
        return found


def compute_top(
    asked: list[Sample], blocked: list[Sample], ignored: Ignored | None = None
) -> dict[str, dict[str, int]]:
    """Return three tables of the most frequent entries, each entry with its estimated number of
    queries: ``clients`` and ``names`` from the samples in *asked*, and ``blocked`` names from the
    samples in *blocked*. The *ignored* queries are left out.

    If any query was blocked, a fourth table ``blocks`` has the latest ones, as "NAME CLIENT". If
    ``names`` can't hold all sampled names, ``other_names`` has the rest, for the traffic of zones.
    """
    if ignored is not None:
        asked, blocked = _without(asked, ignored), _without(blocked, ignored)
    clients: Counter[str] = Counter()
    for weight, queries in asked:
        for address, _ in queries:
            clients[address] += weight
    names = _count_names(asked)
    tables = {
        "clients": dict(clients.most_common(REPORTED)),
        "names": _as_table(names[:REPORTED]),
        "blocked": _as_table(_count_names(blocked)[:REPORTED]),
    }
    if names[REPORTED:]:
        tables["other_names"] = _as_table(names[REPORTED:])
    if blocks := _latest_blocks(blocked):
        tables["blocks"] = blocks
    return tables


def _latest_blocks(samples: Iterable[Sample]) -> dict[str, int]:
    blocks: Counter[tuple[bytes, str]] = Counter()
    for weight, queries in samples:
        for client, question in reversed(queries):
            if name := first_name(question):
                blocks[name, client] += weight
    latest = list(blocks.items())[:REPORTED]
    return {f"{name_text(name)} {client}": number for (name, client), number in latest}


def _without(samples: list[Sample], ignored: Ignored) -> list[Sample]:
    return [
        (weight, [
            (address, question) for address, question in queries
            if not ignored.has_client(address) and not ignored.has_question(question)
        ])
        for weight, queries in samples
    ]  # fmt: skip


def _count_names(samples: Iterable[Sample]) -> list[tuple[bytes, int]]:
    """Return the names with their estimated numbers of queries, the most frequent first."""
    names: Counter[bytes] = Counter()
    for weight, queries in samples:
        for _, question in queries:
            if name := first_name(question):
                names[name] += weight
    return names.most_common()


def _as_table(names: list[tuple[bytes, int]]) -> dict[str, int]:
    return {name_text(name): number for name, number in names}
