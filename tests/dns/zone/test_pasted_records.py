"""Pasted lines of zone files and rows of tables."""

import csv
import io

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.dns.zone.pasted_records import read_pasted
from dns_node.dns.zone.reading_limits import ReadBudget
from dns_node.wire.names import parse_name, relative_text
from dns_node.wire.rdata import parse_type, rdata_text, spell_master_rdata, type_text
from tests.dns.zone.strategies import ADDRESSES, STRINGS, U16

ZONE = parse_name("a.test")
DMARC = '_dmarc - TXT "v=DMARC1; p=reject"'
WWW = "www 300 A 192.0.2.1"
MAIL = "@ 3600 MX 10 mail.a.test."


def paste(text):
    return read_pasted(text, ZONE, ReadBudget())


def lines_of(pasted):
    return [
        f"{relative_text(rrset.owner, ZONE)} {'-' if rrset.ttl_s is None else rrset.ttl_s} "
        f"{type_text(rrset.rrtype)} {rdata_text(rrset.rrtype, rdata)}"
        for rrset in pasted.rrsets.values()
        for rdata in rrset.rdatas.values()
    ]


SINGLE_LINES = [
    ("www 192.0.2.1", "www - A 192.0.2.1"),
    ("mx\t192.0.2.1", "mx - A 192.0.2.1"),
    ('"www","2001:0DB8::1",', "www - AAAA 2001:db8::1"),
    ("192.0.2.1  www.a.test # the shop", "www - A 192.0.2.1"),
    ("www;192.0.2.1;300", WWW),
    ("| www | 5m | 192.0.2.1 |", WWW),
    ("_dmarc\tTXT\tv=DMARC1; p=reject", DMARC),
    ("_dmarc TXT v=DMARC1; p=reject", DMARC),
    ("_dmarc\tIN\tTXT\tv=DMARC1; p=reject", DMARC),
    ('_dmarc IN TXT "v=DMARC1; p=reject" ; strict', DMARC),
    ("_dmarc,TXT,v=DMARC1; p=reject", DMARC),
    ("_dmarc;TXT;v=DMARC1; p=reject", DMARC),
    ('_dmarc;TXT;"v=DMARC1; p=reject"', DMARC),
    ('"_dmarc","TXT","""v=DMARC1; p=reject"""', DMARC),
    ('_dmarc\tTXT\t"""v=DMARC1; p=reject"""', DMARC),
    ("TXT Record\t_dmarc\tv=DMARC1; p=reject\tAutomatic", DMARC),
    ("TXT _dmarc v=DMARC1; p=reject", DMARC),
    ("_dmarc TXT “v=DMARC1; p=reject”", DMARC),
    ('t\tTXT\t"a=1" "b=2"', 't - TXT "a=1" "b=2"'),
    ('t,TXT,"a=1" "b=2"', 't - TXT "a=1" "b=2"'),
    ('t\tTXT\t""', 't - TXT ""'),
    ("t\tTXT\t12345", 't - TXT "12345"'),
    ("t\tTXT\t(draft) one", 't - TXT "(draft) one"'),
    ("t,TXT,rua=mailto:a,mailto:b,300", 't 300 TXT "rua=mailto:a,mailto:b"'),
    ("t TXT name,type,value", 't - TXT "name,type,value"'),
    ("www.a.test.\t\t300\tIN\tA\t192.0.2.1", WWW),
    ("   www 5m A 192.0.2.1", WWW),
    ("www\tA\t192.0.2.1\t300", WWW),
    ("www\tA\t300\t192.0.2.1\t; the shop", WWW),
    ("www.a.test,300,IN,a,192.0.2.1,,", WWW),
    ("A\twww\t192.0.2.1\tProxied\t5 min\tEdit", WWW),
    ("A   www   192.0.2.1   300", WWW),
    ("| www | A | 192.0.2.1 | 300 |", WWW),
    ("mx\tA\t192.0.2.1", "mx - A 192.0.2.1"),
    ("A\tns\t192.0.2.1", "ns - A 192.0.2.1"),
    ("MX\t@\tmail\t10\t1 Hour", MAIL),
    ("@\tMX\t3600\t10\tmail", MAIL),
    ("@\t3600\tMX\t10\tmail", MAIL),
    (";MX;10 mail;3600", MAIL),
    ("_s._tcp\tSRV\t1\t5\t443\tsip\t60", "_s._tcp 60 SRV 1 5 443 sip.a.test."),
    ("@\tCAA\t0\tissue\tca.example\t60", '@ 60 CAA 0 issue "ca.example"'),
    ('@\tCAA\t60\t0 issue "ca.example"', '@ 60 CAA 0 issue "ca.example"'),
    ("@ CAA 0 issue ca.example; id=1", '@ - CAA 0 issue "ca.example; id=1"'),
    ("@ HTTPS 1 . alpn=h2,h3", '@ - HTTPS 1 . alpn="h2,h3"'),
    ("_dmarc;TXT;v=DMARC1; p=none;", '_dmarc - TXT "v=DMARC1; p=none;"'),
    ("x\tCNAME\tedit\t300\tEdit", "x 300 CNAME edit.a.test."),
    ("MX,@,mail.a.test. (Priority: 10),1 Hour", MAIL),
    ("x CNAME web.eu", "x - CNAME web.eu."),
]


