"""DNS64 for our own zones and for reverse names (RFC 6147)."""

import ipaddress

import dns.flags
import dns.message
import dns.rcode
import msgspec
import pytest

from dns_node.config.worker_settings import WorkerSettings
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.decisions import Recurse
from dns_node.dns.answer.respond import respond
from dns_node.dns.answer.sections import ANSWER
from dns_node.dns.answer.settings import answer_settings
from tests.dns.answer.ask import is_aa, lines
from tests.dns.answer.dict_view import view_of, wire
from tests.dns.answer.test_dnssec import signed
from tests.model.native import twin

INSIDE, OUTSIDE = Client("192.0.2.53", 4000), Client("198.51.100.53", 4000)
RD, CD = dns.flags.RD, dns.flags.CD
APEX = "@ SOA ns.example. host.example. 1 2 3 4 300\n@ NS ns.example.\n"


def reverse(address):
    return ipaddress.ip_address(address).reverse_pointer + "."


VIEW = view_of(
    example=APEX
    + f"""
old     A     192.0.2.33
short   20 A  192.0.2.34
both    A     192.0.2.35
both    AAAA  2001:db8::35
mapped  A     192.0.2.36
mapped  900 AAAA ::ffff:192.0.2.36
mixed   AAAA  ::ffff:192.0.2.37
mixed   AAAA  2001:db8::37
useless AAAA  ::ffff:192.0.2.38
private A     10.0.0.1
text    TXT   "t"
alias   CNAME old
*.any   A     192.0.2.39
moved   DNAME any
loop    CNAME loop
away    CNAME www.elsewhere.
back    CNAME {reverse("2001:db8:64::192.0.2.33")}
""",
    secure=signed(APEX + "@ NSEC old NS SOA RRSIG NSEC\nold A 192.0.2.40\nold NSEC @ A RRSIG NSEC"),
    **{
        "2.0.192.in-addr.arpa": APEX + "33 PTR old.example.",
        "8.b.d.0.1.0.0.2.ip6.arpa": APEX + f"{reverse('2001:db8:64::192.0.2.1')} PTR gate.example.",
    },
)


def settings_with(*prefixes):
    given = {
        "access": {"recursion": ["192.0.2.0/24"]},
        "recursion": {"policy": {"dns64": prefixes}},
    }
    return answer_settings(msgspec.convert(given, WorkerSettings))


SETTINGS = settings_with("2001:db8:64::/96")


def ask(qname, qtype="AAAA", client=INSIDE, flags=RD, settings=SETTINGS, is_do=False):
    """Return the reply, or what is left to resolve; the native core answers alike or not at all."""
    query = dns.message.make_query(qname, qtype, flags=flags, want_dnssec=is_do).to_wire()
    found = respond(query, VIEW, client, 0.0, settings)
    if (core := twin(VIEW)) is not None:
        assert core.respond(query, client, 0.0, settings) in (getattr(found, "octets", 0), False)
    return found if isinstance(found, Recurse) else dns.message.from_wire(found.octets)


def unchanged(*arguments, **options):
    """Say whether the reply is that of a node without DNS64."""
    reply, plain = ask(*arguments, **options), ask(*arguments, **options, settings=settings_with())
    reply.id = plain.id
    return reply == plain


@pytest.mark.parametrize(
    ("qname", "expected"),
    [
        ("old", ["old.example. 300 AAAA 2001:db8:64::c000:221"]),
        ("short", ["short.example. 20 AAAA 2001:db8:64::c000:222"]),
        ("mapped", ["mapped.example. 900 AAAA 2001:db8:64::c000:224"]),
        ("mixed", ["mixed.example. 3600 AAAA 2001:db8::37"]),
        ("x.any", ["x.any.example. 300 AAAA 2001:db8:64::c000:227"]),
        ("alias", ["alias.example. 3600 CNAME old.example.",
                   "old.example. 300 AAAA 2001:db8:64::c000:221"]),
        ("x.moved", ["moved.example. 3600 DNAME any.example.",
                     "x.any.example. 300 AAAA 2001:db8:64::c000:227",
                     "x.moved.example. 3600 CNAME x.any.example."]),
    ],
)  # fmt: skip
def test_rfc6147_5_1_an_own_name_with_ipv4_alone_gets_an_ipv6_address(qname, expected):
    reply = ask(f"{qname}.example.")
    assert lines(reply.answer) == expected
    assert is_aa(reply) and not reply.authority


