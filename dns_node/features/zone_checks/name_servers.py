"""Asks each address of each name server of a zone for its SOA record and its keys."""

from dataclasses import dataclass, field
from typing import Final

import dns.rcode

from dns_node.dns.dnssec.records import DsRecord
from dns_node.features.zone_checks.chain_of_trust import why_bogus
from dns_node.features.zone_checks.findings import (
    Finding,
    FindingKind,
    UncheckedError,
    finding,
    host_text,
)
from dns_node.features.zone_checks.internet import Internet, NoReplyError, gather, is_public
from dns_node.features.zone_checks.lookups import Found, Lookups
from dns_node.features.zone_checks.parent_zone import Delegation, rdatas_in
from dns_node.features.zone_checks.spelling import with_final_dot_hint
from dns_node.wire.codes import AA, NOERROR
from dns_node.wire.messages import Message
from dns_node.wire.names import is_subdomain
from dns_node.wire.rdata import covered_type
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import DNSKEY, RRSIG, SOA
from dns_node.wire.soa import SOA_OCTETS_MIN, soa_serial
from dns_node.wire.transport import TCP, UDP, Transport

SERVERS_MAX: Final = 16
ADDRESSES_MAX: Final = 6
"""Maximum number of name servers per zone, and of addresses per name server, that are asked."""


@dataclass(slots=True)
class Probe:
    """The result of asking the name server *name* at *address*. *serial* is None unless it answers
    for the zone. *is_valid* says whether its keys and signatures match the parent's DS records."""

    name: WireName
    address: str
    serial: int | None = None
    is_valid: bool = False
    findings: list[Finding] = field(default_factory=list)

    @property
    def label(self) -> str:
        """The server's name and address, for use in a sentence."""
        return f"{host_text(self.name)} ({self.address})"

    def add(self, kind: FindingKind, predicate: str, hint: str) -> None:
        """Add a finding that says *predicate* about the server."""
        text = f"The name server {self.label} {predicate}."
        self.findings.append(finding(kind, "servers", self.name, text, hint, self.address))


