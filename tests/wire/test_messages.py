"""Messages of every opcode: parse undoes compose, agrees with dnspython, survives any octets."""

import dns.message
import dns.name
import dns.rdata
import dns.rdataclass
import dns.rdatatype
import dns.rrset
import dns.update
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from dns_node.diagnostics.errors import WireError
from dns_node.wire.codes import NOTIFY, QR, QUERY, UPDATE
from dns_node.wire.edns import Edns
from dns_node.wire.messages import (
    BULK_LIMITS,
    RESPONSE_LIMITS,
    Message,
    Question,
    Record,
    compose,
    parse,
)
from dns_node.wire.tsig import Tsig
from tests.resolver.wire import TYPES, name, names, question, rdata_of, response_octets

QR_AA = 0x8400


def header(answers: int = 0, authorities: int = 0, additionals: int = 0, flags=QR_AA) -> bytes:
    counts = (1, answers, authorities, additionals)
    return b"\0\7" + flags.to_bytes(2, "big") + b"".join(n.to_bytes(2, "big") for n in counts)


WWW = b"\3www\7example\3com\0"
ASKED = WWW + b"\0\1\0\1"


def record(owner: bytes, rrtype: int, rdata: bytes, ttl_s: int = 300, rrclass: int = 1) -> bytes:
    fixed = rrtype << 64 | rrclass << 48 | ttl_s << 16 | len(rdata)
    return owner + fixed.to_bytes(10, "big") + rdata


U16 = st.integers(0, 65535)


@st.composite
def records(draw, is_update: bool) -> Record:
    rrtype = draw(st.sampled_from(TYPES))
    is_empty = is_update and draw(st.booleans())
    rdata = b"" if is_empty else draw(rdata_of(rrtype))
    rrclass = draw(st.sampled_from([1, 3, 254, 255]))
    return Record(draw(names()), rrtype, rrclass, draw(st.integers(0, 2**31 - 1)), rdata)


@st.composite
def messages(draw) -> Message:
    """Any message that the limits allow, of any opcode."""
    opcode = draw(st.sampled_from([QUERY, NOTIFY, UPDATE]) | st.integers(0, 15))
    sections = [tuple(draw(st.lists(records(opcode == UPDATE), max_size=5))) for _ in range(3)]
    edns = draw(
        st.none()
        | st.builds(
            Edns, st.integers(512, 65535), st.just(0), st.booleans(),
            st.dictionaries(U16, st.binary(max_size=9), max_size=4),
        )
    )  # fmt: skip
    tsig = st.builds(
        Tsig, names(), names(), st.integers(0, 2**48 - 1), U16, st.binary(max_size=64), U16, U16,
        st.binary(max_size=6),
    )  # fmt: skip
    return Message(
        draw(U16),
        opcode,
        draw(U16) & 0x87F0,
        draw(st.integers(0, 15 if edns is None else 4095)),
        draw(st.none() | st.builds(Question, names(), U16, U16)),
        *sections,
        edns,
        draw(st.none() | tsig),
    )


@given(messages())
def test_parse_undoes_compose(message):
    assert parse(compose(message)) == message


@given(messages())
def test_dnspython_reads_what_we_compose(message):
    # It refuses odd TSIGs, and data of the wrong form in options and texts.
    sections = [
        tuple(
            record
            for record in section
            if record.rrclass == 1 and record.rrtype != 16 and record.rdata
        )
        for section in (message.answer, message.authority, message.additional)
    ]
    plain = Message(message.message_id, QUERY, QR, 0, Question(WWW, 1), *sections)
    parsed = dns.message.from_wire(compose(plain), one_rr_per_rrset=True)
    assert parsed.id == message.message_id
    for section, expected in zip(parsed.sections[1:], sections, strict=True):
        assert [
            Record(rrset.name.to_wire(), rrset.rdtype, 1, rrset.ttl, rrset[0].to_wire())
            for rrset in section
        ] == list(expected)


def update() -> dns.update.UpdateMessage:
    made = dns.update.UpdateMessage("example.com.", id=7)
    made.present("www")
    made.present("www", "A")
    made.present("www", "MX", "10 mail")
    made.absent("old", "AAAA")
    made.add("www", 300, "A", "192.0.2.1")
    made.delete("www", "A", "192.0.2.2")
    made.delete("www", "NS")
    made.delete("gone")
    return made


