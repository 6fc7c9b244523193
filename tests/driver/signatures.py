"""Validates a signed zone without the product's code. A zone is {wire name: {type: RRset}}."""

from base64 import b32hexencode
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from struct import pack, unpack_from

import dns.dnssec
import dns.name
import dns.rdata
from cryptography.exceptions import InvalidSignature
from dns.dnssecalgs import get_algorithm_cls_from_dnskey
from dns.rdatatype import DNSKEY, DS, NS, NSEC, NSEC3, NSEC3PARAM, RRSIG, SOA, to_text


@lru_cache(maxsize=4096)
def _name(owner):
    return dns.name.from_wire(owner, 0)[0]


@lru_cache(maxsize=4096)
def _rdata(rrtype, octets):
    return dns.rdata.from_wire("IN", rrtype, octets, 0, len(octets))


@lru_cache(maxsize=256)
def _public_key(octets):
    key = _rdata(DNSKEY, octets)
    public = get_algorithm_cls_from_dnskey(key).public_cls.from_dnskey(key)
    return (key.algorithm, dns.dnssec.key_id(key)), public


@lru_cache(maxsize=16_384)
def _valid_periods(apex, keys, owner, rrset):
    """Return the periods of those signatures of *rrset* that one of *keys* has made. The signed
    data is composed as in RFC 4034 section 3.1.8.1, because dnspython takes five times as long."""
    periods, labels = [], len(_name(owner)) - 1 - _name(owner).is_wild()
    for each in rrset.signatures:
        covered, algorithm, count, ttl_s, end_s, start_s, tag = unpack_from("!HBBIIIH", each)
        size, head = 18 + len(apex), owner + pack("!HHI", rrset.rrtype, 1, ttl_s)
        data = each[:size] + b"".join(head + len(r).to_bytes(2) + r for r in sorted(rrset.rdatas))
        is_fitting = (covered, count, each[18:size]) == (rrset.rrtype, labels, apex)
        for identity, key in map(_public_key, keys):
            if is_fitting and identity == (algorithm, tag) and rrset.ttl_s <= ttl_s:
                with suppress(InvalidSignature):
                    key.verify(each[size:], data)
                    periods.append((start_s, end_s))
    return periods


def is_valid(apex, keys, owner, rrset, now_s) -> bool:
    """Return whether *rrset* has a current signature by one of the DNSKEY records *keys*."""
    return any(start <= now_s < end for start, end in _valid_periods(apex, keys, owner, rrset))


def is_trusted_by(ds_rdatas, apex, nodes) -> bool:
    """Return whether one of the DS records names a key that signs the zone's keys."""
    keys = nodes[apex].get(DNSKEY)
    return keys is not None and any(
        dns.dnssec.make_ds(_name(apex), _rdata(DNSKEY, key), "SHA256").to_wire() in ds_rdatas
        and _valid_periods(apex, (key,), apex, keys)
        for key in keys.rdatas
    )


def find_faults(apex, nodes, now_s) -> Iterator[str]:
    """Yield what is wrong with the signatures and with the NSEC or NSEC3 chain."""
    cuts = [owner for owner, node in nodes.items() if NS in node and owner != apex]
    own = {
        owner: {t: each for t, each in node.items() if owner not in cuts or t in (NS, DS, NSEC)}
        for owner, node in nodes.items()
        if not any(owner != cut and owner.endswith(cut) for cut in cuts)
    }
    for owner, node in own.items():
        for rrtype in node.keys() - ({NS} if owner in cuts else set()):
            if not is_valid(apex, nodes[apex][DNSKEY].rdatas, owner, node[rrtype], now_s):
                yield f"{_name(owner)} {to_text(rrtype)} has no valid signature"
    types = {
        owner: {*node, *(RRSIG for each in node.values() if each.signatures)}
        for owner, node in own.items()
        if node.keys() - {NSEC, NSEC3}
    }
    links = {
        o: _link(apex, t, n[t].rdatas[0]) for o, n in own.items() for t in (NSEC, NSEC3) if t in n
    }
    if parameters := nodes[apex].get(NSEC3PARAM):
        types = _hashed(apex, types, parameters.rdatas[0])
        if nodes[min(links)][NSEC3].rdatas[0][1] & 1:  # Opt-out (RFC 5155 section 6).
            types = {o: each for o, each in types.items() if o in links or each - {NS}}
    order = sorted(types, key=_labels)
    wanted = {a: (b, types[a]) for a, b in zip(order, order[1:] + order[:1], strict=True)}
    for owner in sorted(wanted.keys() | links.keys()):
        if wanted.get(owner) != links.get(owner):
            yield f"the chain at {_name(owner)} has {links.get(owner)}, not {wanted.get(owner)}"


@lru_cache(maxsize=4096)
def _labels(owner):
    return _name(owner).labels[::-1]


@lru_cache(maxsize=4096)
def _hash(apex, owner, octets):
    parameters = _rdata(NSEC3PARAM, octets)
    label = dns.dnssec.nsec3_hash(_name(owner), parameters.salt, parameters.iterations, 1)
    return b"\x20" + label.lower().encode() + apex


def _hashed(apex, types, parameters):
    hashed = {}
    for owner in types:
        while len(owner) >= len(apex):
            hashed[_hash(apex, owner, parameters)] = types.get(owner, set())
            owner = owner[1 + owner[0] :]
    return hashed


@lru_cache(maxsize=4096)
def _link(apex, rrtype, octets):
    link = _rdata(rrtype, octets)
    types = {
        window * 256 + bit
        for window, bitmap in link.windows
        for bit in range(8 * len(bitmap))
        if bitmap[bit // 8] & (128 >> bit % 8)
    }
    if rrtype == NSEC:
        return link.next.to_digestable(), types
    return b"\x20" + b32hexencode(link.next).lower() + apex, types


def can_validate(apex, keys_node, data_node) -> bool:
    """Return whether the keys of one version of a zone's apex validate the SOA record of another,
    whatever the time."""
    keys = keys_node[DNSKEY].rdatas
    return bool(_valid_periods(apex, keys, apex, data_node[SOA]))


def first_expiry_s(nodes) -> int:
    """Return when the first RRset of a signed zone has no signature left."""
    return min(
        max(_rdata(RRSIG, each).expiration for each in rrset.signatures)
        for node in nodes.values()
        for rrset in node.values()
        if rrset.signatures
    )
