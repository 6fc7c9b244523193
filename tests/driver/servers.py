"""The servers outside the cluster. They run in threads of the test."""

import socket
from contextlib import suppress
from functools import partial

import dns.dnssec
import dns.flags
import dns.message
import dns.opcode
import dns.rcode
import dns.rdatatype
import dns.rrset
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from dns.rdatatype import CDS

from dns_node.wire.names import ancestors
from tests.driver import signatures
from tests.driver.names import (
    BOGUS,
    BOGUS_ADDRESS,
    INWARD,
    INWARD_TARGET,
    OUTSIDE_TTL_S,
    POOL_MEMBERS,
    SIGNED,
    is_within,
)
from tests.end_to_end import dns_client
from tests.simulator.running import world

RESEND_S, SENDS_MAX = 5, 5
"""How a primary repeats a NOTIFY that gets no reply."""
RETRY_S = 30
"""When a secondary asks again if it gets no serial."""
YEARS_S = 5 * 365 * 86_400
_KEY = Ed25519PrivateKey.from_private_bytes(bytes(32))
ANCHOR = dns.dnssec.make_dnskey(_KEY.public_key(), "ED25519", 257)


def rrset(name, rrtype, *values, ttl_s=3600):
    """Return a set of records."""
    return dns.rrset.from_text(name, ttl_s, "IN", rrtype, *values)


def soa(zone, serial, refresh_s=86_400):
    """Return a SOA record that expires after a year."""
    return rrset(zone, "SOA", f"ns. h. {serial} {refresh_s} {min(refresh_s, 600)} 31536000 60")


class Server:
    """A nameserver at port 53 of *address*. It ignores all requests while it *is_down*."""

    def __init__(self, address):
        self.address, self.is_down = address, False
        self._udp = world().new_socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._udp.bind((address, 53))
        self._tcp = world().new_socket()
        self._tcp.bind((address, 53))
        self._tcp.listen(1000)
        world().start_thread(address, self._serve_udp)
        world().start_thread(address, self._accept)

    def answer(self, query, reply):
        """Fill in the *reply*."""
        raise NotImplementedError

    def _reply_to(self, octets):
        query = dns.message.from_wire(octets)
        reply = dns.message.make_response(query)
        reply.flags |= dns.flags.AA
        self.answer(query, reply)
        return reply

    def _serve_udp(self):
        while True:
            octets, client = self._udp.recvfrom(4096)
            if not self.is_down:
                self._udp.sendto(self._reply_to(octets).to_wire(), client)

    def _accept(self):
        while True:
            world().start_thread(self.address, partial(self._serve_tcp, self._tcp.accept()[0]))

    def _serve_tcp(self, link):
        with link, link.makefile("rb") as stream, suppress(ConnectionError):
            while octets := stream.read(int.from_bytes(stream.read(2))):
                if not self.is_down:
                    self._send(link, self._reply_to(octets))

    def _send(self, link, reply):
        records = reply.answer
        for start in range(0, len(records) or 1, 500):
            reply.answer = records[start : start + 500]
            link.sendall(reply.to_wire(max_size=65_535, prepend_length=True))


class Registry:
    """The parent of all public zones that have none in the cluster. It keeps their *ds* records,
    and follows CDS records only if these can be validated with them (RFC 7344 section 4.1)."""

    def __init__(self):
        self.ds = {}
        self.cached = {}
        """For each zone, the records before the last change, and when they leave all caches."""

    def poll(self, zones):
        """Read the CDS records of the public *zones*, given as {apex: {owner: {type: RRset}}}."""
        for apex, nodes in zones.items():
            if CDS not in nodes[apex] or zones.keys() & list(ancestors(apex))[1:]:
                continue
            old, new = self.ds.get(apex), frozenset(filter(any, nodes[apex][CDS].rdatas))
            if old and old != new and signatures.is_trusted_by(old, apex, nodes):
                self.cached[apex] = self.ds.pop(apex), world().clock.time() + OUTSIDE_TTL_S
            if new:
                self.ds.setdefault(apex, new)

    def visible(self, apex):
        """Return the sets of DS records that resolvers may have for *apex*."""
        old, until_s = self.cached.get(apex, (None, 0))
        return list(filter(None, [self.ds.get(apex), world().clock.time() < until_s and old]))


class Internet(Server):
    """A root server that is responsible for all names, and signs those in `SIGNED`. A name has its
    *addresses*, or else that of this server, so an answer shows where it came from. The DS records
    are those of *registry*, which reads the *public_zones()* whenever it is asked."""

    def __init__(self, address, addresses, registry, public_zones):
        super().__init__(address)
        self._addresses, self._registry, self._public_zones = addresses, registry, public_zones
        self.asked = []
        """The name in each query."""

    def answer(self, query, reply):
        name, kind = query.question[0].name.canonicalize(), query.question[0].rdtype
        self.asked.append(text := name.to_text(omit_final_dot=True))
        rrtype, values = dns.rdatatype.to_text(kind), []
        reply.flags |= dns.flags.RA
        if text == INWARD:
            rrtype, values = "CNAME", [f"{INWARD_TARGET}."]
        elif rrtype == "DS":
            self._registry.poll(self._public_zones())
            found = sorted(self._registry.ds.get(name.to_wire(), ()))
            values = [str(dns.rdata.from_wire("IN", kind, each, 0, len(each))) for each in found]
        elif (text, rrtype) == (SIGNED, "DNSKEY"):
            values = [str(ANCHOR)]
        elif (name, rrtype) == (dns.name.root, "NS"):
            values = ["ns."]
            reply.additional.append(rrset("ns.", "A", self.address))
        elif rrtype in ("A", "AAAA"):
            addresses = self._addresses.get(text, [self.address])
            values = [each for each in addresses if (":" in each) == (rrtype == "AAAA")]
        if not values:
            reply.authority.append(soa(".", 1))
            return
        reply.answer.append(records := rrset(name, rrtype, *values, ttl_s=OUTSIDE_TTL_S))
        if is_within(text, SIGNED):
            now_s, signer = int(world().clock.time()), dns.name.from_text(SIGNED)
            signature = dns.dnssec.sign(
                records, _KEY, signer, ANCHOR, now_s - YEARS_S, now_s + YEARS_S
            )
            reply.answer.append(dns.rrset.from_rdata(name, OUTSIDE_TTL_S, signature))
        if text == BOGUS:
            reply.answer[0] = rrset(name, "A", BOGUS_ADDRESS)


