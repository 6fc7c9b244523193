"""Decides which PTR records have to change, so that they agree with the addresses again.

The result depends on the store after a command, not on how it got there, except for the choice
among names that share an address. A small change looks only at the addresses that it touches.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from enum import IntEnum
from itertools import chain
from typing import Final, NamedTuple

import msgspec

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.derived_marks import source_in, with_source
from dns_node.cluster.operations.effects import Effects, ZoneChange
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import record_key
from dns_node.cluster.operations.overlays import Hide, InView
from dns_node.cluster.operations.records import Remove
from dns_node.config.schema import Settings
from dns_node.dns.answer.visibility import effective_visibility
from dns_node.dns.zone.differences import HIDDEN, hidden_types
from dns_node.dns.zone.node_row import owner_key
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.pool_choices import POOL
from dns_node.features.reverse.grants import AddressGrants
from dns_node.features.reverse.hosts import Hosts, addresses_in, audiences
from dns_node.features.reverse.marks import marked_name
from dns_node.features.reverse.names import address_of, is_reverse
from dns_node.features.reverse.obstacles import Obstacle
from dns_node.features.reverse.places import Contents, Place, Places
from dns_node.features.reverse.store_after import StoreAfter
from dns_node.service.changes.derivation import NotQuickError
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import ancestors
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, ANY, CNAME, DNAME, DNSKEY, NS, PTR, A

QUICK_ADDRESSES_MAX: Final = 32
QUICK_NAMES_MAX: Final = 5000
"""A quick plan looks at this many addresses at most, and searches this many names for them."""

_OF_HOSTS: Final = (A, AAAA, ALIAS, CNAME, HIDDEN, POOL)
"""The types that decide whether the addresses at a name get PTR records."""
_STRUCTURAL: Final = (NS, CNAME, DNAME, DNSKEY)
"""The types in a reverse zone that decide where PTR records go, and whether they can."""


# Hides a PTR record from the views from which its name is hidden. The view's note on the record has
# the mark of derived records, so what a user has hidden stays so.
class Hiding(NamedTuple):
    """The *operations* that hide the PTR record at *place* from one view or, unless *is_hidden*,
    show it again."""

    place: Place
    is_hidden: bool
    operations: tuple[Operation, ...]


def plan_hiding(
    store: StoreAfter, place: Place, now: Contents, name: WireName | None, views: Collection[str]
) -> Iterator[Hiding]:
    """Yield the changes after which the record at *place*, which is to follow *name*, is hidden
    from exactly these *views*."""
    header = store.zone(place.apex)
    overlays = store.overlays(place.apex, header) if header else {}
    if not (views or overlays):
        return
    for view in sorted({*views, *overlays}):
        if (key := record_key(place.apex, place.owner, PTR, view)) is None:
            continue
        own = store.node(overlays[view], place.owner) if view in overlays else {}
        note, hidden = store.value(key), hidden_types(own)
        marked = source_in(key, note)
        if view in views and not (PTR in own or CNAME in own or ANY in hidden):
            if PTR not in hidden:
                hide = Hide(view, place.owner, PTR, place.apex)
                yield Hiding(place, True, (hide, _mark(key, note, name)))
            elif marked not in (None, name):
                yield Hiding(place, True, (_mark(key, note, name),))
        elif marked:
            # A record that has become an ordinary one must not reveal its name.
            is_released = marked in now.names and marked != now.marked
            show = InView(view, Remove(place.owner, PTR, zone=place.apex))
            edits = (show,) if PTR in hidden and PTR not in own and not is_released else ()
            yield Hiding(place, False, (*edits, _mark(key, note, None)))


def _mark(key: str, note: str | None, name: WireName | None) -> Operation:
    value = with_source(key, note, name)
    return DeleteKey(key) if value is None else PutKey(key, value)


class Rank(IntEnum):
    """The problems of a PTR record, from the most urgent to the least."""

    REVEALING = 0
    """It shows a private name."""
    WRONG = 1
    INCOMPLETE = 2
    """It is absent, or only its TTL or its mark has to change."""


class Step(msgspec.Struct, frozen=True):
    """Changes what is at *place* from *now* to a marked record for *name*. If *name* is None, the
    mark and the record that it stands for are removed."""

    address: bytes
    place: Place
    now: Contents
    name: WireName | None = None
    ttl_s: int = 0


class Pending(msgspec.Struct, frozen=True):
    """An *address* that needs a change, with the *names* that may get its PTR record, and the
    *places* that may have a mark for it."""

    address: bytes
    names: tuple[WireName, ...]
    places: tuple[Place, ...]


class Plan:
    """The *steps* that follow from the *effects* of a command on *snapshot*.

    *settings* are those of the node, and *keys* its cluster keys. *adopted* has owner and target
    of the PTR records that the command itself sets, and *may_point* tells whether its author may
    set one. After planning, *gained* has the names that are new at each address, *hidings* the
    changes in views, and *adoptable* the ordinary PTR records that could follow their address.
    """

    def __init__(
        self, snapshot: LmdbSnapshot, effects: Effects, settings: Settings,
        keys: Mapping[str, bytes], adopted: Collection[tuple[WireName, WireName]] = (),
        may_point: Callable[[Place], bool] = lambda place: False,
    ):  # fmt: skip
        self._may_point, self._grants = may_point, AddressGrants(snapshot, settings)
        self.store, self._adopted = StoreAfter(snapshot, effects), adopted
        visibility = effective_visibility(snapshot, settings, effects.settings)
        self.hosts, self.places = (
            Hosts(self.store, visibility),
            Places(self.store, visibility, keys),
        )
        self._hosts_before = Hosts(StoreAfter(snapshot, Effects()), visibility)
        before = effective_visibility(snapshot, settings)
        self._has_new_audiences = before is not visibility and audiences(before) != audiences(
            visibility
        )
        self.steps: list[Step] = []
        self.hidings: list[Hiding] = []
        self.adoptable: list[Step] = []
        self.gained: dict[bytes, set[WireName]] = defaultdict(set)
        self._lost: set[bytes] = set()
        self._doubtful: set[bytes] = set()
        """Addresses for which a name may be waiting, although they have no marked record."""
        self._marked: dict[bytes, dict[Place, None]] = defaultdict(dict)
        """Places that may have a mark, by address."""
        self._chosen: dict[bytes, WireName] = {}

    def review(self, switched: Collection[WireName] = (), *, must_be_quick: bool = False) -> None:
        """Plan for the addresses that the command can affect, and for those of the *switched*
        zones. With *must_be_quick*, raise NotQuickError instead of doing much work."""
        restructured = self._find_restructured()
        is_total = self._has_new_audiences or any(map(is_reverse, restructured))
        above = (apex for each in restructured for apex in ancestors(each))
        zones = {*switched, *(apex for apex in above if apex in self.hosts.zones)}
        if must_be_quick and (is_total or zones):
            raise NotQuickError
        if is_total:
            self.review_all()
        else:
            self._review_changed(self._note_zones(sorted(zones)), must_be_quick=must_be_quick)

    def _find_restructured(self) -> set[WireName]:
        """Return the zones in which the command can affect names other than those it changes."""
        effects = self.store.effects
        return {each.apex for each in effects.zones if self._is_replaced(each)} | {
            zone.apex
            for zone in (effects.history.zones if effects.history else ())
            for entry in zone.diff
            if entry.rrtype in _STRUCTURAL
            and (entry.rrtype == NS or is_reverse(zone.apex))
            and (entry.before and entry.before.rdatas) != (entry.after and entry.after.rdatas)
        }

    def _note_zones(self, apexes: Collection[WireName]) -> dict[bytes, set[WireName]]:
        """Note all addresses that these zones have or had, and return their present names."""
        old, new = (
            {pair for apex in apexes if apex in hosts.zones for pair in hosts.search_zone(apex)}
            for hosts in (self._hosts_before, self.hosts)
        )
        for address, name in new - old:
            self.gained[address].add(name)
        self._lost.update(address for address, _ in old - new)
        return _by_address(new)

    def _is_replaced(self, change: ZoneChange) -> bool:
        old, new = self.store.snapshot.zone(change.apex), change.header
        if old is None or new is None:
            return True
        return old.zone_id != new.zone_id or is_secondary(old) != is_secondary(new)

    def review_all(self) -> None:
        """Plan for all addresses of the followed zones, and for all marked records."""
        names = _by_address(self.hosts.search())
        if self.store.effects.history is not None:
            known = set(self._hosts_before.search())
            for address, found in names.items():
                self.gained[address] = {each for each in found if (address, each) not in known}
        self._note_reverse_changes()
        for place in self.places.search_marked():
            self._note_place(place)
        for address in sorted({*names, *self._marked}):
            self._settle(address, names.get(address, ()))

    def review_pending(self, pending: Iterable[Pending]) -> None:
        """Plan for addresses that an earlier plan found, without searching the zones again."""
        for each in pending:
            self._marked[each.address].update(dict.fromkeys(each.places))
            self._settle(each.address, each.names)

    def pending(self) -> list[Pending]:
        """Return the addresses that need a change, the most urgent first."""
        in_views = filter(None, (address_of(each.place.owner) for each in self.hidings))
        addresses = (*in_views, *(step.address for step in sorted(self.steps, key=self.rank)))
        return [
            Pending(
                each,
                (self._chosen[each],) if each in self._chosen else (),
                tuple(self._marked.get(each, ())),
            )
            for each in dict.fromkeys(addresses)
        ]

    def rank(self, step: Step) -> Rank:
        """Return how urgent *step* is."""
        if (old := step.now.followed) is None or old == step.name:
            return Rank.INCOMPLETE
        if self._has_new_audiences:
            return Rank.REVEALING
        verdict = self.hosts.check(old, step.address, step.place.apex)
        return Rank.REVEALING if verdict is Obstacle.PRIVATE else Rank.WRONG

    def _review_changed(self, known: Mapping[bytes, set[WireName]], *, must_be_quick: bool) -> None:
        """Plan for the addresses that the command touches, and for those with *known* names."""
        for change in self.store.effects.zones:
            if change.apex in self.hosts.zones:
                self._note_host_changes(change.apex)
        self._note_reverse_changes()
        addresses = sorted({*known, *self.gained, *self._lost, *self._doubtful})
        if must_be_quick and len(addresses) > QUICK_ADDRESSES_MAX:
            raise NotQuickError
        vacant = {a for a in addresses if not self._settle(a, known.get(a, ()), has_all=False)}
        if vacant:
            if must_be_quick and self.hosts.has_more_rows(QUICK_NAMES_MAX // len(vacant)):
                raise NotQuickError
            names = _by_address(self.hosts.search(vacant))
            for address in sorted(vacant):
                self._settle(address, names.get(address, ()))

    def _note_host_changes(self, apex: WireName) -> None:
        ids = self.hosts.zone_ids(apex).values()
        for name in {name for each in ids for name in self.store.changed_names(each)}:
            before, after = self._hosts_before.layers(apex, name), self.hosts.layers(apex, name)
            if _host_data(before) != _host_data(after):
                old, new = addresses_in(before), addresses_in(after)
                for address in new - old:
                    self.gained[address].add(name)
                self._lost |= old - new
                self._doubtful |= old & new

    def _note_reverse_changes(self) -> None:
        effects = self.store.effects
        for zone in effects.history.zones if effects.history else ():
            for entry in zone.diff if is_reverse(zone.apex) else ():
                if entry.rrtype == PTR and not entry.is_signer_generated:
                    self._note_place(Place(zone.apex, entry.owner))
            for overlay in zone.overlays if is_reverse(zone.apex) else ():
                for entry in overlay.edited:
                    self._note_place(Place(zone.apex, entry.owner))
        for place in filter(None, map(Place.of_key, effects.keys)):
            self._note_place(place)
        self._doubtful.update(filter(None, (address_of(owner) for owner, _ in self._adopted)))

    def _note_place(self, place: Place) -> None:
        if (address := address_of(place.owner)) and place.key:
            self._doubtful.add(address)
            self._marked[address][place] = None

    def _contents(self, place: Place) -> Contents:
        """Return what is at *place*. A record that the command itself sets is no longer marked."""
        found = self.places.contents(place)
        is_adopted = (place.owner, found.marked) in self._adopted
        return msgspec.structs.replace(found, marked=None) if is_adopted else found

    def _settle(self, address: bytes, names: Iterable[WireName], *, has_all: bool = True) -> bool:
        """Add the steps for *address*, given *names* that have it. If these are not all, and the
        others are needed to choose one, add nothing and return False."""
        home = self.places.locate(address)
        places = [*([home] if isinstance(home, Place) else ()), *self._marked.get(address, ())]
        found = {p: self._contents(p) for p in places if not self.places.check_zone(p.apex)}
        chosen = None
        if isinstance(home, Place) and home in found and not found[home].has_foreign:
            notes_before = (self.store.snapshot.value(each.key) for each in places)
            marks = [*(each.followed for each in found.values()), *map(marked_name, notes_before)]
            holders = list(filter(None, marks))
            newcomers = sorted(self.gained.get(address, ()), key=owner_key)
            others = sorted(names, key=owner_key)
            entitled = (
                each for each in (*newcomers, *others) if self._may_take(each, address, home)
            )
            chosen = self._choose(address, home, found[home], chain(holders, entitled))
            if chosen is None and not has_all and (holders or address in self._doubtful):
                return False
        elif isinstance(home, Place) and home in found:
            self._note_adoptable(address, home, found[home])
        for place, now in found.items():
            self._add(chosen if chosen and place == home else Step(address, place, now))
        return True

    def _may_take(self, name: WireName, address: bytes, home: Place) -> bool:
        """Return whether *name* may become the target of the PTR record of *address*."""
        if name in self.gained.get(address, ()) and self._may_point(home):
            return True
        apex = self.hosts.zone_of(name)
        return apex is not None and self._grants.allow(apex, self.hosts.zones[apex], name, address)

    def _add(self, step: Step) -> None:
        """Add *step* if it changes something, and the changes in views that go with it."""
        now, name, views = step.now, step.name, set[str]()
        if name is None:
            is_needed = marked_name(now.note) is not None
        else:
            is_needed = not now.rrset or (now.followed, now.rrset.ttl_s) != (name, step.ttl_s)
            views = self.hosts.hiding_views(name, step.address, step.place.apex)
        if is_needed:
            self.steps.append(step)
        self.hidings += plan_hiding(self.store, step.place, now, name, views)

    def _note_adoptable(self, address: bytes, home: Place, now: Contents) -> None:
        is_single = len(now.names) == 1 and not now.has_disabled
        if is_single and isinstance(self.hosts.check(now.names[0], address, home.apex), int):
            self.adoptable.append(Step(address, home, now, now.names[0]))

    def adoptable_in(self, apex: WireName) -> list[Step]:
        """Return those of `adoptable` that point into the zone at *apex*."""
        return [s for s in self.adoptable if s.name and self.hosts.zone_of(s.name) == apex]

    def _choose(
        self, address: bytes, home: Place, now: Contents, names: Iterable[WireName]
    ) -> Step | None:
        """Return the step for the first of *names* that may have the PTR record, or None."""
        for name in names:
            if isinstance(ttl_s := self.hosts.check(name, address, home.apex), int):
                self._chosen[address] = name
                return Step(address, home, now, name, ttl_s)
        return None

    def explain(self, name: WireName, address: bytes) -> Obstacle | None:
        """Return why the PTR record of *address* does not point to *name* once the steps are done,
        or None if it does."""
        if self._chosen.get(address) == name:
            return None
        home = self.places.locate(address)
        verdict = self.hosts.check(name, address, home.apex if isinstance(home, Place) else None)
        if isinstance(home, Obstacle):
            return verdict if isinstance(verdict, Obstacle) else home
        now = self._contents(home)
        if name in now.names and name != now.marked:
            return None
        if isinstance(verdict, Obstacle):
            return verdict
        if obstacle := self.places.check_zone(home.apex):
            return obstacle
        if now.has_foreign:
            return Obstacle.SET_BY_SOMEBODY
        if self._chosen.get(address, now.followed) == name:
            return None
        return Obstacle.TAKEN if self._may_take(name, address, home) else Obstacle.NOT_GRANTED


def _by_address(pairs: Iterable[tuple[bytes, WireName]]) -> dict[bytes, set[WireName]]:
    found: dict[bytes, set[WireName]] = {}
    for address, name in pairs:
        found.setdefault(address, set()).add(name)
    return found


def _host_data(layers: dict[str, Node]) -> dict[tuple[str, int], tuple[int, tuple[bytes, ...]]]:
    """Return the records in *layers* that matter for PTR records, without their signatures."""
    return {
        (layer, rrtype): (node[rrtype].ttl_s, node[rrtype].rdatas)
        for layer, node in layers.items()
        for rrtype in _OF_HOSTS
        if rrtype in node
    }
