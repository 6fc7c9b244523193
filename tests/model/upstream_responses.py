"""Responses of servers: everyday ones, and seeded variations with forged and broken parts."""

import struct
from dataclasses import dataclass, replace
from random import Random

from dns_node.wire.codes import AA, IN, NXDOMAIN, QR, RA, TC
from dns_node.wire.compression import NameWriter
from dns_node.wire.edns_codes import BLOCKED, COOKIE, EDE, NSID, PADDING, STALE_ANSWER
from dns_node.wire.messages import Question
from dns_node.wire.names import ROOT
from dns_node.wire.rrtypes import (
    AAAA,
    CNAME,
    DNAME,
    DNSKEY,
    DS,
    HTTPS,
    MX,
    NAPTR,
    NS,
    NSEC,
    NSEC3,
    OPT,
    PTR,
    RRSIG,
    SOA,
    SRV,
    TSIG,
    TXT,
    A,
)

ZONE = b"\7example\0"
CHILD = b"\3sub" + ZONE
QNAME = b"\3www" + CHILD
ASKED = b"\3WwW\3sUb\7eXample\0"
ALIAS = b"\3cdn\1x" + ZONE
SERVER = b"\2ns" + CHILD
OUTSIDE = b"\2ns\5other\0"
LOOKALIKE = b"\x09x\7example\0"
"""Ends with the octets of `ZONE`, but is not below it."""
NAMES = (
    *(ROOT, ZONE, CHILD, QNAME, ALIAS) * 2,
    *(ASKED, SERVER, OUTSIDE, LOOKALIKE, ALIAS.upper(), b"\4Mail\7eXample\0", b"\1A" + ASKED),
)
TYPES = (A, AAAA, CNAME, NS, SOA, DS, DNSKEY, MX, TXT, SRV, PTR, NAPTR, HTTPS, NSEC, NSEC3)


@dataclass(frozen=True)
class RawRecord:
    """A record whose *parts* are octets, or names in lists, which may be compressed."""

    owner: bytes
    rrtype: int
    parts: tuple
    ttl_s: int = 300
    rrclass: int = IN


@dataclass(frozen=True)
class RawResponse:
    """A response to the question for `QNAME` from a server of *zone*. *flags* include the rcode."""

    answer: tuple = ()
    authority: tuple = ()
    additional: tuple = ()
    qtype: int = A
    flags: int = AA
    zone: bytes = ZONE
    is_forwarder: bool = False
    pointers_max: int = 10_000

    @property
    def question(self):
        """The question in lower case."""
        return Question(QNAME, self.qtype)

    def compose(self):
        """Return the wire form."""
        sections = self.answer, self.authority, self.additional
        writer = NameWriter(ASKED + struct.pack(">HH", self.qtype, IN), QNAME, self.pointers_max)
        octets = writer.octets
        octets[:12] = struct.pack(">6H", 7, QR | self.flags, 1, *map(len, sections))
        for each in (*self.answer, *self.authority, *self.additional):
            writer.write_name(each.owner)
            octets += struct.pack(">HHIH", each.rrtype, each.rrclass, each.ttl_s, 0)
            start = len(octets)
            for part in each.parts:
                if isinstance(part, list):
                    writer.write_name(part[0])
                else:
                    octets += part
            octets[start - 2 : start] = (len(octets) - start).to_bytes(2, "big")
        return bytes(octets)


def record(owner, rrtype, target=SERVER, number=1, ttl_s=300):
    """Return a well-formed record whose data is made from the name *target* and *number*."""
    octet = bytes([number])
    parts = {
        A: (octet * 4,),
        AAAA: (octet * 16,),
        SOA: ([target], [b"\5Admin" + ZONE], bytes(19) + octet),
        MX: (b"A" + octet, [target]),
        SRV: (b"ABCDE" + octet, [target]),
        NAPTR: (b"ABC" + octet + b"\1U\7E2U+SIP\0", [target]),
        **dict.fromkeys((CNAME, DNAME, NS, PTR), ([target],)),
    }
    return RawRecord(owner, rrtype, parts.get(rrtype, (target, octet)), ttl_s)


