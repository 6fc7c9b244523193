"""SPF records are judged as RFC 7208 tells receivers to."""

import asyncio

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.features.zone_checks.findings import UncheckedError
from dns_node.features.zone_checks.spf import check_spf
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrtypes import AAAA, MX, TXT, A


def txt(*strings: str) -> bytes:
    return b"".join(bytes([len(each)]) + each.encode("latin-1") for each in strings)


WORLD = {
    ("a.example.", A): [b"addr"],
    ("a.example.", MX): [b"mx"],
    ("six.example.", AAAA): [b"addr"],
    ("many.example.", MX): [b"mx"] * 11,
    ("plain.example.", TXT): [txt("v=spf1 ip4:192.0.2.1 -all"), txt("other")],
    ("four.example.", TXT): [txt("v=spf1" + " a:a.example" * 4)],
    ("two.example.", TXT): [txt("v=spf1 -all"), txt("V=SPF1 ~all")],
    ("back.example.", TXT): [txt("v=spf1 redirect=a.example")],
    ("example.a._spf.example.", TXT): [txt("v=spf1 -all")],
}


def kinds(*rdatas: bytes) -> list[str]:
    async def look_up(name, rrtype):
        if name_text(name) == "down.example.":
            raise UncheckedError("it fails", "Try again.")
        return WORLD.get((name_text(name), rrtype), [])

    findings = asyncio.run(check_spf(parse_name("a.example."), rdatas, look_up))
    return [each.kind.value for each in findings]


@pytest.mark.parametrize(
    ("terms", "kind"),
    [
        ("", None),
        ("A/24//64 +mx:a.example./8  ~ptr ip6:2001:db8::/32 ?ip4:192.0.2.9/24 x-y=%{c} -ALL", None),
        ("include:four.example include:four.example ip4:192.0.2.1 exp=why.example", None),
        ("include:four.example include:four.example ptr", "spf_too_many_lookups"),
        ("include:four.example " * 2 + "redirect=plain.example", "spf_too_many_lookups"),
        ("redirect=none.example -all include:none.example", None),
        ("mx:many.example", "spf_too_many_lookups"),
        ("a:x.example mx:x.example a:six.example", None),
        ("a:x.example mx:x.example exists:six.example", "spf_void_lookups"),
        ("ip4=192.0.2.1 -all", "spf_term_ignored"),
        ("Include=plain.example", "spf_term_ignored"),
        ("ra=postmaster x-ip4=1 -all", None),
        ("include:back.example", "spf_loop"),
        ("redirect=%{d}", "spf_loop"),
        ("include:none.example", "spf_target_missing"),
        ("redirect=none.example", "spf_target_missing"),
        ("include:two.example", "spf_multiple"),
        ("include:%{dr}._spf.%{d1}", None),
        ("exists:%{ir}.x.example " * 10, None),
        ("exists:%{i}.x.example " * 11, "spf_too_many_lookups"),
        ("include:%{l}.example", "record_unchecked"),
        ("include:down.example", "record_unchecked"),
        ("include:down.example include:none.example", "spf_target_missing"),
        *(
            (term, "spf_syntax")
            for term in (
                "ip4:192.0.2.256", "ip4:192.0.2.0/33", "ip4:::1", "ip4:192.0.2.0/255.0.0.0", "ip6",
                "include", "include:", "include:nodot", "a:192.0.2.1", "a/33", "all:x.example",
                "-all ipv4:192.0.2.1", "exists:%{x}.example", "exists:%.example", "a:a..example",
                "redirect=plain.example redirect=plain.example", "a\tmx", "\x96all",
            )
        ),
    ],
)  # fmt: skip
def test_a_record_gets_the_first_permanent_error_of_its_evaluation(terms, kind):
    assert kinds(txt(f"v=spf1 {terms}")) == ([kind] if kind else [])


def test_strings_are_joined_without_spaces():
    assert kinds(txt("v=sp", "f1 include:plain.exa", "mple -all")) == []
    assert kinds(txt("v=spf1 mx", "-all")) == kinds(txt("v=spf1", "-all")) == ["spf_syntax"]


def test_only_spf_records_count_as_a_second_record():
    assert kinds(txt("v=spf1 -all"), txt("spf2.0/pra -all"), txt("v=spf10")) == []
    assert kinds(txt("v=spf1 -all"), txt("v=spf1 mx -all")) == ["spf_multiple"]


@pytest.mark.parametrize(
    "term", ["ip4:192.0.2.300", "ip4:192.0.2", "ip6:2001:db8:::1", "ip6:::/129"]
)
def test_an_invalid_address_is_found_behind_other_mistakes(term):
    assert kinds(txt("v=spf1 -all"), txt(f"v=spf1 {term}")) == ["spf_multiple", "spf_syntax"]
    assert kinds(txt(f"v=spf1 include:none.example -all {term}")) == ["spf_syntax"]


def test_all_invalid_terms_of_a_record_are_named():
    record = txt("v=spf1 mxx ip4:192.0.2.1 ip4:192.0.2.300 -all")
    (found,) = asyncio.run(check_spf(parse_name("a.example."), [record], None))
    assert "mxx" in found.text and "192.0.2.300" in found.text and "192.0.2.1" not in found.text


PIECES = ["include:", "a", "mx", ":", "/", " ", ".", "%{d", "0", "2", "r", "}", "%", "=", "example"]


@given(st.lists(st.sampled_from(PIECES) | st.characters(max_codepoint=255), max_size=25))
def test_any_text_gets_at_most_one_reason_for_its_rejection(pieces):
    assert len(set(kinds(txt("v=spf1 " + "".join(pieces)))) - {"spf_term_ignored"}) <= 1
