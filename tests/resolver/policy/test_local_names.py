"""Local names come before all other policy, and hide as little as possible."""

import json

import pytest

from dns_node.config.shared_settings import read_shared
from dns_node.resolver.feeds.generated_zones import bedtime_zone
from dns_node.resolver.policy.decision import PolicyRequest, Resolve
from dns_node.resolver.policy.local_names import LocalNames
from dns_node.resolver.policy.policy import Policy, PolicySettings
from dns_node.resolver.policy.rebinding import PRIVATE
from dns_node.wire.names import parse_name
from tests.resolver.policy.outcomes import negative, positive, question
from tests.resolver.policy.policy_zones import play, shown

RECORDS = """\
hub.shop.com A 10.0.0.1
printer A 10.0.0.1
nas.corp A 10.0.0.4
nas.intranet A 10.0.0.4
*.apps.com A 10.0.0.2
*.b.apps.com A 10.0.0.3
www.apps.com PASS
note.apps.com TXT a
note.com TXT a
tv.room.home.arpa AAAA fd00::1
*.lan NXDOMAIN
files.a.lan CNAME printer
*.proxy.com CNAME in.proxy.com
*.one.com CNAME a.two.com
*.two.com CNAME a.one.com"""
ENTRIES = [
    dict(zip(("name", "type", "value"), line.split(), strict=False))
    for line in RECORDS.splitlines()
]


def policy_with(*zones, **settings):
    policy = Policy(PolicySettings(private_networks=PRIVATE, **settings), zones)
    entries = read_shared("local_names", json.dumps(ENTRIES))
    policy.local_names = LocalNames(entries, (parse_name("ad.lan"),))
    return policy


@pytest.mark.parametrize(
    ("asked", "rcode", "values"),
    [
        ("hub.shop.com. A", 0, ["10.0.0.1"]),
        ("hub.shop.com. ANY", 0, ["10.0.0.1"]),
        ("hub.shop.com. AAAA", 0, []),
        ("hub.shop.com. HTTPS", 0, []),
        ("printer. MX", 0, []),
        ("nas.corp. TXT", 0, []),
        ("nas.intranet. TXT", 0, []),
        ("x.y.apps.com. A", 0, ["10.0.0.2"]),
        ("x.b.apps.com. A", 0, ["10.0.0.3"]),
        ("note.apps.com. A", 0, ["10.0.0.2"]),
        ("tv.room.home.arpa. AAAA", 0, ["fd00::1"]),
        ("tv.room.home.arpa. TXT", 0, []),
        ("room.home.arpa. A", 0, []),
        ("other.home.arpa. A", 3, []),
        ("other.lan. A", 3, []),
        ("a.lan. A", 0, []),
        ("files.a.lan. A", 0, ["printer.", "10.0.0.1"]),
        ("files.a.lan. CNAME", 0, ["printer."]),
        ("1.0.0.10.in-addr.arpa. PTR", 0, ["hub.shop.com."]),
        ("2.0.0.10.in-addr.arpa. PTR", 3, []),
        ("a.one.com. A", 2, []),
    ],
)
def test_local_answers_need_no_server_and_ignore_a_bedtime(asked, rcode, values):
    decision, resolved = play(policy_with(bedtime_zone()), asked)
    found, records = shown(decision)
    assert (found, [each.split()[-1] for each in records]) == (rcode, values)
    assert not resolved and not decision.rule


@pytest.mark.parametrize(
    "asked",
    [
        "hub.shop.com. SOA", "hub.shop.com. MX", "x.hub.shop.com. A", "shop.com. A", "apps.com. A",
        "www.apps.com. A", "_acme-challenge.hub.shop.com. TXT", "_acme-challenge.apps.com. CNAME",
        "_acme-challenge.x.proxy.com. TXT", "note.com. A", "dc.ad.lan. A",
    ],
)  # fmt: skip
def test_everything_else_is_resolved(asked):
    decision, _ = play(policy_with(), asked, {asked: negative()})
    assert decision.outcome == negative()


def test_a_route_wins_over_an_absent_wildcard_for_its_own_domain():
    asked = "other.lan. A"
    entries = read_shared("local_names", json.dumps(ENTRIES))
    policy = Policy(PolicySettings(routes=(parse_name("lan"),)))
    policy.local_names = LocalNames(entries, (parse_name("lan"),))
    outcome = positive("other.lan. 9 A 10.0.0.7")
    assert play(policy, asked, {asked: outcome})[0].outcome == outcome


@pytest.mark.parametrize("name", ["shop.com.", "www.apps.com.", "note.com."])
def test_a_name_without_a_local_address_can_be_blocked(name):
    assert play(policy_with(bedtime_zone()), name)[0].is_rewritten


def test_the_target_of_an_alias_is_resolved_without_filters():
    target = "in.proxy.com. 9 A 10.0.0.7"
    outcomes = {"in.proxy.com. A": positive(target)}
    decision, _ = play(policy_with(bedtime_zone()), "a.proxy.com.", outcomes)
    assert shown(decision) == (0, ["a.proxy.com. 60 CNAME in.proxy.com.", target])


@pytest.mark.parametrize(
    ("public", "records"),
    [
        (negative(rcode=3), []),
        (negative(answer=["hub.shop.com. 9 CNAME cdn."]), []),
        (positive("hub.shop.com. 9 CNAME cdn.", "cdn. 30 MX 1 m."), ["hub.shop.com. 9 MX 1 m."]),
    ],
)
def test_public_answers_neither_deny_nor_redirect_a_local_name(public, records):
    decision, _ = play(policy_with(), "hub.shop.com. MX", {"hub.shop.com. MX": public})
    assert shown(decision) == (0, records)


def test_the_aaaa_filter_spares_local_addresses_but_no_public_one_at_the_same_name():
    policy, alias = policy_with(without_aaaa=frozenset({b"\0"})), "www.apps.com. 60 CNAME tv.com."
    entries = [*ENTRIES, {"name": "tv.com", "type": "AAAA", "value": "fd00::2"}]
    policy.local_names = LocalNames(read_shared("local_names", json.dumps(entries)))
    assert shown(play(policy, "tv.com. AAAA")[0]) == (0, ["tv.com. 60 AAAA fd00::2"])
    public = {"www.apps.com. AAAA": positive(alias, "tv.com. 60 AAAA 2001:db8::1")}
    assert shown(play(policy, "www.apps.com. AAAA", public)[0]) == (0, [alias])


def test_dns64_uses_the_local_address():
    decision, _ = play(policy_with(dns64_prefixes=("2001:db8::/96",)), "printer. AAAA")
    assert shown(decision) == (0, ["printer. 60 AAAA 2001:db8::a00:1"])


def test_the_nodes_own_lookups_get_the_public_address():
    asked = question("hub.shop.com.")
    assert policy_with().check(PolicyRequest(asked, is_exempt=True)).begin() == Resolve(asked)
