"""The core applies policy exactly as Python does, and falls back only for unusual rules."""

import os
from functools import lru_cache, partial
from random import Random

import pytest
from msgspec.structs import replace

from dns_node.dns.answer.client import Client
from dns_node.resolver.feeds.generated_zones import bedtime_zone, safe_search_zone
from dns_node.resolver.feeds.policy_tables import open_table
from dns_node.resolver.pipeline.native_policy import native_policy
from dns_node.resolver.pipeline.policy_counts import PolicyCounts
from dns_node.resolver.policy.decision import PolicyRequest, Resolve
from dns_node.resolver.policy.list_rules import BLOCK
from dns_node.resolver.policy.name_lists import make_soa
from dns_node.resolver.policy.policy import Expiry, Policy, PolicySettings
from dns_node.resolver.policy.rebinding import PRIVATE
from dns_node.resolver.policy.rpz_match import BlockedAnswer, PolicyZone
from dns_node.resolver.policy.rpz_rules import Action, ActionKind, Trigger
from dns_node.resolver.policy.rpz_table import Table
from dns_node.resolver.policy.table_writer import make_table
from dns_node.resolver.question import ExtendedError, Outcome, Question, Security
from dns_node.wire.names import from_labels, name_text, parse_name
from dns_node.wire.rdata import type_text
from tests.model.native import native
from tests.resolver.policy.outcomes import negative, owned, question
from tests.resolver.policy.policy_zones import (
    APEX,
    CLIENT,
    PATTERN_EXAMPLES,
    list_zone,
    policy_of,
    zone_of,
)

pytestmark = pytest.mark.skipif(native is None, reason="the native core is not built")

NOW_S = 1_800_000_000.25
CLIENTS = (CLIENT, Client("::ffff:192.0.2.7", 53), Client("2001:db8::7", 53))
DOMAINS = ["ads.com", "shop.com", "shop.co.uk", "bing.com"]
NAMES = [start + domain for domain in DOMAINS for start in ("", "www.", "ad1.www.")]
RARE_NAMES = [
    "", "localhost", "a.localhost", "a.local", "test", "home.arpa", "a.home.arpa", "ipv4only.arpa",
    "_dns.resolver.arpa", "1.0.0.127.in-addr.arpa", "1.10.in-addr.arpa", r"a\.b\200.shop.com",
    "*.ads.com", "printer", "a." * 122 + "ads.com",
]  # fmt: skip
RDATAS = {
    "A": ["8.8.8.8", "8.8.4.4", "9.9.9.9", "10.0.0.1", "172.31.0.1", "172.32.0.1", "32.2.10.0"],
    "AAAA": ["2600::1", "2600::2", "fd00::1", "::ffff:10.0.0.1", "64:ff9b::a00:1", "2002:a00::"],
    "HTTPS": ["1 . alpn=h2", "1 a.com. port=1 ipv4hint=8.8.8.8,10.0.0.1", "2 . ipv6hint=fd00::1"],
    "CNAME": ["ads.com.", "shop.com."],
    "DS": [f"{tag} 13 2 {'00' * 32}" for tag in (1, 2)],
}
DENIALS = [
    f"{start} RRSIG {rrtype}"
    for start in ("a.com. 60 NSEC b.com.", f"{'0' * 32}.com. 60 NSEC3 1 0 0 ab {'1' * 32}")
    for rrtype in ("TYPE128", "CAA")
]
LINES = [
    "{}", "0.0.0.0 {}", "address=/{}/", "||8.8.8.8^", "@@||8.8.4.4^", r"^www\.;querytype=!A",
    "^ad1;reply=192.0.2.1", "shop|q7x;invert", "^ads;reply=nodata",
]  # fmt: skip
FILTERS = ["||{}^", "||{}^", "|{}^", "||*.{}^", "||ad*.{}^", r"/^ad[0-9]\./", "/shop/"]
MODIFIERS = [
    "important", "important", "dnstype=A", "dnstype=~CNAME", "dnstype=~A|~HTTPS", "dnsrewrite",
    "denyallow=www.shop.*|www.ads.com", "dnsrewrite=1.2.3.4", "dnsrewrite=1.2.3.1",
    "dnsrewrite=2600::9", "dnsrewrite=www.shop.com", "dnsrewrite=REFUSED", "client=192.0.2.7",
]  # fmt: skip
TRIGGERS = [
    *NAMES, *(f"*.{name}" for name in DOMAINS), "32.8.8.8.8.rpz-ip", "32.9.9.9.9.rpz-ip",
    "13.0.0.8.8.rpz-ip", "127.zz.2600.rpz-ip", "28.0.2.0.192.rpz-client-ip",
    "32.zz.db8.2001.rpz-client-ip",
]  # fmt: skip
ACTIONS = [
    "CNAME .", "CNAME *.", "CNAME rpz-passthru.", "CNAME garden.net.", "CNAME *.garden.net.",
    "A 10.1.1.1", "AAAA 2600::5",
]  # fmt: skip


