"""Parse the command line of `dns-node query`."""

import ipaddress
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Final

import dns.exception
import dns.name
import dns.rdataclass
import dns.rdatatype
import dns.reversename

from dns_node.config.address import parse_address
from dns_node.config.durations import parse_duration
from dns_node.wire.edns import UDP_SIZE_OCTETS
from dns_node.wire.names import dnspython_name

DEFAULT_HOST: Final = "127.0.0.1"
DEFAULT_PORT: Final = 10_053
"""The port on which a node without a configuration answers."""

DNS_PORT: Final = 53
DOT_PORT: Final = 853
COUNT_MAX: Final = 10_000_000
PARALLEL_MAX: Final = 256

HELP: Final = """\
usage: dns-node query [@SERVER[:PORT]] NAME [TYPE] [+OPTION...] [--count N] [--parallel P]

Query a DNS server and show the reply. Without @SERVER: the node on this machine,
127.0.0.1 port 10053; with it, port 53 (853 with +tls) unless one is given.

  -x ADDRESS           reverse lookup: PTR in in-addr.arpa or ip6.arpa
  -p PORT              the server's port; with +trace, the port of all servers
  --count N            ask N times and show timing statistics
  --parallel P         concurrent queries (default: 10, and 1 for --count below 10)
  +tcp  +tls           use TCP; use TLS. With +tls-host=NAME, verify the certificate for NAME
                       against +tls-ca=FILE or the system's CA certificates
  +trace               follow the delegations from the root servers; @SERVER is only asked for
                       the root servers and the addresses of name servers
  +dnssec              request and show signatures (DO)
  +cd  +ad  +nord      set CD; set AD; do not ask for recursion
  +nsid  +cookie       request the server's identifier; send a client cookie
  +bufsize=N  +noedns  the UDP size to offer (default 1232); no EDNS
  +ignore              show a truncated reply, do not ask again over TCP
  +timeout=S  +tries=N seconds to wait (default 5), tries over UDP (default 2)
  +short  +json        print only the record data; print JSON

Exit status: 0 a reply with NOERROR (with --count: all were answered with NOERROR or NXDOMAIN),
1 a reply with another rcode (some failed), 2 no reply (all failed), 64 usage.
"""


class UsageError(Exception):
    """The command line is invalid; the text gives the reason."""


class HelpRequested(Exception):
    """The user has asked for help."""


@dataclass(frozen=True)
class QueryOptions:
    """The parsed command line of `dns-node query`."""

    name: dns.name.Name
    rdtype: dns.rdatatype.RdataType = dns.rdatatype.A
    rdclass: dns.rdataclass.RdataClass = dns.rdataclass.IN
    host: str = DEFAULT_HOST
    port: int = 0
    is_default_server: bool = True
    transport: str = "udp"
    tls_host: str = ""
    tls_ca: str = ""
    is_trace: bool = False
    is_do: bool = False
    is_cd: bool = False
    is_ad: bool = False
    is_rd: bool = True
    has_nsid: bool = False
    has_cookie: bool = False
    payload_size_octets: int | None = UDP_SIZE_OCTETS
    follows_truncation: bool = True
    timeout_s: float = 5.0
    tries: int = 2
    format: str = "text"
    count: int = 0
    parallel: int = 0

    @property
    def server_port(self) -> int:
        """The port to query."""
        if self.port:
            return self.port
        if self.is_default_server:
            return DEFAULT_PORT
        return DOT_PORT if self.transport == "tls" else DNS_PORT


@dataclass
class _ParserState:
    found: dict[str, object] = field(default_factory=dict)
    positional: list[str] = field(default_factory=list)
    reverse: str = ""


def parse_words(words: Sequence[str]) -> QueryOptions:
    """Parse the command line *words*. Raises UsageError if they are invalid, and HelpRequested for
    ``-h`` or ``--help``."""
    state = _ParserState()
    rest = list(words)
    while rest:
        word = rest.pop(0)
        if word in ("-h", "--help"):
            raise HelpRequested
        if word.startswith("@"):
            state.found.update(_server(word[1:]))
        elif word.startswith("+"):
            _parse_plus_option(word[1:], state.found)
        elif word.startswith("-") and len(word) > 1:
            _parse_dash_option(word, rest, state)
        else:
            state.positional.append(word)
    options = replace(_question(state), **state.found)  # type: ignore[arg-type]
    if options.parallel == 0:
        options = replace(options, parallel=10 if options.count >= 10 else 1)
    return options