def notify() -> dns.message.Message:
    made = dns.message.make_query("example.com.", "SOA", flags=dns.flags.AA, id=7)
    made.set_opcode(NOTIFY)
    soa = "example.com. 300 IN SOA ns.example.com. h.example.com. 1 2 3 4 5"
    made.answer += (dns.rrset.from_text(*soa.split(maxsplit=4)),)
    return made


@pytest.mark.parametrize("made", [update(), notify()], ids=["update", "notify"])
def test_what_dnspython_writes_comes_back_as_it_was(made):
    parsed = parse(made.to_wire(), BULK_LIMITS)
    assert parsed.opcode == made.opcode()
    assert dns.message.from_wire(compose(parsed)) == dns.message.from_wire(made.to_wire())


def test_only_an_update_has_records_without_data():
    octets = update().to_wire()
    parsed = parse(octets)
    assert Record(WWW, 1, 255, 0, b"") in parsed.answer
    with pytest.raises(WireError):
        parse(octets[:2] + b"\0" + octets[3:])


@given(st.binary(max_size=300))
@example(b"")
def test_parse_returns_or_raises_wire_error_on_any_octets(octets):
    for at in (octets, header() + octets, header(1, 1, 1) + ASKED + octets):
        try:
            parse(at)
        except WireError as error:
            assert error.rcode == 1


@st.composite
def broken_responses(draw) -> bytes:
    octets = bytearray(
        response_octets(
            "www.example.com A",
            "answer www.example.com 300 CNAME a.b.example.com",
            "answer a.b.example.com 300 A 192.0.2.1",
            "authority example.com 300 SOA ns1.example.com h.example.com 1 2 3 4 5",
            "authority example.com 300 NAPTR 1 2 s http !a! b.example.com",
            "additional ns1.example.com 300 RRSIG A 8 3 300 20300101000000 20200101000000 1 "
            "example.com AAAA",
        )
    )
    for _ in range(draw(st.integers(1, 4))):
        at = draw(st.integers(0, len(octets) - 1))
        octets[at] = draw(st.integers(0, 255) | st.just(0xC0))
    return bytes(octets[: draw(st.integers(0, len(octets)) | st.just(len(octets)))])


@given(broken_responses())
def test_a_broken_response_is_read_or_refused(octets):
    try:
        parsed = parse(octets)
    except WireError:
        return
    for each in (*parsed.answer, *parsed.authority, *parsed.additional):
        assert len(each.owner) <= 255 and each.owner == each.owner.lower()
        assert 0 <= each.ttl_s < 1 << 31


NAMED_TYPES = {
    "NS": "NS1.Example.COM.", "CNAME": "A.Example.COM.", "PTR": "A.Example.COM.",
    "SOA": "A.Example.COM. B.Example.COM. 1 2 3 4 5", "MX": "5 A.Example.COM.",
    "RP": "A.Example.COM. B.Example.COM.", "AFSDB": "1 A.Example.COM.", "RT": "1 A.Example.COM.",
    "PX": "1 A.Example.COM. B.Example.COM.", "SRV": "1 2 3 A.Example.COM.",
    "NAPTR": '1 2 "S" "HTTP" "!A!" A.Example.COM.', "KX": "1 A.Example.COM.",
    "DNAME": "A.Example.COM.", "NSEC": "A.Example.COM. A NS", "TXT": '"Text"',
    "RRSIG": "A 8 3 300 20300101000000 20200101000000 1 Example.COM. AAAA",
    "HTTPS": "1 A.Example.COM. alpn=h2", "DS": "1 8 2 " + "ab" * 32,
}  # fmt: skip


@pytest.mark.parametrize("rrtype", NAMED_TYPES)
def test_rfc4034_6_2_rdata_is_canonical_compressed_or_not(rrtype):
    rdata = dns.rdata.from_text("IN", rrtype, NAMED_TYPES[rrtype])
    number = dns.rdatatype.from_text(rrtype)
    plain = parse(header(1) + ASKED + record(b"\xc0\x0c", number, rdata.to_wire()))
    assert plain.answer[0].rdata == rdata.to_digestable()
    if rrtype in ("NSEC", "HTTPS"):
        return  # their names are never compressed, and are data like other data
    # All of the type's names, as a careless server would compress them: example.com. stands at 16.
    squeezed = rdata.to_wire().replace(b"\7Example\3COM\0", b"\xc0\x10")
    parsed = parse(header(1) + ASKED + record(b"\xc0\x0c", number, squeezed))
    assert parsed.answer[0].rdata == rdata.to_digestable()