def random_line(rng):
    modifiers = ",".join(rng.sample(MODIFIERS, rng.randrange(3)))
    rule = f"{rng.choice(['', '', '@@'])}{rng.choice(FILTERS)}${modifiers}".removesuffix("$")
    return (rng.choice(LINES) if rng.random() < 0.3 else rule).format(rng.choice(NAMES))


def random_zone(rng, apex):
    options = {
        "apex": apex,
        "is_applied": rng.random() < 0.9,
        "ttl_max_s": rng.choice([5, 300]),
        "override": Action(ActionKind(rng.randint(1, 5)), 30) if rng.random() < 0.1 else None,
    }
    if rng.random() < 0.6:
        return list_zone(*(random_line(rng) for _ in range(rng.randrange(16))), **options)
    rules = (f"{trigger} 60 {rng.choice(ACTIONS)}" for trigger in rng.sample(TRIGGERS, 5))
    return zone_of(*rules, **options)


def random_policy(rng, safe_search):
    settings = PolicySettings(
        has_special_names=rng.random() < 0.9,
        resolves_short_names=rng.random() < 0.5,
        routes=rng.choice([(), (parse_name("a.home.arpa."), parse_name("in-addr.arpa."))]),
        private_networks=rng.choice([(), PRIVATE, PRIVATE, ("::/0",)]),
        private_names=(parse_name("shop.com."),),
        dns64_prefixes=rng.choice([(), ("64:ff9b::/96",), ("2001:db8::/40", "2001:db8::/64")]),
        rpz_breaks_dnssec=rng.random() < 0.7,
        without_safe_search=rng.choice([(), (), (parse_name("www.bing.com."),)]),
        without_aaaa=frozenset(map(parse_name, rng.choice([[], [], ["."], ["shop.com."]]))),
    )
    zones = [random_zone(rng, f"zone{number}.") for number in range(rng.randrange(4))]
    sink = BlockedAnswer(0, (owned("a. 10 A 0.0.0.0").rrset,))
    for zone in zones:
        zone.blocked_answer = rng.choice([None, None, sink, BlockedAnswer(5)])
        zone.is_question_only = rng.random() < 0.2
        zone.keeps_higher_layers = rng.random() < 0.4
    return Policy(
        settings,
        (PolicyZone(APEX), *zones, *[bedtime_zone()] * (rng.random() < 0.1)),
        layers={zone: rng.randrange(3) for zone in zones},
        safe_search=rng.choice([None, safe_search]),
        expiry=rng.choice([None, Expiry(NOW_S + rng.uniform(-9, 90), lambda: NOW_S)]),
    )


@lru_cache
def random_outcome(seed, asked):
    """The same outcome for each *seed* and question."""
    rng, name, qtype = Random(f"{seed} {asked}"), name_text(asked.qname), type_text(asked.qtype)
    security = rng.choice([*Security, Security.SECURE, Security.INSECURE])
    rrset = partial(owned, security=security, signatures=rng.choice([(), (b"signature",)]))
    answer, authority, rcode = [], [], 0
    for target in rng.sample(NAMES, rng.choice([0, 0, 1, 2])):
        answer.append(rrset(f"{name} {rng.choice([7, 900])} CNAME {target}."))
        name = f"{target}."
    if rng.random() < 0.6:
        answer.append(rrset(f"{name} 700 {qtype} {'|'.join(rng.sample(RDATAS[qtype], 2))}"))
    else:
        rcode, denials = rng.choice([0, 0, 3]), rng.sample(DENIALS, rng.randrange(3))
        authority = map(rrset, ["com. 90 SOA a. b. 1 2 3 4 40", *denials])
    errors = rng.choice([(), (ExtendedError(1, "unsupported"),)])
    return Outcome(rcode, tuple(answer), tuple(authority), security, rng.choice([7, 700]), errors)


def in_python(policy, counts, request, resolve):
    """The decision of *policy*, in the form in which the core returns it."""
    check = policy.check(request)
    step = check.begin()
    while isinstance(step, Resolve):
        step = check.take(resolve(step.question))
    may_cache = step.is_shared and not policy.depends_on_client
    return step.outcome, counts.tag(request.matches), bool(step.rule), step.is_rewritten, may_cache


