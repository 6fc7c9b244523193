"""Values as other DNS servers write them either work, or are answered with what to write."""

import pytest

from dns_node.config.environment import variables
from dns_node.config.ineffective import find_ineffective
from dns_node.config.load import parse_settings
from dns_node.config.new_zone_names import parse_mailbox
from dns_node.config.shared_settings import LIVE
from dns_node.config.typed_values import UNREADABLE, ParseContext
from dns_node.integrations.backends.store_source import is_selected
from dns_node.wire.names import labels

SHAPES = {".".join(path): shape for path, shape in variables().values()}
NODES = {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}


def view(**keys):
    return [{"name": "office", "networks": ["10.0.0.0/8"], **keys}]


def backend(**keys):
    return [{"name": "db", "type": "coredns_mysql", **keys}]


REFUSED = [
    ("access.query", ["none"], "[]"),
    ("access.query", ["localhost"], '"127.0.0.0/8"'),
    ("access.query", ["localnets"], "192.168."),
    ("access.query", ["ANY"], '"any"'),
    ("access.query", ["!10.0.0.1"], "exclude"),
    ("access.query", ["10/8"], '"10.0.0.0/8"'),
    ("access.query", ["192.168.1.*"], '"192.168.1.0/24"'),
    ("access.query", ["192.168.1.7/24"], '"192.168.1.0/24"'),
    ("access.query", ["192.168.1.0 255.255.255.0"], '"192.168.1.0/24"'),
    ("access.query", ["10.0.0.4-10.0.0.9"], '"10.0.0.4/30", "10.0.0.8/31"'),
    ("access.query", ["10.0.0.0/8;"], '"10.0.0.0/8"'),
    ("rate_limit.exempt", ["[2001:db8::1]/32"], '"2001:db8::/32"'),
    ("default_ttl_s", "hourly", "3600"),
    ("default_ttl_s", "60", "Write 60"),
    ("history.age_max_h", "weekly", "168"),
    ("logging.query_log_mib", "2G", "2048"),
    ("backups.every", 7200, '"2h"'),
    ("backups.every", "daily", '"1d"'),
    ("backups.every", "never", "null"),
    ("cookies.enabled", "yes", "Write true"),
    ("cookies.enabled", 0, "Write false"),
    ("rate_limit.mode", False, 'Write "off"'),
    ("logging.level", "WARN", 'Write "warning"'),
    ("nodes.query_loc", "192.0.2.1@5353", '"192.0.2.1:5353"'),
    ("nodes.query_loc", "::1#53", '"[::1]:53"'),
    ("nodes.query_loc", "*:53", '"0.0.0.0:53"'),
    ("nodes.query_loc", 53, '"0.0.0.0:53"'),
    ("nodes.query_loc", "192.0.2.1", '"192.0.2.1:PORT"'),
    ("views", view(countries=["de"]), '"DE"'),
    ("views", view(continents=["eu"]), 'Write "EU"'),
    ("views", view(zones=[".corp.example"]), 'Write "corp.example"'),
    ("backends.servers", backend(host="db.bücher.example:3306"), '"db.xn--bcher-kva.example"'),
    ("alarms.webhook", "https://bücher.example/", "xn--"),
]

WITHOUT_EFFECT = [
    ("access.query", ["0.0.0.0"], '"any"'),
    ("access.recursion", ["::ffff:10.0.0.0/104"], '"10.0.0.0/8"'),
    ("views", view(networks=["0.0.0.0/32"]), '"any"'),
    ("views", view(zones=["*.corp.example"]), 'Write "corp.example"'),
    ("views", view(zones=["/corp.example/"]), 'Write "corp.example"'),
    ("views", view(zones=["||corp.example^"]), 'Write "corp.example"'),
    ("views", view(zones=["192.168.0.0/23"]), '"0.168.192.in-addr.arpa", "1.168.192.in-addr.arpa"'),
    ("views", view(zones=["fd00::/8"]), '"d.f.ip6.arpa"'),
    ("views", view(zones=["any"]), "names"),
    ("views", view(keys=["none"]), "[]"),
    ("views", view(countries=["UK"]), '"GB"'),
    ("views", view(countries=["EU"]), "continents"),
    ("views", view(countries=["ZZ"]), "ISO 3166"),
    ("backends.servers", backend(zones=[".example.com"]), '"*.example.com"'),
    ("backends.servers", backend(zones=["any"]), '"*"'),
    ("backends.servers", backend(zones=["*", "!a.example"]), "exclude"),
    ("backends.servers", backend(zones=["bü*.example"]), "Unicode"),
    ("auto_zones.name_servers", ["ns1"], '"ns1.{zone}"'),
    ("auto_zones.rname", "hostmaster", '"hostmaster.{zone}"'),
    ("identity.version", "none", "null"),
    ("identity.server_id", "hostname", "{id}"),
    ("logging.query_log", "off", "null"),
    ("logging.query_log", "stdout", "./stdout"),
    ("logging.dnstap", "127.0.0.1@6000", "path"),
    ("logging.dnstap", "unix:///run/dnstap.sock", '"/run/dnstap.sock"'),
    ("backups.directory", "s3://bucket/dns", "path"),
    ("nodes.data_dir", "~/dns", "whole path"),
    ("nodes.zone_files", [{"file": "db.10", "origin": "10.0.0.0/8"}], '"10.in-addr.arpa"'),
    ("members.preferred_leaders", ["none"], "[]"),
]

