"""Our own zones on the way of a question: they answer first, and their cuts and aliases lead on."""

from functools import partial

import pytest

from dns_node.resolver.own_zones import find_own_data
from dns_node.resolver.question import Security
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import CNAME, A
from tests.dns.answer.dict_view import DictView, zone_from_text
from tests.resolver.test_resolution import small_world
from tests.resolver.world import Host, Zone, question

pytestmark = pytest.mark.usefixtures("both_paths")

OURS = """
@ SOA ns host 1 3600 600 86400 60
www A 10.0.0.1
out CNAME www.example.
down CNAME www.cut
cut NS ns.cut
ns.cut A 192.0.2.77
"""
zone_of_ours = partial(find_own_data, DictView(zone_from_text("ours.", OURS, 1)))


def ask(name: str):
    world = small_world()
    world.hosts["192.0.2.2"].zones[0].add("inward.example. CNAME www.ours.")
    cut = Zone("cut.ours.", "cut.ours. NS ns.cut.ours.\nwww.cut.ours. A 203.0.113.77\n")
    world.hosts["192.0.2.77"] = Host([cut])
    return world.play(world.resolver("192.0.2.1"), question(name), own_zones=zone_of_ours)


def test_what_our_zones_say_is_asked_of_nobody():
    played = ask("www.ours.")
    assert played.addresses == ["10.0.0.1"]
    assert played.asked == []
    assert ask("no.ours.").rcode == "NXDOMAIN"


def test_an_alias_out_of_our_zones_is_resolved_onward():
    played = ask("out.ours.")
    assert played.addresses == ["203.0.113.1"]
    assert [owned.rrset.rrtype for owned in played.outcome.answer] == [CNAME, A]


def test_an_alias_from_outside_into_our_zones_ends_there():
    assert ask("inward.example.").addresses == ["10.0.0.1"]


def test_rfc1034_4_3_2_below_a_cut_of_ours_its_servers_are_asked():
    played = ask("www.cut.ours.")
    assert played.addresses == ["203.0.113.77"]
    assert played.asked == ["192.0.2.77 www.cut.ours. A"]


def test_an_alias_of_ours_to_below_a_cut_of_ours_is_followed():
    assert ask("down.ours.").addresses == ["203.0.113.77"]


def test_what_is_below_a_cut_of_ours_is_kept_though_nobody_vouches_for_it():
    world = small_world()
    cut = Zone("cut.ours.", "cut.ours. NS ns.cut.ours.\nwww.cut.ours. A 203.0.113.77\n")
    world.hosts["192.0.2.77"] = Host([cut])
    anchor = (parse_name("."), 43, bytes.fromhex("4f660802") + bytes(32))
    resolver = world.resolver("192.0.2.1", validates=True, trust_anchors=(anchor,))
    played = world.play(resolver, question("www.cut.ours."), own_zones=zone_of_ours)
    assert played.addresses == ["203.0.113.77"]
    assert played.outcome.security is Security.INSECURE
    again = world.play(resolver, question("www.cut.ours."), own_zones=zone_of_ours)
    assert again.addresses == ["203.0.113.77"]
    assert again.asked == []
