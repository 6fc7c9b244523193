"""Views, private zones and pools: the native core against the definition, octet for octet."""

from random import Random
from typing import Any

import dns.message
import dns.rcode
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from dns_node.config.views_section import ViewSection
from dns_node.config.worker_settings import Access, WorkerSettings
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.decisions import Recurse
from dns_node.dns.answer.respond import respond
from dns_node.dns.answer.settings import answer_settings
from dns_node.dns.zone.overlay import NO_NAME
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.wire.codes import SERVFAIL
from dns_node.wire.names import name_text
from dns_node.wire.transport import TCP, UDP
from tests.dns.answer.dict_view import wire, zone_from_text
from tests.dns.answer.geo_files import geo_in
from tests.examples import examples
from tests.model.layered_zones import LayeredZone, all_names, with_overlays
from tests.model.test_native_respond import NOW_S, stores
from tests.model.zones_and_queries import a_query, some_zones

pytestmark = pytest.mark.needs("native")

NETWORKS = {"lab": "10.1.0.0/16", "office": "10.0.0.0/8", "guests": "192.168.0.0/16"}
ADDRESSES = ["10.1.0.1", "10.2.0.1", "10.3.0.1", "192.168.0.1", "192.0.2.1", "198.51.100.1",
             "198.51.100.129", "203.0.113.1", "2001:db8:1::1"]  # fmt: skip


@pytest.fixture(scope="module")
def geo(tmp_path_factory):
    """A database that knows where some of `ADDRESSES` are."""
    return geo_in(tmp_path_factory.mktemp("geo"))


def settings_with(private, geo, round_robin=False):
    """Return settings in which each view has the *private* zones that are listed for it."""
    views = tuple(
        ViewSection(name=name, networks=(network,), zones=tuple(private.get(name, ())))
        for name, network in NETWORKS.items()
    )
    access = Access(recursion=("10.3.0.1",))
    config = WorkerSettings(views=views, access=access, round_robin=round_robin)
    return answer_settings(config, find_place=geo.find_place)


def ask_around(random, geo, queries, round_robin=False):
    """Compare *queries* queries about zones that are made by chance."""
    zones = [with_overlays(random, zone) for zone in some_zones(random)]
    apexes = [name_text(zone.apex) for zone in zones]
    private = {name: [a for a in apexes if not random.randrange(8)] for name in NETWORKS}
    known = settings_with(private, geo, round_robin)
    asked = [all_names(zone) for zone in zones]
    pools = [(zone.apex, owner) for zone in zones for owner in zone.overlays[POOLS]]
    with stores(*zones) as (view, core):
        core.use_geo(geo.path)
        for _ in range(queries):
            port, transport = random.randrange(1, 65536), random.choice([UDP, TCP])
            client = Client(random.choice(ADDRESSES), port, transport)
            is_for_pool = pools and not random.randrange(4)
            query = a_pool_query(random, pools) if is_for_pool else a_query(random, asked)
            expected = respond(query, view, client, NOW_S, known)
            reply = core.respond(query, client, NOW_S, known)
            if reply is False:
                # The definition alone says that the hashes of two names are equal.
                assert isinstance(expected, Recurse) or expected.octets[3] & 15 == SERVFAIL
            else:
                assert reply == expected.octets


def a_pool_query(random, pools):
    """Return a query for the name of a pool, for an alias of it, or for one beside it."""
    apex, owner = random.choice(pools)
    label = owner[1 : 1 + owner[0]]
    label = random.choice([label, label, b"to" + label, b"other"])
    name = name_text(bytes([len(label)]) + label + apex)
    qtype, is_do = random.choice(["A", "AAAA", "ANY"]), bool(random.randrange(2))
    query = dns.message.make_query(name, qtype, want_dnssec=is_do, id=random.randrange(65536))
    return query.to_wire()


@settings(examples(10), suppress_health_check=list(HealthCheck))
@given(st.randoms(use_true_random=False))
def test_each_view_gets_the_definitions_reply(geo, random):
    ask_around(random, geo, 20)


@pytest.mark.parametrize("seed", range(40))
def test_each_view_gets_the_definitions_reply_for_zones_and_queries_of_a_seed(geo, seed):
    ask_around(Random(seed), geo, 200)


@pytest.mark.parametrize("seed", range(10))
def test_the_core_rotates_addresses_as_python_does(geo: Any, seed: int) -> None:
    ask_around(Random(seed), geo, 200, round_robin=True)


@pytest.mark.parametrize(("hidden", "is_handed_up"), [(500, False), (600, True)])
def test_a_name_within_a_long_run_of_hidden_names_is_handed_up(geo, hidden, is_handed_up):
    lines = [f"h{number:03}.a A 192.0.2.1" for number in range(hidden)]
    base = zone_from_text("example.", "\n".join(["@ SOA ns h 1 2 3 4 5", *lines]))
    overlay = dict.fromkeys(base.owners[1:], NO_NAME)
    zone = LayeredZone(wire("example."), base.nodes, 1, {"lab": overlay})
    query = dns.message.make_query("a.example.", "A").to_wire()
    client, known = Client("10.1.0.1", 4000), settings_with({}, geo)
    with stores(zone) as (view, core):
        expected = respond(query, view, client, NOW_S, known).octets
        assert expected[3] & 15 == dns.rcode.NXDOMAIN
        assert core.respond(query, client, NOW_S, known) == (False if is_handed_up else expected)
