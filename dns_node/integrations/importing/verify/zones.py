"""Verifies imported zones: compares the answers and the transfers that each kind of client gets."""

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import chain, product
from typing import Final

from dns_node.config.address import Address
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.printable import counted
from dns_node.dns.zone.contents import ZoneContents
from dns_node.integrations.importing.model.clients import EVERYBODY, Addresses
from dns_node.integrations.importing.model.configuration import ConfiguredZone, OtherConfiguration
from dns_node.integrations.importing.node_client import RunningNode
from dns_node.integrations.importing.rights import SETTING
from dns_node.integrations.importing.verify.comparison import compare, questions_about, serves
from dns_node.integrations.importing.verify.local_clients import Client, LocalAddresses, partition
from dns_node.integrations.importing.zone_plan import ReadZone, read_zone, splits_of
from dns_node.service.access.rules import known_rules
from dns_node.transfers.client import Primary, TransferError, transfer
from dns_node.transfers.parts import BadTransfer
from dns_node.transfers.tsig_key import BadKey
from dns_node.transfers.zone_copy import build_zone
from dns_node.transports.source_addresses import Sources
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.messages import Question
from dns_node.wire.names import NAME_OCTETS_MAX, name_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import AAAA, DNSKEY, SOA, A
from dns_node.wire.tsig import TsigKey

DIFFERENCES_SHOWN: Final = 100
SETTLING_S: Final = 3.0
"""Time after an import in which new keys and rules may not have reached the node's processes."""
_ABSENT_LABEL: Final = b"\x0cno-such-name"


@dataclass(slots=True)
class _Findings:
    """The result for one zone. *gaps* describe what could not be compared."""

    questions: int = 0
    differences: list[str] = field(default_factory=list)
    gaps: list[str] = field(default_factory=list)


class Verification:
    """Compares the old server at *there*, which has the given *configuration*, with the *node* at
    *here*. *read* returns the contents of a zone as the import reads them."""

    def __init__(
        self,
        there: Address,
        here: Address,
        node: RunningNode,
        configuration: OtherConfiguration,
        read: Callable[[ConfiguredZone], ZoneContents],
    ):
        self._there, self._here, self._node, self._read = there, here, node, read
        self._configuration = configuration
        self._addresses = LocalAddresses((there, here))
        self._zone_names, self._overlays = node.zone_names(), node.differing_zones()
        self._keys: dict[str, TsigKey] = {}
        for key in configuration.keys:
            with suppress(BadKey):
                self._keys[canonical_key_name(key.name)] = key.parse()
        texts = chain(node.setting(SETTING).value, *node.accounts().values())
        self._networks_here = [
            Addresses.of(*rule.networks.texts)
            for rule in known_rules(tuple(texts))
            if "transfer" in rule.verbs and rule.networks and "any" not in rule.networks.texts
        ]
        self.differences = 0

    def run(self) -> Iterator[str]:
        """Compare all zones, and yield the report. Raises InputError if a server is unreachable."""
        settled_s, questions = time.monotonic() + SETTLING_S, 0
        gaps: dict[str, list[str]] = {}
        for zone in self._configuration.zones:
            while (found := self._verify(zone)).differences and time.monotonic() < settled_s:
                time.sleep(0.5)
            shown = found.differences[: max(0, DIFFERENCES_SHOWN - self.differences)]
            yield from (f"Different: {line}" for line in shown)
            self.differences += len(found.differences)
            questions += found.questions
            for gap in dict.fromkeys(found.gaps):
                gaps.setdefault(gap, []).append(name_text(zone.apex))
        if self.differences > DIFFERENCES_SHOWN:
            yield f"… and {self.differences - DIFFERENCES_SHOWN} more"
        for gap, (first, *others) in gaps.items():
            more = f" and {counted(len(others), 'other zone')}" if others else ""
            yield f"Not verified in {first}{more}: {gap}."
        asked, result = counted(questions, "question"), counted(self.differences, "difference")
        yield f"{asked} to {self._there} and {self._here}: {result}."

    def _verify(self, zone: ConfiguredZone) -> _Findings:
        if zone.primaries and name_text(zone.apex) not in self._zone_names:
            return _Findings(gaps=["the secondary zone has not been transferred yet"])
        found, read = _Findings(), ReadZone(zone, {})
        with suppress(InputError):  # The import has already reported unreadable files.
            read = read_zone(zone, self._read) if zone.file else read
        questions = dict.fromkeys(_questions_in_files(read))
        questions |= dict.fromkeys(self._questions_here(name_text(zone.apex)))
        questions |= dict.fromkeys(self._compare_transfers(zone, found))
        self._compare_answers(read, list(questions), found)
        return found

    def _questions_here(self, zone: str) -> Iterator[Question]:
        if zone in self._zone_names:
            for view in ("", *(view for view, zones in self._overlays.items() if zone in zones)):
                yield from questions_about(self._node.types_by_name(zone, view))

    def _compare_answers(self, read: ReadZone, questions: list[Question], found: _Findings) -> None:
        apex = read.zone.apex
        kinds = [view.clients for view in self._configuration.views]
        kinds += (clients for _, clients in (*splits_of(read.zone), *read.splits()))
        if any(each.has_places for each in kinds):
            found.gaps.append("answers that depend on the client's country or continent")
        pools = {owner: pool for _, each in read.files.values() for owner, pool in each.pools}
        sets = [each.addresses for each in kinds]
        admitted = self._configuration.settings.get("access", {}).get("query", ["any"])
        sets += [] if "any" in admitted else [Addresses.of(*admitted)]
        keys = [key for each in kinds for key in each.keys]
        clients = self._clients("answers", sets, keys, found)
        is_served = False
        for client in clients:
            suffix = f" (for {client})" if len(clients) > 1 else ""
            old, new = (serves(each, apex, client) for each in (self._there, self._here))
            found.questions += len(questions) if old and new else 1
            is_served |= old or new
            if old != new:
                side = "there" if old else "here"
                found.differences.append(f"{name_text(apex)}: answered only {side}{suffix}")
            elif old:
                lines = compare(self._there, self._here, questions, client, pools)
                found.differences += (line + suffix for line in lines)
        if not is_served:
            found.gaps.append("the records, since both servers refuse this machine")

    def _compare_transfers(self, zone: ConfiguredZone, found: _Findings) -> set[Question]:
        """Compare who may transfer *zone*; return questions for all that the old server sent."""
        grants = [each for each in zone.grants if each.verb == "transfer"]
        sets = [view.clients.addresses for view in self._configuration.views]
        sets += (Addresses.of(*each.networks) for each in grants)
        sets += self._networks_here
        questions: set[Question] = set()
        for client in self._clients("transfers", sets, [g.key for g in grants if g.key], found):
            old, new = (_transfer(each, zone.apex, client) for each in (self._there, self._here))
            questions.update(questions_about(old))
            if old and not new and not _is_granted(zone, client):
                found.gaps.append(f"transfers to {client}, whose right was not imported")
            elif bool(old) != bool(new):
                side = "there" if old else "here"
                line = f"{name_text(zone.apex)} AXFR: allowed only {side} (for {client})"
                found.differences.append(line)
        if not questions:
            found.gaps.append("names that only the old server has, since it allows no transfer")
        return questions

    def _clients(
        self, subject: str, sets: Sequence[Addresses], keys: Sequence[str], found: _Findings
    ) -> list[Client]:
        """Return a client of each kind that the address *sets* and the *keys* distinguish. The
        kinds that this machine can't represent are added to the gaps in *found*."""
        addresses = []
        for part in partition(sets):
            if (address := self._addresses.find(part)) is not None:
                addresses.append(address)
            else:
                who = "the public" if part.is_public else part.networks()[0]
                found.gaps.append(f"{subject} to {who}, since this machine has no such address")
        names = dict.fromkeys(map(canonical_key_name, keys))
        found.gaps += (f"{subject} with the key {n}" for n in names if n not in self._keys)
        usable = [self._keys[name] for name in names if name in self._keys]
        return [Client(*each) for each in product(addresses or [""], [None, *usable])]


