"""Which view a client has, what it gets, and what Client Subnet changes; the native core agrees."""

import shutil
from contextlib import closing
from ipaddress import ip_address, ip_network

import dns.edns
import dns.message
import dns.rcode
import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.operations.overlays import InView
from dns_node.config.views_section import ViewSection
from dns_node.config.worker_settings import Access, WorkerSettings
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.decisions import Recurse
from dns_node.dns.answer.respond import find_view_name, respond
from dns_node.dns.answer.settings import answer_settings
from dns_node.dns.answer.views import Views
from dns_node.store.generation import current_generation, generation_path
from dns_node.wire.names import parse_name
from tests.cluster.operations.commands import add
from tests.dns.answer.geo_files import geo_in
from tests.examples import examples
from tests.model.native import native
from tests.service.overlay_node import OverlayNode, put_pool

RESOLVER, OFFICE, STRANGER = "192.0.2.53", "10.1.1.1", "192.0.2.99"
VIEWS = (
    ViewSection("lab", ("10.9.0.0/16",), keys=("lab-key.",)),
    ViewSection("office", ("10.0.0.0/8", "fd00::/8"), zones=("corp.example.", "a\\.b.example.")),
    ViewSection("kiwi", countries=("NZ",)),
    ViewSection("pacific", continents=("OC",)),
)


class Place:
    """The zones of a node, asked through the definition and through the native core."""

    def __init__(self, node, folder):
        self.node, self.core = node, native and native.Core()
        self.geo = geo_in(folder)
        if self.core:
            copy = shutil.copytree(folder / "store", folder / "copy" / "store").parent
            self.core.open(str(generation_path(copy, current_generation(copy))))
            self.core.renew()
        self.use(VIEWS)

    def use(self, views, geo=None, resolvers=(RESOLVER, "::1"), recursion=()):
        geo = geo or self.geo
        config = WorkerSettings(
            access=Access(client_subnet=resolvers, recursion=recursion), views=views
        )
        self.settings = answer_settings(config, geo.find_place)
        if self.core:
            self.core.configure(msgspec.json.encode(config))
            self.core.configure_geo(geo.path)

    def decide(self, octets, client):
        with self.node.store.snapshot() as snapshot:
            decision = respond(octets, snapshot, client, 0.0, self.settings)
        if self.core and client.key_name is None:
            self.core.renew()
            reply = self.core.respond(octets, client.address, client.port, "udp", 0.0)
            self.was_native = reply is not False
            assert reply is False or reply == decision.octets
        return decision

    def ask(self, address, name="www.example.com", subnet=None, key=None):
        """Return the addresses or the rcode, and the option of the reply."""
        client = Client(address, 4000, key_name=key and parse_name(key))
        reply = dns.message.from_wire(self.decide(query(name, subnet), client).octets)
        found = sorted(each.to_text() for rrset in reply.answer for each in rrset)
        options = [f"{o.address}/{o.srclen}/{o.scopelen}" for o in reply.options if o.otype == 8]
        return " ".join([*(found or [dns.rcode.to_text(reply.rcode())]), *options])


def query(name, subnet=None):
    options = []
    if isinstance(subnet, str):
        options = [dns.edns.ECSOption.from_text(subnet)]
    elif subnet is not None:
        options = [dns.edns.GenericOption(8, subnet)]
    return dns.message.make_query(name, "A", use_edns=0, options=options, id=7).to_wire()


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    folder = tmp_path_factory.mktemp("views")
    with pytest.MonkeyPatch.context() as patch, closing(OverlayNode(folder, patch)) as node:
        node.do(
            "ADD: www.example.com A 192.0.2.1",
            "ADD: near.example.com A 192.0.2.11",
            "ADD: near.example.com A 192.0.2.12",
            "ADD: www.example.net A 192.0.2.2",
            "ADD: to.example.net CNAME www.example.com.",
            "ADD: in.example.net CNAME db.corp.example.",
            "ADD: db.corp.example A 10.0.0.5",
        )
        node.make(
            InView("office", add("www.example.com A 10.0.0.7")),
            InView("office", add("out.example.com CNAME elsewhere.invalid.")),
            InView("lab", add("www.example.com A 10.9.0.7")),
            put_pool(
                "near.example.com",
                {"address": "192.0.2.11", "location": [-41, 174]},
                {"address": "192.0.2.12", "location": [52, 13]},
            ),
        )
        yield Place(node, folder)


