"""Which clients get which version of a zone after BIND's views have moved in."""

from ipaddress import ip_address, ip_network
from itertools import product

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.load import parse_settings
from dns_node.dns.answer.views import Place, Views
from dns_node.integrations.importing.bind.named_conf import read_named_conf
from dns_node.integrations.importing.groups import compose_entries, find_groups
from dns_node.integrations.importing.model.clients import Addresses, Clients, first_matches
from dns_node.integrations.importing.model.configuration import Grant, OtherView
from dns_node.integrations.importing.model.interfaces import list_interfaces
from dns_node.integrations.importing.zone_plan import find_files, splits_of

NODES = {"0": {"raft_loc": "127.0.0.1:1", "query_loc": "127.0.0.1:2"}}


def read(text, interfaces=("127.0.0.1/8", "192.168.1.5/24")):
    text = f"options {{ allow-transfer {{ none; }}; recursion no; }}; {text}"
    return read_named_conf("/named.conf", lambda path: [(path, text)], None, interfaces)


def view(name, clients, more="", zone=""):
    """Return a view in which a.example has a file with the view's name."""
    zone = f'zone a.example {{ type primary; file "{name}"; {zone} }};'
    return f"view {name} {{ match-clients {{ {clients} }}; {more} {zone} }};"


def groups_of(found):
    return find_groups(found.views, (each for zone in found.zones for each in splits_of(zone)))


def entries_of(found):
    entries = list(compose_entries(groups_of(found)))
    parse_settings({"nodes": NODES, "views": entries})
    return entries


def view_for(address, entries):
    fitting = (
        entry["name"]
        for entry in entries
        if any(ip_address(address) in ip_network(each) for each in entry.get("networks", ()))
    )
    return next(fitting, "")


def file_for(address, found):
    """Return the file of the first zone that a client gets, None for none."""
    zone, name = found.zones[0], view_for(address, entries_of(found))
    file = find_files(zone, groups_of(found)).get(name, None if zone.is_private else zone.file)
    return file and file.lstrip("/")


@pytest.mark.parametrize(("clients", "inside", "outside"), [
    ("10/8;", "10.1.1.1", "11.0.0.1"),
    ("!10.1/16; 10/8;", "10.2.0.1", "10.1.0.1"),
    ("10/8; ! 10.1/16;", "10.1.0.1", "11.0.0.1"),
    ("some; 10.1.1/24;", "10.1.1.1", "10.1.2.1"),  # A "no" of a nested list decides nothing.
    ("!some; 10/8;", "10.1.0.1", "10.2.0.1"),
    ("!{ !10.1/16; any; }; 10/8;", "10.1.0.1", "10.2.0.1"),
    ("10.1/16; none; 10/8;", "10.1.0.1", "10.2.0.1"),
    ("10.1/16; 10/8; !{ 10.1/16; };", "10.2.0.1", "10.1.0.1"),  # As observed in BIND 9.18.
    ("localnets;", "192.168.1.9", "192.168.2.9"),
    ("localhost;", "192.168.1.5", "192.168.1.9"),
    ("fd00::/8;", "fd00::1", "10.0.0.1"),
])  # fmt: skip
def test_the_first_element_that_matches_decides(clients, inside, outside):
    found = read("acl some { !10.1/16; 10/8; };" + view("in", clients) + view("out", "any;"))
    assert [file_for(each, found) for each in (inside, outside)] == ["in", "out"]


def test_the_view_for_nearly_everybody_is_the_base_wherever_it_stands():
    found = read(view("out", "!10/8; any;") + view("in", "any;"))
    assert found.zones[0].file == "/out"
    assert entries_of(found) == [{"name": "in", "networks": ["10.0.0.0/8"], "recursion": False}]


def test_without_a_view_for_everybody_all_zones_are_private():
    found = read(view("a", "10.1/16;") + view("b", "10/8;"))
    assert [file_for(a, found) for a in ("10.1.0.1", "10.2.0.1", "11.0.0.1")] == ["a", "b", None]
    assert entries_of(found)[1]["networks"] == ["10.0.0.0/8"]


@pytest.mark.parametrize(
    "more", ["match-destinations { 10.0.0.53; };", "match-recursive-only yes;"]
)
def test_a_view_that_has_other_conditions_than_its_clients_does_not_become_public(more):
    found = read(view("in", "any;", more) + view("out", "any;"))
    assert file_for("11.0.0.1", found) == "out" and not found.views
    assert any(more.split()[0] in problem.what for problem in found.left)


