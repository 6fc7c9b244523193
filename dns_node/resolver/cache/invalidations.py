"""Withdraws cache entries without searching for them.

A node keeps a short list of invalidations. Each change of the list begins a new *generation*. Every
cache entry has a *stamp*: the generation in which its resolution began, and one bit that marks it
as *provisional* if reserve upstreams were in use. An entry with the current stamp is valid. Any
other is checked against the list when it is read. No clock is involved.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from enum import IntEnum
from typing import Any, Final, Literal

import msgspec
from msgspec.structs import replace

from dns_node.resolver.cache.negative_answers import WHOLE_NAME
from dns_node.wire.compression import skip_name
from dns_node.wire.names import ROOT, ancestors
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, DNSKEY, DS, NS, A

INVALIDATIONS_MAX: Final = 256
_PROVISIONAL: Final = 1


class Table(IntEnum):
    """The tables of cached data. Those in the shared store have the numbers of their `Kind`."""

    RRSET = 1
    DELEGATION = 2
    ADDRESS = 3
    ZONE_STATUS = 4
    SERVER = 5
    REPLY = 6
    PROOF = 7
    FAILURE = 8


_TYPES_IN: Final = {
    Table.DELEGATION: (NS, DS),
    Table.ADDRESS: (A, AAAA),
    Table.ZONE_STATUS: (DS, DNSKEY),
}
"""The tables that hold records apart from the RRset cache, with the types of these records."""


class _Rule(msgspec.Struct, frozen=True, gc=False):
    """Selects the entries of *table* at *name*, of any type if *rrtype* is None."""

    table: Table
    name: WireName = ROOT
    is_subtree: bool = True
    rrtype: int | None = None


class Invalidation(msgspec.Struct, frozen=True, array_like=True):
    """Selects the cached data at *name*, in the subtree at *name*, or of *rrtype*. Only ``all``
    includes the state of servers."""

    what: Literal["all", "name", "subtree", "type"]
    name: WireName = ROOT
    rrtype: int | None = None


class Listed(msgspec.Struct, frozen=True, array_like=True):
    """An *invalidation* of the entries from before *generation*. *at_ms* is the cluster time of
    a flush, by which a repeated request is recognized."""

    invalidation: Invalidation
    generation: int
    at_ms: int | None = None


class InvalidationList(msgspec.Struct, frozen=True, array_like=True):
    """The invalidations of a node in one *generation*, the oldest first."""

    generation: int = 0
    items: tuple[Listed, ...] = ()
    floor: int = 0
    """All entries of earlier generations are invalid."""
    on_reserve: frozenset[int] = frozenset()
    """The workers that use reserve upstreams."""
    reserve_ended: int = 0
    """The provisional entries of earlier generations are invalid."""
    basis: bytes = b""
    """A digest of the routes and anchors whose changes the list accounts for."""

    def changed(self, **fields: Any) -> InvalidationList:
        """Return the next generation, with new values of *fields*."""
        return replace(self, generation=self.generation + 1, **fields)

    def adding(self, invalidation: Invalidation, at_ms: int | None = None) -> InvalidationList:
        """Return the list with *invalidation*. If the list is full, its oldest item is dropped,
        and with it all entries that are older than that item."""
        if at_ms is not None and any(
            (item.invalidation, item.at_ms) == (invalidation, at_ms) for item in self.items
        ):
            return self
        items = [item for item in self.items if item.invalidation != invalidation]
        items.append(Listed(invalidation, self.generation + 1, at_ms))
        floor = items.pop(0).generation if len(items) > INVALIDATIONS_MAX else self.floor
        return self.changed(items=tuple(items), floor=floor)

    def starting_reserve(self, worker: int) -> InvalidationList:
        """Return the list in which *worker* uses reserve upstreams."""
        return self.changed(on_reserve=self.on_reserve | {worker})

    def ending_reserve(self, *workers: int) -> InvalidationList:
        """Return the list in which the provisional entries so far are invalid, and *workers* no
        longer use reserve upstreams."""
        remaining = self.on_reserve.difference(workers)
        return self.changed(on_reserve=remaining, reserve_ended=self.generation + 1)


class Invalidations:
    """The list that one worker has *applied*, indexed for all of its caches."""

    def __init__(self) -> None:
        self.applied = InvalidationList()
        self.stamp = 0
        """The stamp for a new entry."""
        self._entered: int | None = None
        self._provisional_before = 0
        self._rules: dict[WireName, list[tuple[Table, int | None, bool, int]]] = {}
        self._core: Any = None

    @property
    def generation(self) -> int:
        """The generation in which entries are read and written."""
        return self.stamp >> 1

    def for_module(self, native: Any) -> Any:
        """Return the invalidations for the classes of the module *native*, or of Python if that is
        None. The core's copy follows all changes."""
        if native is None:
            return self
        if self._core is None:
            self._core = native.Invalidations()
            self.apply(self.applied)
        return self._core

    def apply(self, listed: InvalidationList) -> None:
        """Check entries against *listed* from now on."""
        self.applied, self._rules = listed, {}
        generations = {
            rule: item.generation for item in listed.items for rule in _rules_of(item.invalidation)
        }
        for rule, generation in generations.items():
            row = rule.table, rule.rrtype, rule.is_subtree, generation
            self._rules.setdefault(rule.name, []).append(row)
        latest, ended = listed.generation, listed.reserve_ended
        self._provisional_before = latest + 1 if listed.on_reserve else ended
        if self._core is not None:
            self._core.update(self._rules, listed.floor, ended, latest, self._provisional_before)
        self.enter(self._entered)

    def enter(self, generation: int | None) -> None:
        """Read and write entries in *generation*, or in the latest one if that is None.

        A resolution stays in the generation in which it began. So it can finish after an
        invalidation, but later questions don't get the affected data from it.
        """
        self._entered = generation
        if generation is None:
            generation = self.applied.generation
        self.stamp = generation << 1 | (generation < self._provisional_before)
        if self._core is not None:
            self._core.enter(generation)

    @contextmanager
    def without_provisional(self) -> Iterator[None]:
        """Treat all provisional entries as invalid within the context."""
        listed = self.applied
        self.apply(replace(listed, on_reserve=frozenset()))
        try:
            yield
        finally:
            self.apply(listed)

    def stamp_for(self, table: Table) -> int:
        """Return the stamp for a new entry of *table*. The state of a server is common to all
        resolutions, so it is always in the latest generation."""
        return self.applied.generation << 1 if table is Table.SERVER else self.stamp

    def is_withdrawn(self, stamp: int, table: int, key: bytes) -> bool:
        """Return whether an entry is invalid, also for workers that have a later list."""
        return stamp >> 1 < self.generation and not self.is_valid(stamp, Table(table), key)

    def is_valid(self, stamp: int, table: Table, key: bytes) -> bool:
        """Return whether the entry of *table* with *stamp* and *key* is valid."""
        if stamp == self.stamp and table is not Table.SERVER:
            return True
        own, generation, listed = self.stamp_for(table), stamp >> 1, self.applied
        if stamp & ~own & _PROVISIONAL:
            return False  # A copy of the entry would lose the mark.
        if generation >= own >> 1:
            return True
        if generation < listed.floor or stamp & _PROVISIONAL and generation < listed.reserve_ended:
            return False
        table, owner, rrtype = _parse_key(table, key)
        return not any(
            generation < made and (is_subtree or name == owner) and of_type in (None, rrtype)
            for name in ancestors(owner)
            for of_table, of_type, is_subtree, made in self._rules.get(name, ())
            if of_table is table
        )


