"""Hosters' exports load with the meaning that they had at the hoster, or warn of the difference."""

import json

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.file_formats import read_zone_file
from dns_node.dns.zone.file_zone import find_file_zone
from dns_node.dns.zone.reading_limits import FileLimits, ReadBudget
from dns_node.wire.names import parse_name, relative_text
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrtypes import NS, SOA
from tests.interfaces.fake_node import VERBS

APEX = parse_name("example.com")
SOA_DATA = "ns-1.awsdns-01.example. h.example.net. 1 7200 900 1209600 300"
HEAD = f"$ORIGIN example.com.\n$TTL 600\n@ SOA {SOA_DATA}\n@ NS ns.example.net.\n"
AZURE = "/subscriptions/0/resourceGroups/g/providers/Microsoft.Network"
GOOGLE = f"""---
kind: dns#resourceRecordSet
name: example.com.
rrdatas:
- {SOA_DATA}
ttl: 600
type: SOA
---
name: www.example.com.
ttl: 30
type: A
routingPolicy:
"""
ROUTE_53_YAML = f"""ResourceRecordSets:
- Name: example.com.
  ResourceRecords:
  - Value: {SOA_DATA}
  TTL: 600
  Type: SOA
- AliasTarget:
    DNSName: lb.test.
  Name: \\052.example.com.
  Type: A
"""


def rrset(name: str, rrtype: str, *values: str, **more: object) -> dict[str, object]:
    data = {"TTL": 600, "ResourceRecords": [{"Value": each} for each in values]} if values else {}
    return {"Name": f"{name}example.com.", "Type": rrtype} | data | more


def alias(name: str, rrtype: str, target: str, **more: object) -> dict[str, object]:
    return rrset(name, rrtype, AliasTarget={"DNSName": target}, **more)


def route53(*sets: object, **more: object) -> str:
    apex = [rrset("", "NS", "ns.example.net."), rrset("", "SOA", SOA_DATA)]
    return json.dumps({"ResourceRecordSets": [*apex, *sets]} | more, indent=4)


def records(zone: ZoneContents) -> set[str]:
    return {
        f"{relative_text(owner, APEX)} {each.ttl_s} {type_text(rrtype)} {rdata_text(rrtype, rdata)}"
        for owner, node in zone.nodes.items()
        for rrtype, each in node.items()
        for rdata in each.rdatas
        if rrtype not in (SOA, NS)
    }


EXPORTS = {
    "Route 53 escapes and names": (
        route53(rrset("\\052.", "CNAME", "a.test"), rrset("t.", "TXT", r'"\100 \\100"')),
        {"* 600 CNAME a.test.", r't 600 TXT "@ \\100"'},
        [],
    ),
    "Route 53 aliases": (
        route53(
            alias("", "A", "lb.test."),
            alias("", "AAAA", "lb.test."),
            alias("", "MX", "m.example.com."),
            rrset("m.", "MX", "5 mx.test"),
            alias("loop.", "TXT", "loop.example.com."),
            rrset("flow.", "A", TrafficPolicyInstanceId="1"),
        ),
        {"@ 60 ALIAS lb.test.", "@ 600 MX 5 mx.test.", "m 600 MX 5 mx.test."},
        ["loop.example.com", "flow.example.com"],
    ),
    "Route 53 policies": (
        route53(
            rrset("w.", "CNAME", "light.test", Weight=1),
            rrset("w.", "CNAME", "heavy.test", Weight=9),
            alias("f.", "A", "backup.test", Failover="SECONDARY"),
            rrset("f.", "A", "192.0.2.1", Failover="PRIMARY"),
            rrset("g.", "A", "192.0.2.2", GeoLocation={"CountryCode": "FR"}),
            rrset("g.", "A", "192.0.2.3", GeoLocation={"CountryCode": "*"}),
        ),
        {"w 600 CNAME heavy.test.", "f 600 A 192.0.2.1", "g 600 A 192.0.2.3"},
        ["light.test", "backup.test", "192.0.2.2"],
    ),
    "Route 53 in YAML": (ROUTE_53_YAML, {"* 60 ALIAS lb.test."}, ["lb.test"]),
    "Google's beta API": (
        GOOGLE + "  wrrPolicy: {items: [{weight: 1, rrdatas: [192.0.2.1]}]}\n",
        {"www 30 A 192.0.2.1"},
        ["weighted"],
    ),
    "cli53": (
        HEAD + "\\052 86400 AWS ALIAS A w $self false\n"
        'w A 192.0.2.1 ; AWS routing="WEIGHTED" weight=3 identifier="a"\n'
        'w A 192.0.2.2 ; AWS routing="WEIGHTED" weight=0 identifier="b"\n',
        {"* 60 ALIAS w.example.com.", "w 600 A 192.0.2.1"},
        ["192.0.2.2"],
    ),
    "Cloudflare": (
        f";; Domain: example.com.\n;; Exported: 2026-01-01\nexample.com 3600 IN SOA {SOA_DATA}\n"
        "example.com. 1 IN CNAME site.test.\n"
        "f.example.com. 60 IN CNAME site.test. ; cf_tags=cf-flatten-cname\n"
        "p.example.com. 1 IN A 192.0.2.1 ; shop cf_tags=cf-proxied:true\n",
        {"@ 300 ALIAS site.test.", "f 60 ALIAS site.test.", "p 300 A 192.0.2.1"},
        ["p.example.com"],
    ),
    "Azure": (
        f"{HEAD}  30 AZURE ALIAS A {AZURE}/dnszones/example.com/A/w\nempty 30 IN A \n"
        f"ip 30 AZURE ALIAS A {AZURE}/publicIPAddresses/front\n  30 IN MX 5 mx.example.net\n",
        {"@ 30 ALIAS w.example.com.", "ip 30 MX 5 mx.example.net."},
        ["empty.example.com", "publicIPAddresses/front"],
    ),
    "Azure's portal": (
        f"; Exported zone file from Azure DNS\n{HEAD.replace('.com.', '.com')}w CNAME host\n",
        {"w 600 CNAME host.example.com."},
        [],
    ),
    "Google": (
        GOOGLE + "  primaryBackup:\n    primaryTargets: {externalEndpoints: [192.0.2.1]}\n"
        "    backupGeoTargets: {items: [{rrdatas: [192.0.2.2]}]}\n",
        {"www 30 A 192.0.2.1"},
        ["192.0.2.2"],
    ),
    "Technitium": (
        HEAD + "@ 30 IN ANAME a.test.\n@ 30 IN ANAME b.test.\n"
        'geo 30 IN APP "Geo Country" GeoCountry.Address -\nlan 0 IN FWD Udp "192.0.2.1" False\n',
        {"@ 30 ALIAS a.test."},
        ["b.test", "geo.example.com", "lan.example.com"],
    ),
    "long string": (
        f'{HEAD}k TXT "{"k" * 254}\\065;"\n',
        {f'k 600 TXT "{"k" * 254}A" ";"'},
        ["255"],
    ),
    "ordinary file": (
        HEAD + '; 5" disks\n\\100 1 TXT "; cf_tags=x ; AWS routing=y"\napp CNAME aname\n',
        {'d 1 TXT "; cf_tags=x ; AWS routing=y"', "app 600 CNAME aname.example.com."},
        [],
    ),
    "ordinary file with Route 53's wildcard": (
        HEAD.replace("awsdns", "other") + "\\052 A 192.0.2.1\n",
        {"4 600 A 192.0.2.1"},
        ["\\052"],
    ),
}
"""The text of each file, its records, and what the warnings must name."""


