"""Names, TTLs and record data as people enter them into forms, and as forms show them."""

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from dns_node.dns.zone.entered_names import Context, read_owner, read_ttl, read_zone_name
from dns_node.dns.zone.entered_values import FieldParseError, read_fields, read_value, value_fields
from dns_node.dns.zone.file_zone import find_file_zone, has_remarks
from dns_node.dns.zone.reading_limits import ReadBudget
from dns_node.dns.zone.replacement import replace_value
from dns_node.wire.display import display_name, display_rdata
from dns_node.wire.names import ParseError, name_text, parse_name, spell_name
from dns_node.wire.rdata import parse_type, rdata_text, spell_master_rdata
from dns_node.wire.rrtypes import CAA, CNAME, HINFO, HTTPS, MX, NAPTR, SOA, SRV, TLSA, TXT
from tests.dns.zone.strategies import U16, wire_names

ZONE = parse_name("a.test")


def context(warnings=None, zone=ZONE):
    return Context(zone, zone, ([] if warnings is None else warnings).append)


def prefixed(octets):
    return bytes((len(octets),)) + octets


IDN_LABELS = st.sampled_from(
    ["bücher", "straße", "пример", "例え", "xn--a", "xn--80ak6aa92e", "Www"]
)
NAMES = st.one_of(
    wire_names().filter(lambda name: name.endswith(b"\0") and not name[-2:-1].isdigit()),
    st.lists(IDN_LABELS, min_size=1, max_size=3).map(".".join).map(spell_name),
).filter(lambda name: b":" not in name)  # Addresses and URLs are refused as host names.
TEXTS = st.one_of(
    st.binary(max_size=40),
    st.text(max_size=20).map(str.encode),
    st.lists(st.sampled_from([*'"\\;()#1 \tü“”\u202e\ufeff', "TXT", "xn--bcher-kva."]), max_size=9)
    .map("".join)
    .map(str.encode),
)
STRINGS = st.one_of(TEXTS, st.sampled_from([b"x" * 255, b"x" * 254 + b"\xc3", b"\xbc"])).map(
    prefixed
)
NUMBER = U16.map(lambda number: number.to_bytes(2))


def data(rrtype, *parts):
    return st.tuples(st.just(rrtype), st.tuples(*parts).map(b"".join))


STORED = st.one_of(
    data(TXT, STRINGS),
    data(TXT, STRINGS, STRINGS),
    data(CNAME, NAMES),
    data(MX, NUMBER, NAMES),
    data(SRV, NUMBER, NUMBER, NUMBER, NAMES),
    data(SOA, NAMES, NAMES, st.binary(min_size=20, max_size=20)),
    data(CAA, st.just(b"\0\5issue"), TEXTS),
    data(HINFO, STRINGS, STRINGS),
    data(NAPTR, NUMBER, NUMBER, STRINGS, STRINGS, STRINGS, NAMES),
    data(HTTPS, st.just(b"\0\1"), NAMES, st.sampled_from([b"", b"\0\1\0\3\2h2\0\3\0\2\1\xbb"])),
    data(TLSA, st.just(b"\3\0\0"), st.binary(min_size=1, max_size=200)),
    data(65_280, st.binary(max_size=9)),
)


@given(STORED)
@example((TXT, b"\0"))
@example((TXT, b'\3"x"'))
@example((TXT, b"\3a=1\3b=2"))
@example((SOA, b"\2ns\0\3a.b\7example\3com\0" + bytes(20)))
def test_what_a_form_shows_is_read_as_the_same_data(stored):
    rrtype, rdata = stored
    assert read_fields(rrtype, value_fields(rrtype, rdata), context()) == rdata
    assert read_value(rrtype, display_rdata(rrtype, rdata), context()) == rdata


@given(NAMES)
def test_the_display_form_of_a_name_is_that_name(name):
    assert spell_name(display_name(name)) == name


@given(st.sampled_from([TXT, MX, CAA, SOA, HTTPS, NAPTR, TLSA, CNAME]), TEXTS)
def test_any_text_is_read_or_refused(rrtype, octets):
    try:
        read_value(rrtype, octets.decode(errors="replace"), context())
    except ParseError as error:
        assert str(error)


@pytest.mark.parametrize(
    ("name", "shown"),
    [
        ("_sip._tcp.xn--bcher-kva.example.", "_sip._tcp.bücher.example."),
        ("xn--e1afmkfd.xn--p1ai.", "пример.рф."),
        ("xn--80ak6aa92e.com.", None),  # Cyrillic letters that look like "apple"
        ("xn--pypal-4ve.com.", None),  # one Cyrillic letter among Latin ones
        ("xn--a.example.", None),
        ("xn--ls8h.example.", None),  # an emoji, which IDNA 2008 does not allow
    ],
)
def test_only_valid_and_honest_labels_are_shown_in_unicode(name, shown):
    assert display_name(parse_name(name)) == (shown or name)