def _rules_of(invalidation: Invalidation) -> Iterator[_Rule]:
    """Yield the rules for all entries that may depend on the data of *invalidation*."""
    what, name, rrtype = invalidation.what, invalidation.name, invalidation.rrtype
    if what == "all":
        yield from map(_Rule, Table)
        return
    yield _Rule(Table.FAILURE)  # A failure does not show which name has caused it.
    yield _Rule(Table.REPLY, name)  # A DNAME or an NXDOMAIN also answers for the names below.
    if what == "type":
        yield _Rule(Table.RRSET, rrtype=rrtype)
        yield _Rule(Table.PROOF)
        yield from (_Rule(table) for table, types in _TYPES_IN.items() if rrtype in types)
        return
    for table in (Table.RRSET, Table.PROOF, *_TYPES_IN):
        yield _Rule(table, name, is_subtree=what == "subtree")
    for above in ancestors(name):
        yield _Rule(Table.PROOF, above, is_subtree=False)
        yield _Rule(Table.RRSET, above, is_subtree=False, rrtype=WHOLE_NAME)


def _parse_key(table: Table, key: bytes) -> tuple[Table, WireName, int | None]:
    """Return the table whose rules apply to *key*, and the key's name and type. A key is a name,
    an `RRsetKey`, or the address of a server."""
    if table is Table.SERVER:
        return table, ROOT, None
    match len(key) - skip_name(key, 0):
        case 0:
            return table, key, None
        case 2:
            return table, key[:-2], int.from_bytes(key[-2:], "big")
    return Table.FAILURE, ROOT, None
