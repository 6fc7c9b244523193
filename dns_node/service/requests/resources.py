"""Lockable parts of the store, and which of them a request needs."""

from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import Literal

import msgspec

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.secrets import PutAccount
from dns_node.cluster.operations.settings import PutSetting
from dns_node.service.known_views import find_renamed
from dns_node.service.requests.request import Actor, BringBack, Edits, Request, Undo, Update
from dns_node.service.requests.view_zones import search_view_zones
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.rrset import WireName

_ZONE_VERBS = ("update", "apex", "create", "drop")


class Resource(msgspec.Struct, frozen=True, array_like=True):
    """A lockable object. *name* is the domain name of a zone or pool, or the UTF-8 name of a
    setting or account. The kind ``derived`` is for `derivation.DERIVED_LOCK`."""

    kind: Literal["zone", "pool", "setting", "account", "derived"]
    name: bytes

    @classmethod
    def zone(cls, apex: WireName) -> Resource:
        """Return the lock identifier for the zone at *apex*."""
        return cls("zone", apex)

    @classmethod
    def setting(cls, name: str) -> Resource:
        """Return the lock identifier for the setting *name*."""
        return cls("setting", name.encode())

    @classmethod
    def account(cls, name: str) -> Resource:
        """Return the lock identifier for the account *name*."""
        return cls("account", name.encode(errors="replace"))


def find_resources(snapshot: LmdbSnapshot, request: Request) -> frozenset[Resource]:
    """Return the existing zones, the settings and the accounts that *request* changes."""
    match request:
        case Edits():
            return frozenset(_changed_by(snapshot, request.operations))
        case BringBack() | Update():
            apexes = [request.apex]
        case Undo():
            row = snapshot.history(request.revision)
            apexes = [] if row is None else [zone.apex for zone in row.zones]
    return frozenset(Resource.zone(apex) for apex in apexes if snapshot.zone(apex) is not None)


def _changed_by(snapshot: LmdbSnapshot, operations: Sequence[Operation]) -> Iterator[Resource]:
    dropped: set[WireName] = set()
    for each in operations:
        if isinstance(each, PutSetting):
            yield Resource.setting(each.name)
            if find_renamed(snapshot, (each,)):
                # Don't wait for an incomplete index: preconditions protect these zones too.
                zones = filter(None, takewhile(bool, search_view_zones(snapshot)))
                yield from (Resource.zone(apex) for apex, header in zones if header.overlays)
        elif isinstance(each, PutAccount):
            yield Resource.account(each.name)
        elif found := each.find_edited_zone(snapshot, dropped):
            yield Resource.zone(found[0])
        elif (apex := getattr(each, "apex", None)) and snapshot.zone(apex) is not None:
            yield Resource.zone(apex)
    yield from map(Resource.zone, dropped)


def may_lock(actor: Actor, resource: Resource, now_ms: int) -> bool:
    """Return whether *actor* may change any part of *resource*. If not, the request will be refused
    anyway and must not block others by taking a lock."""
    match resource.kind:
        case "zone":
            zone = plain(resource.name)
            return any(actor.may_somewhere(Need(verb, zone), now_ms) for verb in _ZONE_VERBS)
        case "pool":
            return actor.may_in_some_zone("update", now_ms)
        case "setting":
            return actor.may(Need("settings"), now_ms)
        case "account":
            return actor.may(Need("accounts"), now_ms)
        case "derived":
            may_edit = any(actor.may_in_some_zone(verb, now_ms) for verb in _ZONE_VERBS)
            return may_edit or actor.may(Need("settings"), now_ms)