class NameServers:
    """The name servers of the zone at *apex*. *ds* are the parent's usable DS records."""

    def __init__(self, apex: WireName, ds: list[DsRecord], lookups: Lookups, internet: Internet):
        self._apex, self._ds, self._lookups, self._internet = apex, ds, lookups, internet
        self.addresses: dict[WireName, list[str]] = {}
        """The addresses of the servers according to their own zones, if the lookup succeeded."""
        self.probes: list[Probe] = []
        self.findings: list[Finding] = []
        """The findings about names; those about addresses are in `probes`."""

    async def ask_all(self, ours: frozenset[WireName], delegation: Delegation) -> None:
        """Ask the servers in the zone's NS records (*ours*) and in its *delegation*, at their
        addresses and their glue, and fill the attributes."""
        theirs, glue = delegation.servers or frozenset(), delegation.glue
        names = sorted(theirs) + sorted(ours - theirs)
        # If the zone is delegated elsewhere, our records say nothing about the servers there.
        is_elsewhere = theirs.isdisjoint(ours)
        foreign = {name for name in theirs if is_elsewhere and is_subdomain(name, self._apex)}
        if len(names) > SERVERS_MAX:
            self._note_limit(names[SERVERS_MAX], f"{SERVERS_MAX} name servers")
        await gather(self._look_up(name) for name in names[:SERVERS_MAX] if name not in foreign)
        for name in names[:SERVERS_MAX]:
            addresses = [*dict.fromkeys(self.addresses.get(name, []) + sorted(glue.get(name, ())))]
            if len(addresses) > ADDRESSES_MAX:
                self._note_limit(name, f"{ADDRESSES_MAX} addresses of a name server")
            self.probes += [Probe(name, address) for address in addresses[:ADDRESSES_MAX]]
        await gather(self._probe(each, delegation.leads_to(each.name)) for each in self.probes)

    async def _look_up(self, name: WireName) -> None:
        subject = f"The name server {host_text(name)}"
        try:
            self.addresses[name], found = await self._lookups.addresses(name)
        except UncheckedError as error:
            kind = FindingKind.SERVER_UNCHECKED
            self.findings.append(error.as_finding(kind, "servers", name, subject))
            return
        self.findings += check_server_name(self._apex, name, self.addresses[name], found)

    def _note_limit(self, name: WireName, limit: str) -> None:
        error = UncheckedError(f"a check asks at most {limit}", "Ask the others with dig.")
        what = f"The name server {host_text(name)}"
        self.findings.append(error.as_finding(FindingKind.SERVER_UNCHECKED, "servers", name, what))

    async def _probe(self, probe: Probe, is_delegated: bool) -> None:
        if not is_public(probe.address) and not self._internet.may_ask(probe.address):
            hint = (
                "Give it a public address. If the zone is for internal use, make it private, or "
                "add the network to zone_checks.allowed_networks."
            )
            probe.add(FindingKind.SERVER_INTERNAL, "can't be reached from the Internet", hint)
            return
        try:
            soa = await self._ask_soa(probe)
            if soa is not None:
                probe.serial = soa_serial(soa.rdatas[0])
                await self._ask(probe, SOA, TCP)
                if self._ds and is_delegated:
                    await self._validate(probe, soa)
        except UncheckedError as error:
            kind, what = FindingKind.SERVER_UNCHECKED, f"The name server {probe.label}"
            probe.findings.append(
                error.as_finding(kind, "servers", probe.name, what, probe.address)
            )

    async def _ask(self, probe: Probe, rrtype: int, transport: Transport) -> Message | None:
        """Return the server's reply, or add a finding and return None. Raises UncheckedError."""
        try:
            return await self._internet.ask(probe.address, self._apex, rrtype, transport)
        except NoReplyError as error:
            why = str(error)
        await self._internet.require_connection(probe.address, transport)
        if transport is TCP:
            hint = "Open TCP port 53 in its firewall; large answers need it."
            probe.add(FindingKind.SERVER_WITHOUT_TCP, f"does not reply over TCP: {why}", hint)
        elif rrtype == DNSKEY:
            hint = "Let large replies and TCP port 53 through its firewall."
            probe.add(FindingKind.SERVER_BOGUS, f"does not return the zone's keys: {why}", hint)
        else:
            hint = "Start it and open port 53, or correct its address, or remove its NS record."
            probe.add(FindingKind.SERVER_SILENT, f"does not reply: {why}", hint)
        return None

    async def _ask_soa(self, probe: Probe) -> RRset | None:
        reply = await self._ask(probe, SOA, UDP)
        if reply is None:
            return None
        soa = self._rrset_in(reply, SOA)
        if reply.rcode != NOERROR:
            how = f"answers {dns.rcode.to_text(dns.rcode.Rcode.make(reply.rcode))} for"
        elif not (reply.flags & AA and soa.rdatas and len(soa.rdatas[0]) >= SOA_OCTETS_MIN):
            how = "is not authoritative for"
        else:
            return soa
        hint = (
            "Set the zone up on that server and let it transfer the zone, or remove its NS record."
        )
        probe.add(FindingKind.SERVER_LAME, f"{how} {host_text(self._apex)}", hint)
        return None

    async def _validate(self, probe: Probe, soa: RRset) -> None:
        reply = await self._ask(probe, DNSKEY, UDP)
        if reply is None:
            return
        if self._internet.has_wrong_clock:
            reason = "the clock of this node is wrong, so it can't verify signatures"
            raise UncheckedError(reason, "Set the clock, and synchronize it.")
        node = {SOA: soa, DNSKEY: self._rrset_in(reply, DNSKEY)}
        why = why_bogus(self._apex, node, self._ds, self._internet.world.clock.time())
        probe.is_valid = not why
        if why:
            hint = "Make sure that the zone is signed anew, and that this server transfers it."
            probe.add(FindingKind.SERVER_BOGUS, f"fails DNSSEC validation: {why}", hint)

    def _rrset_in(self, reply: Message, rrtype: int) -> RRset:
        signatures = rdatas_in(reply.answer, self._apex, RRSIG)
        covering = tuple(each for each in signatures if covered_type(each) == rrtype)
        return RRset(rrtype, 0, rdatas_in(reply.answer, self._apex, rrtype), covering)


def check_server_name(
    apex: WireName, name: WireName, addresses: list[str], found: Found
) -> list[Finding]:
    """Return a finding if the zone's name server *name* has no *addresses*, or is an alias."""
    subject = f"The name server {host_text(name)}"
    if not addresses:
        kind, text = FindingKind.SERVER_WITHOUT_ADDRESS, f"{subject} {found.why_empty}."
        hint = "Give it an A or AAAA record, or correct the NS records."
        hint = with_final_dot_hint(hint, name, apex)
    elif found.alias is not None:
        kind = FindingKind.TARGET_IS_ALIAS
        text = f"{subject} is an alias, which many resolvers don't follow."
        hint = f"Put {host_text(found.alias)} into the NS records instead."
    else:
        return []
    return [finding(kind, "servers", name, text, hint)]
