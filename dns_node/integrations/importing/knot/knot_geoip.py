"""Imports Knot DNS's ``geoip`` module: records by subnet or location become geo records, and
weighted ones become pools."""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.pool import Pool, PoolMember, validate_pool
from dns_node.dns.zone.record_line import parse_ttl
from dns_node.integrations.importing.model.clients import NOBODY, Addresses, Clients, first_matches
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    ReadFiles,
    zone_problem,
)
from dns_node.integrations.importing.model.geo_records import (
    DynamicAnswers,
    GeoRecords,
    scale_weights,
)
from dns_node.integrations.importing.model.keyed_lines import Block
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import parse_type, rdata_text, spell_master_rdata, type_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import AAAA, A
from dns_node.wire.spelling import spelled_rrset

GEOIP: Final = "mod-geoip"

_LINE: Final = re.compile(r'\s*(-\s+)?([^\s:#]+)\s*:\s*((?:"(?:[^"\\]|\\.)*"|[^#"])*)(?:#.*)?')
_VALUE: Final = re.compile(r'"((?:[^"\\]|\\.)*)"|([^\s,\[\]"]+)')
_SELECTORS: Final = {"subnet": "net", "geodb": "geo", "weighted": "weight"}
_CONTINENT, _COUNTRY = "continent/code", "country/iso_code"


@dataclass(slots=True)
class _Entry:
    """One entry of a geoip module: the records (*node*) for the clients that match *selector*, such
    as a subnet or a location."""

    where: str
    selector: str
    node: dict[int, list[bytes]] = field(default_factory=dict)


def read_modules(
    blocks: Mapping[str, Block], read: ReadFiles, folder: str, left: list[Problem]
) -> dict[str, DynamicAnswers]:
    """Return the geo records and pools of each module in *blocks*, keyed by names like
    ``mod-geoip/ID``. Relative paths are resolved against *folder*. Problems are appended to *left*,
    and unreadable modules are omitted."""
    modules = {}
    continents: dict[str, str] = {}
    for name, block in blocks.items():
        try:
            if name:
                module = _Module(block, parse_ttl(block.value("ttl", "60")), continents, left)
                module.read(*read(os.path.join(folder, block.value("config-file")))[0])
                modules[f"{GEOIP}/{name}"] = module
        except InputError as error:
            left += error.problems
        except (ValueError, IndexError) as error:
            left.append(Problem(block.where, f"{GEOIP}/{name}: {error}."))
    found = {name: module.tailoring() for name, module in modules.items()}
    cases = [case for each in found.values() for one in each.records for case, _ in one.cases]
    unplaced = {country for case in cases for country in case.countries} - continents.keys()
    if unplaced and any(case.continents for case in cases):
        what = f"clients in {', '.join(sorted(unplaced))} won't get the records of their continent."
        left.append(Problem(GEOIP, what, f"Add {_CONTINENT} to geodb-key in each module."))
    if any(case.addresses for case in cases) and any(case.has_places for case in cases):
        what = "a client has one view, so those in a listed subnet won't get records by place."
        left.append(Problem(GEOIP, what))
    return found


def check_geoip_zone(zone: ConfiguredZone) -> Iterator[Problem]:
    """Yield the reports for the clients of *zone* that get other records from views than they got
    from the geoip module, which answers all queries and never changes a transfer."""
    allowed = [grant for grant in zone.grants if zone.tailoring and not grant.is_denial]
    if any(grant.verb == "transfer" for grant in allowed):
        what = "transfers contain the geoip records of the client's view, unlike in Knot DNS."
        hint = 'To send the base zone, see "Other servers and programs" in docs/guides/views.md.'
        yield zone_problem(zone.where, zone.apex, what, hint)
    if any(grant.verb == "update" and grant.key for grant in allowed):
        what = "a key that may update it gets the base zone, without the geoip records of a view."
        yield zone_problem(zone.where, zone.apex, what)


