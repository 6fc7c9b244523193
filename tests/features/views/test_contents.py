"""The differences that follow from a whole zone as the contents of a view."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.differences import merge
from dns_node.features.views.contents import compare_view
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import parse_rdata
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import ALIAS, CNAME, NS, SOA, TXT, A

APEX, WWW = parse_name("example.com"), parse_name("www.example.com")
NAMES = [WWW, parse_name("a.example.com"), parse_name("b.example.com")]


def node(**texts):
    types = {"a": A, "txt": TXT, "cname": CNAME, "ns": NS, "soa": SOA, "alias": ALIAS}
    found = {types[name]: text for name, text in texts.items()}
    return {t: RRset(t, 60, (parse_rdata(t, text),)) for t, text in found.items()}


TOP = node(soa="ns.example.net. me.example.net. 1 2 3 4 5", ns="ns.example.net.")
NODES = [
    node(a="192.0.2.1"), node(a="10.0.0.1"), node(a="192.0.2.1", txt="x"), node(txt="y"),
    node(cname="example.net."),
]  # fmt: skip
zones = st.dictionaries(st.sampled_from(NAMES), st.sampled_from(NODES)).map(
    lambda nodes: {APEX: TOP, **nodes}
)


def after(base, wanted, own):
    """Return the differences *own* once the view is *wanted*."""
    put = compare_view(APEX, "office", base.items(), wanted, own)
    assert not put.validation_error()
    found = {owner: dict(each) for owner, each in own.items()}
    for owner, rrtype, rrset in put.rrsets:
        found.setdefault(owner, {})[rrtype] = rrset
    found = {owner: {t: r for t, r in each.items() if r} for owner, each in found.items()}
    return {owner: each for owner, each in found.items() if each}


@given(zones, zones, zones, zones)
def test_the_view_has_exactly_what_is_wanted_whatever_it_had(old_base, old, base, wanted):
    own = after(base, wanted, after(old_base, old, {}))
    seen = {owner: merge(base.get(owner, {}), own.get(owner, {})) for owner in (*base, *own)}
    assert {owner: each for owner, each in seen.items() if each} == wanted
    assert not compare_view(APEX, "office", base.items(), wanted, own).rrsets


@given(zones, zones)
def test_a_view_that_is_made_like_the_base_zone_has_no_differences(base, old):
    assert after(base, base, after(base, old, {})) == {}


def test_another_soa_and_missing_name_servers_make_no_difference():
    wanted = {APEX: node(soa="ns.example.org. me.example.net. 9 2 3 4 5")}
    assert after({APEX: TOP}, wanted, {}) == {}


def test_an_alias_is_taken_only_if_the_base_zone_has_it():
    zone = {APEX: TOP, WWW: node(alias="example.net.")}
    assert after(zone, zone, {}) == {}
    with pytest.raises(InputError):
        after({APEX: TOP}, zone, {})
