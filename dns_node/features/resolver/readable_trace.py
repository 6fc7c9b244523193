"""A worker's explanation of a query: applies the read filter, and makes the text."""

import textwrap
from collections.abc import Iterator
from typing import Final

from msgspec import Struct

from dns_node.cluster.operations.needs import find_holder
from dns_node.config.schema import Settings
from dns_node.diagnostics.messages import Message
from dns_node.dns.zone.owner import is_root_copy
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.resolver.trace import DIAGNOSIS, trace_line
from dns_node.service.access.message_filter import MessageFilter
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.known_views import find_visibility
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName

LINE_LENGTH_MAX: Final = 180
WITHHELD: Final = "the answer depends on records that this account may not read"


class Trace(Struct, frozen=True):
    """The reply of a worker; see `pipeline.explain`."""

    lines: list[Message]
    rrsets: tuple[tuple[str, int], ...] = ()
    is_local: bool = False
    blocked_by: str | None = None
    failure: tuple[str, list[tuple[int, str]]] | None = None
    view: str | None = None
    view_reason: str | None = None

    def texts(self) -> Iterator[str]:
        """Yield the lines as text of limited width."""
        for line in self.lines:
            if line.code == DIAGNOSIS:
                yield from textwrap.wrap(line.text, LINE_LENGTH_MAX, subsequent_indent="  ")
            else:
                yield truncate(line.text)


def truncate(text: str) -> str:
    """Return *text*, cut to `LINE_LENGTH_MAX` characters."""
    return text if len(text) <= LINE_LENGTH_MAX else text[: LINE_LENGTH_MAX - 1] + "…"


def filter_trace(
    trace: Trace, shown: ReadFilter, snapshot: StoreSnapshot, settings: Settings
) -> Trace:
    """Return *trace* for an account with limited rights. If the answer uses any unreadable RRset,
    only the question remains, so a missing name looks like any other."""
    seen = find_visibility(snapshot, settings).zones_for(snapshot, trace.view or "")
    used = ((parse_name(name), rrtype) for name, rrtype in trace.rrsets)
    may_read = all(_may_read(shown, zones, *each) for each in used for zones in (seen, snapshot))
    if not may_read or trace.is_local:
        return Trace([trace.lines[0], trace_line(WITHHELD)], view=trace.view)
    lines = list(map(MessageFilter(shown, snapshot).filter, trace.lines))
    failure = None
    if trace.failure:
        rcode, errors = trace.failure
        failure = rcode, [(code, "") for code, _ in errors]  # The texts may contain any name.
    return Trace(lines, blocked_by=trace.blocked_by, failure=failure, view=trace.view)


def _may_read(shown: ReadFilter, zones: ZoneSnapshot, owner: WireName, rrtype: int) -> bool:
    zone = find_holder(zones.enclosing_zone, owner, rrtype, set()) or zones.enclosing_zone(owner)
    return zone is None or is_root_copy(*zone) or shown.may_read(zone[0], owner, rrtype)
