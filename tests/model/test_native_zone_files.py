"""The native reader of zone files against its definition: the same zone, the same words."""

from math import inf

import msgspec
import pytest
from hypothesis import event, given
from hypothesis import strategies as st

from dns_node.cluster.operations import staged_rows
from dns_node.cluster.operations.staging import PublishRows, StageRows
from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.check import ZoneLimits
from dns_node.dns.zone.contents import Inherited
from dns_node.dns.zone.master_file import read_master_file
from dns_node.dns.zone.node_row import rows_digest
from dns_node.dns.zone.nodes import PackedNodes
from dns_node.dns.zone.packed_builder import PackedBuilder
from dns_node.dns.zone.reading_limits import FileLimits, ReadBudget
from dns_node.features.zone_files.import_plan import difference, find_difference
from dns_node.native_module import CHOICE_VARIABLE, PYTHON, find_module
from dns_node.wire.names import parse_name
from tests.cluster.operations.commands import Store
from tests.dns.zone.strategies import EVERYDAY_DATA, HOST_TEXTS

pytestmark = pytest.mark.needs("native")

APEX = parse_name("example.com")
HEAD = "@ SOA ns admin 1 2 3 4 5\n@ NS ns\nns A 192.0.2.1\n"
LIMITS = ZoneLimits(records_per_type=3, types_per_name=3)

OWNERS = st.one_of(
    st.sampled_from(["@", "", "", "*", "a", "b", "a.b", "x.a.b", "ns", "b.example.com."]),
    st.sampled_from(["1.2.3.4", "b.example.org.", "A", "B.Example.COM.", "NS"]),
    HOST_TEXTS,
)
ODD_DATA = st.sampled_from([
    ("a", "192.0.2.1"), ("A", "192.0.2.01"), ("A", "192.0.2"), ("A", "192.0.2.1 x"),
    ("AAAA", "::"), ("AAAA", "1::"), ("AAAA", "::1.2.3.4"), ("AAAA", "1:2:3:4:5:6:7::"),
    ("AAAA", "::ffff:1:2:3:4:5:6:7"), ("AAAA", "12345::1"), ("NS", "ns"), ("NS", "1.2.3.4."),
    ("CNAME", "a.b"), ("CNAME", "1.2.3.4."), ("NS", "."), ("MX", "010 ns"), ("MX", "1 a"),
    ("DNAME", "elsewhere.org."), ("SOA", "ns admin 1 2 3 4 5"), ("SOA", "ns ad@min 1 2 3 4 5"),
    ("SOA", "ns admin 1 1h 3 4 4294967296"), ("TXT", 'a "b c" d'), ("TXT", '"a""b"'),
    ("TXT", '""'), ("TXT", ""), ("TXT", r'"a\"b" \100'), ("TXT", '"é"'), ("TXT", "a;b"),
    ("TXT", '"' + "x" * 255 + '"'), ("TXT", '"' + "x" * 256 + '"'), ("TXT", "( a\n b )"),
    ("CAA", '0 issue "ca.example"'), ("CAA", "128 iodef mailto:x@y"), ("CAA", "0 is-sue x"),
    ("DS", "1 8 2 " + "ab" * 32), ("DS", "1 8 2 abcd"), ("DS", "1 RSASHA256 1 " + "0F" * 20),
    ("DS", "1 8 2 " + "ab " * 32), ("PTR", "host"), ("HINFO", "a b"),
    ("TYPE1", r"\# 4 01020304"),
    ("NSEC3PARAM", "1 0 99 -"), ("RRSIG", "A 8 2 60 20300101000000 20200101000000 1 @ abcd"),
    ("RRSIG", "TXT 8 2 60 20300101000000 20200101000000 1 @ abcd"), ("DNSKEY", "256 3 8 abcd"),
    ("NXT", "x"), ("ANY", "x"), ("AXFR", ""), ("SRV", "1 2 3 a"), ("SRV", "1 2 65536 a"),
])  # fmt: skip
HEADS = st.sampled_from(["", "60", "60", "IN", "60 IN", "IN 60", "in", "1h", "CLASS1"])
ODD_HEADS = st.sampled_from(["60 60", "IN IN", "CH", "0000000060", "2147483648", "4294967296"])
ENDS = st.sampled_from(["", "", " ", " ; comment", ";", "\t", " ( )", " (\n )"])
ODD_ENDS = st.sampled_from(["\r", " (", " )", "\x0c", "\0", " x"])
FORM = "{} {} {}{}".format
EVERYDAY = EVERYDAY_DATA.map(" ".join)
RECORDS = st.builds(FORM, OWNERS, HEADS, EVERYDAY, ENDS)
ODD_RECORDS = st.one_of(
    st.builds(FORM, OWNERS, HEADS, ODD_DATA.map(" ".join), ENDS),
    st.builds(FORM, OWNERS, ODD_HEADS, EVERYDAY, ENDS),
    st.builds(FORM, OWNERS, HEADS, EVERYDAY, ODD_ENDS),
)
DIRECTIVES = st.sampled_from([
    "$ORIGIN Sub", "$ORIGIN example.com.", "$TTL 99", "$TTL 1h", "$GENERATE 1-3 g$ A 192.0.2.$",
    "; nothing", "", "   ", "\x0c", "$TTL", "$INCLUDE x", "$NOTHING", "( ", ")", '"', "\xa0",
])  # fmt: skip
LINES = st.tuples(
    st.lists(RECORDS, max_size=8),
    st.lists(st.one_of(ODD_RECORDS, DIRECTIVES), max_size=3),
    st.lists(RECORDS, max_size=3),
).map(lambda parts: [line for part in parts for line in part])
SIGNS = st.sampled_from([*'"();\\ \t\r\n$@*.:0aZ-', "é", "\0", "\udcff"])
SPOT = st.tuples(st.integers(0, 400), SIGNS, st.booleans())
SPOTS = st.one_of(st.just([]), st.lists(SPOT, max_size=2))