def _question(state: _ParserState) -> QueryOptions:
    positional = state.positional
    if state.reverse:
        if positional:
            raise UsageError(f"unexpected argument with -x: {positional[0]}")
        try:
            name = dns.reversename.from_address(state.reverse)
        except dns.exception.DNSException, ValueError:
            raise UsageError(f"{state.reverse} is not an IP address") from None
        return QueryOptions(name, dns.rdatatype.PTR)
    if not 1 <= len(positional) <= 3:
        raise UsageError(
            "no name to query" if not positional else f"unexpected argument: {positional[3]}"
        )
    if _is_address(positional[0]):
        raise UsageError(f"{positional[0]} is an IP address; -x {positional[0]} asks for its name")
    try:
        name = dnspython_name(positional[0]).derelativize(dns.name.root)
    except (dns.exception.DNSException, ValueError) as error:
        raise UsageError(f"{positional[0]} is not a domain name: {error}") from None
    rdtype, rdclass = dns.rdatatype.A, dns.rdataclass.IN
    for word in positional[1:]:
        upper = word.upper()
        if upper in ("IN", "CH", "HS"):
            rdclass = dns.rdataclass.from_text(upper)
            continue
        try:
            rdtype = dns.rdatatype.from_text(upper)
        except dns.exception.DNSException, ValueError:
            raise UsageError(f"{word} is not a record type") from None
    return QueryOptions(name, rdtype, rdclass)


def _is_address(text: str) -> bool:
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return True


def _server(text: str) -> dict[str, object]:
    if not text:
        raise UsageError("@ requires a server")
    bare = text[1:-1] if text.startswith("[") and text.endswith("]") else text
    try:
        return {"host": str(ipaddress.ip_address(bare)), "is_default_server": False}
    except ValueError:
        pass
    try:
        address = parse_address(text)
        return {"host": address.host, "port": address.port, "is_default_server": False}
    except ValueError:
        pass
    match = re.fullmatch(r"([A-Za-z0-9_.-]+)(?::(\d{1,5}))?", text)
    if match is None:
        raise UsageError(f"@{text} is not a server address")
    return {"host": match[1], "port": int(match[2] or 0), "is_default_server": False}


def _parse_dash_option(word: str, rest: list[str], state: _ParserState) -> None:
    name, has_value, value = word.partition("=")
    if name not in ("-x", "-p", "--count", "--parallel"):
        raise UsageError(f"unknown option {word}")
    if not has_value:
        if not rest:
            raise UsageError(f"{name} requires a value")
        value = rest.pop(0)
    if name == "-x":
        state.reverse = value
    elif name == "-p":
        state.found["port"] = _integer(name, value, 1, 65_535)
    elif name == "--count":
        state.found["count"] = _integer(name, value, 1, COUNT_MAX)
    else:
        state.found["parallel"] = _integer(name, value, 1, PARALLEL_MAX)


def _integer(name: str, text: str, least: int, most: int) -> int:
    if not text.isdigit() or not least <= int(text) <= most:
        raise UsageError(f"{name} requires a whole number from {least} to {most}, not {text}")
    return int(text)


def _seconds(text: str) -> float:
    try:
        found = float(text)
    except ValueError:
        found = (parse_duration(text, "ms") or 0) / 1000
    if not 0.001 <= found <= 3600:
        raise UsageError(f"+timeout requires seconds, or a time from 1ms to 1h, not {text}")
    return found


_FLAGS: Final[dict[str, tuple[str, object]]] = {
    "tcp": ("transport", "tcp"),
    "vc": ("transport", "tcp"),
    "tls": ("transport", "tls"),
    "trace": ("is_trace", True),
    "dnssec": ("is_do", True),
    "do": ("is_do", True),
    "cd": ("is_cd", True),
    "cdflag": ("is_cd", True),
    "ad": ("is_ad", True),
    "adflag": ("is_ad", True),
    "nord": ("is_rd", False),
    "norec": ("is_rd", False),
    "norecurse": ("is_rd", False),
    "nsid": ("has_nsid", True),
    "cookie": ("has_cookie", True),
    "noedns": ("payload_size_octets", None),
    "ignore": ("follows_truncation", False),
    "short": ("format", "short"),
    "json": ("format", "json"),
}
_VALUES: Final[dict[str, tuple[str, Callable[[str], object]]]] = {
    "bufsize": ("payload_size_octets", lambda text: _integer("+bufsize", text, 0, 65_535)),
    "timeout": ("timeout_s", _seconds),
    "tries": ("tries", lambda text: _integer("+tries", text, 1, 100)),
    "tls-host": ("tls_host", str),
    "tls-ca": ("tls_ca", str),
}


def _parse_plus_option(word: str, found: dict[str, object]) -> None:
    name, has_value, value = word.partition("=")
    if name in _VALUES:
        if not value:
            raise UsageError(f"+{name} requires a value, as in +{name}=…")
        key, read = _VALUES[name]
        found[key] = read(value)
    elif name in _FLAGS and not has_value:
        key, flag = _FLAGS[name]
        found[key] = flag
    else:
        raise UsageError(f"unknown option +{word}")