def test_keys_and_places_choose_views():
    found = read(
        view("in", "!key b; key a; 10/8;")
        + view("far", "geoip country nz; geoip_countryDB_country_CN; geoip continent EU;")
        + view("out", "any;")
    )
    assert [(each.name, each.clients) for each in found.views] == [
        ("in", Clients(Addresses.of("10.0.0.0/8"), ("a",))),
        ("far", Clients(countries=("NZ", "CN"), continents=("EU",))),
        ("out", Clients(keys=("b",))),
    ]


def test_allow_query_of_a_zone_narrows_its_view():
    found = read(view("in", "10/8;", zone="allow-query { 10.1/16; 11/8; };"))
    assert [file_for(a, found) for a in ("10.1.0.1", "10.2.0.1", "11.0.0.1")] == ["in", None, None]


def test_the_general_allow_query_makes_zones_private_if_another_is_for_everybody():
    found = read(
        'options { allow-query { 10/8; }; }; zone a.example { type primary; file "a"; };'
        'zone b.example { type primary; file "b"; allow-query { any; }; };'
    )
    assert [zone.is_private for zone in found.zones] == [True, False]
    assert found.settings["access"]["query"] == ["any"]


def test_rights_in_a_view_are_none_to_the_base_zone():
    rights = "allow-transfer { any; key k; };"
    (zone,) = read(view("in", "10/8;", zone=rights) + view("out", "any;")).zones
    assert zone.grants == (
        Grant("transfer", ("10.0.0.0/8",)),
        Grant("transfer", ("10.0.0.0/8",), "k"),
    )


UPDATE, TRANSFER = "allow-update { key k; };", "allow-transfer { key k; };"


@pytest.mark.parametrize(("clients", "inside", "outside", "home", "verbs"), [
    ("10/8;", UPDATE, "", None, set()),
    ("!{ !11/8; any; }; key k; 11.1/16;", UPDATE, "", None, set()),
    ("key k; 10/8;", UPDATE, "", "in", {"update"}),
    ("key k; 10/8;", "update-policy { grant k zonesub ANY; };" + TRANSFER, "", "in",
     {"update", "transfer"}),
    ("10/8;", "", UPDATE, None, {"update"}),
    ("10/8;", TRANSFER, TRANSFER, None, {"transfer"}),
    ("10/8;", UPDATE, UPDATE, None, {"update"}),
    ("10/8;", UPDATE, TRANSFER, None, {"transfer"}),
    ("key k; 10/8;", "", TRANSFER, "in", set()),
    ("!key k; 10/8;", "", UPDATE, None, {"update"}),
    ("!key k; 10/8;", "", UPDATE + TRANSFER, None, {"update", "transfer"}),
    ("!key k; 10/8;", "", TRANSFER, "out", {"transfer"}),
])  # fmt: skip
def test_a_key_reaches_the_view_that_it_did_or_has_no_right(clients, inside, outside, home, verbs):
    found = read(view("in", clients, zone=inside) + view("out", "any;", zone=outside))
    assert next((each["name"] for each in entries_of(found) if "keys" in each), None) == home
    assert {grant.verb for grant in found.zones[0].grants} == verbs
    if "update" in inside + outside and "update" not in verbs:
        assert any(problem.what.startswith("zone a.example") for problem in found.left)


def test_rights_in_the_public_view_exclude_the_clients_of_other_views():
    found = read(view("in", "10/8;") + view("out", "any;", zone=TRANSFER))
    assert found.zones[0].grants == (
        Grant("transfer", ("10.0.0.0/8",), "k", is_denial=True),
        Grant("transfer", key="k"),
    )


@pytest.mark.parametrize("text", [
    view("out", "any;", zone="allow-query { !10.1/16; any; };"),
    view("out", "!10.1/16; any;"),
    "options { blackhole { !11/8; any; }; };" + view("out", "any;"),
    "options { allow-query { 11/8; }; };" + view("out", "any;"),
    view("in", "10/8;", "allow-query { 10.2/16; };") + view("out", "any;"),
    view("in", "10/8;", "allow-query-on { 10.0.0.53; };") + view("out", "any;"),
    view("in", "10/8;", "match-destinations { 10.0.0.53; };") + view("out", "11/8;"),
    view("in", "!geoip asnum 1; 10/8;") + view("out", "any;"),
])  # fmt: skip
def test_a_client_that_bind_may_refuse_gets_no_answers(text):
    assert [file_for(each, read(text)) for each in ("10.1.0.1", "11.0.0.1")] == [None, "out"]


