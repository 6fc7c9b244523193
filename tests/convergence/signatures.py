"""Validates a signed zone with dnspython. A zone is given as {wire name: {type: RRset}}."""

from base64 import b32hexencode
from collections.abc import Iterator
from functools import lru_cache

import dns.dnssec
import dns.name
import dns.rdata
import dns.rrset
from dns.rdatatype import DNSKEY, DS, NS, NSEC, NSEC3, NSEC3PARAM, RRSIG, SOA, to_text


@lru_cache(maxsize=4096)
def _name(owner):
    return dns.name.from_wire(owner, 0)[0]


@lru_cache(maxsize=4096)
def _rdata(rrtype, octets):
    return dns.rdata.from_wire("IN", rrtype, octets, 0, len(octets))


def _rrset(owner, rrtype, rdatas):
    return dns.rrset.from_rdata_list(_name(owner), 0, [_rdata(rrtype, each) for each in rdatas])


@lru_cache(maxsize=4096)
def _valid_periods(apex, keys, owner, rrset):
    """Return the periods of those signatures of *rrset* that one of *keys* has made."""
    periods, trusted = [], {_name(apex): _rrset(apex, DNSKEY, keys)}
    data = _rrset(owner, rrset.rrtype, rrset.rdatas)
    for signature in (_rdata(RRSIG, each) for each in rrset.signatures):
        try:
            dns.dnssec.validate_rrsig(data, signature, trusted, now=signature.inception)
        except dns.dnssec.ValidationFailure:
            continue
        periods.append((signature.inception, signature.expiration))
    return periods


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
            periods = _valid_periods(apex, nodes[apex][DNSKEY].rdatas, owner, node[rrtype])
            if not any(start_s <= now_s < end_s for start_s, end_s in periods):
                yield f"{_name(owner)} {to_text(rrtype)} has no valid signature"
    types = {
        _name(owner): {*node, *(RRSIG for each in node.values() if each.signatures)}
        for owner, node in own.items()
        if node.keys() - {NSEC, NSEC3}
    }
    if NSEC3PARAM in nodes[apex]:
        types = _hashed(_name(apex), types, _rdata(NSEC3PARAM, nodes[apex][NSEC3PARAM].rdatas[0]))
    order, links = sorted(types), dict(_links(_name(apex), own))
    wanted = {a: (b, types[a]) for a, b in zip(order, order[1:] + order[:1], strict=True)}
    for name in sorted(wanted.keys() | links.keys()):
        if wanted.get(name) != links.get(name):
            yield f"the chain at {name} has {links.get(name)} instead of {wanted.get(name)}"


def _hashed(apex, types, parameters):
    hashed = {}
    for name in types:
        while name.is_subdomain(apex):
            label = dns.dnssec.nsec3_hash(name, parameters.salt, parameters.iterations, 1)
            hashed[dns.name.from_text(label, apex)] = types.get(name, set())
            name = name.parent()
    return hashed


def _links(apex, nodes):
    for owner, node in nodes.items():
        for rrtype in node.keys() & {NSEC, NSEC3}:
            link = _rdata(rrtype, node[rrtype].rdatas[0])
            after = (
                dns.name.from_text(b32hexencode(link.next), apex) if rrtype == NSEC3 else link.next
            )
            types = {
                window * 256 + bit
                for window, bitmap in link.windows
                for bit in range(8 * len(bitmap))
                if bitmap[bit // 8] & (128 >> bit % 8)
            }
            yield _name(owner), (after, types)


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
