"""Which zone a file holds."""

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.master_file import read_master_file
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrtypes import MX, NS, SOA

SOA_DATA = "ns1.example.org. admin 1 2 3 4 5\n"
HEAD = f"$TTL 60\n@ SOA {SOA_DATA}@ NS ns1.example.org.\n"
WHOLE = (
    f"shop.example. 60 SOA {SOA_DATA}shop.example. 60 NS ns1.example.org.\n"
    "www.shop.example. 60 A 192.0.2.1\n"
)
ROOT_SOA = "$ORIGIN .\n" + WHOLE.replace("shop.example. 60 SOA", "@ 60 SOA")


def zone_of(path, text, **options):
    """Return the name of the zone in a file, or the question about it."""
    try:
        return name_text(read_master_file(path, text, **options).origin)
    except InputError as error:
        return str(error)


@pytest.mark.parametrize(
    ("path", "text", "zone"),
    [
        ("shop.example.txt", HEAD, "shop.example."),
        ("db.2.0.192.in-addr.arpa.", HEAD + "7 PTR a.example.\n", "2.0.192.in-addr.arpa."),
        # Comments that other programs write:
        ("export.txt", ";; Domain:     shop.example.\n" + HEAD, "shop.example."),
        ("forward.db", "; $ORIGIN shop.example.\n" + HEAD, "shop.example."),
        ("x", ";  Database file x.dns for shop.example zone.\n" + HEAD, "shop.example."),
        ("shop.zone", "; $ORIGIN shop.\n" + HEAD, "shop."),
        ("x", "; shop.example [123]\n" + HEAD, "shop.example."),
        # Names that browsers and people give to copies:
        ("shop.example.txt (1)", HEAD, "shop.example."),
        ("shop.example.zone.txt", HEAD + "www.shop.example. A 192.0.2.1\n", "shop.example."),
        ("rev.2.0.192.in-addr.arpa", HEAD + "7 PTR a.example.\n", "2.0.192.in-addr.arpa."),
        # Name servers that would be hosts of the file:
        ("forward.shop.example", HEAD + "@ NS a.shop.example.\na A 192.0.2.1\n", "shop.example."),
        # Other records:
        ("shop.zone", HEAD + "www.shop. A 192.0.2.1\n", "shop."),
        ("shop.zone", HEAD + "www.shop.zone. A 192.0.2.1\n", "shop.zone."),
        # A record of another zone does not matter beside others:
        (
            "shop.example.db",
            HEAD + "www A 192.0.2.1\nns.other.test. A 192.0.2.1\n",
            "shop.example.",
        ),
    ],
)
def test_the_files_name_its_comments_and_its_records_show_the_zone(path, text, zone):
    assert zone_of(path, text) == zone


@pytest.mark.parametrize(
    ("path", "text", "zones"),
    [
        ("forward.db", HEAD, ["forward."]),
        ("forward.shop.example", HEAD, ["shop.example.", "forward.shop.example."]),
        ("shop.example.internal.zone", HEAD, ["shop.example.", "shop.example.internal."]),
        ("other.test.zone", "; Domain: shop.example\n" + HEAD, ["shop.example.", "other.test."]),
        ("reverse.shop.example", HEAD + "192.0.2.7 PTR a.example.\n", ["2.0.192.in-addr.arpa."]),
        ("other.test.zone", HEAD + "www.shop.example. A 192.0.2.1\n", ["other.test."]),
        ("x", "$ORIGIN .\n" + ROOT_SOA, ["shop.example."]),
        ("x", HEAD + "@ NS a.shop.example.\na A 192.0.2.1\n", ["shop.example."]),
        ("shop.example-2026-01-01.txt", HEAD, ["shop.example-2026-01-01."]),
    ],
)
def test_evidence_that_does_not_agree_becomes_a_question(path, text, zones):
    question = zone_of(path, text)
    assert f"may hold the zone {' or '.join(zones)}" in question
    assert zone_of(path, f"$ORIGIN {zones[0]}\n{text}") == zones[0]


def test_a_file_of_another_zone_than_the_given_one_is_refused():
    answer = zone_of("/uploads/x", ROOT_SOA, origin=parse_name("other.test"))
    assert "may hold the zone shop.example." in answer and "other.test." in answer
    assert "zone_files" not in answer


