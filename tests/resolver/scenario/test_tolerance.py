"""Zones resolve despite the defects of public servers, and no forged packet weakens queries."""

import pytest

from dns_node.resolver.from_config import read, resolver_settings
from dns_node.resolver.question import Security
from tests.resolver.scenario.player import Player, spelt
from tests.resolver.scenario.script import parse

pytestmark = pytest.mark.usefixtures("both_paths")

ROOT = "zone . at 198.41.0.4 signed"
ALIAS = "\n  answer {qname} 300 CNAME one.cdn."
DEFECTS = {
    "refuses capitals": ["with upper-case: rcode REFUSED"],
    "fails for capitals": ["with upper-case: rcode SERVFAIL"],
    "FORMERR for capitals": ["with upper-case: rcode FORMERR"],
    "denies capitals": ["with upper-case: rcode NXDOMAIN"],
    "has no data for capitals": ["with upper-case: reply\n  flags aa"],
    "drops capitals": ["with upper-case: silent"],
    "lower case and no TCP": ["over udp: zone lower-case", "over tcp: silent"],
    "drops cookies": ["with cookie: silent"],
    "refuses cookies": ["with cookie: rcode REFUSED bare no-question"],
    "BADVERS for cookies": ["with cookie: rcode BADVERS only-opt"],
    "FORMERR for cookies": ["with cookie: rcode FORMERR bare"],
    "trailing octets": ["over udp: zone trailing"],
    "alias with RA": ["over udp: reply\n  flags ra" + ALIAS],
    "two aliases": ["over udp: reply" + ALIAS + ALIAS.replace("one", "two")],
}


def play(*lines):
    player = Player(parse("tolerance", "\n".join(("# A generated scenario.", ROOT, *lines))))
    player.play()
    return player


def play_zone(rules, questions, servers=2, options=""):
    """Return the exchanges for *questions* about a zone whose servers follow *rules*."""
    addresses = ",".join(f"198.18.0.{number + 1}" for number in range(servers))
    return play(
        f"zone example. at {addresses} {options}\n  * A 192.0.2.80",
        "zone cdn. at 192.0.2.3\n  * A 192.0.2.80",
        *(f"server 198.18.* {rule}" for rule in rules),
        *(f"client> {question}" for question in questions),
    ).exchanges


def address_of(exchange):
    answer = exchange.outcome.answer
    return answer and spelt(answer[-1])[0].split()[-1]


@pytest.mark.parametrize("servers", [1, 2, 6])
@pytest.mark.parametrize("defect", DEFECTS)
def test_the_first_question_and_later_ones_are_answered(defect, servers):
    exchanges = play_zone(DEFECTS[defect], [f"n{n}.example. A" for n in range(4)], servers)
    assert list(map(address_of, exchanges)) == ["192.0.2.80"] * 4


@pytest.mark.parametrize("defect", [name for name in DEFECTS if "alias" not in name])
def test_a_signed_zone_keeps_edns_if_that_is_not_the_problem(defect):
    [exchange] = play_zone(DEFECTS[defect], ["www.example. A"], options="signed")
    assert exchange.outcome.security is Security.SECURE


@pytest.mark.parametrize(
    "forgery",
    [
        "rcode REFUSED",
        "rcode NXDOMAIN",
        "rcode FORMERR bare no-question",
        "rcode BADVERS only-opt",
        "zone lower-case",
        "silent",
    ],
)
def test_one_forged_or_lost_packet_does_not_make_plainer_queries_count(forgery):
    poison = "over udp: reply\n  answer {qname} 300 A 203.0.113.66"
    rules = [f"without {feature} {poison}" for feature in ("upper-case", "cookie")]
    rules += ["over tcp: unreachable", f"first 1: {forgery}"]
    exchanges = play_zone(rules, ["first-name.example. A", "second-name.example. A"], servers=1)
    assert list(map(address_of, exchanges)) == ["192.0.2.80"] * 2


def test_a_server_that_only_denies_names_soon_gets_one_query_for_each():
    questions = [f"n{number}.example. A" for number in range(12)]
    exchanges = play_zone(["over udp: rcode NXDOMAIN"], questions, servers=1)
    assert [exchange.cost.queries for exchange in exchanges[8:]] == [1] * 4


@pytest.mark.parametrize("damage", ["without-signatures", "broken-signatures"])
def test_a_validating_client_gets_the_answer_of_a_server_with_valid_signatures(damage):
    questions = ["www.example. A cd", "www.example. A"]
    with_cd, validated = play_zone([f"first 1: zone {damage}"], questions, options="signed")
    assert with_cd.outcome.answer[0].rrset == validated.outcome.answer[0].rrset


@pytest.mark.parametrize(
    "rule", ["over udp: zone broken-signatures", "for example. DNSKEY: silent"]
)
def test_a_validating_client_gets_an_answer_in_time_if_none_is_valid(rule):
    [exchange] = play_zone([rule], ["www.example. A cd"], options="signed")
    assert address_of(exchange) == "192.0.2.80"
    assert exchange.cost.seconds < 1.9


@pytest.mark.parametrize(
    ("limits", "is_resolved"),
    [
        ({}, True),
        ({"queries_per_alias": 0}, False),
        ({"queries": 40}, False),
        ({"queries": 40, "queries_per_alias": 6}, True),
    ],
)
def test_sixteen_aliases_over_zones_without_glue_resolve_unless_limited(limits, is_resolved):
    chosen = resolver_settings(read({"limits": limits})).limits
    lines = [
        f"set limits.queries_max {chosen.queries_max}",
        f"set limits.queries_per_alias {chosen.queries_per_alias}",
        "zone com. at 192.0.2.1",
        *(f"  z{number} NS dns.h{number}." for number in range(17)),
    ]
    for number in range(17):
        record = f"CNAME www.z{number + 1}.com." if number < 16 else "A 192.0.2.80"
        lines.append(f"zone h{number}. at 192.0.2.2\n  dns A 192.0.2.3")
        lines.append(f"zone z{number}.com. at 192.0.2.3 undelegated\n  www {record}")
    assert bool(address_of(play(*lines, "client> www.z0.com. A").last)) is is_resolved
