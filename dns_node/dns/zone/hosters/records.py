"""The records of a hoster's export, before they are translated to standard ones."""

import re
from dataclasses import dataclass
from typing import Annotated, Final

from msgspec import Meta

from dns_node.dns.zone.logical_lines import TOO_LONG
from dns_node.dns.zone.reading_limits import RECORD_CHARACTERS_MAX
from dns_node.dns.zone.record_line import TTL_S_MAX
from dns_node.wire.names import ParseError, name_text
from dns_node.wire.rdata import rdata_text, spell_rdata, type_text

Ttl = Annotated[int, Meta(ge=0, le=TTL_S_MAX)]

ROUTE_53_ALIAS_TTL_S: Final = 60
"""Route 53's aliases have no TTL of their own. This is the TTL of its load balancers."""

_ESCAPE: Final = re.compile(r"\\(?:([0-3][0-7][0-7])|.)")


@dataclass(frozen=True, slots=True)
class Routing:
    """A record's settings in a hoster's routing policy, such as weighted or failover routing."""

    policy: str
    """The name of the policy, for messages."""
    identifier: str = ""
    """Shared by the records that the hoster serves together."""
    weight: float | None = None
    is_backup: bool = False
    is_default: bool = False
    """Whether the record is for the clients whose location matches no other record."""


@dataclass(frozen=True, slots=True)
class ExportedRecord:
    """A record in a hoster's export. With *is_alias*, *rdata* is the target name, whose records of
    *rrtype* are served."""

    owner: bytes
    rrtype: int
    ttl_s: int
    rdata: bytes
    place: int
    routing: Routing | None = None
    is_alias: bool = False

    @property
    def subject(self) -> str:
        """The owner and the type, as text."""
        return f"{name_text(self.owner)} {type_text(self.rrtype)}"

    @property
    def value(self) -> str:
        """The data or the alias target, as text."""
        return name_text(self.rdata) if self.is_alias else rdata_text(self.rrtype, self.rdata)


def parse_value(rrtype: int, text: str) -> bytes:
    """Return the rdata for one value in JSON or YAML; raises ParseError."""
    if len(text) > RECORD_CHARACTERS_MAX:
        raise ParseError(TOO_LONG)
    return spell_rdata(rrtype, text)


def with_decimal_escapes(text: str) -> str:
    """Return *text* with Route 53's octal escapes converted to those of RFC 1035 section 5.1."""
    return _ESCAPE.sub(lambda found: f"\\{int(found[1], 8):03}" if found[1] else found[0], text)
