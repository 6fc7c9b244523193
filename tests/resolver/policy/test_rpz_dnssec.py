"""Response policy zones beside DNSSEC: what is bogus, and what is signed."""

from itertools import product

import pytest

from dns_node.config.recursion import RecursionSection
from dns_node.resolver.feeds.policy_builder import policy_settings
from dns_node.resolver.policy.decision import Answered
from dns_node.resolver.policy.policy import Policy, PolicySettings
from dns_node.resolver.question import Outcome, Security
from tests.resolver.policy.outcomes import owned
from tests.resolver.policy.policy_zones import BAD, REAL, play, policy_of, shown, zone_of


def test_what_is_bogus_stays_servfail_whatever_the_rules_about_answers_say():
    zone = zone_of("32.1.2.0.192.rpz-ip 60 CNAME .", "*.bad.example 60 A 192.0.2.7")
    bogus = Outcome(2, security=Security.BOGUS)
    first = zone_of("ns.x.rpz-nsdname 60 CNAME .", apex="one.")
    decision, _ = play(policy_of(first, zone), BAD, {f"{BAD} A": bogus})
    assert decision == Answered(bogus)


SIGNED = Outcome(
    0, (owned(f"{BAD} 9 A 192.0.2.1", Security.SECURE, [b"x"]),), (), Security.SECURE, 9
)


def test_signed_answers_pass_for_clients_with_do_only_if_that_is_configured():
    zone = zone_of("www.bad.example 60 CNAME .")
    lenient = Policy(PolicySettings(rpz_breaks_dnssec=False), (zone,))
    assert play(lenient, BAD, {f"{BAD} A": SIGNED}, is_do=True)[0] == Answered(SIGNED)
    assert shown(play(lenient, BAD, {}, is_do=False)[0])[0] == 3
    assert shown(play(lenient, BAD, REAL, is_do=True)[0])[0] == 3, "unsigned is rewritten"


@pytest.mark.parametrize("rule", ["www.bad.example", "32.1.2.0.192.rpz-ip"])
@pytest.mark.parametrize(("action", "rcode"), [("CNAME .", 3), ("CNAME *.", 0)])
def test_no_flag_type_or_alias_gets_around_a_rule(rule, action, rcode):
    policy = Policy(policy_settings(RecursionSection()), (zone_of(f"{rule} 60 {action}"),))
    for is_do, is_cd, security, qtype, name in product(
        (False, True), (False, True), Security, ("A", "ANY"), (BAD, "alias.example.")
    ):
        if security is Security.BOGUS and not is_cd:
            continue  # The client gets SERVFAIL.
        records = [f"{name} 9 CNAME {BAD}"] * (name != BAD) + [f"{BAD} 9 A 192.0.2.1"]
        real = Outcome(0, tuple(owned(each, security, [b"x"]) for each in records), (), security, 9)
        outcomes = {f"{name} A": real}
        decision, _ = play(policy, f"{name} {qtype}", outcomes, is_do=is_do, is_cd=is_cd)
        assert shown(decision) == (rcode, records[:-1])
        assert decision.rule


def compact_denial(*records, security=Security.SECURE):
    """NODATA whose proof consists of these *records*."""
    soa = "example. 60 SOA ns.example. h.example. 1 2 3 4 60"
    return Outcome(0, (), tuple(owned(each, security) for each in (soa, *records)), security, 60)


NXNAME = "nx.example. 60 NSEC \\000.nx.example. RRSIG NSEC TYPE128"


@pytest.mark.parametrize("qtype", ["A", "ANY"])
@pytest.mark.parametrize(
    "record", [NXNAME, f"{'0' * 32}.example. 60 NSEC3 1 0 0 - {'0' * 31}1 TYPE128"]
)
def test_rfc9824_5_nxdomain_is_restored_only_for_clients_without_do(qtype, record):
    outcomes = {"nx.example. A": compact_denial(record)}
    assert shown(play(Policy(), f"nx.example. {qtype}", outcomes)[0]) == (3, [])
    assert shown(play(Policy(), f"nx.example. {qtype}", outcomes, is_do=True)[0]) == (0, [])


def test_rfc9824_nxname_counts_only_if_validated_and_about_the_name():
    for outcome in (
        compact_denial(NXNAME, security=Security.INSECURE),
        compact_denial("www.example. 60 NSEC \\000.www.example. TXT RRSIG NSEC", NXNAME),
    ):
        assert shown(play(Policy(), "www.example.", {"www.example. A": outcome})[0]) == (0, [])
