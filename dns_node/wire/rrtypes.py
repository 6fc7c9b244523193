"""The table of known record types (IANA, "Resource Record (RR) TYPEs").

Each row defines the constant for the type code and the properties that the rest of the program
needs.  After a change, run `scripts/generate` to update the tables of the native core and the web
page.  `rdata` parses and formats all types that dnspython knows; other types also need a class in
`own_types`.  `rdata.type_text` and `rdata.parse_type` convert between codes and mnemonics.
"""

from dataclasses import dataclass
from typing import Final, NamedTuple


class Layout(NamedTuple):
    """The position of domain names in rdata: *before* fixed octets, then *names* consecutive names,
    then *behind_min* to *behind_max* trailing octets."""

    before: int
    names: int
    behind_min: int = 0
    behind_max: int = 0


@dataclass(frozen=True, slots=True)
class RRType:
    """A record type.  *needs* describes its rdata format and *example* shows it, for error
    messages."""

    code: int
    name: str
    needs: str = "data in its own format or the generic format of RFC 3597"
    example: str = r"\# 4 0a000001"

    layout: Layout | None = None
    """Position of the names in the rdata.  None if the rdata is treated as opaque (RFC 3597)."""

    keeps_case: bool = False
    """Whether embedded names keep their case in canonical form and are never compressed.  True for
    types that RFC 4034 section 6.2 does not list."""

    is_opaque: bool = False
    """Whether zones may hold malformed rdata of this type, because nothing reads its embedded
    names.  Never change this for a released type: all members must validate a change
    identically."""

    has_target: bool = False
    """Whether answers add the addresses of the target host to the additional section."""

    is_offered: bool = False
    """Whether tab completion and the web page suggest the type.  The page lists types in table
    order."""

    is_native: bool = False
    """Whether the native core may send upstream queries for the type.  Python resolves the
    others."""

    in_external_dns: bool = False
    """Whether ExternalDNS supports the type."""


TYPES: Final[dict[int, RRType]] = {}
"""The types by their codes."""


def _add(rrtype: RRType) -> int:
    TYPES[rrtype.code] = rrtype
    return rrtype.code


_ANY: Final = 65_535
_HOST: Final = "a host name"
_STRINGS: Final = "one or more strings"
_DIGEST: Final = "key tag, algorithm, digest type and digest"
_KEY: Final = "flags, protocol, algorithm and public key"
_CERTIFICATE: Final = "usage, selector, matching type and data"
_SERVICE: Final = "priority, target name and parameters"

# fmt: off
A: Final = _add(RRType(1, "A", "an IPv4 address", "192.0.2.1", Layout(4, 0),
    is_offered=True, is_native=True, in_external_dns=True))
AAAA: Final = _add(RRType(28, "AAAA", "an IPv6 address", "2001:db8::1", Layout(16, 0),
    is_offered=True, is_native=True, in_external_dns=True))
CNAME: Final = _add(RRType(5, "CNAME", _HOST, "www.example.com.", Layout(0, 1),
    is_offered=True, is_native=True, in_external_dns=True))
MX: Final = _add(RRType(15, "MX", "a preference and a mail server", "10 mail.example.com.",
    Layout(2, 1), has_target=True, is_offered=True, is_native=True, in_external_dns=True))
TXT: Final = _add(RRType(16, "TXT", _STRINGS, '"v=spf1 -all"',
    is_offered=True, is_native=True, in_external_dns=True))
NS: Final = _add(RRType(2, "NS", "the host name of a server", "ns1.example.com.", Layout(0, 1),
    has_target=True, is_offered=True, in_external_dns=True))
SRV: Final = _add(RRType(33, "SRV", "priority, weight, port and target",
    "10 5 5060 sip.example.com.", Layout(6, 1),
    has_target=True, is_offered=True, is_native=True, in_external_dns=True))
CAA: Final = _add(RRType(257, "CAA", "flags, tag and value", '0 issue "ca.example.net"',
    is_offered=True, is_native=True))
PTR: Final = _add(RRType(12, "PTR", _HOST, "www.example.com.", Layout(0, 1),
    is_offered=True, is_native=True, in_external_dns=True))
HTTPS: Final = _add(RRType(65, "HTTPS", _SERVICE, "1 . alpn=h2,h3", Layout(2, 1, 0, _ANY),
    keeps_case=True, has_target=True, is_offered=True, is_native=True))
SVCB: Final = _add(RRType(64, "SVCB", _SERVICE, "1 svc.example.com. alpn=h2,h3 port=443",
    Layout(2, 1, 0, _ANY), keeps_case=True, has_target=True, is_offered=True, is_native=True))
TLSA: Final = _add(RRType(52, "TLSA", _CERTIFICATE, "3 1 1 <64 hexadecimal digits>",
    is_offered=True, is_native=True, in_external_dns=True))
SSHFP: Final = _add(RRType(44, "SSHFP", "algorithm, fingerprint type and fingerprint",
    "4 2 <64 hexadecimal digits>", is_offered=True))