class Primary(Server):
    """The primary of the zones in its *catalog*. *serials* has all zones, with final dots."""

    def __init__(self, address, catalog):
        super().__init__(address)
        self.catalog, self.serials, self.refresh_s = catalog, {catalog: 1}, 86_400
        self.announced = {}
        """The serials for which a node has answered a NOTIFY, or has fetched the catalog."""

    def add_zones(self, count):
        """Have at least *count* zones; return whether there are new ones."""
        zones = (f"z{number}.{self.catalog.partition('.')[0]}.example." for number in range(count))
        new = [zone for zone in zones if zone not in self.serials]
        self.serials |= dict.fromkeys(new, 1)
        return bool(new)

    def change(self, zones, targets):
        """Raise the serials of *zones*, and notify the addresses in *targets*."""
        for zone in zones:
            self.serials[zone] += 1
        for target in targets:
            serials = {zone: self.serials[zone] for zone in zones}
            world().start_thread("notify", partial(self._notify, serials, target))

    def _notify(self, serials, target):
        waiting = dict(enumerate(serials))
        with world().new_socket(socket.AF_INET, socket.SOCK_DGRAM) as link:
            link.bind((self.address, 0))
            for _ in range(SENDS_MAX):
                for number, zone in list(waiting.items()):
                    notify = dns.message.make_query(zone, "SOA", flags=dns.flags.AA, id=number)
                    notify.set_opcode(dns.opcode.NOTIFY)
                    link.sendto(notify.to_wire(), (target, 53))
                    self._take_replies(link, waiting, serials, 0.001)
                self._take_replies(link, waiting, serials, RESEND_S)

    def _take_replies(self, link, waiting, serials, silence_s):
        """Any reply ends the attempts, even an error (RFC 1996 section 3.6)."""
        while waiting and world().await_input([link.fileno()], silence_s):
            if zone := waiting.pop(int.from_bytes(link.recv(4096)[:2]), None):
                self.announced[zone] = max(serials[zone], self.announced.get(zone, 0))

    def answer(self, query, reply):
        zone, rrtype = query.question[0].name.to_text(), query.question[0].rdtype
        if zone not in self.serials:
            reply.set_rcode(dns.rcode.REFUSED)
            return
        reply.answer.append(soa(zone, self.serials[zone], self.refresh_s))
        if rrtype in dns_client.TRANSFERS:
            reply.answer += [rrset(zone, "NS", "ns."), *self._members(zone), reply.answer[0]]

    def _members(self, zone):
        if zone == self.catalog:
            yield rrset(f"version.{zone}", "TXT", '"2"')
            for number, member in enumerate(list(self.serials)[1:]):
                self.announced.setdefault(member, 1)
                yield rrset(f"m{number}.zones.{zone}", "PTR", member)


class Secondary(Server):
    """A secondary that has the *serials* of which it was notified; `find_serial(zone)` asks the
    cluster. While it is cut off, it keeps its *copies* of the public zones."""

    def __init__(self, address, find_serial):
        super().__init__(address)
        self.serials, self._find_serial, self._notified = {}, find_serial, {}
        self.is_cut_off, self.copies = False, {}
        self._has_news = world().new_event()
        world().start_thread("secondary", self._refresh)

    def answer(self, query, reply):
        zone = query.question[0].name.to_text()
        if query.opcode() == dns.opcode.NOTIFY:
            self._notified[zone] = True
            self._has_news.set()
        elif zone in self.serials:
            reply.answer.append(soa(zone, self.serials[zone]))
        else:
            reply.set_rcode(dns.rcode.REFUSED)

    def _refresh(self):
        failed = {}
        while True:
            self._has_news.wait(RETRY_S if failed else None)
            world().clock.sleep(0.1)
            self._has_news.clear()
            zones, failed, self._notified = failed | self._notified, {}, {}
            for zone in zones:
                if self.is_cut_off or (serial := self._find_serial(zone)) is None:
                    failed[zone] = True
                else:
                    self.serials[zone] = serial


class PoolMembers:
    """The members of all pools. They accept connections at port 80, unless they are *down*."""

    def __init__(self):
        self.down, self._listeners = set(), {}
        self.follow()

    def follow(self):
        """Open or close the ports, and drop the connections that are waiting."""
        for address in self.down & self._listeners.keys():
            self._listeners.pop(address).close()
        for address in set(POOL_MEMBERS) - self.down - self._listeners.keys():
            self._listeners[address] = socket.create_server((address, 80), backlog=4000)
            self._listeners[address].setblocking(False)
        for listener in self._listeners.values():
            with suppress(BlockingIOError):
                while True:
                    listener.accept()[0].close()