@pytest.mark.parametrize("qname", ["both", "text", "any", "absent", "loop"])
def test_rfc6147_5_1_other_answers_stay_as_they_are(qname):
    assert unchanged(f"{qname}.example.")


def test_rfc6147_5_1_4_a_name_with_only_mapped_addresses_has_none():
    reply = ask("useless.example.")
    assert (reply.rcode(), reply.answer) == (dns.rcode.NOERROR, [])
    assert lines(reply.authority) == lines(ask("text.example.").authority)


@pytest.mark.parametrize("how", [{"client": OUTSIDE}, {"flags": 0}])
@pytest.mark.parametrize(
    "asked",
    [("old.example.",), ("mixed.example.",), (reverse("2001:db8:64::192.0.2.33"), "PTR")],
)
def test_a_client_that_asks_us_as_an_authority_gets_the_records_as_they_are(asked, how):
    assert unchanged(*asked, **how)


def test_rfc6147_5_5_a_client_that_may_validate_gets_what_it_can_validate():
    assert unchanged("old.secure.", is_do=True)
    assert unchanged("old.example.", is_do=True, flags=RD | CD)
    assert ask("old.secure.").answer
    assert ask("old.secure.", flags=RD | CD).answer
    assert ask("old.example.", is_do=True).answer


def test_rfc6052_3_1_the_well_known_prefix_is_for_public_addresses():
    settings = settings_with("64:ff9b::/96", "2001:db8:64::/96")
    assert len(lines(ask("old.example.", settings=settings).answer)) == 2
    found = ask("private.example.", settings=settings)
    assert lines(found.answer) == ["private.example. 300 AAAA 2001:db8:64::a00:1"]


def test_an_alias_out_of_our_zones_is_left_to_the_resolver():
    assert ask("away.example.").name == wire("www.elsewhere.")


@pytest.mark.parametrize("prefix", ["2001:db8:64::", "64:ff9b::"], ids=["in ours", "outside"])
def test_rfc6147_5_3_1_the_reverse_name_is_an_alias_of_that_of_the_ipv4_address(prefix):
    settings, name = settings_with(f"{prefix}/96"), reverse(f"{prefix}192.0.2.33")
    assert set(lines(ask(name, "PTR", settings=settings).answer)) == {
        f"{name} 600 CNAME 33.2.0.192.in-addr.arpa.",
        "33.2.0.192.in-addr.arpa. 3600 PTR old.example.",
    }
    absent = ask(reverse(f"{prefix}192.0.2.99"), "PTR", settings=settings)
    assert (absent.rcode(), len(absent.answer)) == (dns.rcode.NXDOMAIN, 1)
    onward = ask(reverse(f"{prefix}198.51.100.7"), "PTR", settings=settings)
    assert onward.name == wire("7.100.51.198.in-addr.arpa.")
    assert [entry.rrset.rdatas for entry in onward.local.entries[ANSWER]] == [(onward.name,)]


def test_an_alias_to_such_a_reverse_name_is_followed():
    assert [str(rrset[0]) for rrset in ask("back.example.", "PTR").answer][1:] == [
        "33.2.0.192.in-addr.arpa.",
        "old.example.",
    ]


@pytest.mark.parametrize(
    "name",
    [
        reverse("2001:db8:64::192.0.2.1"),  # has a PTR of its own
        reverse("2001:db8::1"),
        reverse("2001:db8:64::192.0.2.33")[2:],
        "x" + reverse("2001:db8:64::192.0.2.33")[1:],
    ],
)
def test_other_reverse_names_stay_as_they_are(name):
    assert unchanged(name, "PTR")


@pytest.mark.needs("native")
@pytest.mark.parametrize(
    ("qname", "client", "settings"),
    [("both", INSIDE, SETTINGS), ("old", OUTSIDE, SETTINGS), ("old", INSIDE, settings_with())],
)
def test_the_native_core_answers_by_itself_where_nothing_is_synthesized(qname, client, settings):
    query = dns.message.make_query(f"{qname}.example.", "AAAA").to_wire()
    assert twin(VIEW).respond(query, client, 0.0, settings)
