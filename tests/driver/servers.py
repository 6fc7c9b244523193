"""The servers outside the cluster. They run in threads of the test, and use only dnspython."""

import socket
from contextlib import suppress
from functools import partial

import dns.flags
import dns.message
import dns.opcode
import dns.rcode
import dns.rdatatype
import dns.rrset

from tests.end_to_end import dns_client
from tests.simulator.running import world

RESEND_S, SENDS_MAX = 5, 5
"""How a primary repeats a NOTIFY that gets no reply."""
RETRY_S = 30
"""When a secondary asks again if it gets no serial."""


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


class Internet(Server):
    """A root server that is responsible for all names. Each has this server's address, so an
    answer shows where it came from. *ds* has the DS records of the cluster's zones."""

    def __init__(self, address):
        super().__init__(address)
        self.ds = {}

    def answer(self, query, reply):
        name, rrtype = query.question[0].name, dns.rdatatype.to_text(query.question[0].rdtype)
        reply.flags |= dns.flags.RA
        if rrtype == "A":
            reply.answer.append(rrset(name, "A", self.address, ttl_s=60))
        elif rrtype == "NS" and name == dns.name.root:
            reply.answer.append(rrset(name, "NS", "ns."))
            reply.additional.append(rrset("ns.", "A", self.address))
        elif rrtype == "DS" and name in self.ds:
            reply.answer.append(self.ds[name])
        else:
            reply.authority.append(soa(".", 1))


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
    """A secondary that keeps only the *serials* of its zones, and learns them only by NOTIFY.
    `find_serial(zone)` asks the cluster."""

    def __init__(self, address, find_serial):
        super().__init__(address)
        self.serials, self._find_serial, self._notified = {}, find_serial, {}
        self._has_news = world().new_event()
        world().start_thread("secondary", self._refresh)

    def answer(self, query, reply):
        zone = query.question[0].name.to_text()
        if query.opcode() == dns.opcode.NOTIFY:
            self.refresh(zone)
        elif zone in self.serials:
            reply.answer.append(soa(zone, self.serials[zone]))
        else:
            reply.set_rcode(dns.rcode.REFUSED)

    def refresh(self, zone):
        """Ask for the serial of *zone* soon."""
        self._notified[zone] = True
        self._has_news.set()

    def _refresh(self):
        failed = {}
        while True:
            self._has_news.wait(RETRY_S if failed else None)
            world().clock.sleep(0.1)
            self._has_news.clear()
            zones, failed, self._notified = failed | self._notified, {}, {}
            for zone in zones:
                if (serial := self._find_serial(zone)) is None:
                    failed[zone] = True
                else:
                    self.serials[zone] = serial
