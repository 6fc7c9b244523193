"""The native core and Python agree on which secondary zones are copies of public zones."""

from random import Random

import dns.message
import pytest
from msgspec.structs import replace

from dns_node.dns.answer.client import Client
from dns_node.dns.answer.decisions import Recurse
from dns_node.dns.answer.respond import respond
from dns_node.dns.zone.owner import Secondary, compose_owner
from dns_node.wire.names import parse_name
from dns_node.wire.private_domains import UNDELEGATED_DOMAINS
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import DNSKEY, SOA
from tests.dns.answer.dict_view import DictZone
from tests.model.test_native_respond import NOW_S, SETTINGS, compare, stores
from tests.model.zones_and_queries import an_rrset

pytestmark = pytest.mark.needs("native")

RESOLVER_CLIENT = Client("192.0.2.54", 4000)


@pytest.mark.parametrize("label", ["se", *sorted(UNDELEGATED_DOMAINS)])
def test_a_signed_secondary_top_level_domain_is_resolved_only_if_it_is_public(label):
    apex, is_public = parse_name(f"{label}."), label == "se"
    node = {SOA: an_rrset(Random(0), SOA, False), DNSKEY: RRset(DNSKEY, 60, (b"\1\1\3\x0dkey",))}
    zone = DictZone(apex, {apex: node}, 1)
    zone.header = replace(zone.header, origin=compose_owner(Secondary()))
    query = dns.message.make_query(f"{label}.", "SOA").to_wire()
    with stores(zone) as (view, core):
        reply = respond(query, view, RESOLVER_CLIENT, NOW_S, SETTINGS)
        assert isinstance(reply, Recurse) == is_public
        assert (compare(view, core, query, RESOLVER_CLIENT) is False) == is_public
