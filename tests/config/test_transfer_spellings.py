"""Values of `transfers` as people write them for other nameservers work, or get a hint."""

import pytest

from dns_node.config.secondary_servers import parse_secondary
from dns_node.config.shared_settings import ALL
from dns_node.config.typed_values import ParseContext


def objections(key, value):
    reading = ParseContext("/")
    ALL[f"transfers.{key}"].shape.read(value, key, reading)
    return reading.problems, reading.warnings


def secondary(**keys):
    return [{"zone": "example.org", "primaries": ["192.0.2.1"], **keys}]


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("192.0.2.1 port 5353", "192.0.2.1:5353"),
        ("192.0.2.1@5353", "192.0.2.1:5353"),
        ("2001:db8::1@5353", "[2001:db8::1]:5353"),
        ("192.0.2.1@5353 ns2", "192.0.2.1:5353 key ns2"),
        ("192.0.2.1 NOKEY", "192.0.2.1"),
        ('192.0.2.1 port 53 key "ns2";', "192.0.2.1:53 key ns2"),
        ('192.0.2.1 key "ns2"', "192.0.2.1 key ns2"),
    ],
)
def test_a_foreign_server_entry_gets_a_hint_that_works(written, meant):
    problems, warnings = objections("notify", [written])
    assert f'"{meant}"' in str((problems + warnings)[0])
    assert objections("notify", [meant]) == ([], [])


def test_a_pattern_in_unicode_matches_the_zone():
    assert parse_secondary("192.0.2.1 on *.Bücher.example").has("a.xn--bcher-kva.example")


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("notify", ["192.0.2.1 on a.example,b.example"]),
        ("notify", ["192.0.2.1 on .example"]),
        ("notify", ["0.0.0.0"]),
        ("notify", [f"192.0.2.1:{port}" for port in range(1, 502)]),
        ("catalog", "none"),
        ("secondaries", secondary(zone="*.example.org")),
        ("secondaries", secondary(zone="192.0.2.0/24")),
        ("secondaries", secondary(primaries=["192.0.2.1#ns.example.org"])),
        ("secondaries", secondary(key="NOKEY")),
        ("secondaries", secondary(tls="none")),
        ("secondaries", secondary(catalog=True, own_catalog=True)),
    ],
)
def test_a_released_value_without_its_effect_is_read_with_a_warning(key, value):
    problems, warnings = objections(key, value)
    assert warnings and not problems


@pytest.mark.parametrize("zone", ["bücher.example", "0/26.2.0.192.in-addr.arpa", "."])
def test_unusual_names_of_secondary_zones_are_accepted(zone):
    assert objections("secondaries", secondary(zone=zone)) == ([], [])


def test_a_key_in_the_entry_of_a_primary_gets_a_hint():
    problems, _ = objections("secondaries", secondary(primaries=["192.0.2.1 port 54 key ns2"]))
    assert '"192.0.2.1:54"' in str(problems[0]) and '"key": "ns2"' in str(problems[0])
