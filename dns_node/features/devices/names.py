"""Finds the names of clients: in `devices` or `local_names`, by reverse lookup, or in our zones."""

from collections.abc import Iterable
from contextlib import suppress
from ipaddress import ip_address
from itertools import islice
from typing import Final

from twisted.internet.defer import ensureDeferred, gatherResults

from dns_node.cluster.operations.needs import EXCEPTIONS, Need
from dns_node.config.devices_section import Devices, Sender, parse_address, parse_mac
from dns_node.config.local_names import names_by_address
from dns_node.config.schema import Settings
from dns_node.config.views_section import all_block_lists
from dns_node.control.worker_requests import FindHostName
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.zone.owner import Panel, owner_of
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.service.actions.endpoint import Call
from dns_node.service.node import NodeApi
from dns_node.service.requests.tenants import Tenants
from dns_node.wire.names import is_wildcard, name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, A

TIMEOUT_S: Final = 0.5
KEPT_S: Final = 60.0
"""Time after which the result of a reverse lookup is renewed."""
RETRY_S: Final = 5.0
"""Time after which a reverse lookup that timed out is repeated."""
LOOKUPS_MAX: Final = 200
"""Maximum number of reverse lookups for one request."""
KEPT_MAX: Final = 10_000
ZONES_MAX: Final = 200
NAMES_MAX: Final = 5000
"""Maximum number of names in our own zones that are searched for addresses."""
_LOCALHOST: Final = frozenset(ip_address(each).packed for each in ("127.0.0.1", "::1"))
"""Every machine has these addresses, so a record that points to one of them names no client."""

_Owners = dict[str, list[tuple[WireName, WireName]]]
"""The zone and the owner name of the records that have each address, shortest name first."""


class DeviceNames:
    """The names of clients.

    A name may come from any zone, so only accounts that may read everything get names. Parents
    get those in the setting `devices`.
    """

    def __init__(self, api: NodeApi):
        self._api, self._seconds = api, api.reactor.seconds
        self._looked_up: dict[str, tuple[str, float]] = {}
        """For each address, its name (or '') and the time at which to look it up again."""
        self._in_zones: _Owners = {}
        self._tenants = Tenants(frozenset())
        self._revision = -1

    async def find(self, call: Call, senders: Iterable[Sender]) -> dict[Sender, str]:
        """Return the name of each of the *senders* that has one. Waits at most `TIMEOUT_S` for
        reverse lookups. Names are untrusted text."""
        devices = Devices(self._api.settings.devices)
        if not call.read_filter().may_read_all:
            shown = senders if call.may(Need(EXCEPTIONS)) else ()
            return {each: named.name for each in shown if (named := devices.find(each))}
        local = names_by_address(self._api.settings.local_names)
        found, unnamed = {}, {}
        for sender in dict.fromkeys(senders):
            if device := devices.find(sender):
                found[sender] = device.name
            elif name := local.get(parse_address(sender.address) or ""):
                found[sender] = name
            elif address := parse_address(sender.address):
                unnamed[sender] = address
        if unnamed:
            await self._renew(unnamed.values())
            self._search_zones()
        names = {sender: self._name_of(address) for sender, address in unnamed.items()}
        return found | {sender: name for sender, name in names.items() if name}

    def search(self, call: Call, text: str) -> frozenset[str]:
        """Return the addresses, MAC addresses and ids of the client called *text*, or if there is
        none, of all clients that have *text* in their names. A name from a reverse lookup is known
        once `find` has returned it."""
        wanted = text.strip().removesuffix(".").lower()
        if not wanted or not call.read_filter().may_read_all:
            return frozenset()
        devices = Devices(self._api.settings.devices)
        if mac := parse_mac(wanted):
            return frozenset((mac,))
        if device := devices.named(text):
            return frozenset(device.identifiers)
        self._search_zones()
        names = {each: self._name_of(each) for each in (*self._looked_up, *self._in_zones)}
        names |= names_by_address(self._api.settings.local_names)
        names |= {item: each.name for each in devices.sections for item in each.identifiers}
        exact = frozenset(item for item, name in names.items() if name.lower() == wanted)
        return exact or frozenset(item for item, name in names.items() if wanted in name.lower())

    def _name_of(self, address: str) -> str:
        trusted = (
            name_text(owner).removesuffix(".")
            for apex, owner in self._in_zones.get(address, ())
            if self._tenants.is_trusted(apex, owner, address)
        )
        return self._looked_up.get(address, ("",))[0] or next(trusted, "")

    async def _renew(self, addresses: Iterable[str]) -> None:
        now_s, known = self._seconds(), self._looked_up
        due = [one for one in dict.fromkeys(addresses) if known.get(one, ("", now_s))[1] <= now_s]
        await gatherResults([ensureDeferred(self._look_up(each)) for each in due[:LOOKUPS_MAX]])
        for address in list(islice(known, max(0, len(known) - KEPT_MAX))):
            del known[address]

    async def _look_up(self, address: str) -> None:
        reply = (await self._api.ask_workers(FindHostName(address), TIMEOUT_S, 0)).get(0, {})
        before = self._looked_up.pop(address, ("",))[0]
        if isinstance(name := reply.get("name"), str):
            self._looked_up[address] = name, self._seconds() + KEPT_S
        else:
            self._looked_up[address] = before, self._seconds() + RETRY_S

    def _search_zones(self) -> None:
        with suppress(StoreError), self._api.store.snapshot() as snapshot:
            if snapshot.revision() != self._revision:
                self._in_zones = _index_addresses(snapshot, _policy_zones(self._api.settings))
                self._revision = snapshot.revision()
                rule_lists = frozenset(account.rules for _, account in snapshot.accounts())
                if rule_lists != self._tenants.rule_lists:
                    self._tenants = Tenants(rule_lists)


def _policy_zones(settings: Settings) -> set[str]:
    """Return the names of the zones that hold rules, whose addresses don't name hosts."""
    policy = settings.recursion.policy
    names = [
        *(zone.name for zone in policy.zones),
        *all_block_lists(settings.recursion, settings.groups),
    ]
    return {name.lower().removesuffix(".") for name in names}


def _index_addresses(snapshot: ZoneSnapshot, left_out: set[str]) -> _Owners:
    """Return the names of each address in the A and AAAA records of the smallest zones, other than
    those *left_out* and those of a hosting panel's customers."""
    zones = sorted(islice(snapshot.zones(), ZONES_MAX), key=lambda zone: zone[1].names)
    rows = (
        (owner, node, apex)
        for apex, header in zones
        if header.names <= NAMES_MAX and name_text(apex).removesuffix(".") not in left_out
        if not isinstance(owner_of(header), Panel)
        for owner, node in snapshot.walk(header.zone_id)
    )
    found: _Owners = {}
    for owner, node, apex in sorted(islice(rows, NAMES_MAX), key=lambda row: (len(row[0]), row[0])):
        rdatas = [rdata for rrtype in (A, AAAA) if rrtype in node for rdata in node[rrtype].rdatas]
        for rdata in rdatas:
            if len(rdata) in (4, 16) and rdata not in _LOCALHOST and not is_wildcard(owner):
                found.setdefault(str(ip_address(rdata)), []).append((apex, owner))
    return found
