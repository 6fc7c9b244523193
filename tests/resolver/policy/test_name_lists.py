"""Lists of names to block, as they are published."""

import io

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.resolver.policy.decision import PolicyRequest
from dns_node.resolver.policy.list_text import BlockListError, read_pieces
from dns_node.resolver.policy.name_lists import compose_list, make_soa
from dns_node.resolver.policy.rpz_match import PolicyZone, matches_of_question
from dns_node.resolver.policy.rpz_rules import (
    ActionKind,
    SkippedRules,
    compose_rules,
    read_rules,
    rule_text,
)
from dns_node.resolver.policy.rpz_table import Table
from dns_node.resolver.policy.table_writer import make_table
from dns_node.wire.names import parse_name
from tests.resolver.policy.outcomes import question
from tests.resolver.policy.policy_zones import APEX, nodes_of, read_list

NAMES = ("ads.example", "www.ads.example", "example", "loads.example")


def blocked_by(text, *names):
    """Which of *names* the list *text* blocks."""
    table = make_table(APEX, make_soa(1), read_list(text, SkippedRules()).items())
    zone = PolicyZone(APEX, Table(table))
    found = []
    for name in names:
        request = PolicyRequest(question(name, "A"), None)
        hits = list(matches_of_question(zone, request, 0, parse_name(name)))
        if hits and hits[0].action.kind is not ActionKind.PASSTHRU:
            found.append(name)
    return found


def left_out_of(text):
    """How many lines of the list *text* are left out."""
    left_out = SkippedRules()
    read_list(text, left_out)
    assert bool(left_out.count) == bool(left_out.example)
    return left_out.count


ONLY, BELOW, ALL = NAMES[:1], NAMES[1:2], NAMES[:2]


@pytest.mark.parametrize(
    ("line", "blocked"),
    [
        ("0.0.0.0 other.example ads.example # both", ONLY),
        ("::1 ip6-localhost ads.example", ONLY),
        ("127.0.0.1\tAds.Example", ONLY),
        (":: ads.example", ONLY),
        ("ads.example", ONLY),
        ("ads.example.", ONLY),
        ("*.ads.example", ALL),
        ("||ads.example^", ALL),
        ("||ads.example^|", ALL),
        ("||ads.example", ALL),
        ("||ads.example^$important,all", ALL),
        ("||ads.example^$dnstype=~CNAME", ALL),
        ("||ads.example^$dnsrewrite=NXDOMAIN", ALL),
        (".ads.example^", BELOW),
        ("||*.ads.example^", BELOW),
        ("|http://ads.example^", ONLY),
        ("||ads.", ALL),
        ("://ads.", ONLY),
        ("/^ads\\d?\\.[a-z]+$/", ONLY),
        ("||www.a*.example^", BELOW),
        ("address=/other.example/ads.example/0.0.0.0", ALL),
        ("address=/ads.example/#", ALL),
        ("local=/ads.example/", ALL),
        ('local-zone: "ads.example." always_nxdomain', ALL),
        ("local-zone: ads.example static # comment", ALL),
        ('local-data: "ads.example A 0.0.0.0"', ONLY),
        ("ads.example CNAME .", ONLY),
        ("ads.example 300 IN CNAME . ; comment", ONLY),
        ("*.ads.example CNAME *.", BELOW),
        ("ads.example A 0.0.0.0", ONLY),
        ("ads.example CNAME walled.garden.", ONLY),
        (r"(\.|^)ads\.example$", ALL),
        (r"^ad[sv][[:digit:]]*\.", ONLY),
        (r"^(.+[_.-])?ads?[0-9]*[_.-]", ALL),
        ("^ads;querytype=A", ONLY),
        ("^ads;querytype=!A", ()),
        ("^ads;reply=nodata", ONLY),
        ('zone "ads.example" { type master; notify no; file "null.zone"; };', ALL),
        ("address /ads.example/#", ALL),
        ("address /-.ads.example/#", ONLY),
        ("address /*.ads.example/#", BELOW),
        ("address /+.ads.example/0.0.0.0,::", ALL),
        ("address /*w.ads.example/#", BELOW),
        ("address /ads.example/#\naddress /-.ads.example/-", BELOW),
        ("address=/*ads.example/", (*ALL, "loads.example")),
        ("-.ads.example", ONLY),
        (r"/^(https?:\/\/)?ads\.|\/banner/", ONLY),
        ("DOMAIN-SUFFIX,ads.example,REJECT", ALL),
        ("  - DOMAIN,ads.example", ONLY),
        ("  - '+.ads.example'", ALL),
        ("domain:ads.example", ALL),
        ("full:ads.example", ONLY),
        ("{+block{ads}}\n.ads.example", ALL),
    ],
)
@pytest.mark.parametrize("ending", ["\n", "\r\n"])
def test_a_line_blocks_what_its_format_says(line, blocked, ending):
    text = f"{line}{ending}! comment{ending}; comment{ending}"
    assert blocked_by(text, *NAMES) == list(blocked)
    assert not left_out_of(text)


