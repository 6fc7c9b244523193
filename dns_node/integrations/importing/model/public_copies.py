"""The servers from which a local copy of the root zone is transferred (RFC 8806)."""

from typing import Final

from dns_node.integrations.importing.model.configuration import OtherServer
from dns_node.resolver.upstreams.root_hints import ROOT_HINTS
from dns_node.wire.names import name_text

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
