"""Every statement of `named.conf` is imported, irrelevant or reported."""

import pytest

from dns_node.integrations.importing.bind.named_options import COUNTERPARTS
from dns_node.integrations.importing.model.configuration import OtherServer
from dns_node.integrations.importing.settings import with_valid_settings
from dns_node.integrations.importing.source import open_configuration
from tests.integrations.importing.test_named_conf import main

ZONE = "zone a.example { type primary; file a; allow-transfer { none; }; %s };"


@pytest.mark.parametrize(("section", "statement"), [
    ("%s", "novelty yes;"),
    ("options { %s };", "novelty yes;"),
    ("view v { %s };", "novelty yes;"),
    ("view v { server 192.0.2.1 { %s }; };", "novelty yes;"),
    (ZONE, "novelty yes;"),
    (ZONE, "allow-update-forwarding { any; };"),
    (ZONE, "notify-source 192.0.2.1;"),
    (ZONE, "notify explicit;"),
    (ZONE, "forwarders { 192.0.2.1; };"),
    ("view v { %s };", "max-cache-ttl 60;"),
    ("options { %s };", "max-cache-ttl P1M;"),
    ("options { %s };", "allow-new-zones yes;"),
    ("options { %s };", "forwarders { 192.0.2.1 tls t; };"),
    ("options { transfer-source 192.0.2.1; %s };", "notify-source 192.0.2.2;"),
    ("%s", "view v chaos { };"),
])  # fmt: skip
def test_a_statement_without_effect_is_reported_with_its_line(section, statement):
    assert "/main:2" in {problem.where for problem in main(section % f"\n{statement}\n").left}


def test_statements_that_make_no_difference_are_not_reported():
    text = 'logging { }; options { recursion no; auth-nxdomain NO; pid-file "p"; notify yes; };'
    assert not main(text + ZONE % "allow-update-forwarding { none; };").left


@pytest.mark.parametrize("zone", [
    "zone bind chaos { type primary; file a; };",
    "zone org { type mirror; };",
    ZONE % 'database "ldap";',
    ZONE % "masterfile-format map;",
    ZONE % "template t;",
])  # fmt: skip
def test_a_zone_whose_data_is_elsewhere_is_left_out_and_reported(zone):
    found = main(zone)
    assert found.left and not found.zones


@pytest.mark.parametrize("place", ["%s", "view v { match-clients { 10/8; }; %s };"])
def test_a_mirror_of_the_root_needs_no_primaries(place):
    (zone,) = main(place % 'zone "." { type mirror; };').zones
    assert zone.apex == b"\0" and zone.is_private == ("view" in place)
    assert {OtherServer("192.5.5.241"), OtherServer("192.0.32.132")} < set(zone.primaries)
    assert OtherServer("198.41.0.4") not in zone.primaries


@pytest.mark.parametrize(("name", "kind", "primary", "is_reported"), [
    (".", "mirror", "192.0.2.1", False),
    ("org", "mirror", "192.0.2.1", False),
    ("corp", "mirror", "192.0.2.1", True),
    ("example.org", "mirror", "192.0.2.1", True),
    (".", "slave", "192.5.5.241", False),
    (".", "secondary", "192.0.2.1", True),
])  # fmt: skip
def test_a_copy_is_reported_if_its_validation_differs(name, kind, primary, is_reported):
    zone = f'zone "{name}" {{ type {kind}; primaries {{ {primary}; }}; }};'
    found = main("options { recursion no; };" + zone)
    assert [each.primaries for each in found.zones] == [(OtherServer(primary),)]
    assert bool(found.left) == is_reported


def test_servers_get_the_key_of_the_most_specific_server_statement():
    (zone,) = main("""
        options { port 54; };
        server 192.0.2.0/24 { keys wide; }; server 192.0.2.1 { keys { narrow; }; };
        zone a.example {
            type secondary; primaries { 192.0.2.1; };
            also-notify port 55 { 192.0.2.2; 192.0.2.3 key own; 2001:db8::1; };
        };
    """).zones
    assert zone.primaries == (OtherServer("192.0.2.1", 54, "narrow"),)
    assert [server.key for server in zone.notified] == ["wide", "own", ""]