@pytest.mark.parametrize(("line", "record"), SINGLE_LINES)
def test_a_line_means_the_same_whatever_the_other_lines_are(line, record):
    assert lines_of(paste(line)) == [record]
    for other in (
        "$ORIGIN a.test.",
        "o\tA\t192.0.2.9",
        'o TXT ( "a"\n "b" )',
        'bad "line',
        "o A (",
    ):
        assert record in lines_of(paste(f"{other}\r\n{line}\r\n{other}"))


@pytest.mark.parametrize(
    "text",
    [
        "Type\tName\tContent\tPriority\tProxy status\tTTL\nA\twww\t192.0.2.1\t\tProxied\t5 min\n"
        "MX\ta.test\tmail.a.test\t10\tDNS only\t1 hr\nTXT\t_dmarc\tv=DMARC1; p=reject\t\t\tAuto",
        "sep=;\r\nHost;TTL (s);Type;Prio;Value\r\nwww;300;A;0;192.0.2.1\r\n"
        ";3600;MX;10;mail\r\n_dmarc;;TXT;;v=DMARC1; p=reject\r\n;;;;\r\n",
        '"value","name","type","ttl"\r192.0.2.1,www,A,300\r10 mail,@,MX,1h\r'
        '"v=DMARC1; p=reject",_dmarc,TXT,',
        "| Name | Type | Value | TTL |\n|---|---|---|---|\n| www | A | 192.0.2.1 | 300 |\n"
        "| @ | MX | 10 mail | 1h |\n| _dmarc | TXT | v=DMARC1; p=reject | |",
        "Name    Type  Value      TTL\nwww     A     192.0.2.1  300\n"
        "@       MX    10 mail    3600\n_dmarc  TXT   v=DMARC1; p=reject",
    ],
)
def test_a_header_row_names_the_columns(text):
    pasted = paste(text)
    assert (lines_of(pasted), pasted.problems) == ([WWW, MAIL, DMARC], [])


@pytest.mark.parametrize(
    ("text", "records"),
    [
        ("name;type;value;comment\n_dmarc;TXT;v=DMARC1; p=reject", [DMARC]),
        ("name,type,value\nt,TXT,hello,,,", ['t - TXT "hello"']),
        ("name,type,content,disabled\nwww,A,192.0.2.1,1", []),
        ("Record name\tType\tAlias\tValue\tTTL (seconds)\nwww\tA\tNo\t192.0.2.1\t300", [WWW]),
        (
            "Type,Service,Protocol,Name,Priority,Weight,Port,Target\nSRV,_sip,tls,@,1,2,443,sip",
            ["_sip._tls - SRV 1 2 443 sip.a.test."],
        ),
    ],
)
def test_other_columns_neither_take_from_a_record_nor_add_to_it(text, records):
    assert lines_of(paste(text)) == records


