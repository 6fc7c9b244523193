"""What `named.conf` says, as operators write it."""

from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.load import parse_settings
from dns_node.diagnostics.errors import InputError
from dns_node.integrations.importing.bind.named_conf import read_named_conf
from dns_node.integrations.importing.bind.named_syntax import parse_statements
from dns_node.integrations.importing.model.configuration import Grant, OtherServer
from dns_node.integrations.importing.rights import rules_by_key
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.names import name_text

FILES = Path(__file__).parent / "configurations"


def read(path):
    """Return the fixture with the name of the file that is asked for."""
    return [(path, (FILES / Path(path).name).read_text())]


def texts(**files):
    """Return a reader of files in memory; it reads `main` for any other name."""
    return lambda path: [(path, files[path.rpartition("/")[2]])]


def zones_of(found):
    return {name_text(zone.apex): zone for zone in found.zones}


def test_zones_have_their_files_below_the_working_directory():
    files = {name: zone.file for name, zone in zones_of(whole()).items()}
    assert files == {
        "example.com.": "/var/named/master/example.com",
        "example.net.": "/srv/dns/example.net",
        "signed.example.": "/var/named/signed.example",
        "closed.example.": "/var/named/closed",
        "0/25.2.0.192.in-addr.arpa.": "/var/named/reverse",
        "raw.example.": "/var/named/raw",
        "partner.example.": "",
    }


def whole():
    return read_named_conf("/etc/named.conf", read)


def views(view=None):
    return read_named_conf("/etc/views.conf", read, view)


def test_primaries_come_from_nested_lists():
    assert zones_of(whole())["partner.example."].primaries == (
        OtherServer("203.0.113.1", 5353, "axfr-key"),
        OtherServer("2001:db8::1"),
        OtherServer("203.0.113.2"),
    )
    secret = "c2VjcmV0IG9mIHRoZSB0ZXN0cw=="
    assert whole().keys[0] == TsigKeyText("axfr-key", "hmac-sha512", secret)


def test_lists_that_name_each_other_many_times_are_read_once():
    lists = ["acl a0 { 192.0.2.1; };", "primaries p0 { 192.0.2.2; };"]
    lists += [f"acl a{number + 1} {{ {f'a{number}; ' * 50} }};" for number in range(15)]
    lists += [f"primaries p{number + 1} {{ {f'p{number}; ' * 50} }};" for number in range(7)]
    lists.append("zone a.test { type primary; file a;")
    lists.append("allow-transfer { a15; }; also-notify { p7; }; };")
    found = read_named_conf("/main", texts(main="\n".join(lists)))
    (one,) = found.zones
    assert one.grants == (Grant("transfer", ("192.0.2.1",)),)
    assert one.notified == (OtherServer("192.0.2.2"),)


def test_rights_become_rules():
    zones = zones_of(whole())
    assert zones["example.com."].grants == (
        Grant("transfer", ("198.51.100.2", "198.51.100.3")), Grant("transfer", key="axfr-key"),
    )  # fmt: skip
    assert rules_by_key([zones["example.net."]]) == {
        "": ("allow transfer on example.net",),
        "acme-key": ("allow update on example.net names _acme-challenge.example.net types TXT",),
        "dhcp-key": (
            "allow update on example.net names dyn.example.net, *.dyn.example.net types A, AAAA, "
            "DHCID",
        ),
        "admin-key": ("allow update on example.net",),
    }


def test_what_can_not_be_taken_is_said_with_its_place():
    places = {}
    for problem in whole().left:
        places.setdefault(problem.where.rpartition(":")[2], str(problem))
    text = (FILES / "named.conf").read_text().split("\n")
    expected = [
        "rate-limit", "krb5-self", "partner.example", "allow-recursion",
    ]  # fmt: skip
    numbers = [next(n for n, line in enumerate(text, 1) if word in line) for word in expected]
    assert sorted(map(int, places)) == sorted(numbers)


def test_one_view_can_be_chosen():
    guests = views("guests")
    staff = zones_of(views("staff"))
    assert [*staff] == ["staff.example.", "example.com."]
    assert staff["example.com."].file == zones_of(guests)["example.com."].file
    assert zones_of(guests)["example.com."].file == "/var/named/guests"
    assert any("only some clients" in one.what for one in guests.left)
    with pytest.raises(InputError, match="no view strangers"):
        views("strangers")
    only = f"view all {{ recursion no; allow-transfer {{ none; }}; {ZONE} }};"
    found = read_named_conf("/etc/main", texts(main=only))
    assert [*zones_of(found)] == ["a.example."] and not found.left


def test_settings_are_keys_of_our_configuration():
    settings = dict(whole().settings)
    places = settings.pop("query_loc")
    assert places == ["192.0.2.53:53", "127.0.0.1:53"]
    nodes = {"0": {"raft_loc": "127.0.0.1:1", "query_loc": places}}
    read = parse_settings({"nodes": nodes, **settings})
    assert read.access.recursion == (
        "192.0.2.0/24", "10.0.0.0/8", "2001:db8:1::/48", "127.0.0.0/8", "::1/128",
    )  # fmt: skip
    assert read.recursion.mode == "forwarding"
    assert [str(one) for one in settings["recursion"]["upstreams"]] == [
        "192.0.2.1:53", "192.0.2.2:5300",
    ]  # fmt: skip
    assert [(route.suffix, route.kind) for route in read.recursion.routes] == [
        ("corp.internal.", "forward"), ("lab.internal.", "stub"),
    ]  # fmt: skip


