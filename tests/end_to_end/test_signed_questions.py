"""A real node answers a question with TSIG like any other, and signs the reply (RFC 8945)."""

import socket
import ssl
from collections.abc import Iterator
from http.client import HTTPSConnection
from typing import Any

import dns.edns
import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.tsig
import pytest

from dns_node.dns.answer.padding import BLOCK_OCTETS
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.primaries import SECRET
from tests.end_to_end.waiting import eventually
from tests.resolver.pipeline.upstream import Upstream
from tests.transports.quic_client import QuicClient
from tests.transports.worker_process import framed, receive_messages

KEY = dns.tsig.Key(f"DHCP_Key.{'k' * 63}.example.", SECRET)
STRANGER, LIMITED = "127.0.1.1", "127.0.2.1"
ZONE = f"""$ORIGIN example.com.
@ 60 SOA ns h 1 1 1 1 1
@ 60 NS ns
www 60 A 192.0.2.7
out 60 CNAME www.elsewhere.test-zone.
text 60 TXT {"x" * 200} {"y" * 200}
"""
TRANSPORTS = ["udp", "tcp", "tls", "https", "quic"]


class Asking:
    """One node that has the key, and resolves by *upstream*."""

    def __init__(self, cluster: Cluster, upstream: Upstream, tls: int, https: int):
        self.cluster, self.upstream = cluster, upstream
        self.ports = {"udp": cluster.ports[0], "tcp": cluster.ports[0], "tls": tls, "https": https}
        self.ports["quic"] = tls

    def context(self, *protocols: str) -> ssl.SSLContext:
        """Return TLS settings that trust the node."""
        context = ssl.create_default_context(cafile=self.cluster.data_dir(0) / "https.pem")
        context.set_alpn_protocols(protocols)
        return context

    def send(
        self, octets: bytes, transport: str, source: str = "127.0.0.1", context: Any = None
    ) -> bytes:
        """Return the first message that answers *octets*."""
        place = "127.0.0.1", self.ports[transport]
        if transport == "https":
            http = HTTPSConnection(*place, timeout=20, context=self.context("http/1.1"))
            http.request("POST", "/dns-query", octets, {"Content-Type": "application/dns-message"})
            reply = http.getresponse().read()
            http.close()
            return reply
        if transport == "quic":
            with QuicClient(place[1]) as quic:
                return quic.connect().reply(quic.begin(framed(octets)))
        if transport == "udp":
            with socket.socket(type=socket.SOCK_DGRAM) as client:
                client.bind((source, 0))
                client.settimeout(20)
                client.sendto(octets, place)
                return client.recv(65_535)
        stream = socket.create_connection(place, 20, (source, 0))
        if transport == "tls":
            stream = (context or self.context("dot")).wrap_socket(stream, server_hostname=place[0])
        with stream:
            stream.sendall(framed(octets))
            return receive_messages(stream, 1)[0]

    def ask(self, query: dns.message.Message, *how: Any) -> dns.message.Message:
        """Sign *query*; return the reply, whose signature is good."""
        query.use_tsig(KEY)
        self.octets = self.send(query.to_wire(), *how)
        reply = dns.message.from_wire(self.octets, KEY, query.mac)
        assert reply.had_tsig and query.is_response(reply)
        return reply


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Asking]:
    """The node."""
    folder, (tls, https) = tmp_path_factory.mktemp("signed"), free_ports(2)
    (folder / "zone").write_text(ZONE)
    with Upstream() as upstream:
        settings = {
            "access": {"recursion": ["127.0.0.1"], "query": ["127.0.0.1", LIMITED]},
            "rate_limit": {"exempt": ["127.0.0.1"], "answers_per_s": 1, "slip": 1},
            "transfers": {"notify_ns": False},
            "recursion": {
                "mode": "forwarding", "upstreams": [f"127.0.0.1:{upstream.port}"],
                "validation": False, "fallback": False,
            },
        }  # fmt: skip
        served = {0: {"tls_loc": f"127.0.0.1:{tls}", "https_loc": f"127.0.0.1:{https}"}}
        served[0]["quic_loc"] = served[0]["tls_loc"]
        cluster = Cluster(folder / "node", 1, settings=settings, node_settings=served)
        try:
            cluster.start(0, zones=[folder / "zone"])
            cluster.wait_ready(0)
            secret = f"hmac-sha256:{SECRET}"
            cluster.done_with_keys(0, "ACCOUNT", str(KEY.name), "tsig", secret, "allow transfer")
            asking, query = Asking(cluster, upstream, tls, https), question("www.example.com")
            not_yet = OSError, dns.tsig.PeerError
            eventually(lambda: asking.ask(query, "tls").answer, 60, "the key", ignore=not_yet)
            yield asking
        finally:
            cluster.stop()


