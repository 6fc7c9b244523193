"""Rules: what they allow, and that anything else is refused."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.patterns import matches
from dns_node.diagnostics.errors import InputError
from dns_node.service.access.rules import TEMPLATES, VERBS, Need, known_rules, parse_rule
from dns_node.wire.rrtypes import TXT, A

DAY_END_MS = 1_801_440_000_000  # 2027-02-01 00:00 UTC
ACME = (
    "allow update on example.com names _acme-challenge.* types TXT from 10.0.0.0/8 until 2027-01-31"
)
CHALLENGE = Need("update", "example.com", "_acme-challenge.www.example.com", TXT)


def is_allowed(text, need, address="10.1.2.3", now_ms=DAY_END_MS - 1):
    return parse_rule(text).allows(need, address, now_ms)


def test_a_rule_allows_what_all_its_parts_say():
    assert is_allowed(ACME, CHALLENGE)


@pytest.mark.parametrize(
    "need",
    [
        Need("apex", "example.com", "_acme-challenge.example.com", TXT),
        Need("update", "example.net", "_acme-challenge.example.net", TXT),
        Need("update", "example.com", "www.example.com", TXT),
        Need("update", "example.com", "_acme-challenge.example.com", A),
        Need("update", "example.com", "_acme-challenge.example.com", None),
        Need("update", "example.com", None, TXT),
        Need("drop", "example.com"),
        Need("accounts"),
    ],
)
def test_it_allows_nothing_else(need):
    assert not is_allowed(ACME, need)


def test_it_ends_with_the_day_and_at_the_edge_of_the_network():
    assert not is_allowed(ACME, CHALLENGE, now_ms=DAY_END_MS)
    assert not is_allowed(ACME, CHALLENGE, address="192.0.2.1")
    assert not is_allowed(ACME, CHALLENGE, address="")


def test_it_can_be_limited_to_an_interface():
    rule = parse_rule("allow drop through DirectAdmin")
    assert rule.allows(Need("drop", "a.test"), "", 0, "directadmin")
    assert not rule.allows(Need("drop", "a.test"), "", 0, "http")
    with pytest.raises(InputError, match="through: smtp"):
        parse_rule("allow drop through smtp")


def test_all_problems_of_a_rule_are_told_at_once():
    with pytest.raises(InputError) as caught:
        parse_rule("allow fly on types AA from 10.0.0.0/99 until tomorrow")
    assert len(caught.value.problems) == 5


def test_a_rule_of_a_newer_release_allows_nothing():
    assert known_rules(("allow teleport", "allow read")) == (parse_rule("allow read"),)


@pytest.mark.parametrize("rules", TEMPLATES.values())
def test_the_templates_are_rules(rules):
    for rule in rules:
        parse_rule(rule.format(zone="example.com", device="Tablet"))


@given(st.sampled_from([*VERBS]), st.text())
def test_whoever_may_do_all_may_do_anything_but_show_the_token_to_others(verb, name):
    assert is_allowed("allow all", Need(verb, name=name)) == (verb != "plain-http")
    assert is_allowed("allow plain-http", Need(verb, name=name)) == (verb == "plain-http")


@given(st.text("ab*", max_size=8), st.text("ab", max_size=10))
def test_a_star_stands_for_any_characters(pattern, text):
    wanted = re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), text)
    assert matches(pattern, text) == bool(wanted)
