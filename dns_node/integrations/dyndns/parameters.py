"""The parameters of a dyndns2 request."""

from ipaddress import IPv4Address, IPv6Address, ip_address
from typing import Final

from msgspec import Struct

Address = IPv4Address | IPv6Address

HOSTS_MAX: Final = 20
ADDRESSES_MAX: Final = 20
_UNUSED: Final = ("", "nochg", "no", "off")
"""The values that clients send for an option that their user has not turned on."""


class DynDnsError(Exception):
    """A failure. *code* is the protocol's reply code, and the message is for the log."""

    def __init__(self, code: str, reason: str):
        super().__init__(reason)
        self.code = code


class Parameters(Struct, forbid_unknown_fields=True):
    """The query string. *system* and *url* no longer have a meaning in the protocol."""

    hostname: str = ""
    myip: str = ""
    myipv4: str = ""
    myipv6: str = ""
    wildcard: str = ""
    mx: str = ""
    backmx: str = ""
    offline: str = ""
    system: str = ""
    url: str = ""

    def check_options(self) -> None:
        """Raise DynDnsError if the request asks for more than addresses."""
        for option in ("wildcard", "mx", "backmx", "offline"):
            if getattr(self, option).lower() not in _UNUSED:
                raise DynDnsError("!donator", f"The option {option} is not supported; turn it off.")

    def hosts(self) -> list[str]:
        """Return the host names. Raises DynDnsError if there are none or too many."""
        hosts = _split(self.hostname)
        if not hosts:
            raise DynDnsError("notfqdn", "The parameter hostname is missing.")
        if len(hosts) > HOSTS_MAX:
            raise DynDnsError("numhost", f"A request can have at most {HOSTS_MAX} host names.")
        return hosts

    def addresses(self, client: str | None) -> list[Address]:
        """Return the addresses to publish: those in the request, or else that of the *client*,
        which is None if a proxy hides it. Raises DynDnsError."""
        texts = _split(f"{self.myip},{self.myipv4},{self.myipv6}")
        if not texts:
            if client is None:
                why = "A proxy hides the client's address. Send myip, or check http.proxies."
                raise DynDnsError("911", why)
            texts = [client]
        # A router may send 0.0.0.0 or :: for the family in which it has no address.
        found = [each for each in dict.fromkeys(map(_parse, texts)) if not each.is_unspecified]
        if not 0 < len(found) <= ADDRESSES_MAX:
            raise DynDnsError("badagent", f"Expected 1 to {ADDRESSES_MAX} usable addresses.")
        return found


def _split(text: str) -> list[str]:
    return [item for each in text.split(",") if (item := each.strip())]


def _parse(text: str) -> Address:
    try:
        address = ip_address(text.partition("%")[0])
    except ValueError:
        raise DynDnsError("badagent", f"{text[:60]} is not an IP address.") from None
    return (address.ipv4_mapped or address) if isinstance(address, IPv6Address) else address