@dataclass(slots=True)
class _Module:
    """One geoip module. *continents* maps countries to continents, as learned from all modules."""

    block: Block
    ttl_s: int
    continents: dict[str, str]
    left: list[Problem]
    names: dict[WireName, list[_Entry]] = field(default_factory=dict)

    @property
    def _mode(self) -> str:
        return self.block.value("mode", "subnet")

    def read(self, path: str, text: str) -> None:
        """Parse the *text* of the module's configuration file at *path*; raises InputError."""
        owner, entries = b"", list[_Entry]()
        for number, line in enumerate(text.split("\n"), 1):
            if not line.strip() or line.lstrip().startswith("#"):
                continue
            where, found = f"{path}:{number}", _LINE.fullmatch(line)
            try:
                if found is None:
                    raise ValueError('expected "key: value"')
                values = [quoted or bare for quoted, bare in _VALUE.findall(found[3])]
                if not values and not line[0].isspace():
                    owner = parse_name(found[2])
                    entries = self.names.setdefault(owner, [])
                elif found[1] and owner and found[2] == _SELECTORS.get(self._mode) and values:
                    entries.append(_Entry(where, self._checked(values[0])))
                elif entries and not found[1]:
                    rrtype = parse_type(found[2])
                    rdatas = (spell_master_rdata(rrtype, each, owner) for each in values)
                    entries[-1].node.setdefault(rrtype, []).extend(rdatas)
                else:
                    raise ValueError(f"{found[2]} is not expected here in the mode {self._mode}")
            except ValueError as error:
                raise InputError([Problem(where, f"{error}.")]) from None

    def _checked(self, selector: str) -> str:
        """Return *selector* if it is well-formed; raises ValueError otherwise."""
        if self._mode == "subnet":
            Addresses.of(selector)
        elif self._mode == "weighted":
            int(selector)
        elif (place := self._place(selector)).keys() >= {_CONTINENT, _COUNTRY}:
            self.continents[place[_COUNTRY]] = place[_CONTINENT]
        return selector

    def _place(self, selector: str) -> dict[str, str]:
        pairs = zip(self.block.values("geodb-key"), selector.split(";"), strict=False)
        return {key: value.upper() for key, value in pairs if value != "*"}

    def tailoring(self) -> DynamicAnswers:
        """Return the module's answers as geo records and pools."""
        answers = DynamicAnswers(modules=(frozenset(self.names),))
        if self._mode == "weighted":
            return sum((self._weighted(*each) for each in self.names.items()), answers)
        tailor = self._by_subnet if self._mode == "subnet" else self._by_place
        return answers + DynamicAnswers(tuple(tailor(*each) for each in self.names.items()))

    def _node(self, owner: WireName, entry: _Entry) -> Node:
        return {t: spelled_rrset(owner, t, self.ttl_s, rdatas) for t, rdatas in entry.node.items()}

    def _alike(
        self, owner: WireName, entries: Sequence[_Entry]
    ) -> Iterator[tuple[Node, list[int]]]:
        """Yield each distinct answer with the indexes of the *entries* that give it; those entries
        can share a view."""
        numbers: dict[frozenset[object], list[int]] = {}
        for number, entry in enumerate(entries):
            numbers.setdefault(frozenset(self._node(owner, entry).values()), []).append(number)
        return ((self._node(owner, entries[each[0]]), each) for each in numbers.values())

    def _by_subnet(self, owner: WireName, entries: Sequence[_Entry]) -> GeoRecords:
        entries = sorted(entries, key=lambda entry: Addresses.of(entry.selector).size)
        own = first_matches(Addresses.of(entry.selector) for entry in entries)
        cases, others = [], None
        for node, numbers in self._alike(owner, entries):
            addresses = NOBODY
            for number in numbers:
                addresses |= own[number]
            if addresses.is_public:
                others = node
            elif addresses:
                cases.append((Clients(addresses), node))
        return GeoRecords(owner, tuple(cases), others)

    def _by_place(self, owner: WireName, entries: Sequence[_Entry]) -> GeoRecords:
        countries, continents, others = {}, {}, None
        for entry in entries:
            place = self._place(entry.selector)
            if place.keys() - {_CONTINENT, _COUNTRY}:
                what = "views know only countries and continents, so the wider entry applies."
                self.left.append(Problem(entry.where, f"geo {entry.selector}: {what}"))
            elif _COUNTRY in place:
                countries[place[_COUNTRY]] = entry
            elif place:
                continents[place[_CONTINENT]] = entry
            else:
                others = self._node(owner, entry)
        # A country may get its own view because of another name; it must still get its continent's
        # records for this one.
        for country, continent in self.continents.items():
            if continent in continents:
                countries.setdefault(country, continents[continent])
        cases = [
            (Clients(NOBODY, (), *((codes, ()) if known is countries else ((), codes))), node)
            for known in (countries, continents)
            for node, numbers in self._alike(owner, list(known.values()))
            for codes in [tuple(list(known)[number] for number in numbers)]
        ]
        return GeoRecords(owner, tuple(cases), others)

    def _weighted(self, owner: WireName, entries: Sequence[_Entry]) -> DynamicAnswers:
        if not entries:
            return DynamicAnswers()
        weights: dict[str, float] = {}
        for entry in entries:
            for rrtype in entry.node.keys() & {A, AAAA}:
                for rdata in entry.node[rrtype]:
                    address, share = rdata_text(rrtype, rdata), len(entry.node[rrtype])
                    weights[address] = weights.get(address, 0) + int(entry.selector) / share
        heaviest = max(entries, key=lambda entry: int(entry.selector))
        node = dict(self._node(owner, heaviest))
        pools = []
        try:
            if node.keys() & {A, AAAA}:
                members = (PoolMember(*each) for each in scale_weights(weights).items())
                pools.append((owner, validate_pool(Pool(tuple(members), None, self.ttl_s))))
                node = {rrtype: node[rrtype] for rrtype in node.keys() - {A, AAAA}}
        except InputError as error:
            self._report(owner, heaviest, f"it can't be a pool: {str(error).rstrip('.')}")
        if pools and any(len(each.node.get(t, ())) > 1 for each in entries for t in (A, AAAA)):
            self._report(owner, heaviest, "each answer has one address here, not all of an entry")
        types = {rrtype for entry in entries for rrtype in entry.node}
        for rrtype in sorted(types - ({A, AAAA} if pools else set())):
            if any(entry.node.get(rrtype) != heaviest.node.get(rrtype) for entry in entries):
                what = (
                    f"{type_text(rrtype)} can't be weighted here; the heaviest entry is always used"
                )
                self._report(owner, heaviest, what)
        return DynamicAnswers((GeoRecords(owner, others=node),) if node else (), tuple(pools))

    def _report(self, owner: WireName, entry: _Entry, what: str) -> None:
        self.left.append(Problem(entry.where, f"{name_text(owner)}: {what}."))
