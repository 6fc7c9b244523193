"""Protection from DNS rebinding: public names must not resolve to private addresses.

Otherwise a web page could talk to devices in the local network by changing the address of its own
name.  Records with private addresses are removed from answers: A and AAAA records, and SVCB and
HTTPS records with such hints.  IPv4 addresses embedded in IPv6 (mapped, translated, 6to4) count as
IPv4.
"""

import ipaddress
from collections.abc import Iterable
from typing import Final

from dns_node.config.route_names import SHORT_NAMES_KEY
from dns_node.resolver.question import ExtendedError, Outcome, OwnedRRset, Security
from dns_node.wire.codes import NOERROR
from dns_node.wire.edns_codes import BLOCKED
from dns_node.wire.names import ancestors, labels
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, DNAME, HTTPS, SVCB, A

_IPV4_HINT, _IPV6_HINT = 4, 6
TTL_S: Final = 300
"""How long an answer without the removed addresses may be cached."""

PRIVATE: Final = (
    "0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16",
    "172.16.0.0/12", "192.168.0.0/16", "::/128", "::1/128", "fc00::/7", "fe80::/10",
)  # fmt: skip
"""The default list of private networks."""

_IPV4_IN_IPV6: Final = (
    # (prefix, offset of the embedded IPv4 address)
    (bytes(10) + b"\xff\xff", 12),
    (bytes.fromhex("0064ff9b") + bytes(8), 12),
    (bytes.fromhex("2002"), 2),
)


class RebindingProtection:
    """Removes addresses in the private *networks* from answers, except for names at or below
    *allowed*."""

    def __init__(self, networks: Iterable[str] = PRIVATE, allowed: Iterable[WireName] = ()):
        prefixes: dict[tuple[int, int], set[int]] = {}
        for text in networks:
            network = ipaddress.ip_network(text, strict=False)
            shift = network.max_prefixlen - network.prefixlen
            key = (network.max_prefixlen // 8, shift)
            prefixes.setdefault(key, set()).add(int(network.network_address) >> shift)
        self._prefixes = tuple((*key, frozenset(found)) for key, found in prefixes.items())
        self.allowed = frozenset(allowed)

    def is_inside(self, address: bytes) -> bool:
        """Return whether an address of 4 or 16 octets is in one of the networks."""
        number, size = int.from_bytes(address, "big"), len(address)
        for octets, shift, found in self._prefixes:
            if octets == size and number >> shift in found:
                return True
        if size == 16:
            for network, at in _IPV4_IN_IPV6:
                if address.startswith(network) and self.is_inside(address[at : at + 4]):
                    return True
        return False

    def protect(self, outcome: Outcome) -> Outcome:
        """Return *outcome* without records that lead to private addresses.

        Every name of an alias chain must be allowed; otherwise a public name could be an alias of
        an allowed one.
        """
        if all(self._is_allowed(owned) for owned in outcome.answer):
            return outcome
        answer, is_changed = [], False
        for owned in outcome.answer:
            rrset = owned.rrset
            if rrset.rrtype in (A, AAAA, SVCB, HTTPS):
                kept = tuple(
                    each for each in rrset.rdatas if not self._has_private_address(rrset, each)
                )
                if len(kept) != len(rrset.rdatas):
                    is_changed = True
                    if kept:
                        part = RRset(rrset.rrtype, rrset.ttl_s, kept)
                        answer.append(OwnedRRset(owned.owner, part, Security.INSECURE))
                    continue
            answer.append(owned)
        if not is_changed:
            return outcome
        text = "a private address was removed (DNS rebinding protection)"
        errors = (*outcome.errors, ExtendedError(BLOCKED, text))
        return Outcome(
            NOERROR,
            tuple(answer),
            (),
            min(outcome.security, Security.INSECURE),
            min(outcome.ttl_s, TTL_S),
            errors,
            outcome.is_stale,
            outcome.steps,
        )

    def _is_allowed(self, owned: OwnedRRset) -> bool:
        if SHORT_NAMES_KEY in self.allowed and len(labels(owned.owner)) == 1:
            return True
        # Skip a DNAME: the synthesized CNAME after it carries the name to check.
        return owned.rrset.rrtype == DNAME or not self.allowed.isdisjoint(ancestors(owned.owner))

    def _has_private_address(self, rrset: RRset, rdata: bytes) -> bool:
        addresses = (rdata,) if rrset.rrtype in (A, AAAA) else _hints(rdata)
        return any(self.is_inside(address) for address in addresses)


def _hints(rdata: bytes) -> list[bytes]:
    """Return the addresses in the hints of SVCB or HTTPS rdata (RFC 9460 section 7.3), none if it
    is malformed."""
    found: list[bytes] = []
    at = 2
    while at < len(rdata) and rdata[at]:
        at += rdata[at] + 1
    at += 1
    while at + 4 <= len(rdata):
        key, size = rdata[at] << 8 | rdata[at + 1], rdata[at + 2] << 8 | rdata[at + 3]
        value = rdata[at + 4 : at + 4 + size]
        width = {_IPV4_HINT: 4, _IPV6_HINT: 16}.get(key)
        if width:
            found += [value[n : n + width] for n in range(0, len(value) - width + 1, width)]
        at += 4 + size
    return found
