"""A written zone file is the zone again, in every program that reads zone files."""

import subprocess

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from dns_node.dns.zone.file_formats import read_zone_file
from dns_node.dns.zone.master_file import read_master_file
from dns_node.dns.zone.record_line import rrset_lines
from dns_node.dns.zone.zone_text import portable_text, zone_file_lines
from dns_node.service.reading import rrsets_of
from dns_node.wire.names import NAME_OCTETS_MAX, ROOT, canonical_key, parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import TXT
from tests.dns.zone.strategies import wire_names

ODD = r"""$TTL 1h
@ SOA ns1 host\.master ( 2026122201 1d 2h 4w 5m )
 NS ns1
 NS ns.elsewhere.test.
ns1 A 192.0.2.1
ns1 AAAA 2001:db8::1
* TXT "a ; b" "say \"hi\"" \;
\$ttl A 192.0.2.2
\@.x A 192.0.2.3
a\.b CNAME www
0/25 NS ns1
_sip._tcp SRV 0 5 5060 sip
a-name-that-is-longer-than-its-column-in-the-file 2w MX 10 mail
svc HTTPS 1 . alpn=h2 ohttp
cert CERT 1 1 7 AQID
new TYPE65280 \# 3 abcdef
"""


def written(contents):
    rrsets = (
        (owner, rrset)
        for owner in sorted(contents.nodes, key=canonical_key)
        for rrset in rrsets_of(contents.nodes[owner])
    )
    return "\n".join([*zone_file_lines(contents.origin, rrsets), ""])


def test_odd_names_and_data_survive():
    zone = read_master_file("odd", ODD, origin=parse_name("example.com"))
    text = written(zone)
    again = read_master_file("again", text)
    assert (again.origin, again.nodes) == (zone.origin, zone.nodes)
    assert written(again) == text


@pytest.mark.parametrize(
    ("apex", "line"),
    [
        ("shop.test.", "www.shop.test.shop.test. A 192.0.2.1"),
        ("shop.test.", r"a\034 A 192.0.2.1"),
        ("shop.test.", r"a NS a\038\\\064b.test."),
        ("shop.test.", r'a NAPTR 1 1 "u" "a.\064 b" "" .'),
        ("shop.test.", "a TLSA 3 1 1 abcd"),
        ("shop.test.", "a HTTPS 0 Other.test. alpn=h2"),
        (r"a\034b.test.", "a A 192.0.2.1"),
        (".", "shop.test. A 192.0.2.1"),
    ],
)
def test_data_that_resembles_a_mistake_is_not_repaired(apex, line):
    text = f"{apex} 60 SOA . . 1 1 1 1 1\n{line}\n"
    zone = read_master_file("odd", text, origin=parse_name(apex), is_evaluated=False)
    absolute = "".join(
        f"{each}\n"
        for owner, node in zone.nodes.items()
        for rrset in node.values()
        for each in rrset_lines(owner, rrset, portable_text)
    )
    for export in written(zone), absolute:
        (again,) = read_zone_file("export", text=export)
        assert (again.origin, again.nodes) == (zone.origin, zone.nodes)


@given(wire_names(), wire_names(), st.binary(min_size=1, max_size=40))
def test_any_name_and_any_text_survive(apex, name, octets):
    owner = name[:-1] + apex
    assume(len(owner) <= NAME_OCTETS_MAX)
    rrset = RRset(TXT, 60, (bytes([len(octets)]) + octets,))
    text = "\n".join(zone_file_lines(apex, [(owner, rrset)]))
    soa = f"{'.' if apex == ROOT else '@'} 60 SOA . . 1 1 1 1 1"
    found = read_master_file("any", f"{text}\n{soa}\n", is_evaluated=False)
    assert found.origin == apex
    assert found.nodes[owner][TXT] == rrset


@pytest.mark.parametrize("command", [
    pytest.param(["named-checkzone", "-i", "none"], marks=pytest.mark.needs("named-checkzone")),
    pytest.param(["nsd-checkzone"], marks=pytest.mark.needs("nsd-checkzone")),
    pytest.param(["kzonecheck", "-o"], marks=pytest.mark.needs("kzonecheck")),
])  # fmt: skip
def test_other_nameservers_read_it(command, tmp_path):
    file = tmp_path / "zone"
    file.write_text(written(read_master_file("odd", ODD, origin=parse_name("example.com"))))
    done = subprocess.run(
        [*command, "example.com", str(file)], capture_output=True, text=True, timeout=20
    )
    assert done.returncode == 0, done.stdout + done.stderr
