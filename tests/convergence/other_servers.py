"""The servers outside the cluster: the Internet, secondary servers, and the members of pools.

Zones are given as {apex: {owner: {type: RRset}}}, with names in wire format.
"""

import socket
from contextlib import suppress

import dns.name
import dns.opcode
import dns.rcode
import dns.rdata
import dns.rdatatype
import dns.rrset
from dns.rdatatype import CDS, DS, NS, SOA

from dns_node.cluster.event import Event
from dns_node.wire.names import ancestors
from tests.convergence import signatures
from tests.convergence.names import OUTSIDE_TTL_S, POOL_MEMBERS
from tests.convergence.oracle import address_type
from tests.driver.servers import Server, rrset, soa

DS_TTL_S = 3600
ROOT = "203.0.113.1"


def serial_of(apex, nodes):
    """Return the serial of a zone."""
    return int.from_bytes(nodes[apex][SOA].rdatas[0][-20:-16])


def _hosted_parent(apex, zones):
    return next((name for name in ancestors(apex) if name != apex and name in zones), None)


class Registry:
    """The parent of all public zones that have none in the cluster. It keeps their *ds* records,
    and follows CDS records only if these can be validated with them (RFC 7344 section 4.1)."""

    def __init__(self, now_s):
        self._now_s = now_s
        self.ds = {}
        self.cached = {}
        """For each zone, the records before the last change, and when they leave all caches."""

    def poll(self, zones):
        """Read the CDS records of the public *zones*."""
        for apex, nodes in zones.items():
            if CDS not in nodes[apex] or _hosted_parent(apex, zones):
                continue
            old, new = self.ds.get(apex), frozenset(filter(any, nodes[apex][CDS].rdatas))
            if old and old != new and signatures.is_trusted_by(old, apex, nodes):
                self.cached[apex] = self.ds.pop(apex), self._now_s() + DS_TTL_S
            if new:
                self.ds.setdefault(apex, new)

    def visible(self, apex):
        """Return the sets of DS records that resolvers may have for *apex*."""
        old, until_s = self.cached.get(apex, (None, 0))
        return list(filter(None, [self.ds.get(apex), old if self._now_s() < until_s else None]))


class Root(Server):
    """A root server that is responsible for all names. It has the addresses in *outside*, and the
    DS records of *registry*, which reads the *public_zones()* whenever it is asked."""

    def __init__(self, outside, registry, public_zones):
        super().__init__(ROOT)
        self._outside, self._registry, self._public_zones = outside, registry, public_zones
        self.asked = Event()
        """Emitted with the name in each query."""

    def answer(self, query, reply):
        name, rrtype = query.question[0].name.canonicalize(), query.question[0].rdtype
        self.asked.emit(text := name.to_text(omit_final_dot=True))
        addresses = [ROOT] if text == "ns" else self._outside.addresses.get(text, ())
        kind = dns.rdatatype.to_text(rrtype)
        if rrtype == DS:
            self._registry.poll(self._public_zones())
            found = sorted(self._registry.ds.get(name.to_wire(), ()))
            values = [str(dns.rdata.from_wire("IN", DS, each, 0, len(each))) for each in found]
        elif (name, rrtype) == (dns.name.root, NS):
            values = ["ns."]
            reply.additional.append(rrset("ns.", "A", ROOT))
        else:
            values = [each for each in addresses if address_type(each) == kind]
        if values:
            ttl_s = DS_TTL_S if rrtype == DS else OUTSIDE_TTL_S
            reply.answer.append(rrset(name, kind, *values, ttl_s=ttl_s))
        else:
            reply.authority.append(soa(".", 1))


class Secondary(Server):
    """A secondary server of all public zones of *site*. It has each change at once, unless it is
    cut off; then it serves its *copies*."""

    def __init__(self, address, site):
        super().__init__(address)
        self._site, self.is_cut_off, self.copies = site, False, {}

    def toggle(self):
        """Cut the server off, or let it catch up."""
        self.is_cut_off = not self.is_cut_off
        self.copies = self._site.zones_for() if self.is_cut_off else {}

    def answer(self, query, reply):
        if query.opcode() == dns.opcode.NOTIFY:
            return
        name = query.question[0].name
        apex = name.canonicalize().to_wire()
        nodes = (
            self.copies.get(apex, {}) if self.is_cut_off else {apex: self._site.public_apex(apex)}
        )
        if nodes.get(apex):
            reply.answer.append(soa(name, serial_of(apex, nodes)))
        else:
            reply.set_rcode(dns.rcode.REFUSED)


class PoolMembers:
    """The members of all pools. They accept connections at port 80, unless *outside* says that
    they are down."""

    def __init__(self, outside):
        self._outside, self._listeners = outside, {}
        self.follow()

    def follow(self):
        """Open or close the ports, and drop the connections that are waiting."""
        for address in self._outside.down & self._listeners.keys():
            self._listeners.pop(address).close()
        for address in set(POOL_MEMBERS) - self._outside.down - self._listeners.keys():
            self._listeners[address] = socket.create_server((address, 80), backlog=1000)
            self._listeners[address].setblocking(False)
        for listener in self._listeners.values():
            with suppress(BlockingIOError):
                while True:
                    listener.accept()[0].close()
