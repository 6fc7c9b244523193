"""What a reply says about a server that is tried."""

import dns.edns
import dns.flags
import dns.message
import dns.rcode
import pytest

from dns_node.resolver.pipeline.server_trial import REAL_NAME, Candidate, evaluate
from dns_node.resolver.question import Failed, Fault, Replied, Server
from dns_node.wire.names import ROOT, parse_name
from dns_node.wire.transport import TLS, UDP

SERVER, CORP = Server("192.0.2.1"), parse_name("corp.example")


@pytest.mark.parametrize(
    ("candidate", "flags", "rcode", "works"),
    [
        (Candidate(SERVER, UDP), "RA", "NOERROR", True),
        (Candidate(SERVER, UDP), "", "NOERROR", False),
        (Candidate(SERVER, UDP), "RA", "REFUSED", False),
        (Candidate(SERVER, UDP, needs_signatures=True), "RA", "NOERROR", False),
        (Candidate(SERVER, UDP, CORP), "AA", "NXDOMAIN", True),
        (Candidate(SERVER, UDP, CORP, is_stub=True), "AA", "NOERROR", True),
        (Candidate(SERVER, UDP, CORP, is_stub=True), "RA", "NOERROR", False),
    ],
)
def test_a_server_works_only_if_it_can_do_its_job(candidate, flags, rcode, works):
    reply = dns.message.make_query("corp.example", "SOA", flags=dns.flags.from_text(f"QR {flags}"))
    reply.set_rcode(dns.rcode.from_text(rcode))
    assert (
        evaluate(candidate, candidate.questions[-1], Replied(0, reply.to_wire(), 0.01))[0] == works
    )


@pytest.mark.parametrize("is_route", [False, True])
def test_dnsmasq_without_upstreams_can_serve_only_a_route(is_route):
    reply = dns.message.make_query(".", "SOA", flags=dns.flags.QR)
    reply.use_edns(0, options=[dns.edns.EDEOption(dns.edns.EDECode.NOT_READY)])
    reply.set_rcode(dns.rcode.REFUSED)
    candidate = Candidate(SERVER, UDP, is_route=is_route)
    assert evaluate(candidate, REAL_NAME, Replied(0, reply.to_wire(), 0.01))[0] == is_route


@pytest.mark.parametrize("fault", [Fault.TLS_ERROR, Fault.BAD_CERTIFICATE])
def test_the_text_of_openssl_is_not_passed_on(fault):
    failed = Failed(0, False, "ssl routines", fault=fault)
    works, text = evaluate(Candidate(SERVER, TLS), REAL_NAME, failed)
    assert not works
    assert "routines" not in text


def test_a_resolver_is_asked_about_the_root_zone_only_if_validation_needs_it():
    assert all(each.qname != ROOT for each in Candidate(SERVER, UDP).questions)


@pytest.mark.parametrize(("rcode", "code"), [("REFUSED", 18), ("SERVFAIL", 22), ("NXDOMAIN", 16)])
def test_the_reason_of_a_refusing_server_is_quoted(rcode, code):
    reply = dns.message.make_query("example.com", "A", flags=dns.flags.QR | dns.flags.RA)
    reply.use_edns(0, options=[dns.edns.EDEOption(code, "not in this country")])
    reply.set_rcode(dns.rcode.from_text(rcode))
    works, text = evaluate(Candidate(SERVER, UDP), REAL_NAME, Replied(0, reply.to_wire(), 0.01))
    assert not works and str(code) in text and "not in this country" in text
