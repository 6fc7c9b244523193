"""The network of the household: its clients, and the upstream resolver of its nodes."""

import fcntl
import socket
import ssl
import struct
from contextlib import suppress
from functools import cache, lru_cache
from ipaddress import ip_interface

import dns.edns
import dns.flags
import dns.message
import dns.rcode
import dns.rdatatype

from tests.driver.household import world
from tests.driver.household.oracle import BLOCKED
from tests.driver.servers import Server, rrset
from tests.simulator import running

UPSTREAM, RESOLVER_NAME = "203.0.113.2", "dns.example.net"
TTL_S = 86_400
Answers = dict[tuple[world.Sender, str, str], frozenset[str]]

_TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
_TLS.check_hostname, _TLS.verify_mode = False, ssl.CERT_NONE

_ADD_BRIDGE, _SET_ADDRESS, _SET_MASK, _SET_FLAGS, _SET_ARP = 0x89A0, 0x8916, 0x891C, 0x8914, 0x8955
_IS_UP, _ETHERNET, _IS_PERMANENT = 1, 1, 6
_INTERFACES = {
    b"lan": ip_interface("10.8.0.14/28"),
    b"lo:low": ip_interface("10.8.0.6/29"),
    b"lo:high": ip_interface("10.8.0.13/29"),
}
"""The two halves of the Ethernet's network are local, so that the test can send from them."""


def connect_neighbours() -> None:
    """Give the isolated machine an Ethernet, on which the kernel knows some MAC addresses."""

    def compose(address: str) -> bytes:
        return struct.pack("H2x4s8x", socket.AF_INET, socket.inet_aton(address))

    with socket.socket() as control:
        fcntl.ioctl(control, _ADD_BRIDGE, struct.pack("16s", b"lan"))
        for name, own in _INTERFACES.items():
            for request, address in (_SET_ADDRESS, own.ip), (_SET_MASK, own.netmask):
                fcntl.ioctl(control, request, struct.pack("16s24s", name, compose(str(address))))
        fcntl.ioctl(control, _SET_FLAGS, struct.pack("16sH22x", b"lan", _IS_UP))
        for address, mac in world.NEIGHBOURS.items():
            fields = compose(address), _ETHERNET, bytes.fromhex(mac.replace(":", "")), _IS_PERMANENT
            fcntl.ioctl(control, _SET_ARP, struct.pack("16sH14si16x16s", *fields, b"lan"))


class Upstream(Server):
    """A resolver, for which every name is a host or one of the aliases."""

    def answer(self, query, reply):
        name = query.question[0].name.to_text(omit_final_dot=True).lower()
        rrtype = dns.rdatatype.to_text(query.question[0].rdtype)
        reply.flags |= dns.flags.RA
        if target := world.ALIASES.get(name):
            reply.answer.append(rrset(f"{name}.", "CNAME", f"{target}.", ttl_s=TTL_S))
        if address := world.PUBLIC_ADDRESSES.get(rrtype):
            reply.answer.append(rrset(f"{target or name}.", rrtype, address, ttl_s=TTL_S))


@cache
def _queries() -> bytes:
    queries = (
        dns.message.make_query(*question, use_edns=0, id=number)
        for number, question in enumerate(world.QUESTIONS)
    )
    return b"".join(each.to_wire(prepend_length=True) for each in queries)


@lru_cache(maxsize=4096)
def _read(octets: bytes) -> frozenset[str]:
    """Return a reply in the oracle's terms."""
    reply = dns.message.from_wire(octets)
    errors = [each.code for each in reply.extended_errors()]
    if reply.rcode() == dns.rcode.NXDOMAIN and dns.edns.EDECode.BLOCKED in errors:
        return BLOCKED
    if reply.rcode() != dns.rcode.NOERROR:
        return frozenset([dns.rcode.to_text(reply.rcode())])
    return frozenset(str(each).removesuffix(".") for rrset in reply.answer for each in rrset)


class _TlsLink:
    """A TLS client that waits through the socket *link*, and so in simulated time."""

    def __init__(self, link: socket.socket, server_name: str):
        self._link, self._incoming, self._outgoing = link, ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = _TLS.wrap_bio(self._incoming, self._outgoing, server_hostname=server_name)

    def sendall(self, octets: bytes) -> None:
        self._complete(self._tls.write, octets)

    def recv(self, size_octets: int) -> bytes:
        return self._complete(self._tls.read, size_octets)

    def _complete(self, operation, argument):
        while True:
            with suppress(ssl.SSLWantReadError):
                return operation(argument)
            self._link.sendall(self._outgoing.read())
            if not self._incoming.write(self._link.recv(65_535)):
                return b""


def ask_all(sender: world.Sender, tcp_port: int, tls_port: int) -> Answers:
    """Return what *sender* gets for each question. It sends its id as part of the server name."""
    server, octets, answers = ("127.0.0.1", tls_port if sender.id else tcp_port), b"", {}
    with running.world().connect(server, 20, (sender.address, 0)) as plain:
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        link = _TlsLink(plain, f"{sender.id}.{RESOLVER_NAME}") if sender.id else plain
        link.sendall(_queries())
        while len(answers) < len(world.QUESTIONS):
            while len(octets) < (end := 2 + int.from_bytes(octets[:2])):
                received = link.recv(65_535)
                assert received, "The node has closed the connection."
                octets += received
            reply, octets = octets[2:end], octets[end:]
            answers[sender, *world.QUESTIONS[int.from_bytes(reply[:2])]] = _read(reply)
    return answers