@pytest.fixture
def place(shared):
    shared.use(VIEWS)
    return shared


@pytest.mark.parametrize(
    ("address", "expected"),
    [
        ("10.9.1.1", "lab"),
        ("10.8.255.255", "office"),
        ("::ffff:10.1.1.1", "office"),
        ("fd00::1", "office"),
        ("198.51.100.1", "kiwi"),
        ("2001:db8:1::1", "kiwi"),
        ("198.51.100.200", "pacific"),
        ("203.0.113.1", ""),
        ("11.0.0.0", ""),
    ],
)
def test_a_client_has_the_first_view_that_fits(place, address, expected):
    assert place.settings.views.name_of(address) == expected


def test_clients_get_the_records_of_their_view(place):
    found = [place.ask(each) for each in (OFFICE, "10.9.0.1", STRANGER)]
    assert found == ["10.0.0.7", "10.9.0.7", "192.0.2.1"]


def test_a_key_goes_before_the_address_and_the_subnet(place):
    assert place.ask(OFFICE, key="LAB-key") == "10.9.0.7"
    assert place.ask(OFFICE, key="other") == "10.0.0.7"
    assert place.ask(RESOLVER, subnet="10.1.1.0/24", key="lab-key") == "10.9.0.7 10.1.1.0/24/0"


def test_a_private_zone_exists_only_for_the_views_that_list_it(place):
    found = [place.ask(each, "db.corp.example") for each in (OFFICE, "10.9.0.1", STRANGER)]
    assert found == ["10.0.0.5", "REFUSED", "REFUSED"]
    assert place.ask(STRANGER, "in.example.net") == "db.corp.example."


def test_a_subnet_opens_no_private_zone(place):
    assert place.ask(RESOLVER, "db.corp.example", "10.1.1.0/24") == "REFUSED 10.1.1.0/24/0"


@pytest.mark.parametrize(
    ("name", "subnet", "expected"),
    [
        ("www.example.com", "10.128.1.0/24", "10.0.0.7 10.128.1.0/24/9"),
        ("www.example.com", "10.8.1.0/24", "10.0.0.7 10.8.1.0/24/16"),
        ("www.example.com", "10.8.0.0/14", "10.0.0.7 10.8.0.0/14/16"),
        ("www.example.com", "fd00:1::/56", "10.0.0.7 fd00:1::/56/8"),
        ("www.example.com", "198.51.100.0/24", "192.0.2.1 198.51.100.0/24/25"),
        ("www.example.com", "0.0.0.0/0", "192.0.2.1 0.0.0.0/0/0"),
        ("none.example.com", "10.9.1.0/24", "NXDOMAIN 10.9.1.0/24/16"),
        ("to.example.net", "10.9.1.0/24", "10.9.0.7 www.example.com. 10.9.1.0/24/16"),
        ("www.example.net", "10.9.1.0/24", "192.0.2.2 10.9.1.0/24/0"),
    ],
)
def test_rfc7871_the_scope_is_the_prefix_within_which_the_answer_is_the_same(
    place, name, subnet, expected
):
    assert place.ask(RESOLVER, name, subnet) == expected


def test_the_scope_of_the_nearest_member_is_the_network_in_the_geo_database(place):
    place.use(())
    found = [place.ask(RESOLVER, "near.example.com", f"{each}.0/24") for each in NEAR]
    assert found == ["192.0.2.11 198.51.100.0/24/25", "192.0.2.12 203.0.113.0/24/24"]


NEAR = ("198.51.100", "203.0.113")
MALFORMED = [
    b"", b"\0\1\0", b"\0\3\0\0", b"\1\1\0\0", b"\0\0\x08\0\x0a", b"\0\1\x21\0\x0a\0\0\0\0",
    b"\0\1\x08\x08\x0a", b"\0\1\x10\0\x0a", b"\0\1\x08\0\x0a\0", b"\0\1\x07\0\x0b", b"\0\1\0\0\0",
]  # fmt: skip


@pytest.mark.parametrize("data", MALFORMED)
def test_rfc7871_7_2_1_a_malformed_option_is_formerr_only_from_a_listed_resolver(place, data):
    assert place.ask(RESOLVER, subnet=data) == "FORMERR"
    assert place.ask(STRANGER, subnet=data) == "192.0.2.1"


def test_rfc7871_7_2_1_the_option_of_an_unlisted_resolver_is_neither_used_nor_echoed(place):
    assert place.ask(STRANGER, subnet="10.1.1.0/24") == "192.0.2.1"


