"""DNS64 (RFC 6147): synthesizes AAAA records for IPv4-only names, and the matching reverse names.

This module handles the prefixes and answers from our own zones; `resolver.policy.dns64` handles
resolved names.  Both apply only to clients that are allowed recursion and set RD.

An IPv4 address is embedded in a prefix of 32, 40, 48, 56, 64 or 96 bits (RFC 6052 section 2.2);
bits 64 to 71 remain 0.
"""

import ipaddress
from collections.abc import Callable, Iterable
from typing import Final

import msgspec

from dns_node.config.recursion_policy import PRIVATE_NETWORKS
from dns_node.dns.answer.sections import ANSWER, Entry, Sections
from dns_node.wire.codes import NOERROR
from dns_node.wire.names import labels, parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, CNAME, PTR, SOA, A

WELL_KNOWN: Final = "64:ff9b::/96"
TTL_MAX_S: Final = 600
"""TTL of the CNAME for a reverse name.  Also the maximum TTL of a synthesized address when the
negative AAAA answer has no SOA (RFC 6147 section 5.1.7)."""

_MAPPED: Final = bytes(10) + b"\xff\xff"
_ABSENT_TYPE: Final = 0
"""A type that no zone has (RFC 6895 section 3.1). It is looked up to get a NODATA answer."""
_PRIVATE: Final = tuple(ipaddress.IPv4Network(text) for text in PRIVATE_NETWORKS if "." in text)
_OFFSETS: Final = {
    32: (4, 5, 6, 7), 40: (5, 6, 7, 9), 48: (6, 7, 9, 10),
    56: (7, 9, 10, 11), 64: (9, 10, 11, 12), 96: (12, 13, 14, 15),
}  # fmt: skip
"""The offsets of the four octets of the IPv4 address, by prefix length."""

LookUp = Callable[[WireName, int], Sections]
"""Looks up a name and type in our zones."""


class Prefix:
    """A DNS64 prefix, built from CIDR text that was validated when the configuration was loaded."""

    def __init__(self, text: str):
        network = ipaddress.IPv6Network(text)
        self._octets, self._offsets = network.network_address.packed, _OFFSETS[network.prefixlen]
        self._number = int(network.network_address)
        self._shift = 128 - network.prefixlen
        self._is_well_known = str(network) == WELL_KNOWN

    def may_embed(self, ipv4: bytes) -> bool:
        """Return whether *ipv4* may be embedded: the well-known prefix is for public addresses only
        (RFC 6052 section 3.1)."""
        if not self._is_well_known:
            return True
        address = ipaddress.IPv4Address(ipv4)
        return not any(address in network for network in _PRIVATE)

    def embed(self, ipv4: bytes) -> bytes:
        """Return the IPv6 address of an IPv4 address."""
        octets = bytearray(self._octets)
        for offset, octet in zip(self._offsets, ipv4, strict=True):
            octets[offset] = octet
        return bytes(octets)

    def extract(self, ipv6: bytes) -> bytes | None:
        """Return the IPv4 address in *ipv6*; None outside the prefix."""
        if (int.from_bytes(ipv6, "big") ^ self._number) >> self._shift:
            return None
        return bytes(ipv6[offset] for offset in self._offsets)


Prefixes = tuple[Prefix, ...]


def synthesize(prefixes: Prefixes, ipv4: Iterable[bytes]) -> tuple[bytes, ...]:
    """Return the sorted IPv6 addresses for *ipv4*, one for each prefix (RFC 6147 section 5.2)."""
    found = {prefix.embed(one) for one in ipv4 for prefix in prefixes if prefix.may_embed(one)}
    return tuple(sorted(found))


def without_excluded(ipv6: Iterable[bytes]) -> tuple[bytes, ...]:
    """Return *ipv6* without IPv4-mapped addresses, which count as absent (section 5.1.4)."""
    return tuple(address for address in ipv6 if not address.startswith(_MAPPED))


def rewrite(
    found: Sections, qname: WireName, qtype: int, prefixes: Prefixes, look_up: LookUp, is_do: bool
) -> Sections:
    """Apply DNS64 to the answer *found* and return the result; *found* may be modified.

    *qtype* is AAAA or PTR.  As in BIND, a client that sets DO gets signed data unchanged, because
    it may validate the data.
    """
    answer, authority, _ = found.entries
    last = answer[-1] if answer and answer[-1].rrset.rrtype == qtype else None
    if last is None and found.onward is None:
        last = next((entry for entry in authority if entry.rrset.rrtype == SOA), None)
        if last is None:
            return found  # The alias chain loops or is too long.
    if is_do and last is not None and last.rrset.signatures:
        return found
    if qtype == PTR:
        has_own = last is not None and last.rrset.rrtype == PTR
        return found if has_own else _reverse(found, qname, prefixes, look_up)
    if last is None or found.rcode != NOERROR:
        return found
    if last.rrset.rrtype == AAAA and (usable := without_excluded(last.rrset.rdatas)):
        if usable != last.rrset.rdatas:
            answer[-1] = _addresses(last, usable, last.ttl_s)
        return found
    made = _from_ipv4(look_up(qname, A), prefixes, last.ttl_s)
    if made is not None:
        return made
    return found if last.rrset.rrtype == SOA else look_up(qname, _ABSENT_TYPE)


def _from_ipv4(found: Sections, prefixes: Prefixes, ttl_max_s: int) -> Sections | None:
    """Return *found* with AAAA records in place of its A records; None when there are none."""
    answer = found.entries[ANSWER]
    if not answer or answer[-1].rrset.rrtype != A:
        return None
    addresses = synthesize(prefixes, answer[-1].rrset.rdatas)
    if not addresses:
        return None
    answer[-1] = _addresses(answer[-1], addresses, min(answer[-1].ttl_s, ttl_max_s))
    return found


def _addresses(entry: Entry, rdatas: tuple[bytes, ...], ttl_s: int) -> Entry:
    rrset = msgspec.structs.replace(entry.rrset, rrtype=AAAA, rdatas=rdatas, signatures=())
    return msgspec.structs.replace(entry, rrset=rrset, ttl_s=ttl_s)


def _reverse(found: Sections, qname: WireName, prefixes: Prefixes, look_up: LookUp) -> Sections:
    """Answer a PTR query for a synthesized address with a CNAME to the reverse name of its IPv4
    address, followed by our zones' answer for that name (section 5.3.1).  For other names, return
    *found*."""
    aliases = found.entries[ANSWER]
    name = aliases[-1].rrset.rdatas[0] if aliases else qname
    ipv6 = _address_of(name)
    extracted = (prefix.extract(ipv6) for prefix in prefixes) if ipv6 else ()
    ipv4 = next((address for address in extracted if address is not None), None)
    if ipv4 is None:
        return found
    target = parse_name(".".join(str(octet) for octet in reversed(ipv4)) + ".in-addr.arpa.")
    target_answer = look_up(target, PTR)
    found.put(ANSWER, name, RRset(CNAME, TTL_MAX_S, (target,)))
    target_answer.entries[ANSWER][:0] = found.entries[ANSWER]
    return target_answer


def _address_of(name: WireName) -> bytes | None:
    """Return the IPv6 address for a name below ip6.arpa, None when it is not a complete address."""
    parts = labels(name)
    if tuple(parts[32:]) != (b"ip6", b"arpa") or any(len(part) != 1 for part in parts[:32]):
        return None
    try:
        address = bytes.fromhex(b"".join(reversed(parts[:32])).decode("ascii"))
    except ValueError:
        return None
    return address if len(address) == 16 else None