@pytest.mark.parametrize("element", ["geoip country NZ", "localnets", "undefined"])
def test_an_exception_that_is_unknown_ends_the_list(element):
    rights = f"allow-transfer {{ 10/8; !{element}; any; }};"
    (zone,) = read(view("out", "any;", zone=rights), interfaces=None).zones
    assert zone.grants == (Grant("transfer", ("10.0.0.0/8",)),)


@pytest.mark.parametrize(("option", "networks"), [
    ("allow-query-cache { 10.1/16; };", ["10.1.0.0/16"]),
    ("allow-query { !10.128/9; any; };", ["10.0.0.0/9"]),
    ("blackhole { 10.128/9; };", ["10.0.0.0/9"]),
    ("allow-recursion-on { 127.0.0.1; };", []),
    ("allow-query-cache-on { 127.0.0.1; 192.168.1.5; };", ["10.0.0.0/8"]),
])  # fmt: skip
def test_recursion_needs_every_list(option, networks):
    found = read(f"options {{ recursion yes; allow-recursion {{ 10/8; }}; {option} }};")
    assert found.settings["access"]["recursion"] == networks


@pytest.mark.parametrize(
    "rules",
    ["deny * tcp-self . A; grant k zonesub A;", "grant k zonesub A(1);", "grant k name *.a A;"],
)
def test_an_update_policy_that_rules_can_not_express_allows_nothing(rules):
    found = read(view("out", "any;", zone=f"update-policy {{ {rules} }};"))
    assert found.left and all(grant.is_denial for grant in found.zones[0].grants)


def test_a_key_updates_a_shared_zone_for_all_views():
    shared = "view out { zone a.example { in-view in; }; };"
    found = read(view("in", "10/8;", zone=UPDATE) + shared)
    assert found.zones[0].grants and not found.views[0].clients.keys


def test_a_view_keeps_its_way_of_resolving():
    more = """recursion yes; allow-recursion { 10/8; }; forwarders { 10.0.0.53; };
        response-policy { zone "ads.rpz"; };
        zone corp.example { type forward; forwarders { 10.0.0.54; }; };"""
    partly = "recursion yes; allow-recursion { 11.1/16; };"
    found = read(view("in", "10/8;", more) + view("lab", "11/8;", partly) + view("out", "any;"))
    assert entries_of(found) == [
        {
            "name": "in", "networks": ["10.0.0.0/8"], "recursion": True,
            "upstreams": ["10.0.0.53:53"], "block_lists": ["ads.rpz"],
            "routes": [{"suffix": "corp.example", "servers": ["10.0.0.54:53"]}],
        },
        {"name": "lab", "networks": ["11.0.0.0/8"]},
    ]  # fmt: skip
    assert found.settings["access"]["recursion"] == ["11.1.0.0/16"]


def test_this_machine_has_a_loopback_interface():
    assert "127.0.0.1/8" in list_interfaces()


NETWORKS = st.builds("10.0.0.{}/{}".format, st.integers(0, 15), st.integers(28, 32))
SETS = st.lists(st.lists(NETWORKS, max_size=3).map(lambda some: Addresses.of(*some)), max_size=4)


@given(SETS, SETS)
def test_clients_share_a_view_only_if_nothing_tells_them_apart(of_views, splits):
    sets = [each for each in first_matches(of_views) if each]
    views = [OtherView(f"v{n}", "", Clients(each)) for n, each in enumerate(sets)]
    groups = find_groups(views, [(None, Clients(each)) for each in splits])
    entries = list(compose_entries(groups))
    parse_settings({"nodes": NODES, "views": entries})
    for address in (f"10.0.0.{n}" for n in range(17)):
        client = Addresses.of(address)
        group = {each.name: each for each in groups}.get(view_for(address, entries))
        there = next((each.name for each in views if client <= each.clients.addresses), "")
        assert (group.view if group else "") == there
        for each in splits:
            assert (client <= each) == bool(group and group.is_among(Clients(each)))


RESOLVING = "recursion yes; allow-recursion { any; };"


def without_zone(clients, more=""):
    """Return a view that lacks a.example."""
    return f"view lacking {{ match-clients {{ {clients} }}; {more} }};"