def main(text):
    return read_named_conf("/main", texts(main=text))


ZONE = 'zone "a.example" { type master; file "a"; };'


@pytest.mark.parametrize("place", ["options { %s };", "view v { %s " + ZONE + " };"])
def test_a_policy_that_signs_all_zones_applies_to_each(place):
    text = place % "allow-transfer { none; }; dnssec-policy default;"
    assert main(text if ZONE in text else text + ZONE).zones[0].key_store
    unsigned = ZONE.replace("type", "dnssec-policy none; type")
    assert not main(f"options {{ dnssec-policy default; }}; {unsigned}").zones[0].key_store


def test_where_everybody_could_transfer_the_consequence_is_said():
    (problem,) = main(f"options {{ recursion no; }}; {ZONE}").left
    assert "a.example." in problem.what and "transfers.rules" in problem.hint
    for clients in "none", "192.0.2.1", "any":
        assert not main(
            f"options {{ recursion no; allow-transfer {{ {clients}; }}; }}; {ZONE}"
        ).left


def test_clients_of_a_zone_are_no_exception_if_they_are_those_of_all_zones():
    text = "options { allow-transfer { none; }; allow-query { 10/8; }; };"
    assert not main(text + ZONE.replace("type", "allow-query { 10.0.0.0/8; }; type")).left
    (zone,) = main(text + ZONE.replace("type", "allow-query { 10.1.0.0/16; }; type")).zones
    assert zone.is_private


def test_files_of_powerdns_have_zones_of_a_type_of_its_own():
    (zone,) = main(ZONE.replace("master", "native")).zones
    assert zone.file == "/a"


@pytest.mark.parametrize(("listed", "places"), [
    ("127.0.0.1; any;", ["0.0.0.0:53"]),
    ("192.0.2.1; localhost;", ["192.0.2.1:53", "127.0.0.1:53"]),
    ("none;", []),
])  # fmt: skip
def test_a_node_listens_where_the_server_did(listed, places):
    settings = main(f"options {{ listen-on {{ {listed} }}; listen-on-v6 {{ none; }}; }};").settings
    assert settings.get("query_loc", []) == places


def test_how_names_are_resolved_moves_in():
    text = (
        'options { forward only; forwarders { 192.0.2.1; }; validate-except { "corp"; };'
        " dnssec-validation no; allow-query { any; }; recursion no; };"
    )
    assert main(text).settings == {
        "access": {"query": ["any"], "recursion": []},
        "recursion": {
            "mode": "forwarding", "upstreams": ["192.0.2.1:53"], "fallback": False,
            "validation": False, "negative_trust_anchors": ["corp"],
        },
    }  # fmt: skip


def test_the_configuration_that_debian_ships():
    path = Path("/etc/bind/named.conf")
    if not path.exists():
        pytest.skip("needs bind9")
    found = read_named_conf(str(path), lambda name: [(name, Path(name).read_text())])
    assert {"localhost.", "127.in-addr.arpa."} <= {*zones_of(found)}


@pytest.mark.parametrize(("text", "place"), [
    ('options {\n directory "/x"\n};', "main:2"),
    ("zone a {\n type master;\n", "main:1"),
    ("};", "main:1"),
    ("a;\n/* never ends", "main:2"),
    ('include "main";', "main"),
    ("{" * 100, "main:1"),
])  # fmt: skip
def test_bad_syntax_is_refused_with_its_place(text, place):
    with pytest.raises(InputError) as error:
        read_named_conf("/main", texts(main=text))
    assert error.value.problems[0].where.lstrip("/") == place


WORDS = (
    "a.example", "type", "master", "slave", "forward", "file", "key", "grant", "name", "zonesub",
    "port", "!", "any", "10/8", "192.0.2.1", "x", "IN", "secret", "yes",
)  # fmt: skip
STATEMENTS = (
    "options", "zone", "view", "acl", "primaries", "key", "listen-on", "allow-transfer", "type",
    "update-policy", "also-notify", "forwarders", "allow-query", "dnssec-policy", "file", "masters",
    "match-clients", "directory",
)  # fmt: skip


def statement(inner):
    words = st.lists(st.sampled_from(WORDS), max_size=4).map(" ".join)
    block = st.lists(inner, max_size=5).map(lambda found: f"{{ {' '.join(found)} }}")
    name = st.sampled_from(("", *STATEMENTS))
    return st.builds("{} {} {};".format, name, words, st.one_of(st.just(""), block))


@given(st.lists(statement(statement(statement(st.just("x;")))), max_size=6).map(" ".join))
def test_any_statements_are_read_or_refused(text):
    try:
        read_named_conf("/main", texts(main=text))
    except InputError as error:
        assert error.problems


@given(st.text(alphabet='ab{};"/*#\\\n ', max_size=60))
def test_any_text_is_read_or_refused(text):
    try:
        parse_statements("any", text)
    except InputError as error:
        assert error.problems[0].where.startswith("any:")
