"""Parses the paginated domain list of a DirectAdmin server.

Any reply that is not clearly a domain list is an error, because zones that are missing from the
list get removed.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Final
from urllib.parse import parse_qsl

import msgspec

from dns_node.diagnostics.decoding_errors import describe_decoding_error
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.wire.names import ParseError, parse_name
from dns_node.wire.rrset import WireName

PAGES_MAX: Final = 1000
DOMAINS_MAX: Final = 500_000


class ListError(DnsNodeError):
    """The domain list can't be retrieved; the message gives the reason."""


@dataclass(frozen=True, slots=True)
class Page:
    """The *domains* on one page, and how many *pages* there are."""

    domains: frozenset[WireName]
    pages: int = 1


class _Row(msgspec.Struct):
    domain: str


class _Info(msgspec.Struct):
    total_pages: int | str = 1


def read_page(status: int, body: bytes) -> Page:
    """Parse one page of the domain list from an HTTP response with *status* and *body*. Raises
    ListError if the response is not a domain list."""
    if status != 200:
        raise ListError(f"it answers with status {status}")
    if body.lstrip().startswith(b"<"):
        raise ListError("it answers with a web page: the user is not an administrator there")
    try:
        # Decode row by row: decoding a long page in one call would block all other threads.
        found = msgspec.json.decode(body, type=dict[str, msgspec.Raw])
    except msgspec.ValidationError:
        raise ListError("its response is not a domain list") from None
    except msgspec.DecodeError, RecursionError:
        return Page(_names(_read_form(body.decode("latin-1").strip())))
    if "error" in found and _read(found["error"], int | str) not in (0, "0", ""):
        raise ListError("it answers with an error")
    rows = (_read(row, _Row).domain for key, row in found.items() if key.isdecimal())
    pages = _count_pages(_read(found["info"], _Info)) if "info" in found else 1
    return Page(_names(rows), pages)


def _read(octets: msgspec.Raw, kind: Any) -> Any:
    try:
        return msgspec.json.decode(octets, type=kind)
    except (msgspec.DecodeError, RecursionError) as error:
        raise ListError(f"its list is malformed: {describe_decoding_error(error)}") from None


def take_page(found: set[WireName], page: Page) -> None:
    """Add the next *page* to the domains *found* so far.  Raises ListError if it adds nothing, as
    when a server sends the same page again, or if the list never ends."""
    known = len(found)
    found |= page.domains
    if known and len(found) == known:
        raise ListError("a page of its list only repeats earlier pages")
    if len(found) > DOMAINS_MAX:
        raise ListError(f"its list has more than {DOMAINS_MAX} domains")


def _count_pages(info: _Info) -> int:
    try:
        pages = int(info.total_pages)
    except ValueError:
        raise ListError("it does not say how many pages its list has") from None
    if not 0 <= pages <= PAGES_MAX:
        raise ListError(f"its list has {pages} pages")
    return max(1, pages)


def _read_form(text: str) -> list[str]:
    """Parse ``list[]=a.test&list[]=b.test``, the format of older DirectAdmin releases."""
    fields = parse_qsl(text.replace("\n", "&"), keep_blank_values=True)
    if not fields or any(name != "list[]" for name, _ in fields):
        raise ListError("its response is not a domain list")
    return [value for _, value in fields]


def _names(domains: Iterable[str]) -> frozenset[WireName]:
    try:
        return frozenset(parse_name(domain.strip()) for domain in domains)
    except ParseError as error:
        raise ListError(f"its list has an invalid domain name: {error}") from None
