"""A primary on a loopback port: what it sends becomes a zone, or an error when it misbehaves."""

import threading

import dns.message
import dns.name
import dns.rrset
import dns.tsig
import pytest

from dns_node.transfers.client import Primary, TransferError, TransferLimits, fetch_soa, transfer
from dns_node.transfers.parts import Difference, Unchanged, ZonePart
from dns_node.wire.codes import IN
from dns_node.wire.messages import Record
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import parse_rdata
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import soa_serial
from dns_node.wire.tsig import TsigKey
from tests.cli.query.servers import serve
from tests.worlds import WORLD

APEX = parse_name("example.")
KEY = TsigKey(parse_name("feed."), parse_name("hmac-sha256."), b"sixteen octets and more of them!")


@pytest.fixture(scope="module")
def data_path():
    """These tests answer no questions."""
    return ""


def soa(serial):
    return "example.", "SOA", f"ns.example. h.example. {serial} 1 1 600 60"


def message(octets, *records, key=None, name="example."):
    """A message of a transfer with these (owner, type, data)."""
    keyring = {dns.name.from_text("feed."): dns.tsig.Key("feed.", KEY.secret, "hmac-sha256.")}
    query = dns.message.from_wire(octets, keyring=keyring)
    reply = dns.message.make_response(query)
    reply.question = [dns.rrset.RRset(dns.name.from_text(name), 1, query.question[0].rdtype)]
    for owner, rrtype, data in records:
        reply.answer.append(dns.rrset.from_text(owner, 60, "IN", rrtype, data))
    if key is None:
        reply.tsig = None
        reply.keyring = None
    return reply.to_wire()


WWW = ("www.example.", "A", "192.0.2.1")
WHOLE = (soa(1), WWW, soa(1))


def fetch(answer, key=None, serial=None, limits=TransferLimits()):  # noqa: B008 (it is immutable)
    known = None
    if serial is not None:
        known = Record(APEX, SOA, IN, 60, parse_rdata(SOA, soa(serial)[2]))
    with serve(answer, closes_at_once=True) as port:
        return list(transfer(APEX, Primary("127.0.0.1", port), key, known, limits, world=WORLD))


def owners(parts):
    return [record.owner for part in parts for record in part.records]


def test_the_soa_is_fetched():
    with serve(lambda octets, _: [message(octets, soa(7))]) as port:
        record = fetch_soa(APEX, Primary("127.0.0.1", port), world=WORLD)
    assert soa_serial(record.rdata) == 7


def test_a_whole_zone_comes_in_one_message_or_several():
    expected = [APEX, parse_name("www.example.")]
    assert owners(fetch(lambda octets, _: [message(octets, *WHOLE)])) == expected
    several = [WHOLE[:1], WHOLE[1:2], WHOLE[2:]]
    parts = fetch(lambda octets, _: [message(octets, *part) for part in several])
    assert owners(parts) == expected


def test_ixfr_brings_differences_the_whole_zone_or_nothing():
    replies = {
        (soa(2), soa(1), WWW, soa(2), soa(2)): Difference,
        (soa(2), WWW, soa(2)): ZonePart,
        (soa(1),): Unchanged,
    }
    for records, kind in replies.items():
        parts = fetch(lambda octets, _, sent=records: [message(octets, *sent)], serial=1)
        assert [type(part) for part in parts] == [kind]


def test_a_signed_zone_is_accepted_with_the_key():
    assert fetch(lambda octets, _: [message(octets, *WHOLE, key=KEY)], KEY)


@pytest.mark.parametrize(
    ("records", "options"),
    [(WHOLE[:2], {}), (WHOLE[1:], {}), ((), {}), (WHOLE, {"name": "other."})],
    ids=["cut short", "no SOA first", "empty", "another zone"],
)
def test_an_incomplete_response_or_that_of_another_zone_is_an_error(records, options):
    with pytest.raises(TransferError):
        fetch(lambda octets, _: [message(octets, *records, **options)])


def test_a_transfer_without_the_signature_that_was_asked_for_is_an_error():
    with pytest.raises(TransferError):
        fetch(lambda octets, _: [message(octets, *WHOLE)], KEY)


@pytest.mark.parametrize(
    "limits", [TransferLimits(size_octets=100_000), TransferLimits(records=100)]
)
@pytest.mark.long
def test_an_endless_transfer_ends_at_a_limit(limits):
    def answer(octets, _transport):
        yield message(octets, WHOLE[0])
        while True:
            yield message(octets, *(WHOLE[1:2] * 50))

    with pytest.raises(TransferError, match="too"):
        fetch(answer, limits=limits)


def test_a_silent_primary_is_given_up():
    is_over = threading.Event()

    def answer(_octets, _transport):
        is_over.wait(60)
        return []

    try:
        with pytest.raises(TransferError, match="no reply in time"):
            fetch(answer, limits=TransferLimits(silence_s=0.2))
    finally:
        is_over.set()