@pytest.mark.parametrize(("more", "is_hidden"), [
    ("", True),
    ("recursion yes; allow-recursion { 10.2/16; };", True),
    (RESOLVING + 'zone example { type primary; file "parent"; };', True),
    (RESOLVING + "zone a.example { type forward; forwarders { 10.0.0.53; }; };", True),
    (RESOLVING, False),
    (RESOLVING + 'zone "." { type hint; file "hints"; };', False),
])  # fmt: skip
def test_a_view_gets_a_zone_that_it_lacked_only_if_it_could_resolve_it(more, is_hidden):
    found = read(without_zone("10/8;", more) + view("out", "any;"))
    files = [file_for(each, found) for each in ("10.1.0.1", "11.0.0.1", "2001:db8::1")]
    assert files == [None if is_hidden else "out", "out", "out"]
    assert found.zones[0].is_private == is_hidden


def test_a_key_still_updates_the_public_version_of_a_zone_that_a_view_lacks():
    found = read(without_zone("10/8;") + view("in", "11/8;") + view("out", "any;", zone=UPDATE))
    assert Grant("update", key="k") in found.zones[0].grants


@pytest.mark.parametrize(("text", "files"), [
    (view("in", "geoip asnum 1;") + view("lab", "10/8;") + view("out", "any;"), [None, "out"]),
    (view("in", "localnets;") + view("lab", "10/8;") + view("out", "any;"), [None, "out"]),
    (view("in", "localhost;") + view("lab", "10/8;") + view("out", "any;"), ["lab", "out"]),
    (without_zone("undefined;") + view("out", "any;"), [None, None]),
    (without_zone("undefined;", "recursion yes;") + view("out", "any;"), [None, None]),
    (without_zone("localnets;", "recursion yes;") + view("out", "any;"), ["out", "out"]),
    (without_zone("!{ !10/8; any; }; undefined;") + view("out", "any;"), [None, "out"]),
])  # fmt: skip
def test_a_client_that_may_belong_to_an_earlier_view_gains_nothing_from_later_ones(text, files):
    found = read(text, interfaces=None)
    assert [file_for(each, found) for each in ("10.1.0.1", "11.0.0.1")] == files


def test_a_client_that_may_belong_to_an_earlier_view_has_no_rights_in_later_ones():
    found = read(view("in", "undefined;") + view("out", "any;", zone="allow-transfer { any; };"))
    assert not found.zones[0].grants


def test_a_key_selects_no_view_that_its_country_was_excluded_from():
    found = read(view("in", "!geoip country NZ; key k; 10/8;") + view("out", "any;"))
    assert not any(each.clients.keys for each in found.views)


def file_at(address, country, continent, found):
    """Return the file of the first zone that a client at a place gets, None for none."""
    sections = parse_settings({"nodes": NODES, "views": entries_of(found)}).views
    name = Views(sections, lambda _: Place(country, continent)).name_of(address)
    zone = found.zones[0]
    file = find_files(zone, groups_of(found)).get(name, None if zone.is_private else zone.file)
    return file and file.lstrip("/")


@pytest.mark.parametrize(("text", "excluded", "others"), [
    (view("out", "!geoip country DE; any;"), None, "out"),
    (view("out", "!geoip country DE; any;") + view("de", "any;"), "de", "out"),
    (view("in", "!geoip country DE; 10/8;") + view("out", "any;"), "out", "in"),
    (view("eu", "!geoip country DE; geoip continent EU;") + view("out", "any;"), "out", "eu"),
])  # fmt: skip
def test_an_excluded_country_stays_excluded(text, excluded, others):
    files = [file_at("10.1.0.1", each, "EU", read(text)) for each in ("DE", "FR")]
    assert files == [excluded, others]


ELEMENTS = "10.0.0.0/8", "10.1.0.0/16", "country DE", "country NZ", "continent EU", "any"
LISTS = st.lists(st.tuples(st.booleans(), st.sampled_from(ELEMENTS)), min_size=1, max_size=3)


