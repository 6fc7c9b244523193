"""The Lua records and the variants of PowerDNS, as pools and views."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.dns.zone.master_file import read_master_file
from dns_node.dns.zone.pool import Pool, PoolMember
from dns_node.dns.zone.pool_checks import PoolCheck
from dns_node.integrations.importing.groups import find_groups
from dns_node.integrations.importing.model.clients import Addresses, Clients
from dns_node.integrations.importing.model.configuration import ConfiguredZone, OtherView, Version
from dns_node.integrations.importing.plan_lines import pool_line
from dns_node.integrations.importing.powerdns.lua_records import read_lua_records
from dns_node.integrations.importing.powerdns.views import join_variants
from dns_node.integrations.importing.zone_plan import find_files, plan_zone, read_zone
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.interfaces.fake_node import VERBS

APEX, WWW = parse_name("a.example"), parse_name("www.a.example")
HEAD = "$TTL 60\n@ SOA ns. h. 1 2 3 4 5\n@ NS ns.\n"


def contents(*lines):
    return read_master_file("z", HEAD + "\n".join(lines), origin=APEX, keeps_lua=True)


def lua(*records):
    """Return what the *records* at www come to, and the warnings."""
    warnings = []
    zone = contents(*(f"www LUA {record}" for record in records))
    return read_lua_records(zone, warnings.append), [*map(str, warnings)]


def test_lists_of_lists_are_priorities_and_options_make_the_check():
    found, warnings = lua(
        """A "ifurlup('https://a.example/up', {{'192.0.2.1', '192.0.2.2'}, {'192.0.2.3'}}, " """
        """ "{stringmatch='\\"up\\"', ['timeout']=3, interval='10', httpcode=202})" """
    )
    members = [PoolMember(f"192.0.2.{n}", 1, priority) for n, priority in ((1, 1), (2, 1), (3, 2))]
    url = "https://a.example/up#follow-redirects"
    pool = Pool(tuple(members), PoolCheck(0, url, (202,), '"up"', 10, 3), 60)
    assert found.pools == ((WWW, pool),) and len(warnings) == 1
    edit = VERBS.parse(pool_line("www.a.example.", pool)).invocation.body
    assert edit(Pool((PoolMember("192.0.2.1", 9, view="v"),), PoolCheck(22))) == pool


def test_both_families_share_a_pool_only_if_they_are_checked_alike():
    first = """A "ifportup(443, {'192.0.2.1'})" """
    found, warnings = lua(first, """AAAA "ifportup(443, {'2001:db8::1'})" """)
    assert len(found.pools[0][1].members) == 2 and not warnings
    found, warnings = lua(first, """AAAA "ifportup(80, {'2001:db8::1'})" """)
    assert (len(found.pools[0][1].members), len(found.records), len(warnings)) == (1, 1, 1)


@pytest.mark.parametrize(("status", "state"), [(200, "up"), (302, "up"), (204, "down")])
def test_a_member_that_redirects_is_up(status, state):
    found, (warning,) = lua("""A "ifurlup('http://a.example/', {'192.0.2.1'})" """)
    reply = f"HTTP/1.1 {status} X\r\nContent-Length: 0\r\n\r\n".encode()
    assert found.pools[0][1].check.kind.evaluate_reply(reply).state == state
    assert "redirect" in warning


@pytest.mark.parametrize(("other", "members"), [
    ("AAAA 2001:db8::1", ["192.0.2.1", "2001:db8::1"]),
    ("""LUA AAAA "ifportup(80, {'2001:db8::1'})" """, ["192.0.2.1", "2001:db8::1"]),
    ("AAAA ::ffff:192.0.2.2", []),
])  # fmt: skip
def test_a_pool_does_not_displace_the_other_family(other, members):
    zone = contents("""www LUA A "ifportup(443, {'192.0.2.1'})" """, f"www {other}")
    plan = plan_zone(read_zone(ConfiguredZone(APEX, "", "z"), lambda _: zone), [])
    assert [each.address for pool in plan.pools.values() for each in pool.members] == members
    assert len(plan.base.nodes[WWW]) == 2 and plan.notes


def test_the_closest_member_is_found_by_the_geo_database():
    found, _ = lua("""A "pickclosest({'192.0.2.1', '192.0.2.2'})" """)
    assert [(each.locate, each.weight) for each in found.pools[0][1].members] == [(True, 0)] * 2


@pytest.mark.parametrize("script", [
    "os.execute('true')", "pickrandom({'192.0.2.1'}) .. 'x'", "pickrandom({'2001:db8::1'})",
    ";if country('NZ') then return '192.0.2.1' end", ";include('www') return x", "{" * 200,
    "pickrandom(ifportup(1, {'192.0.2.1'}))", "view({{{'nowhere'}, {'192.0.2.1'}}})", "",
])  # fmt: skip
def test_other_lua_is_left_out_and_named(script):
    found, (warning,) = lua(f'A "{script}"', """LUA "include('www')" """)
    assert not found and "www.a.example." in warning


WORDS = (
    "ifportup(", "ifurlup(", "pickwrandom(", "view(", "all(", "{", "}", ")", ",", "=", ";", "[",
    "]", "'192.0.2.1'", "{'192.0.2.1'}", "'10.0.0.0/8'", "0", "80", "1.5", "99999999999",
    "timeout", "interval", "return", "x", "include(", "'", "'http://[/'",
)  # fmt: skip


@given(st.lists(st.sampled_from(WORDS), max_size=14).map(" ".join), st.sampled_from(["A", "TXT"]))
def test_any_script_is_read_or_named(script, kind):
    found, warnings = lua(f'{kind} "{script}"')
    assert found or warnings


def files_by_view(names, networks, listed):
    """Return the file of the base zone (None if it is private), those of views, and problems."""
    left = []
    variants = {name: ConfiguredZone(APEX, name, name) for name in names}
    (zone,), views = join_variants(variants, networks, listed, left)
    files = find_files(zone, find_groups(views, ()))
    return None if zone.is_private else zone.file, files, [problem.where for problem in left]


def test_the_narrowest_network_chooses_the_variant():
    names = "a.example.", "a.example..in", "a.example..unused"
    networks = {"10.0.0.0/8": "in", "10.9.0.0/16": "guests"}
    base, files, left = files_by_view(names, networks, {"in": ["a.example..in"]})
    assert (base, left) == ("a.example.", ["a.example..unused"])
    assert list(files.items()) == [("guests", "a.example."), ("in", "a.example..in")]


def test_a_zone_that_has_only_variants_is_private():
    found = files_by_view(["a.example..in"], {"10.0.0.0/8": "in"}, {"in": ["a.example..in"]})
    assert found == (None, {"in": "a.example..in"}, [])


def test_a_variant_for_everybody_is_the_base_zone():
    networks = {"0.0.0.0/0": "out", "::/0": "out", "10.0.0.0/8": "in"}
    found = files_by_view(["a.example.", "a.example..x"], networks, {"out": ["a.example..x"]})
    assert found == ("a.example..x", {"in": "a.example."}, [])


def test_the_base_of_a_private_zone_has_nothing_that_one_of_its_views_must_not_see():
    files = {"a": contents("www A 10.0.0.1", "all TXT x"), "b": contents("all TXT x")}
    versions = tuple(Version(name, ConfiguredZone(APEX, "", name)) for name in files)
    zone = ConfiguredZone(APEX, "", "a", versions=versions, is_private=True)
    views = [OtherView(n, "", Clients(Addresses.of(f"10.0.0.{ord(n)}"))) for n in files]
    plan = plan_zone(read_zone(zone, lambda each: files[each.file]), find_groups(views, ()))
    assert set(plan.base.nodes) == {APEX, parse_name("all.a.example")}
    assert {name: list(each) for name, each in plan.differences.items()} == {"a": [(WWW, A)]}
