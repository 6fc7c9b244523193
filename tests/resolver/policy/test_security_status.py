"""An answer that policy has made or altered never counts as validated (RFC 4035 section 3.2.3)."""

import pytest
from msgspec.structs import replace

from dns_node.resolver.question import Security
from dns_node.wire.names import parse_name
from tests.resolver.policy.outcomes import negative, positive
from tests.resolver.policy.policy_zones import play, zone_of
from tests.resolver.policy.test_local_names import policy_with

PUBLIC = {
    "in.proxy.com. A": positive("in.proxy.com. 9 A 192.0.2.1"),
    "in.proxy.com. MX": negative(),
    "hub.shop.com. MX": positive("hub.shop.com. 9 CNAME cdn.", "cdn. 9 MX 1 m."),
    "hub.shop.com. TXT": negative(rcode=3),
    "plain.com. A": positive("plain.com. 9 A 8.8.8.8"),
    "plain.com. AAAA": negative(),
    "empty.com. A": negative(),
    "empty.com. AAAA": negative(),
    "mapped.com. AAAA": positive("mapped.com. 9 AAAA ::ffff:8.8.8.8 | 2620:fe::9"),
    "filtered.com. AAAA": positive("filtered.com. 9 AAAA 2620:fe::9"),
    "rebound.com. A": positive("rebound.com. 9 A 10.0.0.1 | 8.8.8.8"),
}
ALTERED = [
    "a.proxy.com. A", "a.proxy.com. MX", "hub.shop.com. MX", "hub.shop.com. TXT", "plain.com. AAAA",
    "mapped.com. AAAA", "filtered.com. AAAA", "rebound.com. A", "redirected.com. A",
]  # fmt: skip
MADE_UP = [
    "printer. A", "printer. MX", "other.lan. A", "files.a.lan. A", "localhost. A", "a.invalid. A",
    "empty.com. ANY", "blocked.com. A", "replaced.com. A",
]  # fmt: skip


def status_of(asked, security):
    """Return the status of the answer to *asked*, if all public answers have *security*.
    Their RRsets are insecure, so no RRset of the result may be secure."""
    rules = zone_of(
        "redirected.com 9 CNAME plain.com.", "blocked.com 9 CNAME .", "replaced.com 9 A 8.8.4.4"
    )
    policy = policy_with(
        rules,
        dns64_prefixes=("2001:db8::/96",),
        without_aaaa=frozenset({parse_name("filtered.com")}),
    )
    outcomes = {key: replace(each, security=security) for key, each in PUBLIC.items()}
    outcome = play(policy, asked, outcomes)[0].outcome
    assert all(each.security is Security.INSECURE for each in outcome.answer + outcome.authority)
    return outcome.security


@pytest.mark.parametrize("security", Security)
def test_an_unaltered_answer_keeps_its_status(security):
    assert status_of("plain.com. A", security) is security


@pytest.mark.parametrize("asked", [*ALTERED, *MADE_UP])
def test_other_answers_are_insecure(asked):
    assert status_of(asked, Security.SECURE) is Security.INSECURE


@pytest.mark.parametrize("asked", ALTERED)
def test_bogus_data_stays_bogus(asked):
    assert status_of(asked, Security.BOGUS) is Security.BOGUS