@pytest.mark.parametrize(
    "line",
    [
        "||ads.example^$third-party",
        "||ads.example^$domain=one.example",
        "||ads.example^$client=",
        "||ads.example^$dnstype=NONSENSE",
        "||ads.example^$dnsrewrite=NOERROR;A;nonsense",
        "^ads;querytype=NONSENSE",
        "^ads;querytype=",
        "^ads;reply=nonsense",
        r"^(ads)\1",
        "DOMAIN-SUFFIX,ads.example,PROXY",
        "DOMAIN-KEYWORD,ads",
        "https://ads.example/malware.exe",
        "||ads.example^$popup",
        "||ads.example/banner",
        "||ads.example^*/track",
        "||ads.example:8080^",
        "ads.example##.banner",
        "ads.example#@#.banner",
        "/(?!ads)/",
        "server=/ads.example/192.0.2.1",
        "address=/ads.example/192.0.2.1",
        "192.0.2.1 ads.example",
        "forward-zone: ads.example",
        "ads.example,2026-01-01",
        "This is ads.example",
        "24.0.2.0.192.rpz-client-ip CNAME rpz-drop.",
        "x" * 10_000,
        "address /ads*.example/#",
        "address /domain-set:ads.example/#",
        "address=/-.ads.example/#",
        "address=/192.0.2.1/#",
        "0.0.0.0 www.*.example",
        "ads*.example CNAME .",
        'local-zone: "https://ads.example" refuse',
        'zone "ads.example:80" { type master; };',
        r"/^https?:\/\/ads\./",
        r"/ads\.example^/",
        r"/ads$example/",
        r"^ads\.example\.$",
    ],
)
def test_a_line_that_means_something_else_is_left_out_and_counted(line):
    assert blocked_by(line, *NAMES) == []
    assert left_out_of(line) == 1


@pytest.mark.parametrize(
    "line",
    ["# comment", "! comment", "; comment", "[Adblock Plus 2.0]", "127.0.0.1 localhost", "$TTL 300",
     "@ SOA localhost. root.localhost. 1 2 3 4 5", "@@||ads.example^", "server:", " ", "  NS ns.",
     "@ IN SOA localhost. root. (\n  2026010101 ; serial\n 1 2 3 4 )"],
)  # fmt: skip
def test_other_lines_say_nothing(line):
    assert blocked_by(line, *NAMES) == []
    assert left_out_of(line) == 0


def test_a_name_that_can_not_match_stops_no_other_on_its_line():
    for line in "0.0.0.0 a*.example ads.example", "address=/a*.example/ads.example/":
        assert blocked_by(line, "ads.example") and left_out_of(line) == 1


def test_exceptions_count_wherever_they_stand():
    names = ["a.ads.example", "b.ads.example", "x.b.ads.example", "mail.ads.example"]
    text = "||ads.example^\n@@||b.ads.example^\n0.0.0.0 x.b.ads.example\n@@||mail*.example^\n"
    assert blocked_by(text, *names) == names[:1]
    assert blocked_by("@@||ads.example^\n||a.ads.example^$important\n", *names) == names[:1]
    assert blocked_by("||a.ads.example^\n||a.ads.example^$badfilter\n", *names) == []
    assert blocked_by("||ads.example^$denyallow=b.ads.example\n", *names) == [names[0], names[3]]


def test_plain_names_include_those_below_if_the_list_says_so():
    for syntax in "Domains (including possible subdomains)", "Domains Wildcard":
        assert blocked_by(f"# Syntax: {syntax}\nads.example\n", *NAMES) == list(ALL)
    assert blocked_by("# Syntax: Domains (without subdomains)\nads.example\n", *NAMES) == list(ONLY)


def test_a_policy_zone_may_name_its_origin():
    for start in "$ORIGIN bad.rpz.\n@ SOA . . 1 2 3 4 5\n", "bad.rpz. SOA . . (1 2\n3 4 5)\n":
        text = f"{start}ads.example CNAME .\nwww.ads.example.bad.rpz. CNAME .\n"
        assert blocked_by(text, *NAMES) == list(ALL)


def test_a_policy_zone_may_exempt_names():
    text = "*.ads.example CNAME .\nwww.ads.example CNAME rpz-passthru.\n"
    assert blocked_by(text, "www.ads.example", "a.ads.example") == ["a.ads.example"]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_the_encoding_makes_no_difference(encoding):
    octets = "ads.example\nбаннер.example\n".encode(encoding)
    text = "".join(read_pieces(io.BytesIO(octets)))
    assert blocked_by(text, *NAMES, "баннер.example") == [*ONLY, "баннер.example"]