def _questions_in_files(read: ReadZone) -> Iterator[Question]:
    """Yield questions for the records of all versions of a zone, and for a name that it lacks."""
    apex = read.zone.apex
    yield from (Question(apex, SOA), Question(apex, DNSKEY))
    if len(_ABSENT_LABEL + apex) <= NAME_OCTETS_MAX:
        yield Question(_ABSENT_LABEL + apex, A)
    for contents, dynamic in read.files.values():
        yield from questions_about(contents.nodes)
        yield from questions_about({owner: (A, AAAA) for owner, _ in dynamic.pools})
        for each in dynamic.records:
            for node in (*(node for _, node in each.cases), each.others or {}):
                yield from questions_about({each.owner: node})


class _FixedSource(Sources):
    """Always sends from *address*, even between a loopback address and another local one."""

    def __init__(self, address: str):
        super().__init__()
        self._address = address

    def candidates(self, peer: str) -> list[str]:
        """Return the only source address."""
        return [self._address]


def _transfer(server: Address, apex: WireName, client: Client) -> Mapping[WireName, Node]:
    """Return the zone as *server* transfers it to *client*; it is empty if the transfer fails."""
    primary = Primary(server.host, server.port, sources=_FixedSource(client.address))
    try:
        return build_zone({}, transfer(apex, primary, client.key))
    except (TransferError, BadTransfer):
        return {}


def _is_granted(zone: ConfiguredZone, client: Client) -> bool:
    """Return whether the imported grants let *client* transfer *zone* without TLS."""
    key = canonical_key_name(name_text(client.key.name)) if client.key else ""
    address = Addresses.of(client.address) if client.address else EVERYBODY
    for grant in zone.grants:
        applies = grant.verb == "transfer" and not grant.needs_tls
        is_inside = not grant.networks or address <= Addresses.of(*grant.networks)
        if applies and is_inside and canonical_key_name(grant.key) == key:
            return not grant.is_denial
    return False
