"""Decides when a worker withdraws cached data, and follows the decisions of the other workers.

Each worker adds an invalidation when its own routes or anchors change, even if another one has
already done so. Until that moment, it may have cached more data under the old ones.
"""

from collections.abc import Callable
from functools import reduce
from hashlib import blake2b

import msgspec
from msgspec.structs import replace

from dns_node.config.route_names import is_set_key
from dns_node.resolver.cache.invalidations import (
    INVALIDATIONS_MAX,
    Invalidation,
    InvalidationList,
    Invalidations,
    Listed,
)
from dns_node.resolver.cache.shared_invalidations import Change, SharedInvalidations
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.settings import Route
from dns_node.resolver.validator.anchors import ROOT_ANCHORS
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import WireName

_Facts = set[tuple[WireName, object]]
"""Routes, anchors or keys, each with the name at and below which it affects answers."""


class Withdrawals:
    """The access of *worker* to the invalidations in the node's *memory_file*, if there is one.

    *announce* makes the other workers call `follow`. *on_change* is called in each new generation,
    with the invalidations that are new.
    """

    def __init__(
        self,
        memory_file: int | None,
        worker: int,
        announce: Callable[[], None],
        on_change: Callable[[list[Listed]], None],
    ):
        self.invalidations = Invalidations()
        self._shared = None if memory_file is None else SharedInvalidations(memory_file)
        self._worker = worker
        self._announce = announce
        self._on_change = on_change
        self._settings: _Facts | None = None
        self._keys: _Facts = set()
        self._routes: tuple[Route, ...] = ()

    @property
    def is_behind(self) -> bool:
        """Whether another worker has changed the list since this one applied it."""
        generation = self.invalidations.applied.generation
        return self._shared is not None and self._shared.generation != generation

    def follow(self) -> None:
        """Apply the changes of the other workers."""
        if self._shared is not None and self.is_behind:
            self._apply(self._shared.read())

    def flush(self, invalidation: Invalidation, at_ms: int | None) -> bool:
        """Add *invalidation*. Return False if a worker has already added it with this *at_ms*."""
        is_new = False

        def add(listed: InvalidationList) -> InvalidationList:
            nonlocal is_new
            changed = listed.adding(invalidation, at_ms)
            is_new = changed is not listed
            return changed

        self._update(add)
        return is_new

    def check_trust(self, resolver: Resolver, now_s: float, *more: WireName) -> None:
        """Withdraw the subtrees whose route or negative trust anchor has changed in *resolver*, or
        that have lost a trusted key, and those at the names *more*."""
        before = self._settings
        settings, keys = _facts_of(resolver, now_s)
        changed = set() if before is None else (settings ^ before) | (self._keys - keys)
        routes = resolver.settings.routes
        if before is not None and routes is not self._routes:
            changed.update((each.suffix, each) for each in set(routes) ^ set(self._routes))
        self._settings, self._keys, self._routes = settings, keys, routes
        names = {ROOT if is_set_key(name) else name for name, _ in changed}.union(more)
        if before is not None and not names:
            return
        basis = _basis_of(resolver)

        def add(listed: InvalidationList) -> InvalidationList:
            # The shared entries may have outlived all workers that knew the earlier settings.
            has_missed = before is None and listed.basis not in (b"", basis)
            apexes = {ROOT} if has_missed or len(names) > INVALIDATIONS_MAX else names
            subtrees = (Invalidation("subtree", apex) for apex in apexes)
            return replace(reduce(InvalidationList.adding, subtrees, listed), basis=basis)

        self._update(add)

    def note_reserve(self, is_used: bool, workers: int) -> None:
        """Record whether this worker uses reserve upstreams. Withdraw their answers if it no longer
        does, or if a worker that did is no longer among the node's *workers*."""
        on_reserve, own = self.invalidations.applied.on_reserve, self._worker
        ended = [each for each in on_reserve if each >= workers and each != own]
        if is_used and own not in on_reserve:
            self._update(lambda listed: listed.starting_reserve(own))
        elif own in on_reserve and not is_used:
            ended.append(own)
        if ended:
            self._update(lambda listed: listed.ending_reserve(*ended))

    def _update(self, change: Change) -> None:
        if self._shared is None:
            self._apply(change(self.invalidations.applied))
        else:
            self._apply(self._shared.update(change))
            self._announce()

    def _apply(self, listed: InvalidationList) -> None:
        known = self.invalidations.applied.generation
        if listed.generation != known:
            self.invalidations.apply(listed)
            self._on_change([item for item in listed.items if item.generation > known])


def _facts_of(resolver: Resolver, now_s: float) -> tuple[_Facts, _Facts]:
    """Return the negative trust anchors of *resolver*, and its trusted keys."""
    settings: _Facts = set()
    keys: _Facts = set()
    if (validator := resolver.validator) is not None:
        settings.update((name, None) for name, _ in validator.negative_anchors.current(now_s))
        for zone in {zone for zone, _, _ in resolver.settings.trust_anchors or ROOT_ANCHORS}:
            # A zone without keys is insecure, which ends when it gets one.
            keys.update((zone, key) for key in validator.anchors.ds_records(zone) or [None])
    return settings, keys


def _basis_of(resolver: Resolver) -> bytes:
    settings = resolver.settings
    parts = settings.routes, settings.negative_anchors, resolver.revoked_keys
    return blake2b(msgspec.msgpack.encode(parts), digest_size=8).digest()
