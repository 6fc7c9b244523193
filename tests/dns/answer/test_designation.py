"""How clients find the encrypted addresses of their resolver (RFC 9462)."""

import dns.message
import dns.rdatatype

from dns_node.dns.answer.access import ANYONE
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.decisions import Recurse, Reply
from dns_node.dns.answer.designation import build_designation
from dns_node.dns.answer.settings import AnswerSettings
from tests.dns.answer.test_recurse import INSIDE, OUTSIDE, SETTINGS, ask, header

TLS, HTTPS = [("192.0.2.1", 853), ("2001:db8::1", 853)], [("0.0.0.0", 443)]
DESIGNATING = AnswerSettings(
    recursion=SETTINGS.recursion,
    designated=build_designation("dns.example", {"tls": TLS, "https": HTTPS}),
)


def asked(client=INSIDE, settings=DESIGNATING, qtype="SVCB"):
    return ask("_dns.resolver.arpa.", qtype, client, settings=settings)


def test_rfc9462_4_clients_that_may_use_the_resolver_are_told_where_it_is():
    found = asked()
    assert isinstance(found, Reply)
    (rrset,) = dns.message.from_wire(found.octets).answer
    assert rrset.rdtype == dns.rdatatype.SVCB
    assert [record.to_text() for record in rrset] == [
        '1 dns.example. alpn="dot" port="853" ipv4hint="192.0.2.1" ipv6hint="2001:db8::1"',
        '2 dns.example. alpn="h2" port="443" dohpath="/dns-query{?dns}"',
    ]


def test_others_are_not_told_and_without_a_name_the_answer_is_that_of_the_special_names():
    refused = asked(OUTSIDE)
    assert isinstance(refused, Reply) and not dns.message.from_wire(refused.octets).answer
    assert isinstance(asked(settings=SETTINGS), Recurse)
    assert isinstance(asked(qtype="A"), Recurse)
    assert build_designation(None, {"tls": TLS, "https": HTTPS}) is None


def reply_to(client, name="dns.elsewhere", **ports):
    settings = AnswerSettings(recursion=ANYONE, designated=build_designation(name, ports))
    reply = dns.message.from_wire(asked(client, settings).octets)
    assert reply.rcode() == 0
    return reply


def addresses_in(reply):
    return sorted(record.address for rrset in reply.additional for record in rrset)


def test_loopback_listeners_are_listed_only_for_clients_on_the_machine():
    ports = {"tls": [("127.0.0.1", 853), *TLS], "https": [("::1", 443)]}
    remote, local = reply_to(INSIDE, **ports), reply_to(Client("127.0.0.1", 4000), **ports)
    assert [record.to_text() for record in remote.answer[0]] == [
        '1 dns.elsewhere. alpn="dot" port="853" ipv4hint="192.0.2.1" ipv6hint="2001:db8::1"'
    ]
    assert addresses_in(remote) == ["192.0.2.1", "2001:db8::1"]
    assert len(local.answer[0]) == 2
    assert addresses_in(local) == ["127.0.0.1", "192.0.2.1", "2001:db8::1", "::1"]
    assert not reply_to(INSIDE, tls=[("127.0.0.1", 853)]).answer


def test_rfc9462_4_the_addresses_of_a_name_in_our_zones_are_those_of_the_zone():
    own = [header("web.example.", rrtype).answer for rrtype in ("A", "AAAA")]
    assert own[0] and reply_to(INSIDE, "web.example", https=HTTPS).additional == own[0] + own[1]
