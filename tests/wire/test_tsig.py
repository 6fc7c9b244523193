"""Signatures with a shared secret, against dnspython's and by the rules of RFC 8945."""

import dns.message
import dns.name
import dns.tsig
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.diagnostics.errors import WireError
from dns_node.wire.codes import BADKEY, BADSIG, BADTIME, BADTRUNC, FORMERR, NOTAUTH, QR
from dns_node.wire.messages import Message, Question, Record, compose, parse
from dns_node.wire.names import parse_name
from dns_node.wire.tsig import (
    ALGORITHMS,
    FUDGE_S,
    Tsig,
    TsigError,
    TsigKey,
    append_tsig,
    check,
    find_tsig,
    sign,
)

NOW_S = 1_800_000_000
KEY = TsigKey(parse_name("feed."), parse_name("hmac-sha256."), b"sixteen octets and more of them!")
QUERY = compose(Message(7, question=Question(parse_name("example.com"), 6)))
REPLY = compose(Message(7, flags=QR, question=Question(parse_name("example.com"), 6)))


def error_of(octets: bytes, key: TsigKey | None = KEY, now_s: int = NOW_S, **options) -> int:
    """The TSIG error that checking *octets* gives, 0 when they are good."""
    try:
        check(octets, parse(octets).tsig, key, now_s, **options)
    except TsigError as error:
        assert error.rcode == NOTAUTH
        return error.error
    return 0


@pytest.mark.parametrize("algorithm", ALGORITHMS)
def test_dnspython_takes_our_signature_and_we_take_its(algorithm, monkeypatch):
    monkeypatch.setattr("time.time", lambda: NOW_S)
    key = TsigKey(KEY.name, algorithm, KEY.secret)
    name, made_with = (dns.name.from_wire(part, 0)[0] for part in (KEY.name, algorithm))
    theirs = dns.tsig.Key(name, KEY.secret, made_with)
    query, mac = sign(QUERY, key, NOW_S)
    assert dns.message.from_wire(query, keyring={name: theirs}).had_tsig
    asked = dns.message.from_wire(query, keyring={name: theirs})
    reply = dns.message.make_response(asked).to_wire()
    assert error_of(reply, key, earlier_mac=mac) == 0
    assert error_of(reply, key) == BADSIG, "a reply is bound to its request"


@given(st.integers(2, len(sign(QUERY, KEY, NOW_S)[0]) - 1), st.integers(1, 255))
def test_no_octet_of_a_signed_message_can_be_changed(at, change):
    octets = bytearray(sign(QUERY, KEY, NOW_S)[0])
    octets[at] ^= change
    try:
        tsig = parse(bytes(octets)).tsig
    except WireError:
        return
    if tsig is None or parse(bytes(octets)) == parse(sign(QUERY, KEY, NOW_S)[0]):
        return  # the case of a key's letter, the class of the record
    with pytest.raises(WireError):
        check(bytes(octets), tsig, KEY, NOW_S)


def test_rfc8945_5_2_key_signature_time_and_size_are_checked_in_this_order():
    octets = sign(QUERY, KEY, NOW_S)[0]
    assert error_of(octets, now_s=NOW_S + FUDGE_S) == error_of(octets, now_s=NOW_S - FUDGE_S) == 0
    late_s = NOW_S + FUDGE_S + 1
    assert error_of(octets, now_s=late_s) == BADTIME
    assert error_of(octets, TsigKey(KEY.name, KEY.algorithm, b"another"), late_s) == BADSIG
    assert error_of(octets, None, late_s) == BADKEY
    message = parse(octets)
    for size, expected in ((31, BADTRUNC), (16, BADTRUNC)):
        tsig = type(message.tsig)(KEY.name, KEY.algorithm, NOW_S, 300, message.tsig.mac[:size], 7)
        shortened = compose(Message(7, question=message.question, tsig=tsig))
        assert error_of(shortened) == expected


def test_an_id_that_a_forwarder_changed_does_not_spoil_the_signature():
    octets = sign(QUERY, KEY, NOW_S)[0]
    assert error_of(b"\1\1" + octets[2:]) == 0


def test_rfc8945_5_3_1_a_transfer_may_leave_messages_between_unsigned():
    first, mac = sign(REPLY, KEY, NOW_S)
    record = Record(parse_name("www.example.com"), 1, 1, 60, bytes(4))
    between = compose(Message(7, flags=QR, answer=(record,)))
    last = compose(Message(7, flags=QR, answer=(record, record)))
    signed, _ = sign(last, KEY, NOW_S, earlier_mac=mac, is_continuation=True)
    options = {"earlier_mac": mac, "is_continuation": True}
    assert error_of(first) == 0 and error_of(signed, **options) == 0
    assert error_of(signed, **options, unsigned=between) == BADSIG


@pytest.mark.parametrize("size", [0, 15, 33])
def test_rfc8945_5_2_2_1_a_mac_of_an_impossible_size_is_a_format_error(size):
    key = TsigKey(b"\1k\0", b"\x0bhmac-sha256\0", b"secret")
    mac = (key.compute_mac(b"message") + b"\0")[:size]
    with pytest.raises(WireError) as refusal:
        key.check_mac(b"message", mac)
    assert refusal.value.rcode == FORMERR


def test_all_fields_of_a_record_survive_composing_and_parsing():
    record = Tsig(b"\1k\0", b"\x08gss-tsig\0", 2**40 + 1, 300, bytes(300), 513, 274, b"other")
    assert find_tsig(append_tsig(bytes(12), record)) == record
    assert record.account_key is None