@pytest.mark.parametrize(("rrtype", "rdata"), [
    (1, b"\1\2\3"), (1, b"\1\2\3\4\5"), (1, b""), (28, bytes(15)), (2, b""), (2, b"\1a\0\0"),
    (2, b"\1a"), (15, b"\0\1"), (15, b"\0"), (6, b"\0\0" + bytes(19)), (6, b"\0\0" + bytes(21)),
    (46, bytes(18) + b"\0"), (33, bytes(5) + b"\0"), (35, b"\0\1\0\1\1a\1b\5c\0"),
])  # fmt: skip
def test_rdata_that_is_not_of_its_form_is_refused(rrtype, rdata):
    with pytest.raises(WireError):
        parse(header(1) + ASKED + record(b"\xc0\x0c", rrtype, rdata))


@pytest.mark.parametrize("owner", [
    b"\xc0\x1d\xc0\x0c",  # to behind itself
    b"\xc0\x21",  # to itself: the first record begins at 33
    b"\xc0\xff",
    b"\1a\xc0\x21",  # to the label before it
    b"\x41a\0",
    b"\x80a\0",
])  # fmt: skip
def test_a_pointer_points_backwards_and_a_label_is_of_a_known_type(owner):
    assert len(header() + ASKED) == 33
    with pytest.raises(WireError):
        parse(header(1) + ASKED + record(owner, 1, bytes(4)))


def test_a_pointer_to_a_name_further_on_is_refused():
    later = header(2) + ASKED + record(b"\xc0\x2f", 1, bytes(4)) + record(b"\1a\0", 1, bytes(4))
    assert later[0x31:0x34] == b"\1a\0"
    with pytest.raises(WireError, match="backwards"):
        parse(later.replace(b"\xc0\x2f", b"\xc0\x31"))


def test_a_name_has_at_most_255_octets():
    longest = b"\x3f" + b"a" * 63
    longest = longest * 3 + b"\x3d" + b"b" * 61 + b"\0"
    assert len(longest) == 255
    parsed = parse(header(1) + ASKED + record(longest, 1, bytes(4)))
    assert parsed.answer[0].owner == longest
    with pytest.raises(WireError):
        parse(header(1) + ASKED + record(b"\1a" + longest, 1, bytes(4)))
    # The same by way of a pointer.
    first = record(longest, 1, bytes(4))
    with pytest.raises(WireError):
        parse(header(2) + ASKED + first + record(b"\1a\xc0\x21", 1, bytes(4)))


def test_a_chain_of_pointers_is_followed_for_a_while_only():
    def chain(pointers: int) -> bytes:
        # The rdata of the first record holds pointers, each to the one before it.
        start = 33 + 12
        links = b"\xc0\x0c" + b"".join(
            (0xC000 | start + 2 * number).to_bytes(2, "big") for number in range(pointers - 1)
        )
        first = record(b"\xc0\x0c", 16, links)
        last = (0xC000 | start + 2 * (pointers - 1)).to_bytes(2, "big")
        return header(2) + ASKED + first + record(last, 1, bytes(4))

    assert parse(chain(30)).answer[1].owner == WWW
    with pytest.raises(WireError):
        parse(chain(40))