def test_notify_no_switches_off_also_notify():
    found = main("options { notify no; };" + ZONE % "also-notify { 192.0.2.1; };")
    assert not found.zones[0].notified
    assert found.settings["transfers"] == {"notify_ns": False}


def test_options_become_valid_settings():
    found = main("""options {
        notify-source 192.0.2.1; transfer-source-v6 2001:db8::1; version none; port 54;
        max-cache-ttl 1h30m; max-ncache-ttl PT5M; listen-on-v6 { none; };
        listen-on { 192.0.2.1; }; listen-on tls t { any; }; listen-on tls t http h { 192.0.2.1; };
    };""")
    settings = with_valid_settings(found, "0").settings
    assert settings["source_addresses"] == ["192.0.2.1", "2001:db8::1"]
    assert settings["identity"] == {"version": None}
    assert settings["recursion"]["cache"] == {"ttl_max_s": 5400, "negative_ttl_max_s": 300}
    assert [settings[key] for key in ("query_loc", "tls_loc", "https_loc")] == [
        ["192.0.2.1:54"], ["0.0.0.0:853"], ["192.0.2.1:443"],
    ]  # fmt: skip


@pytest.mark.parametrize("option", COUNTERPARTS)
def test_each_counterpart_is_a_setting(option):
    values = dict.fromkeys(("answer-cookie", "send-cookie", "synth-from-dnssec"), "1")
    value = '"/etc/dns.keytab"' if "keytab" in option else values.get(option, "100")
    found = main(f"options {{ recursion no; {option} {value}; }};")
    assert not with_valid_settings(found, "0").left


@pytest.mark.parametrize("line_end", ["\r", "\r\n"])
@pytest.mark.parametrize("text", [
    "// BIND\n" + ZONE % "",
    "# Knot DNS\nzone:\n  - domain: a.example\n",
    "# NSD\nzone:\n  name: a.example\n  zonefile: a\n",
])  # fmt: skip
def test_formats_are_recognized_with_any_line_ends(tmp_path, text, line_end):
    path = tmp_path / "old.conf"
    path.write_text(text, newline=line_end)
    (zone,) = open_configuration(str(path), str(tmp_path), None).configuration.zones
    assert zone.apex == b"\1a\7example\0"


def test_synth_from_dnssec_sets_aggressive_nsec() -> None:
    found = main("options { synth-from-dnssec no; };")
    assert found.settings["recursion"] == {"aggressive_nsec": False}


@pytest.mark.parametrize(("rules", "is_on", "is_reported"), [
    (None, True, False),
    ("order cyclic;", True, False),
    ('class IN type ANY name "*" order RANDOM; order fixed;', True, False),
    ("type A order random; type AAAA order cyclic; order none;", True, False),
    ("order none;", False, False),
    ("class CH order random;", False, False),
    ("order fixed;", False, True),
    ("type MX order random;", False, True),
    ("type A order random;", True, True),
    ('name "www.a.example" order none; order random;', True, True),
])  # fmt: skip
def test_rrset_order_sets_round_robin(rules: str | None, is_on: bool, is_reported: bool) -> None:
    option = f"rrset-order {{ {rules} }};" if rules else ""
    found = with_valid_settings(main(f"options {{ recursion no; {option} }}; {ZONE % ''}"), "0")
    assert found.settings.get("round_robin", False) is is_on
    assert bool(found.left) is is_reported


@pytest.mark.parametrize(("own", "is_on"), [("", False), ("rrset-order { order cyclic; };", True)])
def test_a_view_inherits_or_replaces_rrset_order(own: str, is_on: bool) -> None:
    found = main(f"options {{ rrset-order {{ order none; }}; }}; view v {{ {own} {ZONE % ''} }};")
    assert found.settings.get("round_robin", False) is is_on