@pytest.mark.parametrize("name", EXPORTS)
@pytest.mark.parametrize(
    ("encoding", "line_end"), [("utf-8", "\n"), ("utf-16", "\r\n"), ("utf-8-sig", "\r")]
)
def test_an_export_loads_however_it_is_saved(tmp_path, name, encoding, line_end):
    text, expected, reported = EXPORTS[name]
    path = tmp_path / "export"
    path.write_text(text, encoding, newline=line_end)
    (zone,) = read_zone_file(str(path))
    (uploaded,) = read_zone_file(str(path), APEX, may_be_legacy=False)
    assert records(zone) == records(uploaded) == expected
    assert all(each in " ".join(map(str, zone.warnings)) for each in reported)
    assert bool(zone.warnings) == bool(reported)
    assert find_file_zone("export", text.replace("\n", line_end), ReadBudget()) == APEX


def test_the_head_of_a_document_identifies_its_zone():
    assert find_file_zone("export", route53()[:-40], ReadBudget()) == APEX


def test_mixed_line_ends_end_comments_but_not_strings(tmp_path):
    path = tmp_path / "zone"
    path.write_text(HEAD + '; 5" disks\ra TXT "x\ry"\rb A 192.0.2.1\r')
    assert records(read_zone_file(str(path))[0]) == {r'a 600 TXT "x\013y"', "b 600 A 192.0.2.1"}


def test_the_suggested_pool_keeps_the_ratio_of_weights():
    items = [{"weight": 0.75, "rrdatas": ["192.0.2.1"]}, {"weight": 0.25, "rrdatas": ["192.0.2.2"]}]
    (zone,) = read_zone_file("export", text=f"{GOOGLE}  wrr: {json.dumps({'items': items})}")
    (command,) = (line.partition("POOL ")[2] for line in map(str, zone.warnings) if "POOL " in line)
    pool = VERBS.parse(f"POOL {command}").invocation.body(None)
    assert pool.member("192.0.2.1").weight == 3 * pool.member("192.0.2.2").weight


REFUSED = {
    "one page": route53(NextToken="more"),
    "one page in YAML": f"NextToken: more\n{ROUTE_53_YAML}",
    "cut off": route53()[:-9],
    "bad address": route53(rrset("a.", "A", "192.0.2")),
    "two lines": route53(rrset("a.", "A", "192.0.2.1\n192.0.2.2")),
    "negative TTL": route53(rrset("a.", "A", "192.0.2.1", TTL=-1)),
    "too many records": route53(rrset("a.", "A", *(f"192.0.2.{n}" for n in range(30)))),
    "another zone": route53().replace("example.com", "example.org"),
    "no SOA": json.dumps([rrset("a.", "A", "192.0.2.1")]),
    "other JSON": '{"records": []}',
    "bad YAML": GOOGLE + "  wrr: [",
    "alias without target": HEAD + "@ AWS ALIAS A\n",
    "CNAME at the apex of an ordinary file": HEAD + "@ CNAME a.test.\n",
}


@pytest.mark.parametrize("name", REFUSED)
def test_an_incomplete_or_invalid_export_is_refused(name):
    with pytest.raises(InputError):
        read_zone_file("x", APEX, text=REFUSED[name], allowance=ReadBudget(FileLimits(records=20)))


@pytest.mark.parametrize(
    ("data", "is_placeholder"),
    [("AAAA 100::", True), ("CNAME 1-2.cfargotunnel.com.", True), ("A 198.51.100.7", False)],
)
def test_a_site_that_only_cloudflare_can_serve_gets_a_warning(data, is_placeholder):
    text = f"{HEAD}www 60 IN {data} ; cf_tags=cf-proxied:true\n"
    (zone,) = read_zone_file("example.com.zone", text=text)
    assert ("stop working" in str(zone.warnings)) == is_placeholder