@given(st.lists(LISTS, min_size=1, max_size=4))
@pytest.mark.long
def test_a_client_at_any_place_gets_its_view_or_nothing(lists):
    def text(is_denied, element):
        return "!" * is_denied + "geoip " * (" " in element) + f"{element};"

    texts = (" ".join(text(*each) for each in elements) for elements in lists)
    found = read("".join(view(f"v{n}", each) for n, each in enumerate(texts)))
    networks = {"10.1.0.1": ELEMENTS[:2], "10.2.0.1": ELEMENTS[:1], "11.0.0.1": ()}
    places = ("DE", "EU"), ("FR", "EU"), ("NZ", "OC"), ("", "")
    for address, (country, continent) in product(networks, places) if found.zones else ():
        own = {*networks[address], f"country {country}", f"continent {continent}", "any"}
        denials = (next((denies for denies, e in each if e in own), True) for each in lists)
        there = next((f"v{n}" for n, is_denied in enumerate(denials) if not is_denied), None)
        assert file_at(address, country, continent, found) in (there, None)


@pytest.mark.parametrize(("options", "zone", "is_inherited"), [
    (TRANSFER, "", True), ("", TRANSFER, False), (TRANSFER, TRANSFER, False),
])  # fmt: skip
def test_only_a_right_that_a_zone_does_not_state_is_inherited(options, zone, is_inherited):
    found = read(view("out", "any;", options, zone))
    assert ("transfer" in found.zones[0].inherited) == is_inherited


@pytest.mark.parametrize(("abroad", "networks"), [
    ("", []), ("allow-transfer { 11.1/16; };", ["11.1.0.0/16"]),
    ("allow-transfer { any; };", ["11.0.0.0/8"]),
])  # fmt: skip
def test_a_right_by_address_holds_only_if_the_views_of_countries_give_it_too(abroad, networks):
    rights = "allow-transfer { 11/8; };"
    found = read(view("nz", "geoip country NZ;", zone=abroad) + view("out", "any;", zone=rights))
    assert [each for grant in found.zones[0].grants for each in grant.networks] == networks


@pytest.mark.parametrize("clients", ["", "10/8;", "192.0.2/24;", "geoip country NZ;"])
def test_a_blackhole_restricts_the_server_and_leaves_its_zones_public(clients):
    text = "options { blackhole { 10.1/16; 224/3; }; };"
    found = read(text + view("in", clients) + view("out", "any;"))
    assert not found.zones[0].is_private
    assert file_for("10.1.0.1", found) != "in"
    admitted = Addresses.of(*found.settings["access"]["query"])
    assert Addresses.of("0.0.0.0/0") - admitted == Addresses.of("10.1.0.0/16", "224.0.0.0/3")


def test_a_blackholed_client_gets_no_private_zone():
    found = read("options { blackhole { 10.1/16; }; allow-query { 10/8; }; };" + view("a", "any;"))
    assert [file_for(each, found) for each in ("10.1.0.1", "10.2.0.1")] == [None, "a"]


def read_options(options, more=""):
    text = f"options {{ {options} }}; {more}"
    return read_named_conf("/named.conf", lambda path: [(path, text)], None, ["192.168.1.5/24"])


@pytest.mark.parametrize(("options", "admitted"), [
    ("", ["192.168.1.9"]), ("allow-query { 127.0.0.1; 10/8; };", ["10.0.0.9"]),
    ("allow-query { any; };", []),
])  # fmt: skip
def test_implied_recursion_is_imported_unless_it_is_public(options, admitted):
    found = read_options(options)
    allowed = Addresses.of(*found.settings["access"].get("recursion", ()))
    assert allowed & Addresses.of("192.168.1.9", "10.0.0.9") == Addresses.of(*admitted)
    assert admitted or found.left


@pytest.mark.parametrize(("options", "policy"), [
    ("dns64 64:ff9b::/96 { mapped { any; }; };", {"dns64": ["64:ff9b::/96"]}),
    ("dns64 64:ff9b::/96 { clients { ::1; }; };", None),
    ("response-policy { zone a; zone b policy disabled; };",
     {"zones": [{"name": "a", "action": "given"}, {"name": "b", "action": "watch"}]}),
    ('response-policy { zone "policy" policy drop; };',
     {"zones": [{"name": "policy", "action": "drop"}]}),
])  # fmt: skip
def test_policies_for_all_clients_are_imported_and_others_are_reported(options, policy):
    options += " allow-recursion { 10/8; };"
    found = read_options(options)
    assert found.settings.get("recursion", {}).get("policy") == policy
    assert bool(found.left) == (policy is None)
    parse_settings({"nodes": NODES, **found.settings})
    with_view = read_options(options, "view all { };")
    assert "recursion" not in with_view.settings and with_view.left