WORKING = [
    ("access.query", ["any", "0.0.0.0/0", "::/0", "::1", "10.0.0.0/255.0.0.0", "2001:DB8::/32"]),
    ("views", view(zones=["Corp.Example.", "bücher.example", "0/25.2.0.192.in-addr.arpa", "lan"])),
    ("views", view(zones=["a\\$b.example", "_msdcs.corp.example"], countries=["GB", "NA", "XK"])),
    ("backends.servers", backend(zones=["*", "*.example.com", "shop-*"], password="none")),
    ("auto_zones.name_servers", ["ns1.{zone}", "ns.bücher.example", "localhost"]),
    ("nodes.data_dir", "1"),
    ("nodes.zone_files", ["zones/*.zone", "./stdout"]),
]


def read(key, value):
    reading = ParseContext("/")
    return SHAPES[key].read(value, key, reading), reading


@pytest.mark.parametrize(("key", "value", "hint"), REFUSED)
def test_an_invalid_value_is_refused_with_what_to_write(key, value, hint):
    (problem,) = read(key, value)[1].problems
    assert hint in problem.hint


@pytest.mark.parametrize(("key", "value", "hint"), WITHOUT_EFFECT)
def test_a_value_without_effect_is_still_read_and_gets_a_warning(key, value, hint):
    found, reading = read(key, value)
    assert (found is UNREADABLE, reading.problems) == (False, [])
    (warning,) = reading.warnings
    assert hint in warning.hint


@pytest.mark.parametrize(("key", "value"), WORKING)
def test_a_value_that_works_gets_no_warning(key, value):
    _, reading = read(key, value)
    assert reading.problems + reading.warnings == []


def test_no_key_fails_on_any_of_these_values():
    values = [row[1] for row in (*REFUSED, *WITHOUT_EFFECT)] + ["", " ", "-", "@", "[", 1.5, {}]
    for key in SHAPES:
        for value in (*values, *([each] for each in values)):
            found, reading = read(key, value)
            assert found is not UNREADABLE or reading.problems


def test_the_defaults_have_no_warnings():
    assert find_ineffective(parse_settings({"nodes": NODES}), {}) == []


def test_items_can_be_added_to_every_setting_that_is_a_list():
    assert [
        n for n, one in LIVE.items() if type(one.default) is list and not one.shape.is_list
    ] == []


def test_a_pattern_in_unicode_matches_the_zones_that_it_names():
    (found,), _ = read("backends.servers", backend(zones=["*.Bücher.example"]))
    assert is_selected("shop.xn--bcher-kva.example.", found.zones)


def test_rfc1035_the_dots_in_the_local_part_of_a_mailbox_stay_in_one_label():
    assert labels(parse_mailbox("jo.doe@example.com")) == (b"jo.doe", b"example", b"com")
    assert parse_mailbox("jo\\.doe@example.com") == parse_mailbox("jo\\.doe.example.com")


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({"access": {"query": ["10.0.0.0/8"], "recursion": ["10.1.0.0/16", "::1"]}}, []),
        ({"access": {"query": ["::1"], "recursion": ["10.0.0.0/8"]}}, ["access.recursion"]),
        ({"views": view(block_lists=["ads.rpz"])}, ["views.office.block_lists"]),
        ({"views": view(block_lists=["ads.rpz"], recursion=True)}, []),
        ({"views": view(block_lists=["ads.rpz"]), "access": {"recursion": ["10.9.0.0/16"]}}, []),
        ({"views": view(upstreams=["192.0.2.1"], recursion=False)}, ["views.office.upstreams"]),
    ],
)
def test_a_key_that_lacks_another_one_gets_a_warning(keys, expected):
    settings = parse_settings({"nodes": NODES, **keys})
    assert [each.where for each in find_ineffective(settings, {})] == expected