@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32"])
def test_a_list_in_another_encoding_is_refused(encoding):
    with pytest.raises(BlockListError):
        list(read_pieces(io.BytesIO("ads.example\n".encode(encoding))))


def test_a_list_from_an_enemy_takes_no_longer_than_others():
    text = ":" * 1_000_000 + "x\n" + "a" * 1_000_000 + "\n" + (":" * 1900 + "x\n") * 500
    assert not read_list(text, SkippedRules())


@pytest.mark.parametrize(
    "line",
    ["*", "*.", ".", "com", "*.com", "co.uk", "xn--p1ai", "foo.kawasaki.jp", "0.0.0.0 com",
     "||co.uk^", "address=/com/0.0.0.0", "* CNAME .", "*.com 300 IN CNAME .", "||*^", "/.*/",
     "/\\.com$/", "||*.net^", "@@||com^", "*e*", "1.0.0.0.128.rpz-ip CNAME ."],
)  # fmt: skip
def test_a_list_can_not_block_everything_or_a_public_suffix(line):
    left_out = SkippedRules()
    rules = read_list(f"{line}\ngithub.io\n", left_out)
    assert [rule_text(APEX, key) for key in rules] == ["github.io.rpz.example."]
    assert left_out.count == 1 and left_out.example


def test_comments_in_a_run_of_hosts_lines_block_nothing():
    text = "0.0.0.0 a.example # b.example c.example\n0.0.0.0\td.example\t#\n0.0.0.0 e.example\n"
    names = [f"{letter}.example" for letter in "abcde"]
    assert blocked_by(text, *names) == ["a.example", "d.example", "e.example"]


def test_a_list_can_block_a_top_level_domain_that_few_need():
    names = "a.bid", "good.bid", "a.example"
    assert blocked_by("||*.bid^$denyallow=good.bid\n", *names) == ["a.bid"]


def test_a_policy_zone_keeps_all_rules_of_a_list():
    text = (
        '||ads.example^\n@@||good.example^\n||track*.\n@@||track1.\n/^a"?\\d+\\\\?/\n8.8.8.8\n'
        "a.example CNAME *.\nb.example CNAME c.example.\nb.example A 192.0.2.1\n"
        "d.example A 192.0.2.1\nd.example AAAA 2001:db8::1\nd.example A 192.0.2.2\n"
    )
    rules = read_list(text, SkippedRules())
    lines = "".join(compose_rules(APEX, rules.items())).splitlines()
    left_out = SkippedRules()
    assert dict(read_rules(APEX, nodes_of(*lines), left_out)) == rules
    assert len(rules) == 11 and not left_out.count


def test_a_name_that_is_too_long_for_the_policy_zone_stops_no_other():
    long = ".".join(["a" * 61] * 4)
    rules = read_list(f"{long}.com\n{long}.abcdef\nads.example\n", SkippedRules())
    assert [*compose_rules(APEX, rules.items())] == ["ads.example.rpz.example. 300 CNAME .\n"]


FORMS = (
    "0.0.0.0 {}", "{}", "||{}^", "{} CNAME .", "*.{} 60 IN CNAME .", "address=/{}/#",
    'local-zone: "{}." static', "@@||{}^", "||{}^$important", "||{}^$badfilter", "{} A 192.0.2.1",
    "{} CNAME rpz-passthru.", "127.0.0.1\t{}", "*.{}", 'local-zone: "{}" refuse',
)  # fmt: skip
LINES = st.builds(
    str.format,
    st.sampled_from(FORMS),
    st.sampled_from(
        ("a.com", "b.A.com", "ba.com", "co.uk", "ads.example.org", "w.ads.example.org", "a.ck",
         "www.ck", "b.a.ck", "kobe.jp", "a.kobe.jp", "xn--55qx5d.cn")
    ),
)  # fmt: skip


@given(st.lists(LINES, max_size=12))
def test_lines_that_are_read_together_mean_what_each_means_alone(lines):
    together, alone = SkippedRules(), SkippedRules()
    text = "\n".join(lines)
    rules = read_list(text, together)
    # With a blank at its end, no line is a usual one.
    assert rules == read_list("".join(f"{line} \n" for line in lines), alone)
    assert together.reasons == alone.reasons
    composed = "".join(compose_list(APEX, [text], SkippedRules()))
    assert {*composed.splitlines()} == {*"".join(compose_rules(APEX, rules.items())).splitlines()}


def test_a_long_list_keeps_every_name():
    names = [f"ads{number}.example" for number in range(30_000)]
    assert blocked_by("\r\n".join(names), *names[::7], names[-1]) == [*names[::7], names[-1]]
    assert len(read_list("\r\n".join(names), SkippedRules())) == len(names)