def signed(covered, signer=ZONE):
    """Return the record *covered* and a well-formed RRSIG for it."""
    parts = covered.rrtype.to_bytes(2, "big") + b"T" * 16, [signer], b"Signature"
    return covered, RawRecord(covered.owner, RRSIG, parts, 200)


def opt(*options, ttl=0x8000):
    """Return an OPT record with *options*, which are pairs of code and data."""
    parts = tuple(struct.pack(">HH", code, len(data)) + data for code, data in options)
    return RawRecord(ROOT, OPT, parts, ttl, 1232)


def hosts(count):
    """Return *count* different names in `ZONE`."""
    return [b"\3%03d" % number + ZONE for number in range(count)]


def chain(length):
    """Return *length* aliases, and the address that they lead to."""
    names = [QNAME, *hosts(length)]
    return *(record(names[at], CNAME, names[at + 1]) for at in range(length)), record(names[-1], A)


def forwarded(response):
    """Return *response* as a public resolver would send it."""
    return replace(response, flags=response.flags & ~AA | RA, zone=ROOT, is_forwarder=True)


ADDRESS = record(QNAME, A)
CUT = record(CHILD, NS), record(CHILD, NS, OUTSIDE)
GLUE = record(SERVER, A), record(SERVER, AAAA)
_APEX = record(ZONE, NS), record(ZONE, NS, OUTSIDE)
_SOA = record(ZONE, SOA, number=250)
_PROOFS = *signed(record(CHILD, NSEC)), *signed(record(ALIAS, NSEC3))
_CNAME = record(QNAME, CNAME, ALIAS.upper())

_ANSWERS = {
    **{f"type {each}": RawResponse((record(QNAME, each),), qtype=each) for each in TYPES},
    "addresses": RawResponse(tuple(record(ASKED, A, number=30 - each) for each in range(30))),
    "servers and glue": RawResponse((ADDRESS,), _APEX, (*GLUE, opt((COOKIE, bytes(24))))),
    "padding": RawResponse((ADDRESS,), (), (opt((NSID, b"a"), (PADDING, bytes(400))),)),
    "stale": RawResponse((ADDRESS,), (), (opt((EDE, b"\0%cold" % STALE_ANSWER)),)),
    "blocked": RawResponse((), (), (opt((EDE, b"\0%c" % BLOCKED)),), flags=AA | NXDOMAIN),
    "TTL 0": RawResponse((record(QNAME, A, ttl_s=0),)),
    "echoed case": RawResponse((record(ASKED, MX, b"\4Mail" + ASKED[4:]),), qtype=MX),
    "signed": RawResponse(signed(ADDRESS), signed(_APEX[0]), signed(GLUE[0])),
    "wildcard": RawResponse(signed(ADDRESS), _PROOFS),
    "alias": RawResponse((_CNAME, record(ALIAS, A))),
    "open alias": RawResponse(signed(_CNAME), (*_APEX, *_PROOFS)),
    "alias to another zone": RawResponse((record(QNAME, CNAME, OUTSIDE), record(OUTSIDE, A))),
    "alias to no data": RawResponse((_CNAME,), (_SOA,)),
    "no data": RawResponse((), (_SOA, *_APEX)),
    "no name": RawResponse((), (_SOA,), flags=AA | NXDOMAIN),
    "signed denial": RawResponse((), (*signed(_SOA), *_PROOFS), flags=AA | NXDOMAIN),
    "no data without SOA": RawResponse(),
    "no name without SOA": RawResponse(flags=AA | NXDOMAIN),
}
_REFERRALS = {
    "referral": RawResponse((), CUT, GLUE, flags=0),
    "referral without glue": RawResponse((), CUT, flags=0),
    "secure referral": RawResponse((), (*CUT, *signed(record(CHILD, DS))), GLUE, flags=0),
    "insecure referral": RawResponse((), (*CUT, *_PROOFS), GLUE, flags=0),
    "referral from the root": RawResponse((), _APEX, GLUE, flags=0, zone=ROOT),
}
EVERYDAY = {
    **_ANSWERS,
    **_REFERRALS,
    **{f"forwarded {name}": forwarded(response) for name, response in _ANSWERS.items()},
}

