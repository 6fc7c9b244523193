"""A cut ends with the one above it, whatever its own servers say (CVE-2022-30698 and -30699)."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.wire.names import ROOT, parent, parse_name
from tests.examples import examples
from tests.resolver.world import Host, World, Zone, question

pytestmark = pytest.mark.usefixtures("both_paths")

ZONES = ("a.", "b.a.", "c.b.a.")
ttls_s = st.integers(0, 500)


def world_of(ttls_s: tuple[int, ...]) -> World:
    """Return nested zones, each delegated for so long and with NS records that live for a day."""
    hosts = {}
    above = "."
    for number, (apex, ttl_s) in enumerate(zip((*ZONES, ""), (*ttls_s, 0), strict=True), 1):
        text = f"www.{above.lstrip('.')} 5 A 203.0.113.{number}\n"
        if number > 1:
            text += f"{above} 86400 NS ns.{above}\nns.{above} 86400 A 192.0.2.{number}\n"
        if apex:
            text += f"{apex} {ttl_s} NS ns.{apex}\nns.{apex} {ttl_s} A 192.0.2.{number + 1}\n"
        hosts[f"192.0.2.{number}"] = Host([Zone(above, text)])
        above = apex
    return World(hosts)


@examples(150)
@given(
    st.tuples(ttls_s, ttls_s, ttls_s),
    st.lists(
        st.tuples(st.sampled_from(ZONES), st.sampled_from(["A", "NS"]), st.integers(0, 300)),
        max_size=12,
    ),
)
@pytest.mark.long
def test_no_cut_outlives_the_one_above_it(ttls_s, steps):
    world = world_of(ttls_s)
    resolver = world.resolver("192.0.2.1")
    for zone, qtype, wait_s in steps:
        asked = zone if qtype == "NS" else f"www.{zone}"
        assert world.play(resolver, question(asked, qtype)).rcode == "NOERROR"
        for name in ZONES:
            apex = parse_name(name)
            below = resolver.delegations.find(apex, world.now_s)
            above = resolver.delegations.find(parent(apex), world.now_s)
            if below is None or parent(apex) == ROOT:
                continue
            assert above is not None and below.expires_s <= above.expires_s
            servers = resolver.cache.find(apex, 2, world.now_s)
            assert servers is None or world.now_s + servers.ttl_s < below.expires_s + 1
        world.now_s += wait_s


def test_the_address_of_a_name_server_ends_with_the_delegation_that_names_it():
    world = world_of((100, 100, 100))
    resolver = world.resolver("192.0.2.1")
    for name in ("ns.a.", "www.a."):
        assert world.play(resolver, question(name)).rcode == "NOERROR"
    found = resolver.cache.find(parse_name("ns.a."), 1, world.now_s)
    assert found is not None and found.ttl_s <= 100