def test_the_names_of_a_message_have_a_budget_together():
    longest = (b"\x3f" + b"a" * 63) * 3 + b"\x3d" + b"b" * 61 + b"\0"
    first = record(longest, 16, b"")
    # Few octets that each name a long name: two in a MINFO.
    bomb = record(b"\xc0\x21", 14, b"\xc0\x21\xc0\x21")
    few = RESPONSE_LIMITS.names_size_octets_max // (2 * 255) - 60
    message = header(1 + few // 2, few // 2) + ASKED + first + bomb * (few // 2 * 2)
    with pytest.raises(WireError):
        parse(message + b"\0")  # too many MINFO for one RRset, at least
    mixed = b"".join(record(b"\xc0\x21", 14, b"\xc0\x21\xc0\x21") for _ in range(90))
    third = header(91, 90, 90) + ASKED + first + mixed * 3
    with pytest.raises(WireError, match="long in total"):
        parse(third)
    assert parse(header(91) + ASKED + first + mixed)


def test_a_section_has_at_most_2304_records_and_an_rrset_2048():
    def addresses(number: int, step: int) -> bytes:
        return b"".join(
            record(bytes([1, 97 + at // step]) + b"\xc0\x0c", 1, at.to_bytes(4, "big"))
            for at in range(number)
        )

    assert len(parse(header(2304) + ASKED + addresses(2304, 100)).answer) == 2304
    with pytest.raises(WireError, match="section"):
        parse(header(2305) + ASKED + addresses(2305, 100))
    assert parse(header(2048) + ASKED + addresses(2048, 2048))
    with pytest.raises(WireError, match="RRset"):
        parse(header(2049) + ASKED + addresses(2049, 2049))


def test_rfc2181_8_a_ttl_with_the_highest_bit_set_is_0():
    for ttl_s, expected in ((0x7FFF_FFFF, 0x7FFF_FFFF), (0x8000_0000, 0), (0xFFFF_FFFF, 0)):
        octets = header(1) + ASKED + record(b"\xc0\x0c", 1, bytes(4), ttl_s)
        assert parse(octets).answer[0].ttl_s == expected


def test_a_message_that_is_cut_short_or_too_long_or_has_two_questions_is_refused():
    good = response_octets("www.example.com A", "answer www.example.com 300 A 192.0.2.1")
    assert parse(good)
    for bad in (
        good[:4] + b"\0\2" + good[6:],
        good + b"\0",
        good[:-1],
        good[:11],
    ):
        with pytest.raises(WireError):
            parse(bad)


# EDNS


def opt(options: bytes = b"", ttl: int = 0, owner: bytes = b"\0", payload: int = 1232) -> bytes:
    return record(owner, 41, options, ttl, payload)


def option(code: int, data: bytes) -> bytes:
    return code.to_bytes(2, "big") + len(data).to_bytes(2, "big") + data


def test_opt_says_payload_do_extended_rcode_cookie_and_errors():
    options = option(10, bytes(16)) + option(15, b"\0\6no \0signature") + option(3, b"nsid")
    parsed = parse(header(0, 0, 1) + ASKED + opt(options, 0x0100_8000))
    assert parsed.rcode == 16 and parsed.additional == ()
    edns = parsed.edns
    assert (edns.payload_size_octets, edns.version, edns.is_do) == (1232, 0, True)
    assert edns.options == {10: bytes(16), 15: b"\0\6no \0signature", 3: b"nsid"}


def test_a_payload_below_512_is_512():
    parsed = parse(header(0, 0, 1) + ASKED + opt(payload=0))
    assert parsed.edns.payload_size_octets == 512


def test_options_of_a_later_edns_version_are_not_read():
    parsed = parse(header(0, 0, 1) + ASKED + opt(b"\0", 0x0101_0000))
    assert parsed.edns.version == 1 and parsed.rcode == 16


@pytest.mark.parametrize("octets", [
    header(0, 0, 2) + ASKED + opt() + opt(),
    header(1) + ASKED + opt(),
    header(0, 1) + ASKED + opt(),
    header(0, 0, 1) + ASKED + opt(owner=b"\1a\0"),
    header(0, 0, 1) + ASKED + opt(option(3, b"abc")[:-1]),
    header(0, 0, 1) + ASKED + opt(b"\0\3\0"),
    header(0, 0, 1) + ASKED + opt(option(3, b"") * 33),
])  # fmt: skip
def test_an_opt_that_is_doubled_misplaced_or_broken_is_refused(octets):
    with pytest.raises(WireError):
        parse(octets)


def test_names_come_in_lower_case():
    octets = response_octets("WWW.Example.com A", "answer Www.EXAMPLE.com 300 A 192.0.2.1")
    parsed = parse(octets)
    assert parsed.question == question("www.example.com A")
    assert parsed.answer[0].owner == name("www.example.com")


@pytest.mark.parametrize(
    ("counted", "sent", "trailing"), [(1, 1, bytes(8)), (1, 0, b""), (2, 2, b"")]
)
def test_defects_at_the_end_of_a_message_are_accepted_only_on_request(counted, sent, trailing):
    start = header(1)[:-2] + counted.to_bytes(2) + ASKED + record(b"\xc0\x0c", 1, bytes(4))
    octets = start + sent * (b"\0\0\x29\x10\0" + bytes(6)) + trailing
    assert len(parse(octets, is_lenient=True).answer) == 1
    with pytest.raises(WireError):
        parse(octets)


def test_a_missing_answer_record_is_never_accepted():
    with pytest.raises(WireError):
        parse(header(2) + ASKED + record(b"\xc0\x0c", 1, bytes(4)), is_lenient=True)