def spoilt(text, spots):
    """Return *text* with some signs put in, or in place of others."""
    for at, sign, is_instead in spots:
        at %= len(text) + 1
        text = text[:at] + sign + text[at + is_instead :]
    return text


def read(text, records=None, *, origin=APEX, records_max=inf):
    """Return all that reading *text* comes to, and the contents."""
    allowance = ReadBudget(FileLimits(records=records_max))
    try:
        found = read_master_file(
            "z", text, origin=origin, limits=LIMITS, allowance=allowance, records=records
        )
    except InputError as error:
        return str(error), None
    return (found.origin, dict(found.nodes.items()), found.warnings, found.has_serial), found


@given(
    LINES,
    SPOTS,
    st.integers(0, 7),
    st.booleans(),
    st.sampled_from([APEX, APEX, None]),
    st.sampled_from([inf, inf, 8]),
)
def test_a_file_comes_to_the_same_zone_warnings_and_errors(
    lines, spots, has_head, is_crlf, origin, records_max
):  # fmt: skip
    text = spoilt(HEAD * (has_head > 0) + "\n".join(lines), spots)
    text = text.replace("\n", "\r\n").replace("\r\n", "\n") if is_crlf else text
    native = find_module().ZoneRecords()
    expected, _ = read(text, origin=origin, records_max=records_max)
    result, found = read(text, native, origin=origin, records_max=records_max)
    event("refused" if found is None else type(found.nodes).__name__)
    assert result == expected
    if found is not None and isinstance(found.nodes, PackedNodes):
        assert found.nodes.digest() == rows_digest(expected[1])
        assert len(found.nodes) == len(expected[1])


def test_lines_behind_a_fault_are_not_handed_up():
    text = (
        HEAD + 'a TXT "b\nb A 192.0.2.1\nc A (\n 192.0.2.1\nd A 192.0.2.1\n'
        "e A 192.0.2\nf A 192.0.2.1\n"
    )
    builder = PackedBuilder(find_module().ZoneRecords())
    handed_up = builder.lines(text, 0, Inherited(APEX), ReadBudget())
    assert [number for number, _ in handed_up] == [4, 6, 9]
    assert len(builder.finish()) == 5


def test_everyday_lines_are_not_handed_up():
    lines = (
        "$ORIGIN example.com.\n$TTL 60\n@ IN SOA ns admin ( 1 ; serial\n 2 3 4 5 )\n@ IN NS ns\n"
        'ns 60 IN A 192.0.2.1\n AAAA 2001:db8::1\n@ MX 10 ns\n TXT "v=spf1 -all" ; x\n'
        'www CNAME @\n_sip._tcp SRV 1 2 3 ns\n*.ads CNAME .\n@ CAA 0 issue "ca.example"\n'
    )
    records = find_module().ZoneRecords()
    at, _, taken, handed_up, state = records.read(lines, (0, 1), 0, (None,) * 5, (1 << 20, 100))
    assert (at, taken, handed_up) == (len(lines), 12, None)
    assert state == (APEX, APEX, 60, 60, 5)
    assert records.suspects(APEX, 100, 100) == []


NAMES = st.sets(st.integers(0, 30), max_size=20)


def zone(names, octet):
    """Return a packed zone with a host for each of *names*."""
    hosts = "".join(f"h{name} A 192.0.2.{octet if name % 3 else 1}\n" for name in names)
    return read(HEAD + hosts, find_module().ZoneRecords())[1].nodes


@given(NAMES, NAMES)
def test_the_difference_to_stored_rows_is_that_of_the_definition(tmp_path_factory, old, new):
    store = Store(tmp_path_factory.mktemp("store"))
    before, after = zone(old, 1), zone(new, 2)
    ((_, encoded),) = before.slices(1 << 20)
    assert store.do(StageRows(b"s", encoded)).changed is False
    store.do(PublishRows(b"s", APEX, "new", before.digest(), "0", "/z"))
    zone_id = store.reader.zone(APEX).zone_id
    expected = difference(store.reader.walk(zone_id), dict(after.items()))
    removes, adds, _ = find_difference(store.reader, zone_id, after)
    assert sorted(removes) == sorted(expected[0])
    assert sorted(adds) == sorted(expected[1])
    store.close()


@given(LINES)
def test_rows_are_staged_alike_with_and_without_the_native_module(tmp_path_factory, lines):
    _, found = read(HEAD + "\n".join(lines))
    if found is None:
        return
    rows = [(owner, tuple(node.values())) for owner, node in sorted(found.nodes.items())]
    stores = []
    for choice in ("", PYTHON):
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv(CHOICE_VARIABLE, choice)
            staged_rows.are_sound.cache_clear()
            store = Store(tmp_path_factory.mktemp("store"))
            for part in (rows[::2], rows[1::2]):
                outcome = store.do(StageRows.of(b"s", part))
            with store.writer.begin() as transaction:
                stored = list(transaction.rows_of("names")), list(transaction.rows_of("stages"))
            stores.append((outcome, stored))
            store.close()
    assert stores[0] == stores[1]


def test_octets_that_are_no_rows_are_refused(tmp_path):
    store = Store(tmp_path)
    for encoded in (b"\xc0", msgspec.msgpack.encode([[b"a", []]])):
        outcome = store.do(StageRows(b"s", msgspec.Raw(encoded)))
        assert outcome.reasons, encoded
    store.close()
