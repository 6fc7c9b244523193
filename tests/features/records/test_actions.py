"""The search for records looks at octets first, and must not miss a text that way."""

from urllib.parse import quote

import pytest

from dns_node.dns.zone.node_row import compose_node, owner_key
from dns_node.features.records.search import RowFilter
from dns_node.wire.display import display_name, display_rdata
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import make_rrset, parse_type, rdata_text, spell_master_rdata
from dns_node.wire.spelling import fold_rdata

OWNER = parse_name("x1.bücher.пример.example.")


def stored(kind, text):
    rrtype = parse_type(kind)
    rdata = fold_rdata(rrtype, spell_master_rdata(rrtype, text, signatures=True))
    return rrtype, rdata, compose_node(OWNER, {rrtype: make_rrset(rrtype, 60, [rdata])})


def is_found(wanted, key, row):
    """Return whether a scan finds *row* among other rows."""
    other = stored("A", "203.0.113.9")[2]
    batches = wanted.scan(iter([(b"a\0", other), (key, row), (b"z\0", other)]))
    return any(key in matching for _, matching in batches)


def parts_of(*texts):
    ends = ((text, end) for text in texts for end in range(len(text) + 1))
    return {text[start:end] for text, end in ends for start in range(max(0, end - 14), end)}


@pytest.mark.parametrize(
    ("kind", "text"),
    [
        ("MX", "10 mx1.example.com."),
        ("SOA", "ns.example.com. admin.1.example. 2026122101 3600 600 86400 300"),
        ("SRV", "0 5 5060 sip.10.example."),
        ("TXT", '"v=spf1 ip4:192.0.2.1 -all" "12 34" "Grüße \\"X\\""'),
        ("PTR", "192.0.2.1.example."),
        ("CNAME", "xn--bcher-kva.xn--e1afmkfd.example."),
        ("A", "192.0.2.1"),
        ("AAAA", "2001:db8:0:1::a"),
        ("A", "10.45.93.0"),
        ("AAAA", "::ffff:192.0.2.1"),
        ("AAAA", "::192.0.2.1"),
        ("CAA", '128 issue "ca.example"'),
        ("DS", "4711 13 2 " + "0a" * 32),
        ("NSEC", "next.example. A MX RRSIG TYPE1234"),
        ("NSEC3", "1 0 12 aabbccdd 2t7b4g4vsa5smi47k61mv5bv1a22bojr MX RRSIG"),
        ("HTTPS", "1 . alpn=h2"),
    ],
)
def test_every_part_of_a_records_text_is_found(kind, text):
    rrtype, rdata, row = stored(kind, text)
    parts = parts_of(rdata_text(rrtype, rdata), display_rdata(rrtype, rdata))
    assert [p for p in parts if not is_found(RowFilter(content=p), b"", row)] == []
    assert RowFilter(search=kind.lower()).may_match(b"", row)
    assert kind == "HTTPS" or not RowFilter(search="nowhere").may_match(b"", row)


def test_every_part_of_a_name_is_found():
    key, row = owner_key(OWNER), stored("A", "192.0.2.1")[2]
    parts = parts_of(name_text(OWNER))
    parts |= {part for part in parts_of(display_name(OWNER)) if not part.isascii()}
    assert [p for p in parts if not RowFilter(name=p).may_match(key, row)] == []
    assert [p for p in parts if not is_found(RowFilter(search=p), key, row)] == []
    assert not any(RowFilter(name=p).may_match(key, row) for p in ("example.x1", "bächer"))


@pytest.mark.parametrize(
    ("query", "found"),
    [
        ("search=BÜCH", ["A", "CNAME"]),
        ("search=bücher.example.org", ["A", "CNAME"]),
        ("search=xn--bcher+A", ["A"]),
        ("name=bücher", ["A"]),
        ("search=grüße", ["TXT"]),
        ("content=Grüße", ["TXT"]),
        ("search=früher&disabled=true", ["SPF"]),
        ("search=2.77", ["A"]),
        ("search=früher", []),
    ],
)
def test_unicode_forms_and_disabled_records_are_found(client, query, found):
    def put(name, kind, *records, **more):
        place = {"name": f"{name}.example.org", "type": kind}
        return {"do": "replace", **place, "records": records, **more}

    first = [put("shop", "CNAME", "bücher.example.org."), put("text", "TXT", '"Viele Grüße"')]
    then = [
        put("bücher", "A", "192.0.2.1", disabled=["192.0.2.77"]),
        put("old", "SPF", disabled=['"früher"']),
    ]
    for changes in (first, then):
        assert client.ask("POST", "/v1/changes", {"changes": changes})[0] == 200
    for path in ("/v1/records", "/v1/zones/example.org/rrsets"):
        rrsets = client.ask("GET", f"{path}?{quote(query, safe='=&+')}")[1]["rrsets"]
        assert sorted(each["type"] for each in rrsets) == found
