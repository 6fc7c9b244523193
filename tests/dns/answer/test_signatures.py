"""Signed requests: dnspython signs and checks, as another server would."""

import time

import dns.flags
import dns.message
import dns.name
import dns.rcode
import dns.tsig
import dns.update
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.dns.answer.signatures import BadSignature, check_signature
from dns_node.wire.messages import parse
from dns_node.wire.names import parse_name
from dns_node.wire.tsig import TsigKey
from tests.dns.answer.ask import ask_octets
from tests.dns.answer.dict_view import view_of
from tests.dns.answer.example_zones import EXAMPLE

NAME = dns.name.from_text("key.example")
SECRET = b"0123456789abcdef0123456789abcdef"
ALGORITHMS = [dns.tsig.HMAC_SHA1, dns.tsig.HMAC_SHA256, dns.tsig.HMAC_SHA384, dns.tsig.HMAC_SHA512]
ALGORITHMS += [dns.tsig.HMAC_MD5]


def signed_query(algorithm=dns.tsig.HMAC_SHA256, secret=SECRET):
    query = dns.message.make_query("www.example.com", "A")
    query.use_tsig({NAME: dns.tsig.Key(NAME, secret, algorithm)})
    return query, query.to_wire()


def check(wire, now_s=None, algorithm="hmac-sha256."):
    key = TsigKey(parse_name("key.example."), parse_name(algorithm), SECRET)
    now_s = int(time.time()) if now_s is None else now_s
    return check_signature(wire, {key.name: key}, now_s)


@given(st.sampled_from(ALGORITHMS), st.integers(1, 5))
def test_replies_are_signed_as_the_client_expects(algorithm, messages):
    query, wire = signed_query(algorithm)
    signer = check(wire, algorithm=algorithm.to_text())
    context = None
    for number in range(messages):
        asked = dns.message.make_query("www.example.com", "A", id=query.id)
        plain = dns.message.make_response(asked).to_wire()
        found = dns.message.from_wire(
            signer.sign(plain, int(time.time())), keyring=query.keyring,
            request_mac=query.mac, xfr=True, tsig_ctx=context, multi=messages > 1,
        )  # fmt: skip
        assert found.had_tsig, number
        assert len(found.wire) == len(plain) + signer.key.signature_octets
        context = found.tsig_ctx


@given(st.binary(min_size=1, max_size=40).filter(lambda secret: secret != SECRET))
def test_another_secret_is_a_bad_signature(secret):
    _, wire = signed_query(secret=secret)
    with pytest.raises(BadSignature) as refusal:
        check(wire)
    reply = dns.message.from_wire(refusal.value.reply, keyring=False)
    assert reply.rcode() == dns.rcode.NOTAUTH
    assert (reply.tsig[0].error, reply.tsig[0].mac) == (dns.rcode.BADSIG, b"")


def test_a_wrong_time_is_told_with_ours_and_signed():
    query, wire = signed_query()
    now_s = int(time.time()) + 1000
    with pytest.raises(BadSignature) as refusal:
        check(wire, now_s)
    with pytest.raises(dns.tsig.PeerBadTime):  # dnspython has checked the signature by then.
        dns.message.from_wire(refusal.value.reply, keyring=query.keyring, request_mac=query.mac)
    reply = dns.message.from_wire(refusal.value.reply, keyring=False)
    assert int.from_bytes(reply.tsig[0].other, "big") == now_s


def test_rfc8945_5_3_2_a_shortened_signature_is_refused_with_a_signed_reply():
    _, wire = signed_query()
    message = parse(wire)
    mac = message.tsig.mac
    at = wire.index(len(mac).to_bytes(2, "big") + mac)
    short = wire[:at] + (16).to_bytes(2, "big") + mac[:16] + wire[at + 2 + len(mac) :]
    size_at = wire.index(b"\x00\xfa\x00\xff") + 8
    size = int.from_bytes(wire[size_at : size_at + 2], "big") - (len(mac) - 16)
    short = short[:size_at] + size.to_bytes(2, "big") + short[size_at + 2 :]
    with pytest.raises(BadSignature) as refusal:
        check(short)
    reply = dns.message.from_wire(refusal.value.reply, keyring=False)
    assert reply.tsig[0].error == dns.rcode.BADTRUNC
    # dnspython does not check a record that has an error, but it can make the MAC.
    record, octets = reply.tsig[0], refusal.value.reply
    plain = octets[:11] + b"\0" + octets[12 : octets.index(NAME.to_wire())]
    key = dns.tsig.Key(NAME, SECRET)
    assert record.mac == dns.tsig.sign(plain, key, record, record.time_signed, mac[:16])[0].mac


VIEW = view_of(example=EXAMPLE)


@pytest.mark.parametrize(
    "request_",
    [
        dns.message.make_query("WEB.Example", "A", use_edns=0),
        dns.message.make_query("example", "AXFR"),
        dns.update.UpdateMessage("example"),
    ],
    ids=["question", "transfer", "update"],
)
def test_rfc8945_5_2_1_a_node_without_keys_says_badkey(request_):
    request_.use_tsig(dns.tsig.Key(NAME, SECRET))
    wire = request_.to_wire()
    reply = dns.message.from_wire(ask_octets(VIEW, wire), keyring=False)
    assert (reply.rcode(), reply.keyname) == (dns.rcode.NOTAUTH, NAME)
    assert (reply.tsig[0].error, reply.tsig[0].mac) == (dns.rcode.BADKEY, b"")
    assert (reply.edns, reply.opcode()) == (request_.edns, request_.opcode())
    assert reply.question[0].name.labels == request_.question[0].name.labels


def malformed():
    """Yield requests whose TSIG record is there twice, not last, or has another class."""
    _, wire = signed_query()
    record = wire[wire.index(NAME.to_wire()) :]
    two = wire[:11] + b"\2" + wire[12:]
    yield two + record
    yield two + b"\0\0\x29\4\0" + bytes(6)
    yield wire[:9] + b"\1\0\0" + wire[12:]
    yield wire.replace(b"\0\xfa\0\xff", b"\0\xfa\0\1")


@pytest.mark.parametrize("number", range(4))
def test_rfc8945_5_2_a_misplaced_or_malformed_record_is_a_format_error(number):
    assert ask_octets(VIEW, list(malformed())[number])[3] & 15 == dns.rcode.FORMERR


@given(st.data())
def test_a_damaged_request_gets_a_reply(data):
    wire = bytearray(signed_query()[1])
    for at in data.draw(st.lists(st.integers(4, len(wire) - 1), max_size=3)):
        wire[at] = data.draw(st.sampled_from([0, 1, 12, 0xC0, 0xFF]))
    assert ask_octets(VIEW, bytes(wire))[:2] == wire[:2]


def test_a_known_key_with_another_algorithm_is_refused_and_both_are_named():
    with pytest.raises(BadSignature) as refusal:
        check(signed_query(dns.tsig.HMAC_MD5)[1])
    assert "hmac-md5" in refusal.value.reason and "hmac-sha256" in refusal.value.reason
    reply = dns.message.from_wire(refusal.value.reply, keyring=False)
    assert reply.tsig[0].error == dns.rcode.BADKEY
