"""Rules with conditions and ranks, and their comparison with AdGuard's own engine.

`python -m tests.resolver.policy.test_filters 5000` compares 5000 generated lists with the Go module
urlfilter, which needs Go 1.25. The tests use verdicts that this command has recorded.
"""

import hashlib
import json
import random
import re
import subprocess
import sys
from itertools import product
from pathlib import Path

import pytest

from dns_node.dns.answer.client import Client
from dns_node.resolver.policy.decision import PolicyRequest
from dns_node.resolver.policy.name_lists import compose_list, make_soa
from dns_node.resolver.policy.rpz_match import PolicyZone, matches_of_question
from dns_node.resolver.policy.rpz_rules import ActionKind, SkippedRules
from dns_node.resolver.policy.rpz_table import Table
from dns_node.resolver.policy.table_writer import make_table
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import parse_type, rdata_text
from dns_node.wire.rrtypes import CNAME
from tests.resolver.policy.outcomes import question
from tests.resolver.policy.policy_zones import APEX, BAD, REAL, play, policy_of, read_list, zone_of

URLFILTER = Path(__file__).with_name("urlfilter")
RECORDED = URLFILTER / "recorded.json"
CLIENTS = (
    Client("192.0.2.1", 53, view_name="user_child"),
    Client("192.0.2.200", 53, view_name="device_tv"),
    Client("2001:db8::1", 53, view_name="os_linux"),
)
NAMES = ("ads.test", "www.ads.test", "a.www.ads.test", "loads.test", "ads1.shop.test", "shop.test")
QUERIES = list(product(NAMES, ("A", "AAAA", "TXT"), CLIENTS))
PATTERNS = (
    "||{}^", "||{}^", "||{}^|", "|{}^", "|{}|", "://{}^", "||*.{}^", ".{}^", "||ads*.test^",
    "||ads*^", "||ads.", "|www.a", "ads*.shop", "/^ads[0-9]*\\./", "/(^|\\.)shop\\.test$/",
    "/^(www|a)\\..+st$/", "/^[[:alpha:]]{{4,5}}\\.test$/",
)  # fmt: skip
MODIFIERS = (
    ("important",),
    ("dnstype=A", "dnstype=~A", "dnstype=aaaa|TXT", "dnstype=~AAAA|~TXT", "dnstype=~CNAME"),
    ("client=192.0.2.1", "client=~192.0.2.1", "client=192.0.2.128/25|2001:db8::/64",
     "client=192.0.2.0/24|~192.0.2.200"),
    ("ctag=user_child", "ctag=~user_child", "ctag=device_tv|os_linux"),
    ("denyallow=www.ads.test", "denyallow=shop.test|loads.test"),
    ("dnsrewrite=198.51.100.1", "dnsrewrite=NOERROR;A;198.51.100.2", "dnsrewrite=2001:db8::5",
     "dnsrewrite=other.test", "dnsrewrite=REFUSED", "dnsrewrite=NXDOMAIN;;",
     "dnsrewrite=NOERROR;;", "dnsrewrite=NOERROR;TXT;hello"),
)  # fmt: skip


def zone_of_list(text):
    """The policy zone of the list *text*, all of whose lines must be followed."""
    left_out = SkippedRules()
    table = make_table(APEX, make_soa(1), read_list(text, left_out).items(), left_out)
    assert not left_out.reasons
    return PolicyZone(APEX, Table(table))


def verdict(zone, name, qtype="A", client=CLIENTS[0]):
    """What *zone* does with a query: "unlisted", "allowed", "blocked", or the data."""
    request = PolicyRequest(question(name, qtype), client)
    hit = next(matches_of_question(zone, request, 0, parse_name(name)), None)
    if hit is None:
        return "unlisted"
    if hit.action.kind is ActionKind.PASSTHRU:
        return "allowed"
    values = [
        rdata_text(rrset.rrtype, rdata).strip('"')
        for rrset in hit.action.rrsets
        if rrset.rrtype in (CNAME, parse_type(qtype))
        for rdata in rrset.rdatas
    ]
    return " ".join(sorted(values)) or "blocked"


