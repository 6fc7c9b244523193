"""The parameters of a dyndns2 request."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from ipaddress import IPv4Address, IPv6Address, IPv6Interface, IPv6Network, ip_address
from typing import Final

Address = IPv4Address | IPv6Address

INTERFACE: Final = "dyndns2"
HOSTS_MAX: Final = 20
ADDRESSES_MAX: Final = 20
_ADDRESS_KEYS: Final = ("myip", "myipv4", "myipv6")
_PREFIX_KEYS: Final = ("ip6lanprefix", "ipv6prefix")
_PREFIX_LENGTHS: Final = range(32, 65)
_SCOPES: Final = (IPv6Network("2000::/3"), IPv6Network("fc00::/7"))
_UNUSED: Final = ("", "nochg", "no", "off", "0", "false")
"""The values that clients send for an option that their user has not turned on."""


class DynDnsError(Exception):
    """A failure. *code* is the protocol's reply code, and the message is for the log."""

    def __init__(self, code: str, reason: str):
        super().__init__(reason)
        self.code = code


class Parameters:
    """The *fields* of the query string. Unknown ones are ignored."""

    def __init__(self, fields: Mapping[str, str]):
        self._fields = fields
        listed = self._items(*_ADDRESS_KEYS)
        self._addresses = [each for each in listed if not _is_prefix(each)]
        prefixes = [*self._items(*_PREFIX_KEYS), *filter(_is_prefix, listed)]
        # An address with a length, as `ip address` prints it, supplies whichever of the IPv6
        # address and the prefix the request lacks.
        interfaces = list(filter(_is_interface, listed))
        if not any(":" in each for each in self._addresses):
            self._addresses += [each.partition("/")[0] for each in interfaces]
        explicit = [each for each in prefixes if each not in interfaces]
        self._prefixes = explicit or list(filter(_parse_prefix, interfaces))

    def _items(self, *keys: str) -> list[str]:
        return [item for key in keys for item in _split(self._fields.get(key, ""))]

    def check_options(self) -> None:
        """Raise DynDnsError if the request asks for more than addresses."""
        for option in ("wildcard", "mx", "backmx", "offline"):
            if self._fields.get(option, "").lower() not in _UNUSED:
                raise DynDnsError("!donator", f"The option {option} is not supported; turn it off.")

    def hosts(self) -> list[str]:
        """Return the host names. Raises DynDnsError if there are none or too many."""
        hosts = self._items("hostname")
        if not hosts:
            raise DynDnsError("notfqdn", "The parameter hostname is missing.")
        if len(hosts) > HOSTS_MAX:
            raise DynDnsError("numhost", f"A request can have at most {HOSTS_MAX} host names.")
        return hosts

    def prefix(self) -> IPv6Network | None:
        """Return the IPv6 prefix, or None unless the request has exactly one that is usable."""
        usable = set(filter(None, map(_parse_prefix, self._prefixes)))
        return usable.pop() if len(usable) == 1 else None

    def addresses(self, client: str | None) -> list[Address]:
        """Return the addresses to publish: those in the request, or else that of the *client*,
        which is None if a proxy hides it. With a prefix, there may be none. Raises DynDnsError."""
        given = list(map(_parse, self._addresses))
        if not self._items(*_ADDRESS_KEYS):
            given = self._default_addresses(client)
        # A router may send 0.0.0.0 or :: for the family in which it has no address.
        found = [each for each in dict.fromkeys(given) if not each.is_unspecified]
        if len(found) > ADDRESSES_MAX or not (found or self.prefix()):
            raise DynDnsError("badagent", f"Expected 1 to {ADDRESSES_MAX} usable addresses.")
        return found

    def describe_ignored(self) -> Iterator[str]:
        """Yield a sentence for the log about each address or prefix that has no effect."""
        if self._prefixes and not self.prefix():
            yield "The prefix is ignored: expected one IPv6 prefix of 32 to 64 bits."
        for key, _ in self._misplaced():
            yield f"The parameter {key[:40]} is ignored: use myip or ip6lanprefix."

    def _default_addresses(self, client: str | None) -> list[Address]:
        if client is None:
            if self.prefix():
                return []
            why = "A proxy hides the client's address. Send myip, or check http.proxies."
            raise DynDnsError("911", why)
        address = _parse(client)
        is_for_hosts = any(key in self._fields for key in _PREFIX_KEYS)
        if is_for_hosts and address.version == 6:
            return []  # The router's address would overwrite the interface identifier of a host.
        for key, meant in self._misplaced():
            if meant.version == address.version and meant != address:
                raise DynDnsError("badagent", f"Send the address as myip, not as {key[:40]}.")
        return [address]

    def _misplaced(self) -> Iterator[tuple[str, Address]]:
        """Yield the unknown parameters that hold an address or a prefix."""
        for key in sorted(self._fields.keys() - {"hostname", *_ADDRESS_KEYS, *_PREFIX_KEYS}):
            for item in self._items(key)[:ADDRESSES_MAX]:
                with suppress(DynDnsError):
                    yield key, _parse(item.partition("/")[0])


def scope_of(network: IPv6Network) -> IPv6Network | None:
    """Return the range of global or of unique local addresses, if *network* is in one of them."""
    return next(filter(network.subnet_of, _SCOPES), None)


def _is_prefix(text: str) -> bool:
    return ":" in text and "/" in text


def _is_interface(text: str) -> bool:
    """Return whether *text* is a usable IPv6 address of a host, followed by a prefix length."""
    try:
        address = IPv6Interface(text).ip
    except ValueError:
        return False
    has_host_part = any(address.packed[8:])
    return _is_prefix(text) and has_host_part and any(address in each for each in _SCOPES)


def _parse_prefix(text: str) -> IPv6Network | None:
    try:
        prefix = IPv6Network(text, strict=False)
    except ValueError:
        return None
    is_usable = prefix.prefixlen in _PREFIX_LENGTHS and scope_of(prefix) and "%" not in text
    return prefix if is_usable else None


def _split(text: str) -> list[str]:
    return [item for each in text.split(",") if (item := each.strip())]


def _parse(text: str) -> Address:
    try:
        address = ip_address(text.partition("%")[0])
    except ValueError:
        raise DynDnsError("badagent", f"{text[:60]} is not an IP address.") from None
    return (address.ipv4_mapped or address) if isinstance(address, IPv6Address) else address