def test_directives_parentheses_and_omitted_owners_work_as_in_a_zone_file():
    pasted = paste(
        '$TTL 1h\n$ORIGIN lab.a.test.\nk\tIN\tTXT\t( "v=DKIM1; "\n\t  "p=MI" )  ; DKIM key\n'
        "\tMX\t10 mail\n$GENERATE 1-2 h$ A 192.0.2.$\n; comment k.lab TXT: the key\n"
    )
    assert lines_of(pasted) == [
        'k.lab 3600 TXT "v=DKIM1; " "p=MI"',
        "k.lab 3600 MX 10 mail.lab.a.test.",
        "h1.lab 3600 A 192.0.2.1",
        "h2.lab 3600 A 192.0.2.2",
    ]
    assert next(iter(pasted.rrsets.values())).comment == "the key"


@pytest.mark.parametrize(
    "line",
    [
        "x CNAME web.eu", "x\tA\t192.0.2.1\tProxied", "x\tMX\tmail\t3600", "x TXT one ; two",
        "x 1 A 192.0.2.1", "www 60 A 192.0.2.2", "x A 192.0.2.1 ; why", "x.example.com A 192.0.2.1",
        "x\tA\t192.0.2.1\t192.0.2.2",
    ],
)  # fmt: skip
def test_a_guess_or_an_omission_costs_a_warning(line):
    pasted = paste(f"{WWW}\n{line}")
    assert ([number for number, _ in pasted.warnings], pasted.problems) == ([2], [])


@pytest.mark.parametrize(
    "line",
    [
        "x A 300", "x.b.test. A 192.0.2.1", "x CNAME https://b.test/", "$INCLUDE other", "words",
        "x\tMX\tmail", "x\tA\t192.0.2.1\t1\t2", 'x,TXT,"open', "x ANY y", "x\tA\t",
        "x\tTXT\tv=DMARC1;\tp=reject", 'x,TXT,"text","comment"', "\\052.a.test. A 192.0.2.1",
    ],
)  # fmt: skip
def test_a_bad_line_is_named_and_the_others_are_read(line):
    pasted = paste(f"\n{line}\n{WWW}")
    assert ([number for number, _ in pasted.problems], lines_of(pasted)) == ([2], [WWW])


def test_lines_that_continue_a_refused_name_do_not_go_to_an_earlier_one():
    assert lines_of(paste(f"{WWW}\nx.b.test. A 192.0.2.2\n  A 192.0.2.3")) == [WWW]
    assert lines_of(paste(f"{WWW}\nx AA 192.0.2.2\n  A 192.0.2.3")) == [WWW]


@given(
    st.sampled_from(["www", "mx", "a", "txt", "_x.y", "10"]),
    st.one_of(
        st.tuples(st.just("A"), ADDRESSES),
        st.tuples(st.just("TXT"), STRINGS),
        st.tuples(st.just("MX"), U16.map("{} mail.example.com.".format)),
    ),
    st.sampled_from("\t,;"),
    st.permutations(["name", "type", "value", "ttl"]),
)
def test_what_a_spreadsheet_saves_is_read_back(name, record, delimiter, columns):
    kind, value = record
    saved = io.StringIO()
    writer = csv.DictWriter(saved, columns, delimiter=delimiter)
    writer.writeheader()
    writer.writerow({"name": name, "type": kind, "value": value, "ttl": 300})
    data = rdata_text(parse_type(kind), spell_master_rdata(parse_type(kind), value))
    assert lines_of(paste(saved.getvalue())) == [f"{name} 300 {kind} {data}"]


@given(
    st.lists(st.sampled_from([*'\t\t,;| "()\\@', "x", "TXT", "MX", "A", "CAA", "IN", "10", "1h"]))
)
def test_no_line_is_dropped_without_a_word(parts):
    pasted = paste("x" + "".join(parts))
    assert pasted.rrsets or pasted.problems


@pytest.mark.parametrize("ttl", ["3600.0", "3,600", "3,600.00", "3.600", "3600,00", "3'600"])
@pytest.mark.parametrize(
    "table", ["www\tA\t192.0.2.1\t{}", 'name,ttl,type,value\nwww,"{}",A,192.0.2.1']
)
def test_a_ttl_may_have_the_number_format_of_a_spreadsheet(table, ttl):
    assert lines_of(paste(table.format(ttl))) == ["www 3600 A 192.0.2.1"]


