"""Applies the read filter to a worker's explanation of a query."""

from typing import Any, Final

from dns_node.cluster.operations.needs import find_holder
from dns_node.config.schema import Settings
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.access.redaction import Redactor
from dns_node.service.known_views import find_visibility
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ROOT, parse_name
from dns_node.wire.rrset import WireName

WITHHELD: Final = "the answer depends on records that this account may not read"


def filter_trace(
    trace: dict[str, Any], shown: ReadFilter, snapshot: StoreSnapshot, settings: Settings
) -> dict[str, Any]:
    """Return *trace* (see `pipeline.explain`) for an account with limited rights. If the answer
    uses any unreadable RRset, only the question remains, so a missing name looks like any other."""
    seen = find_visibility(snapshot, settings).zones_for(snapshot, trace.get("view") or "")
    used = ((parse_name(name), rrtype) for name, rrtype in trace.get("rrsets", ()))
    may_read = all(_may_read(shown, zones, *each) for each in used for zones in (seen, snapshot))
    if not may_read or (trace.get("is_local") and not shown.may_read_all):
        return {"lines": [trace["lines"][0], WITHHELD], "view": trace.get("view")}
    redact = Redactor(shown, snapshot).redact
    # The reason for the view quotes networks and devices from the settings.
    lines = (line.removesuffix(f": {trace.get('view_reason')}") for line in trace["lines"])
    found = trace | {"lines": list(map(redact, lines)), "view_reason": None}
    if failure := trace.get("failure"):
        found["failure"] = failure[0], [(code, redact(text)) for code, text in failure[1]]
    return found


def _may_read(shown: ReadFilter, zones: ZoneSnapshot, owner: WireName, rrtype: int) -> bool:
    zone = find_holder(zones.enclosing_zone, owner, rrtype, set()) or zones.enclosing_zone(owner)
    if zone is None or (zone[0] == ROOT and is_secondary(zone[1])):
        return True  # A copy of the root zone encloses all names of the Internet (RFC 8806).
    return shown.may_read(zone[0], owner, rrtype)
