"""Policy zones, written as in a master file, and rulings played against given outcomes."""

import io

from dns_node.dns.answer.client import Client
from dns_node.resolver.policy.decision import Answered, PolicyRequest, Resolve, ZoneServers
from dns_node.resolver.policy.list_text import read_pieces
from dns_node.resolver.policy.name_lists import ListRules, make_soa
from dns_node.resolver.policy.policy import Policy
from dns_node.resolver.policy.rpz_match import PolicyZone
from dns_node.resolver.policy.rpz_rules import SkippedRules, read_rules
from dns_node.resolver.policy.rpz_table import Table
from dns_node.resolver.policy.table_writer import make_table
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import parse_rdata, parse_type, type_text
from dns_node.wire.rrset import RRset
from tests.resolver.policy.outcomes import lines, owned, positive, question

APEX = parse_name("rpz.example.")
CLIENT = Client("192.0.2.99", 5353)
BAD = "www.bad.example."
REAL = {"www.bad.example. A": positive(f"{BAD} 300 A 192.0.2.1")}
PATTERN_EXAMPLES = [
    ("^a{,2}b", b"aab", b"aaab"),
    ("^a{3,1}$", b"aaa", b"aa"),
    ("^a*+a$", b"aa", b"ab"),
    ("^a{2}{2}$", b"aaaa", b"aa"),
    ("(a{40}){40}|b", b"b", b"a"),
    ("[a&&b]", b"&", b"c"),
    ("[a[b]]", b"[]", b"b"),
    ("[]~~]", b"~", b"a"),
    (r"(?i)A\_[B-D]}", b"a_c}", b"a_e}"),
    ("[^[:upper:]]", b"1", b"a"),
    (r"a\s|b\S", b"b ", b"a "),
    ("^a.b$", b"a\nb", b"a-b\n"),
    ("^É.$|я", b"\xe9\xff", b"\xc9\xff"),
    ("^*^^a(|b)$$", b"a", b"ba"),
    ("a" + "*" * 250 + "b", b"b", b"a"),
]
"""Expressions on which libraries disagree, each with a label that it matches and another."""


def nodes_of(*records, apex=APEX):
    """[(owner, {type: RRset})] of records such as ``www.bad.example 60 CNAME .``."""
    found = {}
    for record in records:
        owner, ttl_s, rrtype, data = record.split(None, 3)
        number = parse_type(rrtype)
        node = found.setdefault(parse_name(owner, apex), {})
        rdatas = node[number].rdatas if number in node else ()
        node[number] = RRset(number, int(ttl_s), (*rdatas, parse_rdata(number, data, apex)))
    return list(found.items())


def read_list(text, left_out):
    """The rules of the block list *text*, by key."""
    rules = ListRules(read_pieces(io.BytesIO(text.encode())), left_out)
    return rules.others | {key: rules.action for keys in rules.take_keys() for key in keys}


def rules_of(*records, apex=APEX):
    """The rules, by key."""
    left_out = SkippedRules()
    rules = dict(read_rules(apex, nodes_of(*records, apex=apex), left_out))
    assert not left_out.count
    return rules


def zone_of(*records, apex="rpz.example.", **options):
    """A policy zone with these records."""
    name = parse_name(apex)
    soa = owned(f"{apex} 900 SOA ns.example. h.example. 7 2 3 4 60").rrset
    table = Table(make_table(name, soa, rules_of(*records, apex=name).items()))
    return PolicyZone(name, table, **options)


def list_zone(*rules, apex="list.example.", **options):
    """A policy zone made from these lines of a block list."""
    name, found = parse_name(apex), read_list("\n".join(rules), SkippedRules())
    return PolicyZone(name, Table(make_table(name, make_soa(1), found.items())), **options)


def play(policy, asked, outcomes=None, *, client=CLIENT, is_do=False, is_cd=False):
    """(verdict, what was resolved); *outcomes* are by "name type"."""
    text, _, qtype = asked.partition(" ")
    ruling = policy.check(PolicyRequest(question(text, qtype or "A"), client, is_do, is_cd))
    step, resolved = ruling.begin(), []
    while isinstance(step, Resolve):
        key = f"{name_text(step.question.qname)} {type_text(step.question.qtype)}"
        resolved.append(key)
        step = ruling.take((outcomes or {})[key])
    return step, resolved


def shown(decision):
    """(rcode, records of the answer) of what was answered; else the verdict's name."""
    if not isinstance(decision, Answered):
        return type(decision).__name__
    return decision.outcome.rcode, lines(decision.outcome.answer)


def policy_of(*zones, **options):
    """A policy of these zones alone."""
    return Policy(zones=zones, **options)


def rewrite(record, asked=f"{BAD} A", outcomes=None, **options):
    """(what the client sees, what was resolved) under one rule."""
    decision, resolved = play(policy_of(zone_of(record)), asked, outcomes or REAL, **options)
    return shown(decision), resolved


def servers_of(cut, *names, addresses=()):
    """The servers of a cut; without addresses none is known."""
    wire = tuple(map(parse_name, names))
    return ZoneServers(
        parse_name(cut), frozenset(wire), frozenset(addresses), wire * (not addresses)
    )


SERVERS = (
    servers_of("bad.example.", "ns.evil.net.", addresses=[bytes((203, 0, 113, 5))]),
    servers_of("example.", "a.tld.", addresses=[bytes((198, 51, 100, 5))]),
)


def known_servers(_name):
    return SERVERS
