"""The reverse side: where the PTR record of an address belongs, and what is there."""

from collections.abc import Iterator, Mapping
from functools import cached_property
from typing import Final, cast

import msgspec

from dns_node.cluster.operations.note_keys import parse_key, record_key
from dns_node.cluster.operations.note_values import RecordNote, parse_note
from dns_node.cluster.operations.record_notes import disabled_records
from dns_node.dns.answer.visibility import ZoneVisibility
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.signed import is_signed
from dns_node.features.reverse.marks import marked_name
from dns_node.features.reverse.names import TREES, address_of, classless_range, is_reverse, name_of
from dns_node.features.reverse.obstacles import Obstacle
from dns_node.features.reverse.store_after import StoreAfter
from dns_node.service.signing.zone_signing import is_ours
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import labels, parent
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CNAME, DNAME, NS, PTR

ALIASES_MAX: Final = 8


class Place(msgspec.Struct, frozen=True, dict=True):
    """The name *owner* in the reverse zone at *apex*."""

    apex: WireName
    owner: WireName

    @cached_property
    def key(self) -> str:
        """The key of the note on its PTR records; '' if the name is too long for a note."""
        return record_key(self.apex, self.owner, PTR) or ""

    @classmethod
    def of_key(cls, key: str) -> Place | None:
        """Return the place whose PTR records the note at *key* is about, or None."""
        apex, owner, _ = (key.endswith(" PTR") and parse_key(key)) or (None, None, None)
        place = cls(apex, owner) if apex and owner and is_reverse(apex) else None
        return place if place and place.key == key else None  # Views have notes of their own.


class Contents(msgspec.Struct, frozen=True):
    """The PTR records at a place, and their *note*. *marked* is the name that the note marks as
    followed."""

    rrset: RRset | None
    note: str | None
    marked: WireName | None

    @property
    def names(self) -> tuple[WireName, ...]:
        """The targets of the records."""
        return self.rrset.rdatas if self.rrset else ()

    @property
    def followed(self) -> WireName | None:
        """The target of the record that follows an address, if there is such a record."""
        return self.marked if self.marked in self.names else None

    @property
    def has_foreign(self) -> bool:
        """Whether somebody has set a record here. It may be disabled."""
        return any(name != self.marked for name in self.names) or self.has_disabled

    @property
    def has_disabled(self) -> bool:
        """Whether somebody has disabled a record here."""
        may_have_disabled = self.note is not None and '"disabled"' in self.note
        note = parse_note(self.note if may_have_disabled else None, RecordNote)
        return bool(disabled_records(note, PTR, self.rrset))


class Places:
    """The reverse zones in *store*. *keys* are the cluster keys that this node has."""

    def __init__(self, store: StoreAfter, visibility: ZoneVisibility, keys: Mapping[str, bytes]):
        self._store, self._visibility, self._keys = store, visibility, keys
        self._classless: dict[WireName, list[tuple[range, WireName]]] = {}
        self._cuts: dict[tuple[int, WireName], WireName | None] = {}
        self._obstacles: dict[WireName, Obstacle | None] = {}

    def locate(self, address: bytes) -> Place | Obstacle:
        """Return the place at which a resolver would find the PTR record of *address*.

        Aliases are followed only to reverse names of the same address, so that no two addresses
        share a place. If the zone with the aliases is not here, the name of a classless zone tells
        which addresses it has.
        """
        name = name_of(address)
        for hop in range(ALIASES_MAX):
            found = self._look_up(name)
            if isinstance(found, Obstacle) and not hop and len(address) == 4:
                found = self._classless_name(name, address) or found
            if not isinstance(found, bytes):
                return found
            if address_of(name := found) != address:
                break
        return Obstacle.DELEGATED

    def _look_up(self, name: WireName) -> Place | Obstacle | WireName:
        """Return the place of *name*, why it has none, or the name of which it is an alias."""
        apex, header = self._store.enclosing_zone(name) or (name, None)
        private = self._visibility.closest_private(name) or apex
        if header is None or not is_reverse(apex) or len(private) > len(apex):
            return Obstacle.NO_REVERSE_ZONE  # A private zone may be listed, but not exist yet.
        cut = None if name == apex else self._find_cut(apex, header.zone_id, parent(name))
        node = self._store.node(header.zone_id, cut or name)
        if NS in node and (cut or name) != apex:
            return Obstacle.DELEGATED
        if cut is not None:
            return name.removesuffix(cut) + node[DNAME].rdatas[0]
        if CNAME in node:
            return node[CNAME].rdatas[0]
        return place if (place := Place(apex, name)).key else Obstacle.DELEGATED

    def _find_cut(self, apex: WireName, zone_id: int, name: WireName) -> WireName | None:
        """Return the highest name at or above *name* that has a delegation or a DNAME record."""
        if (zone_id, name) not in self._cuts:
            above = None if name == apex else self._find_cut(apex, zone_id, parent(name))
            node = self._store.node(zone_id, name)
            is_cut = DNAME in node or (NS in node and name != apex)
            self._cuts[zone_id, name] = above or (name if is_cut else None)
        return self._cuts[zone_id, name]

    def _classless_name(self, name: WireName, address: bytes) -> WireName | None:
        """Return the name of *address* in the smallest classless zone that has it, or None."""
        if (network := parent(name)) not in self._classless:
            children = (
                each
                for each in self._store.zones_below(network)
                if each != network and parent(each) == network
            )
            found = ((classless_range(labels(each)[0]), each) for each in children)
            self._classless[network] = sorted(found, key=lambda pair: len(pair[0]))
        apexes = (apex for octets, apex in self._classless[network] if address[3] in octets)
        return next((name.removesuffix(network) + apex for apex in apexes), None)

    def check_zone(self, apex: WireName) -> Obstacle | None:
        """Return why the records of the zone at *apex* can't be changed here, or None."""
        if apex not in self._obstacles:
            self._obstacles[apex] = self._check_zone(apex)
        return self._obstacles[apex]

    def _check_zone(self, apex: WireName) -> Obstacle | None:
        store = self._store
        if (header := store.zone(apex)) is None:
            return Obstacle.NO_REVERSE_ZONE
        if is_secondary(header):
            return Obstacle.SECONDARY
        is_here = is_ours(cast(StoreSnapshot, store), apex, header, self._keys)
        is_foreign = is_signed(store.node(header.zone_id, apex)) and not is_here
        return Obstacle.SIGNED_ELSEWHERE if is_foreign else None

    def contents(self, place: Place) -> Contents:
        """Return what is at *place*."""
        header, note = self._store.zone(place.apex), self._store.value(place.key)
        node = self._store.node(header.zone_id, place.owner) if header else {}
        return Contents(node.get(PTR), note, marked_name(note))

    def search_marked(self) -> Iterator[Place]:
        """Yield the places that had a mark before the command."""
        for apex in (apex for tree in sorted(TREES) for apex in self._store.zones_below(tree)):
            for key, note in self._store.stored_notes(apex):
                if marked_name(note) and (place := Place.of_key(key)):
                    yield place