def compare(policy, core, counts, request, seed):
    """Return whether *core* answers *request*. If so, it must agree with Python for every client,
    also on the questions to resolve."""

    def resolve(log, asked):
        log.append(asked)
        return random_outcome(seed, asked)

    found = core.check(request, NOW_S, partial(resolve, by_core := []))
    for client in CLIENTS:
        assert core.has_client_rule(client.address) == policy.has_client_rule(client.address)
        if found is not None and not core.has_client_rule(client.address):
            own = replace(request, client=client, matches=[])
            assert found == in_python(policy, counts, own, partial(resolve, by_python := []))
            assert by_core == by_python
    return found is not None


@pytest.mark.parametrize("seed", range(8))
def test_the_core_decides_as_python_does(seed):
    rng, counts, safe_search, answered = Random(seed), PolicyCounts(), safe_search_zone(), []
    for _ in range(50):
        policy = random_policy(rng, safe_search)
        core = native_policy(native, policy, counts)
        for name in rng.choices(NAMES * 4 + RARE_NAMES, k=30):
            asked = question(f"{name}.", rng.choice(["A", "AAAA", *RDATAS]))
            request = PolicyRequest(asked, None, rng.random() < 0.3, rng.random() < 0.3)
            answered.append(compare(policy, core, counts, request, rng.random()))
    assert sum(answered) > 0.75 * len(answered)


def core_of(*zones):
    return native_policy(native, policy_of(*zones), PolicyCounts())


def is_blocked(core, name):
    """Whether *core* rewrites the answer for *name*, or None if it falls back."""
    request = PolicyRequest(Question(from_labels(name.split(b".")), 1))
    found = core.check(request, NOW_S, lambda _: negative())
    return found and found[3]


def test_only_the_questions_that_meet_an_unusual_rule_fall_back():
    core = core_of(
        zone_of("a.com 60 CNAME rpz-drop.", "b.com 60 CNAME rpz-tcp-only."),
        zone_of("8.0.0.0.10.rpz-client-ip 60 CNAME .", apex="clients."),
        list_zone("||c.com^$client=tv", "||d.com^$ctag=kids", "||e.com^$important", "@@||e.com^"),
    )
    found = [is_blocked(core, b"%c.com" % letter) for letter in b"abcdef"]
    assert found == [None, None, None, None, True, False]


@pytest.mark.parametrize("trigger", ["ns.evil.net.rpz-nsdname", "8.0.0.0.10.rpz-nsip"])
def test_rules_about_name_servers_are_left_to_python(trigger):
    core = core_of(zone_of("a.com 60 CNAME .", f"{trigger} 60 CNAME ."), list_zone("b.com"))
    assert [is_blocked(core, name) for name in (b"a.com", b"b.com", b"c.com")] == [True, None, None]


def pattern_zone(*texts):
    rules = [(bytes([Trigger.PATTERN]) + text.encode(), BLOCK) for text in texts]
    return PolicyZone(APEX, Table(make_table(APEX, make_soa(1), rules)))


@pytest.mark.parametrize(("text", "matching", "other"), PATTERN_EXAMPLES)
def test_expressions_mean_the_same_as_in_python(text, matching, other):
    core = core_of(pattern_zone(text))
    assert (is_blocked(core, matching), is_blocked(core, other)) == (True, False)


def test_a_list_of_4000_expressions_blocks_its_names():
    core = core_of(pattern_zone(*(f"^(.+[-_.])?ad{n}x[0-9]*[-_.]" for n in range(4000))))
    assert [is_blocked(core, b"cdn.ad%dx.com" % n) for n in (3999, 4000)] == [True, False]


def test_a_snapshot_keeps_the_version_of_a_file_that_python_had_loaded(tmp_path):
    for name in ("old", "new"):
        (tmp_path / name).write_bytes(list_zone(f"{name}.com").table.source)
    zone = PolicyZone(APEX, open_table(tmp_path / "old"))
    path = (tmp_path / "new").replace(tmp_path / "old")
    before = core_of(zone)
    zone.table = open_table(path)
    assert [is_blocked(core, b"old.com") for core in (before, core_of(zone))] == [True, False]


def test_the_file_of_an_unused_table_is_closed(tmp_path):
    (tmp_path / "rules").write_bytes(list_zone("a.com").table.source)
    zone = PolicyZone(APEX, open_table(tmp_path / "rules"))
    core, descriptor = core_of(zone), zone.table.source
    zone.table = None
    assert is_blocked(core, b"a.com")
    with pytest.raises(OSError):
        os.fstat(descriptor)


def test_a_table_that_the_core_cannot_read_is_not_ignored():
    damaged = pattern_zone("^ads").table.source.replace(b"^ads", b"(ads")
    assert is_blocked(core_of(PolicyZone(APEX, Table(damaged))), b"a.com") is None
