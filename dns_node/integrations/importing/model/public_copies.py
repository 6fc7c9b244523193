"""Local copies of the root zone (RFC 8806) and of top-level domains."""

from typing import Final

from dns_node.integrations.importing.model.configuration import OtherServer
from dns_node.resolver.upstreams.root_hints import ROOT_HINTS
from dns_node.wire.names import ROOT, name_text, parent
from dns_node.wire.private_domains import UNDELEGATED_DOMAINS
from dns_node.wire.rrset import WireName

_LOS_ANGELES: Final = ("192.0.32.132", "2620:0:2d0:202::132")
_WASHINGTON: Final = ("192.0.47.132", "2620:0:2830:202::132")
_ICANN_SERVERS: Final = {
    "lax.xfr.dns.icann.org.": _LOS_ANGELES,
    "xfr.lax.dns.icann.org.": _LOS_ANGELES,
    "iad.xfr.dns.icann.org.": _WASHINGTON,
    "xfr.cjr.dns.icann.org.": _WASHINGTON,
}


def root_addresses(host: str) -> list[str]:
    """Return the addresses of *host* if it is a root server or a transfer server of ICANN."""
    host = host.lower().removesuffix(".") + "."
    hinted = (address for name, address in ROOT_HINTS if name_text(name) == host)
    return list(_ICANN_SERVERS.get(host, hinted))


ROOT_PRIMARIES: Final = tuple(
    OtherServer(address)
    for address in (
        *(each for letter in "bcdfgk" for each in root_addresses(f"{letter}.root-servers.net")),
        *_WASHINGTON,
        *_LOS_ANGELES,
    )
)
"""The servers that let everybody transfer the root zone (RFC 8806 appendix A)."""


def may_be_public_copy(apex: WireName) -> bool:
    """Return whether *apex* is the root or a public top-level domain. The resolver validates a
    signed secondary zone there, and uses it only in place of the zone's servers."""
    is_top = apex == ROOT or parent(apex) == ROOT
    return is_top and name_text(apex)[:-1] not in UNDELEGATED_DOMAINS