LARGE = {
    **{f"{length} aliases": RawResponse(chain(length), (_SOA,)) for length in (9, 10, 11)},
    "name servers": RawResponse(
        (),
        tuple(record(CHILD, NS, name) for name in hosts(20)),
        tuple(record(name, A) for name in hosts(20)[6:]),
    ),
    "glue": RawResponse((), CUT, tuple(record(SERVER, A, number=9 - each) for each in range(9))),
    "proofs": RawResponse(
        (), tuple(each for name in hosts(18) for each in signed(record(name, NSEC)))
    ),
}
"""Responses around the sizes at which the classifier drops records."""

_MODELS = (*EVERYDAY.values(), *LARGE.values(), *tuple(_REFERRALS.values()) * 4)


def generate(rng: Random) -> RawResponse:
    """Return an everyday or large response with a few changes."""
    response = replace(rng.choice(_MODELS), pointers_max=rng.choice((0, 3, 10_000)))
    sections = [list(response.answer), list(response.authority), list(response.additional)]
    for _ in range(rng.randrange(6)):
        _change(sections, response.qtype, rng)
    if rng.random() < 0.3:
        flags = rng.choice((0, AA, RA, AA | RA) * 5 + (AA | TC, 0x0800))
        response = replace(response, flags=flags | rng.choice((0, 0, NXDOMAIN) * 4 + (2, 5, 6)))
    if rng.random() < 0.3:
        zone = rng.choice((ROOT, ZONE, CHILD, QNAME))
        response = replace(response, zone=zone, is_forwarder=rng.random() < 0.5)
    answer, authority, additional = map(tuple, sections)
    return replace(response, answer=answer, authority=authority, additional=additional)


def _change(sections, qtype, rng):
    section, kind = rng.choice(sections), rng.randrange(10)
    name, number = rng.choice(NAMES), rng.choice((0, 1, 2, 65, 223, 224, 255))
    if kind == 0:
        data = b"", b"\4", b"\0\4", b"\0\x11text", b"\0\x12", rng.randbytes(16)
        options = [(rng.choice((COOKIE, EDE)), rng.choice(data)) for _ in range(rng.randrange(4))]
        added = opt(*options, ttl=rng.choice((0, 0, 0, 0x8000, 1 << 16, 1 << 24)))
        sections[rng.choice((1, 2, 2, 2))].append(added)
    elif kind < 4 or not section:
        rrtype = rng.choice((qtype, CNAME, NS, SOA, NSEC) * 5 + TYPES + (DNAME, TSIG, 0, 200))
        added = signed(record(rng.choice(NAMES), rrtype, name, number), rng.choice(NAMES))
        section += rng.sample(added, rng.randint(1, 2))
    else:
        old = section.pop(at := rng.randrange(len(section)))
        if kind == 4:
            rng.choice([*sections, []]).append(old)
        elif kind == 5:
            section.insert(at, replace(old, owner=name))
        elif kind == 6:
            ttl_s = rng.choice((0, 7, 2**31 - 1, 2**31))
            section.insert(at, replace(old, ttl_s=ttl_s, rrclass=rng.choice((IN, IN, 3))))
        else:
            section += [record(old.owner, old.rrtype, name, number), old][: rng.randint(1, 2)]


def mutate(octets: bytes, rng: Random) -> bytes:
    """Return *octets* with one small change: other octets, a pointer, or a different length."""
    at = rng.randrange(len(octets))
    flipped = bytes([octets[at] ^ 1 << rng.randrange(8)])
    pointer = (0xC000 | rng.randrange(at + 3)).to_bytes(2, "big")
    new = rng.choice((flipped, flipped, pointer, b"\0", rng.randbytes(1)))
    return octets[:at] + new + octets[at + rng.choice((len(new),) * 8 + (0, len(octets))) :]
