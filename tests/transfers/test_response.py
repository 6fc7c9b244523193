"""The native core composes a transfer as its definition does, octet for octet."""

import dns.message
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.dns.zone.snapshot import Tally
from dns_node.native_module import find_module
from dns_node.store.writer import StoreWriter
from dns_node.transfers.response import compose_whole_zone
from dns_node.wire.names import NameParseError, from_labels, parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import MX, NS, SOA, A
from dns_node.wire.spelling import fold_rdata, spelled_rrset
from tests.dns.zone.strategies import wire_names

APEX = parse_name("example.com")
PRIVATE = 65_534
SIGNATURE = bytes(16) + APEX + b"signature"
SOA_RDATA = b"\2ns" + APEX + b"\4host" + APEX + bytes(20)

pytestmark = pytest.mark.skipif(
    not hasattr(find_module(), "ZoneTransfer"), reason="there is no native core"
)


def below(name):
    """Return *name* below the apex, shortened if it would be too long."""
    for at in range(len(name)):
        try:
            return from_labels([*labels(name)[at:], b"example", b"com"])
        except NameParseError:
            continue
    return APEX


def labels(name):
    found, at = [], 0
    while name[at]:
        found.append(name[at + 1 : at + 1 + name[at]])
        at += 1 + name[at]
    return found


names = wire_names().map(bytes.lower)
owners = names.map(below) | st.from_regex(r"[ab]{1,2}(\.[ab]){0,2}", fullmatch=True).map(
    lambda text: parse_name(f"{text}.example.com")
)
hosts = names | owners
rrsets = st.one_of(
    st.builds(lambda n, ttl: RRset(A, ttl, (n,)), st.binary(min_size=4, max_size=4),
              st.integers(0, 1 << 31)),
    st.builds(lambda n: RRset(NS, 60, tuple(sorted(n))), st.frozensets(hosts, min_size=1)),
    st.builds(lambda n: RRset(MX, 60, (b"\0\1" + n,), (b"\0\x0f" + SIGNATURE,)), hosts),
    st.builds(lambda n: RRset(PRIVATE, 60, (n * 97,)), st.binary(min_size=1, max_size=99)),
)  # fmt: skip
zones = st.dictionaries(owners, st.lists(rrsets, min_size=1), max_size=60)


def node(found):
    return {rrset.rrtype: rrset for rrset in sorted(found, key=lambda each: each.rrtype)}


@pytest.fixture(scope="module")
def writer(tmp_path_factory):
    opened = StoreWriter(tmp_path_factory.mktemp("store"))
    yield opened
    opened.close()


zone_ids = iter(range(1, 1 << 30))


def spelled(owner, rrset, random):
    """Return *rrset* with capitals here and there."""

    def spell(octets):
        return bytes(each - 32 * (97 <= each <= 122 and random.random() < 0.3) for each in octets)

    rdatas = [each if fold_rdata(rrset.rrtype, other := spell(each)) != each else other
              for each in rrset.rdatas]  # fmt: skip
    return spelled_rrset(spell(owner), rrset.rrtype, rrset.ttl_s, rdatas, rrset.signatures)


@given(zones, st.booleans(), st.none() | st.randoms(use_true_random=True))
def test_native_messages_are_those_of_the_definition(writer, zone, is_upper, random):
    zone_id = next(zone_ids)
    nodes = {owner: node(found) for owner, found in zone.items() if owner != APEX}
    nodes[APEX] = {SOA: RRset(SOA, 300, (SOA_RDATA,), (b"\0\6" + SIGNATURE,))}
    if random is not None:
        for owner, found in nodes.items():
            nodes[owner] = node(spelled(owner, rrset, random) for rrset in found.values())
    with writer.begin() as transaction:
        transaction.put_rows(zone_id, Tally(), nodes)
    snapshot = writer.reader()
    question = (APEX.upper() if is_upper else APEX) + b"\0\xfc\0\1"
    expected = b"".join(compose_whole_zone(snapshot, zone_id, APEX, 7, question))
    transfer = find_module().ZoneTransfer(7, question)
    parts = [transfer.add(rows) for rows in snapshot.stored_rows(zone_id, 3)]
    assert b"".join([*parts, transfer.finish()]) == expected
    transfer = find_module().ZoneTransfer(7, question)
    assert transfer.open(str(snapshot.path), snapshot.transaction_number(), zone_id)
    assert b"".join(iter(lambda: transfer.read(1), b"")) == expected
    snapshot.reset()
    records = 0
    while expected:
        size = int.from_bytes(expected[:2], "big")
        message = dns.message.from_wire(expected[2 : 2 + size], one_rr_per_rrset=True)
        records, expected = records + len(message.answer), expected[2 + size :]
    found = [rrset for rrsets in nodes.values() for rrset in rrsets.values()]
    assert records == sum(len(each.rdatas) + len(each.signatures) for each in found) + 1