DS: Final = _add(RRType(43, "DS", _DIGEST, "12345 13 2 <64 hexadecimal digits>", is_offered=True))
NAPTR: Final = _add(RRType(35, "NAPTR",  # three strings precede the name
    "order, preference, flags, service, regular expression and replacement",
    '100 10 "u" "E2U+sip" "!^.*$!sip:info@example.com!" .', Layout(4, 1),
    is_opaque=True, is_offered=True, in_external_dns=True))
DNAME: Final = _add(RRType(39, "DNAME", "a domain name", "example.net.", Layout(0, 1),
    is_offered=True, in_external_dns=True))
SOA: Final = _add(RRType(6, "SOA",
    "primary server, mailbox, serial, refresh, retry, expire and minimum",
    "ns1.example.com. hostmaster.example.com. 1 3600 600 604800 300", Layout(0, 2, 20, 20),
    is_offered=True, is_native=True))

MD: Final = _add(RRType(3, "MD", layout=Layout(0, 1)))
MF: Final = _add(RRType(4, "MF", layout=Layout(0, 1)))
MB: Final = _add(RRType(7, "MB", layout=Layout(0, 1)))
MG: Final = _add(RRType(8, "MG", layout=Layout(0, 1)))
MR: Final = _add(RRType(9, "MR", layout=Layout(0, 1)))
HINFO: Final = _add(RRType(13, "HINFO", "two strings", '"CPU" "OS"', is_native=True))
MINFO: Final = _add(RRType(14, "MINFO", layout=Layout(0, 2)))
RP: Final = _add(RRType(17, "RP", "a mailbox and a name", "admin.example.com. info.example.com.",
    Layout(0, 2), is_opaque=True, is_native=True))
AFSDB: Final = _add(RRType(18, "AFSDB", "a subtype and a host name", "1 afs.example.com.",
    Layout(2, 1), is_opaque=True))
RT: Final = _add(RRType(21, "RT", layout=Layout(2, 1), is_opaque=True))
SIG: Final = _add(RRType(24, "SIG", layout=Layout(18, 1, 1, _ANY), is_opaque=True))
KEY: Final = _add(RRType(25, "KEY"))
PX: Final = _add(RRType(26, "PX", layout=Layout(2, 2), is_opaque=True))
LOC: Final = _add(RRType(29, "LOC", "a position",
    "52 22 23.000 N 4 53 32.000 E -2.00m 0.00m 10000m 10m", is_native=True))
NXT: Final = _add(RRType(30, "NXT"))
KX: Final = _add(RRType(36, "KX", layout=Layout(2, 1), is_opaque=True))
CERT: Final = _add(RRType(37, "CERT", "type, key tag, algorithm and certificate",
    "1 12345 8 AQIDBA=="))
OPT: Final = _add(RRType(41, "OPT"))
APL: Final = _add(RRType(42, "APL", "a list of address prefixes",
    "1:192.0.2.0/24 !2:2001:db8::/32"))
RRSIG: Final = _add(RRType(46, "RRSIG", layout=Layout(18, 1, 1, _ANY), is_opaque=True))
NSEC: Final = _add(RRType(47, "NSEC"))
DNSKEY: Final = _add(RRType(48, "DNSKEY", _KEY, "257 3 13 <base64>"))
NSEC3: Final = _add(RRType(50, "NSEC3"))
NSEC3PARAM: Final = _add(RRType(51, "NSEC3PARAM"))
SMIMEA: Final = _add(RRType(53, "SMIMEA", _CERTIFICATE, "3 1 1 <64 hexadecimal digits>"))
CDS: Final = _add(RRType(59, "CDS", _DIGEST, "12345 13 2 <64 hexadecimal digits>"))
CDNSKEY: Final = _add(RRType(60, "CDNSKEY", _KEY, "257 3 13 <base64>"))
OPENPGPKEY: Final = _add(RRType(61, "OPENPGPKEY", "a public key", "<base64>"))
ZONEMD: Final = _add(RRType(63, "ZONEMD"))
SPF: Final = _add(RRType(99, "SPF", _STRINGS, '"v=spf1 -all"'))
EUI48: Final = _add(RRType(108, "EUI48", "six octets", "00-00-5e-00-53-2a"))
EUI64: Final = _add(RRType(109, "EUI64", "eight octets", "00-00-5e-ef-10-00-00-2a"))
NXNAME: Final = _add(RRType(128, "NXNAME"))
TKEY: Final = _add(RRType(249, "TKEY"))
TSIG: Final = _add(RRType(250, "TSIG"))
IXFR: Final = _add(RRType(251, "IXFR"))
AXFR: Final = _add(RRType(252, "AXFR"))
MAILB: Final = _add(RRType(253, "MAILB"))
MAILA: Final = _add(RRType(254, "MAILA"))
ANY: Final = _add(RRType(255, "ANY"))
URI: Final = _add(RRType(256, "URI", "priority, weight and a quoted URI",
    '10 1 "https://www.example.com/"'))
DLV: Final = _add(RRType(32769, "DLV"))

# From the private range (RFC 6895 section 3.1); the code is that of PowerDNS.
ALIAS: Final = _add(RRType(65401, "ALIAS", layout=Layout(0, 1), keeps_case=True, is_offered=True))
# fmt: on
