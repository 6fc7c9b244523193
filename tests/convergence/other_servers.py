"""The servers outside the cluster that signed zones depend on: a registry and a secondary server.

Zones are given as {apex: {owner: {type: RRset}}}, with names in wire format.
"""

from dns.rdatatype import CDS, DS, SOA

from dns_node.features.transfers.processes.exchange_control import ServerSerial
from dns_node.service.keys.parent_ds import ParentDs
from dns_node.wire.names import ancestors
from tests.convergence import signatures
from tests.convergence.oracle import PUBLIC

DS_TTL_S = 3600
SECONDARY = "192.0.2.53"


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

    def look_up(self, apex, zones):
        """Return the DS records that the Internet has for *apex*, given the public *zones*."""
        found = self.ds.get(apex, frozenset())
        if above := _hosted_parent(apex, zones):
            rrset = zones[above].get(apex, {}).get(DS)
            found = frozenset(rrset.rdatas if rrset else ())
        return ParentDs(found, found, DS_TTL_S)


class Secondary:
    """A secondary server of all public zones, which *zones_for(view)* returns. It has each change
    at once, unless it is cut off; then it serves its *copies*."""

    def __init__(self, zones_for):
        self._zones_for = zones_for
        self.is_cut_off = False
        self.copies = {}

    def toggle(self):
        """Cut the server off, or let it catch up."""
        self.is_cut_off = not self.is_cut_off
        self.copies = self._zones_for(PUBLIC) if self.is_cut_off else {}

    async def ask(self, apexes):
        """Return the server's serials, as `SecondarySerials` does."""
        zones = self.copies if self.is_cut_off else self._zones_for(PUBLIC)
        return {
            apex: [ServerSerial(f"{SECONDARY}:53", serial_of(apex, zones[apex]))]
            for apex in apexes
            if apex in zones
        }
