"""DMARC records, and the aliases that mail services and certificate authorities ask for."""

import asyncio

import pytest

from dns_node.dns.zone.master_file import read_master_file
from dns_node.features.zone_checks.lookups import BaseLookups, Found
from dns_node.features.zone_checks.records import check_rrset
from dns_node.wire.names import is_subdomain, parse_name
from dns_node.wire.rrtypes import CNAME
from tests.features.zone_checks.test_check import do, found

APEX = parse_name("a.example.")
HEAD = """$TTL 60
example. SOA ns.test. me.test. 1 1 1 1 1
example. NS ns.test.
a.example._report._dmarc.willing.example. TXT "v=DMARC1"
$ORIGIN a.example.
"""


class World(BaseLookups):
    """An Internet that has only *records*."""

    def __init__(self, records):
        self.nodes = read_master_file("world", f"{HEAD}{records}\n").nodes

    def node_at(self, apex, owner):
        return self.nodes.get(owner, {})

    async def step(self, name, rrtype, *, validates):
        node = self.node_at(APEX, name)
        if CNAME in node:
            return Found(alias=node[CNAME].rdatas[0])
        return Found(node[rrtype].rdatas if rrtype in node else (), bool(node))


CASES = {
    '_dmarc TXT "v=DMARC1;p=Reject; pct=50; fo=1:d; " "rua=mailto:a@x.a.example!10m;"': "",
    '_dmarc TXT "v=DMARC1; rua=mailto:a@a.example, mailto:b@willing.example"\n TXT other': "",
    '_dmarc TXT "v=DMARC1; p=none; rua=mailto:a@b.example"': "dmarc_reports_refused",
    '_dmarc TXT "v=DMARC1; p=none; rua=a@a.example"': "dmarc_tag_ignored",
    '_dmarc TXT "v=DMARC1; p=none; pct=101; adkin=s"': "dmarc_tag_ignored dmarc_tag_ignored",
    '_dmarc TXT "v=DMARC1; p=none"\n TXT "v=DMARC1; p=reject"': "dmarc_multiple",
    '_dmarc TXT "v=dmarc1; p=none"': "dmarc_syntax",
    '_dmarc TXT "p=none; v=DMARC1"': "dmarc_syntax",
    '_dmarc TXT "v=DMARC1; p=none; p=reject"': "dmarc_syntax",
    "_dmarc TXT v=DMARC1; p=none": "dmarc_syntax",
    '_dmarc CNAME shared\nshared TXT "v=DMARC1; p=block"': "dmarc_syntax",
    '@ TXT "v=DMARC1; p=none"': "dmarc_misplaced",
    '*._report._dmarc TXT "v=DMARC1"': "",
    "selector2._domainkey CNAME spare.hoster.example.": "alias_unused",
    "selector2._domainkey CNAME spare.hoster.example": "alias_dangling",
    "_0123 CNAME 45.67.sectigo.com.": "",
    "@ MX 32767 ms1.msv1.invalid.": "",
    "shop CNAME spare.hoster.example.": "alias_dangling",
}


@pytest.mark.parametrize("records", CASES)
def test_only_what_receivers_would_reject_is_a_mistake(records):
    world = World(records)
    assert CASES[records].split() == [
        each.kind.value
        for owner, node in world.nodes.items()
        if is_subdomain(owner, APEX)
        for rrset in node.values()
        for each in asyncio.run(check_rrset(APEX, owner, rrset, world))
    ]


@pytest.mark.parametrize("zone", ["a.lan", "localhost.localdomain"])
def test_a_local_zone_needs_no_delegation_but_its_records_are_checked(
    node, client, no_threads, zone
):
    do(node, f"ADD: {zone} TXT here", f'ADD: _dmarc.{zone} TXT "v=DMARC1; p=block"')
    assert {kind for kind, _ in found(client, zone)} == {"internal_zone", "dmarc_syntax"}