@pytest.mark.parametrize(
    ("kind", "stored", "fields"),
    [
        ("TXT", r'"Gr\195\188\195\159e"', ["Grüße"]),
        ("TXT", r'"\226\128\174abc"', [r'"\226\128\174abc"']),  # reverses the text after it
        ("TXT", f'"{"k" * 255}" "ey"', ["k" * 255 + "ey"]),
        ("TXT", '"a=1" "b=2"', ['"a=1" "b=2"']),
        ("MX", "10 mail.xn--bcher-kva.example.", ["10", "mail.bücher.example."]),
        ("CAA", '0 issue "ca.example; id=1"', ["0", "issue", "ca.example; id=1"]),
        ("SOA", r"n. j\.doe.a.test. 1 2 3 4 5", ["n.", "j.doe@a.test", *"12345"]),
    ],
)
def test_fields_of_stored_data(kind, stored, fields):
    rrtype = parse_type(kind)
    assert value_fields(rrtype, spell_master_rdata(rrtype, stored)) == fields


@pytest.mark.parametrize(
    ("kind", "text", "meant", "is_warned"),
    [
        ("A", "\u200b192.0.2.1\xa0", "192.0.2.1", False),
        ("CNAME", "web", "web.a.test.", False),
        ("CNAME", "@", "a.test.", False),
        ("CNAME", "web.a.test", "web.a.test.", False),
        ("CNAME", "shop.example.net", "shop.example.net.", False),
        ("CNAME", "web.eu", "web.eu.", True),
        ("CNAME", "web.staging", "web.staging.a.test.", True),
        ("MX", "10 Mail", "10 Mail.a.test.", False),
        ("MX", "0 .", "0 .", False),
        ("HTTPS", "1 web alpn=h2", '1 web.a.test. alpn="h2"', False),
        ("NAPTR", '1 1 "s" "a b" "" sip', '1 1 "s" "a b" "" sip.a.test.', False),
        ("CAA", "0 issue ca.example; id=1", '0 issue "ca.example; id=1"', False),
        ("SSHFP", "4 0 AB:CD", "4 0 abcd", False),
        ("SOA", "ns j.doe@a.test 7 1h 10m 2w 300",
         r"ns.a.test. j\.doe.a.test. 7 3600 600 1209600 300", False),
        ("TXT", "v=DMARC1; p=reject", '"v=DMARC1; p=reject"', False),
        ("TXT", 'say "hi" (twice)', r'"say \"hi\" (twice)"', False),
        ("TXT", "“v=spf1 -all”", '"v=spf1 -all"', False),
        ("TXT", r"v=DKIM1\; p=", r'"v=DKIM1\\; p="', True),
        ("TXT", "k" * 300, f'"{"k" * 255}" "{"k" * 45}"', False),
        ("TXT", '( "v=DKIM1; "\n\t"p=MI" )  ; ----- DKIM key', '"v=DKIM1; " "p=MI"', True),
        ("TXT", 'mail._domainkey\tIN\tTXT\t( "v=DKIM1; "  "p=MI" )', '"v=DKIM1; " "p=MI"', True),
    ],
)  # fmt: skip
def test_entered_values(kind, text, meant, is_warned):
    rrtype, warnings = parse_type(kind), []
    assert rdata_text(rrtype, read_value(rrtype, text, context(warnings))) == meant
    assert bool(warnings) == is_warned


@pytest.mark.parametrize(
    ("kind", "text", "advice"),
    [
        ("CNAME", "https://shop.example.net/", "write shop.example.net"),
        ("CNAME", "shop.example.net/cart", "write shop.example.net"),
        ("CNAME", "shop.example.net:8080", "write shop.example.net"),
        ("CNAME", "192.0.2.1", ""),
        ("CNAME", "one.example two.example", ""),
        ("MX", "mail.example.com", "10 mail"),
        ("MX", "10 admin@example.com", ""),
        ("A", "192.0.2.1;192.0.2.2", ""),
        ("A", "192.0.2.1\n192.0.2.2", ""),
        ("TXT", '"v=DMARC1"; p=reject', ""),
        ("TXT", '"one" two', ""),
        ("TXT", '"open', ""),
    ],
)
def test_values_that_would_be_published_wrongly_are_refused(kind, text, advice):
    with pytest.raises(ParseError) as refusal:
        read_value(parse_type(kind), text, context())
    assert advice in str(refusal.value)


