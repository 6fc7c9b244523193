"""The digests of whole zones (RFC 8976)."""

import subprocess
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dns_node.dns.zone.file_formats import read_zone_file
from dns_node.dns.zone.zone_digest import (
    SHA384,
    SHA512,
    check_zone_digest,
    compute_digest,
    parse_digests,
)
from dns_node.wire.names import canonical_key
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import SOA, ZONEMD, A
from tests.dns.zone.strategies import EVERYDAY_DATA

VECTORS = sorted(Path(__file__).with_name("records").glob("rfc8976-*.zone"))


def read(path):
    """Return the apex of the zone in a file, and its rows."""
    [contents] = read_zone_file(str(path))
    rows = sorted(contents.nodes.items(), key=lambda row: canonical_key(row[0]))
    return contents.origin, rows


def evaluate(apex, rows):
    return check_zone_digest(apex, dict(rows)[apex], rows)


def with_digests(rows, *rdatas):
    """Return *rows* with other ZONEMD records at the apex."""
    (apex, node), *rest = rows
    return [(apex, {**node, ZONEMD: RRset(ZONEMD, 86400, rdatas)}), *rest]


@pytest.mark.parametrize("path", VECTORS, ids=lambda path: path.stem)
def test_rfc8976_appendix_a(path):
    apex, rows = read(path)
    known = [record for record in parse_digests(rows[0][1]) if record.is_known]
    assert known and all(
        record.digest == compute_digest(apex, rows, record.algorithm) for record in known
    )
    assert evaluate(apex, rows) == ""
    owner, node = rows[-1]
    assert "does not match" in evaluate(apex, rows[:-1])


SERIAL = (2018031900).to_bytes(4, "big")


@pytest.fixture(scope="module")
def simple():
    return read(VECTORS[0].with_stem("rfc8976-simple"))


def test_rfc8976_4_one_good_digest_is_enough(simple):
    apex, rows = simple
    good = SERIAL + b"\1\2" + compute_digest(apex, rows, SHA512)
    bad = SERIAL + b"\1\1" + bytes(48)
    assert evaluate(apex, with_digests(rows, bad, good)) == ""
    assert evaluate(apex, with_digests(rows, bad)) != ""


def test_rfc8976_4_a_digest_for_another_serial_is_wrong(simple):
    apex, rows = simple
    digest = b"\1\1" + compute_digest(apex, rows, SHA384)
    assert "for serial 5" in evaluate(apex, with_digests(rows, b"\0\0\0\5" + digest))


def test_rfc8976_4_several_records_of_one_kind_are_no_proof(simple):
    apex, rows = simple
    good = SERIAL + b"\1\1" + compute_digest(apex, rows, SHA384)
    assert "several" in evaluate(apex, with_digests(rows, good, SERIAL + b"\1\1" + bytes(48)))


def test_rfc8976_4_unknown_schemes_and_hashes_say_nothing(simple):
    apex, rows = simple
    unknown = SERIAL + b"\1\xf0" + bytes(48), SERIAL + b"\xf0\1" + bytes(48)
    assert evaluate(apex, with_digests(rows, *unknown)) == ""


def test_an_rrset_that_no_zone_can_hold_fails_verification(simple):
    apex, rows = simple
    huge = RRset(A, 60, tuple(number.to_bytes(4) for number in range(1 << 16)))
    assert evaluate(apex, [*rows, (b"\1z" + apex, {A: huge})]) != ""


def test_a_zone_without_digests_is_not_read(simple):
    apex, rows = simple
    node = {SOA: rows[0][1][SOA]}
    assert check_zone_digest(apex, node, (1 / 0 for _ in "x")) == ""


owners = st.lists(
    st.sampled_from(["a", "B", "a-b", "*", "_x", "\\001", "\\000b", "\\.", "z9"]),
    min_size=1,
    max_size=3,
).map(".".join)
datas = EVERYDAY_DATA.filter(lambda data: data[0] != "CNAME")
rrsets = st.dictionaries(
    st.tuples(owners, datas), st.sampled_from([60, 3600, 2_000_000_000]), max_size=12
)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """A folder with a key for the zone x.example."""
    made = tmp_path_factory.mktemp("ldns")
    subprocess.run(["ldns-keygen", "-a", "13", "x.example"], cwd=made, check=True)
    return made


@pytest.mark.needs("ldns-signzone", "ldns-keygen")
@settings(max_examples=20, deadline=None)
@given(rrsets, st.sampled_from([["-Z"], ["KEY"], ["-n", "KEY"]]))
def test_the_digests_of_any_zone_are_those_of_ldns(folder, records, words):
    lines = ["@ 3600 SOA ns h 7 3600 600 86400 300", "@ 3600 NS Ns.example."]
    ttls_s = {}
    for (owner, (rrtype, data)), ttl_s in records.items():
        ttl_s = ttls_s.setdefault((owner.lower(), rrtype), ttl_s)
        lines.append(f"{owner} {ttl_s} {rrtype} {data}")
    (folder / "zone").write_text("\n".join(["$ORIGIN x.example.", *lines, ""]))
    (key,) = (path.stem for path in folder.glob("K*.key"))
    words = [word.replace("KEY", key) for word in words]
    options = [word for word in words if word != key]
    command = ["ldns-signzone", "-z", "1:1", "-z", "1:2", "-f", "signed", *options, "zone"]
    subprocess.run([*command, *(word for word in words if word == key)], cwd=folder, check=True)
    apex, rows = read(folder / "signed")
    digests = parse_digests(rows[0][1])
    assert len(digests) == 2
    for each in digests:
        assert each.digest == compute_digest(apex, rows, each.algorithm)
