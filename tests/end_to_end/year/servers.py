"""The servers around the cluster: a secondary server, and resolvers that ask chosen servers."""

import contextlib
import itertools
import socket
import subprocess
import threading
from collections.abc import Callable
from pathlib import Path

import dns.exception
import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.rdatatype

from tests.end_to_end.dns_client import NOT_YET
from tests.end_to_end.signed_parents import SignedDomain, Unbound
from tests.end_to_end.waiting import eventually
from tests.integrations.backends.servers import Server

APEX = "z.example"
QUESTIONS = [
    ("www", "A"), ("long", "A"), ("www", "MX"), ("no{number}", "A"), ("x{number}.wild", "TXT"),
    ("sub", "DS"),
]  # fmt: skip
"""A name with a number is never cached, so its new signatures meet the keys in the cache."""


def ask_server(address: str, name: str, rrtype: str) -> dns.message.Message:
    """Return the reply of the authoritative server at *address*, with signatures."""
    query = dns.message.make_query(name, rrtype, want_dnssec=True)
    return eventually(
        lambda: dns.query.tcp(query, address, 5), 30, f"a reply from {address}", ignore=NOT_YET
    )


def serial_at(address: str) -> int | None:
    """Return the zone's serial at the server at *address*, or None if it lacks the zone."""
    answer = ask_server(address, APEX, "SOA").answer
    return next((each[0].serial for each in answer if each.rdtype == dns.rdatatype.SOA), None)


class Secondary(Server):
    """NSD at *address*, which transfers the zone from *primaries*. It runs on real time, so its
    refresh timer never fires, and only a NOTIFY brings it a change."""

    def __init__(self, folder: Path, address: str, primaries: list[str]):
        super().__init__(folder)
        self.address = address
        self.is_cut_off = False
        sources = "".join(f"  request-xfr: {each} NOKEY\n" for each in primaries)
        (folder / "conf").write_text(
            f'server:\n  ip-address: {address}\n  username: ""\n  zonesdir: ""\n  pidfile: ""\n'
            '  database: ""\n  server-count: 1\n  verbosity: 2\n  rrl-ratelimit: 0\n'
            f'  zonelistfile: "{folder}/zone.list"\n  xfrdfile: "{folder}/xfrd.state"\n'
            f'  xfrdir: "{folder}"\n  xfrd-reload-timeout: 0\n'
            "remote-control:\n  control-enable: no\n"
            f"zone:\n  name: {APEX}\n{sources}  outgoing-interface: {address}\n"
            "  allow-notify: 127.0.0.0/8 NOKEY\n"
        )

    def command(self) -> list[str]:
        return ["nsd", "-d", "-c", str(self.folder / "conf")]

    def is_up(self) -> bool:
        return serial_at(self.address) is not None

    def cut_off(self) -> None:
        """Have the namespace's firewall refuse its transfers. It still answers queries."""
        rule = f"ip saddr {self.address} tcp dport 53 reject with tcp reset"
        chain = f"chain output {{ type filter hook output priority 0; {rule}; }}"
        subprocess.run(["nft", f"table ip transfers {{ {chain}; }}"], check=True)
        self.is_cut_off = True

    def reconnect(self) -> None:
        """Let it transfer again."""
        subprocess.run(["nft", "delete table ip transfers"], check=True)
        self.is_cut_off = False


class MixingCache:
    """A cache at *address* that takes DNSKEY records from the server at `keys_from`, and all others
    from `records_from`. Any resolver mixes the servers of a zone like this, but by chance. It does
    not validate, and keeps each reply for its TTL by the clock *now_s*."""

    def __init__(self, address: str, now_s: Callable[[], float]):
        self.address, self._now_s = address, now_s
        self.keys_from = self.records_from = ""
        self._replies: dict[str, tuple[float, dns.message.Message]] = {}
        """The time of expiry and the reply, by question."""
        self._end = threading.Event()
        self._thread = threading.Thread(target=self._serve, daemon=True)

    def start(self) -> None:
        """Begin to answer queries."""
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind((self.address, 53))
        self._socket.settimeout(0.5)
        self._thread.start()

    def _serve(self) -> None:
        with self._socket:
            while not self._end.is_set():
                with contextlib.suppress(*NOT_YET):
                    octets, client = self._socket.recvfrom(4096)
                    self._socket.sendto(self._respond(dns.message.from_wire(octets)), client)

    def _respond(self, query: dns.message.Message) -> bytes:
        [question] = query.question
        until_s, reply = self._replies.get(str(question), (0.0, None))
        if reply is None or until_s <= self._now_s():
            is_for_keys = question.rdtype == dns.rdatatype.DNSKEY
            reply = dns.query.udp(query, self.keys_from if is_for_keys else self.records_from, 3)
            ttl_s = min((rrset.ttl for rrset in reply.answer or reply.authority), default=0)
            self._replies[str(question)] = self._now_s() + ttl_s, reply
        reply.id = query.id
        return reply.to_wire()

    def flush(self) -> None:
        """Empty the cache."""
        self._replies = {}

    def stop(self) -> None:
        """Stop answering."""
        self._end.set()
        if self._thread.is_alive():
            self._thread.join()


class Resolver(Unbound):
    """Unbound, which validates from the *root* down, but asks only the server at *address* about
    the zone. With a choice of servers, it would hide one that fails."""

    def __init__(self, folder: Path, root: SignedDomain, clock: dict[str, str], address: str):
        strict = (
            "server:\n  aggressive-nsec: no\n  val-sig-skew-min: 0\n  val-sig-skew-max: 0\n"
            "  infra-cache-min-rtt: 1000\n  ede: yes\n"
            f"stub-zone:\n  name: {APEX}\n  stub-addr: {address}\n"
        )
        super().__init__(folder, root, clock, strict)
        self._numbers = itertools.count()

    def resolve(self, name: str, rrtype: str) -> dns.message.Message:
        """Return its reply to one question."""
        query = dns.message.make_query(name, rrtype, want_dnssec=True)
        return eventually(
            lambda: dns.query.udp(query, "127.0.0.1", 3, self.port),
            60, f"an answer for {name}", ignore=(dns.exception.Timeout,),
        )  # fmt: skip

    def find_failures(self) -> list[str]:
        """Ask all `QUESTIONS`, and describe each answer that was not validated."""
        failures = []
        for pattern, rrtype in QUESTIONS:
            name = f"{pattern.format(number=next(self._numbers))}.{APEX}"
            reply = self.resolve(name, rrtype)
            if not reply.flags & dns.flags.AD:
                reasons = " ".join(option.to_text() for option in reply.options)
                failures.append(f"{name} {rrtype}: {dns.rcode.to_text(reply.rcode())} {reasons}")
        return failures