def question(name: str, rrtype: str = "A", **options: Any) -> dns.message.Message:
    """Return a query, with the ID that QUIC needs."""
    return dns.message.make_query(name, rrtype, id=0, **options)


@pytest.mark.parametrize("transport", TRANSPORTS)
@pytest.mark.parametrize(
    ("name", "rrsets"),
    [("www.example.com", 1), ("out.example.com", 2), ("a.test-zone", 1), ("a.onion", 0)],
    ids=["own", "alias", "resolved", "policy"],
)
def test_the_answer_is_that_to_an_unsigned_question(
    node: Asking, transport: str, name: str, rrsets: int
) -> None:
    signed = node.ask(question(name), transport)
    plain = dns.message.from_wire(node.send(question(name).to_wire(), transport))
    assert (signed.flags, signed.answer) == (plain.flags, plain.answer)
    assert len(signed.answer) == rrsets


def test_a_reply_that_fits_only_without_its_signature_is_truncated(node: Asking) -> None:
    query = question("text.example.com", "TXT")
    assert dns.message.from_wire(node.send(query.to_wire(), "udp")).answer
    reply = node.ask(query, "udp")
    assert reply.flags & dns.flags.TC and reply.question and len(node.octets) <= 512
    assert node.ask(query, "tcp").answer
    assert node.ask(question("text.example.com", "TXT", use_edns=0), "udp").answer


def test_a_reply_is_padded_with_its_signature(node: Asking) -> None:
    padding = dns.edns.GenericOption(dns.edns.PADDING, bytes(8))
    node.ask(question("www.example.com", use_edns=0, options=[padding]), "tls")
    assert len(node.octets) == BLOCK_OCTETS


def test_errors_and_limited_replies_are_signed(node: Asking) -> None:
    assert node.ask(question("www.example.com"), "udp", STRANGER).rcode() == dns.rcode.REFUSED
    assert node.ask(question("example.com", "AXFR"), "tcp", STRANGER).rcode() == dns.rcode.REFUSED
    assert node.ask(question("a.test-zone"), "tcp", LIMITED).rcode() == dns.rcode.REFUSED
    assert node.ask(question("www.example.com", use_edns=1), "udp").rcode() == dns.rcode.BADVERS
    query = question("www.example.com")
    eventually(lambda: node.ask(query, "udp", LIMITED).flags & dns.flags.TC, 20, "the limit", 0)


@pytest.mark.parametrize("transport", TRANSPORTS)
def test_nothing_is_resolved_for_a_wrong_signature(node: Asking, transport: str) -> None:
    query = question("forged.test-zone")
    query.use_tsig(dns.tsig.Key(KEY.name, b"another secret"))
    reply = dns.message.from_wire(node.send(query.to_wire(), transport), keyring=False)
    assert (reply.rcode(), reply.tsig[0].error) == (dns.rcode.NOTAUTH, dns.rcode.BADSIG)
    assert "forged" not in str(node.upstream.asked)


def test_rfc9103_7_a_transfer_over_tls_needs_version_1_3_and_the_alpn(node: Asking) -> None:
    old = node.context("dot")
    old.maximum_version = ssl.TLSVersion.TLSv1_2
    assert node.ask(question("example.com", "AXFR"), "tls").answer
    for context in (old, node.context()):
        how = "tls", "127.0.0.1", context
        assert node.ask(question("example.com", "AXFR"), *how).rcode() == dns.rcode.REFUSED
        assert node.ask(question("example.com", "SOA"), *how).answer


def test_a_transfer_over_quic_is_refused(node: Asking) -> None:
    assert node.ask(question("example.com", "AXFR"), "quic").rcode() == dns.rcode.REFUSED