def test_a_refusal_names_the_field():
    with pytest.raises(FieldParseError) as refusal:
        read_fields(SRV, ["1", "", "443", "host"], context())
    assert refusal.value.part == 1


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        ("", "a.test."), (" www ", "www.a.test."), ("WWW.A.test", "WWW.A.test."),
        ("*.bücher", "*.xn--bcher-kva.a.test."), ("web.eu", "web.eu.a.test."),
        ("www.b.test.", None), ("http://www.a.test/", None), ("a,b", None),
    ],
)  # fmt: skip
def test_owners(text, meant):
    if meant:
        assert name_text(read_owner(text, context())) == meant
    else:
        with pytest.raises(ParseError):
            read_owner(text, context())


def test_an_address_stands_for_its_name_in_a_reverse_zone():
    reverse = context(zone=parse_name("2.0.192.in-addr.arpa"))
    assert read_owner("192.0.2.5", reverse) == read_owner("5", reverse)
    with pytest.raises(ParseError):
        read_owner("198.51.100.5", reverse)


def test_ttls():
    texts = ["", "Auto", "0", "1H", "1d 12h", "2 Weeks", "30 min", "1/2 Hour", "600 seconds"]
    assert list(map(read_ttl, texts)) == [None, None, 0, 3600, 129_600, 1_209_600, 1800, 1800, 600]
    for text in ("1 month", "1.5s", "-1", "3 600", "9" * 30):
        with pytest.raises(ParseError):
            read_ttl(text)


@pytest.mark.parametrize(
    ("text", "zone"),
    [
        (" Example.COM\t", "example.com."),
        ("bücher.example", "xn--bcher-kva.example."),
        ("https://www.example.com:8443/shop?a", "example.com."),
        ("192.0.2.0/24", "2.0.192.in-addr.arpa."),
        ("2001:db8::/32", "8.b.d.0.1.0.0.2.ip6.arpa."),
        ("0/25.2.0.192.in-addr.arpa", "0/25.2.0.192.in-addr.arpa."),
        *((text, None) for text in ("192.0.2.0/25", "10.0.0.0/22", "192.0.2.1", "*.a.test", "")),
        *((text, None) for text in ("me@a.test", "a.test/shop", "a.test b.test", "http://")),
    ],
)
def test_zone_names(text, zone):
    if zone:
        assert name_text(read_zone_name(text, [].append)) == zone
    else:
        with pytest.raises(ParseError):
            read_zone_name(text, [].append)


@pytest.mark.parametrize(
    ("file_name", "text", "zone"),
    [
        ("shop.example.txt", "shop.example 9 IN SOA a. b. 1 1 1 1 1\nshop.example. 9 NS a.\n",
         "shop.example."),
        ("", "shop.example 9 IN SOA a. b. 1 1 1 1 1\r\nshop.example. 9 NS a.\r\n", "shop.example."),
        ("export.txt", "$ORIGIN Shop.example.\n@ 9 SOA a. b. 1 1 1 1 1\nbad line\n",
         "shop.example."),
        ("db.192.0.2", "@ 9 SOA a. b. 1 1 1 1 1\n1 PTR a.\n", "2.0.192.in-addr.arpa."),
        ("export.txt", "@ 9 SOA a. b. 1 1 1 1 1\n", None),
    ],
)  # fmt: skip
def test_the_zone_of_a_file(file_name, text, zone):
    if zone:
        assert name_text(find_file_zone(file_name, text, ReadBudget())) == zone
    else:
        with pytest.raises(ParseError):
            find_file_zone(file_name, text, ReadBudget())


def test_remarks_are_comments_that_loading_leaves_out():
    assert has_remarks('a TXT "x" ; why\n')
    assert not has_remarks('a TXT "x; y"\n; comment a TXT: kept\n')


@pytest.mark.parametrize(
    ("kind", "before", "old", "new", "after"),
    [
        ("A", "203.0.113.50", "203.0.113.5", "192.0.2.1", "203.0.113.50"),
        ("AAAA", "2001:db8::1", "2001:DB8:0::1", "2001:db8::2", "2001:db8::2"),
        ("MX", "10 xn--bcher-kva.example.", "bücher.example", "mail", "10 mail.a.test."),
        ("TXT", r'"ip4:192.0.2.1 \255" "b"', "192.0.2.1", "192.0.2.9", r'"ip4:192.0.2.9 \255" "b"'),
        ("TXT", r'"gr\195\188n"', "grün", 'say "red"', r'"say \"red\""'),
        ("TXT", f'"{"x" * 250} 192." "0.2.1"', "192.0.2.1", "none", f'"{"x" * 250} none"'),
    ],
)
def test_replacing_a_value_changes_nothing_else(kind, before, old, new, after):
    rrtype = parse_type(kind)
    rdata = replace_value(rrtype, spell_master_rdata(rrtype, before), old, new, context())
    assert rdata_text(rrtype, rdata) == after