@pytest.mark.parametrize("ttl", ["3600.5", "3,60", "60.000"])
def test_a_fractional_or_ambiguous_ttl_is_refused(ttl):
    assert paste(f"name\tttl\ttype\tvalue\nwww\t{ttl}\tA\t192.0.2.1").problems


@pytest.mark.parametrize("delimiter", ",;\t")
@pytest.mark.parametrize("at", [0, 2, 4])
def test_a_quoted_comment_may_have_line_breaks(delimiter, at):
    comment = 'the "shop", once; was:\n\nold A 192.0.2.9'
    rows = [["name", "ttl", "type", "value"], WWW.split(), ["bad", "300", "A", "x"]]
    for row, cell in zip(rows, ("comment", comment, comment), strict=True):
        row.insert(at, cell)
    text = io.StringIO()
    csv.writer(text, delimiter=delimiter).writerows(rows)
    pasted = paste(text.getvalue())
    assert lines_of(pasted) == [WWW]
    assert [each.comment for each in pasted.rrsets.values()] == [comment]
    assert [line for line, _ in pasted.problems] == [5]


def test_a_comment_without_its_closing_quote_does_not_swallow_rows():
    pasted = paste('name,ttl,type,value,note\na,1h,A,192.0.2.2,"x\nwww,300,A,192.0.2.1,"y"')
    assert lines_of(pasted) == [WWW]
    assert [line for line, _ in pasted.problems] == [2]


@pytest.mark.parametrize("header", ["Name,Type,Value,TTL,PTR", "Name,Type,Value,TTL,cname,MX"])
def test_a_header_may_have_a_column_that_is_named_like_a_type(header):
    pasted = paste(f"{header}\nwww,A,192.0.2.1,300,true")
    assert (lines_of(pasted), pasted.problems) == ([WWW], [])


@pytest.mark.parametrize("delimiter", ["\t", ","])
@pytest.mark.parametrize("header", ["", "Name|Type|Data|Timestamp\n"])
def test_rows_of_windows_dns_manager_are_read(header, delimiter):
    rows = """(same as parent folder)|Start of Authority (SOA)|[25], dc.a.test., me.a.test.|static
(same as parent folder)|Mail Exchanger (MX)|[10]  mail.a.test.|static
www|Host (A)|192.0.2.1|1/5/2026 9:00:00 AM
www|IPv6 Host (AAAA)|2001:0db8:0000:0000:0000:0000:0000:0001|static
ftp|Alias (CNAME)|www.a.test.|
_ldap._tcp|Service Location (SRV)|[0][100][389] dc.a.test.|static
txt|Text (TXT)|v=spf1 -all|static"""
    pasted = paste((header + rows).replace("|", delimiter))
    assert not pasted.problems
    assert lines_of(pasted) == [
        "@ - MX 10 mail.a.test.",
        "www - A 192.0.2.1",
        "www - AAAA 2001:db8::1",
        "ftp - CNAME www.a.test.",
        "_ldap._tcp - SRV 0 100 389 dc.a.test.",
        'txt - TXT "v=spf1 -all"',
    ]


def test_rows_of_a_name_and_an_address_may_have_a_header_and_mix_with_other_lines():
    pasted = paste(
        "Host name,IP address\nwww,192.0.2.1\n  A 192.0.2.2\n192.0.2.3 one two\nx 192.0.2"
    )
    assert lines_of(pasted) == ["www - A 192.0.2.1", "www - A 192.0.2.2"]
    assert [line for line, _ in pasted.problems] == [4, 5]


@pytest.mark.parametrize(
    ("text", "rest"),
    [
        ("a A 192.0.2.1\n\n$TTL 5", ""),
        ("$ORIGIN x.a.test.\nw A 192.0.2.1\n\nb A 1", "$ORIGIN x.a.test.\nb A 1"),
        ("Type,Value,Name\nA,192.0.2.1,w\nA,1,b", "Type,Value,Name\nA,1,b"),
        ('t TXT ( "a"\n "b" )\nm MX (\n x y )', "m MX (\n x y )"),
        ("v A 192.0.2.1\nw A 192.0.2.2\n A 192.0.2.3\n A 1", "w A 192.0.2.2\n A 1"),
    ],
)
def test_refused_lines_keep_their_meaning_without_the_valid_ones(text, rest):
    assert paste(text).unfinished_text() == rest
