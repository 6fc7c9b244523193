"""Random zones with names and data that a reader of zone files could take for mistakes."""

from collections.abc import Iterator
from random import Random
from typing import Any

from dns_node.wire.names import name_text, spell_name
from dns_node.wire.rdata import parse_type, spell_master_rdata

APEXES = ("shop.test.", ".", "lan.", "0/25.2.0.192.in-addr.arpa.", r"a\032\"b.test.", "app.in.")
LABELS = (
    *b"www WwW * @ $TTL $ORIGIN $INCLUDE IN A SOA 60 1h app aws lua com 4 # ; ( ) [x] {x".split(),
    *rb'" a" "a" \ a\ \052 a.b a.@ a&b %x% _tcp - xn--bcher-kva xn--a name: [AGE:1]'.split(),
    *(b" ", b"a ", b"\0", b"\t", b"\r\n", b"\xff", "“ü”".encode(), b"x" * 63),
)
STRINGS = (*LABELS, b"", b"a ; cf_tags=cf-proxied:true", b"a.@ b", b" ohttp", b"y" * 255)
COMMENTS = (
    "the shop",
    'two\n"lines',
    "“ü” (",
    "a ; cf_tags=cf-proxied:true",
    "; AWS routing=",
    "$INCLUDE x\\",
    "a\u2028b\x85c\x7f",
)
_DIGEST = "ab" * 32
DATA = {
    "A": "192.0.2.{n}",
    "AAAA": "::ffff:192.0.2.{n}",
    "NS CNAME DNAME PTR MB MG MR ALIAS NSAP-PTR": "{name}",
    "MX AFSDB RT KX LP": "{n} {name}",
    "MINFO RP": "{name} {name}",
    "PX": "{n} {name} {name}",
    "SRV": "{n} 0 65535 {name}",
    "TXT SPF HINFO ISDN AVC NINFO RESINFO WALLET": "{string} {string}",
    "CAA": "{n} x {string}",
    "URI": '{n} 1 "https://a.test/;(x)"',
    "NAPTR": '{n} 1 "u" {string} "" {name}',
    "HTTPS": "1 {name} alpn=h2 key999={string}",
    "SVCB": "1 {name} ohttp",
    "DS CDS DLV": f"{{n}} 13 2 {_DIGEST}",
    "TLSA SMIMEA": f"3 1 1 {_DIGEST}",
    "SSHFP": f"4 2 {_DIGEST}",
    "DNSKEY CDNSKEY": "256 3 8 AwEAAQ==",
    "CERT": "{n} 1 {n} AQIDBA==",
    "OPENPGPKEY DHCID": "AAIBBA==",
    "LOC": "52 22 23.{n} S 0 0 0.{n} W 8.29m {n}m",
    "GPOS": "-1.5 2.{n} 3",
    "APL": "1:192.0.2.0/24 !2:2001:db8::/32",
    "WKS": "192.0.2.1 6 {n}",
    "X25": "311061700956",
    "NSAP": "0x4700",
    "IPSECKEY": "{n} 3 2 {name} AQID",
    "AMTRELAY": "{n} 0 3 {name}",
    "HIP": "2 abcd AQID {name}",
    "CSYNC": "{n} 3 A NS",
    "DSYNC": "CDS 1 53 {name}",
    "L32": "{n} 10.1.2.0",
    "L64 NID": "{n} 0014:4fff:ff20:ee64",
    "EUI48": "00-00-5e-00-53-2a",
    "EUI64": "00-00-5e-ef-10-00-00-2a",
    "KEY": r"\# 8 0100030803010001",
    "NULL TYPE65280": r"\# 0",
}
"""Templates of record data, by the types that they fit."""


def generic(rdata: bytes) -> str:
    """Return *rdata* in the form of RFC 3597."""
    return rf"\# {len(rdata)} {rdata.hex()}"


def escaped(octets: bytes) -> str:
    return "".join(f"\\{octet:03}" for octet in octets)


def random_name(rng: Random, apex: str) -> str:
    """Return a name below *apex*. Some look as if a final dot had been forgotten."""
    suffix = apex.lstrip(".")
    labels = (bytes([len(each)]) + each for each in rng.sample(LABELS, rng.randint(1, 2)))
    middle = rng.choice(["", "", "", suffix, "example.com."])
    return (
        name_text(b"".join(labels) + b"\0") + middle + rng.choice([suffix, suffix, suffix.upper()])
    )


def random_edits(rng: Random, apex: str) -> Iterator[dict[str, Any]]:
    """Yield an edit for ``POST /v1/changes`` for each type. Some conflict with others."""

    def data(kind: str, template: str) -> str:
        name = random_name(rng, rng.choice([apex, "."]))
        string = f'"{escaped(rng.choice(STRINGS))}"'
        text = template.format(n=rng.randrange(256), name=name, string=string)
        return generic(spell_master_rdata(parse_type(kind), text))

    for kinds, template in DATA.items():
        for kind in kinds.split():
            count = 1 if kind in ("CNAME", "DNAME", "ALIAS", "RESINFO") else 2
            edit = {
                "do": "replace",
                "name": random_name(rng, apex),
                "type": kind,
                "ttl": rng.choice([0, 1, 300, 2**31 - 1]),
                "records": sorted({data(kind, template) for _ in range(count)}),
            }
            if kind == "NS":
                server = f"ns.{random_name(rng, apex)}"
                yield edit | {"name": server, "type": "A", "records": ["192.0.2.53"]}
                yield edit | {"name": apex, "records": [generic(spell_name(server))]}
                edit["name"] = f"child.{edit['name']}"  # BIND refuses NS records at a wildcard.
            if rng.random() < 0.2:
                edit["comment"] = rng.choice(COMMENTS)
            if rng.random() < 0.1:
                edit["disabled"] = [data(kind, template)]
            yield edit
