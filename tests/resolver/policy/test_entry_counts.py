"""A name and the names below it are two rules, but one entry."""

from io import BytesIO

from dns_node.resolver.policy.list_text import read_pieces
from dns_node.resolver.policy.name_lists import ListRules
from dns_node.resolver.policy.rpz_rules import Action, ActionKind, SkippedRules, Trigger
from dns_node.resolver.policy.rpz_table import Table
from dns_node.resolver.policy.table_writer import TableWriter, make_table
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import SOA

APEX, SOA_RRSET = parse_name("ads.rpz"), RRset(SOA, 60, (bytes(22),))
NAMES = [f"ads{number}.example" for number in range(5002)]


def test_each_line_of_a_list_is_one_entry_even_if_it_is_repeated():
    text = "".join(f"||{name}^\n" for name in NAMES).encode()
    writer, target = TableWriter(APEX, SkippedRules(), BytesIO(), may_repeat=True), BytesIO()
    for _ in range(2):
        rules = ListRules(read_pieces(BytesIO(text)), SkippedRules())
        for keys in rules.take_keys():
            writer.add_names(keys, rules.action)
    assert writer.finish(SOA_RRSET, target) == 10_004
    assert Table(target.getvalue()).header.paired_wildcards == 5002


def test_a_wildcard_in_a_zone_is_paired_only_if_its_parent_has_a_rule():
    names = ["*.alone.example", *(each for name in NAMES for each in (name, f"*.{name}"))]
    action = Action(ActionKind.NXDOMAIN, 60)
    rules = [(bytes([Trigger.QNAME]) + parse_name(name), action) for name in names]
    assert Table(make_table(APEX, SOA_RRSET, rules)).header.paired_wildcards == 5002