def test_rfc7871_7_1_2_without_a_source_prefix_the_address_of_the_resolver_counts(place):
    place.use(VIEWS, resolvers=(OFFICE,))
    assert place.ask(OFFICE, subnet="::/0") == "10.0.0.7 ::/0/0"
    reply = place.decide(query("www.example.com", bytes(4)), Client(OFFICE, 4000))
    assert reply.octets.endswith(b"\0\x08\0\4\0\0\0\0")


def test_an_alias_of_a_view_keeps_its_scope_when_its_target_is_resolved(place):
    place.use(VIEWS, recursion=(RESOLVER,))
    found = place.decide(query("out.example.com", "10.128.1.0/24"), Client(RESOLVER, 4000))
    assert isinstance(found, Recurse)
    assert (found.subnet, found.client.view_name) == (b"\0\1\x18\x09\x0a\x80\1", "")


def test_the_log_names_the_view_whose_records_were_answered(place):
    octets = query("www.example.com", "10.9.1.0/24")
    clients = (Client(each, 4000) for each in (RESOLVER, OFFICE, STRANGER))
    assert [find_view_name(octets, c, place.settings) for c in clients] == ["lab", "office", ""]


def test_the_answers_of_each_view_are_counted_apart(place):
    clients = (Client(each, 4000) for each in (OFFICE, "10.9.0.1", STRANGER))
    assert len({place.decide(query("www.example.com"), c).view_number for c in clients}) == 3


@pytest.mark.needs("native")
def test_the_native_core_answers_views_and_subnets_itself(place):
    for client, subnet in ((OFFICE, None), ("198.51.100.1", None), (RESOLVER, "10.9.1.0/24")):
        place.ask(client, subnet=subnet)
        assert place.was_native


ADDRESSES = st.builds(
    lambda first, bit, low: first + (low ^ 1 << bit >> 1) % 256,
    st.sampled_from(
        [
            *map(ip_address, ("0.0.0.0", "10.9.0.0", "198.51.100.0", "255.255.255.0")),
            *map(ip_address, ("::", "2001:db8:1::", "ffff:" * 7 + "ff00")),
        ]
    ),
    st.integers(0, 8),
    st.sampled_from([0, 127, 255]),
)
NETWORKS = st.builds(
    lambda address, rest: ip_network((address, max(0, address.max_prefixlen - rest)), False),
    ADDRESSES,
    st.sampled_from([0, 1, 2, 6, 7, 8, 9, 31, 127, 128]),
)
SOME_VIEWS = st.tuples(
    *(
        st.builds(
            ViewSection,
            st.just(name),
            st.lists(NETWORKS.map(str) | st.just("any"), max_size=4).map(tuple),
            st.sampled_from([(), (), ("NZ",), ("AU", "DE")]),
            st.sampled_from([(), (), ("OC",)]),
            zones=st.sampled_from([(), ("example.net.",), ("example.com.", "corp.example.")]),
        )
        for name in ("lab", "other", "office")
    )
)


@examples(500)
@given(SOME_VIEWS, ADDRESSES, st.lists(ADDRESSES, min_size=8, max_size=8))
def test_all_addresses_in_the_prefix_have_the_first_view_that_fits(shared, views, address, others):
    def fits(view, address):
        where = shared.geo.find_place(address.packed)
        is_listed = any(each == "any" or address in ip_network(each) for each in view.networks)
        return is_listed or where.country in view.countries or where.continent in view.continents

    name, prefix = Views(views, shared.geo.find_place).find(address.packed)
    scope = ip_network((address, prefix), False)
    for each in (address, scope[0], scope[-1], *(other for other in others if other in scope)):
        assert name == next((view.name for view in views if fits(view, each)), "")


@pytest.fixture(scope="module")
def databases(tmp_path_factory):
    kinds = ({}, {"ip_version": 4}, {"float_type": "f32"})
    return [geo_in(tmp_path_factory.mktemp("geo"), **kind) for kind in kinds]


@pytest.mark.needs("native")
@examples(500)
@given(SOME_VIEWS, st.integers(0, 2), ADDRESSES, st.none() | NETWORKS.map(str) | st.binary())
def test_the_native_core_finds_the_same_view_and_scope(
    shared, databases, views, kind, address, subnet
):
    shared.use(views, databases[kind], resolvers=("any",))
    for name in ("www.example.com", "near.example.com", "in.example.net"):
        shared.decide(query(name, subnet), Client(str(address), 4000))
