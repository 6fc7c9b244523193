"""Two servers are asked the same, and every difference is named."""

import dns.flags
import dns.message
import dns.rrset
import pytest

from dns_node.config.address import Address
from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.master_file import read_master_file
from dns_node.dns.zone.pool import Pool, PoolMember
from dns_node.integrations.importing.other_server import find_members
from dns_node.integrations.importing.verify import answers
from dns_node.integrations.importing.verify.comparison import compare, questions_about
from dns_node.integrations.importing.verify.local_clients import Client
from dns_node.wire.names import name_text, parse_name
from tests.cli.query.servers import serve
from tests.end_to_end.ports import free_ports
from tests.worlds import WORLD

ZONE = """$ORIGIN example.com.
@ 60 SOA ns h 1 1 1 1 1
@ 60 NS ns
ns 60 A 192.0.2.1
ns 60 A 192.0.2.2
big 60 TXT "long"
sub 60 NS ns.elsewhere.test.
"""
NODES = read_master_file("zone", ZONE).nodes


def server_of(text, *, drops_first=0):
    """Return a server of the records in *text*, which refers to sub.example.com, sends long answers
    over TCP only, and drops the first queries."""
    zone = {
        (name_text(owner), rrset.rrtype): (owner, rrset)
        for owner, node in read_master_file("zone", text, is_evaluated=False).nodes.items()
        for rrset in node.values()
    }
    left = [drops_first]

    def answer(octets, transport):
        query = dns.message.from_wire(octets)
        if transport == "udp" and left[0]:
            left[0] -= 1
            return []
        reply = dns.message.make_response(query)
        asked = query.question[0]
        found = zone.get((asked.name.to_text(), int(asked.rdtype)))
        if asked.name.to_text().startswith("big") and transport == "udp":
            reply.flags |= dns.flags.TC
        elif found:
            owner, rrset = found
            section = reply.authority if name_text(owner).startswith("sub") else reply.answer
            section.append(dns.rrset.from_rdata_list(asked.name, rrset.ttl_s, [
                dns.rdata.from_wire(1, rrset.rrtype, rdata, 0, len(rdata))
                for rdata in reversed(rrset.rdatas)
            ]))  # fmt: skip
        return [reply.to_wire()]

    return answer


def differences(here, pool=(), **options):
    pools = {parse_name("ns.example.com"): Pool(tuple(map(PoolMember, pool)))} if pool else {}
    with serve(server_of(ZONE)) as old, serve(server_of(here, **options)) as new:
        places = Address("127.0.0.1", old), Address("127.0.0.1", new)
        return list(compare(*places, list(questions_about(NODES)), Client(), pools, WORLD))


def test_equal_answers_are_equal_in_any_order_over_udp_and_tcp_and_after_a_loss(monkeypatch):
    monkeypatch.setattr(answers, "TRY_S", 0.3)
    assert differences(ZONE, drops_first=3) == []


@pytest.mark.parametrize(("old", "new", "line"), [
    ("ns 60 A 192.0.2.2", "ns 60 A 192.0.2.3",
     "ns.example.com. A: there 60 A 192.0.2.2, here 60 A 192.0.2.3"),
    ("big 60", "big 61", 'big.example.com. TXT: there 60 TXT "long", here 61 TXT "long"'),
    ("ns.elsewhere", "ns.other", "sub.example.com. NS: there 60 NS ns.elsewhere.test., here 60 NS "
     "ns.other.test."),
    ('big 60 TXT "long"', "", 'big.example.com. TXT: there 60 TXT "long", here nothing'),
])  # fmt: skip
def test_a_difference_is_named_with_both_answers(old, new, line):
    assert differences(ZONE.replace(old, new)) == [line]


@pytest.mark.parametrize(("soa", "count"), [("2 1", 0), ("4000000000 1", 1), ("2 7", 1)])
def test_only_a_later_serial_may_differ_in_the_soa(soa, count):
    assert len(differences(ZONE.replace("ns h 1 1", f"ns h {soa}"))) == count


@pytest.mark.parametrize(("address", "count"), [("192.0.2.3", 0), ("192.0.2.4", 1)])
def test_a_pool_may_answer_with_any_of_its_members(address, count):
    pool = "192.0.2.1", "192.0.2.2", "192.0.2.3"
    assert len(differences(ZONE.replace("192.0.2.2", address), pool)) == count


def test_a_server_that_is_not_there_is_an_error():
    (port,) = free_ports(1)
    with pytest.raises(InputError, match=f"127.0.0.1:{port}"):
        place = Address("127.0.0.1", port)
        list(compare(place, place, list(questions_about(NODES)), Client(), {}, WORLD))


def test_a_server_that_sends_only_errors_without_a_question_is_an_error():
    def refuse(octets, transport):
        return [octets[:2] + b"\x80\x05" + bytes(8)]

    with serve(refuse) as port, pytest.raises(InputError, match=f"127.0.0.1:{port}"):
        place = Address("127.0.0.1", port)
        list(compare(place, place, list(questions_about(NODES)), Client(), {}, WORLD))


def test_a_catalog_zone_lists_its_members():
    text = """$ORIGIN cat.test.
@ 60 SOA . . 1 1 1 1 1
@ 60 NS invalid.
version 60 TXT "2"
a.zones 60 PTR Example.COM.
group.a.zones 60 TXT "no member"
b.zones 60 PTR example.org.
c.ext.zones 60 PTR no.member.test.
"""
    apex = parse_name("cat.test")
    nodes = read_master_file("catalog", text).nodes
    assert list(map(name_text, find_members(apex, nodes))) == ["example.com.", "example.org."]
    with pytest.raises(InputError, match="catalog zone"):
        find_members(parse_name("example.com"), NODES)