def generate_list(chance):
    """A random list. It avoids the cases in which urlfilter departs from its documentation: several
    `$badfilter` rules, `$badfilter` on a rewrite or on a rule that differs from another only in
    `dnstype` or `denyallow`, and several exceptions from rewrites."""
    lines, cancellable = [], []
    for _ in range(chance.randint(1, 6)):
        name = chance.choice(NAMES)
        if chance.random() < 0.15:
            lines.append(chance.choice(("", "0.0.0.0 ")) + name)
            continue
        rule = "@@" * (chance.random() < 0.3) + chance.choice(PATTERNS).format(name)
        modifiers = [chance.choice(kind) for kind in MODIFIERS if chance.random() < 0.2]
        line = rule + "$" * bool(modifiers) + ",".join(modifiers)
        if sum(each[0] == "@" and "dnsrewrite" in each for each in (*lines, line)) <= 1:
            lines.append(line)
        if "dnsrewrite" not in line:
            cancellable.append(f"{rule}${','.join([*modifiers, 'badfilter'])}")
    if cancellable and chance.random() < 0.3:
        line = chance.choice(cancellable)
        twins = [each for each in lines if each.startswith(line.rpartition("$")[0])]
        if len(twins) == 1 or not re.search("dns|denyallow", "".join(twins)):
            lines.append(line)
    chance.shuffle(lines)
    return "\n".join(lines)


def ask_urlfilter(texts):
    """The verdicts of urlfilter on `QUERIES`, for each of the lists *texts*."""
    asked = [
        {"name": name, "type": parse_type(qtype), "address": one.address, "tag": one.view_name}
        for name, qtype, one in QUERIES
    ]
    cases = json.dumps([{"text": text, "queries": asked} for text in texts]).encode()
    return json.loads(subprocess.check_output(["go", "run", "."], cwd=URLFILTER, input=cases))


def digest(verdicts):
    return hashlib.sha256(json.dumps(verdicts).encode()).hexdigest()[:8]


@pytest.mark.long
def test_lists_get_the_verdicts_that_were_recorded_from_urlfilter():
    for text, expected in json.loads(RECORDED.read_text()).items():
        zone = zone_of_list(text)
        assert digest([verdict(zone, *query) for query in QUERIES]) == expected, text


def compare(count):
    """Compare *count* generated lists with urlfilter itself, and record its first verdicts."""
    chance = random.Random(1)
    texts = [generate_list(chance) for _ in range(count)]
    verdicts = dict(zip(texts, ask_urlfilter(texts), strict=True))
    recorded = {text: digest(verdicts[text]) for text in texts[:200]}
    RECORDED.write_text(json.dumps(recorded, indent=0) + "\n")
    differences = 0
    for text, expected in verdicts.items():
        zone = zone_of_list(text)
        for query, theirs in zip(QUERIES, expected, strict=True):
            if (ours := verdict(zone, *query)) != theirs:
                differences += 1
                print(f"{text!r} {query[:2]} from {query[2].address}: {ours}, not {theirs}")
    rules = sum(len(text.splitlines()) for text in verdicts)
    print(f"{len(verdicts)} lists, {rules} rules, {len(verdicts) * len(QUERIES)} queries")
    print(f"{differences} differences")
    return differences


def test_a_rule_for_one_type_does_not_deny_that_the_name_exists():
    policy = policy_of(zone_of_list("||bad.example^$dnstype=A"))
    outcome = play(policy, BAD, REAL)[0].outcome
    assert outcome.rcode == 0 and not outcome.answer


def test_no_answer_is_shared_if_a_rule_for_its_name_names_clients():
    policy = policy_of(zone_of_list("||bad.example^$client=192.0.2.1"))
    for client, rcode in (CLIENTS[0], 3), (CLIENTS[1], 0):
        decision, _ = play(policy, BAD, REAL, client=client)
        assert (decision.outcome.rcode, decision.is_shared) == (rcode, False)
    policy = policy_of(zone_of_list("||other.example^$client=192.0.2.1"))
    assert play(policy, BAD, REAL)[0].is_shared


def test_a_rule_may_name_a_device():
    zone = zone_of_list("||ads.test^$client='Living room TV'")
    television = Client("192.0.2.1", 53, device="living room tv")
    assert verdict(zone, "ads.test", client=television) == "blocked"
    assert verdict(zone, "ads.test") == "unlisted"


def test_the_options_of_pi_hole_are_followed():
    zone = zone_of_list("^ads;querytype=AAAA,TXT\n^shop;reply=198.51.100.1\n")
    assert [verdict(zone, "ads.test", each) for each in ("A", "TXT")] == ["unlisted", "blocked"]
    assert verdict(zone, "shop.test") == "198.51.100.1"
    zone = zone_of_list("^shop;querytype=AAAA;invert")
    assert [verdict(zone, each, "AAAA") for each in NAMES[-2:]] == ["blocked", "unlisted"]


def test_an_uploaded_list_means_the_same_as_a_downloaded_one():
    chance = random.Random(2)
    for text in (generate_list(chance) for _ in range(50)):
        records = "".join(compose_list(APEX, [text], SkippedRules())).splitlines()
        uploaded, downloaded = zone_of(*dict.fromkeys(records)), zone_of_list(text)
        for name in NAMES:
            assert verdict(uploaded, name) == verdict(downloaded, name), text


if __name__ == "__main__":
    sys.exit(bool(compare(int(sys.argv[1]))))