def test_a_zone_that_came_from_the_file_before_is_certain():
    known = parse_name("forward")
    assert zone_of("forward.db", HEAD, was_loaded=known.__eq__) == "forward."


@pytest.mark.parametrize(
    ("path", "text", "options"),
    [
        ("x", WHOLE.replace("shop.example. 60 SOA", "shop.example 60 SOA"), {}),
        ("shop.example.zone", HEAD.replace("@ SOA", "shop.example SOA"), {}),
        ("x", HEAD.replace("@ SOA", "shop.example SOA"), {"origin": parse_name("shop.example")}),
        ("shop.example.zone", ROOT_SOA, {}),
        ("x", "; Domain: shop.example\n" + ROOT_SOA, {}),
        ("x", "$ORIGIN shop.example.\n" + ROOT_SOA, {}),
        ("x", ROOT_SOA, {"origin": parse_name("shop.example")}),
        ("shop.example.zone", ROOT_SOA.replace(". 60", " 60"), {}),
    ],
)
def test_an_soa_without_final_dot_or_at_the_root_is_that_of_the_zone(path, text, options):
    contents = read_master_file(path, text, **options)
    assert name_text(contents.origin) == "shop.example."
    assert NS in contents.nodes[contents.origin]
    line = text[: text.index(" SOA ")].count("\n") + 1
    assert any(warning.startswith(f"{path}:{line}: ") for warning in map(str, contents.warnings))


def test_the_root_zone_remains_the_root_zone():
    delegations = "com. NS a.gtld.example.\norg. NS b.gtld.example.\n"
    assert zone_of("root", "$ORIGIN .\n" + HEAD + delegations) == "."
    assert zone_of("x", ROOT_SOA.replace("\n@ 60 SOA", "\n. 60 SOA")) == "."


def test_a_file_without_final_dots_gets_them_where_other_servers_refuse_it():
    origin = parse_name("shop.example")
    text = (
        f"$TTL 60\n@ SOA {SOA_DATA}@ NS ns1.provider.com\n@ MX 10 mx.provider.com\n"
        "@ MX 20 mail.eu.com\nmail.eu.com A 192.0.2.1\n"
    )
    node = read_master_file("x", text, origin=origin).nodes[origin]
    assert [rdata_text(NS, rdata) for rdata in node[NS].rdatas] == ["ns1.provider.com."]
    hosts = {rdata_text(MX, rdata) for rdata in node[MX].rdatas}
    assert hosts == {"10 mx.provider.com.", "20 mail.eu.com.shop.example."}
    served = text.replace("ns1.provider.com", "ns1.example.org.")
    node = read_master_file("x", served, origin=origin).nodes[origin]
    assert "10 mx.provider.com.shop.example." in {rdata_text(MX, r) for r in node[MX].rdatas}
    assert SOA in node


def test_no_name_ends_with_that_of_its_zone_twice(tmp_path):
    text = (
        "$ORIGIN shop.example.\n$TTL 60\n@ SOA ns1.shop.example h.shop.example 1 2 3 4 5\n"
        "@ NS ns1.shop.example\nns1.shop.example A 192.0.2.1\nwww CNAME shop.example\n"
    )
    contents = read_master_file("x", text)
    assert {name_text(owner) for owner in contents.nodes} == {
        "shop.example.", "ns1.shop.example.", "www.shop.example.",
    }  # fmt: skip
    assert rdata_text(NS, contents.nodes[contents.origin][NS].rdatas[0]) == "ns1.shop.example."
    assert [warning.split(":")[1] for warning in map(str, contents.warnings)] == [
        "3",
        "4",
        "5",
        "6",
    ]


def test_an_soa_without_any_other_record_in_its_zone_is_refused():
    text = WHOLE.replace("shop.example. 60 SOA", "example.org. 60 SOA")
    assert "no other record is in this zone" in zone_of("x", text)


@pytest.mark.parametrize("part", ["x", " ", "x ", "a.", ";", "\u201c", "\u201cx\u201d ", "1 ", '"'])
@pytest.mark.long
def test_long_lines_without_sense_are_judged_at_once(part):
    line = part * (250_000 // len(part))
    zone_of("x", f"a {line}\n{line}\n{HEAD}")
